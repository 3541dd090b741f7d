//! Replaces outdated spellings: labels without quotes, `"${x}"` as the whole value of an attribute,
//! and the types of Terraform 0.11.

use std::ops::Range;

use pravo_diag::Span;

use super::tokens::{Kind, Token, Tokens};
use crate::go_quoted;
use crate::limits::with_stack;
use crate::syntax::{Attribute, Block, Body, ExpressionKind, Label};

/// Where a body is, which decides whether its attribute `type` is a type constraint.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Place {
    File,
    Variable,
    Other,
}

impl Place {
    pub(super) fn inside(self, block: &Block) -> Self {
        if self == Self::File && &*block.kind.text == "variable" {
            Self::Variable
        } else {
            Self::Other
        }
    }

    pub(super) fn has_type_in(self, attribute: &Attribute) -> bool {
        self == Self::Variable && &*attribute.name.text == "type"
    }
}

pub(super) fn apply<'t>(file: &Body, tokens: &Tokens<'t>) -> Vec<Token<'t>> {
    let mut rewriter = Rewriter {
        tokens,
        edits: Vec::new(),
    };
    rewriter.body(file, Place::File);
    rewriter.finish()
}

struct Rewriter<'a, 't> {
    tokens: &'a Tokens<'t>,
    /// Ranges of tokens that do not overlap, and their replacements.
    edits: Vec<(Range<usize>, Vec<Token<'t>>)>,
}

impl<'t> Rewriter<'_, 't> {
    fn body(&mut self, body: &Body, place: Place) {
        let content = body.content(|_| None).unwrap_or_default();
        for attribute in &content.attributes {
            self.attribute(attribute, place);
        }
        for block in &content.blocks {
            self.labels(&block.labels);
            with_stack(|| self.body(&block.body, place.inside(block)));
        }
    }

    fn attribute(&mut self, attribute: &Attribute, place: Place) {
        let range = self.range(attribute.value.span);
        let value = self.tokens.all.get(range.clone()).unwrap_or_default();
        let replacement = match attribute.value.kind {
            _ if place.has_type_in(attribute) => current_type(value),
            ExpressionKind::Interpolation(_) => unwrapped(value)
                .filter(|bare| can_stand_alone(bare, self.tokens.all.get(range.end))),
            _ => None,
        };
        self.edits.extend(replacement.map(|tokens| (range, tokens)));
    }

    /// As in Terraform, this drops the comments between the kind of a block and its last label.
    fn labels(&mut self, labels: &[Label]) {
        let (Some(first), Some(last)) = (labels.first(), labels.last()) else {
            return;
        };
        let mut range = self.range(first.span.to(last.span));
        let earlier = self.tokens.all.get(..range.start).unwrap_or_default();
        range.start -= earlier
            .iter()
            .rev()
            .take_while(|token| token.kind == Kind::Comment)
            .count();
        let quoted = labels.iter().flat_map(|label| {
            [
                Token::new(Kind::OpenQuote, "\""),
                Token::new(Kind::Text, escaped(&label.text)),
                Token::new(Kind::CloseQuote, "\""),
            ]
        });
        self.edits.push((range, quoted.collect()));
    }

    fn range(&self, span: Span) -> Range<usize> {
        self.tokens.index_at(span.start)..self.tokens.index_at(span.end)
    }

    fn finish(mut self) -> Vec<Token<'t>> {
        self.edits.sort_by_key(|(range, _)| range.start);
        let original = &self.tokens.all;
        let (mut result, mut done) = (Vec::with_capacity(original.len()), 0);
        for (range, replacement) in self.edits {
            result.extend_from_slice(original.get(done..range.start).unwrap_or_default());
            result.extend(replacement);
            done = range.end;
        }
        result.extend_from_slice(original.get(done..).unwrap_or_default());
        result
    }
}

/// The spelling of a label between quotes.
fn escaped(label: &str) -> String {
    let mut text = String::new();
    for c in label.chars() {
        match c {
            '"' | '\\' | '\n' | '\r' | '\t' => text.extend(c.escape_default()),
            ' '..='~' => text.push(c),
            // Go would use escapes that HCL lacks.
            _ if c.is_ascii() => text.push_str(&format!("\\u{:04x}", u32::from(c))),
            _ => text.push_str(go_quoted(&c.to_string()).trim_matches('"')),
        }
    }
    text.replace("${", "$${").replace("%{", "%%{")
}

/// The type of the elements that the outdated spelling of a collection type stands for.
pub(super) fn implied_element(name: &str, is_quoted: bool) -> Option<&'static str> {
    match (name, is_quoted) {
        ("list" | "map", true) => Some("string"),
        ("list" | "map" | "set", false) => Some("any"),
        _ => None,
    }
}

/// The current spelling of a type, if it has an outdated one.
fn current_type<'t>(value: &[Token<'t>]) -> Option<Vec<Token<'t>>> {
    let (name, is_quoted) = match value {
        [name] => (name, false),
        [quote, name, _] if quote.kind == Kind::OpenQuote => (name, true),
        _ => return None,
    };
    let name = Token::new(Kind::Name, name.text.clone());
    if is_quoted && name.text == "string" {
        return Some(vec![name]);
    }
    let element = Token::new(Kind::Name, implied_element(&name.text, is_quoted)?);
    Some([vec![name], in_parentheses(&[element])].concat())
}

/// The expression in a quoted template that is one interpolation.
fn unwrapped<'t>(template: &[Token<'t>]) -> Option<Vec<Token<'t>>> {
    let [_quote, _opening, inner @ .., _closing, _] = template else {
        return None;
    };
    if has_heredoc_with_sequence(inner) {
        return None;
    }
    let is_line_break = |token: &Token| token.kind == Kind::LineBreak;
    let start = inner.iter().position(|token| !is_line_break(token))?;
    let end = inner.iter().rposition(|token| !is_line_break(token))?;
    let inner = inner.get(start..=end)?;
    let looks_enclosed = matches!(inner, [first, .., last]
        if first.kind == Kind::OpenParenthesis && last.kind == Kind::CloseParenthesis);
    Some(if inner.iter().any(is_line_break) && !looks_enclosed {
        in_parentheses(inner)
    } else {
        inner.to_vec()
    })
}

/// Terraform takes a sequence outside of all quotes for a second part of the template.
fn has_heredoc_with_sequence(tokens: &[Token]) -> bool {
    let mut quotes = 0_isize;
    tokens.iter().any(|token| {
        quotes += isize::from(token.kind == Kind::OpenQuote);
        quotes -= isize::from(token.kind == Kind::CloseQuote);
        quotes == 0 && token.kind == Kind::OpenSequence
    })
}

/// Whether an expression can be the value of an attribute, with `next` after it. A line that ends
/// outside of all brackets would end the attribute, and a heredoc needs a line break after it.
fn can_stand_alone(value: &[Token], next: Option<&Token>) -> bool {
    let Some((last, others)) = value.split_last() else {
        return false;
    };
    let mut depth = 0;
    let stays_on_its_line = others.iter().all(|token| {
        depth += token.kind.nesting();
        depth > 0 || !token.ends_line()
    });
    let followers = value.iter().skip(1).map(Some).chain([next]);
    let heredocs_end = value.iter().zip(followers).all(|(token, follower)| {
        token.kind != Kind::CloseHeredoc || follower.is_some_and(|it| it.kind == Kind::LineBreak)
    });
    stays_on_its_line && heredocs_end && (!last.ends_line() || next.is_some_and(Token::ends_line))
}

fn in_parentheses<'t>(tokens: &[Token<'t>]) -> Vec<Token<'t>> {
    let opening = [Token::new(Kind::OpenParenthesis, "(")];
    let closing = [Token::new(Kind::CloseParenthesis, ")")];
    [&opening, tokens, &closing].concat()
}
