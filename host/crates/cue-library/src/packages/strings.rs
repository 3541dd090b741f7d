//! `strings`
//!
//! Characters are code points; whitespace and letter case are Unicode's.

use super::arguments::{
    self as args, BYTES, INT, LIST, Result, STRING, boolean, function, int, string, strings,
};
use crate::builtin::{Failure, Function, Host, Package};
use crate::{Kinds, Value};

/// The maximum count for `strings.Repeat` and `list.Repeat`.
pub const MAXIMUM_REPEAT: i64 = 1_000_000;

const FUNCTIONS: &[Function] = &[
    function("ByteAt", &[BYTES, INT], Kinds::INT, byte_at),
    function(
        "ByteSlice",
        &[BYTES, INT, INT],
        Kinds(Kinds::BYTES.0 | Kinds::STRING.0),
        byte_slice,
    ),
    function("Compare", &[STRING, STRING], Kinds::INT, |arguments, _| {
        int(args::text(arguments, 0)?.cmp(args::text(arguments, 1)?) as i64)
    }),
    function(
        "Contains",
        &[STRING, STRING],
        Kinds::BOOL,
        |arguments, _| boolean(args::text(arguments, 0)?.contains(args::text(arguments, 1)?)),
    ),
    function(
        "ContainsAny",
        &[STRING, STRING],
        Kinds::BOOL,
        |arguments, _| {
            boolean(args::text(arguments, 0)?.contains(any_of(args::text(arguments, 1)?)))
        },
    ),
    function("Count", &[STRING, STRING], Kinds::INT, count),
    function("Fields", &[STRING], Kinds::LIST, |arguments, _| {
        strings(args::text(arguments, 0)?.split_whitespace())
    }),
    function(
        "HasPrefix",
        &[STRING, STRING],
        Kinds::BOOL,
        |arguments, _| boolean(args::text(arguments, 0)?.starts_with(args::text(arguments, 1)?)),
    ),
    function(
        "HasSuffix",
        &[STRING, STRING],
        Kinds::BOOL,
        |arguments, _| boolean(args::text(arguments, 0)?.ends_with(args::text(arguments, 1)?)),
    ),
    function("Index", &[STRING, STRING], Kinds::INT, |arguments, _| {
        position(args::text(arguments, 0)?.find(args::text(arguments, 1)?))
    }),
    function("IndexAny", &[STRING, STRING], Kinds::INT, |arguments, _| {
        position(args::text(arguments, 0)?.find(any_of(args::text(arguments, 1)?)))
    }),
    function("Join", &[LIST, STRING], Kinds::STRING, |arguments, host| {
        let parts = args::texts(arguments, 0)?;
        let separator = args::text(arguments, 1)?;
        let size = parts.iter().map(|part| part.len() + separator.len()).sum();
        args::check_size(host, size)?;
        string(parts.join(separator))
    }),
    function(
        "LastIndex",
        &[STRING, STRING],
        Kinds::INT,
        |arguments, _| position(args::text(arguments, 0)?.rfind(args::text(arguments, 1)?)),
    ),
    function(
        "LastIndexAny",
        &[STRING, STRING],
        Kinds::INT,
        |arguments, _| position(args::text(arguments, 0)?.rfind(any_of(args::text(arguments, 1)?))),
    ),
    function("MaxRunes", &[STRING, INT], Kinds::BOOL, |arguments, _| {
        boolean(character_count(arguments)? <= args::integer(arguments, 1)?)
    }),
    function("MinRunes", &[STRING, INT], Kinds::BOOL, |arguments, _| {
        boolean(character_count(arguments)? >= args::integer(arguments, 1)?)
    }),
    function("Repeat", &[STRING, INT], Kinds::STRING, repeat),
    function(
        "Replace",
        &[STRING, STRING, STRING, INT],
        Kinds::STRING,
        replace,
    ),
    function("Runes", &[STRING], Kinds::LIST, |arguments, _| {
        Ok(Value::List(
            args::text(arguments, 0)?
                .chars()
                .map(|c| Value::integer(i64::from(u32::from(c))))
                .collect(),
        ))
    }),
    function(
        "SliceRunes",
        &[STRING, INT, INT],
        Kinds::STRING,
        slice_runes,
    ),
    function("Split", &[STRING, STRING], Kinds::LIST, |arguments, _| {
        strings(split(
            args::text(arguments, 0)?,
            args::text(arguments, 1)?,
            -1,
            false,
        ))
    }),
    function(
        "SplitAfter",
        &[STRING, STRING],
        Kinds::LIST,
        |arguments, _| {
            strings(split(
                args::text(arguments, 0)?,
                args::text(arguments, 1)?,
                -1,
                true,
            ))
        },
    ),
    function(
        "SplitAfterN",
        &[STRING, STRING, INT],
        Kinds::LIST,
        |arguments, _| {
            strings(split(
                args::text(arguments, 0)?,
                args::text(arguments, 1)?,
                args::integer(arguments, 2)?,
                true,
            ))
        },
    ),
    function(
        "SplitN",
        &[STRING, STRING, INT],
        Kinds::LIST,
        |arguments, _| {
            strings(split(
                args::text(arguments, 0)?,
                args::text(arguments, 1)?,
                args::integer(arguments, 2)?,
                false,
            ))
        },
    ),
    function("ToCamel", &[STRING], Kinds::STRING, |arguments, _| {
        string(map_word_initials(args::text(arguments, 0)?, |c| {
            simple_case(c, c.to_lowercase())
        }))
    }),
    function("ToLower", &[STRING], Kinds::STRING, |arguments, _| {
        string(
            args::text(arguments, 0)?
                .chars()
                .map(lower_case)
                .collect::<String>(),
        )
    }),
    function("ToTitle", &[STRING], Kinds::STRING, |arguments, _| {
        string(map_word_initials(args::text(arguments, 0)?, title_case))
    }),
    function("ToUpper", &[STRING], Kinds::STRING, |arguments, _| {
        string(
            args::text(arguments, 0)?
                .chars()
                .map(upper_case)
                .collect::<String>(),
        )
    }),
    function("Trim", &[STRING, STRING], Kinds::STRING, |arguments, _| {
        string(args::text(arguments, 0)?.trim_matches(any_of(args::text(arguments, 1)?)))
    }),
    function(
        "TrimLeft",
        &[STRING, STRING],
        Kinds::STRING,
        |arguments, _| {
            string(args::text(arguments, 0)?.trim_start_matches(any_of(args::text(arguments, 1)?)))
        },
    ),
    function(
        "TrimPrefix",
        &[STRING, STRING],
        Kinds::STRING,
        |arguments, _| {
            let text = args::text(arguments, 0)?;
            string(text.strip_prefix(args::text(arguments, 1)?).unwrap_or(text))
        },
    ),
    function(
        "TrimRight",
        &[STRING, STRING],
        Kinds::STRING,
        |arguments, _| {
            string(args::text(arguments, 0)?.trim_end_matches(any_of(args::text(arguments, 1)?)))
        },
    ),
    function("TrimSpace", &[STRING], Kinds::STRING, |arguments, _| {
        string(args::text(arguments, 0)?.trim())
    }),
    function(
        "TrimSuffix",
        &[STRING, STRING],
        Kinds::STRING,
        |arguments, _| {
            let text = args::text(arguments, 0)?;
            string(text.strip_suffix(args::text(arguments, 1)?).unwrap_or(text))
        },
    ),
];

pub(super) static STRINGS: Package = Package {
    path: "strings",
    functions: FUNCTIONS,
    source: "",
};

fn any_of(set: &str) -> impl Fn(char) -> bool + Copy + '_ {
    move |c| set.contains(c)
}

/// Unicode's simple lower case, which is always one character.
pub fn lower_case(c: char) -> char {
    simple_case(c, c.to_lowercase())
}

/// Unicode's simple upper case, which is always one character.
pub fn upper_case(c: char) -> char {
    simple_case(c, c.to_uppercase())
}

/// Unicode title case. It differs from upper case for digraphs such as `ǅ`, and for Georgian, which
/// is unchanged.
pub fn title_case(c: char) -> char {
    match c {
        '\u{1c4}'..='\u{1c6}' => '\u{1c5}',
        '\u{1c7}'..='\u{1c9}' => '\u{1c8}',
        '\u{1ca}'..='\u{1cc}' => '\u{1cb}',
        '\u{1f1}'..='\u{1f3}' => '\u{1f2}',
        '\u{10d0}'..='\u{10ff}' => c,
        c => upper_case(c),
    }
}

/// Derives the simple (one-to-one) case mapping of `c` from its full mapping, `changed`.
fn simple_case(c: char, mut changed: impl Iterator<Item = char>) -> char {
    match (changed.next(), changed.next()) {
        (Some(other), None) => other,
        // Letters whose full mapping has several characters, but which have a simple one as well.
        (Some('i'), Some('\u{307}')) => 'i',
        _ => match c {
            '\u{1f80}'..='\u{1f87}' | '\u{1f90}'..='\u{1f97}' | '\u{1fa0}'..='\u{1fa7}' => {
                char::from_u32(u32::from(c) + 8).unwrap_or(c)
            }
            '\u{1fb3}' | '\u{1fc3}' | '\u{1ff3}' => char::from_u32(u32::from(c) + 9).unwrap_or(c),
            c => c,
        },
    }
}

/// Changes the first character of each word.
fn map_word_initials(text: &str, change: impl Fn(char) -> char) -> String {
    let mut previous = ' ';
    let next = |c: char| {
        let starts = previous.is_whitespace();
        previous = c;
        if starts { change(c) } else { c }
    };
    text.chars().map(next).collect()
}

/// A search's result as an integer, which is -1 if nothing was found.
fn position(at: Option<usize>) -> Result {
    int(at.map_or(-1, |at| at as i64))
}

fn character_count(arguments: &[Value]) -> Result<i64> {
    Ok(args::text(arguments, 0)?.chars().count() as i64)
}

/// Checks slice bounds against `length`.
pub(super) fn range(start: i64, end: i64, length: usize) -> Result<std::ops::Range<usize>> {
    match (usize::try_from(start), usize::try_from(end)) {
        (Ok(start), Ok(end)) if start <= end && end <= length => Ok(start..end),
        _ => Err(Failure::eval("index out of range")),
    }
}

fn byte_at(arguments: &[Value], _: &mut dyn Host) -> Result {
    let at = usize::try_from(args::integer(arguments, 1)?).ok();
    let byte = at.and_then(|at| args::bytes(arguments, 0).ok()?.get(at).copied());
    int(byte.ok_or_else(|| Failure::eval("index out of range"))?)
}

fn byte_slice(arguments: &[Value], _: &mut dyn Host) -> Result {
    let bytes = args::bytes(arguments, 0)?;
    let range = range(
        args::integer(arguments, 1)?,
        args::integer(arguments, 2)?,
        bytes.len(),
    )?;
    Ok(Value::Bytes(bytes.get(range).unwrap_or(&[]).into()))
}

fn slice_runes(arguments: &[Value], _: &mut dyn Host) -> Result {
    let characters: Vec<char> = args::text(arguments, 0)?.chars().collect();
    let range = range(
        args::integer(arguments, 1)?,
        args::integer(arguments, 2)?,
        characters.len(),
    )?;
    string(
        characters
            .get(range)
            .unwrap_or(&[])
            .iter()
            .collect::<String>(),
    )
}

fn count(arguments: &[Value], _: &mut dyn Host) -> Result {
    let text = args::text(arguments, 0)?;
    let part = args::text(arguments, 1)?;
    if part.is_empty() {
        return int(text.chars().count() as i64 + 1);
    }
    int(text.matches(part).count() as i64)
}

fn repeat(arguments: &[Value], host: &mut dyn Host) -> Result {
    let text = args::text(arguments, 0)?;
    let count = args::integer(arguments, 1)?;
    if count < 0 {
        return Err(Failure::eval("negative count"));
    }
    if count > MAXIMUM_REPEAT {
        return Err(Failure::eval(format!(
            "count {count} exceeds limit of {MAXIMUM_REPEAT}"
        )));
    }
    let count = count as usize;
    args::check_size(host, text.len().saturating_mul(count))?;
    string(text.repeat(count))
}

/// `strings.Replace(text, old, new, limit)`. A negative limit replaces every occurrence.
fn replace(arguments: &[Value], host: &mut dyn Host) -> Result {
    let text = args::text(arguments, 0)?;
    let old = args::text(arguments, 1)?;
    let new = args::text(arguments, 2)?;
    let limit = usize::try_from(args::integer(arguments, 3)?).unwrap_or(usize::MAX);
    args::check_size(
        host,
        text.len() + (text.len() + 1).min(limit).saturating_mul(new.len()),
    )?;
    string(text.replacen(old, new, limit))
}

/// Splits `text` into at most `limit` pieces, or all if `limit` is negative. With `keep`, each
/// piece retains its separator. An empty separator splits between characters.
fn split(text: &str, separator: &str, limit: i64, keep: bool) -> Vec<String> {
    let Ok(limit) = usize::try_from(if limit < 0 { i64::MAX } else { limit }) else {
        return Vec::new();
    };
    if limit == 0 {
        return Vec::new();
    }
    if separator.is_empty() {
        let mut out: Vec<String> = Vec::new();
        let mut rest = text.chars();
        while out.len() + 1 < limit
            && let Some(c) = rest.next()
        {
            out.push(c.to_string());
        }
        if !rest.as_str().is_empty() {
            out.push(rest.as_str().to_owned());
        }
        return out;
    }
    let mut pieces: Vec<String> = text.splitn(limit, separator).map(str::to_owned).collect();
    if keep {
        let last = pieces.len().saturating_sub(1);
        pieces
            .iter_mut()
            .take(last)
            .for_each(|piece| piece.push_str(separator));
    }
    pieces
}
