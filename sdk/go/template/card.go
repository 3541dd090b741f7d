package main

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringdefault"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// card manages greeting cards through a REST API.
type card struct {
	client *client
}

type cardModel struct {
	ID   types.String `tfsdk:"id"`
	Name types.String `tfsdk:"name"`
	Word types.String `tfsdk:"word"`
}

func (m cardModel) path() string {
	return "/cards/" + url.PathEscape(m.ID.ValueString())
}

func newCard() resource.Resource {
	return &card{}
}

func (*card) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_card"
}

func (*card) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema.Description = "A card that greets somebody."
	resp.Schema.Attributes = map[string]schema.Attribute{
		"id": schema.StringAttribute{
			Description:   "The ID that the service gave the card.",
			Computed:      true,
			PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()},
		},
		"name": schema.StringAttribute{
			Description:   "Who is greeted. Changing it replaces the card.",
			Required:      true,
			PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()},
		},
		"word": schema.StringAttribute{
			Description: "The word to greet them with. The default is Hello.",
			Optional:    true,
			Computed:    true,
			Default:     stringdefault.StaticString("Hello"),
		},
	}
}

// Configure is also called before the provider has a client.
func (c *card) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	c.client, _ = req.ProviderData.(*client)
}

func (c *card) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var model cardModel
	if resp.Diagnostics.Append(req.Plan.Get(ctx, &model)...); resp.Diagnostics.HasError() {
		return
	}
	body := map[string]string{"name": model.Name.ValueString(), "word": model.Word.ValueString()}
	var created struct{ ID string }
	if err := c.client.send(ctx, http.MethodPost, "/cards", body, &created); err != nil {
		resp.Diagnostics.AddError("Cannot create the card", err.Error())
		return
	}
	model.ID = types.StringValue(created.ID)
	resp.Diagnostics.Append(resp.State.Set(ctx, model)...)
}

func (c *card) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var model cardModel
	if resp.Diagnostics.Append(req.State.Get(ctx, &model)...); resp.Diagnostics.HasError() {
		return
	}
	var found struct{ Name, Word string }
	switch err := c.client.send(ctx, http.MethodGet, model.path(), nil, &found); {
	case errors.Is(err, errNotFound):
		resp.State.RemoveResource(ctx)
	case err != nil:
		resp.Diagnostics.AddError("Cannot read the card", err.Error())
	default:
		model.Name, model.Word = types.StringValue(found.Name), types.StringValue(found.Word)
		resp.Diagnostics.Append(resp.State.Set(ctx, model)...)
	}
}

func (c *card) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var model cardModel
	if resp.Diagnostics.Append(req.Plan.Get(ctx, &model)...); resp.Diagnostics.HasError() {
		return
	}
	body := map[string]string{"word": model.Word.ValueString()}
	if err := c.client.send(ctx, http.MethodPatch, model.path(), body, nil); err != nil {
		resp.Diagnostics.AddError("Cannot update the card", err.Error())
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, model)...)
}

func (c *card) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var model cardModel
	if resp.Diagnostics.Append(req.State.Get(ctx, &model)...); resp.Diagnostics.HasError() {
		return
	}
	if err := c.client.send(ctx, http.MethodDelete, model.path(), nil, nil); err != nil && !errors.Is(err, errNotFound) {
		resp.Diagnostics.AddError("Cannot delete the card", err.Error())
	}
}

func (*card) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	resource.ImportStatePassthroughID(ctx, path.Root("id"), req, resp)
}
