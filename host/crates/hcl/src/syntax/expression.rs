//! Parses expressions of the native syntax.

use pravo_diag::codes;

use super::parser::{Parsed, Parser, leading_identifier, syntax_error};
use super::{
    Call, Conditional, Expression, ExpressionKind, For, Item, Operator, Site, Step, StepKind,
};
use crate::number::Number;
use crate::types::Type;
use crate::value::{Name, Value};

/// The binary operators, from the lowest precedence to the highest.
const LEVELS: &[&[(&str, Operator)]] = &[
    &[("||", Operator::Or)],
    &[("&&", Operator::And)],
    &[("==", Operator::Equal), ("!=", Operator::NotEqual)],
    &[
        ("<=", Operator::LessOrEqual),
        (">=", Operator::GreaterOrEqual),
        ("<", Operator::Less),
        (">", Operator::Greater),
    ],
    &[("+", Operator::Add), ("-", Operator::Subtract)],
    &[
        ("*", Operator::Multiply),
        ("/", Operator::Divide),
        ("%", Operator::Remainder),
    ],
];

/// `for key, value in collection`
pub(super) struct Iteration {
    key_name: Option<Name>,
    value_name: Name,
    collection: Expression,
}

impl Iteration {
    /// Completes the header to a `for` that yields `value`, without a key or a condition.
    pub(super) fn into_for(self, value: Expression) -> For {
        For {
            key_name: self.key_name,
            value_name: self.value_name,
            collection: self.collection,
            key: None,
            value,
            groups: false,
            condition: None,
        }
    }
}

impl Parser<'_> {
    pub(super) fn whole_expression(&mut self) -> Parsed<Expression> {
        let expression = self.expression()?;
        if self.peek().is_empty() {
            Ok(expression)
        } else {
            Err(self.expected("the end of the expression"))
        }
    }

    /// Makes an expression that spans from `start` to the end of what was last read.
    pub(super) fn finish(&self, start: usize, kind: ExpressionKind) -> Expression {
        Expression::new(kind, self.span_from(start))
    }

    pub(super) fn expression(&mut self) -> Parsed<Expression> {
        self.nested(|parser| {
            let start = parser.start();
            let condition = parser.operation(LEVELS)?;
            if !parser.take("?") {
                return Ok(condition);
            }
            let then = parser.expression()?;
            parser.require(":")?;
            let otherwise = parser.expression()?;
            Ok(parser.finish(
                start,
                ExpressionKind::Conditional(
                    Conditional {
                        condition,
                        then,
                        otherwise,
                    }
                    .into(),
                ),
            ))
        })
    }

    /// Parses a chain of the operators in the first of `levels`. Its operands may use the later
    /// levels, which bind more tightly.
    fn operation(&mut self, levels: &[&[(&str, Operator)]]) -> Parsed<Expression> {
        let Some((operators, higher)) = levels.split_first() else {
            return self.unary();
        };
        let start = self.start();
        let first = self.operation(higher)?;
        let mut rest = Vec::new();
        while !self.peek().starts_with("/*")
            && let Some((_, operator)) = operators.iter().find(|(symbol, _)| self.take(symbol))
        {
            rest.push((*operator, self.operation(higher)?));
        }
        Ok(if rest.is_empty() {
            first
        } else {
            self.finish(start, ExpressionKind::Operation(first.into(), rest))
        })
    }

    /// Parses a term with its prefix operators and the steps after it.
    fn unary(&mut self) -> Parsed<Expression> {
        let start = self.start();
        let kind = if self.take("-") {
            ExpressionKind::Negate(self.nested(Self::unary)?.into())
        } else if self.take("!") {
            ExpressionKind::Not(self.nested(Self::unary)?.into())
        } else {
            let term = self.term()?;
            let steps = self.steps()?;
            if steps.is_empty() {
                return Ok(term);
            }
            ExpressionKind::Traversal(term.into(), steps)
        };
        Ok(self.finish(start, kind))
    }

    fn term(&mut self) -> Parsed<Expression> {
        let start = self.start();
        let kind = if self.take("(") {
            ExpressionKind::Parentheses(self.enclosed(")")?.into())
        } else if self.take("[") {
            self.with_lines(false, Self::tuple)?
        } else if self.take("{") {
            self.with_lines(true, Self::object)?
        } else if self.take("\"") {
            self.quoted(start)?
        } else if self.take("<<") {
            self.heredoc(start)?
        } else if self.rest().starts_with(|c: char| c.is_ascii_digit()) {
            ExpressionKind::Literal(self.number()?.into())
        } else {
            self.named(start)?
        };
        Ok(self.finish(start, kind))
    }

    /// Parses an expression in which line breaks are spaces, and then the symbol `closing`.
    fn enclosed(&mut self, closing: &str) -> Parsed<Expression> {
        self.with_lines(false, |parser| {
            let inner = parser.expression()?;
            parser.require(closing).map(|()| inner)
        })
    }

    fn number(&mut self) -> Parsed<Number> {
        let start = self.at;
        let rest = self.rest();
        let text = rest
            .get(..number_length(rest.as_bytes()))
            .unwrap_or_default();
        self.advance(text.len());
        let span = self.span_from(start);
        Number::read(text)
            .map_err(|failure| {
                pravo_diag::Diagnostic::error(codes::HCL_LIMIT, failure.message).at(span, "")
            })?
            .ok_or_else(|| syntax_error(span, "this number is malformed, or out of range"))
    }

    /// A keyword, a variable or a call.
    fn named(&mut self, start: usize) -> Parsed<ExpressionKind> {
        let name = self.identifier("an expression")?;
        if self.peek().starts_with('(') || self.rest().starts_with("::") {
            return self.call(start, name.to_string());
        }
        Ok(match &*name {
            "true" => ExpressionKind::Literal(true.into()),
            "false" => ExpressionKind::Literal(false.into()),
            "null" => ExpressionKind::Literal(Value::null(Type::Dynamic)),
            _ => ExpressionKind::Variable(name),
        })
    }

    /// Parses the rest of a call, whose name starts with `name` and may go on after `::`.
    fn call(&mut self, start: usize, mut name: String) -> Parsed<ExpressionKind> {
        while self.take("::") {
            name.extend(["::", &self.identifier("the name of a function")?]);
        }
        let mut call = Call {
            name: name.into(),
            name_span: self.span_from(start),
            arguments: Vec::new(),
            expands: false,
            site: Site::unique(),
        };
        self.require("(")?;
        self.with_lines(false, |parser| {
            while !parser.take(")") {
                call.arguments.push(parser.expression()?);
                call.expands = parser.take("...");
                if call.expands {
                    return parser.require(")");
                }
                parser.separator(")")?;
            }
            Ok(())
        })?;
        Ok(ExpressionKind::Call(call.into()))
    }

    /// Consumes a comma, or checks that `closing` comes next without consuming it.
    fn separator(&mut self, closing: &str) -> Parsed<()> {
        if self.take(",") || self.rest().starts_with(closing) {
            Ok(())
        } else {
            Err(self.expected(&format!("`,` or `{closing}`")))
        }
    }

    fn tuple(&mut self) -> Parsed<ExpressionKind> {
        if self.take_keyword("for") {
            return self.comprehension("]");
        }
        let mut elements = Vec::new();
        while !self.take("]") {
            elements.push(self.expression()?);
            self.separator("]")?;
        }
        Ok(ExpressionKind::Tuple(elements))
    }

    fn object(&mut self) -> Parsed<ExpressionKind> {
        self.skip_lines();
        if self.take_keyword("for") {
            return self.with_lines(false, |parser| parser.comprehension("}"));
        }
        let mut items = Vec::new();
        while !self.take("}") {
            items.push(self.item()?);
            if !self.skip_lines() {
                self.separator("}")?;
                self.skip_lines();
            }
        }
        Ok(ExpressionKind::Object(items))
    }

    /// Parses `key = value` or `key: value` in an object. As a key, `true`, `false` or `null` is a
    /// name.
    fn item(&mut self) -> Parsed<Item> {
        let word = leading_identifier(self.peek());
        let mut key = self.expression()?;
        if matches!(key.kind, ExpressionKind::Literal(_)) && !word.is_empty() {
            key.kind = ExpressionKind::Variable(word.into());
        }
        if !self.take(":") {
            self.require("=")?;
        }
        Ok(Item {
            key,
            value: self.expression()?,
        })
    }

    /// What follows the keyword `for`.
    pub(super) fn iteration(&mut self) -> Parsed<Iteration> {
        let first = self.identifier("the name of a variable after `for`")?;
        let (key_name, value_name) = if self.take(",") {
            (Some(first), self.identifier("the name of a variable")?)
        } else {
            (None, first)
        };
        if !self.take_keyword("in") {
            return Err(self.expected("`in`"));
        }
        Ok(Iteration {
            key_name,
            value_name,
            collection: self.expression()?,
        })
    }

    /// Parses a `for` expression after its keyword. `closing` is `]` for a tuple, and `}` for an
    /// object.
    fn comprehension(&mut self, closing: &str) -> Parsed<ExpressionKind> {
        let iteration = self.iteration()?;
        self.require(":")?;
        let key = if closing == "}" {
            Some(self.enclosed("=>")?)
        } else {
            None
        };
        let value = self.expression()?;
        let groups = key.is_some() && self.take("...");
        let condition = if self.take_keyword("if") {
            Some(self.expression()?)
        } else {
            None
        };
        self.require(closing)?;
        Ok(ExpressionKind::For(
            For {
                key,
                groups,
                condition,
                ..iteration.into_for(value)
            }
            .into(),
        ))
    }

    /// Parses any attributes, indexes and splats after a term. `[*]` takes all the steps after it.
    fn steps(&mut self) -> Parsed<Vec<Step>> {
        let mut steps = Vec::new();
        loop {
            let start = self.start();
            let kind = if self.take_dot() {
                if self.take("*") {
                    StepKind::Splat(self.dotted_steps()?)
                } else {
                    self.after_dot()?
                }
            } else if self.take("[") {
                if self.take("*") {
                    self.require("]")?;
                    StepKind::Splat(self.nested(Self::steps)?)
                } else {
                    StepKind::Index(self.enclosed("]")?)
                }
            } else {
                return Ok(steps);
            };
            steps.push(Step {
                kind,
                span: self.span_from(start),
            });
        }
    }

    /// The steps that `.*` applies to each element. They end at the first bracket.
    fn dotted_steps(&mut self) -> Parsed<Vec<Step>> {
        let mut steps = Vec::new();
        loop {
            let start = self.start();
            if !self.take_dot() {
                return Ok(steps);
            }
            steps.push(Step {
                kind: self.after_dot()?,
                span: self.span_from(start),
            });
        }
    }

    fn take_dot(&mut self) -> bool {
        !self.peek().starts_with("...") && self.take(".")
    }

    /// Parses the attribute in `.name`, or the index in `.0`.
    fn after_dot(&mut self) -> Parsed<StepKind> {
        let start = self.start();
        let rest = self.rest();
        if !rest.starts_with(|c: char| c.is_ascii_digit()) {
            return self
                .identifier("the name of an attribute")
                .map(StepKind::Attribute);
        }
        let index = self.number()?;
        if rest.bytes().take(self.at - start).any(|byte| byte == b'.') {
            return Err(syntax_error(
                self.span_from(start),
                "two indexes cannot both follow a dot",
            )
            .with_help("use brackets, as in `[0][1]`"));
        }
        Ok(StepKind::Index(
            self.finish(start, ExpressionKind::Literal(index.into())),
        ))
    }
}

/// The length of the digits, dots and exponents at the start, without dots at the end. So `0.e1` is
/// one number, and `1...` is not.
pub(crate) fn number_length(bytes: &[u8]) -> usize {
    let mut at = 0;
    let mut length = 0;
    loop {
        at += match bytes.get(at..).unwrap_or_default() {
            [b'.', ..] => {
                at += 1;
                continue;
            }
            [b'0'..=b'9', ..] => 1,
            [b'e' | b'E', b'0'..=b'9', ..] => 2,
            [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] => 3,
            _ => return length,
        };
        length = at;
    }
}
