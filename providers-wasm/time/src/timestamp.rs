//! Timestamps in whole seconds, read and shifted by the rules of Go's `time` package.

use std::fmt;

use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime, TimeDelta, Utc};
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Problem, Result};

const INVALID: &str = "Invalid RFC3339 String Value";

#[derive(Clone, Copy, Debug)]
pub enum Unit {
    Years,
    Months,
    Days,
    Hours,
    Minutes,
    Seconds,
}

/// A time with the zone that it was written in.
#[derive(Clone, Copy, Debug, Default)]
pub struct Timestamp {
    pub local: NaiveDateTime,
    /// Minutes east of UTC.
    offset: i64,
}

impl Timestamp {
    pub fn now() -> Self {
        Self {
            local: Utc::now().naive_utc(),
            offset: 0,
        }
    }

    pub fn from_unix(seconds: i64) -> Option<Self> {
        DateTime::from_timestamp(seconds, 0).map(|time| Self {
            local: time.naive_utc(),
            offset: 0,
        })
    }

    /// Unlike RFC 3339, Go accepts a one-digit hour and a decimal comma, and rejects lower case and
    /// leap seconds.
    pub fn parse(text: &str) -> Option<Self> {
        let (date, rest) = text.split_once('T')?;
        let (time, zone) = rest.split_at(rest.find(['Z', '+', '-'])?);
        let (time, fraction) = time.split_once(['.', ',']).unwrap_or((time, "0"));
        let [year, month, day] = numbers(date, '-', [4, 2, 2])?;
        let [hour, minute, second] =
            numbers(time, ':', [2, 2, 2]).or_else(|| numbers(time, ':', [1, 2, 2]))?;
        let minutes = |text| {
            numbers(text, ':', [2, 2])
                .filter(|[hours, minutes]| *hours <= 24 && *minutes <= 60)
                .map(|[h, m]| i64::from(h * 60 + m))
        };
        let offset = match zone.split_at(1) {
            ("Z", "") => 0,
            ("+", rest) => minutes(rest)?,
            ("-", rest) => -minutes(rest)?,
            _ => return None,
        };
        let local = NaiveDate::from_ymd_opt(year.try_into().ok()?, month, day)?
            .and_hms_opt(hour, minute, second)?;
        is_digits(fraction).then_some(Self { local, offset })
    }

    /// Like [`Timestamp::parse`], but fails with a diagnostic that has this `summary`.
    pub fn read(text: &str, summary: &str) -> Result<Self> {
        Ok(Self::parse(text).ok_or_else(|| Diagnostic::error(summary, malformed(text)))?)
    }

    /// Parses the time in an attribute. If it has none, sets it to `otherwise`.
    pub fn settle(attribute: &mut Attr<String>, otherwise: Self) -> Result<Self> {
        if let Some(text) = attribute.known() {
            return Self::read(text, INVALID);
        }
        *attribute = otherwise.to_string().into();
        Ok(otherwise)
    }

    pub fn unix(self) -> i64 {
        self.local.and_utc().timestamp() - self.offset * 60
    }

    /// Adds `count` units. A day past the end of the month overflows into the next month.
    pub fn shift(self, count: i64, unit: Unit) -> std::result::Result<Self, Diagnostic> {
        let by = |delta: Option<TimeDelta>| self.local.checked_add_signed(delta?);
        let local = match unit {
            Unit::Years => count
                .checked_mul(12)
                .and_then(|months| add_months(self.local, months)),
            Unit::Months => add_months(self.local, count),
            Unit::Days => by(TimeDelta::try_days(count)),
            Unit::Hours => by(TimeDelta::try_hours(count)),
            Unit::Minutes => by(TimeDelta::try_minutes(count)),
            Unit::Seconds => by(TimeDelta::try_seconds(count)),
        };
        let beyond = || {
            Diagnostic::error(
                INVALID,
                format!("Counted from {self}, the result is outside the years 0 to 9999."),
            )
        };
        Ok(Self {
            local: local
                .filter(|local| (0..=9999).contains(&local.year()))
                .ok_or_else(beyond)?,
            ..self
        })
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.local.format("%Y-%m-%dT%H:%M:%S"))?;
        match self.offset {
            0 => f.write_str("Z"),
            offset => write!(
                f,
                "{}{:02}:{:02}",
                if offset < 0 { '-' } else { '+' },
                offset.abs() / 60,
                offset.abs() % 60
            ),
        }
    }
}

fn add_months(time: NaiveDateTime, count: i64) -> Option<NaiveDateTime> {
    let months = count.checked_add(i64::from(time.year()) * 12 + i64::from(time.month0()))?;
    let first = NaiveDate::from_ymd_opt(
        months.div_euclid(12).try_into().ok()?,
        u32::try_from(months.rem_euclid(12)).ok()? + 1,
        1,
    )?;
    first
        .and_time(time.time())
        .checked_add_signed(TimeDelta::try_days(time.day0().into())?)
}

pub fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Parses `N` decimal numbers between separators, each with exactly the given number of digits.
fn numbers<const N: usize>(text: &str, separator: char, widths: [usize; N]) -> Option<[u32; N]> {
    let numbers = text.splitn(N, separator).zip(widths).map(|(part, width)| {
        if part.len() != width || !is_digits(part) {
            return None;
        }
        part.parse().ok()
    });
    numbers.collect::<Option<Vec<_>>>()?.try_into().ok()
}

pub fn malformed(text: &str) -> String {
    format!(
        "{text:?} is not a valid RFC3339 timestamp. Write it as 2020-02-12T06:36:13Z or \
         2020-02-12T08:36:13+02:00."
    )
}

/// A validator for configured timestamps.
pub fn valid() -> impl Fn(&String) -> std::result::Result<(), Problem> {
    |text| {
        Timestamp::parse(text)
            .map(drop)
            .ok_or_else(|| Problem::new(INVALID, malformed(text)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_read_as_go_reads_them() {
        let read = |text| Timestamp::parse(text).map(|time| time.to_string());
        assert_eq!(
            read("2020-02-12T6:36:13,5-00:00").as_deref(),
            Some("2020-02-12T06:36:13Z")
        );
        assert_eq!(
            read("0000-01-01T00:00:00-00:30").as_deref(),
            Some("0000-01-01T00:00:00-00:30")
        );
        for text in [
            "",
            "2021-02-29T00:00:00Z",
            "2020-02-12T24:00:00Z",
            "2020-02-12T06:36:13.Z",
            "2020-02-12T06:36:13+0200",
            "2020-02-12T06:36:13Zü",
        ] {
            assert_eq!(read(text), None, "{text}");
        }
    }

    #[test]
    fn shifts_run_over_and_are_bounded() {
        let base = Timestamp::parse("2021-03-31T12:00:00Z").unwrap();
        assert_eq!(
            base.shift(-13, Unit::Months).unwrap().to_string(),
            "2020-03-02T12:00:00Z"
        );
        for unit in [Unit::Years, Unit::Months, Unit::Days, Unit::Seconds] {
            assert!(base.shift(i64::MAX, unit).is_err() && base.shift(i64::MIN, unit).is_err());
        }
    }
}
