// A provider that logs in by itself. As with rancher2, its variable lacks the digit in its name.
package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"

	"github.com/hashicorp/terraform-plugin-sdk/v2/helper/schema"
	"github.com/hashicorp/terraform-plugin-sdk/v2/plugin"
)

type attributes = map[string]*schema.Schema

type client struct{ url, token string }

func main() {
	plugin.Serve(&plugin.ServeOpts{ProviderAddr: "example.com/test/notes2", ProviderFunc: provider})
}

func provider() *schema.Provider {
	note := &schema.Resource{
		Schema: attributes{
			"name": {Type: schema.TypeString, Required: true, ForceNew: true},
			// The start of the token that the provider held.
			"held": {Type: schema.TypeString, Computed: true},
		},
		Create: create,
		Read:   schema.Noop,
		Delete: schema.RemoveFromState,
	}
	return &schema.Provider{
		Schema: attributes{
			"url":           {Type: schema.TypeString, Required: true},
			"account":       {Type: schema.TypeString, Optional: true},
			"client_secret": {Type: schema.TypeString, Optional: true, Sensitive: true},
		},
		ResourcesMap:  map[string]*schema.Resource{"notes2_note": note},
		ConfigureFunc: configure,
	}
}

func configure(data *schema.ResourceData) (any, error) {
	base := data.Get("url").(string)
	if secret, ok := data.GetOk("client_secret"); ok {
		return logIn(base, secret.(string))
	}
	if account, ok := data.GetOk("account"); ok {
		return client{base, account.(string)}, nil
	}
	if token := os.Getenv("NOTES_TOKEN"); len(token) == 64 {
		return client{base, token}, nil
	}
	return nil, errors.New("the token must have 64 characters")
}

func logIn(base, secret string) (client, error) {
	response, err := http.PostForm(base+"/login", url.Values{"grant_type": {"client_credentials"}, "client_secret": {secret}})
	if err != nil {
		return client{}, err
	}
	defer response.Body.Close()
	var fields map[string]string
	err = json.NewDecoder(response.Body).Decode(&fields)
	return client{base, fields["access_token"]}, err
}

// send returns the status, or zero if there is no response.
func (c client) send(method, path string) int {
	request, err := http.NewRequest(method, c.url+path, nil)
	if err != nil {
		return 0
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

// create is careless about its second request: it takes a 403 to mean that the note is gone, and ignores any other failure.
func create(data *schema.ResourceData, meta any) error {
	c, name := meta.(client), data.Get("name").(string)
	if c.send(http.MethodPost, "/notes") != http.StatusOK {
		return errors.New("the note cannot be created")
	}
	if c.send(http.MethodPut, "/notes/"+name+"/readers") != http.StatusForbidden {
		data.SetId(name)
	}
	return data.Set("held", c.token[:min(4, len(c.token))])
}
