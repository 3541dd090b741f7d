package adapter

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"pravo.dev/sdk/go/internal/protocol"
)

// An Object is the value of a resource with its private bytes.
type Object struct {
	Value, Private []byte
}

// A Change is what is planned or applied. Next is the proposed value in a plan, and the planned one in an apply.
type Change struct {
	Prior, Next, Config, Private []byte
}

// A Plan is the object that a change will result in.
type Plan struct {
	Object
	RequiresReplace []*tftypes.AttributePath
}

// A Resource is a type of managed resource.
type Resource struct {
	server   *protocol.Server
	name     string
	block    protocol.Block
	identity *protocol.IdentitySchema // nil if the type has none
}

// Resource returns one of the provider's resource types.
func (p *Provider) Resource(name string) *Resource {
	r := &Resource{server: p.server, name: name, block: p.schema.ResourceSchemas[name].Block}
	if identity, ok := p.identities[name]; ok {
		r.identity = &identity
	}
	return r
}

// Upgrade converts a stored object to the current version of the schema.
func (r *Resource) Upgrade(ctx context.Context, version int64, json []byte) ([]byte, protocol.Diagnostics) {
	resp := r.server.UpgradeResourceState(ctx, protocol.Request{TypeName: r.name, Version: version, RawState: &protocol.RawState{JSON: json}})
	return result(resp, resp.UpgradedState, r.block.ValueType)
}

// Read refreshes an object. Its value is null if it no longer exists.
func (r *Resource) Read(ctx context.Context, object Object) (*Object, protocol.Diagnostics) {
	stored, identity, diags := r.unpack(ctx, object.Private)
	if diags != nil {
		return nil, diags
	}
	resp := r.server.ReadResource(ctx, protocol.Request{
		TypeName:        r.name,
		CurrentState:    r.withTypes(object.Value, stored.types),
		Private:         stored.bytes,
		CurrentIdentity: identity,
	})
	return r.outcome(resp, resp.NewState, resp.Private, cmp.Or(resp.NewIdentity, identity), nil)
}

// Plan plans a change.
func (r *Resource) Plan(ctx context.Context, change Change) (*Plan, protocol.Diagnostics) {
	stored, identity, diags := r.unpack(ctx, change.Private)
	if diags != nil {
		return nil, diags
	}
	if isNull(change.Prior) {
		// The second plan of a replacement has the private bytes of the first, but is for a different object.
		identity = nil
	}
	resp := r.server.PlanResourceChange(ctx, protocol.Request{
		TypeName:         r.name,
		PriorState:       r.withTypes(change.Prior, stored.types),
		ProposedNewState: r.withTypes(change.Next, r.unconfigured(stored.types, change.Config)),
		Config:           value(change.Config),
		PriorPrivate:     stored.bytes,
		PriorIdentity:    identity,
	})
	// The apply also gets the prior value, so the types of attributes that are now unknown are still needed.
	planned, diags := r.outcome(resp, resp.PlannedState, resp.PlannedPrivate, cmp.Or(resp.PlannedIdentity, identity), stored.types)
	if planned == nil {
		return nil, diags
	}
	// The old SDK returns the paths in random order.
	slices.SortFunc(resp.RequiresReplace, func(a, b *tftypes.AttributePath) int { return cmp.Compare(a.String(), b.String()) })
	return &Plan{Object: *planned, RequiresReplace: resp.RequiresReplace}, diags
}

// Apply creates, updates or deletes an object. It returns one together with errors if that exists in spite of them.
func (r *Resource) Apply(ctx context.Context, change Change) (*Object, protocol.Diagnostics) {
	stored, identity, diags := r.unpack(ctx, change.Private)
	if diags != nil {
		return nil, diags
	}
	resp := r.server.ApplyResourceChange(ctx, protocol.Request{
		TypeName:        r.name,
		PriorState:      r.withTypes(change.Prior, stored.types),
		PlannedState:    r.withTypes(change.Next, stored.types),
		Config:          value(change.Config),
		PlannedPrivate:  stored.bytes,
		PlannedIdentity: identity,
	})
	object, err := r.pack(resp.NewState, resp.Private, cmp.Or(resp.NewIdentity, identity), nil)
	if object != nil || resp.Diagnostics.Err() == nil {
		resp.Diagnostics.Add(err)
	}
	if object != nil && isNull(change.Prior) && resp.Diagnostics.Err() != nil && r.lacksID(change.Next, *object) {
		// The next read would not find this object, and pravo would create another. Without an object, pravo asks the
		// user if the service has accepted a write.
		return nil, resp.Diagnostics
	}
	return object, resp.Diagnostics
}

// Import finds an object by its ID.
func (r *Resource) Import(ctx context.Context, id string) (*Object, protocol.Diagnostics) {
	resp := r.server.ImportResourceState(ctx, protocol.Request{TypeName: r.name, ID: id})
	// Some importers add related objects of other types. Those need an import of their own.
	found := slices.DeleteFunc(resp.ImportedResources, func(o protocol.ImportedResource) bool { return o.TypeName != r.name })
	switch len(found) {
	case 0:
		return r.outcome(resp, value(null), nil, nil, nil)
	case 1:
		return r.outcome(resp, found[0].State, found[0].Private, found[0].Identity, nil)
	default:
		resp.Diagnostics.Add(fmt.Errorf("the provider found %d objects to import, but a resource can manage only one", len(found)))
		return nil, resp.Diagnostics
	}
}

// outcome is like pack, but any error leaves no object.
func (r *Resource) outcome(resp *protocol.Response, state *protocol.Value, bytes []byte, identity *protocol.Identity, earlier dynamicTypes) (*Object, protocol.Diagnostics) {
	if resp.Diagnostics.Err() != nil {
		return nil, resp.Diagnostics
	}
	object, err := r.pack(state, bytes, identity, earlier)
	if resp.Diagnostics.Add(err); err != nil {
		return nil, resp.Diagnostics
	}
	return object, resp.Diagnostics
}

// pack builds the object that pravo stores. If only the identity is broken, it returns the object and an error.
func (r *Resource) pack(state *protocol.Value, bytes []byte, identity *protocol.Identity, earlier dynamicTypes) (*Object, error) {
	encoded, err := msgPack(state, r.block.ValueType)
	if err != nil {
		return nil, err
	}
	stored := private{bytes: bytes, types: dynamicTypes{}}
	maps.Copy(stored.types, earlier)
	maps.Copy(stored.types, r.typesIn(encoded))
	if stored.identity, err = r.storeIdentity(identity); err != nil {
		err = fmt.Errorf("the provider returned an invalid identity: %w", err)
	}
	return &Object{Value: encoded, Private: stored.encode()}, err
}

// unpack decodes the private bytes that pravo has stored. It returns diagnostics only if it fails.
func (r *Resource) unpack(ctx context.Context, encoded []byte) (stored private, identity *protocol.Identity, diags protocol.Diagnostics) {
	stored = decodePrivate(encoded)
	identity, err := r.loadIdentity(ctx, stored.identity)
	if err != nil {
		diags.Add(fmt.Errorf("cannot use the stored identity: %w", err))
	}
	return stored, identity, diags
}
