//! The CUE side of Kubernetes bundles: the package that applies patches, and the provider's
//! `#Bundle`.
//!
//! Patches are applied by CUE code, so unknown values, marks and dependencies need no special
//! handling.

use pravo_model::schema::ProviderSchema;
use pravo_model::specification::Kind;

use super::Selection;
use super::provider::FROM_FIELD;
use super::writer::Writer;
use crate::Conventions;

/// Import path of the package that `@embed(type=kubernetes)` imports.
pub(crate) const BUNDLE: &str = "pravo.dev/bundle";

/// The attribute of every struct that is unified with `#Bundle`.
pub(crate) const BUNDLE_MARK: &str = "@bundle()";

/// The attribute that the package gives to a bundle.
pub(crate) const EMBEDDED_MARK: &str = "@embedded()";

pub(super) const BUNDLE_TEXT: &str = include_str!("bundle.cue");

/// The type of a bundle's resources.
pub(super) const OBJECT: &str = "kubernetes_object";

/// Whether a provider's package has `#Bundle`.
pub(super) fn has_bundles(schema: &ProviderSchema, selection: &Selection) -> bool {
    selection.contains("Bundle")
        && Conventions::of(schema).accepts_bundles
        && schema.get(Kind::Resource, OBJECT).is_some()
}

pub(super) fn definition(writer: &mut Writer) {
    writer.doc(
        "The objects in YAML or JSON files: `app: $k8s.#Bundle \
         @embed(file=app.yaml,type=kubernetes)`.",
    );
    writer.open("#Bundle: {");
    writer.line(BUNDLE_MARK);
    writer.doc("Values that are merged into the manifests, by kind and name.");
    writer.line("patch: [string]: [string]: {...}");
    writer.line(
        "patch: Secret?: [string]: {data?: _ @mark(sensitive), stringData?: _ @mark(sensitive), \
         ...}",
    );
    writer.doc("The fields to remove from the manifests, by kind and name.");
    writer.line("remove: [string]: [string]: {...}");
    writer.doc("The objects to leave out, by kind and name.");
    writer.line("exclude: [string]: [string]: bool");
    writer.doc("The resources, by kind and name.");
    writer.line(&format!(
        "resources: [string]: [string]: #Resource.{OBJECT}"
    ));
    writer.line(FROM_FIELD);
    writer.close("}");
}
