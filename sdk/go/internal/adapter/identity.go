package adapter

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/vmihailenco/msgpack/v5"

	"pravo.dev/sdk/go/internal/protocol"
)

// A storedIdentity is an identity with the version of the schema that wrote it. The zero value is no identity.
type storedIdentity struct {
	version int64
	json    []byte
}

func (r *Resource) storeIdentity(identity *protocol.Identity) (storedIdentity, error) {
	if r.identity == nil || identity == nil || identity.IdentityData == nil {
		return storedIdentity{}, nil
	}
	encoded, err := msgPack(identity.IdentityData, r.identity.ValueType)
	if err != nil {
		return storedIdentity{}, err
	}
	// A planned identity may have unknown values. The apply returns the final one.
	if v, err := tftypes.ValueFromMsgPack(encoded, r.identity.ValueType()); err != nil || v.IsNull() || !v.IsFullyKnown() {
		return storedIdentity{}, err
	}
	var attributes map[string]any
	if err := msgpack.Unmarshal(encoded, &attributes); err != nil {
		return storedIdentity{}, err
	}
	text, err := json.Marshal(attributes)
	return storedIdentity{version: r.identity.Version, json: text}, err
}

// loadIdentity returns the identity in the current version of its schema.
func (r *Resource) loadIdentity(ctx context.Context, stored storedIdentity) (*protocol.Identity, error) {
	switch {
	case r.identity == nil || len(stored.json) == 0:
		return nil, nil
	case stored.version > r.identity.Version:
		return nil, fmt.Errorf("a newer version wrote it (schema %d, this one knows %d)", stored.version, r.identity.Version)
	case stored.version < r.identity.Version:
		req := protocol.Request{TypeName: r.name, Version: stored.version, RawIdentity: &protocol.RawState{JSON: stored.json}}
		resp := r.server.UpgradeResourceIdentity(ctx, req)
		return resp.UpgradedIdentity, resp.Diagnostics.Err()
	default:
		encoded, err := fromJSON(stored.json, r.identity.ValueType())
		return &protocol.Identity{IdentityData: value(encoded)}, err
	}
}

// lacksID reports whether a create had to compute the attribute id, and has returned neither that attribute nor a
// resource identity. Most resource types declare no identity, and find their objects by id.
func (r *Resource) lacksID(planned []byte, created Object) bool {
	plannedID, hasID := r.attributes(planned)["id"]
	if !hasID || plannedID.IsKnown() || len(decodePrivate(created.Private).identity.json) > 0 {
		return false
	}
	id, isObject := r.attributes(created.Value)["id"]
	return isObject && (!id.IsKnown() || id.IsNull() || id.Equal(tftypes.NewValue(tftypes.String, "")))
}
