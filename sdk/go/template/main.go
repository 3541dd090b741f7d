// Command provider is a provider on terraform-plugin-framework. `pravo provider build` turns it into a sandboxed
// component, and `go build` into a plugin for Terraform and OpenTofu.
package main

import (
	"context"
	"log"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

const defaultEndpoint = "https://api.example.com"

func main() {
	options := providerserver.ServeOpts{Address: "registry.terraform.io/example/greeting"}
	if err := providerserver.Serve(context.Background(), newProvider, options); err != nil {
		log.Fatal(err)
	}
}

type cardProvider struct{}

func newProvider() provider.Provider {
	return cardProvider{}
}

func (cardProvider) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName = "greeting"
}

func (cardProvider) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{
		"endpoint": schema.StringAttribute{
			Description: "The URL of the service. The default is " + defaultEndpoint + ".",
			Optional:    true,
		},
	}
}

// Configure creates the client that every resource gets.
func (cardProvider) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	var endpoint types.String
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("endpoint"), &endpoint)...)
	if endpoint.IsNull() {
		endpoint = types.StringValue(defaultEndpoint)
	}
	resp.ResourceData = &client{endpoint: endpoint.ValueString()}
}

func (cardProvider) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{newCard}
}

func (cardProvider) DataSources(context.Context) []func() datasource.DataSource {
	return nil
}
