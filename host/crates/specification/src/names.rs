//! Names in messages.

use pravo_cue::session::{SENSITIVE_KEY, Session};
use pravo_cue::{Label, Node};
pub(crate) use pravo_diag::nearest;
use pravo_model::{Path, PathStep};

use crate::nodes;

/// A "did you mean" hint for a diagnostic. Empty if no candidate is close.
pub(crate) fn suggestion<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> String {
    nearest(name, candidates)
        .map(|near| format!("did you mean {near:?}?"))
        .unwrap_or_default()
}

/// Joins an owner's name and a path below it: `pet.tags[0]`.
pub(crate) fn qualified(owner: impl std::fmt::Display, path: &Path) -> String {
    let owner = owner.to_string();
    let path = path.to_string();
    let dot = if owner.is_empty() || path.is_empty() || path.starts_with('[') {
        ""
    } else {
        "."
    };
    format!("{owner}{dot}{path}")
}

/// A path below the node `owner`, with a placeholder for each key that may come from a secret.
pub(crate) fn without_secret_keys(session: &Session, owner: Node, path: &Path) -> Path {
    let mut shown = path.clone();
    let mut node = owner;
    for step in &mut shown.0 {
        let parent = session.answered_node(nodes::resolve_default(session, node));
        let child = match step {
            PathStep::Attribute(name) | PathStep::Key(name) => {
                let child = session.member(parent, name);
                if session.is_secret_key(parent, name) {
                    *name = SENSITIVE_KEY.into();
                }
                child
            }
            PathStep::Index(index) => session.field(parent, Label::index(*index as usize)),
            PathStep::Element(_) => None,
        };
        // A member without a node of its own has the marks of its parent.
        node = child.unwrap_or(parent);
    }
    shown
}
