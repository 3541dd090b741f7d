//! Looks for resources in code that cannot be evaluated, because its guard or its label is unknown.
//!
//! A value counts as a resource if it selects a type, or unifies with a definition or a `let` that
//! does.

use pravo_cue::syntax::ast::{
    BinaryOperator, Clause, Comprehension, Declaration, Expression, Label, SelectorName,
    UnaryOperator,
};
use pravo_diag::Span;

use super::names::Names;
use crate::literals;
use crate::load::Package;

/// Recursion is bounded: the parser limits the depth of a tree.
pub(super) struct Search<'p> {
    packages: &'p [Package],
    names: &'p Names,
}

impl<'p> Search<'p> {
    pub(super) fn new(packages: &'p [Package], names: &'p Names) -> Self {
        Self { packages, names }
    }

    /// The resources that depend on the clause, label or value at a position, with their names
    /// unless those are computed.
    pub(super) fn resources_at(&self, at: Span) -> Option<Vec<Option<String>>> {
        let mut names = Vec::new();
        match self.conditional_at(at)? {
            Conditional::Comprehension(comprehension) => {
                self.yields(&comprehension.value, &mut names);
                if let Some(fallback) = &comprehension.fallback {
                    self.declarations(&fallback.body.declarations, &mut names);
                }
            }
            Conditional::Field(value) | Conditional::Value(value) if self.is_resource(value) => {
                names.push(None)
            }
            Conditional::Field(_) | Conditional::Value(_) => {}
        }
        (!names.is_empty()).then_some(names)
    }

    /// Whether a position is in a reference that is a conjunct of its field.
    pub(super) fn is_reference(&self, at: Span) -> bool {
        matches!(self.conditional_at(at), Some(Conditional::Value(value)) if has_reference_conjunct(value, at))
    }

    fn conditional_at(&self, at: Span) -> Option<Conditional<'p>> {
        let mut files = self
            .packages
            .iter()
            .flat_map(|package| package.files.iter())
            .filter(|file| file.span.file == at.file);
        files.find_map(|file| {
            file.body()
                .into_iter()
                .find_map(|declaration| find_in_declaration(declaration, at))
        })
    }

    fn yields(&self, value: &'p Expression, names: &mut Vec<Option<String>>) {
        match value {
            Expression::Struct(inner) => self.declarations(&inner.declarations, names),
            other if self.is_resource(other) => names.push(None),
            _ => {}
        }
    }

    fn declarations(&self, declarations: &'p [Declaration], names: &mut Vec<Option<String>>) {
        for declaration in declarations {
            match declaration {
                Declaration::Field(field) if self.is_resource(&field.value) => {
                    names.push(literals::name(&field.label));
                }
                Declaration::Embedding(embedding) if self.is_resource(&embedding.value) => {
                    names.push(None)
                }
                Declaration::Comprehension(inner) => self.yields(&inner.value, names),
                _ => {}
            }
        }
    }

    /// Whether a value is or contains a resource.
    pub(super) fn is_resource(&self, value: &'p Expression) -> bool {
        match value {
            Expression::Parenthesised(inner) => self.is_resource(&inner.inner),
            Expression::Alias(alias) => self.is_resource(&alias.value),
            Expression::Struct(inner) => {
                let mut names = Vec::new();
                self.declarations(&inner.declarations, &mut names);
                !names.is_empty()
            }
            Expression::List(list) => list
                .elements
                .iter()
                .any(|element| self.is_resource(element)),
            Expression::Comprehension(inner) => self.is_resource(&inner.value),
            Expression::Unary(unary) => self.is_resource(&unary.operand),
            Expression::Binary(binary) => binary
                .operands()
                .into_iter()
                .any(|operand| self.is_resource(operand)),
            Expression::Index(index) => self.holds_types(&index.operand),
            Expression::Selector(selector) if self.holds_types(&selector.operand) => true,
            // A `let` cannot be selected.
            Expression::Selector(_) => last_name(value)
                .is_some_and(|name| name.contains('#') && self.names.templates.contains(name)),
            _ => last_name(value).is_some_and(|name| self.names.templates.contains(name)),
        }
    }

    /// Whether an expression ends in `.#Resource` or the like, or in a short name for one.
    pub(super) fn holds_types(&self, value: &Expression) -> bool {
        match value {
            Expression::Parenthesised(inner) => self.holds_types(&inner.inner),
            Expression::Unary(unary) => self.holds_types(&unary.operand),
            Expression::Binary(binary) => binary.operands().into_iter().any(|operand| self.holds_types(operand)),
            Expression::Struct(inner) => inner
                .declarations
                .iter()
                .any(|declaration| matches!(declaration, Declaration::Embedding(embedding) if self.holds_types(&embedding.value))),
            _ => last_name(value).is_some_and(|name| self.names.holders.contains(name)),
        }
    }
}

/// The identifier that a reference is or ends in.
fn last_name(value: &Expression) -> Option<&str> {
    match value {
        Expression::Identifier(name) => Some(&name.name),
        Expression::Selector(selector) => match &selector.name {
            SelectorName::Identifier(name) => Some(&name.name),
            _ => None,
        },
        _ => None,
    }
}

/// Whether the reference at a position is the value itself, an operand of `&` or `|`, an element or
/// an embedding.
fn has_reference_conjunct(value: &Expression, at: Span) -> bool {
    if !covers(value.span(), at) {
        return false;
    }
    match value {
        Expression::Identifier(_) | Expression::Selector(_) | Expression::Index(_) => true,
        Expression::Parenthesised(inner) => has_reference_conjunct(&inner.inner, at),
        Expression::Alias(alias) => has_reference_conjunct(&alias.value, at),
        Expression::Unary(unary) => unary.operator == UnaryOperator::Default && has_reference_conjunct(&unary.operand, at),
        Expression::Binary(binary) => {
            matches!(binary.operator, BinaryOperator::Unification | BinaryOperator::Disjunction)
                && binary.operands().into_iter().any(|operand| has_reference_conjunct(operand, at))
        }
        Expression::List(list) => list.elements.iter().any(|element| has_reference_conjunct(element, at)),
        Expression::Struct(inner) => inner
            .declarations
            .iter()
            .any(|declaration| matches!(declaration, Declaration::Embedding(embedding) if has_reference_conjunct(&embedding.value, at))),
        _ => false,
    }
}

/// Code whose result may be missing.
enum Conditional<'p> {
    Comprehension(&'p Comprehension),
    /// The value of a field with a computed label.
    Field(&'p Expression),
    /// A value that may not be complete.
    Value(&'p Expression),
}

fn covers(span: Span, at: Span) -> bool {
    span.start <= at.start && at.end <= span.end
}

fn find_in_declaration(declaration: &Declaration, at: Span) -> Option<Conditional<'_>> {
    match declaration {
        Declaration::Comprehension(inner) => find_in_comprehension(inner, at),
        Declaration::Field(field) if is_computed_at(&field.label, at) => {
            Some(Conditional::Field(&field.value))
        }
        Declaration::Field(field) => find_in_value(&field.value, at),
        Declaration::Embedding(embedding) => find(&embedding.value, at),
        Declaration::Let(binding) => find_in_value(&binding.value, at),
        _ => None,
    }
}

fn find_in_value(value: &Expression, at: Span) -> Option<Conditional<'_>> {
    find(value, at).or_else(|| covers(value.span(), at).then_some(Conditional::Value(value)))
}

fn is_computed_at(label: &Label, at: Span) -> bool {
    match label {
        Label::Interpolation(inner) => inner.span == at,
        Label::Parenthesised(inner) => covers(inner.span, at),
        Label::Alias(inner) => is_computed_at(&inner.label, at),
        Label::Identifier(_) | Label::Literal(_) | Label::Pattern(_) => false,
    }
}

/// Returns the comprehension itself if the position is in one of its clauses, and otherwise
/// searches its body.
fn find_in_comprehension(comprehension: &Comprehension, at: Span) -> Option<Conditional<'_>> {
    if !covers(comprehension.span, at) {
        return None;
    }
    let clause = comprehension.clauses.iter().any(|clause| match clause {
        Clause::For(clause) => covers(clause.span, at),
        Clause::If(clause) => covers(clause.span, at),
        Clause::Let(clause) => covers(clause.span, at),
        Clause::Try(clause) => covers(clause.span, at),
    });
    if clause || comprehension.span == at {
        return Some(Conditional::Comprehension(comprehension));
    }
    find(&comprehension.value, at)
}

fn find(expression: &Expression, at: Span) -> Option<Conditional<'_>> {
    if !covers(expression.span(), at) {
        return None;
    }
    match expression {
        Expression::Struct(inner) => inner
            .declarations
            .iter()
            .find_map(|declaration| find_in_declaration(declaration, at)),
        Expression::List(list) => list.elements.iter().find_map(|element| find(element, at)),
        Expression::Comprehension(inner) => find_in_comprehension(inner, at),
        Expression::Parenthesised(inner) => find(&inner.inner, at),
        Expression::Alias(alias) => find(&alias.value, at),
        Expression::Unary(unary) => find(&unary.operand, at),
        Expression::Binary(binary) => binary
            .operands()
            .into_iter()
            .find_map(|operand| find(operand, at)),
        Expression::Selector(selector) => find(&selector.operand, at),
        Expression::Index(index) => find(&index.operand, at).or_else(|| find(&index.index, at)),
        Expression::Call(call) => call
            .arguments
            .iter()
            .find_map(|argument| find(argument, at)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pravo_cue::syntax::{Options, parse_file};
    use pravo_diag::SourceMap;

    fn found(text: &str) -> Option<String> {
        let mut sources = SourceMap::new();
        let id = sources.add("main.cue", text);
        let parsed = parse_file(&sources, id, &Options::default());
        assert!(parsed.diagnostics.is_empty(), "{:?}", parsed.diagnostics);
        let start = text
            .find("if ")
            .or_else(|| text.find("(y)").map(|at| at + 1))
            .unwrap() as u32;
        let length = if text.contains("if ") { 2 } else { 1 };
        let packages = [Package {
            import_path: String::new(),
            name: String::new(),
            files: vec![parsed.file].into(),
        }];
        Search::new(&packages, &Names::of(&packages))
            .resources_at(Span::new(id, start, start + length))
            .map(|names| {
                names
                    .into_iter()
                    .map(|name| name.unwrap_or_else(|| "a resource".to_owned()))
                    .collect::<Vec<_>>()
                    .join(" ")
            })
    }

    #[test]
    fn resources_are_found_by_their_types() {
        let cases = [
            ("if c {note: $p.#Resource.x & {n: 1}}", Some("note")),
            ("a: b: {if c {web: {server: $p.#Data.x}}}", Some("web")),
            (
                "if c {site: #Site}\n#Site: {page: $p.#Resource.x}",
                Some("site"),
            ),
            ("a: [if c {$p.#Resource.x & {n: 1}}]", Some("a resource")),
            (
                "for x in y {if c {(x): $p.#Resource.x}}",
                Some("a resource"),
            ),
            ("a: {(y): b: $p.#Resource.x}", Some("a resource")),
            ("a: {(y): $p.#Resource.x}", Some("a resource")),
            (
                "if c {a: R.x, b: _S[t], c: short.T.x, d: other.x}\nlet R = _S\n_S: \
                 $p.#Data\nshort: T: R",
                Some("a b c"),
            ),
            (
                "web: {let Pet = R.x, #Toy: Pet, if c {a: Pet & {n: 1}, b: #Toy, c: \
                 other.Pet}}\nlet R = $p.#Resource",
                Some("a b"),
            ),
            ("a: {(y): \"tag\"}", None),
            ("if c {greeting: \"hi \\(pet.id)\"}", None),
            ("if c {size: #Sizes.small}\n#Sizes: {small: 1}", None),
            ("if c {n: #N}\n#N: {n?: #N}", None),
        ];
        for (text, expected) in cases {
            assert_eq!(found(text).as_deref(), expected, "{text}");
        }
    }
}
