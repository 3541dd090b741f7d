//! Copies expressions. Only the contents of struct literals are merged.

use super::incomplete::BOTTOM;
use super::writer::DefinitionWriter;
use crate::export::astutil::build;
use crate::syntax::ast::*;
use crate::syntax::literal::{self, Form};

impl DefinitionWriter {
    /// Copies an expression for the output, with its names resolved and its literals normalised.
    /// Struct literals inside it are merged.
    pub(super) fn copy_expression(&mut self, expression: &Expression) -> Expression {
        stacker::maybe_grow(128 * 1024, 4 << 20, || {
            if let Some(written) = self.external(expression) {
                return written;
            }
            let has_operands = is_operator(expression);
            if has_operands && let Some(excerpt) = &mut self.excerpt {
                excerpt.operators += 1;
            }
            let written = self.copy_expression_inner(expression);
            if has_operands && let Some(excerpt) = &mut self.excerpt {
                excerpt.operators -= 1;
            }
            written
        })
    }

    /// Copies an expression by its kind, once [`Self::copy_expression`] has ruled out that it is an
    /// external reference.
    fn copy_expression_inner(&mut self, expression: &Expression) -> Expression {
        match expression {
            Expression::Parenthesised(node) => self.copy_expression(&node.inner),
            Expression::Identifier(name) => self.identifier(name),
            Expression::Bottom(_) if self.shows_incomplete => build::name(BOTTOM),
            Expression::Bottom(_) => build::bottom("explicit error (_|_ literal) in source"),
            Expression::Literal(node) => self.literal(node),
            Expression::Interpolation(node) => {
                Expression::Interpolation(Box::new(self.interpolation(node)))
            }
            Expression::Struct(_) => self.merge_expressions(&[expression], None),
            Expression::List(node) => self.list(node),
            Expression::Ellipsis(node) => {
                let value = node.value.as_ref().map(|value| self.copy_expression(value));
                Expression::Ellipsis(Box::new(build::ellipsis(value)))
            }
            Expression::Comprehension(node) => {
                Expression::Comprehension(Box::new(self.comprehension(node)))
            }
            Expression::Alias(node) => self.copy_expression(&node.value),
            Expression::Selector(node) => {
                let label = match &node.name {
                    SelectorName::Identifier(name) => name.name.clone(),
                    SelectorName::String(text) => {
                        literal::quote_label(&literal::plain_string(&text.text).unwrap_or_default())
                    }
                };
                build::selector(self.copy_expression(&node.operand), &label)
            }
            Expression::Index(node) => {
                let operand = self.copy_expression(&node.operand);
                let index = self.copy_expression(&node.index);
                let open = Place::default();
                let close = Place::default();
                Expression::Index(Box::new(Index {
                    span: build::nowhere(),
                    operand,
                    open,
                    index,
                    close,
                    comments: Comments::default(),
                }))
            }
            Expression::Slice(node) => {
                let operand = self.copy_expression(&node.operand);
                let low = node.low.as_ref().map(|low| self.copy_expression(low));
                let high = node.high.as_ref().map(|high| self.copy_expression(high));
                let open = Place::default();
                let close = Place::default();
                Expression::Slice(Box::new(Slice {
                    span: build::nowhere(),
                    operand,
                    open,
                    low,
                    high,
                    close,
                    comments: Comments::default(),
                }))
            }
            Expression::Call(node) => {
                let function = self.copy_expression(&node.function);
                let arguments = node
                    .arguments
                    .iter()
                    .map(|argument| self.copy_expression(argument))
                    .collect();
                build::call(function, arguments)
            }
            Expression::Unary(node) => self.unary(node),
            Expression::Binary(node) => self.binary(node),
            Expression::Postfix(node) => {
                let operand = self.copy_expression(&node.operand);
                let span = build::nowhere();
                let place = Place::default();
                let operator = node.operator;
                Expression::Postfix(Box::new(Postfix {
                    span,
                    operand,
                    place,
                    operator,
                    comments: Comments::default(),
                }))
            }
            Expression::Bad(node) => Expression::Bad(node.clone()),
        }
    }

    /// Copies an identifier. The predeclared `rune` is written as its bounds.
    fn identifier(&mut self, name: &Identifier) -> Expression {
        if self.names.meaning(name).is_none() && name.name == "rune" {
            return self.fold_constants(&[&Expression::Identifier(Box::new(name.clone()))]);
        }
        self.renamed(name)
    }

    /// Copies a literal, with strings and numbers in their canonical spelling.
    fn literal(&self, node: &Literal) -> Expression {
        let text = match node.kind {
            LiteralKind::String => match literal::string(&node.text) {
                Ok(literal::Text::String(text)) => {
                    Form::STRING.with_indent(self.depth).quote(&text)
                }
                Ok(literal::Text::Bytes(bytes)) => {
                    Form::BYTES.with_indent(self.depth).quote_bytes(&bytes)
                }
                Err(_) => node.text.clone(),
            },
            LiteralKind::Integer | LiteralKind::Float => match literal::number(&node.text) {
                Ok(literal::Number::Integer(value)) => crate::Number::from(value).to_string(),
                Ok(literal::Number::Float(value)) => crate::Number::from(value).to_string(),
                Err(_) => node.text.clone(),
            },
            _ => node.text.clone(),
        };
        Expression::Literal(Box::new(build::literal(node.kind, &text)))
    }

    fn list(&mut self, node: &List) -> Expression {
        let elements = node.elements.iter().map(|element| match element {
            Expression::Ellipsis(_) | Expression::Comprehension(_) => self.copy_expression(element),
            element => self.element(element),
        });
        Expression::List(Box::new(build::list(elements.collect())))
    }

    fn element(&mut self, element: &Expression) -> Expression {
        if let Expression::Alias(alias) = element {
            self.aliases
                .insert(alias.name.span, alias.name.name.clone());
        }
        self.copy_expression(element)
    }

    fn unary(&mut self, node: &Unary) -> Expression {
        // A sign in front of a number belongs to it.
        if let (UnaryOperator::Minus | UnaryOperator::Plus, Expression::Literal(number)) =
            (node.operator, &node.operand)
            && matches!(number.kind, LiteralKind::Integer | LiteralKind::Float)
        {
            let written = self.literal(number);
            return if node.operator == UnaryOperator::Plus {
                written
            } else {
                build::unary(node.operator, written)
            };
        }
        let operand = self.copy_expression(&node.operand);
        build::unary(node.operator, operand)
    }

    /// Copies a chain of binary operators. The operands of `&` are sorted by [`Self::rank`], and
    /// `_` is dropped from them.
    fn binary(&mut self, node: &Binary) -> Expression {
        let operands = node.operands();
        match node.operator {
            BinaryOperator::Unification => {
                let mut operands: Vec<&Expression> = flattened(&operands);
                operands.sort_by_key(|operand| self.rank(operand));
                let tops = |operand: &&Expression| matches!(operand, Expression::Identifier(name) if name.name == "_");
                operands.retain(|operand| !tops(operand));
                let written = operands
                    .into_iter()
                    .map(|operand| self.copy_expression(operand))
                    .collect();
                build::chain(BinaryOperator::Unification, written)
            }
            operator => {
                let written = operands
                    .into_iter()
                    .map(|operand| self.copy_expression(operand))
                    .collect();
                build::chain(operator, written)
            }
        }
    }

    /// The sort key of an operand of `&`: types, references, scalars, bounds, other expressions,
    /// struct and list literals.
    ///
    /// Lower ranks come first, and only the order of the numbers matters. Bounds share a rank with
    /// other expressions, so the stable sort keeps their written order.
    pub(super) fn rank(&self, expression: &Expression) -> u8 {
        match expression {
            Expression::Parenthesised(node) => self.rank(&node.inner),
            // The name of a range stands for several values, which come behind expressions.
            Expression::Identifier(name) if self.names.meaning(name).is_none() => {
                match name.name.as_str() {
                    "_" | "bool" | "bytes" | "float" | "int" | "number" | "string" => 1,
                    _ => 28,
                }
            }
            Expression::Identifier(_) => 2,
            Expression::Literal(_) => 10,
            Expression::Struct(_) | Expression::List(_) => 30,
            _ => 25,
        }
    }

    /// Copies an interpolation with canonical quoting. It becomes a multi-line literal if its text
    /// has a line break.
    pub(super) fn interpolation(&mut self, node: &Interpolation) -> Interpolation {
        let (texts, bytes): (Vec<Vec<u8>>, bool) = match literal::interpolation(node) {
            Ok(literal::Pieces::Strings(texts)) => {
                (texts.into_iter().map(String::into_bytes).collect(), false)
            }
            Ok(literal::Pieces::Bytes(texts)) => (texts, true),
            // What cannot be decoded stays as it is; there is a diagnostic for it.
            Err(_) => return node.clone(),
        };

        let several = texts.iter().any(|text| text.contains(&b'\n'));
        let indent = "\t".repeat(self.depth);
        let marks = match (bytes, several) {
            (false, false) => "\"",
            (true, false) => "'",
            (false, true) => "\"\"\"",
            (true, true) => "'''",
        };
        let form = if bytes { Form::BYTES } else { Form::STRING };

        // Each piece includes the delimiters around it: quotation marks at the ends, and `\(` and
        // `)` next to an expression.
        let last = texts.len().saturating_sub(1);
        let mut pieces = Vec::new();
        for (at, text) in texts.iter().enumerate() {
            let mut out = if at > 0 {
                ")".to_owned()
            } else if several {
                format!("{marks}\n{indent}")
            } else {
                marks.to_owned()
            };
            out.push_str(&form.escaped(text, several.then_some(self.depth)));
            if at < last {
                if out.ends_with('\n') {
                    out.push_str(&indent);
                }
                out.push_str("\\(");
            } else {
                if several {
                    out.push('\n');
                    out.push_str(&indent);
                }
                out.push_str(marks);
            }
            pieces.push(build::literal(LiteralKind::String, &out));
        }

        let expressions = node
            .expressions
            .iter()
            .map(|inner| self.copy_expression(inner))
            .collect();
        Interpolation {
            span: build::nowhere(),
            pieces,
            expressions,
            comments: Comments::default(),
        }
    }

    /// Copies the source of a clause without linking its references to fields, so that they are
    /// never renamed. This matches `cue`, which resolves them one level too deep.
    pub(super) fn copy_without_links(&mut self, expression: &Expression) -> Expression {
        let around = std::mem::replace(&mut self.skips_links, true);
        let written = self.copy_expression(expression);
        self.skips_links = around;
        written
    }
}

/// Whether an expression computes something from its operands, and is not just made of them.
fn is_operator(expression: &Expression) -> bool {
    match expression {
        Expression::Unary(node) => node.operator != UnaryOperator::Default,
        Expression::Binary(node) => node.operator != BinaryOperator::Disjunction,
        Expression::Selector(_) | Expression::Index(_) | Expression::Slice(_) => true,
        Expression::Interpolation(_) | Expression::Call(_) | Expression::Postfix(_) => true,
        _ => false,
    }
}

/// The operands of `&`, with parentheses removed and nested `&`s expanded.
fn flattened<'e>(operands: &[&'e Expression]) -> Vec<&'e Expression> {
    let mut out = Vec::new();
    for operand in operands {
        let mut inner = *operand;
        while let Expression::Parenthesised(node) = inner {
            inner = &node.inner;
        }
        match inner {
            Expression::Binary(node) if node.operator == BinaryOperator::Unification => {
                out.extend(flattened(&node.operands()))
            }
            inner => out.push(inner),
        }
    }
    out
}
