// This file replaces the resource of a new project. It uses the plugin framework's own support for JSON text, for a
// secret that is issued once, and for time limits. The endpoint is tests/tests/languages/cards.py.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-jsontypes/jsontypes"
	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// A card's identity is its name, which the user chooses.
type card struct{ client *client }

type cardModel struct {
	ID       types.String         `tfsdk:"id"`
	Name     string               `tfsdk:"name"`
	Word     string               `tfsdk:"word"`
	Layout   jsontypes.Normalized `tfsdk:"layout"`
	Secret   types.String         `tfsdk:"secret"`
	Timeouts timeouts.Value       `tfsdk:"timeouts"`
}

// remoteCard holds the layout as a JSON value, so the service returns the layout in its own formatting.
type remoteCard struct {
	ID     string          `json:"id,omitempty"`
	Name   string          `json:"name"`
	Word   string          `json:"word"`
	Layout json.RawMessage `json:"layout"`
}

func (m cardModel) path() string {
	return "/cards/" + m.ID.ValueString()
}

func (m cardModel) body() remoteCard {
	return remoteCard{Name: m.Name, Word: m.Word, Layout: json.RawMessage(m.Layout.ValueString())}
}

func newCard() resource.Resource {
	return &card{}
}

func (*card) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "greeting_card"
}

func (*card) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	kept := []planmodifier.String{stringplanmodifier.UseStateForUnknown()}
	resp.Schema.Attributes = map[string]schema.Attribute{
		"id":     schema.StringAttribute{Computed: true, PlanModifiers: kept},
		"name":   schema.StringAttribute{Required: true, PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}},
		"word":   schema.StringAttribute{Required: true},
		"layout": schema.StringAttribute{Required: true, CustomType: jsontypes.NormalizedType{}},
		"secret": schema.StringAttribute{Computed: true, Sensitive: true, PlanModifiers: kept},
	}
	resp.Schema.Blocks = map[string]schema.Block{"timeouts": timeouts.Block(ctx, timeouts.Opts{Create: true})}
}

func (*card) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	resp.IdentitySchema.Attributes = map[string]identityschema.Attribute{"name": identityschema.StringAttribute{RequiredForImport: true}}
}

func (c *card) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	c.client, _ = req.ProviderData.(*client)
}

// Create saves the card once the service has confirmed it. A card with the word "slow" then never becomes ready. A
// card with the word "early" is saved without its ID, and fails.
func (c *card) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var model cardModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &model)...)
	limit, diags := model.Timeouts.Create(ctx, time.Hour)
	if resp.Diagnostics.Append(diags...); resp.Diagnostics.HasError() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var created remoteCard
	if err := c.client.send(ctx, http.MethodPost, "/cards", model.body(), &created); err != nil {
		resp.Diagnostics.AddError("Cannot create the card", err.Error())
		return
	}
	if model.Word == "early" {
		resp.Diagnostics.Append(resp.State.Set(ctx, model)...)
		resp.Diagnostics.AddError("The card has no ID yet", "")
		return
	}

	model.ID = types.StringValue(created.ID)
	model.Layout = jsontypes.NewNormalizedValue(string(created.Layout))
	model.Secret = types.StringValue("issued-for-" + created.ID)
	resp.Diagnostics.Append(resp.State.Set(ctx, model)...)
	resp.Diagnostics.Append(resp.Identity.SetAttribute(ctx, path.Root("name"), model.Name)...)

	if model.Word == "slow" {
		<-ctx.Done()
		resp.Diagnostics.AddError("The card is not ready after "+limit.String(), ctx.Err().Error())
	}
}

func (c *card) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var model cardModel
	resp.Diagnostics.Append(req.State.Get(ctx, &model)...)
	var found remoteCard
	switch err := c.client.send(ctx, http.MethodGet, model.path(), nil, &found); {
	case errors.Is(err, errNotFound):
		resp.State.RemoveResource(ctx)
	case err != nil:
		resp.Diagnostics.AddError("Cannot read the card", err.Error())
	default:
		model.Word = found.Word
		model.Layout = jsontypes.NewNormalizedValue(string(found.Layout))
		resp.Diagnostics.Append(resp.State.Set(ctx, model)...)
	}
}

func (c *card) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var model cardModel
	resp.Diagnostics.Append(req.Plan.Get(ctx, &model)...)
	if err := c.client.send(ctx, http.MethodPatch, model.path(), model.body(), nil); err != nil {
		resp.Diagnostics.AddError("Cannot update the card", err.Error())
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, model)...)
}

func (c *card) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var model cardModel
	resp.Diagnostics.Append(req.State.Get(ctx, &model)...)
	if err := c.client.send(ctx, http.MethodDelete, model.path(), nil, nil); err != nil && !errors.Is(err, errNotFound) {
		resp.Diagnostics.AddError("Cannot delete the card", err.Error())
	}
}
