//! Parses templates: quoted strings, heredocs and whole files.
//!
//! A template is first read as a flat list of pieces. Then `~` and `<<-` take spaces away, and last
//! the directives are nested.

use pravo_diag::Span;

use super::expression::Iteration;
use super::parser::{Parsed, Parser, leading_identifier, syntax_error};
use super::{Conditional, Expression, ExpressionKind};
use crate::limits::with_stack;
use crate::value::Value;

/// What ends a template.
#[derive(Clone, Copy, PartialEq)]
enum TemplateEnd<'t> {
    Quote,
    Marker(&'t str),
    Text,
}

enum TemplatePiece {
    /// Outside quotes, this is at most one line, which is how far `~` reaches.
    Text(String),
    Interpolation(Expression),
    If(Expression),
    Else,
    EndIf,
    For(Iteration),
    EndFor,
}

type Pieces = Vec<(TemplatePiece, Span)>;

impl Parser<'_> {
    pub(crate) fn whole_template(&mut self) -> Parsed<Expression> {
        let kind = assemble(self.pieces(0, TemplateEnd::Text)?)?;
        Ok(self.finish(0, kind))
    }

    /// What follows the opening quote.
    pub(super) fn quoted(&mut self, start: usize) -> Parsed<ExpressionKind> {
        assemble(self.pieces(start, TemplateEnd::Quote)?)
    }

    /// What follows `<<`.
    pub(super) fn heredoc(&mut self, start: usize) -> Parsed<ExpressionKind> {
        let is_indented = self.rest().starts_with('-');
        self.advance(if is_indented { 1 } else { 0 });
        let marker = leading_identifier(self.rest());
        self.advance(marker.len());
        let line_break = match self.line_break() {
            Some(length) if !marker.is_empty() => length,
            _ => return Err(self.expected("a name and a line break after `<<`")),
        };
        self.advance(line_break);
        let mut pieces = self.pieces(start, TemplateEnd::Marker(marker))?;
        if is_indented {
            unindent(&mut pieces);
        }
        assemble(pieces)
    }

    /// Reads a template that starts at the offset `opening` as a flat list, and consumes its `end`.
    ///
    /// `strips` means that the last sequence ended with `~`, which trims the start of the next
    /// text. `depth` counts the open directives, so that they count towards the nesting limit
    /// although the list is flat.
    fn pieces(&mut self, opening: usize, end: TemplateEnd<'_>) -> Parsed<Pieces> {
        let opening = self.span_from(opening);
        let mut pieces = Pieces::new();
        let mut strips = false;
        let mut starts_line = true;
        let mut depth = 0_usize;
        while !self.take_end(end, starts_line, opening)? {
            let start = self.at;
            let piece = if starts_sequence(self.rest()) {
                if let (Some("~"), Some((TemplatePiece::Text(text), _))) =
                    (self.rest().get(2..3), pieces.last_mut())
                {
                    text.truncate(text.trim_end().len());
                }
                let (piece, ends_with_tilde) =
                    self.deeper_by(depth, |parser| parser.with_lines(false, Self::sequence))?;
                strips = ends_with_tilde;
                starts_line = false;
                piece
            } else {
                let text = self.text(end)?;
                starts_line = text.ends_with('\n');
                TemplatePiece::Text(if std::mem::take(&mut strips) {
                    text.trim_start().to_owned()
                } else {
                    text
                })
            };
            match piece {
                TemplatePiece::If(_) | TemplatePiece::For(_) => depth += 1,
                TemplatePiece::EndIf | TemplatePiece::EndFor => depth = depth.saturating_sub(1),
                _ => {}
            }
            pieces.push((piece, self.span_from(start)));
        }
        Ok(pieces)
    }

    /// Consumes the end of the template if it comes next, and returns whether it did. Fails if the
    /// template that starts at `opening` can no longer be closed.
    fn take_end(&mut self, end: TemplateEnd<'_>, starts_line: bool, opening: Span) -> Parsed<bool> {
        let rest = self.rest();
        let length = match end {
            TemplateEnd::Text => rest.is_empty().then_some(0),
            TemplateEnd::Quote if rest.is_empty() || rest.starts_with(['\r', '\n']) => {
                return Err(
                    syntax_error(opening, "this string is not closed on its line")
                        .with_help("write `\\n`, or use a heredoc"),
                );
            }
            TemplateEnd::Quote => rest.starts_with('"').then_some(1),
            TemplateEnd::Marker(marker) if rest.is_empty() => {
                return Err(syntax_error(opening, "this heredoc is not closed")
                    .with_help(format!("it ends at a whole line with only `{marker}`")));
            }
            TemplateEnd::Marker(marker) if starts_line => {
                let is_blank = |c: char| c != '\n' && c.is_whitespace();
                let after = rest
                    .trim_start_matches(is_blank)
                    .strip_prefix(marker)
                    .map(|after| after.trim_start_matches(is_blank));
                after
                    .filter(|after| after.starts_with('\n'))
                    .map(|after| rest.len() - after.len())
            }
            TemplateEnd::Marker(_) => None,
        };
        if let Some(length) = length {
            self.advance(length);
        }
        Ok(length.is_some())
    }

    /// Reads up to the next sequence, or to the end of the line or the string.
    fn text(&mut self, end: TemplateEnd<'_>) -> Parsed<String> {
        let mut text = String::new();
        while let Some(c) = self.rest().chars().next() {
            match c {
                '"' | '\r' | '\n' if end == TemplateEnd::Quote => break,
                '\\' if end == TemplateEnd::Quote => text.push(self.escape()?),
                '$' | '%' if starts_sequence(self.rest()) => break,
                '$' | '%' if self.rest().starts_with("$${") || self.rest().starts_with("%%{") => {
                    text.extend([c, '{']);
                    self.advance(3);
                }
                _ => {
                    text.push(c);
                    self.advance(c.len_utf8());
                    if c == '\n' {
                        break;
                    }
                }
            }
        }
        Ok(text)
    }

    /// Decodes the escape at the present backslash.
    fn escape(&mut self) -> Parsed<char> {
        let rest = self.rest();
        let code = |length: usize| {
            let digits = rest
                .get(2..length)
                .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
            Some((
                char::from_u32(u32::from_str_radix(digits, 16).ok()?)?,
                length,
            ))
        };
        let escape = match rest.as_bytes().get(1) {
            Some(b'n') => Some(('\n', 2)),
            Some(b'r') => Some(('\r', 2)),
            Some(b't') => Some(('\t', 2)),
            Some(byte @ (b'"' | b'\\')) => Some((char::from(*byte), 2)),
            Some(b'u') => code(6),
            Some(b'U') => code(10),
            _ => None,
        };
        let help = r#"the escapes are \n, \r, \t, \", \\, \uNNNN and \UNNNNNNNN"#;
        let (c, length) = escape.ok_or_else(|| {
            syntax_error(self.here(), "this is not a valid escape").with_help(help)
        })?;
        self.advance(length);
        Ok(c)
    }

    /// Reads `${…}` or `%{…}`, and says whether it ends with `~`.
    fn sequence(&mut self) -> Parsed<(TemplatePiece, bool)> {
        let is_interpolation = self.rest().starts_with('$');
        self.advance(2);
        self.advance(self.rest().starts_with('~').into());
        let piece = if is_interpolation {
            TemplatePiece::Interpolation(self.expression()?)
        } else {
            self.directive()?
        };
        let strips = self.take("~}");
        if !strips {
            self.require("}")?;
        }
        Ok((piece, strips))
    }

    fn directive(&mut self) -> Parsed<TemplatePiece> {
        let start = self.start();
        Ok(match &*self.identifier("`if` or `for`")? {
            "if" => TemplatePiece::If(self.expression()?),
            "else" => TemplatePiece::Else,
            "endif" => TemplatePiece::EndIf,
            "for" => TemplatePiece::For(self.iteration()?),
            "endfor" => TemplatePiece::EndFor,
            _ => {
                return Err(syntax_error(
                    self.span_from(start),
                    "expected `if`, `else`, `endif`, `for` or `endfor`",
                ));
            }
        })
    }
}

fn starts_sequence(text: &str) -> bool {
    text.starts_with("${") || text.starts_with("%{")
}

/// Removes the indentation that all lines of a `<<-` heredoc share, ignoring blank lines. A line
/// that `~` has joined to the previous one does not count.
///
/// A line that starts with `${` or `%{` has no indentation, so then nothing is removed.
fn unindent(pieces: &mut Pieces) {
    let mut lines = Vec::new();
    let mut least = usize::MAX;
    let mut starts_line = true;
    for (piece, _) in pieces {
        let TemplatePiece::Text(text) = piece else {
            if starts_line {
                least = 0;
            }
            starts_line = false;
            continue;
        };
        let ends_line = text.ends_with('\n');
        if starts_line && !(ends_line && text.trim_start().is_empty()) {
            least = least.min(text.chars().take_while(|c| c.is_whitespace()).count());
            lines.push(text);
        }
        starts_line = ends_line;
    }
    for line in lines {
        *line = line.chars().skip(least).collect();
    }
}

/// Builds the expression for a whole template. A single interpolation keeps the type of its value.
fn assemble(mut pieces: Pieces) -> Parsed<ExpressionKind> {
    if matches!(pieces.as_slice(), [(TemplatePiece::Interpolation(_), _)])
        && let Some((TemplatePiece::Interpolation(inner), _)) = pieces.pop()
    {
        return Ok(ExpressionKind::Interpolation(inner.into()));
    }
    match nest(&mut pieces.into_iter().peekable())? {
        (kind, None) => Ok(kind),
        (_, Some((_, span))) => Err(syntax_error(
            span,
            "no directive is open that this could belong to",
        )),
    }
}

type RemainingPieces = std::iter::Peekable<std::vec::IntoIter<(TemplatePiece, Span)>>;

/// Builds a template from `pieces`, up to an `else`, `endif` or `endfor` that it has not opened.
/// Also returns that closing piece, or `None` if the pieces ran out.
fn nest(pieces: &mut RemainingPieces) -> Parsed<(ExpressionKind, Option<(TemplatePiece, Span)>)> {
    let mut parts = Vec::new();
    let mut is_plain = true;
    let closing = loop {
        let Some((piece, mut span)) = pieces.next() else {
            break None;
        };
        is_plain &= !matches!(
            piece,
            TemplatePiece::Interpolation(_) | TemplatePiece::If(_) | TemplatePiece::For(_)
        );

        parts.push(match piece {
            TemplatePiece::Text(mut text) => {
                while let Some((TemplatePiece::Text(more), end)) =
                    pieces.next_if(|(next, _)| matches!(next, TemplatePiece::Text(_)))
                {
                    text.push_str(&more);
                    span = span.to(end);
                }
                Expression::new(ExpressionKind::Literal(Value::string(text)), span)
            }
            TemplatePiece::Interpolation(inner) => inner,
            TemplatePiece::If(condition) => if_directive(condition, span, pieces)?,
            TemplatePiece::For(iteration) => match branch(span, pieces)? {
                (body, TemplatePiece::EndFor) => {
                    let span = body.span;
                    Expression::new(
                        ExpressionKind::Repetition(iteration.into_for(body).into()),
                        span,
                    )
                }
                _ => return Err(syntax_error(span, "this `for` has no `endfor`")),
            },
            closing => break Some((closing, span)),
        });
    };

    // Adjacent texts have been joined, so a plain template has at most one part.
    let kind = if is_plain {
        parts.pop().map_or_else(empty, |text| text.kind)
    } else {
        ExpressionKind::Template(parts)
    };
    Ok((kind, closing))
}

fn empty() -> ExpressionKind {
    ExpressionKind::Literal(Value::string(""))
}

/// Builds the body of the directive at `opening`, and returns it with the piece that closes it.
fn branch(opening: Span, pieces: &mut RemainingPieces) -> Parsed<(Expression, TemplatePiece)> {
    match with_stack(|| nest(pieces))? {
        (kind, Some((closing, end))) => Ok((Expression::new(kind, opening.to(end)), closing)),
        (_, None) => Err(syntax_error(opening, "this directive is not closed")),
    }
}

/// Builds the conditional for an `%{if}` from the pieces up to its `%{endif}`.
fn if_directive(
    condition: Expression,
    opening: Span,
    pieces: &mut RemainingPieces,
) -> Parsed<Expression> {
    let (then, closing) = branch(opening, pieces)?;
    let (otherwise, closing) = match closing {
        TemplatePiece::Else => branch(opening, pieces)?,
        closing => (Expression::new(empty(), then.span), closing),
    };
    let span = otherwise.span;
    match closing {
        TemplatePiece::EndIf => Ok(Expression::new(
            ExpressionKind::Conditional(
                Conditional {
                    condition,
                    then,
                    otherwise,
                }
                .into(),
            ),
            span,
        )),
        _ => Err(syntax_error(opening, "this `if` has no `endif`")),
    }
}
