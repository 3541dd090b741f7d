//! Names in messages.

pub(crate) use pravo_diag::nearest;
use pravo_model::Path;

/// A sentence for a diagnostic's help; empty where nothing is near.
pub(crate) fn suggestion<'a>(name: &str, candidates: impl IntoIterator<Item = &'a str>) -> String {
    nearest(name, candidates).map(|near| format!("did you mean {near:?}?")).unwrap_or_default()
}

/// A path below something with a name: `pet.tags[0]`.
pub(crate) fn qualified(owner: impl std::fmt::Display, path: &Path) -> String {
    let (owner, path) = (owner.to_string(), path.to_string());
    let dot = if owner.is_empty() || path.is_empty() || path.starts_with('[') { "" } else { "." };
    format!("{owner}{dot}{path}")
}
