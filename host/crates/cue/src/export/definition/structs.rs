//! Writes comprehensions, and structs that cannot be merged.

use super::writer::DefinitionWriter;
use crate::export::astutil::build;
use crate::export::tree::{self, Tree};
use crate::syntax::ast::*;
use crate::syntax::literal::{self, Form};

impl DefinitionWriter {
    /// The doc comments of a node; none when an incomplete value is shown.
    fn documentation(&self, comments: &Comments) -> Comments {
        if self.shows_incomplete {
            Comments::default()
        } else {
            build::documentation(comments.groups())
        }
    }

    /// Copies a comprehension. Its body and its `else` always get braces.
    pub(super) fn comprehension(&mut self, node: &Comprehension) -> Comprehension {
        let mut clauses = Vec::new();
        for clause in &node.clauses {
            let comments = self.documentation(clause.comments());
            clauses.push(match clause {
                Clause::For(clause) => Clause::For(Box::new(For {
                    span: build::nowhere(),
                    space: keep_line_break(clause.space),
                    key: clause.key.as_ref().map(|key| build::identifier(&key.name)),
                    comma: clause.key.as_ref().map(|_| Place::default()),
                    value: build::identifier(&clause.value.name),
                    in_: Place::default(),
                    source: self.copy_without_links(&clause.source),
                    comments,
                })),
                Clause::If(clause) => {
                    let condition = self.copy_expression(&clause.condition);
                    Clause::If(Box::new(If {
                        span: build::nowhere(),
                        space: keep_line_break(clause.space),
                        condition,
                        comments,
                    }))
                }
                Clause::Let(clause) => Clause::Let(Box::new(Let {
                    span: build::nowhere(),
                    space: keep_line_break(clause.space),
                    name: build::identifier(&clause.name.name),
                    equals: Place::default(),
                    value: self.copy_without_links(&clause.value),
                    comments,
                })),
                Clause::Try(clause) => {
                    let binding = clause.binding.as_ref().map(|binding| TryBinding {
                        name: build::identifier(&binding.name.name),
                        equals: Place::default(),
                        value: self.copy_without_links(&binding.value),
                    });
                    Clause::Try(Box::new(Try {
                        span: build::nowhere(),
                        space: keep_line_break(clause.space),
                        binding,
                        comments,
                    }))
                }
            });
        }

        let value = match self.copy_expression(&node.value) {
            value @ Expression::Struct(_) => value,
            value => build::structure(vec![build::embedding(value)]),
        };
        let fallback = node.fallback.as_ref().map(|fallback| {
            let body =
                match self.copy_expression(&Expression::Struct(Box::new(fallback.body.clone()))) {
                    Expression::Struct(body) => *body,
                    value => build::braces(vec![build::embedding(value)]),
                };
            Box::new(Fallback {
                span: build::nowhere(),
                space: Space::Unset,
                keyword: fallback.keyword,
                body,
                comments: Comments::default(),
            })
        });

        let comments = self.documentation(&node.comments);
        Comprehension {
            span: build::nowhere(),
            clauses,
            value,
            fallback,
            comments,
        }
    }

    /// Copies a struct literal that cannot be merged, with its declarations in source order. `tree`
    /// is its evaluated value, if known.
    pub(super) fn whole_struct(&mut self, node: &Struct, tree: Option<&Tree>) -> Expression {
        self.depth += 1;
        let mut members = Vec::new();
        for declaration in &node.declarations {
            match declaration {
                Declaration::Field(field) => {
                    members.push(Declaration::Field(Box::new(self.whole_field(field, tree))))
                }
                Declaration::Embedding(embedding) => {
                    let value = self.copy_expression(&embedding.value);
                    members.push(build::embedding(value));
                }
                Declaration::Comprehension(comprehension) => {
                    let mut comprehension = self.comprehension(comprehension);
                    // A comprehension that followed another declaration on the same line stays
                    // there.
                    let is_behind = members
                        .iter()
                        .any(|member| !matches!(member, Declaration::Ellipsis(_)));
                    if let Some(space) = space_before(&mut comprehension)
                        && is_behind
                        && *space == Space::Unset
                    {
                        *space = Space::Blank;
                    }
                    members.push(Declaration::Comprehension(Box::new(comprehension)));
                }
                Declaration::Ellipsis(ellipsis) => {
                    let value = ellipsis
                        .value
                        .as_ref()
                        .map(|value| self.copy_expression(value));
                    let comments = self.documentation(&ellipsis.comments);
                    members.push(Declaration::Ellipsis(Box::new(Ellipsis {
                        comments,
                        ..build::ellipsis(value)
                    })));
                }
                _ => {}
            }
        }
        self.depth -= 1;
        build::structure(members)
    }

    /// Copies a field of a struct that cannot be merged. `tree` is the evaluated value of that
    /// struct, from which a computed label gets its name.
    fn whole_field(&mut self, field: &Field, tree: Option<&Tree>) -> Field {
        let found = self.evaluated_field(field, tree);
        let label = match found {
            Some(found) if is_computed(field.label.without_alias()) => match &field.label {
                Label::Alias(alias) => {
                    let text =
                        build::literal(LiteralKind::String, &Form::STRING.quote(&found.name));
                    build::aliased(&alias.name.name, Label::Literal(text))
                }
                _ => build::label(&found.name, true),
            },
            _ => self.label(&field.label),
        };

        let tree = found.map(|found| &found.value);
        let value = match &field.value {
            Expression::Alias(node) => {
                self.aliases.insert(node.name.span, node.name.name.clone());
                let inner = self.copy_expression(&node.value);
                let span = build::nowhere();
                let name = build::identifier(&node.name.name);
                let equals = Place::default();
                Expression::Alias(Box::new(Alias {
                    span,
                    name,
                    equals,
                    value: inner,
                    comments: Comments::default(),
                }))
            }
            value @ Expression::Struct(_) => self.merge_expressions(&[value], tree),
            value => self.copy_expression(value),
        };
        let mut out = build::field(label, field.constraint, value);

        let bare = if let Expression::Alias(node) = &field.value {
            &node.value
        } else {
            &field.value
        };
        if tree.is_some()
            && matches!(bare, Expression::Struct(_))
            && let Some(path) = self.names.path(field.span)
        {
            out.span = self.links.write(path.clone());
        }

        // A postfix alias is dropped if every reference can use the label instead.
        if let Some(alias) = field
            .alias
            .as_ref()
            .filter(|alias| self.names.label(alias.field.span).is_none())
        {
            let mut alias = alias.clone();
            alias.field = build::identifier(&alias.field.name);
            alias.label = alias
                .label
                .as_ref()
                .map(|label| build::identifier(&label.name));
            out.alias = Some(alias);
        }

        out.attributes = field
            .attributes
            .iter()
            .map(|attribute| Attribute {
                space: Space::Blank,
                ..attribute.clone()
            })
            .collect();
        out.comments = self.documentation(&field.comments);
        self.collapse(&mut out);
        out
    }

    /// Copies a label. Parentheses around a string or an interpolation are removed.
    fn label(&mut self, label: &Label) -> Label {
        match label {
            Label::Identifier(name) => build::label(&name.name, false),
            Label::Literal(text) => build::label(&literal::label(&text.text), true),
            Label::Interpolation(node) => Label::Interpolation(Box::new(self.interpolation(node))),
            Label::Parenthesised(node) => match self.copy_expression(&node.inner) {
                Expression::Interpolation(inner) => Label::Interpolation(inner),
                Expression::Literal(text) if text.kind == LiteralKind::String => {
                    Label::Literal(*text)
                }
                inner => {
                    let open = Place::default();
                    let close = Place::default();
                    Label::Parenthesised(Box::new(Parenthesised {
                        span: build::nowhere(),
                        open,
                        inner,
                        close,
                        comments: Comments::default(),
                    }))
                }
            },
            Label::Pattern(node) => Label::Pattern(Box::new(build::list(
                node.elements
                    .iter()
                    .map(|element| self.pattern(element))
                    .collect(),
            ))),
            Label::Alias(node) => Label::Alias(Box::new(LabelAlias {
                span: build::nowhere(),
                name: build::identifier(&node.name.name),
                equals: Place::default(),
                label: match &node.label {
                    Label::Literal(text) => Label::Literal(build::literal(text.kind, &text.text)),
                    label => self.label(label),
                },
                comments: Comments::default(),
            })),
        }
    }

    /// The evaluated value of a field, if known.
    fn evaluated_field<'t>(
        &self,
        field: &Field,
        tree: Option<&'t Tree>,
    ) -> Option<&'t tree::Field> {
        let span = field.value.span();
        tree?
            .fields
            .iter()
            .find(|found| found.value.spans.contains(&span))
    }

    /// Copies the expression of a pattern's label, and gives its alias an unused name.
    fn pattern(&mut self, element: &Expression) -> Expression {
        let Expression::Alias(node) = element else {
            return self.copy_expression(element);
        };
        let value = self.copy_expression(&node.value);
        let name = self.unused_name(&node.name.name);
        self.aliases.insert(node.name.span, name.clone());
        let span = build::nowhere();
        let name = build::identifier(&name);
        let equals = Place::default();
        Expression::Alias(Box::new(Alias {
            span,
            name,
            equals,
            value,
            comments: Comments::default(),
        }))
    }
}

/// Whether a label is computed by more than a reference. Its value is then written, if known.
fn is_computed(label: &Label) -> bool {
    match label {
        Label::Interpolation(_) => true,
        Label::Parenthesised(node) => !matches!(
            node.inner,
            Expression::Identifier(_) | Expression::Selector(_) | Expression::Index(_)
        ),
        _ => false,
    }
}

/// Keeps a line break before a clause, and resets any other spacing.
fn keep_line_break(space: Space) -> Space {
    if matches!(space, Space::Newline | Space::Section) {
        space
    } else {
        Space::Unset
    }
}

/// The white space before a comprehension.
fn space_before(node: &mut Comprehension) -> Option<&mut Space> {
    Some(match node.clauses.first_mut()? {
        Clause::For(clause) => &mut clause.space,
        Clause::If(clause) => &mut clause.space,
        Clause::Let(clause) => &mut clause.space,
        Clause::Try(clause) => &mut clause.space,
    })
}
