//! Seeded random input: nothing panics, spans lie in the text, and a value has the type that it
//! claims.
//!
//! `PRAVO_TEST_HCL_SEEDS` makes a run longer.

use fastrand::Rng;
use pravo_diag::{Diagnostic, FileId};
use pravo_hcl::eval::Evaluator;
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::{self, Body, Expression, ExpressionKind};
use pravo_hcl::types::{Constraint, Type};
use pravo_hcl::value::Value;

use crate::support::{World, data};

const LIMITS: Limits = Limits {
    work: 20_000,
    size: 5_000,
};

const FRAGMENTS: &str = "( ) [ ] { } \" ${ %{ ~} $${ \\ \\u <<E\n <<-E\n \nE\n \n \r\n \r # /* */ \
                         , . ... * [*] ? : :: = => - ! && for in if é e\u{301} \u{feff} \0 0 -1 \
                         0.5 1e300 9223372036854775807 -9223372036854775808 null % / ' & < | \
                         local.u_any";

fn seeds() -> impl Iterator<Item = Rng> {
    (0..std::env::var("PRAVO_TEST_HCL_SEEDS").map_or(4000, |count| count.parse().unwrap()))
        .map(Rng::with_seed)
}

/// A field of all the cases that have it.
fn recorded(field: &str) -> Vec<String> {
    let lines = ["expressions.jsonl", "more.jsonl"]
        .map(|name| std::fs::read_to_string(data().join(name)).unwrap())
        .concat();
    lines
        .lines()
        .filter_map(|line| {
            Some(
                serde_json::from_str::<serde_json::Value>(line).unwrap()[field]
                    .as_str()?
                    .to_owned(),
            )
        })
        .collect()
}

fn pick<'t>(rng: &mut Rng, texts: &'t [String]) -> &'t str {
    rng.choice(texts).unwrap()
}

fn damage(rng: &mut Rng, text: &str) -> String {
    let mut text = text.to_owned();
    for _ in 0..rng.usize(..3) {
        let start = text.floor_char_boundary(rng.usize(..=text.len()));
        let end = text.floor_char_boundary(start + rng.usize(..3));
        text.replace_range(
            start..end,
            rng.choice(FRAGMENTS.split(' ').collect::<Vec<_>>())
                .unwrap(),
        );
    }
    text
}

fn check_value(value: &Value, text: &str) {
    for (index, (key, part)) in value.items().enumerate() {
        let expected = match value.ty() {
            Type::Tuple(types) => &types[index],
            Type::Object(types) => &types[key.as_str().unwrap()],
            collection => collection.element().unwrap(),
        };
        assert_eq!(part.ty(), expected, "{text}");
        check_value(part, text);
    }
}

fn check_error(error: &Diagnostic, text: &str) {
    assert!(!error.labels.is_empty(), "{text:?}: {error:?}");
    for span in error
        .labels
        .iter()
        .map(|label| label.span)
        .filter(|span| span.file == FileId(u32::MAX))
    {
        assert!(
            text.get(span.start as usize..span.end as usize).is_some(),
            "{text:?}: {error:?}"
        );
    }
}

fn check_expression(expression: &Expression, constraint: &str, text: &str) {
    let world = World::default();
    let evaluator = Evaluator::new(&world, LIMITS);
    let constraint = syntax::parse_expression(FileId(0), constraint)
        .and_then(|constraint| Constraint::parse(&constraint, &evaluator));
    let result = evaluator
        .evaluate(expression, &world)
        .inspect(|value| check_value(value, text));
    match result.and_then(|value| evaluator.constrain(&value, &constraint?, expression.span)) {
        Ok(value) => check_value(&value, text),
        Err(error) => check_error(&error, text),
    }
}

fn check_body(body: Result<Body, Diagnostic>, constraint: &str, text: &str) {
    match body.and_then(|body| body.content(|kind| (kind == "b").then_some(1))) {
        Ok(content) => {
            content
                .attributes
                .iter()
                .for_each(|attribute| check_expression(&attribute.value, constraint, text));
            content
                .blocks
                .iter()
                .for_each(|block| check_body(Ok(block.body.clone()), constraint, text));
        }
        Err(error) => check_error(&error, text),
    }
}

#[test]
fn damaged_files() {
    let (expressions, constraints) = (recorded("expr"), recorded("convert_to"));
    for mut rng in seeds() {
        let (expression, constraint) = (pick(&mut rng, &expressions), pick(&mut rng, &constraints));
        let (expression, constraint) = (damage(&mut rng, expression), damage(&mut rng, constraint));
        let native = format!("b \"l\" {{\n  a = {expression}\n}}\n");
        let json = serde_json::json!({"b": {"l": [{"a": {"k": [format!("${{{expression}}}"), 1.5, null]}}]}}).to_string();
        for (text, parse) in [
            (native, syntax::parse as fn(_, &str) -> _),
            (json, syntax::parse_json),
        ] {
            let text = if rng.bool() {
                damage(&mut rng, &text)
            } else {
                text
            };
            check_body(parse(FileId(u32::MAX), &text), &constraint, &text);
        }
    }
}

/// Takes the recorded calls apart, and gives each function some arguments of the others.
#[test]
fn mixed_arguments() {
    let (mut calls, constraints) = (Vec::new(), recorded("convert_to"));
    for text in recorded("expr") {
        if let Ok(Expression {
            kind: ExpressionKind::Call(call),
            ..
        }) = syntax::parse_expression(FileId(0), &text)
        {
            let source = |argument: &Expression| {
                text[argument.span.start as usize..argument.span.end as usize].to_owned()
            };
            calls.push((
                call.name.clone(),
                call.arguments.iter().map(source).collect::<Vec<_>>(),
            ));
        }
    }
    let pool: Vec<String> = calls
        .iter()
        .flat_map(|(_, arguments)| arguments.clone())
        .collect();
    for mut rng in seeds() {
        let (name, arguments) = rng.choice(&calls).unwrap();
        let vary = |own: &String| match (rng.u8(..8), pick(&mut rng, &pool), pick(&mut rng, &pool))
        {
            (0, other, _) => other.to_owned(),
            (1, a, b) => format!("[{a}, {b}]"),
            (2, other, _) => format!(
                "{} ? {own} : {other}",
                rng.choice(["true", "false", "local.u_bool"]).unwrap()
            ),
            (3, ..) => damage(&mut rng, own),
            _ => own.clone(),
        };
        let text = format!(
            "a = {name}({})",
            arguments.iter().map(vary).collect::<Vec<_>>().join(", ")
        );
        check_body(
            syntax::parse(FileId(u32::MAX), &text),
            pick(&mut rng, &constraints),
            &text,
        );
    }
}
