//! pravo's built-in packages: settings, meta fields of groups, plans for policies, and
//! functions.

use pravo_cue::builtin::Package;

use crate::imports::without_qualifier;

/// Import path of the settings package.
pub const SETTINGS: &str = "pravo.dev/settings";
/// Import path of the package for groups.
pub const META: &str = "pravo.dev/meta";
/// Import path of the package for policies.
pub const POLICY: &str = "pravo.dev/policy";

const SETTINGS_TEXT: &str = r#"// Package settings describes the $settings field of a root.
package settings

#Settings: {
	// Default refresh age of every resource: "always", "never" or a number with a unit (ms, s, m, h, d).
	refresh: *"always" | string
	// A fixed limit on concurrent operations. Without it, there are 10, and more if a service can take them.
	parallelism?: int & >=1
	// The stages, each of which has its own state. A field with @tag(stage) gets the current one. Must be a literal.
	stages?: [...string]
	// The stage to use without --stage and PRAVO_STAGE. Must be a literal.
	default_stage?: string
	// Where the state is stored.
	state: #State
	// The states of other roots, whose outputs are in $roots.
	roots?: [string]: #State
	// Policies that every plan must satisfy: files or package directories.
	policies?: [...string]
	// Whether plans refresh every resource, as with -refresh=all.
	refresh_all?: bool
	// If false, no Terraform provider is confined, unless its $allow has gateway: true. Must be a literal.
	gateway?: bool
	// Which other records an apply reads where it has updated or deleted an object.
	verify?: "all" | "related"
	// Whether any change to the state makes a saved plan stale, as in Terraform.
	strict_plans?: bool
	// Resources or groups that have come from other roots. `to` is the same as `from` unless it is set.
	moved_from?: [...{root!: string, from!: string, to?: string}]
	// What happens to all objects of this root, which is about to be deleted.
	removed?: "destroy" | "forget"
	// Version constraint on pravo itself.
	pravo?: string
}

// A local file, unless one of the other backends is set.
#State: {
	redb: path: *"pravo.state" | string
	s3?: {bucket!: string, key!: string, region?: string, endpoint?: string, profile?: string, server_side_encryption?: string, kms_key_id?: string}
	gcs?: {bucket!: string, key!: string, endpoint?: string}
	azure?: {container!: string, key!: string, account?: string, endpoint?: string}
	postgres?: {name!: string, url?: string, schema?: string}
	// How long the lock on a remote state lasts after its holder stops renewing it.
	lease?: string
	// How long to keep trying if a remote backend does not respond.
	timeout?: string
	// Log in with the settings of the `backend` block in the .tf files.
	login?: "backend"
	// In `state`: whether each stage adds @NAME to the name of the state. The default is true.
	stage_suffix?: bool
	// In `roots`: the stage of that root whose outputs are read.
	of_stage?: string
	// Any one of the keys decrypts the state and saved plans.
	encryption?: keys!: [...{passphrase_env?: string, file?: string, command?: [...string]}]
}
"#;

const META_TEXT: &str = r#"// Package meta has the meta fields of groups, for closed definitions to embed.
package meta

// A group of resources. Embed it as `meta.#Group`, or since language version v0.18.0 as `meta.#Group...`.
#Group: {
	// The previous address of the group, or several.
	$from?: string | [...string]
	// What all resources in the group wait for.
	$depends_on?: [...]
}
"#;

const POLICY_TEXT: &str = r#"// Package policy describes the plan that a policy is unified with.
package policy

#Plan: {
	// The planned changes, by address.
	resources: [string]: #Change
	summary:   #Summary
	// The provider actions that will run.
	invocations: [...#Invocation]
	// The outputs in $publish that change, by name.
	published: [string]: #Published
}

#Published: {
	action: "create" | "update" | "delete"
	before: _
	after:  _
	...
}

#Invocation: {
	address:  string
	type:     string
	provider: string
	config:   _
	...
}

#Action: "create" | "read" | "update" | "replace" | "delete" | "import" | "move" | "forget"

#Change: {
	action: #Action
	// The resource type.
	type: string
	// The provider package.
	provider: string
	// The attributes before the change; null if there is no object.
	before: _
	// The attributes after the change; null if there is no object.
	after: _
	// The attributes that force a replacement.
	replaces: [...string]
	// The reason for the change.
	reason: string
	...
}

#Summary: {
	add:     int
	change:  int
	destroy: int
	import:  int
}

// A value that is known only after the apply.
#Unknown: {
	@host(unknown)
	value: _
}
"#;

/// Returns the source of a built-in package.
pub fn builtin(import_path: &str) -> Option<&'static str> {
    match import_path {
        super::BUNDLE => Some(super::bundle::BUNDLE_TEXT),
        SETTINGS => Some(SETTINGS_TEXT),
        META => Some(META_TEXT),
        POLICY => Some(POLICY_TEXT),
        crate::test::TEST => Some(crate::test::TEST_TEXT),
        _ => None,
    }
}

/// The built-in packages whose functions are written in Rust.
pub static NATIVE: &[&Package] = &[&super::cidr::CIDR, &super::functions::FUNCTIONS];

/// Returns a standard package of CUE, or one of [`NATIVE`].
pub fn native(import_path: &str) -> Option<&'static Package> {
    NATIVE
        .iter()
        .copied()
        .find(|package| package.path == without_qualifier(import_path))
        .or_else(|| pravo_cue::packages::package(import_path))
}
