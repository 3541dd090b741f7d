//! Names that refer to resources in code that cannot be evaluated. Scopes are ignored: a name
//! counts if any of its declarations does.

use std::collections::HashSet;

use pravo_cue::syntax::ast::{Clause, Comprehension, Declaration, Expression};

use super::syntax::Search;
use crate::imports::imports_of;
use crate::literals;
use crate::load::Package;
use crate::terraform::MODULES;

pub(super) struct Names {
    /// `#Resource` and the like, and their short names.
    pub(super) holders: HashSet<String>,
    /// The definitions and `let`s that are or contain a resource or a Terraform module.
    pub(super) templates: HashSet<String>,
}

struct Named<'p> {
    name: String,
    value: &'p Expression,
    is_template: bool,
}

impl Names {
    pub(super) fn of(packages: &[Package]) -> Self {
        let mut open = Vec::new();
        let files = packages.iter().flat_map(|package| package.files.iter());
        files
            .flat_map(|file| file.body())
            .for_each(|declaration| in_declaration(declaration, &mut open));
        let holders = ["#Resource", "#Data", "#Ephemeral", "#Action"]
            .map(str::to_owned)
            .into();
        let calls_modules = packages
            .iter()
            .flat_map(|package| imports_of(&package.files))
            .any(|(path, _)| path.starts_with(MODULES));
        let mut names = Self {
            holders,
            templates: calls_modules
                .then(|| "#Module".to_owned())
                .into_iter()
                .collect(),
        };
        // Names can be defined in terms of each other, in any order.
        loop {
            let before = open.len();
            open.retain(|named| !names.add(packages, named));
            if open.len() == before {
                return names;
            }
        }
    }

    /// Returns whether the name was added to either set.
    fn add(&mut self, packages: &[Package], named: &Named<'_>) -> bool {
        let search = Search::new(packages, self);
        let set = if search.holds_types(named.value) {
            &mut self.holders
        } else if named.is_template && search.is_resource(named.value) {
            &mut self.templates
        } else {
            return false;
        };
        set.insert(named.name.clone());
        true
    }
}

fn in_declaration<'p>(declaration: &'p Declaration, found: &mut Vec<Named<'p>>) {
    match declaration {
        Declaration::Field(field) => {
            let is_definition = |name: &str| name.trim_start_matches('_').starts_with('#');
            found.extend(literals::name(&field.label).map(|name| Named {
                is_template: is_definition(&name),
                name,
                value: &field.value,
            }));
            in_expression(&field.value, found);
        }
        Declaration::Let(binding) => in_let(&binding.name.name, &binding.value, found),
        Declaration::Embedding(embedding) => in_expression(&embedding.value, found),
        Declaration::Comprehension(inner) => in_comprehension(inner, found),
        _ => {}
    }
}

fn in_let<'p>(name: &str, value: &'p Expression, found: &mut Vec<Named<'p>>) {
    found.push(Named {
        name: name.to_owned(),
        value,
        is_template: true,
    });
    in_expression(value, found);
}

fn in_comprehension<'p>(comprehension: &'p Comprehension, found: &mut Vec<Named<'p>>) {
    for clause in &comprehension.clauses {
        if let Clause::Let(binding) = clause {
            in_let(&binding.name.name, &binding.value, found);
        }
    }
    in_expression(&comprehension.value, found);
    comprehension
        .fallback
        .iter()
        .flat_map(|fallback| &fallback.body.declarations)
        .for_each(|declaration| in_declaration(declaration, found));
}

fn in_expression<'p>(expression: &'p Expression, found: &mut Vec<Named<'p>>) {
    match expression {
        Expression::Struct(inner) => inner
            .declarations
            .iter()
            .for_each(|declaration| in_declaration(declaration, found)),
        Expression::List(list) => list
            .elements
            .iter()
            .for_each(|element| in_expression(element, found)),
        Expression::Comprehension(inner) => in_comprehension(inner, found),
        Expression::Parenthesised(inner) => in_expression(&inner.inner, found),
        Expression::Alias(alias) => in_expression(&alias.value, found),
        Expression::Unary(unary) => in_expression(&unary.operand, found),
        Expression::Binary(binary) => binary
            .operands()
            .into_iter()
            .for_each(|operand| in_expression(operand, found)),
        Expression::Selector(selector) => in_expression(&selector.operand, found),
        Expression::Index(index) => in_expression(&index.operand, found),
        Expression::Call(call) => call
            .arguments
            .iter()
            .for_each(|argument| in_expression(argument, found)),
        _ => {}
    }
}
