//! What the analysis needs to know beyond the text of one package.

use std::sync::Arc;

use pravo_model::Segment;
use pravo_model::schema::ProviderSchema;

use super::Snapshot;

/// The surroundings of a package. Every method answers from memory or from local files, and returns
/// nothing if it cannot.
pub(crate) trait Context {
    /// The schema of a provider, by an import path such as `pravo.dev/providers/hashicorp/aws`.
    fn schema(&self, import_path: &str) -> Option<Arc<ProviderSchema>>;

    /// The import paths to offer: those of the locked providers, the built-in packages, and the
    /// packages of the module and its dependencies. The analysis adds the standard packages.
    fn import_paths(&self) -> Vec<String>;

    /// An imported package, by its path as it is written in the import: a local one, one from a
    /// registry, a built-in one such as `pravo.dev/settings`, or one that is generated for
    /// Terraform code (`pravo.dev/modules/…` and `pravo.dev/terraform`). It is never called for a
    /// provider or a standard package. Give a file that is not on disk a relative path, so that no
    /// [`super::Location`] names it.
    fn package(&self, import_path: &str) -> Option<Snapshot>;

    /// The regular fields of the struct at a path in the last good evaluation.
    fn fields(&self, path: &[Segment]) -> Vec<EvaluatedField>;

    /// The value at a path in the last good evaluation, as CUE text of a size that suits a tooltip.
    /// It must have no sensitive part.
    fn value(&self, path: &[Segment]) -> Option<String>;
}

/// A field of an evaluated struct.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EvaluatedField {
    /// Its name, without quotes.
    pub(crate) name: String,
    /// The kind of its value, such as `string` or `struct`.
    pub(crate) kind: String,
}
