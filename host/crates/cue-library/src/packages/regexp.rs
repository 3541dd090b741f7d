//! `regexp`, in the syntax of RE2.
//!
//! A search is charged to the work budget in proportion to input length times pattern size.

use std::sync::Arc;

use regex::Regex;
use regex_syntax::hir::{Class, Hir, HirKind};

use super::arguments::{self as args, INT, Result, STRING, boolean, function, string, strings};
use crate::builtin::{Failure, Function, Host, Package};
use crate::{Kinds, Value};

const S: Kinds = Kinds::STRING;
const L: Kinds = Kinds::LIST;

const FUNCTIONS: &[Function] = &[
    function("Find", &[STRING, STRING], S, |a, host| {
        let found = compile_and_charge(a, host)?;
        string(found.find(args::text(a, 1)?).ok_or_else(no_match)?.as_str())
    }),
    function("FindAll", &[STRING, STRING, INT], L, |a, host| {
        let pattern = compile_and_charge(a, host)?;
        let found: Vec<&str> = pattern
            .find_iter(args::text(a, 1)?)
            .take(limit(a)?)
            .map(|found| found.as_str())
            .collect();
        if found.is_empty() {
            Err(no_match())
        } else {
            strings(found)
        }
    }),
    function(
        "FindAllNamedSubmatch",
        &[STRING, STRING, INT],
        L,
        |a, host| all(a, host, named),
    ),
    function("FindAllSubmatch", &[STRING, STRING, INT], L, |a, host| {
        all(a, host, groups)
    }),
    function(
        "FindNamedSubmatch",
        &[STRING, STRING],
        Kinds::STRUCT,
        |a, host| first(a, host, named),
    ),
    function("FindSubmatch", &[STRING, STRING], L, |a, host| {
        first(a, host, groups)
    }),
    function("Match", &[STRING, STRING], Kinds::BOOL, |a, host| {
        boolean(compile_and_charge(a, host)?.is_match(args::text(a, 1)?))
    }),
    function("QuoteMeta", &[STRING], S, |a, _| {
        string(quote(args::text(a, 0)?))
    }),
    function("ReplaceAll", &[STRING, STRING, STRING], S, |a, host| {
        replace(a, host, true)
    }),
    function(
        "ReplaceAllLiteral",
        &[STRING, STRING, STRING],
        S,
        |a, host| replace(a, host, false),
    ),
    function("Valid", &[STRING], Kinds::BOOL, |a, _| {
        compile(args::text(a, 0)?).and_then(|_| boolean(true))
    }),
];

pub(super) static REGEXP: Package = Package {
    path: "regexp",
    functions: FUNCTIONS,
    source: "",
};

fn no_match() -> Failure {
    Failure::eval("no match")
}

/// A compiled pattern with size estimates for cost accounting.
#[derive(Debug)]
pub struct Pattern {
    /// The compiled expression.
    pub regex: Regex,
    /// The pattern's length with counted repetitions expanded.
    characters: usize,
    /// The number of character class ranges, likewise expanded.
    ranges: usize,
}

/// The maximum cost charged for compiling a pattern, in bytes of work.
pub const WORST_COMPILATION: usize = 4 << 20;

impl Pattern {
    /// The cost of searching `length` bytes, in bytes of work. Assumes that each byte is tested
    /// against the whole pattern.
    pub fn effort(&self, length: usize) -> usize {
        length.saturating_mul(self.characters) / 4
    }

    /// The cost of compiling the pattern, in bytes of work.
    pub fn compilation(&self) -> usize {
        self.characters
            .saturating_mul(50)
            .saturating_add(self.ranges.saturating_mul(10))
            .min(WORST_COMPILATION)
    }
}

/// Counts a pattern's characters and class ranges, with counted repetitions expanded.
fn expanded_size(pattern: &Hir) -> (usize, usize) {
    let sum = |parts: &[Hir]| {
        parts
            .iter()
            .map(expanded_size)
            .fold((1, 0), |sum: (usize, usize), part| {
                (sum.0.saturating_add(part.0), sum.1.saturating_add(part.1))
            })
    };
    match pattern.kind() {
        HirKind::Empty | HirKind::Look(_) => (1, 0),
        HirKind::Literal(text) => (text.0.len(), 0),
        HirKind::Class(Class::Unicode(class)) => (1, class.ranges().len()),
        HirKind::Class(Class::Bytes(class)) => (1, class.ranges().len()),
        HirKind::Capture(capture) => expanded_size(&capture.sub),
        HirKind::Concat(parts) | HirKind::Alternation(parts) => sum(parts),
        HirKind::Repetition(repetition) => {
            let (characters, ranges) = expanded_size(&repetition.sub);
            let times = repetition.max.unwrap_or(repetition.min).max(1) as usize;
            (
                characters.saturating_mul(times),
                ranges.saturating_mul(times),
            )
        }
    }
}

/// RE2's limit on a repeat count, and on the product of nested counts.
const MAXIMUM_REPETITIONS: u32 = 1_000;

fn repeats_at_most(pattern: &Hir, times: u32) -> bool {
    match pattern.kind() {
        HirKind::Capture(capture) => repeats_at_most(&capture.sub, times),
        HirKind::Concat(parts) | HirKind::Alternation(parts) => {
            parts.iter().all(|part| repeats_at_most(part, times))
        }
        HirKind::Repetition(repetition) => {
            let own = repetition.max.unwrap_or(repetition.min).max(1);
            own <= times && repeats_at_most(&repetition.sub, times / own)
        }
        _ => true,
    }
}

/// Compiles the first argument, and charges for that and for searching the second.
fn compile_and_charge(a: &[Value], host: &mut dyn Host) -> Result<Regex> {
    let pattern = compile(args::text(a, 0)?)?;
    host.work(
        pattern
            .compilation()
            .saturating_add(pattern.effort(args::text(a, 1)?.len())),
    )?;
    Ok(pattern.regex)
}

/// Compiles an RE2 pattern, with limits on its size and nesting.
pub fn compile(pattern: &str) -> Result<Pattern> {
    let error = |error: regex::Error| {
        let text = error.to_string();
        let last = text
            .lines()
            .last()
            .unwrap_or("")
            .trim_start_matches("error: ")
            .to_owned();
        Failure::eval(format!("error parsing regexp {pattern:?}: {last}"))
    };
    let translated = translate(pattern)?;
    let regex = regex::RegexBuilder::new(&translated)
        .size_limit(4 << 20)
        .nest_limit(200)
        .build()
        .map_err(error)?;
    let parsed = regex_syntax::parse(&translated).unwrap_or_else(|_| Hir::empty());
    if !repeats_at_most(&parsed, MAXIMUM_REPETITIONS) {
        return Err(Failure::eval(format!(
            "error parsing regexp {pattern:?}: more than {MAXIMUM_REPETITIONS} nested repetitions"
        )));
    }
    let (characters, ranges) = expanded_size(&parsed);
    Ok(Pattern {
        regex,
        characters,
        ranges,
    })
}

/// Translates RE2 syntax to that of the `regex` crate. In RE2, `\d`, `\w`, `\s` and `\b` are
/// ASCII-only, `\Q…\E` quotes, `\141` is an octal escape, and `[` inside a class and `{` outside a
/// repetition are literals. `\C` and stacked repetitions such as `a*+` are rejected.
struct Translator<'p> {
    pattern: &'p str,
    characters: Chars<'p>,
    in_class: bool,
    out: String,
}

type Chars<'p> = std::iter::Peekable<std::str::Chars<'p>>;

fn translate(pattern: &str) -> Result<String> {
    let out = String::with_capacity(pattern.len() + 8);
    let mut translator = Translator {
        pattern,
        characters: pattern.chars().peekable(),
        in_class: false,
        out,
    };
    let mut was_repeated = false;
    while let Some(c) = translator.characters.next() {
        let is_repeated = match c {
            '\\' => translator.escape().map(|()| false)?,
            _ if translator.in_class => {
                translator.class_member(c);
                false
            }
            _ => translator.token(c)?,
        };
        if is_repeated && was_repeated {
            return Err(
                translator.error("a repetition can only be repeated if it is in parentheses")
            );
        }
        if is_repeated {
            translator
                .out
                .extend(translator.characters.next_if_eq(&'?'));
        }
        was_repeated = is_repeated;
    }
    Ok(translator.out)
}

impl Translator<'_> {
    fn error(&self, what: &str) -> Failure {
        Failure::eval(format!("error parsing regexp {:?}: {what}", self.pattern))
    }

    /// Translates the escape after a backslash.
    fn escape(&mut self) -> Result<()> {
        let Some(kind) = self.characters.next() else {
            self.out.push('\\');
            return Ok(());
        };
        match kind {
            'Q' if !self.in_class => quoted(&mut self.characters, &mut self.out),
            'd' | 'D' | 's' | 'S' | 'w' | 'W' => {
                self.out.push_str(ascii_class(kind, self.in_class));
                // In `[\w-.]`, the dash does not make a range with the last character of the
                // expansion.
                if self.in_class && self.characters.next_if_eq(&'-').is_some() {
                    self.out.push_str("\\-");
                }
            }
            'b' if !self.in_class => self.out.push_str("(?-u:\\b)"),
            'B' if !self.in_class => self.out.push_str("(?-u:\\B)"),
            'C' => return Err(self.error("\\C is not supported")),
            '0'..='7' if kind == '0' || matches!(self.characters.peek(), Some('0'..='7')) => {
                octal(kind, &mut self.characters, &mut self.out)
            }
            '1'..='9' | 'u' | 'U' => {
                return Err(self.error(&format!("invalid escape sequence: `\\{kind}`")));
            }
            'p' | 'P' | 'x' => {
                self.out.extend(['\\', kind]);
                let in_braces = self.characters.peek() == Some(&'{');
                let length = if in_braces {
                    self.characters.clone().take_while(|c| *c != '}').count() + 1
                } else {
                    0
                };
                self.out.extend(self.characters.by_ref().take(length));
            }
            '<' | '>' => self.out.push(kind),
            _ => self.out.extend(['\\', kind]),
        }
        Ok(())
    }

    /// Translates a character inside a class.
    fn class_member(&mut self, c: char) {
        match c {
            '[' if self.characters.peek() != Some(&':') => self.out.push_str("\\["),
            ']' => {
                // The `]` of a POSIX class such as `[:alpha:]` does not close the outer class.
                self.in_class = self.out.ends_with(':')
                    && self
                        .out
                        .rfind("[:")
                        .is_some_and(|at| at + 2 < self.out.len());
                self.out.push(']');
            }
            '&' | '~' if self.out.ends_with(c) => self.out.extend(['\\', c]),
            _ => self.out.push(c),
        }
    }

    /// Translates the token that starts with `c`, outside a class. Returns whether it is a
    /// repetition operator.
    fn token(&mut self, c: char) -> Result<bool> {
        match c {
            '(' => {
                if let Some(flag) = unknown_flag(&self.characters) {
                    return Err(self.error(&format!("unknown flag {flag}")));
                }
                self.out.push('(');
                self.out.extend(self.characters.next_if_eq(&'?'));
            }
            '[' => {
                self.in_class = true;
                self.out.push('[');
                self.out.extend(self.characters.next_if_eq(&'^'));
                if self.characters.next_if_eq(&']').is_some() {
                    self.out.push_str("\\]");
                }
            }
            '{' => return self.counted_repetition(),
            _ => self.out.push(c),
        }
        Ok(matches!(c, '*' | '+' | '?'))
    }

    /// Translates `{n,m}` after its opening brace. Returns false if the brace is a literal.
    fn counted_repetition(&mut self) -> Result<bool> {
        let Some(counts) = repetition(&self.characters) else {
            self.out.push_str("\\{");
            return Ok(false);
        };
        let is_too_much = |count: &str| {
            count.len() > 4
                || count
                    .parse()
                    .is_ok_and(|count: u32| count > MAXIMUM_REPETITIONS)
        };
        if counts.split(',').any(is_too_much) {
            return Err(self.error(&format!("invalid repeat count: `{{{counts}}}`")));
        }
        self.out.push('{');
        self.out
            .extend(self.characters.by_ref().take(counts.len() + 1));
        Ok(true)
    }
}

/// A flag that a group sets, as in `(?x)`, and that RE2 does not have.
fn unknown_flag(characters: &Chars<'_>) -> Option<char> {
    let mut flags = characters
        .clone()
        .skip_while(|c| *c == '?')
        .take_while(|c| c.is_ascii_alphabetic() || *c == '-');
    let is_group = characters.clone().next() == Some('?');
    if is_group {
        flags.find(|flag| !"imsUP-".contains(*flag))
    } else {
        None
    }
}

/// Peeks at the bounds of a counted repetition: `2`, `2,` or `2,3`.
fn repetition(characters: &Chars<'_>) -> Option<String> {
    let counts: String = characters
        .clone()
        .take_while(|c| c.is_ascii_digit() || *c == ',')
        .collect();
    let is_closed = characters.clone().nth(counts.len()) == Some('}');
    let (least, most) = counts.split_once(',').unwrap_or((&counts, ""));
    (is_closed && !least.is_empty() && !most.contains(',')).then_some(counts)
}

/// Translates an octal escape of up to three digits.
fn octal(first: char, characters: &mut Chars<'_>, out: &mut String) {
    let mut number = first.to_digit(8).unwrap_or(0);
    for _ in 0..2 {
        let Some(digit) = characters.next_if(|c| c.is_digit(8)) else {
            break;
        };
        number = number * 8 + digit.to_digit(8).unwrap_or(0);
    }
    out.push_str(&format!("\\x{{{number:x}}}"));
}

fn quoted(characters: &mut Chars<'_>, out: &mut String) {
    let mut text = String::new();
    while let Some(c) = characters.next() {
        if c == '\\' && characters.peek() == Some(&'E') {
            characters.next();
            break;
        }
        text.push(c);
    }
    out.push_str(&regex::escape(&text));
}

fn ascii_class(kind: char, in_class: bool) -> &'static str {
    match (kind, in_class) {
        ('d', false) => "[0-9]",
        ('D', false) => "[^0-9]",
        ('s', false) => "[\\t\\n\\f\\r ]",
        ('S', false) => "[^\\t\\n\\f\\r ]",
        ('w', false) => "[0-9A-Za-z_]",
        ('W', false) => "[^0-9A-Za-z_]",
        ('d', true) => "0-9",
        ('D', true) => "[^0-9]",
        ('s', true) => "\\t\\n\\f\\r ",
        ('S', true) => "[^\\t\\n\\f\\r ]",
        ('w', true) => "0-9A-Za-z_",
        _ => "[^0-9A-Za-z_]",
    }
}

fn limit(a: &[Value]) -> Result<usize> {
    Ok(usize::try_from(args::integer(a, 2)?).unwrap_or(usize::MAX))
}

fn groups(_: &Regex, captures: &regex::Captures<'_>) -> Value {
    let group =
        |group: Option<regex::Match<'_>>| Value::string(group.map_or("", |group| group.as_str()));
    Value::List(captures.iter().map(group).collect())
}

fn named(pattern: &Regex, captures: &regex::Captures<'_>) -> Value {
    let mut fields: Vec<(Arc<str>, Value)> = Vec::new();
    for name in pattern.capture_names().flatten() {
        let text = captures.name(name).map_or("", |group| group.as_str());
        fields.push((name.into(), Value::string(text)));
    }
    // Sorted by name, as CUE does for a Go map.
    fields.sort_by(|(a, _), (b, _)| a.cmp(b));
    Value::Struct(fields)
}

type Convert = fn(&Regex, &regex::Captures<'_>) -> Value;

fn first(a: &[Value], host: &mut dyn Host, convert: Convert) -> Result {
    let pattern = compile_and_charge(a, host)?;
    let captures = pattern.captures(args::text(a, 1)?).ok_or_else(no_match)?;
    Ok(convert(&pattern, &captures))
}

fn all(a: &[Value], host: &mut dyn Host, convert: Convert) -> Result {
    let pattern = compile_and_charge(a, host)?;
    let found = pattern.captures_iter(args::text(a, 1)?).take(limit(a)?);
    let found: Vec<Value> = found.map(|captures| convert(&pattern, &captures)).collect();
    if found.is_empty() {
        Err(no_match())
    } else {
        Ok(Value::List(found))
    }
}

fn quote(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        if "\\.+*?()|[]{}^$".contains(c) {
            out.push('\\');
        }
        out.push(c);
    }
    out
}

fn replace(a: &[Value], host: &mut dyn Host, expand: bool) -> Result {
    let pattern = compile_and_charge(a, host)?;
    let (text, by) = (args::text(a, 1)?, args::text(a, 2)?);
    args::check_size(
        host,
        text.len()
            .saturating_add((text.len() + 1).saturating_mul(by.len())),
    )?;
    if expand {
        string(pattern.replace_all(text, by).into_owned())
    } else {
        string(pattern.replace_all(text, regex::NoExpand(by)).into_owned())
    }
}
