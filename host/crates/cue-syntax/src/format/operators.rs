//! Operators: their text, precedence and spacing.

use crate::ast::*;

/// The precedence of unary operators.
pub(super) const UNARY: u8 = 8;

/// The precedence of selectors, calls and indices.
pub(super) const HIGHEST: u8 = 9;

pub(super) fn precedence(operator: BinaryOperator) -> u8 {
    use BinaryOperator as B;
    match operator {
        B::Disjunction => 1,
        B::Unification => 2,
        B::Or => 3,
        B::And => 4,
        B::Equal
        | B::NotEqual
        | B::Less
        | B::LessOrEqual
        | B::Greater
        | B::GreaterOrEqual
        | B::Match
        | B::NotMatch => 5,
        B::Add | B::Subtract => 6,
        B::Multiply | B::Divide => 7,
    }
}

/// The source text of a binary operator.
pub fn binary_text(operator: BinaryOperator) -> &'static str {
    use BinaryOperator as B;
    match operator {
        B::Disjunction => "|",
        B::Unification => "&",
        B::Or => "||",
        B::And => "&&",
        B::Equal => "==",
        B::NotEqual => "!=",
        B::Less => "<",
        B::LessOrEqual => "<=",
        B::Greater => ">",
        B::GreaterOrEqual => ">=",
        B::Match => "=~",
        B::NotMatch => "!~",
        B::Add => "+",
        B::Subtract => "-",
        B::Multiply => "*",
        B::Divide => "/",
    }
}

/// The source text of a unary operator.
pub fn unary_text(operator: UnaryOperator) -> &'static str {
    use UnaryOperator as U;
    match operator {
        U::Plus => "+",
        U::Minus => "-",
        U::Not => "!",
        U::Default => "*",
        U::Less => "<",
        U::LessOrEqual => "<=",
        U::Greater => ">",
        U::GreaterOrEqual => ">=",
        U::NotEqual => "!=",
        U::Equal => "==",
        U::Match => "=~",
        U::NotMatch => "!~",
    }
}

/// The arithmetic operators that an expression uses outside parentheses. `clash` is the precedence
/// up to which spaces are needed to keep adjacent operators apart, as in `a - -b`.
#[derive(Default)]
pub(super) struct OperatorMix {
    sums: bool,
    products: bool,
    clash: u8,
}

impl OperatorMix {
    /// Adds to `mix` the operators of `node`, and of the operands that need no parentheses.
    ///
    /// Precedence 6 is that of `+` and `-`, and 7 that of `*` and `/`. A `clash` of 8 is above
    /// both, so `a / *b` gives every operator spaces.
    fn of(node: &Binary, mix: &mut OperatorMix) {
        let mut node = node;
        loop {
            let own = precedence(node.operator);
            mix.sums |= own == 6;
            mix.products |= own == 7;
            match &node.right {
                Expression::Binary(right) if precedence(right.operator) > own => {
                    Self::of(right, mix)
                }
                Expression::Unary(right) => {
                    let clash = match (node.operator, right.operator) {
                        (BinaryOperator::Divide, UnaryOperator::Default) => 8,
                        (BinaryOperator::Add, UnaryOperator::Plus) => 6,
                        (BinaryOperator::Subtract, UnaryOperator::Minus) => 6,
                        _ => 0,
                    };
                    mix.clash = mix.clash.max(clash);
                }
                _ => {}
            }
            match &node.left {
                Expression::Binary(left) if precedence(left.operator) >= own => node = left,
                _ => return,
            }
        }
    }

    /// The lowest precedence that is printed without spaces.
    ///
    /// At the top (`depth` 1), 7 takes the spaces from products next to sums, and 8 gives every
    /// operator spaces. In nested positions, 6 takes them from all arithmetic.
    pub(super) fn cutoff(node: &Binary, depth: usize) -> u8 {
        let mut mix = OperatorMix::default();
        Self::of(node, &mut mix);
        match (mix.clash, mix.sums && mix.products, depth) {
            (1.., _, _) => mix.clash + 1,
            (_, true, 1) => 7,
            (_, false, 1) => 8,
            _ => 6,
        }
    }
}
