package adapter

import (
	"reflect"
	"testing"

	"pravo.dev/sdk/go/internal/protocol"
)

var dnsResources = map[string]protocol.Schema{"dns_zone": {}, "dns_record": {}, "dns_key": {}}

func TestSettingsBecomeFeaturesOfTheirTypes(t *testing.T) {
	settings := Settings{FormerNames: "dns_domain:dns_zone,dns_area:dns_zone", ConfirmsCreate: "dns_zone,dns_record"}
	want := map[string]record{
		"dns_zone":   {"former_names": []string{"dns_domain", "dns_area"}, "confirms_create": true},
		"dns_record": {"confirms_create": true},
	}
	if got, err := settings.describeFeatures(dnsResources); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("described %v with the error %v, want %v", got, err, want)
	}
}

func TestSettingsCannotNameATypeThatTheProviderLacks(t *testing.T) {
	for setting, settings := range map[string]Settings{
		"former_names":    {FormerNames: "dns_domain:dns_zome"},
		"confirms_create": {ConfirmsCreate: "dns_zone,dns_zome"},
	} {
		want := setting + " lists dns_zome, which is not one of the provider's resource types"
		if _, err := settings.describeFeatures(dnsResources); err == nil || err.Error() != want {
			t.Errorf("got the error %v, want %s", err, want)
		}
	}
}
