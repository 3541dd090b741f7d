//! Names in messages.

pub(crate) use pravo_diag::nearest;
use pravo_model::Path;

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
