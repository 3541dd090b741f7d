//! Functions that parse timestamps and durations.

use chrono::Datelike;
use pravo_sdk::function::Result;
use pravo_sdk::{Attributes, FunctionError, Nested, Number, function};

use crate::attributes::DateAndTime;
use crate::duration::{self, SECOND};
use crate::timestamp::{Timestamp, malformed};

#[derive(Attributes)]
struct Calendar {
    #[pravo(flatten)]
    local: DateAndTime,
    year_day: i64,
    month_name: String,
    weekday: i64,
    weekday_name: String,
    iso_year: i64,
    iso_week: i64,
}

impl From<Timestamp> for Calendar {
    fn from(time: Timestamp) -> Self {
        let date = time.local.date();
        Self {
            local: time.into(),
            year_day: date.ordinal().into(),
            month_name: date.format("%B").to_string(),
            weekday: date.weekday().num_days_from_sunday().into(),
            weekday_name: date.format("%A").to_string(),
            iso_year: date.iso_week().year().into(),
            iso_week: date.iso_week().week().into(),
        }
    }
}

#[derive(Nested)]
pub struct WithUnix {
    #[pravo(flatten)]
    calendar: Calendar,
    unix: i64,
}

#[derive(Nested)]
pub struct WithText {
    #[pravo(flatten)]
    calendar: Calendar,
    rfc3339: String,
}

#[derive(Nested)]
pub struct Lengths {
    hours: Number,
    minutes: Number,
    seconds: Number,
    milliseconds: i64,
    microseconds: i64,
    nanoseconds: i64,
}

fn invalid(reason: impl std::fmt::Display) -> FunctionError {
    FunctionError::argument(0, format!("Invalid function argument: {reason}"))
}

/// Splits an RFC 3339 timestamp into its components, in its own time zone. Sunday is weekday 0.
#[function]
pub fn rfc3339_parse(timestamp: String) -> Result<WithUnix> {
    let time = Timestamp::parse(&timestamp).ok_or_else(|| invalid(malformed(&timestamp)))?;
    Ok(WithUnix {
        calendar: time.into(),
        unix: time.unix(),
    })
}

/// Splits a Unix timestamp in seconds into its components, in UTC. Sunday is weekday 0.
#[function]
pub fn unix_timestamp_parse(unix_timestamp: i64) -> Result<WithText> {
    // The calendar repeats every 400 years, including weekdays. This allows years outside chrono's
    // range.
    const CYCLE: i64 = 146_097 * 86_400;
    let time = Timestamp::from_unix(unix_timestamp % CYCLE)
        .ok_or_else(|| invalid("the time is out of range."))?;
    let mut calendar = Calendar::from(time);
    let skipped = unix_timestamp / CYCLE * 400;
    let year = i64::from(time.local.year()) + skipped;
    calendar.local.year = year.into();
    calendar.iso_year += skipped;
    let rfc3339 = format!(
        "{}{:04}{}",
        if year < 0 { "-" } else { "" },
        year.abs(),
        time.local.format("-%m-%dT%H:%M:%SZ")
    );
    Ok(WithText { calendar, rfc3339 })
}

/// Returns the total length of a duration such as `1h15m30.5s` in each of several units.
#[function]
pub fn duration_parse(duration: String) -> Result<Lengths> {
    let malformed = || {
        invalid(format!(
            "{duration:?} is not a valid duration string. The units are ns, us, ms, s, m and h, \
             up to 292 years."
        ))
    };
    let nanoseconds = duration::parse(&duration).ok_or_else(malformed)?;
    let count = |unit: i64| {
        ((nanoseconds / unit) as f64 + (nanoseconds % unit) as f64 / unit as f64)
            .to_string()
            .parse::<Number>()
            .map_err(invalid)
    };
    Ok(Lengths {
        hours: count(3600 * SECOND)?,
        minutes: count(60 * SECOND)?,
        seconds: count(SECOND)?,
        milliseconds: nanoseconds / 1_000_000,
        microseconds: nanoseconds / 1_000,
        nanoseconds,
    })
}
