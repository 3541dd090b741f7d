//! Expressions and clauses.
//!
//! Spacing around `+ - * /` shows precedence. If an expression mixes sums and products, only the
//! sums get spaces (`1 + 2*3`); in nested positions neither does (`x[1+2]`). Operators of lower
//! precedence always get spaces.

use super::Formatter;
use super::declarations::clause_space;
use super::labels::label_space;
use super::operators::{HIGHEST, OperatorMix, UNARY, binary_text, precedence, unary_text};
use super::printer::Whitespace;
use crate::ast::*;

impl<'a> Formatter<'a> {
    /// The whitespace before the first token of an expression.
    pub(super) fn leading_space(&self, expression: &Expression) -> Space {
        let mut expression = expression;
        loop {
            expression = match expression {
                Expression::Bottom(node) => return node.space,
                Expression::Identifier(node) => return node.space,
                Expression::Literal(node) => return node.space,
                Expression::Interpolation(node) => {
                    return node
                        .pieces
                        .first()
                        .map_or(Space::Unset, |piece| piece.space);
                }
                Expression::Struct(node) => match (node.open, node.declarations.first()) {
                    (Some(open), _) if open.space != Space::Unset => return open.space,
                    // A generated brace takes the leading whitespace of the first declaration.
                    (Some(_), Some(first)) => return self.declaration_space(first),
                    (None, Some(Declaration::Field(field))) => return label_space(&field.label),
                    _ => return Space::Unset,
                },
                Expression::List(node) => return node.open.space,
                Expression::Ellipsis(node) => return node.space,
                Expression::Comprehension(node) => return clause_space(node.clauses.first()),
                Expression::Alias(node) => return node.name.space,
                Expression::Parenthesised(node) => return node.open.space,
                Expression::Selector(node) => &node.operand,
                Expression::Index(node) => &node.operand,
                Expression::Slice(node) => &node.operand,
                Expression::Call(node) => &node.function,
                Expression::Unary(node) => return node.place.space,
                Expression::Binary(node) => &node.left,
                Expression::Postfix(node) => &node.operand,
                Expression::Bad(node) => return node.space,
            };
        }
    }

    /// Whether an expression begins a line of the source.
    fn begins_line(&self, expression: &Expression) -> bool {
        self.printer.single_line_depth == 0 && self.leading_space(expression) >= Space::Newline
    }

    pub(super) fn expression(&mut self, expression: &'a Expression) {
        self.subexpression(expression, 0, 1);
    }

    /// Prints an expression with its comments. `outer` is the precedence of the context. `depth` is
    /// 1 at the top, and more in nested positions, where arithmetic gets no spaces.
    fn subexpression(&mut self, expression: &'a Expression, outer: u8, depth: usize) {
        match expression {
            Expression::Struct(node) => self.enter_struct(node),
            _ => self.enter(expression.comments()),
        }
        self.bare_expression(expression, outer, depth);
        self.leave();
    }

    pub(super) fn identifier(&mut self, name: &'a Identifier) {
        self.enter(&name.comments);
        self.identifier_text(name);
        self.leave();
    }

    pub(super) fn identifier_text(&mut self, name: &Identifier) {
        self.printer.space(name.space);
        self.printer.word(&name.name);
    }

    /// Prints an expression; the caller handles the node's own comments. `outer` is the precedence
    /// of the context, and `depth` is above 1 where arithmetic gets no spaces.
    pub(super) fn bare_expression(&mut self, expression: &'a Expression, outer: u8, depth: usize) {
        match expression {
            Expression::Bottom(node) => {
                self.printer.space(node.space);
                self.operator("_|_");
            }
            Expression::Bad(node) => {
                self.printer.space(node.space);
                let text = self
                    .text
                    .get(node.span.start as usize..node.span.end as usize)
                    .unwrap_or("_|_");
                self.word(text);
            }
            Expression::Identifier(node) => self.identifier_text(node),
            Expression::Literal(node) => {
                self.printer.space(node.space);
                self.printer.literal(node);
            }
            Expression::Interpolation(node) => self.interpolation(node, depth),
            Expression::Struct(node) => self.struct_(node),
            Expression::List(node) => self.list(node),
            Expression::Ellipsis(node) => self.ellipsis(node),
            Expression::Comprehension(node) => self.comprehension(node),
            Expression::Alias(node) => self.alias(node),
            Expression::Parenthesised(node) => self.parenthesised(node, depth),
            Expression::Selector(node) => {
                self.selector(node, depth);
            }
            Expression::Index(node) => {
                self.subexpression(&node.operand, HIGHEST, 1);
                self.printer.place(node.open);
                self.operator("[");
                self.subexpression(&node.index, 0, depth + 1);
                self.printer.place(node.close);
                self.operator("]");
            }
            Expression::Slice(node) => self.slice(node, depth),
            Expression::Call(node) => self.call(node, depth),
            Expression::Unary(node) => self.unary(node, expression, outer, depth),
            Expression::Binary(node) => self.binary(node, outer, depth),
            Expression::Postfix(node) => {
                self.subexpression(&node.operand, HIGHEST, depth);
                self.operator(if node.operator == PostfixOperator::Open {
                    "..."
                } else {
                    "?"
                });
            }
        }
    }

    fn alias(&mut self, node: &'a Alias) {
        self.label_name(&node.name);
        self.printer.place(node.equals);
        self.operator("=");
        self.expression(&node.value);
    }

    /// Prints `node`, which is the inside of `expression`, in parentheses if the context's
    /// precedence `outer` needs them.
    fn unary(&mut self, node: &'a Unary, expression: &'a Expression, outer: u8, depth: usize) {
        if UNARY < outer {
            self.operator("(");
            self.request(Whitespace::NO_OVERRIDE);
            self.bare_expression(expression, 0, depth);
            self.operator(")");
            return;
        }
        self.printer.place(node.place);
        self.operator(unary_text(node.operator));
        self.request(Whitespace::NO_OVERRIDE);
        self.subexpression(&node.operand, UNARY, depth);
    }

    /// Prints a binary expression, in parentheses if the context's precedence `outer` needs them.
    ///
    /// `depth` is 1 at the top, and more where arithmetic gets no spaces. Each of `levels` is an
    /// operator of the chain with its cutoff (the lowest precedence without spaces) and its depth.
    /// All but the outermost enter a frame for their comments, which is left on the way back.
    fn binary(&mut self, node: &'a Binary, outer: u8, depth: usize) {
        let own = precedence(node.operator);
        if own < outer {
            // Only generated trees need parentheses added: the parser preserves them.
            self.operator("(");
            self.request(Whitespace::NO_OVERRIDE);
            self.binary(node, 0, depth.saturating_sub(1).max(1));
            self.operator(")");
            return;
        }
        // Left operands can nest deeply, so iterate: descend to the leftmost one, then print on the
        // way back up.
        let mut levels = vec![(node, OperatorMix::cutoff(node, depth), depth)];
        let mut left = &node.left;
        let mut left_depth = depth + left_depth_increment(left, own);
        let mut left_outer = own;
        while let Expression::Binary(inner) = left {
            let inner_own = precedence(inner.operator);
            if inner_own < left_outer {
                break;
            }
            self.enter(&inner.comments);
            levels.push((inner, OperatorMix::cutoff(inner, left_depth), left_depth));
            left = &inner.left;
            left_depth += left_depth_increment(left, inner_own);
            left_outer = inner_own;
        }
        self.subexpression(left, left_outer, left_depth);
        while let Some((level, cutoff, level_depth)) = levels.pop() {
            self.operator_and_right_operand(level, cutoff, level_depth);
            if !levels.is_empty() {
                self.leave();
            }
        }
    }

    /// Prints the rest of `node` after its left operand. The operator gets spaces if its precedence
    /// is below `cutoff`.
    fn operator_and_right_operand(&mut self, node: &'a Binary, cutoff: u8, depth: usize) {
        let own = precedence(node.operator);
        let blank = if own < cutoff {
            Whitespace::BLANK
        } else {
            Whitespace::empty()
        };
        self.request(Whitespace::NO_OVERRIDE | blank);
        self.printer.place(node.place);
        self.operator(binary_text(node.operator));
        if self.begins_line(&node.right) {
            self.request(Whitespace::FORM_FEED);
        } else {
            self.request(Whitespace::NO_OVERRIDE | blank);
        }
        self.subexpression(&node.right, own + 1, depth + 1);
    }

    /// Prints `(x)`. Doubled parentheses collapse to one pair.
    pub(super) fn parenthesised(&mut self, node: &'a Parenthesised, depth: usize) {
        if matches!(node.inner, Expression::Parenthesised(_)) {
            self.subexpression(&node.inner, 0, depth);
            return;
        }
        self.printer.place(node.open);
        self.operator("(");
        self.subexpression(&node.inner, 0, depth.saturating_sub(1).max(1));
        self.printer.place(node.close);
        self.operator(")");
    }

    /// Prints an interpolated string. In a multi-line string, an expression with a line break on
    /// one side gets one on the other side too. In a single-line string, line breaks are dropped.
    pub(super) fn interpolation(&mut self, node: &'a Interpolation, depth: usize) {
        let Some((first, rest)) = node.pieces.split_first() else {
            return;
        };
        self.push_frame();
        let last = rest.last().unwrap_or(first);
        let multi_line = crate::literal::multi_line_indent(&first.text, &last.text).is_some();
        self.piece(first);
        if !multi_line {
            self.printer.single_line_depth += 1;
        }
        let mut previous = first;
        for (expression, piece) in node.expressions.iter().zip(rest) {
            let span = expression.span();
            let leading = !self.on_one_line(previous.span.end.saturating_sub(1), span.start + 1);
            let trailing = !self.on_one_line(span.end.saturating_sub(1), piece.span.start + 1);
            if multi_line && trailing && !leading {
                self.request(Whitespace::NEWLINE | Whitespace::NO_OVERRIDE);
            }
            self.subexpression(expression, 0, depth + 1);
            if multi_line && leading && !trailing {
                self.request(Whitespace::NEWLINE | Whitespace::NO_OVERRIDE);
            }
            self.piece(piece);
            previous = piece;
        }
        if !multi_line {
            self.printer.single_line_depth -= 1;
        }
        self.leave();
    }

    fn piece(&mut self, piece: &'a Literal) {
        self.enter(&piece.comments);
        self.printer.space(piece.space);
        self.printer.literal(piece);
        self.leave();
    }

    /// Prints a selector. Returns whether its name starts a new line.
    fn selector(&mut self, node: &'a Selector, depth: usize) -> bool {
        self.subexpression(&node.operand, HIGHEST, depth);
        self.operator(".");
        let (comments, space) = match &node.name {
            SelectorName::Identifier(name) => (&name.comments, name.space),
            SelectorName::String(name) => (&name.comments, name.space),
        };
        let on_next_line = self.printer.single_line_depth == 0 && space >= Space::Newline;
        self.request(if on_next_line {
            Whitespace::INDENT | Whitespace::FORM_FEED
        } else {
            Whitespace::NO_BLANK
        });
        self.enter(comments);
        self.printer.space(space);
        match &node.name {
            SelectorName::Identifier(name) => self.printer.word(&name.name),
            SelectorName::String(name) => self.printer.literal(name),
        }
        self.leave();
        if on_next_line {
            self.request(Whitespace::UNINDENT);
        }
        on_next_line
    }

    /// Prints `x[low:high]`. The colon gets spaces only at the top level, between two bounds of
    /// which one is a binary expression.
    fn slice(&mut self, node: &'a Slice, depth: usize) {
        self.subexpression(&node.operand, HIGHEST, 1);
        self.printer.place(node.open);
        self.operator("[");
        if let Some(low) = &node.low {
            self.subexpression(low, 0, depth + 1);
        }
        let binary = |side: &Option<Expression>| matches!(side, Some(Expression::Binary(_)));
        let both = node.low.is_some() && node.high.is_some();
        if depth <= 1 && both && (binary(&node.low) || binary(&node.high)) {
            self.request(Whitespace::BLANK);
            self.operator(":");
            self.request(Whitespace::BLANK);
        } else {
            self.operator(":");
        }
        if let Some(high) = &node.high {
            self.subexpression(high, 0, depth + 1);
        }
        self.printer.place(node.close);
        self.operator("]");
    }

    /// Prints a call. With several arguments, `depth` rises, so that arithmetic in them gets no
    /// spaces. The comma after the last argument is written only if a line break follows.
    fn call(&mut self, node: &'a Call, depth: usize) {
        let depth = if node.arguments.len() > 1 {
            depth + 1
        } else {
            depth
        };
        let indented = match &node.function {
            Expression::Selector(selector) => self.selector(selector, depth),
            function => {
                self.subexpression(function, HIGHEST, depth);
                false
            }
        };
        self.printer.place(node.open);
        self.operator("(");
        self.push_frame();
        for argument in &node.arguments {
            match argument {
                Expression::Struct(node) => self.enter_struct(node),
                _ => self.enter(argument.comments()),
            }
            self.bare_expression(argument, 0, depth);
            self.request(Whitespace::COMMA | Whitespace::BLANK);
            self.leave();
        }
        self.leave();
        self.request(Whitespace::TRAILING_COMMA | Whitespace::NO_BLANK);
        self.printer.place(node.close);
        self.operator(")");
        if indented {
            self.request(Whitespace::UNINDENT);
        }
    }
}

/// The depth increment for a left operand: 0 if it continues a chain of the same precedence,
/// else 1.
fn left_depth_increment(left: &Expression, own: u8) -> usize {
    match left {
        Expression::Binary(left) if precedence(left.operator) == own => 0,
        _ => 1,
    }
}

pub(super) fn is_top(expression: &Expression) -> bool {
    matches!(expression, Expression::Identifier(name) if name.name == "_")
}
