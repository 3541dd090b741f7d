//! Functions on times, which are strings in the form of RFC 3339.

use std::time::SystemTime;

use chrono::{DateTime, Datelike, FixedOffset, TimeDelta, Timelike, Utc};
use pravo_cue_library::packages::parse_duration;

use super::arguments::{Arguments, invalid};
use super::signature::{Function, STRING, StaticType, function};
use crate::failure::{Failure, Result, quoted};
use crate::number::Number;
use crate::types::Type;
use crate::value::Value;

type Time = DateTime<FixedOffset>;

pub(super) const FUNCTIONS: &[Function] = &[
    function(
        "formatdate",
        &[STRING, STRING],
        StaticType::String,
        format_date,
    ),
    function("plantimestamp", &[], StaticType::String, |args| {
        Ok(timestamp_or_unknown(args.host().plan_time()))
    }),
    function("timeadd", &[STRING, STRING], StaticType::String, add),
    function("timecmp", &[STRING, STRING], StaticType::Number, |args| {
        Ok(Number::from(time_to_compare(args, 0)?.cmp(&time_to_compare(args, 1)?) as i64).into())
    }),
    function("timestamp", &[], StaticType::String, |args| {
        Ok(timestamp_or_unknown(args.host().now()))
    }),
];

fn timestamp_or_unknown(time: Option<SystemTime>) -> Value {
    time.map_or_else(
        || Value::unknown(Type::String),
        |time| rfc3339(&DateTime::<Utc>::from(time).fixed_offset()),
    )
}

pub(super) fn rfc3339(time: &Time) -> Value {
    Value::string(format!(
        "{:04}{}{}",
        time.year(),
        time.format("-%m-%dT%H:%M:%S"),
        zone(time, "Z", "%:z")
    ))
}

/// Parses the argument at `index` as a time in RFC 3339. Small letters, a space for the `T` and
/// leap seconds are not accepted.
fn time(args: &Arguments<'_>, index: usize) -> Result<Time> {
    let text = args.text(index)?;
    let time = DateTime::parse_from_rfc3339(text).ok().filter(|time| {
        text.is_ascii() && !text.contains(['t', 'z', ' ']) && time.nanosecond() < 1_000_000_000
    });
    time.ok_or_else(|| {
        invalid(
            index,
            format!(
                "{} is not a time like \"2006-01-02T15:04:05Z\"",
                quoted(text)
            ),
        )
    })
}

/// Parses an argument of `timecmp`. There, Terraform also accepts an hour of one digit, a decimal
/// comma and some impossible zones, so `try` must not catch the failure for such a text.
fn time_to_compare(args: &Arguments<'_>, index: usize) -> Result<Time> {
    let rest = chrono::NaiveDateTime::parse_and_remainder(args.text(index)?, "%Y-%m-%dT%H:%M:%S");
    let is_unsupported = rest.is_ok_and(|(_, rest)| rest.contains(['Z', ':']));
    time(args, index).map_err(|failure| Failure {
        is_unsupported,
        ..failure
    })
}

fn add(args: &Arguments<'_>) -> Result<Value> {
    let start = time(args, 0)?;
    let text = args.text(1)?;
    let end = parse_duration(text)
        .ok()
        .and_then(|nanoseconds| start.checked_add_signed(TimeDelta::nanoseconds(nanoseconds)));
    end.map(|end| rfc3339(&end)).ok_or_else(|| {
        invalid(
            1,
            format!("{} is not a duration like \"1h30m\"", quoted(text)),
        )
    })
}

/// Formats the time's offset with `layout`, or returns `utc` if the offset is zero.
fn zone(time: &Time, utc: &str, layout: &str) -> String {
    if time.offset().local_minus_utc() == 0 {
        utc.to_owned()
    } else {
        time.format(layout).to_string()
    }
}

/// `formatdate(layout, time)`. Each run of one letter in the layout is a field.
fn format_date(args: &Arguments<'_>) -> Result<Value> {
    let mut rest = args.text(0)?;
    let time = time(args, 1)?;
    let mut out = String::new();
    args.budget().spend(rest.len())?;
    while let Some(first) = rest.chars().next() {
        if let Some(after) = rest.strip_prefix('\'') {
            rest = copy_quoted_literal(after, &mut out)?;
            continue;
        }
        let (run, after) = rest.split_at(rest.find(|c| c != first).unwrap_or(rest.len()));
        rest = after;
        out += &if first.is_ascii_alphabetic() {
            field(run, &time)?
        } else {
            run.to_owned()
        };
    }
    Ok(Value::string(out))
}

/// Copies the literal text after an opening quote to `out`, and returns what follows the closing
/// quote. Two quotes stand for one, both inside and outside a literal.
fn copy_quoted_literal<'t>(mut rest: &'t str, out: &mut String) -> Result<&'t str> {
    if let Some(after) = rest.strip_prefix('\'') {
        out.push('\'');
        return Ok(after);
    }
    loop {
        let (text, after) = rest
            .split_once('\'')
            .ok_or_else(|| invalid(0, "a quote is not closed"))?;
        out.push_str(text);
        let Some(after) = after.strip_prefix('\'') else {
            return Ok(after);
        };
        out.push('\'');
        rest = after;
    }
}

fn field(letters: &str, time: &Time) -> Result<String> {
    let layout = match letters {
        "YYYY" => "%Y",
        "YY" => "%y",
        "MMMM" => "%B",
        "MMM" => "%b",
        "MM" => "%m",
        "M" => "%-m",
        "DD" => "%d",
        "D" => "%-d",
        "EEEE" => "%A",
        "EEE" => "%a",
        "hh" => "%H",
        "h" => "%-H",
        "HH" => "%I",
        "H" => "%-I",
        "AA" => "%p",
        "aa" => "%P",
        "mm" => "%M",
        "m" => "%-M",
        "ss" => "%S",
        "s" => "%-S",
        "ZZZZZ" => "%:z",
        "ZZZZ" => "%z",
        "ZZZ" => return Ok(zone(time, "UTC", "%z")),
        "Z" => return Ok(zone(time, "Z", "%:z")),
        _ => {
            return Err(invalid(
                0,
                format!(
                    "{} is not a field of a date; other letters must be in single quotes",
                    quoted(letters)
                ),
            ));
        }
    };
    Ok(time.format(layout).to_string())
}
