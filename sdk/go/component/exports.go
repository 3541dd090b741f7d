//go:build wasip1

package component

import (
	"context"
	"strings"
	"unsafe"

	"pravo.dev/sdk/go/internal/abi"
	"pravo.dev/sdk/go/internal/adapter"
)

// The ABI passes a list<u8> like a string, so both are declared as strings here. They point into memory that the next
// call reuses, and must be copied before the provider sees them.

//go:wasmexport pravo:provider/provider@0.1.0#schema
func schema() unsafe.Pointer {
	return export(func(ctx context.Context) abi.Bytes {
		encoded, err := provider.Schema(ctx, adapter.Settings{
			Version:        version,
			Concurrent:     concurrent == "true",
			FormerNames:    formerNames,
			ConfirmsCreate: confirmsCreate,
		})
		check(err)
		return pins.Bytes(encoded)
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#validate-provider
func validateProvider(config string) unsafe.Pointer {
	return export(func(ctx context.Context) abi.List[diagnostic] {
		return lowerDiagnostics(provider.ValidateProvider(ctx, []byte(config)))
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#validate
func validate(kind adapter.Kind, typeName, config string) unsafe.Pointer {
	return export(func(ctx context.Context) abi.List[diagnostic] {
		return lowerDiagnostics(provider.Validate(ctx, kind, strings.Clone(typeName), []byte(config)))
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#upgrade
func upgrade(typeName string, schemaVersion int64, json string) unsafe.Pointer {
	return export(func(ctx context.Context) outcome[abi.Bytes] {
		return lowerValue(resource(typeName).Upgrade(ctx, schemaVersion, []byte(json)))
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#call-function
func callFunction(name string, address, length uint32) unsafe.Pointer {
	return export(func(ctx context.Context) outcome[abi.Bytes] {
		arguments := abi.Lift(abi.List[abi.Bytes]{Address: address, Length: length}, abi.LiftBytes)
		return lowerValue(provider.CallFunction(ctx, strings.Clone(name), arguments))
	})
}

// An instance is configured once, so the resource that stands for the configured provider needs no representation.
//
//go:wasmimport [export]pravo:provider/provider@0.1.0 [resource-new]configured
func newConfigured(representation uint32) (handle uint32)

//go:wasmexport pravo:provider/provider@0.1.0#configure
func configure(config string) unsafe.Pointer {
	return export(func(ctx context.Context) outcome[uint32] {
		diags := provider.Configure(ctx, []byte(config))
		result := outcome[uint32]{diagnostics: lowerDiagnostics(diags)}
		if diags.Err() == nil {
			result.value = abi.Some(newConfigured(0))
		}
		return result
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#[method]configured.read
func read(_ uint32, typeName string, address, length uint32) unsafe.Pointer {
	return export(func(ctx context.Context) abi.List[outcome[object]] {
		objects := abi.List[object]{Address: address, Length: length}
		return abi.Lower(&pins, objects.View(), func(o object) outcome[object] {
			return lowerObject(resource(typeName).Read(ctx, o.lift()))
		})
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#[method]configured.plan
func plan(_ uint32, typeName string, address, length uint32) unsafe.Pointer {
	return export(func(ctx context.Context) abi.List[outcome[plannedObject]] {
		requests := abi.List[planRequest]{Address: address, Length: length}
		return abi.Lower(&pins, requests.View(), func(r planRequest) outcome[plannedObject] {
			return lowerPlan(resource(typeName).Plan(ctx, r.lift()))
		})
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#[method]configured.apply
func apply(_ uint32, typeName, prior, planned, config, private string) unsafe.Pointer {
	return export(func(ctx context.Context) outcome[object] {
		change := adapter.Change{Prior: []byte(prior), Next: []byte(planned), Config: []byte(config), Private: []byte(private)}
		return lowerObject(resource(typeName).Apply(ctx, change))
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#[method]configured.import
func importObject(_ uint32, typeName, id string) unsafe.Pointer {
	return export(func(ctx context.Context) outcome[object] {
		return lowerObject(resource(typeName).Import(ctx, strings.Clone(id)))
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#[method]configured.read-data
func readData(_ uint32, typeName, config string) unsafe.Pointer {
	return export(func(ctx context.Context) outcome[abi.Bytes] {
		return lowerValue(provider.ReadData(ctx, strings.Clone(typeName), []byte(config)))
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#[method]configured.open
func open(_ uint32, typeName, config string) unsafe.Pointer {
	return export(func(ctx context.Context) outcome[opened] {
		return lowerOpened(provider.Open(ctx, strings.Clone(typeName), []byte(config)))
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#[method]configured.renew
func renew(_ uint32, typeName, private string) unsafe.Pointer {
	return export(func(ctx context.Context) outcome[opened] {
		return lowerOpened(provider.Renew(ctx, strings.Clone(typeName), []byte(private)))
	})
}

//go:wasmexport pravo:provider/provider@0.1.0#[method]configured.close
func closeEphemeral(_ uint32, typeName, private string) unsafe.Pointer {
	return export(func(ctx context.Context) abi.List[diagnostic] {
		return lowerDiagnostics(provider.Close(ctx, strings.Clone(typeName), []byte(private)))
	})
}

func resource(typeName string) *adapter.Resource {
	return provider.Resource(strings.Clone(typeName))
}
