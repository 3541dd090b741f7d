//! The mark with which a provider notes on an object that a project has adopted it.

use pravo_model::Value;
use pravo_model::schema::Relation;

use super::RelationKeys;
use crate::providers::subject::Subject;

#[derive(Debug, PartialEq)]
pub(crate) enum OwnerMark {
    Absent,
    Unknown,
    Present(String),
}

impl OwnerMark {
    /// Reads the mark from the attribute that the type declares with [`Relation::Owner`].
    pub(crate) fn of(subject: &Subject, object: &Value) -> Self {
        let keys = RelationKeys::of(subject, object);
        let mark = keys.get(Relation::Owner).next();
        match mark {
            Some(mark) => Self::Present(mark.to_owned()),
            None if keys.unknown(Relation::Owner).next().is_some() => Self::Unknown,
            None => Self::Absent,
        }
    }

    /// Whether there is a mark, and it does not name `project`.
    pub(crate) fn is_foreign(&self, project: &str) -> bool {
        matches!(self, Self::Present(mark) if project_of(mark) != Some(project))
    }
}

/// The ID in a mark, which is `pravo-ID` or `MANAGER of project ID`, and may end in
/// ` adopted at VERSION`.
fn project_of(mark: &str) -> Option<&str> {
    let owner = mark
        .split_once(" adopted at ")
        .map_or(mark, |(owner, _)| owner);
    owner
        .rsplit_once(" of project ")
        .map(|(_, id)| id)
        .or_else(|| owner.strip_prefix("pravo-"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_project_that_uses_the_field_manager_of_another_is_not_taken_for_it() {
        assert_eq!(project_of("pravo-a adopted at 7"), Some("a"));
        assert_eq!(project_of("pravo-a of project b"), Some("b"));
        assert_eq!(project_of("pravo"), None);
    }
}
