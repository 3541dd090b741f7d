package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

func TestCreateRecordsTheID(t *testing.T) {
	service := http.NewServeMux()
	service.HandleFunc("POST /cards", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"id": "c1"}`)
	})
	server := httptest.NewServer(service)
	defer server.Close()
	cards := &card{client: &client{endpoint: server.URL}}

	ctx := t.Context()
	var declared resource.SchemaResponse
	cards.Schema(ctx, resource.SchemaRequest{}, &declared)
	plan := tfsdk.Plan{Schema: declared.Schema}
	if diags := plan.Set(ctx, cardModel{Name: types.StringValue("Ada"), Word: types.StringValue("Hi")}); diags.HasError() {
		t.Fatal(diags)
	}

	resp := resource.CreateResponse{State: tfsdk.State{Schema: declared.Schema}}
	cards.Create(ctx, resource.CreateRequest{Plan: plan}, &resp)

	var created cardModel
	if resp.Diagnostics.Append(resp.State.Get(ctx, &created)...); resp.Diagnostics.HasError() {
		t.Fatal(resp.Diagnostics)
	}
	if got, want := created.ID.ValueString(), "c1"; got != want {
		t.Errorf("id = %q, want %q", got, want)
	}
}
