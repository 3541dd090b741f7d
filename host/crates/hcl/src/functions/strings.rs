//! Functions on strings. Lengths and positions count graphemes.

use std::collections::BTreeSet;

use pravo_cue_library::packages::{lower_case, title_case, upper_case};
use unicode_segmentation::UnicodeSegmentation;

use super::arguments::Arguments;
use super::signature::{
    Extent, Function, NUMBER, Parameter, STRING, STRINGS, StaticType, function,
};
use crate::failure::Result;
use crate::types::Type;
use crate::value::Value;

const KNOWN_STRINGS: Parameter = STRINGS.known(Extent::All);

pub(super) const FUNCTIONS: &[Function] = &[
    function("chomp", &[STRING], StaticType::String, |args| {
        Ok(Value::string(args.text(0)?.trim_end_matches(['\r', '\n'])))
    }),
    function("endswith", &[STRING, STRING], StaticType::Bool, |args| {
        Ok(args.text(0)?.ends_with(args.text(1)?).into())
    }),
    function("indent", &[NUMBER, STRING], StaticType::String, indent),
    function("join", &[STRING, KNOWN_STRINGS], StaticType::String, join).rest(KNOWN_STRINGS),
    function("lower", &[STRING], StaticType::String, |args| {
        collected(args.text(0)?.chars().map(lower_case))
    }),
    function(
        "split",
        &[STRING, STRING],
        StaticType::List(&StaticType::String),
        split,
    ),
    function(
        "startswith",
        &[STRING.known(Extent::Nothing), STRING],
        StaticType::Bool,
        starts_with,
    ),
    function("strcontains", &[STRING, STRING], StaticType::Bool, |args| {
        Ok(args.text(0)?.contains(args.text(1)?).into())
    })
    .nullable(),
    function("strrev", &[STRING], StaticType::String, |args| {
        collected(graphemes(args.text(0)?).into_iter().rev())
    }),
    function(
        "substr",
        &[STRING, NUMBER, NUMBER],
        StaticType::String,
        substring,
    ),
    function("title", &[STRING], StaticType::String, title),
    function("trim", &[STRING, STRING], StaticType::String, trim),
    function(
        "trimprefix",
        &[STRING, STRING],
        StaticType::String,
        |args| {
            Ok(Value::string(
                args.text(0)?
                    .strip_prefix(args.text(1)?)
                    .unwrap_or(args.text(0)?),
            ))
        },
    ),
    function("trimspace", &[STRING], StaticType::String, |args| {
        Ok(Value::string(args.text(0)?.trim()))
    }),
    function(
        "trimsuffix",
        &[STRING, STRING],
        StaticType::String,
        |args| {
            Ok(Value::string(
                args.text(0)?
                    .strip_suffix(args.text(1)?)
                    .unwrap_or(args.text(0)?),
            ))
        },
    ),
    function("upper", &[STRING], StaticType::String, |args| {
        collected(args.text(0)?.chars().map(upper_case))
    }),
];

fn collected<T>(parts: impl Iterator<Item = T>) -> Result<Value>
where
    String: FromIterator<T>,
{
    Ok(Value::string(parts.collect::<String>()))
}

/// Splits a text into graphemes from the start. Finding them from the end would take quadratic time
/// for a run of flag emoji.
fn graphemes(text: &str) -> Vec<&str> {
    text.graphemes(true).collect()
}

fn indent(args: &Arguments<'_>) -> Result<Value> {
    let spaces = args.count(0)?;
    let text = args.text(1)?;
    let breaks = text.matches('\n').count();
    if breaks == 0 {
        return args.value(1).cloned();
    }
    args.budget().fit_text(breaks.saturating_mul(spaces))?;
    Ok(Value::string(
        text.replace('\n', &format!("\n{}", " ".repeat(spaces))),
    ))
}

fn join(args: &Arguments<'_>) -> Result<Value> {
    let separator = args.text(0)?;
    let texts = (1..args.values.len())
        .map(|index| args.texts(index))
        .collect::<Result<Vec<_>>>()?
        .concat();
    args.budget().fit_text(
        separator
            .len()
            .saturating_mul(texts.len().saturating_sub(1)),
    )?;
    Ok(Value::string(texts.join(separator)))
}

fn split(args: &Arguments<'_>) -> Result<Value> {
    let separator = args.text(0)?;
    let text = args.text(1)?;
    let parts = || {
        text.split(separator)
            .filter(|part| !separator.is_empty() || !part.is_empty())
    };
    args.budget().fit(parts().count())?;
    Ok(Value::strings(parts()))
}

fn starts_with(args: &Arguments<'_>) -> Result<Value> {
    let text = args.value(0)?;
    let prefix = args.text(1)?;
    let known = text.bounds().prefix;
    Ok(match text.as_str() {
        Some(text) => text.starts_with(prefix).into(),
        None if known.len() >= prefix.len() => known.starts_with(prefix).into(),
        None => Value::unknown(Type::Bool),
    })
}

/// `substr(text, offset, length)`. A negative offset counts from the end, and a negative length
/// means the rest.
fn substring(args: &Arguments<'_>) -> Result<Value> {
    let text = args.text(0)?;
    let offset = args.integer(1)?;
    let length = args.integer(2)?;
    let start = usize::try_from(offset).unwrap_or_else(|_| {
        text.graphemes(true)
            .count()
            .saturating_sub(offset.unsigned_abs() as usize)
    });
    // With an offset from the end, a length of zero also means the rest.
    let length = usize::try_from(length)
        .ok()
        .filter(|length| *length > 0 || offset >= 0)
        .unwrap_or(usize::MAX);
    collected(text.graphemes(true).skip(start).take(length))
}

fn title(args: &Arguments<'_>) -> Result<Value> {
    let text = args.text(0)?;
    let separates = |c: char| {
        if c.is_ascii() {
            !c.is_ascii_alphanumeric() && c != '_'
        } else {
            c.is_whitespace()
        }
    };
    collected(
        text.chars()
            .zip([' '].into_iter().chain(text.chars()))
            .map(|(c, before)| if separates(before) { title_case(c) } else { c }),
    )
}

fn trim(args: &Arguments<'_>) -> Result<Value> {
    let unwanted: BTreeSet<char> = args.text(1)?.chars().collect();
    Ok(Value::string(
        args.text(0)?.trim_matches(|c| unwanted.contains(&c)),
    ))
}
