//! `format` and `formatlist`.

use num_bigint::Sign;
use unicode_segmentation::UnicodeSegmentation;

use super::arguments::{Arguments, invalid};
use super::json;
use super::signature::{ANY, Extent, Function, Parameter, STRING, StaticType, function};
use crate::failure::{Failure, Result, fail};
use crate::limits::{Budget, UNIT_BYTES};
use crate::number::{Notation, Number};
use crate::types::{Type, convert};
use crate::value::{Data, Value};

const OPERAND: Parameter = ANY.nullable().known(Extent::Nothing);

pub(super) const FUNCTIONS: &[Function] = &[
    function("format", &[STRING], StaticType::String, format).rest(OPERAND),
    function(
        "formatlist",
        &[STRING],
        StaticType::List(&StaticType::String),
        format_list,
    )
    .rest(OPERAND),
];

/// `format(layout, operands…)`. If part of an operand is unknown, only the text before the first
/// `%` is known.
fn format(args: &Arguments<'_>) -> Result<Value> {
    let layout = args.text(0)?;
    let operands = args.rest(1);
    if operands.iter().any(Value::is_untyped) {
        Ok(Value::untyped())
    } else if operands.iter().all(Value::is_wholly_known) {
        render(layout, &operands.iter().collect::<Vec<_>>(), args.budget())
    } else {
        Ok(Value::starting_with(
            layout.split('%').next().unwrap_or_default(),
        ))
    }
}

/// `formatlist(layout, operands…)`. Formats one string for each index of the operands that are
/// sequences, and repeats the other operands in each string.
fn format_list(args: &Arguments<'_>) -> Result<Value> {
    let layout = args.text(0)?;
    let operands = args.rest(1);
    if operands.iter().any(Value::is_untyped) {
        return Ok(Value::untyped());
    }

    // All sequences must have the same length, which is the number of results.
    let mut lengths = (1..)
        .zip(operands)
        .filter(|(_, operand)| operand.has_known_length())
        .filter_map(|(index, operand)| Some((index, operand.as_sequence()?.len())));
    let rows = lengths.next().map_or(1, |(_, length)| length);
    if let Some((index, length)) = lengths.find(|(_, length)| *length != rows) {
        return Err(invalid(
            index,
            format!("it has {length} elements, but an earlier argument has {rows}"),
        ));
    }
    if operands
        .iter()
        .any(|operand| operand.ty().is_sequence() && !operand.has_known_length())
    {
        return Ok(Value::unknown(Type::list(Type::String)));
    }

    let mut texts = Vec::new();
    let mut size = 0;
    for row in 0..rows {
        let cells: Vec<&Value> = operands
            .iter()
            .map(|operand| {
                operand
                    .as_sequence()
                    .and_then(|elements| elements.get(row))
                    .unwrap_or(operand)
            })
            .collect();
        let is_known = cells.iter().all(|cell| cell.is_wholly_known());
        args.budget().spend(args.value(0)?.size() + cells.len())?;
        let text = if is_known {
            render(layout, &cells, args.budget())?
        } else {
            Value::unknown_not_null(Type::String)
        };
        size += text.size();
        args.budget().fit(size)?;
        texts.push(text);
    }
    Ok(Value::list(Type::String, texts))
}

/// Replaces each verb in `layout` with its formatted operand. The last operand must be used by some
/// verb.
fn render(layout: &str, operands: &[&Value], budget: &Budget) -> Result<Value> {
    let mut out = String::new();
    let mut rest = layout;
    let mut next = 0;
    let mut used = 0;
    while let Some((text, after)) = rest.split_once('%') {
        out.push_str(text);
        if let Some(after) = after.strip_prefix('%') {
            out.push('%');
            rest = after;
            continue;
        }
        rest = after;

        let verb =
            Verb::read(&mut rest).ok_or_else(|| invalid(0, "what follows a `%` is not a verb"))?;
        let index = verb.operand.unwrap_or(next);
        let operand = operands
            .get(index)
            .ok_or_else(|| Failure::new(format!("the format needs value number {}", index + 1)))?;

        // Check the size first, because a width or a precision can be arbitrarily large.
        let padding = verb.width.saturating_add(verb.precision.unwrap_or(0));
        budget.fit_text(out.len().saturating_add(padding))?;
        budget.spend(operand.size() + padding / UNIT_BYTES)?;
        out.push_str(&verb.apply(operand, budget).map_err(|failure| {
            failure
                .within(format!("%{}", verb.letter))
                .in_argument(index + 1)
        })?);
        next = index + 1;
        used = used.max(next);
    }

    if used < operands.len() {
        return Err(invalid(used + 1, "the format has no verb for it"));
    }
    Ok(Value::string(out + rest))
}

/// `%`, flags, width, `.precision`, `[operand]` and a letter.
struct Verb<'l> {
    flags: &'l str,
    width: usize,
    precision: Option<usize>,
    operand: Option<usize>,
    letter: char,
}

fn take_while<'l>(rest: &mut &'l str, wanted: fn(char) -> bool) -> &'l str {
    let (taken, after) = rest.split_at(rest.find(|c| !wanted(c)).unwrap_or(rest.len()));
    *rest = after;
    taken
}

/// Consumes the leading digits of `rest`. No digits count as 0, and an overflow gives `None`.
fn take_number(rest: &mut &str) -> Option<usize> {
    match take_while(rest, |c| c.is_ascii_digit()) {
        "" => Some(0),
        digits => digits.parse().ok(),
    }
}

impl<'l> Verb<'l> {
    /// Consumes a verb from `rest`, which starts after the `%`. Returns `None` if it is malformed.
    fn read(rest: &mut &'l str) -> Option<Self> {
        let flags = take_while(rest, |c| "0#-+ ".contains(c));
        let mut verb = Self {
            flags,
            width: take_number(rest)?,
            precision: None,
            operand: None,
            letter: '%',
        };
        if let Some(after) = rest.strip_prefix('.') {
            *rest = after;
            verb.precision = Some(take_number(rest)?);
        }
        if let Some(after) = rest.strip_prefix('[') {
            *rest = after;
            verb.operand = Some(take_number(rest)?.checked_sub(1)?);
            *rest = rest.strip_prefix(']')?;
        }
        verb.letter = rest.chars().next().filter(char::is_ascii_alphabetic)?;
        *rest = rest.get(1..)?;
        Some(verb)
    }

    fn has(&self, flag: char) -> bool {
        self.flags.contains(flag)
    }

    /// Converts `operand` to the type that the verb's letter needs, and formats it.
    fn apply(&self, operand: &Value, budget: &Budget) -> Result<String> {
        let ty = match self.letter {
            'v' => Type::Dynamic,
            't' => Type::Bool,
            's' | 'q' => Type::String,
            'b' | 'd' | 'o' | 'x' | 'X' | 'e' | 'E' | 'f' | 'g' | 'G' => Type::Number,
            _ => return fail("there is no such verb"),
        };
        let operand = convert(operand, &ty, budget)?;
        match (self.letter, operand.data()) {
            ('v', Data::String(text)) if !self.has('#') => Ok(self.pad(text)),
            ('v', Data::Number(number)) if !self.has('#') => {
                Ok(self.pad(&number.format(Notation::General, None)))
            }
            ('v', _) => Ok(self.pad(&json::encode(&operand, budget)?)),
            (_, Data::Bool(value)) => Ok(value.to_string()),
            (_, Data::String(text)) => {
                let text: String = text
                    .graphemes(true)
                    .take(
                        self.precision
                            .filter(|count| *count > 0)
                            .unwrap_or(usize::MAX),
                    )
                    .collect();
                Ok(self.pad(&if self.letter == 'q' {
                    json::encode(&Value::string(text), budget)?
                } else {
                    text
                }))
            }
            ('b' | 'd' | 'o' | 'x' | 'X', Data::Number(number)) => self.integer(number),
            (_, Data::Number(number)) => Ok(self.float(number)),
            _ => fail("the value is null"),
        }
    }

    /// Pads `text` to the verb's width, counted in graphemes.
    fn pad(&self, text: &str) -> String {
        let filler = if self.has('0') { "0" } else { " " };
        let length = text.graphemes(true).take(self.width).count();
        let padding = filler.repeat(self.width.saturating_sub(length));
        if self.has('-') {
            [text, &padding].concat()
        } else {
            padding + text
        }
    }

    /// Formats a number for `%b`, `%d`, `%o`, `%x` or `%X`. The precision is the least number of
    /// digits.
    fn integer(&self, number: &Number) -> Result<String> {
        let (sign, magnitude) = number
            .to_integer()
            .ok_or_else(|| Failure::new("the number is not whole"))?
            .into_parts();
        let (radix, prefix) = match self.letter {
            'b' => (2, "0b"),
            'o' => (8, "0"),
            'd' => (10, ""),
            _ => (16, "0x"),
        };
        if sign == Sign::NoSign && self.precision == Some(0) {
            return Ok(String::new());
        }
        let digits = magnitude.to_str_radix(radix);
        let digits = "0".repeat(self.precision.unwrap_or(0).saturating_sub(digits.len())) + &digits;
        Ok(self.pad_number(
            sign == Sign::Minus,
            if self.has('#') { prefix } else { "" },
            &digits,
            self.precision.is_none(),
        ))
    }

    /// Formats a number for `%e`, `%E`, `%f`, `%g` or `%G`.
    fn float(&self, number: &Number) -> String {
        let text = match self.letter {
            'f' => number.format(Notation::Fixed, self.precision.or(Some(6))),
            'e' | 'E' => number.format(Notation::Scientific, self.precision.or(Some(6))),
            _ => number.format(Notation::General, self.precision),
        };
        let sign = if text.starts_with('+') && !self.has('+') && !self.has(' ') {
            "+"
        } else {
            ""
        };
        self.pad_number(
            text.starts_with('-'),
            sign,
            text.trim_start_matches(['+', '-']),
            !number.is_infinite(),
        )
    }

    /// Joins the sign, `prefix` and `digits`, and pads them to the verb's width. With the flag `0`
    /// and `takes_zeros`, zeros go between the prefix and the digits.
    fn pad_number(
        &self,
        is_negative: bool,
        prefix: &str,
        digits: &str,
        takes_zeros: bool,
    ) -> String {
        let sign = if is_negative {
            Some('-')
        } else {
            ['+', ' '].into_iter().find(|flag| self.has(*flag))
        };
        let head: String = sign.into_iter().chain(prefix.chars()).collect();
        let missing = self.width.saturating_sub(head.len() + digits.len());
        let text = match (self.has('-'), self.has('0') && takes_zeros) {
            (true, _) => head + digits + &" ".repeat(missing),
            (false, true) => head + &"0".repeat(missing) + digits,
            (false, false) => " ".repeat(missing) + &head + digits,
        };
        if self.letter.is_ascii_uppercase() && digits != "Inf" {
            text.to_ascii_uppercase()
        } else {
            text
        }
    }
}
