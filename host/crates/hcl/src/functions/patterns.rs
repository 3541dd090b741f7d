//! Functions with regular expressions, in the syntax of RE2.

use std::rc::Rc;

use pravo_cue_library::builtin;
use pravo_cue_library::packages::{Pattern, WORST_COMPILATION, regular_expression};
use regex::{Captures, Regex};

use super::arguments::{Arguments, invalid};
use super::signature::{Function, Kind, STRING, function, generic};
use crate::failure::{Failure, Result};
use crate::limits::UNIT_BYTES;
use crate::types::Type;
use crate::value::{Name, Value, normalized};

/// Each compiled pattern can take a few megabytes.
const CACHED_PATTERNS: usize = 64;
const LONGEST_PATTERN: usize = 64 << 10;

pub(super) const FUNCTIONS: &[Function] = &[
    generic("regex", &[STRING, STRING], match_type, first_match),
    generic(
        "regexall",
        &[STRING, STRING],
        |a| match_type(a).map(Type::list),
        all_matches,
    ),
    function("replace", &[STRING, STRING, STRING], Kind::String, replace),
];

/// `index` is the argument that the pattern comes from.
pub(super) fn compile(a: &Arguments<'_>, source: &str, index: usize) -> Result<Rc<Pattern>> {
    let mut cache = a.evaluator.caches.patterns.borrow_mut();
    if let Some(pattern) = cache.get(source) {
        return Ok(pattern.clone());
    }
    if source.len() > LONGEST_PATTERN {
        return a
            .budget()
            .exceed(format!("a pattern is longer than {LONGEST_PATTERN} bytes"));
    }
    let compiled = regular_expression(source);
    a.budget().spend(
        1000 + compiled
            .as_ref()
            .map_or(WORST_COMPILATION, Pattern::compilation)
            / UNIT_BYTES,
    )?;
    let pattern = Rc::new(compiled.map_err(
        |(builtin::Failure::Eval(why)
         | builtin::Failure::Limit(why)
         | builtin::Failure::Incomplete(why))| invalid(index, why),
    )?);
    if cache.len() == CACHED_PATTERNS {
        cache.clear();
    }
    cache.insert(source.to_owned(), pattern.clone());
    Ok(pattern)
}

/// The matches in a text. Each search may have to read all the rest of it.
fn matches<'t>(
    a: &'t Arguments<'_>,
    pattern: &'t Pattern,
    text: &'t str,
) -> Result<impl Iterator<Item = Result<Captures<'t>>>> {
    a.budget().spend(pattern.effort(text.len()) / UNIT_BYTES)?;
    Ok(pattern.regex.captures_iter(text).map(move |found| {
        a.budget()
            .spend(found.len() + (text.len() - found.get_match().end()) / 256)
            .map(|()| found)
    }))
}

/// What the groups of a pattern make of a match.
enum Shape {
    Whole,
    Positional(usize),
    Named(Vec<Name>),
}

impl Shape {
    fn of(regex: &Regex) -> Result<Self> {
        let names: Vec<Name> = regex.capture_names().flatten().map(normalized).collect();
        match regex.captures_len() - 1 {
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

    fn value(&self, a: &Arguments<'_>, found: &Captures<'_>) -> Result<Value> {
        let bytes: usize = found.iter().flatten().map(|group| group.len()).sum();
        a.budget().fit_text(bytes)?;
        let groups = found.iter().skip(1).map(|group| {
            group.map_or_else(
                || Value::null(Type::String),
                |group| Value::string(group.as_str()),
            )
        });
        Ok(match self {
            Self::Whole => Value::string(found.get_match().as_str()),
            Self::Positional(_) => Value::tuple(groups.collect()),
            Self::Named(names) => Value::object(names.iter().cloned().zip(groups).collect()),
        })
    }
}

fn match_type(a: &Arguments<'_>) -> Result<Type> {
    a.value(0)?.as_str().map_or(Ok(Type::Dynamic), |source| {
        Ok(Shape::of(&compile(a, source, 0)?.regex)?.ty())
    })
}

fn first_match(a: &Arguments<'_>) -> Result<Value> {
    let pattern = compile(a, a.text(0)?, 0)?;
    let found = matches(a, &pattern, a.text(1)?)?
        .next()
        .ok_or_else(|| Failure::new("the pattern does not match"))??;
    Shape::of(&pattern.regex)?.value(a, &found)
}

fn all_matches(a: &Arguments<'_>) -> Result<Value> {
    let pattern = compile(a, a.text(0)?, 0)?;
    let (shape, mut elements, mut size) = (Shape::of(&pattern.regex)?, Vec::new(), 0);
    for found in matches(a, &pattern, a.text(1)?)? {
        let element = shape.value(a, &found?)?;
        size += element.size();
        a.budget().fit(size)?;
        elements.push(element);
    }
    Ok(Value::list(shape.ty(), elements))
}

/// A search between slashes is a pattern.
fn replace(a: &Arguments<'_>) -> Result<Value> {
    let (text, search, by) = (a.text(0)?, a.text(1)?, a.text(2)?);
    let Some(source) = search
        .strip_prefix('/')
        .and_then(|search| search.strip_suffix('/'))
    else {
        a.budget()
            .fit_text(text.matches(search).count().saturating_mul(by.len()))?;
        return Ok(Value::string(text.replace(search, by)));
    };
    let (pattern, references) = (compile(a, source, 1)?, by.matches('$').count());
    let (mut result, mut copied) = (String::new(), 0);
    for found in matches(a, &pattern, text)? {
        let found = found?;
        let whole = found.get_match();
        a.budget().spend(references + by.len() / UNIT_BYTES)?;
        a.budget()
            .fit_text(result.len() + references.saturating_mul(whole.len()))?;
        result.push_str(text.get(copied..whole.start()).unwrap_or_default());
        found.expand(by, &mut result);
        copied = whole.end();
    }
    Ok(Value::string(
        result + text.get(copied..).unwrap_or_default(),
    ))
}
