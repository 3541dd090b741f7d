//! Values and nodes as JSON.

pub use pravo_cue_library::encode::json::{NotConcrete, compact, pretty};
use pravo_cue_library::encode::json::{line, write_compact, write_string};

use crate::Node;
use crate::inspect::{Concrete, details};
use crate::session::{LimitExceeded, Session};

/// The deepest value that is written from a session.
const MAXIMUM_DEPTH: usize = 400;

/// Formats a settled node like [`pretty`], without building a tree first. Returns `None` if any part is not concrete; build a
/// tree to find out which part and why.
///
/// # Errors
/// Fails if the output exceeds the session's remaining budget.
pub fn pretty_node(session: &mut Session, node: Node) -> Result<Option<String>, LimitExceeded> {
    let mut out = String::new();
    let written = write_node(&mut out, session, node, 0)?;
    session.hold(0, node)?;
    out.push('\n');
    Ok(written.map(|()| out))
}

fn write_node(out: &mut String, session: &mut Session, node: Node, depth: usize) -> Result<Option<()>, LimitExceeded> {
    if depth > MAXIMUM_DEPTH {
        return Ok(None);
    }
    session.hold(out.capacity(), node)?;
    stacker::maybe_grow(64 * 1024, 1024 * 1024, || match session.concrete(node) {
        None => Ok(None),
        Some(Concrete::Scalar(value)) => Ok(write_compact(out, &value).ok()),
        Some(Concrete::List(elements)) => write_all(out, ('[', ']'), elements, depth, |out, element| write_node(out, session, element, depth + 1)),
        Some(Concrete::Struct(fields)) => write_all(out, ('{', '}'), fields, depth, |out, field| {
            write_string(out, details::label_text_of(session.graph(), field), false);
            out.push_str(": ");
            write_node(out, session, field, depth + 1)
        }),
    })
}

fn write_all(
    out: &mut String,
    (open, close): (char, char),
    parts: Vec<Node>,
    depth: usize,
    mut each: impl FnMut(&mut String, Node) -> Result<Option<()>, LimitExceeded>,
) -> Result<Option<()>, LimitExceeded> {
    out.push(open);
    let some = !parts.is_empty();
    for (at, part) in parts.into_iter().enumerate() {
        if at > 0 {
            out.push(',');
        }
        line(out, Some(depth + 1));
        if each(out, part)?.is_none() {
            return Ok(None);
        }
    }
    if some {
        line(out, Some(depth));
    }
    out.push(close);
    Ok(Some(()))
}
