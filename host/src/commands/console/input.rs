//! Finds the end of an expression that spans several lines.

use super::Languages;
use crate::context::CommandContext;

/// An entry ends at this size, even if brackets are still open.
const MAXIMUM_BYTES: usize = 16 << 20;

/// Tracks the brackets, quotes and operators that the previous lines have left open.
#[derive(Default)]
pub(super) struct OpenDelimiters {
    /// The closing brackets and quotes that are still expected, innermost last.
    due: Vec<String>,
    after_operator: bool,
}

impl OpenDelimiters {
    /// Whether the input continues on another line.
    pub(super) fn is_unfinished(text: &str) -> bool {
        let mut nesting = Self::default();
        text.split('\n')
            .fold(false, |_, line| nesting.continues_after(line))
    }

    /// Scans the next line of an entry. Returns whether the entry continues after this line.
    fn continues_after(&mut self, line: &str) -> bool {
        self.after_operator = false;
        let mut rest = line;
        while !rest.is_empty() {
            rest = if self.open_quote().is_some() {
                self.step_in_text(rest)
            } else {
                self.step_in_code(rest)
            };
        }
        // An unclosed single-line string is an error, which the parser reports.
        let is_broken = self
            .open_quote()
            .is_some_and(|quote| quote.trim_end_matches('#').len() == 1);
        !is_broken && (self.after_operator || !self.due.is_empty())
    }

    /// The closing quote of the string that the scan is in, with any `#` after it.
    fn open_quote(&self) -> Option<&str> {
        self.due
            .last()
            .map(String::as_str)
            .filter(|due| due.starts_with(['"', '\'']))
    }

    /// Consumes the closing quote, an escape or one character of a string, and returns the
    /// remaining text. An interpolation opens a parenthesis.
    fn step_in_text<'t>(&mut self, text: &'t str) -> &'t str {
        let quote = self.open_quote().unwrap_or_default();
        if let Some(rest) = text.strip_prefix(quote) {
            self.due.pop();
            return rest;
        }
        let escaped = text
            .strip_prefix('\\')
            .and_then(|rest| rest.strip_prefix(quote.trim_start_matches(['"', '\''])));
        if escaped.is_some_and(|rest| rest.starts_with('(')) {
            self.due.push(")".to_owned());
        }
        skip_character(escaped.unwrap_or(text))
    }

    /// Consumes a comment, a bracket, an opening quote or one character outside of strings, and
    /// returns the remaining text.
    ///
    /// `due` gets the text that closes each opening, followed by the `#` signs that came before it,
    /// as CUE's raw strings require. Triple quotes have to be tried before single ones. A closing
    /// bracket is not matched with its opening, because the parser reports that mistake.
    fn step_in_code<'t>(&mut self, text: &'t str) -> &'t str {
        let text = text.trim_start();
        if text.is_empty() || text.starts_with("//") {
            return "";
        }
        self.after_operator = text.starts_with(['&', '|', '+', '-', '*', '/', '=', '<', '>']);

        let (hashes, text) = text.split_at(text.find(|c| c != '#').unwrap_or(text.len()));
        let pairs = [
            ("\"\"\"", "\"\"\""),
            ("'''", "'''"),
            ("\"", "\""),
            ("'", "'"),
            ("(", ")"),
            ("[", "]"),
            ("{", "}"),
        ];
        if let Some((rest, close)) = pairs
            .into_iter()
            .find_map(|(open, close)| Some((text.strip_prefix(open)?, close)))
        {
            self.due.push(format!("{close}{hashes}"));
            return rest;
        }

        if text.starts_with([')', ']', '}']) {
            self.due.pop();
        }
        skip_character(text)
    }
}

fn skip_character(text: &str) -> &str {
    text.strip_prefix(|_| true).unwrap_or_default()
}

/// Reads the next entry from a pipe. Returns `None` at the end of the input.
pub(super) async fn read_piped(context: &CommandContext, languages: Languages) -> Option<String> {
    let mut entry = String::new();
    let mut nesting = OpenDelimiters::default();
    while let Some(line) = context.terminal.ask("", &context.interrupt).await {
        entry.push_str(&line);
        if !nesting.continues_after(&line)
            || languages.is_whole_hcl(&entry)
            || entry.len() > MAXIMUM_BYTES
        {
            break;
        }
    }
    (!entry.is_empty()).then_some(entry)
}

#[cfg(test)]
mod tests {
    use super::OpenDelimiters;

    #[test]
    fn brackets_count_outside_of_texts_and_comments() {
        for text in [
            "[1,",
            "{a: \"}\"",
            "1 + // more",
            "\"\"\"\na \" b",
            "f(\"\\(g(\")\"))\"",
        ] {
            assert!(OpenDelimiters::is_unfinished(text), "{text}");
        }
        for text in [
            "",
            "[1,\n2]",
            "\"(\" // [",
            "#\"\\(\"#",
            "[\"open",
            "1)",
            "\"\"\"\n{\n\"\"\"",
            "#A",
            "\"\\\"{\"",
            "1 +\n",
        ] {
            assert!(!OpenDelimiters::is_unfinished(text), "{text}");
        }
    }
}
