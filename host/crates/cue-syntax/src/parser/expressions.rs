//! Expressions.

use super::Parser;
use crate::ast::*;
use crate::token::TokenKind as T;

impl Parser<'_> {
    /// Ends the open node and attaches its comments to `expression`.
    pub(super) fn close_on(&mut self, expression: &Expression) {
        self.comments.close(expression.comments());
    }

    /// Makes the node for unparsable input from `start` up to the current token.
    pub(super) fn bad_expression(&mut self, start: u32, space: Space) -> Expression {
        let span = self.span(start, self.token.start);
        Expression::Bad(Box::new(Bad {
            span,
            space,
            comments: self.comments.reserve(),
        }))
    }

    /// Consumes the current identifier or keyword as an identifier.
    pub(super) fn key_identifier(&mut self) -> Identifier {
        self.comments.open();
        let span = self.token_span();
        let space = self.token.space;
        let name = self.token.text.clone().into_owned();
        self.next();
        Identifier {
            span,
            space,
            name,
            comments: self.comments.close_new(),
        }
    }

    /// Parses an identifier. At any other token, reports an error and returns `_`.
    pub(super) fn identifier(&mut self) -> Identifier {
        if self.at(T::Identifier) {
            return self.key_identifier();
        }
        self.comments.open();
        let span = self.span(self.token.start, self.token.start);
        let space = self.token.space;
        self.expect(T::Identifier);
        Identifier {
            span,
            space,
            name: "_".to_owned(),
            comments: self.comments.close_new(),
        }
    }

    /// Parses an identifier being declared, and rejects reserved names.
    pub(super) fn declared_identifier(&mut self) -> Identifier {
        let identifier = self.identifier();
        self.check_declared(&identifier);
        identifier
    }

    pub(super) fn check_declared(&mut self, identifier: &Identifier) {
        if identifier.name.starts_with("__") {
            let span = identifier.span;
            let message = format!(
                "{}: identifiers that start with '__' are reserved",
                identifier.name
            );
            self.error_with_help(
                span.start,
                span.end,
                message,
                "use a name without '__', or quote it",
            );
        }
    }

    /// Parses an expression and attaches the surrounding comments to it.
    pub(super) fn expression(&mut self) -> Expression {
        self.comments.open();
        let expression = self.binary(1);
        self.close_on(&expression);
        expression
    }

    /// Parses an expression whose binary operators bind at least as tightly as `precedence`.
    fn binary(&mut self, precedence: u8) -> Expression {
        self.comments.open_list();
        let first = self.unary();
        let expression = self.binary_tail(precedence, first);
        self.comments.close_list();
        expression
    }

    /// Parses the binary operators after `left` that bind at least as tightly as `precedence`.
    ///
    /// Precedences run from 1 for `|` to 7 for `*`. The right operand needs a higher one, which
    /// makes operators left-associative. `left` was parsed before its comment node is opened, so
    /// the position is set to 1 to count it.
    pub(super) fn binary_tail(&mut self, precedence: u8, mut left: Expression) -> Expression {
        let mut length = 0;
        loop {
            let Some((operator, found)) = self
                .token
                .kind
                .binary()
                .filter(|(_, found)| *found >= precedence)
            else {
                return left;
            };
            if !self.extend_chain(&mut length) {
                return left;
            }
            self.comments.open();
            self.comments.set_position(1);
            let place = self.place();
            self.next();
            let right = self.binary(found + 1);
            let span = self.span_from(left.span().start);
            let comments = self.comments.close_new();
            left = Expression::Binary(Box::new(Binary {
                span,
                left,
                place,
                operator,
                right,
                comments,
            }));
        }
    }

    /// Parses an operand with its prefix operators, selectors, indexes and calls.
    pub(super) fn unary(&mut self) -> Expression {
        let start = self.token.start;
        let space = self.token.space;
        if !self.enter_nesting() {
            return self.bad_expression(start, space);
        }
        self.refuse_heredoc();
        let operator = self.token.kind.unary();
        let operator = operator.filter(|operator| {
            *operator != UnaryOperator::Equal || self.experiments.struct_comparison
        });
        let expression = match operator {
            Some(operator) => {
                self.comments.open();
                let place = self.place();
                self.next();
                let operand = self.unary();
                let span = self.span_from(start);
                let comments = self.comments.close_new();
                Expression::Unary(Box::new(Unary {
                    span,
                    place,
                    operator,
                    operand,
                    comments,
                }))
            }
            None => {
                let operand = self.operand();
                self.primary_tail(operand)
            }
        };
        self.leave_nesting();
        expression
    }

    /// Parses a name, a literal, a struct, a list or an expression in parentheses. At any other
    /// token, reports an error and skips to the next comma.
    fn operand(&mut self) -> Expression {
        match self.token.kind {
            T::Identifier => {
                let identifier = Expression::Identifier(Box::new(self.key_identifier()));
                // `a?: x` is an optional field; elsewhere `a?` is an optional reference.
                if self.at(T::Option) && self.peek() != T::Colon {
                    return self.optional(identifier);
                }
                identifier
            }
            T::LeftBrace => Expression::Struct(Box::new(self.struct_())),
            T::LeftBracket => Expression::List(Box::new(self.list())),
            T::Bottom => {
                self.comments.open();
                let span = self.token_span();
                let space = self.token.space;
                self.next();
                Expression::Bottom(Box::new(Bottom {
                    span,
                    space,
                    comments: self.comments.close_new(),
                }))
            }
            T::Null => self.literal(LiteralKind::Null),
            T::True => self.literal(LiteralKind::True),
            T::False => self.literal(LiteralKind::False),
            T::Integer => self.literal(LiteralKind::Integer),
            T::Float => self.literal(LiteralKind::Float),
            T::String => self.literal(LiteralKind::String),
            T::Interpolation => Expression::Interpolation(Box::new(self.interpolation())),
            T::LeftParenthesis => self.parenthesised(),
            kind if kind.is_keyword() => Expression::Identifier(Box::new(self.key_identifier())),
            _ => {
                self.comments.open();
                let start = self.token.start;
                let space = self.token.space;
                self.error_expected("a value");
                self.synchronise();
                let bad = self.bad_expression(start, space);
                self.close_on(&bad);
                bad
            }
        }
    }

    fn parenthesised(&mut self) -> Expression {
        self.comments.open();
        let open = self.place();
        self.next();
        self.comments.open_list();
        let inner = self.expression();
        self.comments.close_list();
        let close = self.place();
        self.expect(T::RightParenthesis);
        let span = self.span_from(open.offset);
        let comments = self.comments.close_new();
        Expression::Parenthesised(Box::new(Parenthesised {
            span,
            open,
            inner,
            close,
            comments,
        }))
    }

    /// Wraps `operand` in `operand?` if a question mark comes next.
    fn optional(&mut self, operand: Expression) -> Expression {
        if !self.at(T::Option) {
            return operand;
        }
        let place = self.place();
        self.next();
        let span = self.span_from(operand.span().start);
        let comments = self.comments.reserve();
        let operator = PostfixOperator::Optional;
        Expression::Postfix(Box::new(Postfix {
            span,
            operand,
            place,
            operator,
            comments,
        }))
    }

    /// Parses the selectors, indexes, calls and `...` that follow `operand`.
    fn primary_tail(&mut self, mut operand: Expression) -> Expression {
        let mut length = 0;
        loop {
            let next = self.token.kind;
            let goes_on = matches!(
                next,
                T::Period | T::LeftBracket | T::LeftParenthesis | T::Ellipsis
            );
            if !goes_on || !self.extend_chain(&mut length) {
                return operand;
            }
            operand = match next {
                T::Period => self.selector(operand),
                T::LeftBracket => self.index_or_slice(operand),
                T::LeftParenthesis => self.call(operand),
                _ => self.open_operator(operand),
            };
        }
    }

    /// Parses `.name` or `."name"` after `operand`, and a `?` after that. A missing name is
    /// reported and becomes `_`.
    fn selector(&mut self, operand: Expression) -> Expression {
        let period = self.place();
        self.comments.open();
        self.comments.set_position(1);
        self.next();

        let simple_string =
            self.token.text.starts_with('"') && !self.token.text.starts_with("\"\"");
        let name = match self.token.kind {
            T::Identifier => SelectorName::Identifier(self.key_identifier()),
            T::String if simple_string => {
                let span = self.token_span();
                let space = self.token.space;
                let text = self.token.text.clone().into_owned();
                self.next();
                let comments = self.comments.reserve();
                SelectorName::String(Literal {
                    span,
                    space,
                    kind: LiteralKind::String,
                    text,
                    comments,
                })
            }
            kind if kind.is_keyword() => SelectorName::Identifier(self.key_identifier()),
            _ => {
                self.error_expected("a field name after '.'");
                let span = self.span(self.token.start, self.token.start);
                let space = self.token.space;
                self.next();
                let comments = self.comments.reserve();
                SelectorName::Identifier(Identifier {
                    span,
                    space,
                    name: "_".to_owned(),
                    comments,
                })
            }
        };

        let span = self.span_from(operand.span().start);
        let comments = self.comments.reserve();
        let selector = Selector {
            span,
            operand,
            period,
            name,
            comments,
        };
        let selector = self.optional(Expression::Selector(Box::new(selector)));
        self.close_on(&selector);
        selector
    }

    /// Parses `[index]`, `[index]?` or `[low:high]` after `operand`.
    ///
    /// `operand` was parsed before the comment node is opened, so the position is set to 1 to count
    /// it.
    fn index_or_slice(&mut self, operand: Expression) -> Expression {
        self.comments.open();
        self.comments.set_position(1);
        let open = self.place();
        self.next();
        let low = (!self.at(T::Colon)).then(|| self.expression());
        let slice = self.at(T::Colon);
        let mut high = None;
        if slice {
            self.next();
            if !matches!(self.token.kind, T::Colon | T::RightBracket | T::EndOfFile) {
                high = Some(self.expression());
            }
        } else if self.at(T::Comma) {
            self.next();
        }
        let close = self.place();
        self.expect(T::RightBracket);

        let span = self.span_from(operand.span().start);
        let comments = self.comments.reserve();
        let expression = match low {
            Some(index) if !slice => {
                let index = Index {
                    span,
                    operand,
                    open,
                    index,
                    close,
                    comments,
                };
                self.optional(Expression::Index(Box::new(index)))
            }
            low => Expression::Slice(Box::new(Slice {
                span,
                operand,
                open,
                low,
                high,
                close,
                comments,
            })),
        };
        self.close_on(&expression);
        expression
    }

    fn call(&mut self, function: Expression) -> Expression {
        self.comments.open();
        self.comments.open_list();
        let open = self.place();
        self.next();
        let mut arguments = Vec::new();
        while !matches!(self.token.kind, T::RightParenthesis | T::EndOfFile) {
            arguments.push(self.expression());
            if !self.at_comma("the arguments of a call", &[T::RightParenthesis]) {
                break;
            }
            self.skip_comma();
        }
        let close = self.expect_closing(T::RightParenthesis, "the arguments of a call");
        self.comments.close_list();
        let span = self.span_from(function.span().start);
        let comments = self.comments.close_new();
        Expression::Call(Box::new(Call {
            span,
            function,
            open,
            arguments,
            close,
            comments,
        }))
    }

    /// Parses the `...` in `operand...`, which needs the experiment `explicitopen`.
    fn open_operator(&mut self, operand: Expression) -> Expression {
        let place = self.place();
        if !self.experiments.explicit_open && !self.accepts_any_version {
            let start = self.token.start;
            let end = self.token.end;
            let help = "before language version v0.18.0, embed the value without '...', or write \
                        @experiment(explicitopen) at the top of the file";
            self.error_with_help(start, end, "'...' after a value needs an experiment", help);
        }
        self.comments.open();
        self.next();
        let span = self.span_from(operand.span().start);
        let comments = self.comments.close_new();
        let operator = PostfixOperator::Open;
        Expression::Postfix(Box::new(Postfix {
            span,
            operand,
            place,
            operator,
            comments,
        }))
    }

    /// Parses the rest of an alias `X=x` if `=` follows `expression`. `None` if `aliasv2` forbids
    /// the alias.
    pub(super) fn value_alias(&mut self, expression: Expression) -> Option<Expression> {
        if !self.at(T::Bind) {
            return Some(expression);
        }
        let (equals, value) = self.alias_value()?;
        match expression {
            Expression::Identifier(name) => {
                self.check_declared(&name);
                let span = self.span_from(name.span.start);
                let comments = self.comments.reserve();
                Some(Expression::Alias(Box::new(Alias {
                    span,
                    name: *name,
                    equals,
                    value,
                    comments,
                })))
            }
            other => {
                let span = other.span();
                self.error(span.start, span.end, "only a name is allowed before '='");
                Some(value)
            }
        }
    }

    /// Parses the `=x` of an alias. Under `aliasv2`, reports an error and returns `None`.
    pub(super) fn alias_value(&mut self) -> Option<(Place, Expression)> {
        let equals = self.place();
        let is_forbidden = self.experiments.postfix_alias && !self.accepts_any_version;
        if is_forbidden {
            let start = self.token.start;
            let end = self.token.end;
            let summary = if self.options.version >= crate::LanguageVersion::V0_18 {
                "'X=' aliases are not allowed since language version v0.18.0"
            } else {
                "'X=' aliases are not allowed with @experiment(aliasv2)"
            };
            let help = "write a field as `name: value`, and an alias as `name~(X): value`, \
                        `[string]~(Key,_): value` or `{let X = self, …}`";
            self.error_with_help(start, end, summary, help);
        }
        self.next();
        let value = self.expression();
        (!is_forbidden).then_some((equals, value))
    }
}
