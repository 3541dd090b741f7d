package adapter

import (
	"fmt"
	"strings"

	"pravo.dev/sdk/go/internal/protocol"
)

// Settings are the parts of pravo-provider.toml that go into the schema. The linker can only set strings, so each
// list is one string with commas between its items.
type Settings struct {
	Version string
	// Concurrent lets pravo run several instances.
	Concurrent bool
	// FormerNames lists pairs of the form FORMER:CURRENT.
	FormerNames string
	// ConfirmsCreate lists the resource types that set their state only after the service has confirmed the creation.
	ConfirmsCreate string
}

// describeFeatures returns the features of the resource types that the settings name.
func (s Settings) describeFeatures(resources map[string]protocol.Schema) (map[string]record, error) {
	features := map[string]record{}
	featuresOf := func(setting, typeName string) (record, error) {
		if _, ok := resources[typeName]; !ok {
			return nil, fmt.Errorf("%s lists %s, which is not one of the provider's resource types", setting, typeName)
		}
		if features[typeName] == nil {
			features[typeName] = record{}
		}
		return features[typeName], nil
	}

	for _, pair := range splitList(s.FormerNames) {
		former, current, _ := strings.Cut(pair, ":")
		described, err := featuresOf("former_names", current)
		if err != nil {
			return nil, err
		}
		names, _ := described["former_names"].([]string)
		described["former_names"] = append(names, former)
	}

	for _, typeName := range splitList(s.ConfirmsCreate) {
		described, err := featuresOf("confirms_create", typeName)
		if err != nil {
			return nil, err
		}
		described["confirms_create"] = true
	}
	return features, nil
}

func splitList(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}
