//! A field as a self-contained file, as `cue def -e` prints it.
//!
//! External references are resolved: a scalar becomes its value, a field that is used once is
//! inlined, and the rest is hoisted into `let`s. If part of the value comes through a reference or
//! a condition, there is no result and the caller prints the evaluated value.

use std::sync::Arc;

use pravo_diag::{SourceMap, Span};

use super::excerpt::{Excerpt, ExternalField, OpenField, WHOLE, is_below};
use super::file::{structs, text};
use super::writer::DefinitionWriter;
use crate::export::astutil::build;
use crate::export::astutil::names::{self, ResolvedNames};
use crate::export::astutil::paths::{self, STEP};
use crate::export::cue;
use crate::export::tree::{Content, Openness, Tree};
use crate::syntax::ast::*;
use crate::syntax::read_expression;

/// The name of the definition that a `let` holds.
const HOISTED: &str = "#x";

/// Whether a field stays closed wherever it is used.
fn is_definition(path: &str, value: &Tree) -> bool {
    value.openness == Openness::Closed && !value.closes_alone || paths::is_in_definition(path)
}

/// The literal for a value that is a scalar without any fields.
fn scalar(value: &Tree) -> Option<Expression> {
    let Content::Scalar(found) = &value.content else {
        return None;
    };
    if !value.fields.is_empty() {
        return None;
    }
    read_expression(&mut SourceMap::new(), "value", &cue::literal(found)).ok()
}

impl DefinitionWriter {
    /// The replacement for a reference that leaves the field which is being written. Returns `None`
    /// for any other expression, and if the whole package is written.
    ///
    /// A reference that cannot be expressed yields `_` as a placeholder and sets
    /// `has_lost_reference`, which makes `definition_at` give up.
    pub(super) fn external(&mut self, expression: &Expression) -> Option<Expression> {
        let current = self.excerpt.as_ref()?.open_fields.last()?;
        let start = self.names.path(paths::first_name(expression)?.span)?;
        if is_below(start, &current.path) {
            return None;
        }
        let path = self.names.referred(expression)?;
        let written = self.reference(&path);
        if written.is_none()
            && let Some(excerpt) = &mut self.excerpt
        {
            excerpt.has_lost_reference = true;
        }
        Some(written.unwrap_or_else(|| build::name("_")))
    }

    /// The expression that stands for the field at `path` in the excerpt: a name, the field's
    /// value, or a reference into a hoisted `let`. `None` if the field cannot be expressed.
    ///
    /// The excerpt is the one field that is written as a file of its own, and hoisting moves a
    /// field from outside it into a `let`. The excerpt is written twice. The first pass only counts
    /// uses, and its output is discarded.
    fn reference(&mut self, path: &Arc<str>) -> Option<Expression> {
        let excerpt = self.excerpt.as_mut()?;
        if let Some(name) = excerpt
            .open_fields
            .iter()
            .find(|current| current.path == *path)
            .and_then(|current| current.name)
        {
            return Some(build::name(name));
        }

        let scalar = scalar(excerpt.value(path)?);
        let current = excerpt.open_fields.last()?;

        // A part of the current field is referred to by its relative path, unless the first label
        // is quoted or shadowed.
        if is_below(path, &current.path) {
            let mut labels = path.get(current.path.len()..)?.split(STEP).skip(1);
            let first = labels
                .next()
                .filter(|label| !label.starts_with('"') && !current.hidden.contains(*label));
            return first
                .map(|label| labels.fold(build::name(label), build::selector))
                .or(scalar);
        }

        // The first pass visits each external field once, to count the references in it too.
        if excerpt.is_counting {
            let Some(other) = excerpt
                .external
                .iter_mut()
                .find(|other| other.path == *path)
            else {
                excerpt.external.push(ExternalField {
                    path: Arc::clone(path),
                    uses: 1,
                    name: None,
                    is_written: false,
                });
                return self.field_value(path, None);
            };
            other.uses += 1;
            return Some(build::name("_"));
        }

        // Inlining would lose the closedness of a definition, so definitions are hoisted, as are
        // errors.
        let (outermost, uses) = excerpt.outermost(path)?;
        let value = excerpt.value(path)?;
        let is_apart =
            excerpt.definitions == 0 && is_definition(path, value) || value.problem().is_some();
        match scalar {
            Some(scalar) if !is_apart => Some(scalar),
            None if !is_apart && uses == 1 && excerpt.operators == 0 => {
                self.field_value(path, None)
            }
            _ => self.hoisted(outermost, path),
        }
    }

    /// A reference to `path` through the `let` of the external field with the index `outermost`.
    /// The `let` gets its name at the first reference.
    fn hoisted(&mut self, outermost: usize, path: &str) -> Option<Expression> {
        let ExternalField {
            path: outer, name, ..
        } = self.excerpt.as_ref()?.external.get(outermost)?;
        let outer = Arc::clone(outer);
        let name = name.clone();
        let name = name.unwrap_or_else(|| {
            let label = outer
                .rsplit(STEP)
                .next()
                .unwrap_or("")
                .trim_start_matches(['_', '#']);
            self.unused_name(&if label.starts_with('"') {
                "X".to_owned()
            } else {
                label.to_uppercase()
            })
        });

        let excerpt = self.excerpt.as_mut()?;
        let hoisted = build::name(&name);
        excerpt.external.get_mut(outermost)?.name = Some(name);
        let hoisted = if is_definition(&outer, excerpt.value(&outer)?) {
            build::selector(hoisted, HOISTED)
        } else {
            hoisted
        };
        Some(
            path.get(outer.len()..)?
                .split(STEP)
                .skip(1)
                .fold(hoisted, build::selector),
        )
    }

    /// Writes the value of the field at `path` from its declarations, or as a scalar if they do not
    /// account for all of it. `name` is how the field can refer to itself.
    fn field_value(&mut self, path: &Arc<str>, name: Option<&'static str>) -> Option<Expression> {
        let excerpt = self.excerpt.as_mut()?;
        let value = excerpt.value(path)?.clone();
        let Some(values) = excerpt.declared(path) else {
            return scalar(&value);
        };
        excerpt.open_fields.push(OpenField {
            path: Arc::clone(path),
            name,
            hidden: self.names.further_inside(path),
        });
        let written = self.merge_expressions(&values.iter().collect::<Vec<_>>(), Some(&value));
        self.excerpt.as_mut()?.open_fields.pop();
        // A value alias is not valid outside of a field.
        (!matches!(written, Expression::Alias(_))).then_some(written)
    }

    /// Runs one pass over the field at `path`. Returns the writer, the field's value, and the spans
    /// of the files' `let`s, which are still in scope.
    fn excerpt(
        files: &[File],
        mut excerpt: Excerpt,
        path: &Arc<str>,
        value: &Tree,
    ) -> Option<(Self, Expression, Vec<Span>)> {
        excerpt.definitions = usize::from(is_definition(path, value));
        let mut writer = Self {
            names: ResolvedNames::of(files),
            excerpt: Some(excerpt),
            ..Self::default()
        };
        let mut lets = Vec::new();
        for file in &structs(files) {
            writer.open_lets(file, &mut lets);
        }
        let body = writer.field_value(path, Some(WHOLE))?;
        if let Some(excerpt) = &mut writer.excerpt {
            excerpt.definitions = 0;
        }
        Some((writer, body, lets))
    }

    /// Writes the `let`s for hoisted fields, including the fields that these `let`s hoist in turn.
    fn hoisted_lets(&mut self) -> Option<Vec<Declaration>> {
        let mut out = Vec::new();
        while let Some(other) = self
            .excerpt
            .as_mut()?
            .external
            .iter_mut()
            .find(|other| other.name.is_some() && !other.is_written)
        {
            other.is_written = true;
            let path = Arc::clone(&other.path);
            let name = other.name.clone()?;
            let is_definition = is_definition(&path, self.excerpt.as_ref()?.value(&path)?);
            let mut value = self.field_value(&path, is_definition.then_some(HOISTED))?;
            if is_definition {
                value = build::structure(vec![Declaration::Field(Box::new(build::field(
                    build::label(HOISTED, false),
                    None,
                    value,
                )))]);
            }
            let place = format!(
                "//cue:path: {}",
                path.trim_start_matches(STEP).replace(STEP, ".")
            );
            out.push(build::noted(
                &place,
                build::binding(&name, value, Space::Section),
            ));
        }
        Some(out)
    }
}

/// Formats the package's field that `expression` names as a separate file. `tree` is the value of
/// the package. Returns `None` if the expression does not name a field, or the sources do not fully
/// determine it.
pub fn definition_at(files: &[File], tree: Tree, expression: &Expression) -> Option<String> {
    let path = paths::named_path(expression)?;
    let excerpt = Excerpt {
        files: files.to_vec(),
        tree,
        open_fields: Vec::new(),
        external: Vec::new(),
        is_counting: true,
        operators: 0,
        definitions: 0,
        has_lost_reference: false,
    };
    let value = excerpt.value(&path)?.clone();

    // A first pass counts uses, which decide between inlining and hoisting.
    let (counted, ..) = DefinitionWriter::excerpt(files, excerpt, &path, &value)?;

    let excerpt = Excerpt {
        is_counting: false,
        ..counted.excerpt?
    };
    let (mut writer, body, lets) = DefinitionWriter::excerpt(files, excerpt, &path, &value)?;
    let mut behind = writer.hoisted_lets()?;
    behind.extend(writer.close_lets(&lets));
    if writer.excerpt.as_ref()?.has_lost_reference {
        return None;
    }
    let file = writer.file(files, &value, body, behind);
    names::is_complete(&file).then(|| text(&file))
}
