//! Values that other roots publish. They are added to this root's package as generated files that
//! fill `$roots`.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_cue::session::{Shape, Want, quote};
use pravo_cue::syntax::ast::{Declaration, Expression, Identifier, Label};
use pravo_diag::{Diagnostic, FileId, SourceMap, codes};
use pravo_model::specification::{Input, Output};
use pravo_model::{Path, PathStep, Value};
use pravo_secrets::SENSITIVE;

use super::unknowns;
use crate::evaluator::RootEvaluator;
use crate::imports::{parse_generated, parse_generated_data};
use crate::literals;
use crate::load::Package;
use crate::names::suggestion;
use crate::nodes;
use crate::package::value::{Style, mark, write_in};
use crate::tree::{Data, Defect, Tree};

const ROOTS: &str = "$roots";

/// How many published names an error lists.
const MOST_LISTED: usize = 20;

/// The name under which the outputs of a root are among the inputs of a plan.
pub(super) fn input_name(root: &str) -> String {
    format!("what the root {root} publishes")
}

/// The roots that were read.
#[derive(Default)]
pub(super) struct Published {
    /// The names that each root publishes.
    names: BTreeMap<String, Vec<String>>,
    /// The generated files that contain a sensitive value.
    secret_files: Vec<FileId>,
    /// The paths of the values that are not known.
    unknown: Vec<Path>,
    /// Whether unknown values come from a plan of the other root, and not from its destruction.
    pub(super) are_planned: bool,
    pub(super) inputs: Vec<Input>,
}

impl Published {
    /// Adds a file to `package` for each value that the root `name` publishes.
    pub(super) fn add(
        &mut self,
        package: &mut Package,
        sources: &mut SourceMap,
        name: &str,
        published: &Output,
    ) -> Result<(), Vec<Diagnostic>> {
        let mut hash = blake3::Hasher::new();
        let mut names = Vec::new();
        if published.value.is_unknown() {
            hash.update(
                self.add_unknown(package, sources, &[ROOTS, name], false)?
                    .as_bytes(),
            );
        }

        for (field, value) in published
            .value
            .as_map()
            .into_iter()
            .flat_map(|entries| entries.iter())
        {
            names.push(field.to_string());
            let marks = sensitive_paths_in(published, &Path::attribute(field.clone()));
            if value.is_unknown() {
                let path = [ROOTS, name, field];
                let text = self.add_unknown(package, sources, &path, !marks.is_empty())?;
                hash.update(text.as_bytes());
                continue;
            }

            let preamble = self.declare_unknowns(package, value, &path_of(&[ROOTS, name, field]));
            let mut text = format!("{}{preamble}{ROOTS}: {}: ", package.clause(), quote(name));
            // Diagnostics quote sources, so the source map gets a redacted version of the text that
            // is parsed.
            let shown =
                (!marks.is_empty()).then(|| format!("{text}{{{}: {SENSITIVE}}}", quote(field)));
            let stand_in = |part: &Path| {
                let mut path = path_of(&[ROOTS, name]);
                path.0.extend_from_slice(part.steps());
                unknowns::value_text(&path.to_string())
            };
            write_in(
                Style {
                    unknown: &stand_in,
                    is_closed: false,
                },
                &mut text,
                &Value::object([(field.clone(), value.clone())]),
                &mut Path::root(),
                &marks,
            );
            hash.update(text.as_bytes());

            let parsed = parse_generated_data(&mut sources.clone(), name, text.clone());
            let file = sources.add(format!("published by {name}"), shown.unwrap_or(text));
            if !marks.is_empty() {
                self.secret_files.push(file);
            }
            Arc::make_mut(&mut package.files).extend(parsed?.files.iter().cloned());
        }

        self.names.insert(name.to_owned(), names);
        self.inputs.push(Input {
            name: input_name(name),
            hash: hash.finalize().to_string(),
        });
        Ok(())
    }

    /// Adds a file that makes the value at a path unknown, and returns its text.
    ///
    /// `path` starts with `$roots`. The user's own declarations at that path are turned into hidden
    /// fields, so that a default there cannot be mistaken for the real value. [`Self::check`] later
    /// verifies that nothing else has given it a value.
    fn add_unknown(
        &mut self,
        package: &mut Package,
        sources: &mut SourceMap,
        path: &[&str],
        is_sensitive: bool,
    ) -> Result<String, Vec<Diagnostic>> {
        let labels: String = path
            .iter()
            .skip(1)
            .map(|name| format!("{}: ", quote(name)))
            .collect();
        let path = path_of(path);
        let preamble = self.declare_unknowns(package, &Value::Unknown, &path);
        let mut text = format!("{}{preamble}{ROOTS}: {labels}", package.clause());
        text.push_str(&unknowns::value_text(&path.to_string()));
        if is_sensitive {
            text.push_str(mark(&Path::root(), &[Path::root()]));
        }

        let generated = parse_generated(sources, "pravo.dev/roots", text.clone())?;
        Arc::make_mut(&mut package.files).extend(generated.files.iter().cloned());
        Ok(text)
    }

    /// Notes the unknown parts of the `value` at `path`, and returns the text that declares a
    /// stand-in for each of them.
    fn declare_unknowns(&mut self, package: &mut Package, value: &Value, path: &Path) -> String {
        if value.is_wholly_known() {
            return String::new();
        }
        let noted_before = self.unknown.len();
        self.note_unknown_parts(package, value, path);
        let parts = self.unknown.iter().skip(noted_before);
        let names: Vec<String> = parts.map(Path::to_string).collect();
        unknowns::preamble_text(&names)
    }

    /// Notes the unknown parts of the `value` at `path`, and sets their declarations aside, so that
    /// no default takes their place.
    fn note_unknown_parts(&mut self, package: &mut Package, value: &Value, path: &Path) {
        match value {
            Value::Unknown => {
                for file in Arc::make_mut(&mut package.files).iter_mut() {
                    set_aside(&mut file.declarations, path.steps(), self.unknown.len());
                }
                self.unknown.push(path.clone());
            }
            Value::Map(entries) => {
                for (name, entry) in entries.iter() {
                    let below = path.then(PathStep::Attribute(name.clone()));
                    self.note_unknown_parts(package, entry, &below);
                }
            }
            Value::List(elements) => {
                for (index, element) in (0..).zip(elements) {
                    self.note_unknown_parts(package, element, &path.then(PathStep::Index(index)));
                }
            }
            _ => {}
        }
    }

    /// Rejects values that conflict with `$roots`, and fields of `$roots` that have neither a value
    /// nor a default.
    pub(super) fn check(&self, evaluator: &mut RootEvaluator) -> Result<(), Vec<Diagnostic>> {
        if self.names.is_empty() {
            return Ok(());
        }
        let Some(roots) = nodes::field(&evaluator.session, evaluator.session.root(), ROOTS) else {
            return Ok(());
        };
        evaluator.evaluate([roots], Want::Final)?;

        // A value that was made unknown must still be waiting, or something else has given it a
        // value.
        let mut errors = Vec::new();
        for path in &self.unknown {
            let session = &evaluator.session;
            let mut steps = path.steps().iter();
            let node = steps.try_fold(session.root(), |node, step| match step {
                PathStep::Attribute(name) => nodes::field(session, node, name),
                PathStep::Index(index) => {
                    nodes::members(session, node).nth(usize::try_from(*index).ok()?)
                }
                PathStep::Key(_) | PathStep::Element(_) => None,
            });
            if node.is_none_or(|node| session.shape(node) != Shape::Waiting) {
                let error = if self.are_planned {
                    declared_value_error(path)
                } else {
                    own_value_error(&path.to_string())
                };
                errors.push(error.at_known(node.and_then(|node| evaluator.span(node))));
            }
        }

        for (root, names) in &self.names {
            for (name, node) in nodes::field(&evaluator.session, roots, root)
                .into_iter()
                .flat_map(|node| evaluator.fields(node))
            {
                if names.contains(&name) {
                    errors.extend(
                        evaluator
                            .errors(node)
                            .into_iter()
                            .map(|error| conflict(root, &name, self.redact(error))),
                    );
                } else if lacks_value(&Tree::answered(&evaluator.session, node)) {
                    errors.push(
                        not_published(root, &name, names)
                            .at_known(evaluator.span(node))
                            .with_path(evaluator.session.path(node)),
                    );
                }
            }
        }

        if errors.is_empty() {
            errors.extend(
                evaluator
                    .errors(roots)
                    .into_iter()
                    .map(|error| self.redact(error)),
            );
        }
        if errors.is_empty() {
            Ok(())
        } else {
            Err(errors)
        }
    }

    /// Hides the message of an error that points into a file with a secret. A conflict error quotes
    /// both sides, which may include a struct that contains a secret.
    fn redact(&self, error: Diagnostic) -> Diagnostic {
        if error
            .labels
            .iter()
            .all(|label| !self.secret_files.contains(&label.span.file))
        {
            return error;
        }
        let hidden = Diagnostic::error(
            error.code,
            "an output with a (sensitive value) does not match $roots",
        );
        error
            .labels
            .iter()
            .fold(hidden, |hidden, label| hidden.at(label.span, ""))
    }
}

/// The paths to mark as sensitive in the published value at `own`, which is a top-level field.
fn sensitive_paths_in(published: &Output, own: &Path) -> Vec<Path> {
    let mut marks = Vec::new();
    for path in &published.sensitive {
        let mark = if path.steps().is_empty() {
            own.clone()
        } else {
            // CUE has no attributes on elements: a list with a secret is sensitive as a whole.
            let fields = path
                .steps()
                .iter()
                .take_while(|step| matches!(step, PathStep::Attribute(_)));
            Path(fields.cloned().collect())
        };
        if mark.steps().starts_with(own.steps()) {
            marks.push(mark);
        }
    }
    marks
}

/// Turns the declarations of the field at a path into hidden fields. Removing them could leave an
/// import unused.
///
/// `number` makes the hidden name unique for each path that is set aside. Only fields in plain
/// struct literals are found, not those behind references or patterns.
fn set_aside(declarations: &mut [Declaration], path: &[PathStep], number: usize) {
    let Some((PathStep::Attribute(first), rest)) = path.split_first() else {
        return;
    };
    for declaration in declarations {
        let Declaration::Field(field) = declaration else {
            continue;
        };
        match &mut field.value {
            _ if literals::name(&field.label).as_deref() != Some(first.as_str()) => {}
            _ if rest.is_empty() => {
                let name = format!("_set_aside_{number}");
                field.label = Label::Identifier(Identifier {
                    span: field.span,
                    space: Default::default(),
                    name,
                    comments: Default::default(),
                });
                field.constraint = None;
            }
            Expression::Struct(inner) => set_aside(&mut inner.declarations, rest, number),
            _ => {}
        }
    }
}

/// The error for a value that is no longer published, and whose declaration could not be set aside.
/// A struct is never unknown as a whole, so its defaults would be mistaken for the real values.
fn own_value_error(path: &str) -> Diagnostic {
    Diagnostic::error(
        "specification.roots",
        format!("{path} is no longer published, and its declaration cannot be ignored"),
    )
    .with_help(format!(
        "declare {path} directly, without a reference or a pattern around it, or apply the other \
         root again"
    ))
}

/// Like [`own_value_error`], for a value that the other root has yet to produce.
fn declared_value_error(path: &Path) -> Diagnostic {
    Diagnostic::error(
        codes::SPECIFICATION_PRESENCE,
        format!("{path} is known only after the apply, and its declaration cannot be ignored"),
    )
    .with_detail("It is declared through a reference or a pattern, whose defaults may not apply.")
}

fn path_of(names: &[&str]) -> Path {
    let steps = names.iter().map(|name| PathStep::Attribute((*name).into()));
    Path(steps.collect())
}

/// Whether a field of `$roots` has no value of its own. An empty list or struct counts as none:
/// `[...string]` defaults to an empty list, but is meant as a type. Treating it as a value would
/// destroy the resources that are generated from its elements.
fn lacks_value(tree: &Tree) -> bool {
    match &tree.data {
        Data::List(elements) if elements.is_empty() => true,
        Data::Struct(fields) if fields.is_empty() => true,
        _ => is_incomplete(tree),
    }
}

fn is_incomplete(tree: &Tree) -> bool {
    match &tree.data {
        Data::Unknown
        | Data::UnknownMembers
        | Data::Invalid(Defect::Missing | Defect::Incomplete(_)) => true,
        Data::List(elements) => elements.iter().any(is_incomplete),
        Data::Struct(fields) => fields.iter().any(|(_, field)| is_incomplete(field)),
        _ => false,
    }
}

fn conflict(root: &str, name: &str, cause: Diagnostic) -> Diagnostic {
    let error = Diagnostic::error(
        "specification.roots",
        format!("the output {name} of the root {root} does not match {ROOTS}"),
    )
    .with_detail(
        [cause.summary.as_str(), &cause.detail]
            .join("\n")
            .trim_end(),
    )
    .with_help(format!(
        "change what {ROOTS} expects, or change $publish in the root {root} and apply it"
    ));
    Diagnostic {
        labels: cause.labels,
        path: cause.path,
        ..error
    }
}

fn not_published(root: &str, name: &str, published: &[String]) -> Diagnostic {
    let help = match suggestion(name, published.iter().map(String::as_str)) {
        _ if published.is_empty() => "add $publish to that root and apply it".to_owned(),
        near if near.is_empty() && published.len() > MOST_LISTED => {
            format!(
                "its outputs are {}, …",
                published.get(..MOST_LISTED).unwrap_or_default().join(", ")
            )
        }
        near if near.is_empty() => format!("its outputs are {}", published.join(", ")),
        near => near,
    };
    Diagnostic::error(
        "specification.roots",
        format!("the root {root} has no output {name}"),
    )
    .with_help(help)
}
