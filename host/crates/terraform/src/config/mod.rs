//! What the files of one directory declare, with overrides applied. Nothing here depends on a
//! provider's schema or on a variable's value.
//!
//! | Question | Module |
//! |---|---|
//! | Which blocks do the files have, and which of them override others? | `files` |
//! | What does an override change, and which arguments may a block have? | `blocks` |
//! | What is the value of an argument that must be a constant? | `constants` |
//! | What does an address or a reference say that is not evaluated? | `traversal` |
//! | Which syntax is refused although it is no mistake? | `newer` |
//! | What do the blocks of a test mean? | `test_file` |
//! | What does each kind of block mean? | `values`, `resources`, `provisioners`, `calls`, `providers`, `settings`, `encryption`, `refactoring` |

mod blocks;
mod calls;
mod constants;
pub(crate) mod encryption;
mod files;
pub(crate) mod newer;
mod providers;
mod provisioners;
mod refactoring;
mod resources;
mod settings;
pub mod test_file;
mod traversal;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::syntax::{Attribute, Body, Expression};
use pravo_hcl::types::Constraint;
use pravo_hcl::value::{Name, Value};
use pravo_model::Segment;
use pravo_model::front_end::provisioner::OnFailure;
use pravo_model::specification::IgnoreChanges;

pub use self::blocks::Arguments;
pub(crate) use self::blocks::suggestion;
pub use self::constants::{Constants, constant};
pub(crate) use self::files::{ParsedFile, decode};
pub(crate) use self::providers::requirement;
use crate::address::{Key, ResourceName};

pub type Expr = Arc<Expression>;

#[derive(Debug, Default)]
pub struct Module {
    pub variables: BTreeMap<Name, Arc<Variable>>,
    pub locals: BTreeMap<Name, Attribute>,
    pub outputs: BTreeMap<Name, Arc<Output>>,
    /// Includes the data sources in `check` blocks.
    pub resources: BTreeMap<ResourceName, Arc<Resource>>,
    pub calls: BTreeMap<Name, Arc<Call>>,
    pub providers: BTreeMap<ProviderName, Arc<Provider>>,
    /// Every provider that the module names, by its local name, including those that are only
    /// implied.
    pub required_providers: BTreeMap<Name, RequiredProvider>,
    /// The local names that its `required_providers` block has.
    pub(crate) declared_providers: BTreeSet<Name>,
    pub checks: BTreeMap<Name, Arc<Check>>,
    pub imports: Vec<Arc<Import>>,
    /// The resources that only an `import` block names, with the position of its `to`. They are in
    /// `resources` without arguments, so that their provider is installed and their code can be
    /// written. They cannot be planned.
    pub undeclared_imports: BTreeMap<ResourceName, Span>,
    /// The `backend` or `cloud` block.
    pub backend: Option<Backend>,
    /// OpenTofu's `encryption` block.
    pub(crate) encryption: Option<encryption::EncryptionBlock>,
    pub(crate) moves: Vec<Moved>,
    pub(crate) removals: Vec<Removed>,
    /// A `required_version` that excludes the version of Terraform that pravo follows.
    pub(crate) other_version: Option<Span>,
    /// Whether its directory has `.tofu` files, which need not have been read.
    pub(crate) has_tofu_files: bool,
    /// Whether it is the top module in a run of a test.
    pub(crate) is_tested: bool,
    /// The syntax of its files.
    pub(crate) files: Vec<Body>,
}

#[derive(Debug)]
pub struct Variable {
    pub name: Name,
    pub span: Span,
    pub description: String,
    /// `None` if there is no `type`.
    pub constraint: Option<Constraint>,
    /// Already converted to the type. Without one, the variable is required.
    pub default: Option<Value>,
    pub nullable: bool,
    pub sensitive: bool,
    pub ephemeral: bool,
    /// `const`: the source of a module may depend on it.
    pub is_constant: bool,
    /// The message of `deprecated`.
    pub deprecation: Option<String>,
    pub validations: Vec<Condition>,
}

#[derive(Debug)]
pub struct Output {
    pub name: Name,
    pub span: Span,
    pub description: String,
    pub value: Expr,
    /// `None` if there is no `type`.
    pub constraint: Option<Constraint>,
    pub sensitive: bool,
    pub ephemeral: bool,
    /// The message of `deprecated`.
    pub deprecation: Option<String>,
    pub depends_on: Option<Expr>,
    pub preconditions: Vec<Condition>,
}

/// A `validation`, `precondition`, `postcondition` or `assert` block.
#[derive(Clone, Debug)]
pub struct Condition {
    pub condition: Expr,
    pub message: Expr,
}

#[derive(Clone, Debug, Default)]
pub enum Repetition {
    #[default]
    Single,
    Count(Expr),
    ForEach(Expr),
    /// OpenTofu's `enabled`: one instance without a key, or none.
    Enabled(Expr),
}

impl Repetition {
    pub fn has_keys(&self) -> bool {
        matches!(self, Self::Count(_) | Self::ForEach(_))
    }
}

/// A `resource`, `data` or `ephemeral` block.
#[derive(Debug)]
pub struct Resource {
    pub name: ResourceName,
    /// Its header.
    pub span: Span,
    pub provider: ProviderName,
    pub repetition: Repetition,
    /// A list of references to declared objects.
    pub depends_on: Option<Expr>,
    pub arguments: Arguments,
    pub lifecycle: Lifecycle,
    /// Whether it is inside a `check` block, so that its errors are only warnings.
    pub is_in_check: bool,
    pub provisioners: Vec<Provisioner>,
}

/// A `provisioner` block.
#[derive(Debug)]
pub struct Provisioner {
    pub name: Name,
    pub(crate) span: Span,
    /// `when = destroy`.
    pub(crate) is_for_destroy: bool,
    pub(crate) on_failure: OnFailure,
    /// The arguments of `local-exec`, which include `command`. Those of other kinds are not read.
    pub arguments: BTreeMap<Name, Expr>,
}

#[derive(Debug, Default)]
pub struct Lifecycle {
    pub create_before_destroy: bool,
    /// `prevent_destroy`, unless it is a constant that is false. See
    /// [`Tree::protects`](crate::tree::Tree::protects) for its value.
    pub(crate) prevent_destroy: Option<Protection>,
    /// With paths as CUE writes them, and the position of the list.
    pub ignore_changes: Option<(IgnoreChanges, Span)>,
    /// A list of traversals that start at managed resources of the same module.
    pub replace_triggered_by: Option<Expr>,
    pub preconditions: Vec<Condition>,
    pub postconditions: Vec<Condition>,
}

/// The argument `prevent_destroy` of a block that it may protect.
#[derive(Debug)]
pub(crate) enum Protection {
    Always,
    /// It refers to variables or local values, so it can differ between the calls of a module.
    Conditional(Expr),
}

/// A `module` block. Its arguments name variables of the module, and include the required ones.
#[derive(Debug)]
pub struct Call {
    pub name: Name,
    pub span: Span,
    pub repetition: Repetition,
    pub depends_on: Option<Expr>,
    pub arguments: BTreeMap<Name, Attribute>,
    /// From the name in the called module to that in the caller.
    pub providers: BTreeMap<ProviderName, ProviderName>,
    /// The evaluated `source` and `version` are in the [`Tree`](crate::tree::Tree) of each call.
    pub source: Expr,
    pub version: Option<Expr>,
    pub ignores_nested_deprecations: bool,
}

/// A provider configuration within a module: `aws` or `aws.west`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ProviderName {
    pub local: Name,
    pub alias: Option<Name>,
}

impl fmt::Display for ProviderName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.local)?;
        self.alias
            .iter()
            .try_for_each(|alias| write!(f, ".{alias}"))
    }
}

/// A `provider` block.
#[derive(Debug)]
pub struct Provider {
    pub name: ProviderName,
    pub span: Span,
    pub arguments: Arguments,
    /// Whether it sets nothing but an alias. In a called module, that is the old way to say that
    /// the caller may pass a configuration.
    pub is_proxy: bool,
}

#[derive(Clone, Debug)]
pub struct RequiredProvider {
    /// The import path of pravo's package: `pravo.dev/providers/hashicorp/aws`.
    pub package: String,
    /// The registry's host, if the source names one.
    pub host: Option<String>,
    /// Version constraints in Terraform's syntax.
    pub versions: Vec<(String, Span)>,
    /// `configuration_aliases`.
    pub aliases: Vec<Name>,
    /// The requirement, or else the first use.
    pub span: Span,
}

/// The package of the provider `terraform.io/builtin/terraform`, which is part of pravo and needs
/// no installation.
pub const BUILTIN_PROVIDER: &str = "pravo.dev/providers/builtin/terraform";
/// The resource type of that provider.
pub const DATA: &str = "terraform_data";

#[derive(Debug)]
pub struct Check {
    pub name: Name,
    pub span: Span,
    pub assertions: Vec<Condition>,
}

/// An `import` block, whose target is declared.
#[derive(Debug)]
pub struct Import {
    pub span: Span,
    /// A traversal, whose keys may be expressions.
    pub to: Expr,
    /// The module calls and the resource in `to`.
    pub target: (Vec<Name>, ResourceName),
    pub for_each: Option<Expr>,
    pub key: ImportKey,
}

#[derive(Debug)]
pub enum ImportKey {
    Id(Expr),
    Identity(Expr),
}

/// What a step of an address names.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum AddressPart {
    Call(Name),
    Resource(ResourceName),
}

impl AddressPart {
    pub(crate) fn segments(&self) -> Vec<Segment> {
        match self {
            Self::Call(name) => vec![Segment::Field(name.to_string())],
            Self::Resource(name) => name.segments().collect(),
        }
    }
}

/// An address in a `moved` or `removed` block. It is not empty, and only its last step can be a
/// resource.
pub(crate) type MoveEndpoint = Vec<(AddressPart, Option<Key>)>;

/// A `moved` block, whose addresses are both modules or both resources.
#[derive(Debug)]
pub(crate) struct Moved {
    pub(crate) span: Span,
    pub(crate) from: MoveEndpoint,
    pub(crate) to: MoveEndpoint,
}

impl Moved {
    pub(crate) fn moves_all_instances(&self) -> bool {
        [&self.from, &self.to]
            .into_iter()
            .all(|endpoint| matches!(endpoint.last(), Some((_, None))))
    }
}

/// A `removed` block, whose address has no keys.
#[derive(Debug)]
pub(crate) struct Removed {
    pub(crate) span: Span,
    pub(crate) from: MoveEndpoint,
    pub(crate) destroys: bool,
    /// Whether `destroy` is written. If not, Terraform destroys, but OpenTofu forgets.
    pub(crate) is_explicit: bool,
    pub(crate) provisioners: Vec<Provisioner>,
}

/// Where Terraform keeps the project's state.
#[derive(Clone, Debug)]
pub struct Backend {
    /// The label of a `backend` block, or `cloud`.
    pub kind: Name,
    pub span: Span,
    /// The arguments whose values are known. A nested block is an object.
    pub settings: BTreeMap<Name, Value>,
    /// The arguments that use variables, local values or functions, as OpenTofu allows.
    pub computed: BTreeMap<Name, Expr>,
    /// The computed arguments that have no value in this run, each with the reason. Only a command
    /// that has to select the backend fails on them, so `validate` needs no variables.
    pub unresolved: BTreeMap<Name, Diagnostic>,
}

impl Module {
    /// Whether the module has OpenTofu's `encryption` block.
    pub fn has_encryption(&self) -> bool {
        self.encryption.is_some()
    }
}
