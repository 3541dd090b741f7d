//! What a read with another login says about whether that login leads to the recorded object.

use pravo_model::Value;

use super::subject::Subject;
use crate::hints::origin;

/// How much an object that was read resembles its record, from the weakest evidence to the
/// strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Resemblance {
    /// It may have drifted, or be another account's object of the same name.
    Different,
    /// It is as recorded, but nothing in it is unique to one account.
    Equal,
    /// It has the unique value that the service has assigned to the recorded object.
    Identified,
}

impl Resemblance {
    pub(crate) fn of(subject: &Subject, recorded: &Value, found: &Value) -> Self {
        let distinction = origin::distinction(recorded);
        if distinction.is_some() && distinction == origin::distinction(found) {
            Self::Identified
        } else if subject.has_drifted(recorded, found) {
            Self::Different
        } else {
            Self::Equal
        }
    }
}
