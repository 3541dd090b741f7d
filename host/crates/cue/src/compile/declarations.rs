//! Declares the names of fields, aliases and lets in their scopes.

use pravo_diag::codes;

use super::lowering::Lowering;
use super::scopes::{NameBinding, Scope};
use crate::intern::is_identifier;
use crate::program::{ExprId, LetId, LoweredLet};
use crate::syntax::ast;

impl<'c, 'a> Lowering<'c, 'a> {
    /// Declares the names of a struct's fields, aliases and lets.
    pub(super) fn declare(&mut self, scope: &mut Scope<'a>, declarations: &[&'a ast::Declaration]) {
        scope.names.reserve(declarations.len());
        for declaration in declarations {
            match declaration {
                ast::Declaration::Field(field) => self.declare_field(scope, field),
                ast::Declaration::Let(binding) => {
                    let name = self.code.interner.text(&binding.name.name);
                    self.code.lets.push(LoweredLet {
                        value: ExprId::NONE,
                        name,
                    });
                    let id = LetId(self.code.lets.len() as u32 - 1);
                    if scope
                        .names
                        .insert(&binding.name.name, NameBinding::Let(id))
                        .is_some()
                    {
                        let text = format!(
                            "cannot have both a let and another declaration named \"{}\"",
                            binding.name.name
                        );
                        self.error("cue.alias", text, binding.name.span, "rename one of them");
                    }
                    scope.must_be_used.push((&binding.name, false));
                }
                _ => {}
            }
        }
    }

    /// Declares the names that a field brings into its scope: its label if that is an identifier,
    /// and its aliases.
    ///
    /// The aliases of a pattern are not declared here, because they are visible only in its value.
    /// A quoted label declares no name, and is only remembered for the help of an unresolved
    /// reference.
    fn declare_field(&mut self, scope: &mut Scope<'a>, field: &'a ast::Field) {
        let mut label = &field.label;
        let mut alias: Option<&'a ast::Identifier> = None;
        if let ast::Label::Alias(outer) = label {
            alias = Some(&outer.name);
            label = &outer.label;
        }
        if let Some(postfix) = &field.alias {
            alias = Some(&postfix.field).filter(|field| field.name != "_");
            self.declare_key(scope, label, postfix);
        }

        if let ast::Label::Identifier(identifier) = label
            && let Some(resolved) = self.label_of(label)
        {
            if scope.bound(&identifier.name).is_some() {
                self.clash(identifier);
            } else {
                scope
                    .names
                    .insert(&identifier.name, NameBinding::Field(resolved));
            }
        }
        if let ast::Label::Literal(literal) = label {
            scope.quoted.extend(
                literal
                    .text
                    .strip_prefix('"')
                    .and_then(|text| text.strip_suffix('"'))
                    .filter(|name| is_identifier(name)),
            );
        }

        let Some(alias) = alias else { return };
        let meaning = match label {
            ast::Label::Pattern(_) => return,
            ast::Label::Interpolation(interpolation) => NameBinding::Interpolated(interpolation),
            ast::Label::Parenthesised(inner) => NameBinding::Dynamic(&inner.inner),
            _ => match self.label_of(label) {
                Some(label) => NameBinding::Field(label),
                None => return,
            },
        };
        if scope.names.insert(&alias.name, meaning).is_some() {
            let text = format!(
                "alias \"{}\" already declared in the same scope",
                alias.name
            );
            self.error("cue.alias", text, alias.span, "rename one of them");
        }
        scope.must_be_used.push((alias, false));
    }

    /// Declares `K` in `label~(K,V)`, which stands for the label itself.
    fn declare_key(
        &mut self,
        scope: &mut Scope<'a>,
        label: &'a ast::Label,
        postfix: &'a ast::PostfixAlias,
    ) {
        let Some(key) = postfix.label.as_ref().filter(|key| key.name != "_") else {
            return;
        };
        let meaning = match label {
            ast::Label::Pattern(_) => return,
            ast::Label::Interpolation(interpolation) => {
                NameBinding::InterpolatedLabel(interpolation)
            }
            ast::Label::Parenthesised(inner) => NameBinding::DynamicLabel(&inner.inner),
            _ => match self.label_of(label) {
                Some(label) => NameBinding::Label(label),
                None => return,
            },
        };
        scope.names.insert(&key.name, meaning);
    }

    /// Enters a scope. Reports each name that is both a field and an alias or `let`, even if one of
    /// the two is in an enclosing scope.
    pub(super) fn enter(&mut self, scope: Scope<'a>) {
        for identifier in self.scopes.clashes(&scope) {
            self.clash(identifier);
        }
        self.scopes.stack.push(scope);
    }

    /// Reports a name that is both a field and an alias or `let`.
    fn clash(&mut self, identifier: &ast::Identifier) {
        let text = format!(
            "cannot have both a field and an alias or let named \"{}\", even in nested scopes",
            identifier.name
        );
        self.error("cue.alias", text, identifier.span, "rename one of them");
    }

    /// Leaves the innermost scope, and reports its unused aliases and `let`s.
    pub(super) fn pop_scope(&mut self) {
        let Some(scope) = self.scopes.stack.pop() else {
            return;
        };
        for (identifier, used) in scope.must_be_used {
            if !used {
                let text = format!("unreferenced alias or let clause {}", identifier.name);
                let is_type = self
                    .predeclared(&identifier.name, identifier.span)
                    .is_some();
                let help = if is_type {
                    "mark a default with *, and write it next to the type: `*1 | int`"
                } else {
                    "remove it, or use it"
                };
                self.error(codes::CUE_UNUSED, text, identifier.span, help);
            }
        }
    }
}
