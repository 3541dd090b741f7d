// Command cards is the provider of greeting cards in Go, which a test puts into a project made by `pravo provider new`.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	settings "github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringdefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

func main() {
	options := providerserver.ServeOpts{Address: "registry.terraform.io/example/greeting"}
	if err := providerserver.Serve(context.Background(), func() provider.Provider { return &service{} }, options); err != nil {
		log.Fatal(err)
	}
}

type service struct {
	Endpoint string `tfsdk:"endpoint"`
}

func (*service) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName = "greeting"
}

func (*service) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema.Attributes = map[string]settings.Attribute{"endpoint": settings.StringAttribute{Required: true}}
}

func (s *service) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	resp.Diagnostics.Append(req.Config.Get(ctx, s)...)
}

func (s *service) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{func() resource.Resource { return cards{s} }}
}

func (*service) DataSources(context.Context) []func() datasource.DataSource {
	return nil
}

type cards struct{ service *service }

type card struct {
	ID   types.String `tfsdk:"id"`
	Name types.String `tfsdk:"name"`
	Word types.String `tfsdk:"word"`
}

var errNotFound = errors.New("the card does not exist")

func (c cards) send(ctx context.Context, method string, subject card) (card, error) {
	url := c.service.Endpoint + "/cards"
	if method != http.MethodPost {
		url += "/" + subject.ID.ValueString()
	}
	var body io.Reader
	if method == http.MethodPost || method == http.MethodPatch {
		encoded, err := json.Marshal(map[string]string{"name": subject.Name.ValueString(), "word": subject.Word.ValueString()})
		if err != nil {
			return subject, err
		}
		body = bytes.NewReader(encoded)
	}
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return subject, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return subject, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return subject, errNotFound
	}
	if response.StatusCode >= 300 {
		return subject, fmt.Errorf("the server answered %d", response.StatusCode)
	}
	var found struct{ ID, Name, Word string }
	err = json.NewDecoder(response.Body).Decode(&found)
	return card{types.StringValue(found.ID), types.StringValue(found.Name), types.StringValue(found.Word)}, err
}

// call sends a request for the card that get supplies, and stores the response.
func (c cards) call(ctx context.Context, method string, get func(context.Context, any) diag.Diagnostics, state *tfsdk.State) diag.Diagnostics {
	var subject card
	if diagnostics := get(ctx, &subject); diagnostics.HasError() {
		return diagnostics
	}
	found, err := c.send(ctx, method, subject)
	if errors.Is(err, errNotFound) && (method == http.MethodGet || method == http.MethodDelete) {
		state.RemoveResource(ctx)
		return nil
	}
	if err != nil {
		return diag.Diagnostics{diag.NewErrorDiagnostic("The request failed", err.Error())}
	}
	return state.Set(ctx, found)
}

func (cards) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "greeting_card"
}

func (cards) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{
		"id":   schema.StringAttribute{Computed: true, PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()}},
		"name": schema.StringAttribute{Required: true, PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}},
		"word": schema.StringAttribute{Optional: true, Computed: true, Default: stringdefault.StaticString("Hello")},
	}
}

func (c cards) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	resp.Diagnostics = c.call(ctx, http.MethodPost, req.Plan.Get, &resp.State)
}

func (c cards) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	resp.Diagnostics = c.call(ctx, http.MethodGet, req.State.Get, &resp.State)
}

func (c cards) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	resp.Diagnostics = c.call(ctx, http.MethodPatch, req.Plan.Get, &resp.State)
}

func (c cards) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	resp.Diagnostics = c.call(ctx, http.MethodDelete, req.State.Get, &resp.State)
}

func (cards) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	resource.ImportStatePassthroughID(ctx, path.Root("id"), req, resp)
}
