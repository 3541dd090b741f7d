//! Checks on whole archives that order does not affect the result.
//!
//! Everything that can be reordered is shuffled: files, declarations, operands of `&` and branches
//! of `|`. Each top-level field must keep its value. The assertions in the data are ignored.

use pravo_cue::syntax::ast::{Binary, BinaryOperator, Declaration, Expression, Label};

use super::archive::Archive;
use super::evaluate;
use super::permute::canonical;
use super::report::Report;

/// Evaluates an archive before and after shuffling, and compares the top-level fields.
pub fn run(archive: &Archive, seed: u64, report: &mut Report) {
    let mut shuffle = Shuffle(fastrand::Rng::with_seed(seed));
    let shuffled = evaluate::changed(archive, |files| {
        files
            .iter_mut()
            .for_each(|file| shuffle.declarations(&mut file.declarations));
        shuffle.0.shuffle(files);
    });
    let (plain, shuffled) = match (evaluate::archive(archive), shuffled) {
        (Ok(plain), Ok(shuffled)) => (plain.tree, shuffled.tree),
        (Err(_), Err(_)) => return,
        (plain, shuffled) => {
            let why = plain.err().or(shuffled.err()).unwrap_or_default();
            return report.order("", Err(why));
        }
    };
    for field in &plain.fields {
        let same = |other: &&pravo_cue::export::tree::Field| {
            (&other.name, other.constraint) == (&field.name, field.constraint)
        };
        let other = shuffled
            .fields
            .iter()
            .find(same)
            .map(|other| canonical(&other.value))
            .unwrap_or_default();
        let own = canonical(&field.value);
        report.order(
            &field.name,
            if own == other {
                Ok(())
            } else {
                Err(different(&own, &other))
            },
        );
    }
}

/// Both strings, starting at their first difference.
fn different(own: &str, other: &str) -> String {
    let same = own
        .chars()
        .zip(other.chars())
        .take_while(|(a, b)| a == b)
        .count()
        .saturating_sub(20);
    let rest = |text: &str| text.chars().skip(same).take(70).collect::<String>();
    format!("{} / {}", rest(own), rest(other))
}

struct Shuffle(fastrand::Rng);

impl Shuffle {
    fn declarations(&mut self, declarations: &mut [Declaration]) {
        let may_move = |declaration: &Declaration| {
            !matches!(
                declaration,
                Declaration::Package(_) | Declaration::Import(_) | Declaration::Attribute(_)
            )
        };
        let places: Vec<usize> = declarations
            .iter()
            .enumerate()
            .filter(|(_, declaration)| may_move(declaration))
            .map(|(at, _)| at)
            .collect();
        for count in (1..places.len()).rev() {
            if let (Some(a), Some(b)) = (places.get(count), places.get(self.0.usize(..=count))) {
                declarations.swap(*a, *b);
            }
        }
        for declaration in declarations {
            match declaration {
                Declaration::Field(field) => {
                    if let Label::Pattern(list) = &mut field.label {
                        list.elements
                            .iter_mut()
                            .for_each(|element| self.expression(element));
                    }
                    self.expression(&mut field.value);
                }
                Declaration::Let(binding) => self.expression(&mut binding.value),
                Declaration::Embedding(embedding) => self.expression(&mut embedding.value),
                Declaration::Comprehension(comprehension) => {
                    self.expression(&mut comprehension.value)
                }
                _ => {}
            }
        }
    }

    fn expression(&mut self, expression: &mut Expression) {
        match expression {
            Expression::Struct(node) => self.declarations(&mut node.declarations),
            Expression::List(node) => node
                .elements
                .iter_mut()
                .for_each(|element| self.expression(element)),
            Expression::Ellipsis(node) => node
                .value
                .iter_mut()
                .for_each(|value| self.expression(value)),
            Expression::Comprehension(node) => self.expression(&mut node.value),
            Expression::Alias(node) => self.expression(&mut node.value),
            Expression::Parenthesised(node) => self.expression(&mut node.inner),
            Expression::Selector(node) => self.expression(&mut node.operand),
            Expression::Unary(node) => self.expression(&mut node.operand),
            Expression::Call(node) => node
                .arguments
                .iter_mut()
                .for_each(|argument| self.expression(argument)),
            Expression::Binary(node)
                if matches!(
                    node.operator,
                    BinaryOperator::Unification | BinaryOperator::Disjunction
                ) =>
            {
                let mut operands: Vec<Expression> = node.operands().into_iter().cloned().collect();
                operands
                    .iter_mut()
                    .for_each(|operand| self.expression(operand));
                self.0.shuffle(&mut operands);
                let mut operands = operands.into_iter();
                let Some(first) = operands.next() else { return };
                let whole = Binary {
                    left: Expression::Bad(bad(node)),
                    right: Expression::Bad(bad(node)),
                    ..(**node).clone()
                };
                *expression = operands.fold(first, |left, right| {
                    Expression::Binary(Box::new(Binary {
                        left,
                        right,
                        ..whole.clone()
                    }))
                });
            }
            Expression::Binary(node) => {
                self.expression(&mut node.left);
                self.expression(&mut node.right);
            }
            _ => {}
        }
    }
}

fn bad(node: &Binary) -> Box<pravo_cue::syntax::ast::Bad> {
    Box::new(pravo_cue::syntax::ast::Bad {
        span: node.span,
        space: Default::default(),
        comments: Default::default(),
    })
}
