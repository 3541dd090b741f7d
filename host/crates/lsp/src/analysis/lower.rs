//! Builds a [`Tree`] from CUE's syntax tree. The scopes are those of the compiler in `pravo_cue`.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use pravo_cue::syntax::ast::{
    self, BinaryOperator, Clause, Declaration, Expression, LiteralKind, SelectorName, UnaryOperator,
};
use pravo_cue::syntax::{MAXIMUM_DEPTH, literal};
use pravo_diag::Span;
use pravo_specification::PROVIDERS;
use pravo_specification::package::package_name;

use super::repair::{self, Insertions};
use super::tree::{Binding, Field, Id, Key, Kind, Label, Scope, Struct, Syntax, Tree, Variable};

/// Parses a file, as far as that is possible. `cursor` is the offset of a word that is being typed.
pub(super) fn lower(path: PathBuf, text: Arc<str>, cursor: Option<usize>) -> Tree {
    let repair::Repaired {
        file,
        insertions,
        has_errors,
    } = repair::parse(&text, cursor);
    let has_package_clause = file.package().is_some();
    let tree = Tree {
        path,
        text,
        nodes: Vec::new(),
        scopes: vec![Scope::default()],
        has_package_clause,
        has_errors,
    };
    let mut lowering = Lowering {
        tree,
        insertions,
        scope: 0,
        depth: 0,
    };
    let root = lowering.add(file.span, None, Kind::Other);
    file.imports().for_each(|import| lowering.import(import));
    let body = lowering.declarations(root, &file.declarations, "");
    lowering.set(root, Kind::Struct(body));
    lowering.tree.nodes.shrink_to_fit();
    lowering.tree
}

struct Lowering {
    tree: Tree,
    insertions: Insertions,
    scope: usize,
    depth: usize,
}

impl Lowering {
    fn range(&self, span: Span) -> Range<usize> {
        self.insertions.original(span.start as usize)..self.insertions.original(span.end as usize)
    }

    /// Appends a node and returns its id. A node with children is added as [`Kind::Other`] and
    /// completed with [`Self::set`], so that parents come before their children.
    fn add(&mut self, span: Span, parent: Option<Id>, kind: Kind) -> Id {
        self.tree.nodes.push(Syntax {
            range: self.range(span),
            parent,
            kind,
        });
        self.tree.nodes.len() - 1
    }

    fn set(&mut self, id: Id, kind: Kind) {
        if let Some(node) = self.tree.nodes.get_mut(id) {
            node.kind = kind;
        }
    }

    fn open_scope(&mut self) {
        self.tree.scopes.push(Scope {
            parent: Some(self.scope),
            ..Scope::default()
        });
        self.scope = self.tree.scopes.len() - 1;
    }

    fn declare(&mut self, name: &str, id: Id) {
        if name != "_"
            && let Some(scope) = self.tree.scopes.get_mut(self.scope)
        {
            scope.names.insert(name.into(), id);
        }
    }

    /// Turns the node `id` into a variable, and declares the variable in the current scope.
    fn bind(&mut self, id: Id, name: &str, span: Span, binding: Binding, documentation: String) {
        self.set(
            id,
            Kind::Variable(Box::new(Variable {
                name: name.into(),
                name_range: self.range(span),
                binding,
                documentation,
            })),
        );
        self.declare(name, id);
    }

    fn variable(&mut self, name: &ast::Identifier, binding: Binding) {
        let id = self.add(name.span, None, Kind::Other);
        self.bind(id, &name.name, name.span, binding, String::new());
    }

    fn import(&mut self, import: &ast::ImportSpec) {
        let path = literal::label(&import.path.text);
        let id = self.add(import.span, None, Kind::Other);
        let (name, span) = import.name.as_ref().map_or_else(
            || (import_name(&path), import.path.span),
            |name| (name.name.clone(), name.span),
        );
        self.bind(id, &name, span, Binding::Import(path), String::new());
    }

    /// Lowers the body of the struct `parent`. `above` is the documentation of the `a` in `a: b:
    /// 1`, which belongs to `b`.
    fn declarations(&mut self, parent: Id, declarations: &[Declaration], above: &str) -> Struct {
        if let Some(scope) = self.tree.scopes.get_mut(self.scope) {
            scope.literal = Some(parent);
        }
        let mut lowered = Struct::default();
        for declaration in declarations {
            let id = match declaration {
                Declaration::Field(field) => self.field(parent, field, above),
                Declaration::Let(binding) => {
                    let id = self.add(binding.span, None, Kind::Other);
                    let value = self.expression(&binding.value, Some(id));
                    self.bind(
                        id,
                        &binding.name.name,
                        binding.name.span,
                        Binding::Let(value),
                        documentation(&binding.comments),
                    );
                    id
                }
                Declaration::Embedding(embedding) => {
                    self.expression(&embedding.value, Some(parent))
                }
                Declaration::Comprehension(comprehension) => {
                    let id = self.add(comprehension.span, Some(parent), Kind::Other);
                    let kind = self.comprehension(id, comprehension);
                    self.set(id, kind);
                    id
                }
                Declaration::Attribute(attribute) => {
                    lowered.is_module |= attribute.text == "@host(module)";
                    continue;
                }
                _ => continue,
            };
            lowered.declarations.push(id);
        }
        lowered
    }

    /// Lowers a field with its label, aliases and value. `above` is the documentation that the
    /// field inherits in `a: b: 1`.
    ///
    /// The order of the nodes matters: `Snapshot::label_reader` looks for a label's variables
    /// between the field's id and that of its value.
    fn field(&mut self, parent: Id, field: &ast::Field, above: &str) -> Id {
        let id = self.add(field.span, Some(parent), Kind::Other);
        let outer = self.scope;
        let label = self.label(id, field.label.without_alias());
        if let ast::Label::Alias(alias) = &field.label {
            self.variable(&alias.name, Binding::Alias(id));
        }
        if let Some(alias) = &field.alias {
            self.variable(&alias.field, Binding::Alias(id));
            alias
                .label
                .iter()
                .filter(|key| key.name != "_")
                .for_each(|key| self.variable(key, Binding::Label));
        }

        let documentation = above.to_owned() + &documentation(&field.comments);
        let value = match &field.value {
            Expression::Struct(chain) if chain.open.is_none() => {
                let value = self.add(chain.span, Some(id), Kind::Other);
                let kind = self.structure(value, chain, &documentation);
                self.set(value, kind);
                value
            }
            Expression::Alias(alias) => {
                self.open_scope();
                self.variable(&alias.name, Binding::Alias(id));
                self.expression(&alias.value, Some(id))
            }
            value => self.expression(value, Some(id)),
        };
        self.scope = outer;

        let lowered = Field {
            label,
            label_range: self.range(field.label.without_alias().span()),
            constraint: field.constraint,
            value,
            documentation,
            is_sensitive: field.attributes.iter().any(|attribute| {
                attribute.name() == "sensitive" || attribute.text == "@mark(sensitive)"
            }),
            is_deprecated: field
                .attributes
                .iter()
                .any(|attribute| attribute.name() == "deprecated"),
        };
        self.set(id, Kind::Field(Box::new(lowered)));
        id
    }

    /// Lowers the label of `field`, and declares it if it is an identifier. A pattern opens a
    /// scope, which the caller closes, because its aliases are visible only in the field's value.
    fn label(&mut self, field: Id, label: &ast::Label) -> Label {
        match label {
            ast::Label::Identifier(identifier) => {
                self.declare(&identifier.name, field);
                Label::Named(Key::identifier(&identifier.name))
            }
            ast::Label::Literal(text) => Label::Named(Key::regular(&literal::label(&text.text))),
            ast::Label::Interpolation(text) => {
                self.operands(&text.expressions);

                // The text around the interpolations narrows down which names the label can have.
                let plain = |piece: Option<&str>| {
                    piece
                        .filter(|piece| !piece.contains(['\\', '"']))
                        .unwrap_or_default()
                        .to_owned()
                };
                let start = text
                    .pieces
                    .first()
                    .and_then(|piece| piece.text.strip_prefix('"')?.strip_suffix("\\("));
                let end = text
                    .pieces
                    .last()
                    .and_then(|piece| piece.text.strip_prefix(')')?.strip_suffix('"'));
                Label::Computed(plain(start), plain(end))
            }
            ast::Label::Parenthesised(inner) => {
                self.expression(&inner.inner, None);
                Label::Computed(String::new(), String::new())
            }
            ast::Label::Pattern(list) => {
                let pattern = match list.elements.first() {
                    Some(pattern) => self.expression(pattern, None),
                    None => self.add(list.span, None, Kind::Other),
                };
                self.open_scope();
                if let Some(Expression::Alias(alias)) = list.elements.first() {
                    self.variable(&alias.name, Binding::Label);
                }
                Label::Pattern(pattern)
            }
            ast::Label::Alias(alias) => self.label(field, &alias.label),
        }
    }

    fn structure(&mut self, id: Id, structure: &ast::Struct, above: &str) -> Kind {
        let outer = self.scope;
        self.open_scope();
        let lowered = Struct {
            is_shorthand: structure.open.is_none(),
            ..self.declarations(id, &structure.declarations, above)
        };
        self.scope = outer;
        Kind::Struct(lowered)
    }

    /// Lowers a comprehension. The variables of its clauses are not visible in its fallback.
    fn comprehension(&mut self, id: Id, comprehension: &ast::Comprehension) -> Kind {
        let outer = self.scope;
        comprehension
            .clauses
            .iter()
            .for_each(|clause| self.clause(clause));
        let mut bodies = vec![self.expression(&comprehension.value, Some(id))];
        self.scope = outer;
        if let Some(fallback) = &comprehension.fallback {
            let body = self.add(fallback.body.span, Some(id), Kind::Other);
            let kind = self.structure(body, &fallback.body, "");
            self.set(body, kind);
            bodies.push(body);
        }
        Kind::Comprehension(bodies)
    }

    /// Lowers a clause of a comprehension, and opens a scope if the clause binds variables.
    ///
    /// The caller closes the scope. The key of a `for` must be added directly before its value
    /// variable, because `use_as_whole` finds the key at the preceding id.
    fn clause(&mut self, clause: &Clause) {
        let (name, value) = match clause {
            Clause::For(clause) => {
                let source = self.expression(&clause.source, None);
                self.open_scope();
                clause
                    .key
                    .iter()
                    .for_each(|key| self.variable(key, Binding::Label));
                return self.variable(&clause.value, Binding::Each(source));
            }
            Clause::If(clause) => return self.operands([&clause.condition]),
            Clause::Let(clause) => (&clause.name, &clause.value),
            Clause::Try(clause) => match &clause.binding {
                Some(binding) => (&binding.name, &binding.value),
                None => return,
            },
        };
        let id = self.add(name.span, None, Kind::Other);
        let value = self.expression(value, Some(id));
        self.open_scope();
        self.bind(
            id,
            &name.name,
            name.span,
            Binding::Let(value),
            String::new(),
        );
    }

    /// Lowers expressions that are not unified into the node that contains them.
    fn operands<'e>(&mut self, operands: impl IntoIterator<Item = &'e Expression>) {
        for operand in operands {
            self.expression(operand, None);
        }
    }

    /// Lowers expressions that contribute their values to `parent`.
    fn parts<'e>(
        &mut self,
        parent: Id,
        parts: impl IntoIterator<Item = &'e Expression>,
    ) -> Vec<Id> {
        parts
            .into_iter()
            .map(|part| self.expression(part, Some(parent)))
            .collect()
    }

    /// Lowers an expression, and returns the id of its node. `parent` is the node that it is
    /// unified into, and `None` for an operand. Beyond the depth limit, the node stays
    /// [`Kind::Other`] and the tree is marked as having errors, which makes a rename refuse.
    fn expression(&mut self, expression: &Expression, parent: Option<Id>) -> Id {
        let id = self.add(expression.span(), parent, Kind::Other);
        // The parser's limit on depth does not count the links of a chain.
        if self.depth >= MAXIMUM_DEPTH {
            self.tree.has_errors = true;
            return id;
        }
        self.depth += 1;
        let kind = self.kind(id, expression);
        self.depth -= 1;
        self.set(id, kind);
        id
    }

    /// Lowers the children of the expression whose node is `id`, and returns that node's kind.
    fn kind(&mut self, id: Id, expression: &Expression) -> Kind {
        match expression {
            Expression::Identifier(identifier) => Kind::Reference {
                name: identifier.name.as_str().into(),
                scope: self.scope,
            },
            Expression::Literal(literal) => Kind::Literal(literal.kind),
            Expression::Struct(structure) => self.structure(id, structure, ""),
            Expression::List(list) => self.list(id, list),
            Expression::Comprehension(comprehension) => self.comprehension(id, comprehension),
            Expression::Selector(selector) => self.selector(selector),
            Expression::Index(index) => self.index(index),
            Expression::Ellipsis(rest) => Kind::All(self.parts(id, &rest.value)),
            Expression::Alias(alias) => Kind::All(self.parts(id, [&alias.value])),
            Expression::Parenthesised(inner) => Kind::All(self.parts(id, [&inner.inner])),
            Expression::Postfix(postfix) => Kind::All(self.parts(id, [&postfix.operand])),
            Expression::Unary(unary) if unary.operator == UnaryOperator::Default => {
                Kind::All(self.parts(id, [&unary.operand]))
            }
            Expression::Binary(binary) if binary.operator == BinaryOperator::Unification => {
                Kind::All(self.parts(id, binary.operands()))
            }
            Expression::Binary(binary) if binary.operator == BinaryOperator::Disjunction => {
                Kind::Any(self.parts(id, binary.operands()))
            }
            Expression::Call(call)
                if call.restores_closedness()
                    || matches!(&call.function, Expression::Identifier(function) if function.name == "close") =>
            {
                self.operands([&call.function]);
                Kind::All(self.parts(id, &call.arguments))
            }
            Expression::Interpolation(text) => {
                self.operands(&text.expressions);
                Kind::Interpolation
            }
            Expression::Unary(unary) => self.other([&unary.operand]),
            Expression::Binary(binary) => self.other(binary.operands()),
            Expression::Call(call) => {
                self.other(std::iter::once(&call.function).chain(&call.arguments))
            }
            Expression::Slice(slice) => self.other(
                std::iter::once(&slice.operand)
                    .chain(&slice.low)
                    .chain(&slice.high),
            ),
            Expression::Bottom(_) | Expression::Bad(_) => Kind::Other,
        }
    }

    fn other<'e>(&mut self, operands: impl IntoIterator<Item = &'e Expression>) -> Kind {
        self.operands(operands);
        Kind::Other
    }

    /// Lowers a list literal. `rest` is its final `...`, and `fixed` counts the elements before the
    /// first comprehension, which are the only ones whose indexes are known.
    fn list(&mut self, id: Id, list: &ast::List) -> Kind {
        let mut elements = self.parts(id, &list.elements);
        let rest =
            elements.pop_if(|_| matches!(list.elements.last(), Some(Expression::Ellipsis(_))));
        let fixed = list
            .elements
            .iter()
            .position(|element| matches!(element, Expression::Comprehension(_)))
            .unwrap_or(elements.len());
        Kind::List {
            elements,
            fixed,
            rest,
        }
    }

    fn selector(&mut self, selector: &ast::Selector) -> Kind {
        let key = match &selector.name {
            SelectorName::Identifier(name) => Key::identifier(&name.name),
            SelectorName::String(name) => Key::regular(&literal::label(&name.text)),
        };
        Kind::Select {
            operand: self.expression(&selector.operand, None),
            key,
            name: self.range(selector.name.span()),
            is_index: false,
        }
    }

    fn index(&mut self, index: &ast::Index) -> Kind {
        let operand = self.expression(&index.operand, None);
        match &index.index {
            Expression::Literal(name) if name.kind == LiteralKind::String => Kind::Select {
                operand,
                key: Key::regular(&literal::label(&name.text)),
                name: self.range(name.span),
                is_index: true,
            },
            Expression::Literal(number) => Kind::Element {
                operand,
                index: number.text.parse().ok(),
            },
            computed => {
                self.operands([computed]);
                Kind::Element {
                    operand,
                    index: None,
                }
            }
        }
    }
}

fn documentation(comments: &ast::Comments) -> String {
    comments.doc().map(ast::CommentGroup::text).collect()
}

/// The name of an import that does not give one.
fn import_name(path: &str) -> String {
    match path.split_once(':') {
        Some((_, qualifier)) => qualifier.to_owned(),
        None if path.starts_with(PROVIDERS) || path.starts_with("pravo.dev/modules/") => {
            package_name(path)
        }
        None => path
            .split('@')
            .next()
            .and_then(|path| path.rsplit('/').next())
            .unwrap_or(path)
            .to_owned(),
    }
}
