//! The sensitive paths that a record holds.

use pravo_model::{Path, Value};

use super::Record;
use crate::secrets::marks::{at_any_index, union};

/// The marks of a record's object.
pub(crate) fn recorded_marks(record: Option<&Record>) -> &[Path] {
    record
        .and_then(|record| record.object.as_ref())
        .map_or(&[], |object| &object.sensitive)
}

/// The marks of a record, plus the list positions to which a read has moved their values.
pub(crate) fn marks_after_read(
    record: Option<&Record>,
    before: &Value,
    after: &Value,
) -> Vec<Path> {
    let mut moved = Vec::new();
    for mark in recorded_marks(record)
        .iter()
        .filter(|mark| before.get(mark).is_some() && before.get(mark) != after.get(mark))
    {
        moved.extend(
            at_any_index(mark, after)
                .into_iter()
                .filter(|place| after.get(place) == before.get(mark)),
        );
    }
    union([recorded_marks(record), &moved])
}
