//! Splits YAML into tokens, among which indentation and keys are explicit.

use percent_encoding::percent_decode_str;

use super::cursor::{Cursor, is_blank};
use crate::failure::{Result, fail};
use crate::limits::Budget;

/// The most characters between the start of a key without `?` and its colon.
const LONGEST_KEY: usize = 1024;

#[derive(PartialEq)]
pub(super) enum Token<'t> {
    /// One of `[]{},-?:`. Every key has a `?` before it.
    Sign(char),
    /// The start of an indented collection.
    Sequence,
    Mapping,
    /// The end of one.
    Outdent,
    Scalar {
        text: String,
        style: ScalarStyle,
    },
    Anchor(&'t str),
    Alias(&'t str),
    /// A handle such as `!!`, and the rest.
    Tag(&'t str, String),
    /// A handle, and what it stands for.
    TagDirective(&'t str, String),
    VersionDirective,
    DocumentStart,
    DocumentEnd,
    End,
}

#[derive(PartialEq)]
pub(super) enum ScalarStyle {
    Plain,
    Quoted,
    Block,
}

/// A node that is a key if a colon follows in its line.
struct KeyCandidate<'t> {
    start: Cursor<'t>,
    index: usize,
    /// It is not indented further than its block, so it cannot be a value.
    must_be_key: bool,
}

struct Lexer<'t> {
    cursor: Cursor<'t>,
    tokens: Vec<(Token<'t>, usize)>,
    /// The columns of the open blocks.
    blocks: Vec<usize>,
    /// For each open bracket, the candidate outside it.
    brackets: Vec<Option<KeyCandidate<'t>>>,
    candidate: Option<KeyCandidate<'t>>,
    /// Whether a key or an element can start here.
    is_at_entry: bool,
}

/// The tokens with their lines.
pub(super) fn tokens<'t>(text: &'t str, budget: &Budget) -> Result<Vec<(Token<'t>, usize)>> {
    if text.contains(|c: char| {
        c.is_control() && !"\t\n\r\u{85}".contains(c) || matches!(c, '\u{fffe}' | '\u{ffff}')
    }) {
        return fail("it has a control character");
    }
    let mut lexer = Lexer {
        cursor: Cursor {
            rest: text,
            line: 1,
            column: 0,
        },
        tokens: Vec::new(),
        blocks: Vec::new(),
        brackets: Vec::new(),
        candidate: None,
        is_at_entry: true,
    };
    while !matches!(lexer.tokens.last(), Some((Token::End, _))) {
        budget.spend(2)?;
        budget.fit(lexer.tokens.len() / 4)?;
        budget.fit_depth(lexer.blocks.len() + lexer.brackets.len())?;
        lexer.skip_space();
        let line = lexer.cursor.line;
        let token = lexer
            .token()
            .map_err(|failure| failure.within(format_args!("line {line}")))?;
        lexer.tokens.push((token, line));
    }
    Ok(lexer.tokens)
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
}

impl<'t> Lexer<'t> {
    fn in_flow(&self) -> bool {
        !self.brackets.is_empty()
    }

    /// The first column that is inside the innermost open block.
    fn margin(&self) -> usize {
        self.blocks.last().map_or(0, |column| column + 1)
    }

    fn skip_space(&mut self) {
        loop {
            let allows_tabs = self.in_flow() || !self.is_at_entry;
            self.cursor
                .take_while(|c| c == ' ' || c == '\t' && allows_tabs);
            self.cursor.skip_comment();
            if self.cursor.line_break().is_none() {
                return;
            }
            self.is_at_entry |= !self.in_flow();
        }
    }

    /// Closes the blocks in this column and beyond.
    fn close_blocks(&mut self, column: usize) {
        while !self.in_flow() && self.blocks.pop_if(|open| *open >= column).is_some() {
            self.tokens.push((Token::Outdent, self.cursor.line));
        }
    }

    /// Opens a block before the token at `index`, unless an entry at `start` continues one.
    fn open_block(&mut self, kind: Token<'t>, start: Cursor<'t>, index: usize) {
        if !self.in_flow() && start.column >= self.margin() {
            self.blocks.push(start.column);
            self.tokens.insert(index, (kind, start.line));
        }
    }

    /// Forgets the node that might have been a key. Fails if it had to be one.
    fn drop_candidate(&mut self) -> Result<()> {
        match self.candidate.take() {
            Some(key) if key.must_be_key => {
                fail(format!("the key in line {} lacks its `:`", key.start.line))
            }
            _ => Ok(()),
        }
    }

    /// Reads the next token. The implied tokens that precede it go directly into `self.tokens`.
    ///
    /// `is_at_entry` says whether a key or an element may start next, and the candidate is the node
    /// that becomes a key if a colon follows on its line. "Flow" means inside brackets, where
    /// indentation does not count. A closing bracket restores the candidate from before the opening
    /// one.
    fn token(&mut self) -> Result<Token<'t>> {
        let start = self.cursor;
        let is_outside = start.is_at_marker() || start.column == 0 && start.rest.starts_with('%');
        if is_outside {
            return self.boundary();
        }
        let Some(first) = start.peek() else {
            return self.boundary();
        };
        self.close_blocks(start.column + 1);
        match first {
            '-' if start.is_gap_at(1) => self.entry(first)?,
            '?' | ':' if self.in_flow() || start.is_gap_at(1) => self.entry(first)?,
            ',' => {
                self.drop_candidate()?;
                self.is_at_entry = true;
            }
            ']' | '}' => {
                self.drop_candidate()?;
                self.candidate = self.brackets.pop().flatten();
                self.is_at_entry = false;
            }
            '|' | '>' if !self.in_flow() => {
                self.drop_candidate()?;
                self.is_at_entry = true;
                return Ok(Token::Scalar {
                    text: self.cursor.block(self.margin())?,
                    style: ScalarStyle::Block,
                });
            }
            '|' | '>' | '%' | '@' | '`' | '\t' => {
                return fail(format!("nothing can start with {first:?}"));
            }
            _ => return self.node(first),
        }
        self.cursor.take(1);
        Ok(Token::Sign(first))
    }

    /// Inserts the tokens that a `-`, `?` or `:` implies: the start of a new block, and the `?`
    /// before a key that only its colon reveals.
    ///
    /// Both tokens are inserted at the key's index, so the start of the mapping, which is inserted
    /// second, ends up before the `?`.
    fn entry(&mut self, sign: char) -> Result<()> {
        let here = self.cursor;
        let is_key = |key: &mut KeyCandidate<'_>| {
            sign == ':'
                && key.start.line == here.line
                && here.column <= key.start.column + LONGEST_KEY
        };
        if let Some(key) = self.candidate.take_if(is_key) {
            self.tokens.insert(key.index, (Token::Sign('?'), here.line));
            self.open_block(Token::Mapping, key.start, key.index);
            self.is_at_entry = false;
            return Ok(());
        }
        self.drop_candidate()?;
        if !self.in_flow() && !self.is_at_entry {
            return fail(format!("`{sign}` is not allowed here"));
        }
        let kind = if sign == '-' {
            Token::Sequence
        } else {
            Token::Mapping
        };
        self.open_block(kind, here, self.tokens.len());
        self.is_at_entry = !self.in_flow();
        Ok(())
    }

    /// Reads a token that starts a node, and notes the node as a possible key if an entry can start
    /// here.
    fn node(&mut self, first: char) -> Result<Token<'t>> {
        if std::mem::take(&mut self.is_at_entry) {
            self.drop_candidate()?;
            self.candidate = Some(KeyCandidate {
                start: self.cursor,
                index: self.tokens.len(),
                must_be_key: !self.in_flow() && self.cursor.column < self.margin(),
            });
        }
        Ok(match first {
            '[' | '{' => {
                self.cursor.take(1);
                self.brackets.push(self.candidate.take());
                self.is_at_entry = true;
                Token::Sign(first)
            }
            '&' => Token::Anchor(self.name()?),
            '*' => Token::Alias(self.name()?),
            '!' => self.tag()?,
            '"' | '\'' => Token::Scalar {
                text: self.cursor.quoted()?,
                style: ScalarStyle::Quoted,
            },
            _ => {
                let (text, ends_line) = self.cursor.plain(self.margin(), self.in_flow())?;
                self.is_at_entry = ends_line;
                Token::Scalar {
                    text,
                    style: ScalarStyle::Plain,
                }
            }
        })
    }

    fn name(&mut self) -> Result<&'t str> {
        self.cursor.take(1);
        let name = self.cursor.take_while(is_in_name);
        if name.is_empty()
            || !(self.cursor.is_gap_at(0)
                || self.cursor.rest.starts_with(['?', ':', ',', ']', '}']))
        {
            return fail("the name of an anchor can have only letters, digits, `_` and `-`");
        }
        Ok(name)
    }

    /// `!`, `!!` or `!name!`.
    fn handle(&mut self) -> &'t str {
        let mut ahead = self.cursor;
        let length = ahead.take(1).len() + ahead.take_while(is_in_name).len();
        self.cursor
            .take(if ahead.eat('!') { length + 1 } else { 1 })
    }

    fn uri(&mut self) -> String {
        let written = self
            .cursor
            .take_while(|c| is_in_name(c) || ";/?:@&=+$,.!~*'()[]%".contains(c));
        percent_decode_str(written).decode_utf8_lossy().into_owned()
    }

    fn tag(&mut self) -> Result<Token<'t>> {
        let handle = self.handle();
        let is_verbatim = handle == "!" && self.cursor.eat('<');
        let rest = self.uri();
        if is_verbatim != self.cursor.eat('>') || !self.cursor.is_gap_at(0) {
            return fail("a tag is malformed");
        }
        Ok(Token::Tag(if is_verbatim { "" } else { handle }, rest))
    }

    /// Reads a token that stands outside the documents: a marker, a directive or the end of the
    /// text.
    fn boundary(&mut self) -> Result<Token<'t>> {
        self.close_blocks(0);
        self.drop_candidate()?;
        self.is_at_entry = false;
        if !self.cursor.eat('%') {
            return Ok(match self.cursor.take(3) {
                "---" => Token::DocumentStart,
                "..." => Token::DocumentEnd,
                _ => Token::End,
            });
        }
        let name = self.cursor.take_while(|c| c.is_ascii_graphic());
        self.cursor.take_while(is_blank);
        let directive = match name {
            "YAML" if self.cursor.take(3) == "1.1" => Token::VersionDirective,
            "TAG" if self.cursor.rest.starts_with('!') => {
                let handle = self.handle();
                let gap = self.cursor.take_while(is_blank);
                let prefix = self.uri();
                if gap.is_empty() || prefix.is_empty() || !self.cursor.is_gap_at(0) {
                    return fail("`%TAG` needs a handle and a prefix");
                }
                Token::TagDirective(handle, prefix)
            }
            _ => return fail("the only directives are `%YAML 1.1` and `%TAG`"),
        };
        self.cursor.finish_line().map(|()| directive)
    }
}
