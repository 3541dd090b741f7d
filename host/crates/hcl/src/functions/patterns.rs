//! Functions with regular expressions, in the syntax of RE2.

mod cache;
mod overshoot;

use std::sync::Arc;

use pravo_cue_library::packages::Pattern;
use regex::Captures;

pub use self::cache::PatternCache;
use self::overshoot::Overshoot;
use super::arguments::{Arguments, invalid};
use super::signature::{Function, STRING, StaticType, function, generic};
use crate::failure::{Failure, Result};
use crate::limits::UNIT_BYTES;
use crate::types::Type;
use crate::value::{Name, Value, normalized};

/// Up to this many searches in a text, what they read again is not worth measuring.
const FEW_MATCHES: usize = 64;

pub(super) const FUNCTIONS: &[Function] = &[
    generic("regex", &[STRING, STRING], match_type, first_match),
    generic(
        "regexall",
        &[STRING, STRING],
        |args| match_type(args).map(Type::list),
        all_matches,
    ),
    function(
        "replace",
        &[STRING, STRING, STRING],
        StaticType::String,
        replace,
    ),
];

/// Compiles a regular expression, or takes it from the cache. A failure blames the argument at
/// `index`.
pub(super) fn compile(args: &Arguments<'_>, source: &str, index: usize) -> Result<Arc<Pattern>> {
    args.evaluator
        .caches
        .patterns
        .get(source, args.budget())
        .map_err(|failure| failure.in_argument(index))
}

/// Iterates over the matches in `text`, and charges the budget for each. That includes the bytes
/// after a match that the next search reads again; see [`Overshoot`].
///
/// Measuring needs another automaton, so it starts only after [`FEW_MATCHES`]. Until then, or if it
/// fails, the rest of the text is charged at a low flat rate.
fn matches<'t>(
    args: &'t Arguments<'_>,
    pattern: &'t Pattern,
    text: &'t str,
) -> Result<impl Iterator<Item = Result<Captures<'t>>>> {
    args.budget()
        .spend(pattern.effort(text.len()) / UNIT_BYTES)?;
    let mut overshoot = None;
    let mut start = 0;
    Ok(pattern
        .regex
        .captures_iter(text)
        .enumerate()
        .map(move |(count, found)| {
            if count == FEW_MATCHES {
                args.budget().spend(pattern.compilation() / UNIT_BYTES)?;
                overshoot = Overshoot::of(pattern);
            }
            let end = found.get_match().end();
            let again = match overshoot
                .as_mut()
                .and_then(|overshoot| overshoot.measure(text, start, end))
            {
                Some(bytes) => (bytes + pattern.effort(bytes)) / UNIT_BYTES,
                None => (text.len() - end) / 256,
            };
            start = end;
            args.budget()
                .spend(1 + pattern.names().len() + again)
                .map(|()| found)
        }))
}

/// What the groups of a pattern make of a match.
enum MatchShape {
    Whole,
    Positional(usize),
    Named(Vec<Name>),
}

impl MatchShape {
    fn of(pattern: &Pattern) -> Result<Self> {
        let names: Vec<Name> = pattern
            .names()
            .iter()
            .flatten()
            .map(|name| normalized(name))
            .collect();
        match pattern.names().len() {
            0 => Ok(Self::Whole),
            groups if names.is_empty() => Ok(Self::Positional(groups)),
            groups if names.len() == groups => Ok(Self::Named(names)),
            _ => Err(invalid(0, "either all groups must have names, or none")),
        }
    }

    fn ty(&self) -> Type {
        match self {
            Self::Whole => Type::String,
            Self::Positional(groups) => Type::Tuple(vec![Type::String; *groups].into()),
            Self::Named(names) => {
                Type::object(names.iter().map(|name| (name.clone(), Type::String)))
            }
        }
    }

    /// The value of one match. A group that did not take part in it is null.
    fn value(&self, args: &Arguments<'_>, found: &Captures<'_>) -> Result<Value> {
        let bytes: usize = found.iter().flatten().map(|group| group.len()).sum();
        args.budget().fit_text(bytes)?;
        let groups = (1..).map(|number| {
            found.get(number).map_or_else(
                || Value::null(Type::String),
                |group| Value::string(group.as_str()),
            )
        });
        Ok(match self {
            Self::Whole => Value::string(found.get_match().as_str()),
            Self::Positional(count) => Value::tuple(groups.take(*count).collect()),
            Self::Named(names) => Value::object(names.iter().cloned().zip(groups).collect()),
        })
    }
}

fn match_type(args: &Arguments<'_>) -> Result<Type> {
    args.value(0)?.as_str().map_or(Ok(Type::Dynamic), |source| {
        Ok(MatchShape::of(&*compile(args, source, 0)?)?.ty())
    })
}

fn first_match(args: &Arguments<'_>) -> Result<Value> {
    let pattern = compile(args, args.text(0)?, 0)?;
    let found = matches(args, &pattern, args.text(1)?)?
        .next()
        .ok_or_else(|| Failure::new("the pattern does not match"))??;
    MatchShape::of(&pattern)?.value(args, &found)
}

fn all_matches(args: &Arguments<'_>) -> Result<Value> {
    let pattern = compile(args, args.text(0)?, 0)?;
    let shape = MatchShape::of(&pattern)?;
    let mut elements = Vec::new();
    let mut size = 0;
    for found in matches(args, &pattern, args.text(1)?)? {
        let element = shape.value(args, &found?)?;
        size += element.size();
        args.budget().fit(size)?;
        elements.push(element);
    }
    Ok(Value::list(shape.ty(), elements))
}

/// `replace(text, search, by)`. A `search` between slashes is a regular expression, whose groups
/// `by` can refer to with `$`.
fn replace(args: &Arguments<'_>) -> Result<Value> {
    let text = args.text(0)?;
    let search = args.text(1)?;
    let by = args.text(2)?;
    let Some(source) = search
        .strip_prefix('/')
        .and_then(|search| search.strip_suffix('/'))
    else {
        args.budget()
            .fit_text(text.matches(search).count().saturating_mul(by.len()))?;
        return Ok(Value::string(text.replace(search, by)));
    };

    let pattern = compile(args, source, 1)?;
    let references = by.matches('$').count();
    let mut result = String::new();
    let mut copied = 0;
    for found in matches(args, &pattern, text)? {
        let found = found?;
        let whole = found.get_match();
        args.budget()
            .spend(references * (1 + pattern.names().len() / UNIT_BYTES) + by.len() / UNIT_BYTES)?;
        args.budget()
            .fit_text(result.len() + references.saturating_mul(whole.len()))?;
        result.push_str(text.get(copied..whole.start()).unwrap_or_default());
        pattern.expand(&found, by, &mut result);
        copied = whole.end();
    }
    Ok(Value::string(
        result + text.get(copied..).unwrap_or_default(),
    ))
}
