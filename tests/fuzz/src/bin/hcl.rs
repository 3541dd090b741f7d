//! HCL. An input is read as a file in either syntax, as an expression and as a template.
#![no_main]

// Its directory of files does not exist in this package, so no expression can read a file.
#[allow(dead_code)]
#[path = "../../../../host/crates/hcl/tests/hcl/support.rs"]
mod support;

use libfuzzer_sys::{Corpus, fuzz_target};
use pravo_diag::{Diagnostic, FileId, Span};
use pravo_hcl::eval::Evaluator;
use pravo_hcl::limits::{Limits, VALUE_DEPTH};
use pravo_hcl::syntax::{self, Body, Expression};
use pravo_hcl::types::{Constraint, Type};
use pravo_hcl::value::Value;

use support::World;

const FILE: FileId = FileId(u32::MAX);
const LIMITS: Limits = Limits {
    work: 20_000,
    size: 5_000,
};

fuzz_target!(|input: &[u8]| -> Corpus {
    // A regular expression has its own limit of 128 MiB for each automaton, whatever `LIMITS` says.
    let has = |name: &[u8]| memchr::memmem::find(input, name).is_some();
    let has_pattern = has(b"regex") || has(b"replace");
    pravo_fuzz::run(input, if has_pattern { 768 } else { 64 }, check)
});

fn check(input: &[u8]) {
    let (text, world) = (&*String::from_utf8_lossy(input), &World::default());
    let checker = Checker {
        text,
        world,
        evaluator: Evaluator::new(world, LIMITS),
    };
    for parse in [syntax::parse_expression, syntax::parse_template] {
        if let Some(expression) = checker.outcome(parse(FILE, text)) {
            checker.expression(&expression);
        }
    }
    for parse in [syntax::parse, syntax::parse_json] {
        if let Some(body) = checker.outcome(parse(FILE, text)) {
            checker.body(&body);
        }
    }
}

struct Checker<'a> {
    text: &'a str,
    world: &'a World,
    evaluator: Evaluator<'a>,
}

impl Checker<'_> {
    /// An attribute named `type` constrains those that follow it.
    fn body(&self, body: &Body) {
        let labels = |kind: &str| {
            ["locals", "variable", "resource"]
                .iter()
                .position(|known| *known == kind)
        };
        self.outcome(body.attributes());
        let Some(content) = self.outcome(body.content(labels)) else {
            return;
        };
        let mut constraint = None;
        for attribute in &content.attributes {
            let expression = &attribute.value;
            if &*attribute.name.text == "type" {
                constraint = self.outcome(Constraint::parse(expression, &self.evaluator));
            } else if let Some(value) = self.expression(expression)
                && let Some(constraint) = &constraint
                && let Some(value) = self.outcome(self.evaluator.constrain(
                    &value,
                    constraint,
                    expression.span,
                ))
            {
                check_value(&value, 0);
            }
        }
        for block in &content.blocks {
            self.body(&block.body);
        }
    }

    fn expression(&self, expression: &Expression) -> Option<Value> {
        self.span(expression.span);
        for reference in expression.references() {
            self.span(reference.span);
        }
        self.outcome(self.evaluator.evaluate(expression, self.world))
            .inspect(|value| check_value(value, 0))
    }

    /// Every error has a place.
    fn outcome<T>(&self, result: Result<T, Diagnostic>) -> Option<T> {
        if let Err(error) = &result {
            assert!(!error.labels.is_empty(), "{error:?}");
            error.labels.iter().for_each(|label| self.span(label.span));
        }
        result.ok()
    }

    fn span(&self, span: Span) {
        let range = span.start as usize..span.end as usize;
        assert!(
            span.file != FILE || self.text.get(range).is_some(),
            "{span:?}"
        );
    }
}

/// A value keeps to the limits, and has the type that it claims.
fn check_value(value: &Value, depth: usize) {
    assert!(depth <= VALUE_DEPTH && value.size() <= LIMITS.size);
    for (index, (key, part)) in value.items().enumerate() {
        let expected = match value.ty() {
            Type::Tuple(types) => &types[index],
            Type::Object(types) => &types[key.as_str().unwrap()],
            collection => collection.element().unwrap(),
        };
        assert_eq!(part.ty(), expected);
        check_value(part, depth + 1);
    }
}
