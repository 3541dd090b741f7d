//! From a tree to a concrete value.

use pravo_diag::Span;

use super::snapshot::TEXT_MEMORY_FACTOR;
use super::tree::{Class, Code, Content, Field, Problem, Tree};
use crate::inspect::{Concrete, details};
use crate::session::{LimitExceeded, SENSITIVE_KEY, Session};
use crate::syntax::ast::Constraint;
use crate::syntax::literal::quote_label;
use crate::{Node, Value};

/// Why a value cannot be exported.
#[derive(Clone, Debug, PartialEq)]
pub enum Unfit {
    /// An error, at a path.
    Problem(String, Problem),
    /// Something that is not concrete, at a path.
    Open(String),
}

/// The concrete value of a tree, defaults taken: regular fields only.
pub fn concrete(tree: &Tree) -> Result<Value, Unfit> {
    stacker::maybe_grow(64 * 1024, 1024 * 1024, || concrete_inside(tree))
}

fn concrete_inside(tree: &Tree) -> Result<Value, Unfit> {
    let tree = tree.decided();
    Ok(match &tree.content {
        Content::Scalar(value) => value.clone(),
        Content::List { elements, .. } => {
            let element = |(index, element)| {
                concrete(element).map_err(|unfit| unfit.below(&format!("[{index}]")))
            };
            Value::List(
                elements
                    .iter()
                    .enumerate()
                    .map(element)
                    .collect::<Result<_, _>>()?,
            )
        }
        Content::Struct => {
            let mut fields = Vec::new();
            for field in &tree.fields {
                let below = |unfit: Unfit| unfit.below(&name_in_path(field));
                match field.constraint {
                    None if field.class == Class::Regular => {
                        fields.push((field.name.clone(), concrete(&field.value).map_err(below)?))
                    }
                    Some(Constraint::Required) => return Err(below(Unfit::Open(String::new()))),
                    None | Some(Constraint::Optional) => {}
                }
            }
            Value::Struct(fields)
        }
        Content::Bottom(problem) => return Err(Unfit::Problem(String::new(), (**problem).clone())),
        Content::Kinds(_) | Content::Constraints { .. } | Content::Disjunction { .. } => {
            return Err(Unfit::Open(String::new()));
        }
    })
}

/// The concrete value of a settled node. This avoids building a tree, which would evaluate every
/// optional field and pattern. Returns `None` if any part is not concrete; build a tree to find out
/// which part and why.
///
/// # Errors
/// Fails if the value and its text exceed the session's remaining budget.
pub fn concrete_node(session: &mut Session, node: Node) -> Result<Option<Value>, LimitExceeded> {
    let value = read_node(session, node, 0, &mut 0)?;
    session.hold(0, node)?;
    Ok(value)
}

/// Reads the concrete value of a node at `depth`, or returns `None` if a part is not concrete.
/// `held` sums up the bytes that are charged to the session's budget.
fn read_node(
    session: &mut Session,
    node: Node,
    depth: usize,
    held: &mut usize,
) -> Result<Option<Value>, LimitExceeded> {
    session.check_export_depth(node, depth)?;
    let Some(concrete) = session.concrete(node) else {
        return Ok(None);
    };

    let text = match &concrete {
        Concrete::Scalar(scalar) => session.graph().scalars.value(*scalar).size(),
        Concrete::Struct(fields) => fields
            .iter()
            .map(|field| details::label_text_of(session.graph(), *field).len())
            .sum(),
        Concrete::List(_) => 0,
    };
    *held += size_of::<Value>() + TEXT_MEMORY_FACTOR * (text + 4 * depth);
    session.hold(*held, node)?;

    let mut read_all = |nodes: &[Node]| -> Result<Option<Vec<Value>>, LimitExceeded> {
        stacker::maybe_grow(64 * 1024, 1024 * 1024, || {
            nodes
                .iter()
                .map(|node| read_node(session, *node, depth + 1, held))
                .collect()
        })
    };
    Ok(match concrete {
        Concrete::Scalar(scalar) => Some(session.graph().scalars.value(scalar)),
        Concrete::List(elements) => read_all(&elements)?.map(Value::List),
        Concrete::Struct(fields) => read_all(&fields)?.map(|values| {
            Value::Struct(
                fields
                    .iter()
                    .map(|field| details::label_text_of(session.graph(), *field).into())
                    .zip(values)
                    .collect(),
            )
        }),
    })
}

impl Unfit {
    /// Puts `step`, a label or an index in brackets, in front of the path.
    fn below(self, step: &str) -> Self {
        let join = |path: String| match path.as_bytes().first() {
            None => step.to_owned(),
            Some(b'[') => format!("{step}{path}"),
            Some(_) => format!("{step}.{path}"),
        };
        match self {
            Self::Problem(path, problem) => Self::Problem(join(path), problem),
            Self::Open(path) => Self::Open(join(path)),
        }
    }
}

/// A part of a value that is not concrete.
#[derive(Clone, Debug, PartialEq)]
pub struct Unfinished {
    /// Whether the value is incomplete or part of a reference cycle.
    pub code: Code,
    /// Its path.
    pub path: String,
    /// Why, as a sentence without the path.
    pub message: String,
    /// Where it was declared.
    pub spans: Vec<Span>,
}

/// Lists the parts of a value that are not concrete, up to about [`MAXIMUM_FOUND`]. Definitions,
/// hidden fields and optional fields are skipped.
pub fn unfinished(tree: &Tree) -> Vec<Unfinished> {
    let mut out = Vec::new();
    collect(tree, "", &mut out);
    out
}

/// The number of findings after which [`unfinished`] stops searching.
pub const MAXIMUM_FOUND: usize = 1_000;

fn collect(tree: &Tree, path: &str, out: &mut Vec<Unfinished>) {
    if out.len() < MAXIMUM_FOUND {
        stacker::maybe_grow(64 * 1024, 1024 * 1024, || collect_inside(tree, path, out));
    }
}

/// Appends the parts of the value at `path` that are not concrete to `out`.
fn collect_inside(tree: &Tree, path: &str, out: &mut Vec<Unfinished>) {
    let tree = tree.decided();
    let mut add = |code: Code, message: String, spans: &[Span]| {
        out.push(Unfinished {
            code,
            path: path.to_owned(),
            message,
            spans: spans.to_vec(),
        })
    };
    match &tree.content {
        Content::Scalar(_) | Content::Struct => {}
        Content::List { elements, .. } => {
            for (index, element) in elements.iter().enumerate() {
                collect(element, &format!("{path}[{index}]"), out);
            }
        }
        Content::Bottom(problem) if problem.code.is_incomplete() => {
            add(problem.code, problem.message.clone(), &problem.spans)
        }
        // A final error is not merely unfinished, and neither is anything in it.
        Content::Bottom(_) => return,
        Content::Kinds(_) | Content::Constraints { .. } | Content::Disjunction { .. } => {
            add(
                Code::Incomplete,
                format!("the value is not concrete: {}", super::cue::value(tree)),
                &tree.spans,
            );
        }
    }

    for field in &tree.fields {
        if out.len() >= MAXIMUM_FOUND {
            return;
        }
        let name = name_in_path(field);
        let inside = if path.is_empty() {
            name
        } else {
            format!("{path}.{name}")
        };
        match (field.class, field.constraint) {
            (_, Some(Constraint::Optional))
            | (Class::Hidden | Class::Definition | Class::HiddenDefinition, None) => {}
            (_, Some(Constraint::Required)) if has_final_error(&field.value) => {}
            (_, Some(Constraint::Required)) => {
                let message = "the field is required but not present".to_owned();
                out.push(Unfinished {
                    code: Code::Incomplete,
                    path: inside,
                    message,
                    spans: field.value.spans.clone(),
                });
            }
            (_, None) => collect(&field.value, &inside, out),
        }
    }
}

/// The name of a field as the path in a message shows it.
fn name_in_path(field: &Field) -> String {
    if field.is_name_secret {
        quote_label(SENSITIVE_KEY)
    } else if field.class == Class::Regular {
        quote_label(&field.name)
    } else {
        field.name.to_string()
    }
}

/// Whether a value is an error that nothing can change.
fn has_final_error(tree: &Tree) -> bool {
    matches!(&tree.content, Content::Bottom(problem) if !problem.code.is_incomplete())
}
