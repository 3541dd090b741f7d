// Package test describes the tests that pravo test runs.
package test

// A sequence of steps that share a state.
#Test: {
	_inputs

	// "recorded" answers HTTP requests from recordings, and "real" creates real objects.
	providers: *"mock" | "recorded" | "real"
	// With mocks, the providers that run anyway, such as "hashicorp/random".
	real?: [...string]
	// With recorded or real providers, those that are mocked anyway.
	mocked?: [...string]
	// Promises that no existing object has the name of one that the test creates, where pravo cannot check that.
	unique_names?: bool
	// The steps, in order.
	steps!: [...#Step]
}

// One plan, apply or destroy.
#Step: {
	_inputs

	// After an apply or a destroy, a second plan must be empty.
	command!: "plan" | "apply" | "destroy"
	// A description for reports.
	name?: string
	// The expected values and actions.
	expect?: #Expectation
	// An error that the step must fail with.
	error?: #Diagnostic
	// Warnings that the step must give. An empty list means that there must be none.
	warnings?: [...#Diagnostic]
	// What the step found, for the expectations of later steps. pravo sets it.
	result?: _
}

// What a test sets for all its steps, or a step for itself.
#Inputs: _inputs

// It is not closed, so embedding it means the same in every language version.
_inputs: {
	// Variables, as with -t.
	tags?: [string]: string | number | bool
	// The variables of a Terraform project.
	variables?: [string]: _
	// The outputs of the roots in $settings.roots.
	roots?: [string]: {...}
	// Policies in addition to those in $settings, relative to the root.
	policies?: [...string]
	// The directory of the specification, relative to the root.
	directory?: string
	// CUE files that are added to that directory or replace files in it, by name.
	files?: [string]: string
	// Settings for the mocks.
	mock?: #Mock
}

// Each field is unified with what the step found.
#Expectation: {
	// The fields of the specification.
	values?: _
	// The planned action, by address: "create", "read", "update", "replace", "delete", "forget", "import", "move" or "no-op".
	actions?: _
	// The fields action, type, provider, before, after and replaces, by address.
	resources?: _
	// The numbers add, change, destroy, import, replace, move and forget.
	summary?: _
	// Whether the plan is empty.
	no_changes?: _
	// The outputs in $publish.
	published?: _
	// The addresses of the provider actions that run.
	invocations?: _
}

// Describes an error or a warning. It must match all fields that are set.
#Diagnostic: {
	// Its code, such as "policy.violation".
	code?: string
	// Its path, or a path above that.
	path?: string
	// A part of its message.
	contains?: string
	// A regular expression for a part of its message.
	matches?: string
}

// Matches a value that is known only after the apply.
#Unknown: '(known after apply)'
