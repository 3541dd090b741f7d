//! Matchers of timestamps.

use chrono::{DateTime, Datelike, FixedOffset, Months, TimeDelta, Timelike, Utc};
use serde_json::Value as Json;

pub(super) fn parse(json: &Json) -> Option<DateTime<FixedOffset>> {
    DateTime::parse_from_rfc3339(json.as_str()?).ok()
}

/// Returns `None` if the matcher or a value is not understood.
pub(super) fn holds(key: &str, argument: &Json, got: &Json, object: &Json) -> Option<bool> {
    if key == "$time_within_seconds" {
        return Some(
            (parse(got)?.timestamp() - Utc::now().timestamp()).abs() <= argument.as_i64()?,
        );
    }
    let written = &object[argument["of"].as_str()?];
    let of = parse(written)?;
    match key {
        "$time_part" => Some(got.as_i64()? == part(of, argument["part"].as_str()?)?),
        "$time_from" => Some(
            parse(got)? == shifted(of, argument)?
                && got.as_str()?.get(19..) == written.as_str()?.get(19..),
        ),
        _ => None,
    }
}

fn part(time: DateTime<FixedOffset>, name: &str) -> Option<i64> {
    Some(match name {
        "year" => time.year().into(),
        "month" => time.month().into(),
        "day" => time.day().into(),
        "hour" => time.hour().into(),
        "minute" => time.minute().into(),
        "second" => time.second().into(),
        "unix" => time.timestamp(),
        _ => return None,
    })
}

fn shifted(time: DateTime<FixedOffset>, by: &Json) -> Option<DateTime<FixedOffset>> {
    let count = |unit: &str| by[unit].as_i64().unwrap_or(0);
    let months = count("years") * 12 + count("months");
    let (first, distance) = (
        time.with_day(1)?,
        Months::new(months.abs().try_into().ok()?),
    );
    let first = if months < 0 {
        first - distance
    } else {
        first + distance
    };
    let hours = (i64::from(time.day0()) + count("days")) * 24 + count("hours");
    Some(first + TimeDelta::seconds((hours * 60 + count("minutes")) * 60 + count("seconds")))
}
