package main

import (
	"context"
	"runtime"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/ephemeral"
	"github.com/hashicorp/terraform-plugin-framework/ephemeral/schema"
)

// token asks to be renewed once, right away, and logs the private bytes that it is given.
type token struct{}

func (token) Metadata(_ context.Context, _ ephemeral.MetadataRequest, resp *ephemeral.MetadataResponse) {
	resp.TypeName = "trace_token"
}

func (token) Schema(_ context.Context, _ ephemeral.SchemaRequest, resp *ephemeral.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{"value": schema.StringAttribute{Computed: true, Sensitive: true}}
}

func (token) Open(ctx context.Context, _ ephemeral.OpenRequest, resp *ephemeral.OpenResponse) {
	logCall("open")
	set(&resp.Result, "value", "short-lived")
	must(resp.Private.SetKey(ctx, "lease", []byte("1")))
	resp.RenewAt = time.Now()
}

func (token) Renew(ctx context.Context, req ephemeral.RenewRequest, resp *ephemeral.RenewResponse) {
	lease, _ := req.Private.GetKey(ctx, "lease")
	logCall("renew", string(lease))
	if string(lease) != "1" {
		resp.Diagnostics.AddError("the lease was lost", string(lease))
	}
	must(resp.Private.SetKey(ctx, "lease", []byte("2")))
}

func (token) Close(ctx context.Context, req ephemeral.CloseRequest, resp *ephemeral.CloseResponse) {
	lease, _ := req.Private.GetKey(ctx, "lease")
	logCall("close", string(lease))
	if len(lease) == 0 {
		resp.Diagnostics.AddError("the lease was lost", "")
	} else if runtime.GOARCH == "wasm" {
		resp.Diagnostics.AddWarning("closed lease "+string(lease), "")
	}
}

// logCall logs a call, except in a component, which may write files only during an apply.
func logCall(words ...string) {
	if runtime.GOARCH != "wasm" {
		log.Append(words...)
	}
}
