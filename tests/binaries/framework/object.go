package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"os"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// object behaves as trace_object of the trace component does. It fails if its private bytes or its identity get lost.
type object struct{}

func (object) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "trace_object"
}

func (object) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{
		"id":         schema.StringAttribute{Computed: true, PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()}},
		"name":       schema.StringAttribute{Required: true, Description: "A name.", Sensitive: os.Getenv("HIDE_NAME")+os.Getenv("FRAMEWORK_HIDE") == "true"},
		"input":      schema.StringAttribute{Optional: true},
		"output":     schema.StringAttribute{Computed: true},
		"replace_on": schema.StringAttribute{Optional: true, PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}},
		"behavior":   schema.StringAttribute{Optional: true},
		"secret":     schema.StringAttribute{Optional: true, Sensitive: true},
		"secret_wo":  schema.StringAttribute{Optional: true, WriteOnly: true},
		"watch":      schema.StringAttribute{Optional: true},
		"watched":    schema.StringAttribute{Computed: true},
		"tags":       schema.MapAttribute{Optional: true, ElementType: types.StringType},
	}
}

// ModifyPlan defers an object with the behavior "defer" until another one exists. One with the behavior "expire" is due once there is a file out/expired.
func (object) ModifyPlan(_ context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if get(req.Config, "behavior").ValueString() == "defer" && len(log.Existing()) == 0 {
		resp.Deferred = &resource.Deferred{Reason: resource.DeferredReasonAbsentPrereq}
	}
	if _, err := os.Stat("out/expired"); err == nil && get(req.Config, "behavior").ValueString() == "expire" {
		set(&resp.Plan, "id", types.StringUnknown())
		resp.RequiresReplace.Append(path.Root("id"))
	}
}

func (object) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	behavior, id := get(req.Plan, "behavior").ValueString(), rand.Text()
	if err := log.Misbehave(ctx, behavior); err != nil {
		resp.Diagnostics.AddError(err.Error(), "")
		return
	}
	log.Append("+", id)
	if secret := get(req.Config, "secret_wo"); !secret.IsNull() {
		log.Append("secret", secret.ValueString())
	}
	resp.State.Raw = req.Plan.Raw
	set(&resp.State, "id", id)
	set(resp.Identity, "key", id)
	must(resp.Private.SetKey(ctx, "id", []byte(strconv.Quote(id))))
	compute(&resp.State)
	if behavior == "partial" {
		resp.Diagnostics.AddError("Made in part", "")
	}
}

func (object) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	id := get(req.State, "id")
	private, _ := req.Private.GetKey(ctx, "id")
	if string(private) != id.String() || !get(req.Identity, "key").Equal(id) {
		resp.Diagnostics.AddError("The private bytes or the identity got lost", "")
	}
	if !compute(&resp.State) {
		resp.State.RemoveResource(ctx)
	}
}

func (object) Update(_ context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	log.Append("~", get(req.State, "id").ValueString())
	resp.State.Raw = req.Plan.Raw
	compute(&resp.State)
}

func (object) Delete(_ context.Context, req resource.DeleteRequest, _ *resource.DeleteResponse) {
	log.Append("-", get(req.State, "id").ValueString())
}

func compute(state *tfsdk.State) (exists bool) {
	set(state, "output", cmp.Or(get(state, "input"), get(state, "name")))
	watch := get(state, "watch")
	watched, err := os.ReadFile(watch.ValueString())
	set(state, "watched", string(watched))
	return watch.IsNull() || err == nil
}
