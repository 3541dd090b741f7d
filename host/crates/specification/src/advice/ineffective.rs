//! Warnings about declarations that have no effect, or less than they seem to have.

use std::cell::LazyCell;
use std::collections::HashSet;

use pravo_cue::syntax::ast::{Clause, Comprehension, Constraint, Expression, Field, File};
use pravo_diag::{Diagnostic, nearest};

use super::label_from_variable;
use super::site::SyntaxResolver;
use super::syntax::{
    Node, TypeName, binds, computed, conjuncts, identifier, is_definition, label, last_name,
    selector,
};
use super::warnings::{CODE, ordinary_field};
use crate::literals;
use crate::settings::state::STORES;
use crate::settings::{FIELDS, FORGET, PUBLISH, SETTINGS};

/// The most suspects of one kind that are examined, since each takes a search of the files.
const MOST_SUSPECTS: usize = 20;

/// All warnings about declarations without effect in the files of a root.
pub(super) fn warnings(files: &[File]) -> Vec<Diagnostic> {
    let mut found = missing_dollars(files);
    found.extend(misplaced_state(files));
    found.extend(misnamed_outputs(files));
    found.extend(nodes(files).filter_map(|node| match node {
        Node::Comprehension(comprehension) => fixed_label(comprehension),
        _ => None,
    }));
    found.extend(optional_resources(files));
    found.extend(misspelt_guards(files));
    found
}

fn nodes(files: &[File]) -> impl Iterator<Item = Node<'_>> {
    files.iter().flat_map(|file| Node::File(file).descendants())
}

/// The fields that a file or a comprehension adds to its struct, with those under conditions.
pub(super) fn own_fields(node: Node<'_>) -> impl Iterator<Item = &Field> {
    let mut open = vec![node];
    let bodies = std::iter::from_fn(move || {
        let body = match open.pop()? {
            Node::Comprehension(comprehension) => Node::Expression(&comprehension.value),
            body => body,
        };
        open.extend(
            body.children()
                .into_iter()
                .filter(|child| matches!(child, Node::Comprehension(_))),
        );
        Some(body)
    });
    bodies.flat_map(Node::fields)
}

/// Warns about a top-level `settings: state: …` or `forget: […]` that lacks its `$`, unless the
/// specification reads the field as its own data.
fn missing_dollars(files: &[File]) -> Vec<Diagnostic> {
    let suspects = files
        .iter()
        .flat_map(|file| own_fields(Node::File(file)))
        .filter_map(|field| {
            let name = label(field).filter(|name| !name.starts_with(['$', '#', '_']))?;
            Some((field, name, nearest(name, [SETTINGS, FORGET])?))
        });
    suspects
        .take(MOST_SUSPECTS)
        .filter(|(field, name, meant)| match &field.value {
            Expression::List(_) => *meant == FORGET && !is_read(files, name, None),
            value if *meant == SETTINGS => {
                let members = SyntaxResolver::new(files).members(value);
                FIELDS.iter().any(|setting| {
                    members.iter().any(|member| {
                        label(member) == Some(setting) && TypeName::of(member).is_none()
                    }) && !is_read(files, name, Some(setting))
                })
            }
            _ => false,
        })
        .map(|(field, name, meant)| ordinary_field(name, field, meant))
        .collect()
}

/// Warns about a top-level struct such as `publish` or `$output`, which looks like the root's
/// outputs, unless the specification uses the struct for something else.
fn misnamed_outputs(files: &[File]) -> Vec<Diagnostic> {
    let top_level = || files.iter().flat_map(|file| own_fields(Node::File(file)));
    let has_outputs = top_level().any(|field| label(field) == Some(PUBLISH));
    let is_suspect = |name: &str| match name.strip_prefix('$') {
        Some(bare) => name != PUBLISH && nearest(bare, ["publish", "output", "outputs"]).is_some(),
        // A plain field `outputs` is not a mistake, since `pravo output` prints any field.
        None => name == "publish" && !has_outputs,
    };

    let mut reported = HashSet::new();
    top_level()
        .filter_map(|field| Some((label(field)?, field)))
        .filter(|(name, field)| is_suspect(name) && matches!(field.value, Expression::Struct(_)))
        .take(MOST_SUSPECTS)
        .filter(|(name, _)| reported.insert(*name))
        .filter(|(name, _)| {
            let is_group =
                top_level().any(|field| label(field) == Some(name) && may_declare_resources(field));
            !is_group && !is_mentioned(files, name)
        })
        .map(|(name, field)| ordinary_field(name, field, PUBLISH))
        .collect()
}

/// Whether the value of a field uses a provider's type or a definition, or combines values with
/// `&`.
fn may_declare_resources(field: &Field) -> bool {
    Node::Field(field)
        .descendants()
        .filter_map(Node::expression)
        .any(|part| conjuncts(part).len() > 1 || last_name(part).is_some_and(is_definition))
}

/// Whether any reference starts with `name`.
fn is_mentioned(files: &[File], name: &str) -> bool {
    nodes(files).any(|node| node.expression().and_then(identifier) == Some(name))
}

/// Warns about the first `$state: s3: …`, `terraform: backend: s3: …` or similar in a field that
/// nothing reads.
fn misplaced_state(files: &[File]) -> Option<Diagnostic> {
    let names_store = |field: &&Field| {
        matches!(
            label(field),
            Some("state" | "$state" | "backend" | "$backend")
        ) && Node::Expression(&field.value).fields().any(|store| {
            matches!(store.value, Expression::Struct(_))
                && label(store).is_some_and(|name| STORES.contains(&name))
        })
    };
    let suspects = files
        .iter()
        .flat_map(|file| own_fields(Node::File(file)))
        .filter_map(|outer| {
            let name = label(outer).filter(|name| name.trim_start_matches('$') != "settings")?;
            let nested = Node::Field(outer).walk(|node| {
                matches!(
                    node,
                    Node::Field(_) | Node::Expression(Expression::Struct(_))
                )
            });
            Some((name, nested.filter_map(Node::field).find(names_store)?))
        });

    let (_, field) = suspects
        .take(MOST_SUSPECTS)
        .find(|(name, _)| !is_mentioned(files, name))?;

    let warning = Diagnostic::warning(CODE, "this field does not select the state");
    Some(
        warning
            .at(field.label.span(), "")
            .with_help("write `$settings: state: …` at the top level"),
    )
}

/// Whether any reference may read a field, or the given member of it.
fn is_read(files: &[File], name: &str, member: Option<&str>) -> bool {
    let selects_other = |node: Node<'_>| {
        node.expression()
            .and_then(selector)
            .is_some_and(|(operand, selected)| {
                identifier(operand).is_some() && Some(selected) != member
            })
    };
    files
        .iter()
        .flat_map(|file| Node::File(file).walk(|node| !selects_other(node)))
        .any(|node| node.expression().and_then(identifier) == Some(name))
}

/// Warns about `for name in names {name: …}`, where every iteration declares the same field. The
/// warning is left out if the loop computes the labels inside that field.
fn fixed_label(comprehension: &Comprehension) -> Option<Diagnostic> {
    comprehension
        .clauses
        .iter()
        .find(|clause| matches!(clause, Clause::For(_)))?;
    own_fields(Node::Comprehension(comprehension)).find_map(|field| {
        let name = label(field).filter(|name| binds(comprehension, name))?;
        let is_group = Node::Expression(&field.value)
            .walk(|node| {
                matches!(
                    node,
                    Node::Field(_)
                        | Node::Comprehension(_)
                        | Node::Expression(Expression::Struct(_))
                )
            })
            .filter_map(Node::field)
            .any(|inner| !computed(&inner.label).is_empty());
        (!is_group).then(|| {
            Diagnostic::warning(
                CODE,
                format!("every iteration declares the same field, {name}"),
            )
            .at(field.label.span(), "")
            .with_help(label_from_variable(name))
        })
    })
}

/// Warns about `pet?: TYPE`, which declares no resource. It is accepted in templates, and if a
/// regular field has the same name.
fn optional_resources(files: &[File]) -> Vec<Diagnostic> {
    let is_template = |field: &Field| label(field).is_none_or(|name| name.starts_with(['#', '_']));
    let regular = LazyCell::new(|| field_names(files, |field| field.constraint.is_none()));
    files
        .iter()
        .flat_map(|file| Node::File(file).walk(|node| !node.field().is_some_and(is_template)))
        .filter_map(Node::field)
        .filter(|field| {
            matches!(field.constraint, Some(Constraint::Optional)) && TypeName::of(field).is_some()
        })
        .filter_map(|field| {
            let name = label(field).filter(|name| !regular.contains(*name))?;
            let summary = format!("{name}? is only a constraint and does not declare a resource");
            Some(
                Diagnostic::warning(CODE, summary)
                    .at(field.label.span(), "")
                    .with_help(format!(
                        "remove the ?, or make the resource conditional: `if wanted {{{name}: …}}`"
                    )),
            )
        })
        .collect()
}

/// Warns about a test such as `config.enabeld != _|_`, where no field has the tested name and
/// `config` has a similar one.
pub(crate) fn misspelt_guards(files: &[File]) -> Vec<Diagnostic> {
    let declared = LazyCell::new(|| field_names(files, |_| true));
    let guards = nodes(files).filter_map(|node| match node.expression()? {
        Expression::Binary(binary) if matches!(binary.right, Expression::Bottom(_)) => {
            Some((binary.left.span(), selector(&binary.left)?))
        }
        _ => None,
    });
    guards
        .filter(|(_, (_, name))| !declared.contains(*name))
        .take(MOST_SUSPECTS)
        .filter_map(|(span, (operand, name))| {
            let meant = nearest(name, all_members(operand, files)?)?;
            let summary = format!("the condition tests for {name}, which is not declared");
            Some(Diagnostic::warning(CODE, summary).at(span, "").with_help(format!(
                "did you mean \"{meant}\"? If not, declare the field as optional: `{name}?: _`"
            )))
        })
        .collect()
}

/// The names of a value's fields, or `None` if the files do not spell them all out.
fn all_members<'a>(value: &'a Expression, files: &'a [File]) -> Option<Vec<&'a str>> {
    let mut resolver = SyntaxResolver::new(files);
    let mut members = Vec::new();
    for part in resolver.parts(value) {
        if literals::unreadable(part).is_some() && resolver.targets(part).is_empty() {
            return None;
        }
        members.extend(Node::Expression(part).fields().filter_map(label));
    }
    Some(members)
}

/// The names of all fields, at any depth, that `is_wanted` accepts.
fn field_names(files: &[File], is_wanted: fn(&Field) -> bool) -> HashSet<String> {
    nodes(files)
        .filter_map(Node::field)
        .filter(|field| is_wanted(field))
        .filter_map(|field| literals::name(field.label.without_alias()))
        .collect()
}
