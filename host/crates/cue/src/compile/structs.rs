//! Lowers files, struct literals and their fields.

use std::sync::Arc;

use pravo_diag::{Span, codes};

use super::lowering::{Lowering, unparenthesised};
use super::scopes::{NameBinding, Scope};
use crate::intern::{Label, Text};
use crate::program::{Declared, Expr, FieldDeclaration, Presence, Slot, StructId, StructLiteral};
use crate::syntax::ast::{self, Expression};

impl<'c, 'a> Lowering<'c, 'a> {
    /// Lowers a file to a struct literal, and reports its unused imports. Each import has its local
    /// name and its span.
    pub(super) fn file(&mut self, file: &'a ast::File, imports: &[(&'a str, Span)]) -> StructId {
        let mut scope = Scope {
            is_struct: true,
            ..Scope::default()
        };
        for (index, (name, _)) in imports.iter().enumerate() {
            scope.names.insert(name, NameBinding::Import(index));
        }

        self.file = Some(file);
        let declarations: Vec<&ast::Declaration> = file.body().collect();
        let id = self.structure(scope, &declarations, file.span);
        if let Some(literal) = self.code.structs.get_mut(id.0 as usize) {
            literal.braces = false;
        }

        for (index, (name, span)) in imports.iter().enumerate() {
            // As in `cue`, the package clause counts as a use of its name.
            let is_package = file.package().is_some_and(|package| package.name == *name);
            if !is_package && !self.used_imports.get(index).copied().unwrap_or(true) {
                self.error(
                    codes::CUE_UNUSED,
                    format!("imported and not used: \"{name}\""),
                    *span,
                    "remove the import",
                );
            }
        }
        id
    }

    /// Lowers the declarations of a struct or a file in `scope`, and stores the literal.
    fn structure(
        &mut self,
        mut scope: Scope<'a>,
        declarations: &[&'a ast::Declaration],
        span: Span,
    ) -> StructId {
        self.declare(&mut scope, declarations);
        self.enter(scope);

        // The content of an embedded file keeps its positions in that file.
        let is_data = self
            .file
            .is_some_and(|file| file.is_generated_data || span.file != file.span.file);
        let mut literal = StructLiteral {
            declarations: Vec::with_capacity(declarations.len()),
            constraints: Vec::new(),
            patterns: false,
            open: false,
            host: None,
            embeds: false,
            braces: false,
            grouped: false,
            explicit_open: self.experiments.explicit_open,
            deferred: false,
            redeclares: false,
            is_data,
            repeated_by: self.repeated_by,
            attributes: None,
            span,
        };

        let mut attributes = Vec::new();
        for declaration in declarations {
            self.declaration(declaration, &mut literal, &mut attributes);
        }
        if !attributes.is_empty() {
            literal.attributes = Some(attributes.into());
        }

        literal.braces =
            matches!(literal.declarations.as_slice(), [Declared::Embedding(_)]) && !literal.open;
        literal.constraints.sort_by_key(|(label, _)| *label);
        let is_constrained = |label: Label| {
            literal
                .constraints
                .binary_search_by_key(&label, |(other, _)| *other)
                .is_ok()
        };
        literal.redeclares = !literal.constraints.is_empty()
            && literal
                .declarations
                .iter()
                .any(|declared| matches!(declared, Declared::Field(field) if field.presence == Presence::Member && is_constrained(field.label)));

        self.pop_scope();
        self.code.structs.push(literal);
        StructId(self.code.structs.len() as u32 - 1)
    }

    /// Lowers one declaration into `literal`, and updates the flags that summarise the literal. An
    /// attribute is appended to `attributes`.
    fn declaration(
        &mut self,
        declaration: &'a ast::Declaration,
        literal: &mut StructLiteral,
        attributes: &mut Vec<Text>,
    ) {
        match declaration {
            ast::Declaration::Field(field) => {
                let comments = self.comments_above(field);
                if let Some(declared) = self.field_with_mark(field) {
                    self.document(&declared, comments);
                    match &declared {
                        Declared::Field(field) if field.presence != Presence::Member => {
                            literal
                                .constraints
                                .push((field.label, literal.declarations.len() as u32));
                        }
                        Declared::Pattern { .. } => literal.patterns = true,
                        Declared::Dynamic { .. } => literal.deferred = true,
                        _ => {}
                    }
                    literal.declarations.push(declared);
                }
            }

            ast::Declaration::Let(binding) => {
                if let Some(NameBinding::Let(id)) = self.innermost_binding(&binding.name.name) {
                    // In its own value, the name of a `let` refers to the `let` only if it has no
                    // other meaning.
                    self.scopes.hide(Some(&binding.name.name));
                    let value = self.expression(&binding.value);
                    self.scopes.hide(None);
                    if let Some(lowered) = self.code.lets.get_mut(id.0 as usize) {
                        lowered.value = value;
                    }
                }
            }

            ast::Declaration::Embedding(embedding) => {
                let value = self.expression(&embedding.value);
                literal.embeds = true;
                literal.declarations.push(Declared::Embedding(value));
            }
            ast::Declaration::Comprehension(comprehension) => {
                let id = self.comprehension(comprehension);
                literal.deferred = true;
                literal.embeds = true;
                literal.declarations.push(Declared::Comprehension(id.0));
            }

            ast::Declaration::Ellipsis(_) => literal.open = true,
            ast::Declaration::Attribute(attribute) => {
                let text = self.code.interner.text(&attribute.text);
                attributes.push(text);
                if attribute.name() == "host" {
                    literal.host = Some(self.code.interner.text(attribute.body().trim()));
                }
            }
            _ => {}
        }
    }

    /// What a name is bound to in the innermost scope.
    fn innermost_binding(&self, name: &str) -> Option<NameBinding<'a>> {
        self.scopes
            .stack
            .last()
            .and_then(|scope| scope.names.get(name))
            .copied()
    }

    fn attributes(&mut self, attributes: &[ast::Attribute]) -> Option<Arc<[Text]>> {
        if attributes.is_empty() {
            return None;
        }
        Some(
            attributes
                .iter()
                .map(|attribute| self.code.interner.text(&attribute.text))
                .collect(),
        )
    }

    /// Lowers a field, and notes its value as sensitive if the field or one around it has
    /// `@sensitive()`. The mark is on the value and not the field, so that it goes wherever the
    /// value is unified. In generated data, `@mark(sensitive)` has the same effect.
    fn field_with_mark(&mut self, field: &'a ast::Field) -> Option<Declared> {
        let is_generated_data = self.file.is_some_and(|file| file.is_generated_data);
        let declares_secret = |attribute: &ast::Attribute| {
            attribute.name() == "sensitive"
                || is_generated_data && attribute.text == "@mark(sensitive)"
        };

        let outer = self.is_sensitive;
        self.is_sensitive |= field.attributes.iter().any(declares_secret);
        let declared = self.field(field);
        if std::mem::replace(&mut self.is_sensitive, outer)
            && let Some(
                Declared::Field(FieldDeclaration { slot, .. })
                | Declared::Dynamic { slot, .. }
                | Declared::Pattern { slot, .. },
            ) = &declared
        {
            self.sensitive.push(slot.value);
        }
        declared
    }

    /// Lowers a field, a pattern or a field with a computed label. Returns `None` if the label is
    /// invalid.
    fn field(&mut self, field: &'a ast::Field) -> Option<Declared> {
        let presence = match field.constraint {
            None => Presence::Member,
            Some(ast::Constraint::Optional) => Presence::Optional,
            Some(ast::Constraint::Required) => Presence::Required,
        };
        let attributes = self.attributes(&field.attributes);
        let (alias, label) = match &field.label {
            ast::Label::Alias(alias) => (Some(&alias.name), &alias.label),
            label => (None, label),
        };

        // The value gets a frame of its own for the aliases that refer to this field or its label.
        let mut frame = Scope::default();
        if let Some(postfix) = &field.alias {
            if let Some(key) = &postfix.label {
                frame.names.insert(&key.name, NameBinding::FrameLabel);
            }
            match label {
                ast::Label::Identifier(_) | ast::Label::Literal(_) => {}
                _ if postfix.field.name == "_" => {}
                ast::Label::Pattern(_) => frame.declare(&postfix.field),
                _ => {
                    frame.names.insert(&postfix.field.name, NameBinding::This);
                    frame.repeated = Some(&postfix.field.name);
                    frame.alias = Some(&postfix.field);
                }
            }
        }

        match label {
            ast::Label::Pattern(list) => {
                let element = list.elements.first()?;
                let pattern = match element {
                    Expression::Alias(inner) => {
                        frame
                            .names
                            .insert(&inner.name.name, NameBinding::FrameLabel);
                        frame.pattern = Some(unparenthesised(&field.value).span());
                        frame.alias = Some(&inner.name);
                        self.expression(&inner.value)
                    }
                    other => self.expression(other),
                };
                if let Some(alias) = alias {
                    frame.declare(alias);
                }
                let slot = self.slot(frame, &field.value);
                self.code.note_general(slot.value);
                Some(Declared::Pattern { pattern, slot })
            }

            ast::Label::Interpolation(interpolation) => {
                if let Some(alias) = alias {
                    frame.names.insert(&alias.name, NameBinding::This);
                    frame.repeated = Some(&alias.name);
                    frame.alias = Some(alias);
                }
                let label = self.interpolation(interpolation);
                let slot = self.slot(frame, &field.value);
                Some(Declared::Dynamic {
                    label,
                    presence,
                    slot,
                    attributes,
                })
            }

            ast::Label::Parenthesised(inner) => {
                let label = self.expression(&inner.inner);
                let slot = self.slot(frame, &field.value);
                Some(Declared::Dynamic {
                    label,
                    presence,
                    slot,
                    attributes,
                })
            }

            _ => {
                let span = label.span();
                let label = self.label_of(label)?;
                self.path.push(label);
                let slot = self.slot(frame, &field.value);
                self.path.pop();
                Some(Declared::Field(FieldDeclaration {
                    label,
                    presence,
                    slot,
                    span,
                    attributes,
                }))
            }
        }
    }

    /// Lowers the value of a field, pattern or element. `frame` has the aliases of the field, and
    /// is entered only if the value needs it.
    ///
    /// `Slot::framed` must be set exactly if `frame` was entered, because the evaluator then
    /// creates a matching frame and references count frames upwards. A value with an alias
    /// (`X=value`) that is not a struct literal is listed in `carried`, so that the alias can be
    /// rebound to each node that refers to the field.
    pub(super) fn slot(&mut self, mut frame: Scope<'a>, value: &'a Expression) -> Slot {
        let mut value = value;
        if let Expression::Alias(alias) = value
            && let Expression::Struct(structure) = &alias.value
        {
            // The alias means the struct that the literal ends up in, wherever it is referred to
            // from.
            let names = !frame.names.is_empty();
            if names {
                self.enter(frame);
            }

            let mut scope = Scope {
                is_struct: true,
                ..Scope::default()
            };
            scope.names.insert(&alias.name.name, NameBinding::This);
            scope.must_be_used.push((&alias.name, false));
            let declarations: Vec<&ast::Declaration> = structure.declarations.iter().collect();
            let id = self.structure(scope, &declarations, structure.span);
            let value = self.code.add(Expr::Struct(id.0), structure.span);
            if names {
                self.pop_scope();
            }
            return Slot {
                value,
                framed: names,
            };
        }

        let mut carried = false;
        if let Expression::Alias(alias) = value {
            frame.names.insert(&alias.name.name, NameBinding::This);
            frame.must_be_used.push((&alias.name, false));
            value = &alias.value;
            carried = true;
        }
        if self.experiments.postfix_alias && matches!(unparenthesised(value), Expression::List(_)) {
            // `self` in a list means the list.
            frame.is_struct = true;
        }

        if frame.names.is_empty() && !frame.is_struct {
            return Slot {
                value: self.expression(value),
                framed: false,
            };
        }
        self.enter(frame);
        let value = self.expression(value);
        self.pop_scope();
        if carried {
            self.code.carried.push(value);
        }
        Slot {
            value,
            framed: true,
        }
    }

    /// Lowers a struct literal in a new scope.
    pub(super) fn braces(&mut self, structure: &'a ast::Struct) -> StructId {
        let declarations: Vec<&ast::Declaration> = structure.declarations.iter().collect();
        self.structure(
            Scope {
                is_struct: true,
                ..Scope::default()
            },
            &declarations,
            structure.span,
        )
    }
}
