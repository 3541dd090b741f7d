//! Finds the objects in a document, and the keys that they have in a bundle.

use pravo_cue::Value;
use pravo_cue::data::Located;
use pravo_diag::{Diagnostic, FileId, Span};

use super::{CODE, span};

/// A manifest with an identity.
pub(super) struct Object<'d> {
    pub(super) manifest: Located<'d>,
    pub(super) api_version: &'d str,
    pub(super) kind: &'d str,
    /// `NAME` or `NAMESPACE/NAME`.
    pub(super) key: String,
    /// The position of its name.
    pub(super) at: Span,
}

impl Object<'_> {
    /// The kind, followed by the group unless that belongs to Kubernetes. It never depends on the
    /// other objects, so addresses are stable.
    pub(super) fn kind_key(&self) -> String {
        match self.api_version.split_once('/') {
            Some((group, _)) if group.contains('.') && !group.ends_with(".k8s.io") => {
                format!("{}.{group}", self.kind)
            }
            _ => self.kind.to_owned(),
        }
    }
}

/// The objects in a document: none if it is empty, and its items if it is a list.
pub(super) fn objects(document: Located<'_>, file: FileId) -> Vec<Result<Object<'_>, Diagnostic>> {
    let mut found = Vec::new();
    if !matches!(document.value(), Value::Null) {
        collect(document, None, file, &mut found);
    }
    found
}

/// The API version and kind that the items of a typed list have unless they give their own.
type ItemType<'d> = Option<(&'d str, &'d str)>;

/// Adds a manifest to `found` or, if it is a list, its items. Recursion is bounded by the decoder's
/// bound on depth.
fn collect<'d>(
    manifest: Located<'d>,
    inherited: ItemType<'d>,
    file: FileId,
    found: &mut Vec<Result<Object<'d>, Diagnostic>>,
) {
    let item_kind = manifest
        .text(&["kind"])
        .and_then(|kind| kind.strip_suffix("List"));
    let items = manifest
        .get(&["items"])
        .filter(|items| matches!(items.value(), Value::List(_) | Value::Null));
    let Some((item_kind, items)) = item_kind.zip(items) else {
        return found.push(identify(manifest, inherited, file));
    };
    let item_type = manifest
        .text(&["apiVersion"])
        .zip(Some(item_kind).filter(|kind| !kind.is_empty()));
    items
        .elements()
        .for_each(|item| collect(item, item_type, file, found));
}

/// Reads the type, the name and the namespace of a manifest. Fails if it is not a mapping, or if it
/// lacks its type or name.
fn identify<'d>(
    manifest: Located<'d>,
    inherited: ItemType<'d>,
    file: FileId,
) -> Result<Object<'d>, Diagnostic> {
    let start = span(
        file,
        manifest
            .fields()
            .next()
            .map_or(manifest.range(), |(_, first)| first.label()),
    );
    if !matches!(manifest.value(), Value::Struct(_)) {
        let help = "a manifest is a mapping with apiVersion, kind and metadata.name; check that \
                    nothing else was written to the file";
        return Err(
            Diagnostic::error(CODE, "the document is not a Kubernetes manifest")
                .at(start, "")
                .with_help(help),
        );
    }

    let optional = |path: &[&str]| match manifest.get(path).map(|field| (field.value(), field)) {
        None | Some((Value::Null, _)) => Ok(None),
        Some((Value::String(text), _)) => Ok(Some(&**text).filter(|text| !text.is_empty())),
        Some((_, field)) => Err(Diagnostic::error(
            CODE,
            format!("{} is not a string", path.join(".")),
        )
        .at(span(file, field.range()), "")
        .with_help("put it in quotes")),
    };
    let required = |path: &[&str]| {
        optional(path)?.ok_or_else(|| missing(manifest, &path.join(".")).at(start, ""))
    };

    let has_own_type = manifest.get(&["apiVersion"]).is_some() || manifest.get(&["kind"]).is_some();
    let (api_version, kind) = match inherited {
        Some(inherited) if !has_own_type => inherited,
        _ => (required(&["apiVersion"])?, required(&["kind"])?),
    };

    let name = required(&["metadata", "name"])?;
    let key = optional(&["metadata", "namespace"])?.map_or_else(
        || name.to_owned(),
        |namespace| format!("{namespace}/{name}"),
    );
    let at = manifest
        .get(&["metadata", "name"])
        .map_or(start, |name| span(file, name.range()));
    Ok(Object {
        manifest,
        api_version,
        kind,
        key,
        at,
    })
}

/// The error for a manifest that lacks a required field.
fn missing(manifest: Located<'_>, field: &str) -> Diagnostic {
    let help = match manifest.text(&["kind"]) {
        Some("Kustomization") => "save the output of `kubectl kustomize` to a file, and embed that",
        _ if manifest.get(&["metadata", "generateName"]).is_some() => {
            "replace generateName with name: pravo finds an object again by its name"
        }
        _ => {
            "every document needs apiVersion, kind and metadata.name; embed only the files that \
             contain manifests"
        }
    };
    Diagnostic::error(CODE, format!("the manifest has no {field}")).with_help(help)
}
