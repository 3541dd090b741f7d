//! What comes from other states: the values that their roots publish, as generated files of this root's package that fill `$roots`.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_cue::session::{Want, quote};
use pravo_diag::{Diagnostic, FileId, SourceMap};
use pravo_model::specification::{Input, Output};
use pravo_model::{Path, PathStep, Value};

use crate::evaluator::RootEvaluator;
use crate::imports::parse_generated;
use crate::load::Package;
use crate::names::suggestion;
use crate::nodes;
use crate::package::value::write_value;
use crate::tree::Tree;

const ROOTS: &str = "$roots";

/// The roots that were read.
#[derive(Default)]
pub(super) struct Published {
    /// The names that each publishes.
    names: BTreeMap<String, Vec<String>>,
    /// The generated files that hold a sensitive value.
    secret_files: Vec<FileId>,
    pub(super) inputs: Vec<Input>,
}

impl Published {
    /// Adds a file to `package` for each value that the root `name` publishes.
    pub(super) fn add(&mut self, package: &mut Package, sources: &mut SourceMap, name: &str, published: &Output) -> Result<(), Vec<Diagnostic>> {
        // CUE has no attributes on elements: a list with a secret is sensitive as a whole.
        let fields = |path: &Path| Path(path.steps().iter().take_while(|step| matches!(step, PathStep::Attribute(_))).cloned().collect());
        let (mut hash, mut names) = (blake3::Hasher::new(), Vec::new());
        for (field, value) in published.value.as_map().into_iter().flat_map(|entries| entries.iter()) {
            let own = Path::attribute(field.clone());
            let marks = published.sensitive.iter().map(|path| if path.steps().is_empty() { own.clone() } else { fields(path) });
            let marks: Vec<Path> = marks.filter(|path| path.steps().starts_with(own.steps())).collect();
            let clause = if package.name.is_empty() { String::new() } else { format!("package {}\n", package.name) };
            let mut text = format!("{clause}{ROOTS}: {}: ", quote(name));
            // Diagnostics quote sources, so a secret is parsed from one text and shown as another.
            let shown = (!marks.is_empty()).then(|| format!("{text}{{{}: (sensitive value)}}", quote(field)));
            write_value(&mut text, &Value::object([(field.clone(), value.clone())]), &mut Path::root(), &marks);
            hash.update(text.as_bytes());
            let parsed = parse_generated(&mut sources.clone(), name, text.clone());
            let file = sources.add(format!("published by {name}"), shown.unwrap_or(text));
            self.secret_files.extend((!marks.is_empty()).then_some(file));
            Arc::make_mut(&mut package.files).extend(parsed?.files.iter().cloned());
            names.push(field.to_string());
        }
        self.names.insert(name.to_owned(), names);
        self.inputs.push(Input { name: format!("what the root {name} publishes"), hash: hash.finalize().to_string() });
        Ok(())
    }

    /// Refuses values that conflict with `$roots`, and fields of it that get neither a value nor a default.
    pub(super) fn check(&self, evaluator: &mut RootEvaluator) -> Result<(), Vec<Diagnostic>> {
        let Some(roots) = nodes::field(&evaluator.session, evaluator.session.root(), ROOTS).filter(|_| !self.names.is_empty()) else { return Ok(()) };
        evaluator.evaluate([roots], Want::Final)?;
        let mut errors = Vec::new();
        for (root, names) in &self.names {
            for (name, node) in nodes::field(&evaluator.session, roots, root).into_iter().flat_map(|node| evaluator.fields(node)) {
                if names.contains(&name) {
                    errors.extend(evaluator.errors(node).into_iter().map(|error| conflict(root, &name, self.redact(error))));
                } else if lacks_value(&Tree::answered(&evaluator.session, node).into_value()) {
                    errors.push(not_published(root, &name, names).at_known(evaluator.span(node)).with_path(evaluator.session.path(node)));
                }
            }
        }
        if errors.is_empty() {
            errors.extend(evaluator.errors(roots).into_iter().map(|error| self.redact(error)));
        }
        if errors.is_empty() { Ok(()) } else { Err(errors) }
    }

    /// A conflict quotes both sides, even a struct around a secret.
    fn redact(&self, error: Diagnostic) -> Diagnostic {
        if error.labels.iter().all(|label| !self.secret_files.contains(&label.span.file)) {
            return error;
        }
        let hidden = Diagnostic::error(error.code, "a published (sensitive value) is not what $roots expects");
        error.labels.iter().fold(hidden, |hidden, label| hidden.at(label.span, ""))
    }
}

/// `[...string]` defaults to an empty list, but was meant as a type. Taking it as a value would destroy what is made from its elements.
fn lacks_value(value: &Value) -> bool {
    value.as_list().is_some_and(<[_]>::is_empty) || value.as_map().is_some_and(|entries| entries.is_empty()) || !value.is_wholly_known()
}

fn conflict(root: &str, name: &str, cause: Diagnostic) -> Diagnostic {
    let error = Diagnostic::error("specification.roots", format!("what the root {root} publishes as {name} does not match {ROOTS}"))
        .with_detail([cause.summary, cause.detail].join("\n").trim_end())
        .with_help(format!("change what {ROOTS} expects, or change $publish in the root {root} and apply it"));
    Diagnostic { labels: cause.labels, path: cause.path, ..error }
}

fn not_published(root: &str, name: &str, published: &[String]) -> Diagnostic {
    let help = match suggestion(name, published.iter().map(String::as_str)) {
        _ if published.is_empty() => "give that root a $publish, and apply it".to_owned(),
        near if near.is_empty() => format!("it publishes {}", published.join(", ")),
        near => near,
    };
    Diagnostic::error("specification.roots", format!("the root {root} does not publish {name}")).with_help(help)
}
