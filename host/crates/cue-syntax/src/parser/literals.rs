//! Literals, interpolations and lists.

use super::Parser;
use crate::ast::*;
use crate::token::{Token, TokenKind as T};

impl Parser<'_> {
    pub(super) fn literal(&mut self, kind: LiteralKind) -> Expression {
        Expression::Literal(Box::new(self.basic_literal(kind)))
    }

    pub(super) fn basic_literal(&mut self, kind: LiteralKind) -> Literal {
        self.comments.open();
        let span = self.token_span();
        let space = self.token.space;
        let text = self.token.text.clone().into_owned();
        self.next();
        let literal = Literal {
            span,
            space,
            kind,
            text,
            comments: self.comments.close_new(),
        };
        self.check_literal(&literal);
        literal
    }

    /// Reports literals that lex but do not decode.
    fn check_literal(&mut self, literal: &Literal) {
        use super::super::literal;
        let error = match literal.kind {
            LiteralKind::String if literal::unescaped(&literal.text).is_some() => None,
            LiteralKind::String => literal::string(&literal.text).err(),
            LiteralKind::Integer | LiteralKind::Float => literal::number(&literal.text).err(),
            _ => None,
        };
        // A number such as `1.2345K` can still be formatted; lowering rejects it.
        let error = error.filter(|error| !matches!(error, literal::LiteralError::Fraction(_)));
        if let Some(error) = error {
            self.error(literal.span.start, literal.span.end, error.to_string());
        }
    }

    /// Parses a string with interpolations, as alternating pieces of text and expressions.
    ///
    /// There must be one more piece than expressions, even after an error. Three comment frames are
    /// opened: for the interpolation, for the list of its parts, and for the current piece, which
    /// is closed before each expression and opened again after it.
    pub(super) fn interpolation(&mut self) -> Interpolation {
        self.comments.open();
        self.comments.open_list();
        self.comments.open();
        let start = self.token.start;
        let mut pieces = Vec::new();
        let mut expressions = Vec::new();
        let mut more = true;
        let mut piece = self.piece();

        while more && !self.gave_up {
            // The parenthesis counts as a token of the piece.
            self.comments.set_position(1);
            self.comments.token();
            self.comments.close(&piece.comments);
            pieces.push(piece);
            expressions.push(self.expression());
            self.comments.open();
            if self.token.is_line_break() {
                self.next();
            }
            if !self.at(T::RightParenthesis) {
                self.error_expected("')' at the end of the interpolation");
            }

            // The lexer must read what follows the parenthesis as text, and not as tokens.
            self.peeked = None;
            let space = self.token.space;
            self.token = Token {
                space,
                ..self.lexer.resume_interpolation()
            };
            more = self.at(T::Interpolation);
            piece = self.piece();
        }

        self.comments.close(&piece.comments);
        pieces.push(piece);
        if pieces.len() == expressions.len() {
            let comments = self.comments.reserve();
            let span = self.span(self.last_end, self.last_end);
            pieces.push(Literal {
                span,
                space: Space::None,
                kind: LiteralKind::String,
                text: ")\"".into(),
                comments,
            });
        }
        self.comments.close_list();

        let span = self.span_from(start);
        let interpolation = Interpolation {
            span,
            pieces,
            expressions,
            comments: self.comments.close_new(),
        };
        if let Err(error) = super::super::literal::interpolation(&interpolation) {
            self.error(start, span.end, error.to_string());
        }
        interpolation
    }

    /// Consumes the current token as a text fragment of an interpolation.
    fn piece(&mut self) -> Literal {
        let span = self.token_span();
        let space = self.token.space;
        let text = self.token.text.clone().into_owned();
        self.next();
        Literal {
            span,
            space,
            kind: LiteralKind::String,
            text,
            comments: self.comments.reserve(),
        }
    }

    /// Parses a list, and notes whether line breaks separate its elements in place of commas.
    ///
    /// `commas` says for each element whether a written comma precedes it. One missing comma
    /// between elements makes the whole list one without commas. A single element is judged by its
    /// trailing comma.
    pub(super) fn list(&mut self) -> List {
        let open = self.place();
        self.next();
        let mut elements = Vec::new();
        let mut commas = Vec::new();
        self.comments.open_list();
        while !matches!(
            self.token.kind,
            T::RightBracket | T::Ellipsis | T::EndOfFile
        ) {
            commas.push(self.token.after_comma);
            let (element, more) = self.list_element();
            elements.push(element);
            if !more {
                break;
            }
        }
        self.comments.close_list();

        if self.at(T::Ellipsis) {
            commas.push(self.token.after_comma);
            elements.push(self.list_ellipsis());
            if self.at_comma("list literal", &[T::RightBracket]) {
                self.skip_comma();
            }
        }

        let trailing_comma = self.token.after_comma;
        let close = self.expect_closing(T::RightBracket, "list literal");
        let without_commas = match commas.as_slice() {
            [] => false,
            [_] => !trailing_comma,
            [_, rest @ ..] => rest.iter().any(|comma| !comma),
        };
        let span = self.span_from(open.offset);
        List {
            span,
            open,
            elements,
            without_commas,
            close,
            comments: self.comments.reserve(),
        }
    }

    fn list_ellipsis(&mut self) -> Expression {
        let start = self.token.start;
        let space = self.token.space;
        self.next();
        let value =
            (!matches!(self.token.kind, T::Comma | T::RightBracket)).then(|| self.expression());
        let span = self.span_from(start);
        Expression::Ellipsis(Box::new(Ellipsis {
            span,
            space,
            value,
            comments: self.comments.reserve(),
        }))
    }

    /// Parses one element of a list, with its comma. Also returns whether more elements may follow.
    fn list_element(&mut self) -> (Expression, bool) {
        self.comments.open();
        let start = self.token.start;
        let space = self.token.space;
        let first = match self.token.kind {
            T::For | T::If | T::Try => match self.comprehension_or_name() {
                Ok(comprehension) => {
                    let comprehension = Expression::Comprehension(Box::new(comprehension));
                    if self.at_comma("list literal", &[T::RightBracket]) {
                        self.skip_comma();
                    }
                    self.close_on(&comprehension);
                    return (comprehension, true);
                }
                Err(name) => Expression::Identifier(Box::new(name)),
            },
            _ => self.unary(),
        };
        let expression = self.binary_tail(1, first);
        let expression = self.value_alias(expression);
        let more = self.list_comma();
        if more {
            self.skip_comma();
        }
        let expression = match expression {
            Some(expression) => expression,
            None => self.bad_expression(start, space),
        };
        self.close_on(&expression);
        (expression, more)
    }

    /// Checks the separator after a list element, and returns whether more elements may follow.
    /// Before language version 0.17, a line break does not replace the comma.
    fn list_comma(&mut self) -> bool {
        use super::super::experiments::LanguageVersion;
        if self.options.version < LanguageVersion::new(0, 17, 0) && self.token.is_line_break() {
            self.next();
            if matches!(self.token.kind, T::RightBracket | T::For | T::If) {
                return false;
            }
            let at = self.token.start;
            self.error(at, at, "missing ',' before the line break in list literal");
            return true;
        }
        self.at_comma("list literal", &[T::RightBracket, T::For, T::If])
    }
}
