//! The codes of the diagnostics that pravo's own code looks for.
//!
//! The code that reports such a diagnostic and the code that recognises it use the same constant,
//! so that the two cannot drift apart. A code that is only shown to users stays a literal where it
//! is reported. `docs/reference/errors.md` lists all codes.

/// A value depends on itself.
pub const CUE_CYCLE: &str = "cue.cycle";
/// Values conflict, or an operation fails.
pub const CUE_EVAL: &str = "cue.eval";
/// An import cannot be resolved.
pub const CUE_IMPORT: &str = "cue.import";
/// A value is not concrete.
pub const CUE_INCOMPLETE: &str = "cue.incomplete";
/// A package cannot be loaded.
pub const CUE_PACKAGE: &str = "cue.package";
/// A name is not declared.
pub const CUE_REFERENCE: &str = "cue.reference";
/// A literal or another part of the source is invalid.
pub const CUE_SOURCE: &str = "cue.source";
/// A struct contains itself.
pub const CUE_STRUCTURAL_CYCLE: &str = "cue.structural-cycle";
/// A file is not valid CUE.
pub const CUE_SYNTAX: &str = "cue.syntax";
/// A variable is unknown, or its value does not fit.
pub const CUE_TAG: &str = "cue.tag";
/// A name, such as an import, is not used.
pub const CUE_UNUSED: &str = "cue.unused";
/// The code has called `error`.
pub const CUE_USER: &str = "cue.user";
/// The user has interrupted the run.
pub const ENGINE_INTERRUPTED: &str = "engine.interrupted";
/// An expression exceeds a limit of the evaluator.
pub const HCL_LIMIT: &str = "hcl.limit";
/// An expression uses something that pravo does not implement.
pub const HCL_UNSUPPORTED: &str = "hcl.unsupported";
/// The address of an import is unknown.
pub const IMPORT_ADDRESS: &str = "import.address";
/// `pravo init` has to run first.
pub const INIT_NEEDED: &str = "init.needed";
/// A test's mock is invalid.
pub const MOCK_INVALID: &str = "mock.invalid";
/// A registry of modules wants a login.
pub const MODULE_LOGIN: &str = "module.login";
/// A module differs from its pinned hash.
pub const MODULE_TAMPERED: &str = "module.tampered";
/// An address on the command line matches no resource.
pub const PLAN_ADDRESS: &str = "plan.address";
/// A deprecated type or attribute is used.
pub const PLAN_DEPRECATED: &str = "plan.deprecated";
/// An old object stays, because its resource is not among the targets.
pub const PLAN_KEPT: &str = "plan.kept";
/// A generated value would be generated again.
pub const PLAN_REGENERATED: &str = "plan.regenerated";
/// A provider has rejected a planned change.
pub const PLAN_REJECTED: &str = "plan.rejected";
/// The provider instance that an object needs cannot be used.
pub const PROVIDER_INSTANCE: &str = "provider.instance";
/// The provider is older than the one that wrote a record.
pub const PROVIDER_OLDER: &str = "provider.older";
/// A provisioner was not run.
pub const PROVISIONER_SKIPPED: &str = "provisioner.skipped";
/// A directory has no specification.
pub const SPECIFICATION_EMPTY: &str = "specification.empty";
/// A provider instance inherits a credential.
pub const SPECIFICATION_INHERITED_CREDENTIAL: &str = "specification.inherited_credential";
/// An output cannot be found or computed.
pub const SPECIFICATION_OUTPUT: &str = "specification.output";
/// Whether a resource or an attribute exists depends on a value that is not known.
pub const SPECIFICATION_PRESENCE: &str = "specification.presence";
/// A provider instance's declaration is invalid.
pub const SPECIFICATION_PROVIDER: &str = "specification.provider";
/// A resource refers to its own attribute.
pub const SPECIFICATION_SELF_REFERENCE: &str = "specification.self-reference";
/// `$settings` is invalid.
pub const SPECIFICATION_SETTINGS: &str = "specification.settings";
/// A value does not fit its schema.
pub const SPECIFICATION_VALUE: &str = "specification.value";
/// The root does not have the chosen stage.
pub const STAGE_UNKNOWN: &str = "stage.unknown";
/// An address matches no record.
pub const STATE_ADDRESS: &str = "state.address";
/// Another run holds the state's lock.
pub const STATE_LOCKED: &str = "state.locked";
/// A create was interrupted, so its object may or may not exist.
pub const STATE_UNCERTAIN: &str = "state.uncertain";
/// A deprecated variable or output is used.
pub const TERRAFORM_DEPRECATED: &str = "terraform.deprecated";
/// A reference in a `.tf` file is invalid.
pub const TERRAFORM_REFERENCE: &str = "terraform.reference";
/// A `.tf` file uses something that pravo does not support.
pub const TERRAFORM_UNSUPPORTED: &str = "terraform.unsupported";
/// A workspace is invalid or does not exist.
pub const TERRAFORM_WORKSPACE: &str = "terraform.workspace";
/// Terraform's state does not exist.
pub const TFSTATE_ABSENT: &str = "tfstate.absent";

/// The end of the code of an error that a provider has returned. The code starts with the phase.
pub const REJECTED_SUFFIX: &str = ".rejected";
/// The end of the code of a warning that a provider has returned. The code starts with the phase.
pub const WARNING_SUFFIX: &str = ".warning";

/// The start of the codes about parsing and evaluating CUE.
pub const CUE_PREFIX: &str = "cue.";
/// The start of the codes about reading evaluated CUE as a specification.
pub const SPECIFICATION_PREFIX: &str = "specification.";
/// The start of the codes about the state and its backend.
pub const STATE_PREFIX: &str = "state.";
/// The start of the codes about finding and verifying modules.
pub const MODULE_PREFIX: &str = "module.";
/// The start of the codes about a test's own files.
pub const TEST_PREFIX: &str = "test.";
/// The start of the codes about what `pravo init` has yet to do.
pub const INIT_PREFIX: &str = "init.";
/// The start of the codes about the approvals of permissions.
pub const APPROVALS_PREFIX: &str = "approvals.";
