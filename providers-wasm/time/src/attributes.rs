//! What the resources have in common.

use std::collections::BTreeMap;

use chrono::{Datelike, Timelike};
use pravo_sdk::{Attr, Attributes, Diagnostic, DiagnosticExt, Diagnostics, Object, Result};

use crate::timestamp::Timestamp;

pub type Triggers = Attr<BTreeMap<String, Attr<String>>>;

/// An import sets `triggers` to an empty map rather than null.
pub const IMPORTED_TRIGGERS: Triggers = Attr::Known(BTreeMap::new());

/// A timestamp's date and time of day, in its own zone.
#[derive(Attributes, Default)]
pub struct DateAndTime {
    /// The year.
    #[pravo(computed)]
    pub year: Attr<i64>,
    /// The month, from 1 to 12.
    #[pravo(computed)]
    month: Attr<i64>,
    /// The day of the month.
    #[pravo(computed)]
    day: Attr<i64>,
    /// The hour.
    #[pravo(computed)]
    hour: Attr<i64>,
    /// The minute.
    #[pravo(computed)]
    minute: Attr<i64>,
    /// The second.
    #[pravo(computed)]
    second: Attr<i64>,
}

impl From<Timestamp> for DateAndTime {
    fn from(Timestamp { local, .. }: Timestamp) -> Self {
        let [month, day, hour, minute, second] = [
            local.month(),
            local.day(),
            local.hour(),
            local.minute(),
            local.second(),
        ]
        .map(|part| i64::from(part).into());
        Self {
            year: i64::from(local.year()).into(),
            month,
            day,
            hour,
            minute,
            second,
        }
    }
}

/// The components of a resource's timestamp.
#[derive(Attributes, Default)]
pub struct Moment {
    #[pravo(flatten)]
    local: DateAndTime,
    /// Seconds since 1970-01-01T00:00:00Z.
    #[pravo(computed)]
    unix: Attr<i64>,
}

impl From<Timestamp> for Moment {
    fn from(time: Timestamp) -> Self {
        Self {
            local: time.into(),
            unix: time.unix().into(),
        }
    }
}

/// Requires one of the attributes whose names contain a word.
pub fn require_one<T: Object>(config: &T, word: &str, diagnostics: &mut Diagnostics) {
    let config = config.to_value();
    if !config
        .as_map()
        .into_iter()
        .flatten()
        .any(|(name, value)| name.contains(word) && !value.is_null())
    {
        let names: Vec<_> = T::fields()
            .iter()
            .map(|field| field.name)
            .filter(|name| name.contains(word))
            .collect();
        diagnostics.push(Diagnostic::error(
            "Missing Attribute Configuration",
            format!("Set at least one of {}.", names.join(", ")),
        ));
    }
}

pub fn wrong_id(id: &str, form: &str) -> Diagnostics {
    Diagnostic::error(
        "Unexpected Format of ID",
        format!("The id {id:?} does not have the form {form}."),
    )
    .into()
}

/// Splits an ID into a base timestamp and numbers, at least one of which must be present.
pub fn split_id<'i, const N: usize>(
    id: &'i str,
    form: &str,
    summary: &str,
) -> Result<(&'i str, [Attr<i64>; N])> {
    let (base, rest) = id.split_once(',').unwrap_or_default();
    if base.is_empty() || rest.split(',').count() != N || rest.split(',').all(str::is_empty) {
        return Err(wrong_id(
            id,
            &format!("{form}, with at least one value after the base"),
        ));
    }
    let mut numbers = [const { Attr::Null }; N];
    for (number, text) in numbers
        .iter_mut()
        .zip(rest.split(','))
        .filter(|(_, text)| !text.is_empty())
    {
        *number = Attr::Known(text.parse().map_err(|_| {
            Diagnostic::error(
                summary,
                format!("{text:?} in the id is not a whole number."),
            )
        })?);
    }
    Ok((base, numbers))
}
