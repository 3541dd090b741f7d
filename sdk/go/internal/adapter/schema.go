package adapter

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"pravo.dev/sdk/go/internal/protocol"
)

// schemaFormat is the version of pravo's schema format that this file writes.
const schemaFormat = 1

// applyTime is the most that pravo allows. Terraform's providers have timeouts of their own.
const applyTime = 24 * time.Hour

// A record is a struct in pravo's schema format.
type record = map[string]any

var nestings = map[protocol.Nesting]string{
	protocol.NestingSingle: "single",
	protocol.NestingList:   "list",
	protocol.NestingSet:    "set",
	protocol.NestingMap:    "map",
	protocol.NestingGroup:  "group",
}

// Schema returns the schema in pravo's format.
func (p *Provider) Schema(ctx context.Context, settings Settings) ([]byte, error) {
	typeFeatures, err := settings.describeFeatures(p.schema.ResourceSchemas)
	if err != nil {
		return nil, err
	}
	legacyTypes := slices.DeleteFunc(slices.Sorted(maps.Keys(p.schema.ResourceSchemas)), func(name string) bool {
		return !p.usesOldSDK(ctx, name)
	})
	variadic := slices.DeleteFunc(slices.Sorted(maps.Keys(p.schema.Functions)), func(name string) bool {
		return p.schema.Functions[name].VariadicParameter == nil
	})
	features := record{
		"legacy_types":    append([]string{}, legacyTypes...),
		"concurrent":      settings.Concurrent,
		"single_instance": !settings.Concurrent,
		"variadic":        append([]string{}, variadic...),
	}
	return msgpack.Marshal(record{
		"format":       schemaFormat,
		"version":      settings.Version,
		"provider":     describeBlock(allOptional(p.schema.Provider.Block)),
		"resources":    mapValues(p.schema.ResourceSchemas, p.describeResource),
		"data_sources": mapValues(p.schema.DataSourceSchemas, describeSchema),
		"ephemerals":   mapValues(p.schema.EphemeralResourceSchemas, describeSchema),
		"functions":    mapValues(p.schema.Functions, describeFunction),
		"terraform":    features,
		"features":     typeFeatures,
	})
}

// usesOldSDK reports whether a resource type needs the tolerance for inexact plans that the old SDK asks for in each
// response to a plan. It does so even if it cannot decode the request, so none of the provider's own code runs.
func (p *Provider) usesOldSDK(ctx context.Context, typeName string) bool {
	invalid := value([]byte{0xc1}) // the one byte that MessagePack never uses
	req := protocol.Request{TypeName: typeName, PriorState: invalid, ProposedNewState: invalid, Config: invalid}
	return p.server.PlanResourceChange(ctx, req).UnsafeToUseLegacyTypeSystem
}

// allOptional leaves it to the provider to demand settings, since it may find them in the environment.
func allOptional(block protocol.Block) protocol.Block {
	block.Attributes = mapSlice(block.Attributes, func(attribute protocol.Attribute) protocol.Attribute {
		attribute.Optional, attribute.Required = attribute.Optional || attribute.Required, false
		return attribute
	})
	block.BlockTypes = mapSlice(block.BlockTypes, func(nested protocol.NestedBlock) protocol.NestedBlock {
		nested.Block = allOptional(nested.Block)
		return nested
	})
	return block
}

func (p *Provider) describeResource(schema protocol.Schema) record {
	described := describeSchema(schema)
	described["plans_destroy"] = p.schema.ServerCapabilities.PlanDestroy
	described["apply_seconds"] = int64(applyTime.Seconds())
	return described
}

func describeSchema(schema protocol.Schema) record {
	return record{"version": schema.Version, "block": describeBlock(schema.Block)}
}

func describeBlock(block protocol.Block) record {
	blocks := record{}
	for _, nested := range block.BlockTypes {
		blocks[nested.TypeName] = record{
			"nesting":   nestings[nested.Nesting],
			"block":     describeBlock(nested.Block),
			"min_items": nested.MinItems,
			"max_items": nested.MaxItems,
		}
	}
	described := record{"attributes": describeAttributes(block.Attributes), "blocks": blocks}
	return document(described, block.Description, block.Deprecated, block.DeprecationMessage)
}

func describeAttributes(attributes []protocol.Attribute) record {
	all := make(record, len(attributes))
	for _, a := range attributes {
		described := record{}
		if a.NestedType != nil {
			described["kind"] = record{"nested": []any{nestings[a.NestedType.Nesting], describeAttributes(a.NestedType.Attributes)}}
		} else {
			described["kind"] = record{"type": describeType(a.Type)}
		}
		flag := func(name string, isSet bool) {
			if isSet {
				described[name] = true
			}
		}
		flag("required", a.Required)
		flag("optional", a.Optional)
		flag("computed", a.Computed)
		flag("sensitive", a.Sensitive)
		flag("write_only", a.WriteOnly)
		all[a.Name] = document(described, a.Description, a.Deprecated, a.DeprecationMessage)
	}
	return all
}

func describeFunction(function protocol.Function) record {
	description := cmp.Or(function.Description, function.Summary)
	if function.DeprecationMessage != "" {
		description += "\n\nDeprecated: " + function.DeprecationMessage
	}
	describeParameter := func(p protocol.Parameter) record {
		return record{"name": p.Name, "kind": describeType(p.Type), "allow_null": p.AllowNullValue, "description": prose(p.Description)}
	}
	return record{
		"parameters":  mapSlice(parameters(function), describeParameter),
		"result":      describeType(function.Return.Type),
		"description": prose(description),
	}
}

func document(described record, description string, isDeprecated bool, reason string) record {
	if description != "" {
		described["description"] = prose(description)
	}
	if isDeprecated {
		described["deprecated"] = prose(reason)
	}
	return described
}

func prose(text string) string {
	return strings.ToValidUTF8(strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n")), "\uFFFD")
}
