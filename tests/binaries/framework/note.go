package main

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/action"
	"github.com/hashicorp/terraform-plugin-framework/action/schema"
)

// note is an action that adds a line to the log. It fails for the text "fail", and refuses "invalid".
type note struct{}

func (note) Metadata(_ context.Context, _ action.MetadataRequest, resp *action.MetadataResponse) {
	resp.TypeName = "trace_note"
}

func (note) Schema(_ context.Context, _ action.SchemaRequest, resp *action.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{"text": schema.StringAttribute{Required: true}}
}

func (note) ValidateConfig(_ context.Context, req action.ValidateConfigRequest, resp *action.ValidateConfigResponse) {
	if get(req.Config, "text").ValueString() == "invalid" {
		resp.Diagnostics.AddError("Refused on request", "")
	}
}

func (note) Invoke(_ context.Context, req action.InvokeRequest, resp *action.InvokeResponse) {
	text := get(req.Config, "text").ValueString()
	resp.SendProgress(action.InvokeProgressEvent{Message: "noting " + text})
	if text == "fail" {
		resp.Diagnostics.AddError("Failed on request", "")
		return
	}
	log.Append("note", text)
}
