//! Collects the objects of several files by kind and name.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::Path;

use pravo_cue::Value;
use pravo_cue::data::Located;
use pravo_cue::syntax::ast::{Declaration, Expression, Field};
use pravo_diag::{Diagnostic, FileId, SourceMap, Span};

use super::hooks::{self, HookVerdict, Hooks};
use super::masking::{mask_all, mask_secrets};
use super::objects::{Object, objects};
use super::{CODE, documents, secrets, span};
use crate::load::{decode_error_span, sensitive_mark};
use crate::{literals, synthetic};

/// The objects that the `@embed(type=kubernetes)` attributes of one field request.
#[derive(Default)]
pub(crate) struct Bundle {
    kinds: BTreeMap<String, BTreeMap<String, BundleMember>>,
    refused_hooks: Vec<(String, Span)>,
    errors: Vec<Diagnostic>,
}

struct BundleMember {
    /// For comparison with a later document of the same identity.
    value: Value,
    manifest: Expression,
    at: Span,
}

impl Bundle {
    /// Adds the objects of a file. Returns whether it has any documents that are not empty, valid
    /// or not.
    pub(crate) fn add_file(
        &mut self,
        shown: &Path,
        text: &str,
        hooks: Hooks,
        sources: &mut SourceMap,
    ) -> bool {
        let documents = match documents::decode(text) {
            Ok(documents) => documents,
            Err(error) => {
                let file = sources.add(shown, mask_all(text));
                let summary = format!("{}: {}", shown.display(), error.message);
                self.errors.push(
                    Diagnostic::error(CODE, summary).at(decode_error_span(&error, text, file), ""),
                );
                return true;
            }
        };
        let masked = mask_secrets(text, &documents, sources);
        let file = sources.add(shown, masked);
        let found: Vec<_> = documents
            .iter()
            .flat_map(|document| objects(document.root(), file))
            .collect();
        let has_content = !found.is_empty();
        for object in found {
            match object {
                Ok(object) => self.add_object(&object, hooks, file),
                Err(error) => self.errors.push(error),
            }
        }
        has_content
    }

    /// Adds an object, unless it is a Helm hook that is skipped or refused. A second object of the
    /// same identity is an error unless it is equal to the first.
    fn add_object(&mut self, object: &Object<'_>, hooks: Hooks, file: FileId) {
        let name = || format!("{} {}", object.kind_key(), object.key);
        let hook = object
            .manifest
            .get(&["metadata", "annotations", hooks::ANNOTATION]);
        if let Some(hook) = hook {
            let events = hook.value().as_str().unwrap_or_default();
            match hooks.decide(events) {
                HookVerdict::Refuse => {
                    self.refused_hooks.push((name(), span(file, hook.range())));
                    return;
                }
                HookVerdict::Skip => return,
                HookVerdict::Apply => {}
            }
        }

        match self
            .kinds
            .entry(object.kind_key())
            .or_default()
            .entry(object.key.clone())
        {
            Entry::Vacant(entry) => {
                entry.insert(BundleMember {
                    value: object.manifest.value().clone(),
                    manifest: manifest(object, hook, file),
                    at: object.at,
                });
            }
            // Releases that are put together from several files often repeat their Namespace.
            Entry::Occupied(first) if first.get().value == *object.manifest.value() => {}
            Entry::Occupied(first) => self.errors.push(
                Diagnostic::error(
                    CODE,
                    format!("{} is defined twice, in different ways", name()),
                )
                .at(object.at, "")
                .at(first.get().at, "the first definition")
                .with_help("remove one of them, and use the bundle's patch to change the other"),
            ),
        }
    }

    /// The struct of the manifests by kind and name. `at` is the position of the attribute.
    pub(crate) fn finish(mut self, at: Span) -> Result<Expression, Vec<Diagnostic>> {
        self.errors.extend(hooks::refusal(&self.refused_hooks));
        if self.errors.is_empty() && self.kinds.is_empty() {
            let help = "applying an empty bundle would delete all of its objects; to do that, \
                        remove the bundle";
            self.errors.push(
                Diagnostic::error(CODE, "the bundle contains nothing but Helm hooks")
                    .at(at, "")
                    .with_help(help),
            );
        }
        if !self.errors.is_empty() {
            return Err(self.errors);
        }

        let named = |members: BTreeMap<String, BundleMember>| {
            synthetic::structure(
                members
                    .into_iter()
                    .map(|(key, member)| (key, member.manifest)),
                at,
            )
        };
        Ok(synthetic::structure(
            self.kinds
                .into_iter()
                .map(|(kind, members)| (kind, named(members))),
            at,
        ))
    }
}

/// An object as CUE: with its type, without the annotations of a hook, and with the values of a
/// Secret marked as sensitive.
fn manifest(object: &Object<'_>, hook: Option<Located<'_>>, file: FileId) -> Expression {
    let mut manifest = object.manifest.expression(file);
    if let (Expression::Struct(fields), None) = (&mut manifest, object.manifest.get(&["kind"])) {
        let inherited = [("apiVersion", object.api_version), ("kind", object.kind)];
        fields.declarations.splice(
            ..0,
            inherited.map(|(name, text)| {
                synthetic::field(name, synthetic::string(text, object.at), object.at)
            }),
        );
    }

    if hook.is_some()
        && let Some(annotations) = declarations_at(&mut manifest, &["metadata", "annotations"])
    {
        annotations.retain_mut(|annotation| {
            !as_field(annotation).is_some_and(|(name, _)| name.starts_with(hooks::ANNOTATION))
        });
    }

    if object.api_version == "v1" && object.kind == "Secret" {
        for holder in &secrets::FIELDS {
            for (_, entry) in declarations_at(&mut manifest, &[holder])
                .into_iter()
                .flatten()
                .filter_map(as_field)
            {
                entry.attributes.push(sensitive_mark(entry.span));
            }
        }
    }
    manifest
}

/// The declarations of the struct at a path of fields.
fn declarations_at<'e>(
    expression: &'e mut Expression,
    path: &[&str],
) -> Option<&'e mut Vec<Declaration>> {
    let Expression::Struct(inner) = expression else {
        return None;
    };
    let Some((first, rest)) = path.split_first() else {
        return Some(&mut inner.declarations);
    };
    let (_, field) = inner
        .declarations
        .iter_mut()
        .filter_map(as_field)
        .find(|(name, _)| name == first)?;
    declarations_at(&mut field.value, rest)
}

fn as_field(declaration: &mut Declaration) -> Option<(String, &mut Field)> {
    let Declaration::Field(field) = declaration else {
        return None;
    };
    Some((literals::name(&field.label)?, field))
}
