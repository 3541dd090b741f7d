package adapter

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"pravo.dev/sdk/go/internal/protocol"
)

func TestAStandInDoesNotPassForAnID(t *testing.T) {
	r := &Resource{block: protocol.Block{Attributes: []protocol.Attribute{{Name: "id", Type: tftypes.String, Computed: true}}}}
	withID := func(id any) []byte {
		object := tftypes.NewValue(r.block.ValueType(), map[string]tftypes.Value{"id": tftypes.NewValue(tftypes.String, id)})
		encoded, err := object.MarshalMsgPack(r.block.ValueType())
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
	unknown := withID(tftypes.UnknownValue)
	identified := private{identity: storedIdentity{json: []byte(`{"name":"a"}`)}}.encode()

	for _, example := range []struct {
		name    string
		planned []byte
		created Object
		want    bool
	}{
		{"unknown", unknown, Object{Value: unknown}, true},
		{"null", unknown, Object{Value: withID(nil)}, true},
		{"empty", unknown, Object{Value: withID("")}, true},
		{"issued", unknown, Object{Value: withID("7")}, false},
		{"replaced by a resource identity", unknown, Object{Value: unknown, Private: identified}, false},
		{"not computed", withID(nil), Object{Value: withID(nil)}, false},
		{"no object", unknown, Object{Value: null}, false},
	} {
		if got := r.lacksID(example.planned, example.created); got != example.want {
			t.Errorf("%s: lacksID is %v, want %v", example.name, got, example.want)
		}
	}
}
