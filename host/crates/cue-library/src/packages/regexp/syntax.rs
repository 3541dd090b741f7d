//! Reads a pattern in Go's syntax, and writes it in that of the `regex` crate.
//!
//! Only this module decides whether a pattern is valid. It writes nothing that the two read
//! differently, so whatever the crate then refuses is a limit of ours.

use regex_syntax::ast::ClassAsciiKind;

/// The limit on a repeat count, and on the product of nested counts.
const MAXIMUM_REPETITIONS: u32 = 1_000;
const NO_CHARACTER: &str = r"[^\x00-\x{10ffff}]";
const FLAGS: [char; 4] = ['i', 'm', 's', 'U'];

type Result<T> = std::result::Result<T, &'static str>;

#[derive(Default)]
pub(super) struct Translation {
    pub(super) pattern: String,
    /// The name of each group, if any. Unlike the crate, Go lets names repeat and start with a
    /// digit.
    pub(super) names: Vec<Option<String>>,
}

/// An open group, or the whole pattern.
#[derive(Clone, Copy, Default)]
struct GroupState {
    /// Which of [`FLAGS`] are set.
    flags: [bool; 4],
    /// The highest product of repeat counts in it.
    repetitions: u32,
}

#[derive(Default)]
struct Translator<'p> {
    rest: &'p str,
    out: Translation,
    level: GroupState,
    outer: Vec<GroupState>,
    /// The product of the repeat counts in what a repetition would apply to, if there is anything.
    operand: Option<u32>,
    written_names: std::collections::HashSet<&'p str>,
}

/// Validates a pattern in Go's syntax, and rewrites it for the `regex` crate.
pub(super) fn translate(pattern: &str) -> Result<Translation> {
    let mut translator = Translator {
        rest: pattern,
        ..Translator::default()
    };
    while !translator.rest.is_empty() {
        match translator.counts() {
            Some((least, most)) => translator.repeat(least, most)?,
            None => translator.token()?,
        }
    }
    if translator.outer.is_empty() {
        Ok(translator.out)
    } else {
        Err("unclosed group")
    }
}

/// Formats a range of code points for a class. Surrogates are left out, since no text has one.
fn range(low: u32, high: u32) -> String {
    let low = char::from_u32(low).unwrap_or('\u{e000}');
    let high = char::from_u32(high).unwrap_or('\u{d7ff}');
    if low > high {
        return NO_CHARACTER.to_owned();
    }
    format!("{}-{}", low.escape_unicode(), high.escape_unicode())
}

/// Takes a number without leading zeros off a text.
fn count(text: &str) -> Option<(u32, &str)> {
    let (digits, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
    (digits == "0" || digits.starts_with(|c| c != '0'))
        .then(|| (digits.parse().unwrap_or(u32::MAX), rest))
}

impl<'p> Translator<'p> {
    fn eat(&mut self, prefix: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(prefix) else {
            return false;
        };
        self.rest = rest;
        true
    }

    fn take(&mut self) -> Option<char> {
        let mut characters = self.rest.chars();
        let next = characters.next()?;
        self.rest = characters.as_str();
        Some(next)
    }

    /// Consumes the input through `end`, and returns the text before `end`.
    fn take_until(&mut self, end: &str) -> Option<&'p str> {
        let (before, rest) = self.rest.split_once(end)?;
        self.rest = rest;
        Some(before)
    }

    fn has_flag(&self, flag: char) -> bool {
        FLAGS
            .into_iter()
            .zip(self.level.flags)
            .any(|pair| pair == (flag, true))
    }

    /// Writes a repeatable item. If `flag` is set, the item is wrapped in a group that sets the
    /// flag.
    fn atom(&mut self, text: &str, flag: char) {
        if self.has_flag(flag) {
            self.out.pattern += &format!("(?{flag}:{text})");
        } else {
            self.out.pattern += text;
        }
        self.operand = Some(1);
    }

    fn literal(&mut self, code: u32) {
        let text = char::from_u32(code).map(|c| regex::escape(c.encode_utf8(&mut [0; 4])));
        self.atom(text.as_deref().unwrap_or(NO_CHARACTER), 'i');
    }

    /// Reads a repetition operator, and returns its minimum and maximum counts. Consumes nothing if
    /// there is no operator, as for a literal brace.
    fn counts(&mut self) -> Option<(u32, Option<u32>)> {
        let signs = [("*", (0, None)), ("+", (1, None)), ("?", (0, Some(1)))];
        if let Some((_, counts)) = signs.into_iter().find(|(sign, _)| self.eat(sign)) {
            return Some(counts);
        }
        let (least, rest) = count(self.rest.strip_prefix('{')?)?;
        let (most, rest) = match rest.strip_prefix(',') {
            Some(rest) => count(rest).map_or((None, rest), |(most, rest)| (Some(most), rest)),
            None => (Some(least), rest),
        };
        self.rest = rest.strip_prefix('}')?;
        Some((least, most))
    }

    /// Writes a repetition of the preceding item. A `?` that follows inverts the greediness, and so
    /// does the flag `U`.
    fn repeat(&mut self, least: u32, most: Option<u32>) -> Result<()> {
        let inner = self.operand.ok_or("there is nothing to repeat")?;
        let product = inner.saturating_mul(most.unwrap_or(least.max(1)));
        if product > MAXIMUM_REPETITIONS {
            return Err(
                "invalid repeat count: the limit is 1000, also for the product of nested counts",
            );
        }
        if most.is_some_and(|most| most < least) {
            return Err("invalid repeat count");
        }
        let lazy = if self.eat("?") == self.has_flag('U') {
            ""
        } else {
            "?"
        };
        if self.counts().is_some() {
            return Err("a repetition can only be repeated if it is in parentheses");
        }
        let most = most.map(|most| most.to_string()).unwrap_or_default();
        self.out.pattern += &format!("{{{least},{most}}}{lazy}");
        self.operand = Some(product.max(1));
        Ok(())
    }

    /// Translates the next item of the pattern, which is not a repetition operator.
    ///
    /// `self.operand` is the product of the repeat counts in the previous item, or `None` if
    /// nothing can be repeated. The group keeps the highest such product. Each of `specials` is
    /// Go's spelling, the crate's, and the one flag that is applied to it.
    fn token(&mut self) -> Result<()> {
        self.level.repetitions = self.level.repetitions.max(self.operand.unwrap_or(1));
        let specials = [
            (".", ".", 's'),
            ("^", "^", 'm'),
            ("$", "$", 'm'),
            (r"\A", r"\A", 'm'),
            (r"\z", r"\z", 'm'),
            (r"\b", r"(?-u:\b)", 'm'),
            (r"\B", r"(?-u:\B)", 'm'),
        ];
        if let Some((_, text, flag)) = specials.into_iter().find(|(sign, ..)| self.eat(sign)) {
            self.atom(text, flag);
        } else if self.eat("(") {
            self.group()?;
        } else if self.eat(")") {
            self.operand = Some(self.level.repetitions);
            self.level = self.outer.pop().ok_or("unopened group")?;
            self.out.pattern.push(')');
        } else if self.eat("|") {
            self.operand = None;
            self.out.pattern.push('|');
        } else if self.eat("[") {
            self.class()?;
        } else if self.eat(r"\Q") {
            let quoted = self
                .take_until(r"\E")
                .unwrap_or_else(|| std::mem::take(&mut self.rest));
            quoted.chars().for_each(|c| self.literal(c.into()));
        } else if let Some(class) = self.escaped_class()? {
            self.atom(&class, 'i');
        } else {
            let code = self.character()?;
            self.literal(code);
        }
        Ok(())
    }

    /// Translates what follows a `(`: the start of a group, or flags for the current group as in
    /// `(?i)`.
    ///
    /// Flags are never written at this point: `atom` applies them to each item. A name that the
    /// crate would refuse, because it repeats or starts with a digit, is left out of the pattern
    /// and kept only in `names`.
    fn group(&mut self) -> Result<()> {
        let enclosing = self.level;
        if self.eat("?P<") || self.eat("?<") {
            let is_name = |name: &&str| {
                !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            };
            let name = self
                .take_until(">")
                .filter(is_name)
                .ok_or("invalid name of a group")?;
            self.out.names.push(Some(name.to_owned()));
            self.out.pattern.push('(');
            if !name.starts_with(|c: char| c.is_ascii_digit()) && self.written_names.insert(name) {
                self.out.pattern.extend(["?P<", name, ">"]);
            }
        } else if !self.eat("?") {
            self.out.names.push(None);
            self.out.pattern.push('(');
        } else {
            self.set_flags(true);
            let is_complete = !self.eat("-") || self.set_flags(false);
            match self.take() {
                Some(')') if is_complete => return Ok(()),
                Some(':') if is_complete => self.out.pattern += "(?:",
                _ => return Err("unknown flag or kind of group"),
            }
        }
        self.outer.push(enclosing);
        self.level.repetitions = 1;
        self.operand = None;
        Ok(())
    }

    /// Reads flag letters and sets those flags to `value`. Returns whether there was any letter.
    fn set_flags(&mut self, value: bool) -> bool {
        let length = self.rest.len() - self.rest.trim_start_matches(FLAGS).len();
        let (letters, rest) = self.rest.split_at(length);
        self.rest = rest;
        for (flag, letter) in self.level.flags.iter_mut().zip(FLAGS) {
            if letters.contains(letter) {
                *flag = value;
            }
        }
        !letters.is_empty()
    }

    /// Translates a character class after its `[`.
    fn class(&mut self) -> Result<()> {
        let mut class = String::from(if self.eat("^") { "[^" } else { "[" });
        loop {
            class += &self.class_member()?;
            if self.eat("]") {
                self.atom(&(class + "]"), 'i');
                return Ok(());
            }
        }
    }

    /// Translates one member of a class: a named class, an escaped class, a character or a range.
    fn class_member(&mut self) -> Result<String> {
        if let Some((name, rest)) = self
            .rest
            .strip_prefix("[:")
            .and_then(|rest| rest.split_once(":]"))
        {
            ClassAsciiKind::from_name(name.strip_prefix('^').unwrap_or(name))
                .ok_or("unknown character class")?;
            self.rest = rest;
            return Ok(format!("[:{name}:]"));
        } else if let Some(class) = self.escaped_class()? {
            return Ok(class);
        }
        let low = self.character()?;
        let high = if !self.rest.starts_with("-]") && self.eat("-") {
            self.character()?
        } else {
            low
        };
        if low > high {
            return Err("invalid character class range");
        }
        Ok(range(low, high))
    }

    /// Reads a class such as `\d`, which has only ASCII, or `\pL`.
    fn escaped_class(&mut self) -> Result<Option<String>> {
        let escape = self
            .rest
            .strip_prefix('\\')
            .and_then(|rest| rest.split_at_checked(1));
        let Some((kind, rest)) = escape.filter(|(kind, _)| "dDsSwWpP".contains(kind)) else {
            return Ok(None);
        };
        self.rest = rest;
        let (members, is_negated) = match kind {
            "d" | "D" => ("0-9".to_owned(), false),
            "s" | "S" => (r"\t\n\f\r ".to_owned(), false),
            "w" | "W" => ("0-9A-Za-z_".to_owned(), false),
            _ => self.property().ok_or("unknown Unicode class")?,
        };
        let negation = if is_negated == "DSWP".contains(kind) {
            ""
        } else {
            "^"
        };
        Ok(Some(format!("[{negation}{members}]")))
    }

    /// Reads a general category or a script, and whether it is negated.
    fn property(&mut self) -> Option<(String, bool)> {
        let (is_negated, name) = if self.eat("{") {
            (self.eat("^"), self.take_until("}")?.to_owned())
        } else {
            (false, self.take()?.to_string())
        };
        let members = match name.as_str() {
            "Cs" => NO_CHARACTER.to_owned(),
            _ => ["gc", "sc"]
                .into_iter()
                .map(|property| format!(r"\p{{{property}={name}}}"))
                .find(|class| regex_syntax::parse(class).is_ok())?,
        };
        Some((members, is_negated))
    }

    /// Reads one character, which may be escaped, and returns its code point.
    fn character(&mut self) -> Result<u32> {
        match self.take().ok_or("unclosed character class")? {
            '\\' => self.escape().ok_or("invalid escape sequence"),
            other => Ok(other.into()),
        }
    }

    /// Reads what follows a backslash, and returns the code point that it stands for.
    fn escape(&mut self) -> Option<u32> {
        let octal = self
            .rest
            .chars()
            .take(3)
            .take_while(|c| c.is_digit(8))
            .count();
        if octal > 1 || self.rest.starts_with('0') {
            return self.digits(octal, 8);
        }
        match self.take()? {
            'x' if self.eat("{") => {
                let length = self.rest.find('}').filter(|length| *length > 0)?;
                self.digits(length, 16)
                    .filter(|code| *code <= char::MAX.into() && self.eat("}"))
            }
            'x' => self.digits(2, 16),
            sign if sign.is_ascii() && !sign.is_ascii_alphanumeric() => Some(sign.into()),
            letter => "\x07\x0c\n\r\t\x0b"
                .chars()
                .nth("afnrtv".find(letter)?)
                .map(u32::from),
        }
    }

    /// Reads exactly `length` digits in `base` as a number.
    fn digits(&mut self, length: usize, base: u32) -> Option<u32> {
        (0..length).try_fold(0_u32, |code, _| {
            code.checked_mul(base)?
                .checked_add(self.take()?.to_digit(base)?)
        })
    }
}
