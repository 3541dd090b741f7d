//! The values of one field, from all its declarations.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use super::order;
use super::writer::DefinitionWriter;
use crate::Kinds;
use crate::export::astutil::build;
use crate::export::astutil::names::{Resolution, ResolvedNames};
use crate::export::tree::{self, Content, Tree};
use crate::syntax::ast::*;
use crate::syntax::literal;

/// The conjuncts of one field, by class.
#[derive(Default)]
struct FieldConjuncts<'e> {
    /// The expressions without references, which are folded into one constant.
    values: Vec<&'e Expression>,
    /// Embedded values.
    embedded: Vec<Expression>,
    /// Operands of `&`.
    joined: Vec<Expression>,
    /// The labels of each struct literal, in source order.
    orders: Vec<Vec<String>>,
    fields: HashMap<String, MergedField<'e>>,
    attributes: Vec<Attribute>,
    /// Whether there is a struct literal whose fields are merged.
    is_struct: bool,
    /// Whether such a literal has `...`.
    open: bool,
    /// Whether an operand is a call of `close`.
    closes: bool,
}

/// A field with all its declarations.
struct MergedField<'e> {
    key: String,
    constraint: Option<Constraint>,
    declarations: Vec<&'e Field>,
}

/// The name of a label, and whether it is written in quotation marks. `None` for a computed label
/// or a pattern.
fn fixed_label(label: &Label) -> Option<(String, bool)> {
    match label {
        Label::Identifier(name) => Some((name.name.clone(), false)),
        Label::Literal(text) => Some((literal::label(&text.text), true)),
        Label::Alias(alias) => fixed_label(&alias.label),
        _ => None,
    }
}

/// Whether a struct cannot be merged with others field by field.
fn stays_whole(node: &Struct, names: &ResolvedNames) -> bool {
    let is_named = |alias: &PostfixAlias| names.label(alias.field.span).is_none();
    node.declarations
        .iter()
        .any(|declaration| match declaration {
            Declaration::Field(field) => {
                fixed_label(&field.label).is_none()
                    || matches!(field.label, Label::Alias(_))
                    || field.alias.as_deref().is_some_and(is_named)
            }
            Declaration::Comprehension(_) => true,
            Declaration::Ellipsis(ellipsis) => ellipsis.value.is_some(),
            _ => false,
        })
}

impl DefinitionWriter {
    /// Merges expressions into one; `tree` is their evaluated value.
    pub(super) fn merge_expressions(
        &mut self,
        expressions: &[&Expression],
        tree: Option<&Tree>,
    ) -> Expression {
        stacker::maybe_grow(128 * 1024, 4 << 20, || {
            self.merge_expressions_inner(expressions, tree)
        })
    }

    /// The body of [`Self::merge_expressions`], which provides the stack for it.
    fn merge_expressions_inner(
        &mut self,
        expressions: &[&Expression],
        tree: Option<&Tree>,
    ) -> Expression {
        self.depth += 1;

        // The value aliases of all declarations (`X=value`) become a single alias.
        let mut alias = None;
        let mut lets = Vec::new();
        let mut bare = Vec::new();
        for expression in expressions {
            let mut expression = *expression;
            if let Expression::Alias(node) = expression {
                let name = alias
                    .get_or_insert_with(|| self.unused_name(&node.name.name))
                    .clone();
                self.aliases.insert(node.name.span, name);
                expression = &node.value;
            }
            self.open_lets(expression, &mut lets);
            bare.push(expression);
        }

        let mut parts = FieldConjuncts::default();
        for expression in bare {
            self.add(&mut parts, expression, tree, false);
        }
        let result = self.assemble(parts, &lets, tree);
        self.depth -= 1;

        match alias {
            None => result,
            Some(name) => Expression::Alias(Box::new(Alias {
                span: build::nowhere(),
                name: build::identifier(&name),
                equals: Place::default(),
                value: result,
                comments: Comments::default(),
            })),
        }
    }

    /// Sorts one conjunct into `parts`, taking `&` and struct literals apart. `tree` is the
    /// evaluated value of the whole field, and `embedded` says whether the conjunct is an
    /// embedding.
    fn add<'e>(
        &mut self,
        parts: &mut FieldConjuncts<'e>,
        expression: &'e Expression,
        tree: Option<&Tree>,
        embedded: bool,
    ) {
        match expression {
            Expression::Parenthesised(node) => self.add(parts, &node.inner, tree, embedded),
            Expression::Struct(node) => {
                self.add_struct(parts, node, if embedded { None } else { tree })
            }
            Expression::Binary(node)
                if node.operator == BinaryOperator::Unification && !embedded =>
            {
                for operand in node.operands() {
                    self.add(parts, operand, tree, false);
                }
            }
            _ if self.is_self_contained(expression) => {
                let is_top = matches!(expression, Expression::Identifier(name) if name.name == "_");
                let is_narrower_than_top = |tree: &Tree| match &tree.content {
                    Content::Kinds(kinds) => !kinds.contains(Kinds::TOP),
                    _ => true,
                };
                let is_redundant = is_top && !embedded && tree.is_some_and(is_narrower_than_top);
                if !is_redundant {
                    parts.values.push(expression);
                }
            }
            _ => {
                let closes = self.is_call_of_close(expression);
                parts.closes |= closes && !embedded;
                let written = self.copy_expression(expression);
                if embedded {
                    parts.embedded.push(written)
                } else {
                    parts.joined.push(written)
                }
            }
        }
    }

    /// Whether an expression calls the predeclared `close`, and not a field of that name.
    fn is_call_of_close(&self, expression: &Expression) -> bool {
        let Expression::Call(call) = expression else {
            return false;
        };
        let Expression::Identifier(name) = &call.function else {
            return false;
        };
        name.name == "close" && self.names.meaning(name).is_none()
    }

    /// Adds the attributes, fields and embeddings of a struct literal to `parts`. A literal that
    /// cannot be merged is added as one embedded value.
    fn add_struct<'e>(
        &mut self,
        parts: &mut FieldConjuncts<'e>,
        node: &'e Struct,
        tree: Option<&Tree>,
    ) {
        for declaration in &node.declarations {
            if let Declaration::Attribute(attribute) = declaration
                && !self.shows_incomplete
                && !is_of_file(attribute)
                && !parts
                    .attributes
                    .iter()
                    .any(|other| other.text == attribute.text)
            {
                parts.attributes.push(Attribute::clone(attribute));
            }
        }

        if stays_whole(node, &self.names) {
            let whole = self.whole_struct(node, tree);
            return parts.embedded.push(whole);
        }

        parts.is_struct = true;
        let mut order = Vec::new();
        for declaration in &node.declarations {
            match declaration {
                Declaration::Field(field) => {
                    let Some((name, quoted)) = fixed_label(&field.label) else {
                        continue;
                    };
                    let key = if quoted {
                        literal::quote_label(&name)
                    } else {
                        name
                    };
                    order.push(key.clone());
                    match parts.fields.entry(key) {
                        Entry::Occupied(mut entry) => {
                            let merged = entry.get_mut();
                            merged.declarations.push(field);
                            merged.constraint = stronger(merged.constraint, field.constraint);
                        }
                        Entry::Vacant(entry) => {
                            let key = entry.key().clone();
                            entry.insert(MergedField {
                                key,
                                constraint: field.constraint,
                                declarations: vec![field],
                            });
                        }
                    }
                }
                Declaration::Ellipsis(_) => parts.open = true,
                _ => {}
            }
        }

        // Own fields come in front of those of embedded structs.
        if !order.is_empty() {
            parts.orders.push(order);
        }
        for declaration in &node.declarations {
            if let Declaration::Embedding(embedding) = declaration {
                self.add(parts, &embedding.value, None, true);
            }
        }
    }

    /// Builds one expression from the conjuncts of a field. `lets` are the spans of the `let`s that
    /// the conjuncts declare, and `tree` is the field's evaluated value.
    ///
    /// The result has the operands of `&` first, and then one struct with the `let`s, attributes,
    /// embeddings and fields, in that order. The fields must be written before `close_lets` is
    /// called, because a `let` is kept only if something has referred to it.
    fn assemble(
        &mut self,
        mut parts: FieldConjuncts<'_>,
        lets: &[pravo_diag::Span],
        tree: Option<&Tree>,
    ) -> Expression {
        if !parts.values.is_empty() {
            let value = self.fold_constants(&parts.values);
            parts.embedded.push(value);
        }

        let mut members: Vec<Declaration> = parts
            .attributes
            .drain(..)
            .map(|attribute| Declaration::Attribute(Box::new(attribute)))
            .collect();
        let attributed = !members.is_empty();

        let mut fields = Vec::new();
        let evaluated: HashMap<&str, &tree::Field> = tree.map_or_else(HashMap::new, |tree| {
            tree.fields
                .iter()
                .rev()
                .map(|field| (&*field.name, field))
                .collect()
        });
        for key in order::sorted(&parts.orders) {
            if let Some(merged) = parts.fields.get(&key) {
                fields.push(self.field(merged, evaluated.get(key.trim_matches('"')).copied()));
            }
        }

        // Only now is it known which `let`s are referred to.
        let bindings = self.close_lets(lets);
        let close = (parts.closes || tree.is_some_and(|tree| tree.closes_alone)) && !parts.open;
        let wrap = |declarations: Vec<Declaration>| {
            let inner = build::structure(declarations);
            if close {
                build::call(build::name("close"), vec![inner])
            } else {
                inner
            }
        };

        // Without fields, a single value may need no braces of its own.
        if fields.is_empty() && !parts.open {
            match parts.embedded.len() + parts.joined.len() {
                0 if !attributed && bindings.is_empty() => {
                    return if parts.is_struct {
                        wrap(Vec::new())
                    } else {
                        build::name("_")
                    };
                }
                1 => {
                    let only = parts
                        .joined
                        .pop()
                        .or_else(|| parts.embedded.pop())
                        .unwrap_or_else(|| build::name("_"));
                    if !attributed && bindings.is_empty() {
                        return only;
                    }
                    if let Expression::Struct(inner) = only {
                        return wrap(
                            bindings
                                .into_iter()
                                .chain(members)
                                .chain(inner.declarations)
                                .collect(),
                        );
                    }
                    parts.embedded.push(only);
                }
                _ => {}
            }
        }

        members.extend(parts.embedded.drain(..).map(build::embedding));
        members.extend(
            fields
                .into_iter()
                .map(|field| Declaration::Field(Box::new(field))),
        );
        if parts.open {
            members.push(Declaration::Ellipsis(Box::new(build::ellipsis(None))));
        }
        let members: Vec<Declaration> = bindings.into_iter().chain(members).collect();

        if parts.joined.is_empty() {
            return wrap(members);
        }
        if parts.is_struct || !members.is_empty() {
            parts.joined.push(wrap(members));
        }
        build::chain(BinaryOperator::Unification, parts.joined)
    }

    /// Writes one field from all its declarations. `found` is the evaluated field, if it is known.
    fn field(&mut self, merged: &MergedField<'_>, found: Option<&tree::Field>) -> Field {
        let arc = found.map(|field| &field.value);
        // A field that another conjunct makes regular is regular here too.
        let constraint = if found.is_some_and(|field| field.constraint.is_none()) {
            None
        } else {
            merged.constraint
        };

        let values: Vec<&Expression> = merged
            .declarations
            .iter()
            .map(|field| &field.value)
            .collect();
        let is_definition = merged.key.starts_with('#') || merged.key.starts_with("_#");
        if is_definition && let Some(excerpt) = &mut self.excerpt {
            excerpt.definitions += 1;
        }
        let value = self.merge_expressions(&values, arc);
        if is_definition && let Some(excerpt) = &mut self.excerpt {
            excerpt.definitions -= 1;
        }

        let label = build::label(&merged.key, false);
        let mut field = build::field(label, constraint, value);
        if found.is_some()
            && let Some(first) = merged.declarations.first()
            && let Some(path) = self.names.path(first.span)
        {
            field.span = self.links.write(path.clone());
        }
        field.attributes = distinct_attributes(&merged.declarations);
        if !self.shows_incomplete {
            field.comments = documentation(&merged.declarations);
        }
        self.collapse(&mut field);
        field
    }

    /// Whether an expression has no references in it, so that it can be computed.
    fn is_self_contained(&self, expression: &Expression) -> bool {
        match expression {
            Expression::Parenthesised(node) => self.is_self_contained(&node.inner),
            Expression::Literal(_) | Expression::Bottom(_) => true,
            Expression::Identifier(name) => name.name == "_" || self.names.meaning(name).is_none(),
            Expression::Unary(node) => {
                node.operator != UnaryOperator::Default && self.is_self_contained(&node.operand)
            }
            Expression::Binary(node) => {
                node.operator != BinaryOperator::Disjunction
                    && node
                        .operands()
                        .into_iter()
                        .all(|operand| self.is_self_contained(operand))
            }
            _ => false,
        }
    }

    /// An identifier as it appears in the output, where `let`s and aliases may have new names. Also
    /// records the use of the field, `let` or import that it refers to.
    pub(super) fn renamed(&mut self, identifier: &Identifier) -> Expression {
        let Some(meaning) = self.names.meaning(identifier).cloned() else {
            return build::name(&identifier.name);
        };
        let name = match meaning {
            Resolution::Field | Resolution::PostfixAlias(_) | Resolution::Quoted => {
                let label = if let Resolution::PostfixAlias(place) = meaning {
                    self.names.label(place)
                } else {
                    None
                };
                let mut name = build::identifier(label.unwrap_or(&identifier.name));
                if !self.shows_incomplete
                    && !self.skips_links
                    && let Some(path) = self.names.path(identifier.span)
                {
                    name.span = self.links.refer(self.names.shared(path));
                }
                return Expression::Identifier(Box::new(name));
            }
            Resolution::Let(span) => self.refer_to_let(span),
            Resolution::Pattern(span) | Resolution::Value(span) => self.aliases.get(&span).cloned(),
            Resolution::Import(path, local) => {
                self.import(&path, &local);
                Some(local)
            }
        };
        build::name(&name.unwrap_or_else(|| identifier.name.clone()))
    }
}

/// Whether an attribute is about the file, not about its struct.
fn is_of_file(attribute: &Attribute) -> bool {
    matches!(attribute.name(), "extern" | "experiment" | "if" | "ignore")
}

/// The stronger of two field constraints.
fn stronger(a: Option<Constraint>, b: Option<Constraint>) -> Option<Constraint> {
    match (a, b) {
        (None, _) | (_, None) => None,
        (Some(Constraint::Required), _) | (_, Some(Constraint::Required)) => {
            Some(Constraint::Required)
        }
        _ => Some(Constraint::Optional),
    }
}

/// The attributes of all declarations of a field, without repetitions.
fn distinct_attributes(declarations: &[&Field]) -> Vec<Attribute> {
    let mut distinct: Vec<Attribute> = Vec::new();
    for attribute in declarations.iter().flat_map(|field| &field.attributes) {
        if !distinct.iter().any(|other| other.text == attribute.text) {
            let mut attribute = Attribute::clone(attribute);
            attribute.space = Space::Blank;
            distinct.push(attribute);
        }
    }
    distinct
}

/// The distinct doc comments of all declarations of a field. A comment above `a: b: 1` belongs to
/// `b`, so it is skipped for `a`.
fn documentation(declarations: &[&Field]) -> Comments {
    let mut out = Comments::default();
    for field in declarations {
        if is_chain(field) {
            continue;
        }
        for group in field.comments.groups().iter().filter(|group| group.doc) {
            if !out
                .groups()
                .iter()
                .any(|other| other.text() == group.text())
            {
                out.add(group.clone());
            }
        }
    }
    out
}

/// Whether the value is another field without braces, `a: b: 1`, that can be merged.
fn is_chain(field: &Field) -> bool {
    let Expression::Struct(inner) = &field.value else {
        return false;
    };
    let [Declaration::Field(only)] = inner.declarations.as_slice() else {
        return false;
    };
    inner.open.is_none() && fixed_label(&only.label).is_some()
}
