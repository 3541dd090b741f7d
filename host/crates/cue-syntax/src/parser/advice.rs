//! Hints for common syntax errors, mostly syntax borrowed from other languages.

use super::super::ast::Space;
use super::super::token::TokenKind as T;
use super::Parser;
use crate::LanguageVersion;

const SPLAT: &str = "to collect a field from all elements, write `[for x in xs {x.id}]`";
const CONDITIONAL: &str = "there is no operator ?: in CUE; write `[if x {1}, 2][0]`";
const QUOTE_LABEL: &str =
    "a label with characters other than letters, digits, _ and $ must be quoted";

impl Parser<'_> {
    /// A hint for the unexpected current token, if it matches a known mistake.
    pub(super) fn advice(&self) -> Option<&'static str> {
        let (before, rest) = self.text.split_at_checked(self.token.start as usize)?;
        let is_glued = before.ends_with(['"', '\'']);
        let before = before.trim_end();
        let word = before
            .rsplit(|c: char| !c.is_alphanumeric())
            .next()
            .unwrap_or("");
        let is_line_start = before.strip_suffix(word).is_some_and(|front| {
            front.is_empty() || front.trim_end_matches([' ', '\t']).ends_with('\n')
        });

        if is_line_start
            && matches!(self.token.kind, T::String | T::LeftBrace)
            && let Some(advice) = hcl_block(word)
        {
            return Some(advice);
        }
        if self.options.version >= LanguageVersion::V0_18 && follows_func(before) {
            return Some("pravo does not support the function literals of CUE 0.18");
        }

        // The first matching arm wins, so the more specific mistakes come first.
        Some(match (self.token.kind, word) {
            (T::Colon, _) if is_in_for(before) => {
                "build a list with `[for x in xs {x}]`, and a struct with `{for k, v in m {(k): \
                 v}}`"
            }
            (T::RightBracket, _) if before.ends_with("[*") => SPLAT,
            (T::Star, _) if before.ends_with('.') => SPLAT,
            (T::Option, _) if before.ends_with('?') || rest.starts_with("??") => {
                "write a default as `*1 | int`, and test whether a field exists with `a != _|_`"
            }
            (T::Option, _) if rest.starts_with("?:") => QUOTE_LABEL,
            (T::Option, _) if !rest.starts_with("?.") => CONDITIONAL,
            // `x?` is an expression of its own, so the parser may only fail after the `?`.
            _ if before.ends_with('?') => CONDITIONAL,
            (T::Colon, _) if follows_question_mark(before) => CONDITIONAL,
            (T::LeftBrace, _) if !before.ends_with('}') => {
                "write a block as a field with a struct, `name: {…}`, and combine a definition and \
                 fields with &, `#Name & {…}`"
            }
            (T::Semicolon, _) => {
                "CUE has no semicolons: end a declaration with a line break or a comma"
            }
            (T::Bind, _) => "write a field as `name: value`, and a default as `*1 | int`",
            (T::Colon, _) => QUOTE_LABEL,
            (T::String | T::Interpolation, _) if is_glued => {
                "escape a quotation mark inside a string with a backslash: \\' or \\\""
            }
            (T::Identifier, _) if matches!(&*self.token.text, "and" | "or") => {
                "the operators are && and ||"
            }
            (T::Identifier, _) if self.token.text == "#" || before.ends_with('#') => {
                "a comment starts with //"
            }
            (T::Slash, _) if rest.starts_with("/*") => "a comment starts with //, on every line",
            (T::Func, _) => "func is a reserved word",
            (_, "if" | "for") => {
                "write a conditional value as `[if x {1}, 2][0]`, and conditional fields as `{if x \
                 {a: 1}}`"
            }
            (_, "not") => "the operator is !",
            _ => return None,
        })
    }

    /// Reports a here-document, `<<EOT`, and stops: the lines that follow are not CUE.
    pub(super) fn refuse_heredoc(&mut self) {
        let start = self.token.start;
        let Some(rest) = self
            .text
            .get(start as usize..)
            .and_then(|rest| rest.strip_prefix("<<"))
        else {
            return;
        };
        let marker = rest.strip_prefix('-').unwrap_or(rest);
        let after = marker.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
        if marker.starts_with(|c: char| c.is_ascii_alphabetic()) && after.starts_with(['\r', '\n'])
        {
            let help = "enclose a multi-line string in \"\"\" and \"\"\", each followed by a line \
                        break; \\(name) interpolates a value";
            self.error_with_help(
                start,
                (self.text.len() - after.len()) as u32,
                "CUE has no here-documents",
                help,
            );
            self.give_up();
        }
    }

    /// Checks the end of the struct opened at `open`. At end of file, reports the brace most likely
    /// to be unclosed: the first one whose `}` was indented less than its opening line.
    pub(super) fn check_closing_brace(&mut self, open: u32) {
        if self.at(T::EndOfFile) {
            if self.errors.is_empty() {
                let open = self.suspect_brace.unwrap_or(open);
                self.error_with_help(
                    open,
                    open + 1,
                    "this '{' is never closed",
                    "add a '}' where the struct ends",
                );
            }
            self.give_up();
        } else if self.suspect_brace.is_none()
            && matches!(self.token.space, Space::Newline | Space::Section)
            && self.indentation(self.token.start) < self.indentation(open)
        {
            self.suspect_brace = Some(open);
        }
    }

    /// The number of leading spaces and tabs on the line that contains `offset`.
    fn indentation(&self, offset: u32) -> usize {
        let start = self
            .line_starts
            .get(self.line(offset) as usize - 1)
            .copied()
            .unwrap_or(0);
        self.text
            .get(start as usize..)
            .unwrap_or("")
            .bytes()
            .take_while(|byte| matches!(byte, b' ' | b'\t'))
            .count()
    }
}

/// Whether `before` ends inside a `for` clause.
fn is_in_for(before: &str) -> bool {
    let clause = before
        .bytes()
        .rev()
        .take(200)
        .position(|byte| matches!(byte, b'[' | b'{' | b'\n'));
    clause
        .and_then(|length| before.get(before.len() - length..))
        .is_some_and(|clause| clause.trim_start().starts_with("for "))
}

/// Whether the last line of `before` has a `?` that stands between spaces, as in `a ? b`.
fn follows_question_mark(before: &str) -> bool {
    let line = before.rsplit('\n').next().unwrap_or_default();
    line.contains(" ? ")
}

/// A hint with the equivalent of an HCL block type.
fn hcl_block(keyword: &str) -> Option<&'static str> {
    Some(match keyword {
        "resource" => {
            "this is HCL; in pravo, a resource is a field: `name: $provider.#Resource.type & {…}`"
        }
        "data" => {
            "this is HCL; in pravo, a data source is a field: `name: $provider.#Data.type & {…}`"
        }
        "provider" => {
            "this is HCL; in pravo, a provider is imported, and its instance is a field: `$name: \
             name.#Provider & {…}`"
        }
        "variable" => {
            "this is HCL; in pravo, a variable is a field with @tag: `name: string @tag(name)`"
        }
        "output" => {
            "this is HCL; in pravo, an output is a field in $publish: `$publish: name: value`"
        }
        "locals" => "this is HCL; in pravo, local values are plain fields: `name: value`",
        "module" => "this is HCL; in pravo, a module is a definition: `name: #Module & {…}`",
        _ => return None,
    })
}

/// Whether the last line of a text has the keyword `func` before a parenthesis.
fn follows_func(before: &str) -> bool {
    let line = before.rsplit('\n').next().unwrap_or_default();
    line.match_indices("func(")
        .filter_map(|(at, _)| line.get(..at))
        .any(|front| !front.ends_with(|c: char| c.is_alphanumeric() || "_#$.".contains(c)))
}
