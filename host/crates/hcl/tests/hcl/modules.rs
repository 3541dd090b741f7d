//! A check against real modules, which are not part of the repository:
//!
//! ```sh
//! PRAVO_TEST_HCL_MODULES=DIRECTORY cargo test -p pravo-hcl -- --ignored --nocapture
//! ```

use std::path::PathBuf;

use pravo_diag::{Diagnostic, Style, render_all};
use pravo_hcl::eval::{Evaluator, Scope};
use pravo_hcl::host::Host;
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::{Body, Reference, parse};
use pravo_hcl::types::Constraint;
use pravo_hcl::value::Value;

use crate::support::World;

/// Nothing is known about any name or function of a provider.
struct Unknowns;

impl Scope for Unknowns {
    fn resolve(&self, _: &Reference<'_>) -> Result<(Value, usize), Diagnostic> {
        Ok((Value::untyped(), 0))
    }

    fn call(&self, name: &str, _: &[Value]) -> Option<Result<Value, String>> {
        name.starts_with("provider::").then(|| Ok(Value::untyped()))
    }
}

fn check(kind: &str, body: &Body, evaluator: &Evaluator<'_>) -> Result<(), Diagnostic> {
    let content = body.content(|_| None)?;
    let argument = |name: &str| {
        content
            .attributes
            .iter()
            .find(|attribute| &*attribute.name.text == name)
            .map(|attribute| &attribute.value)
    };
    if kind == "variable" {
        let constraint = argument("type")
            .map(|ty| Constraint::parse(ty, evaluator))
            .transpose()?;
        if let (Some(constraint), Some(default)) = (constraint, argument("default")) {
            evaluator.constrain(&evaluator.constant(default)?, &constraint, default.span)?;
        }
    } else {
        for attribute in content
            .attributes
            .iter()
            .filter(|attribute| &*attribute.name.text != "providers")
        {
            evaluator.evaluate(&attribute.value, &Unknowns)?;
        }
    }
    content
        .blocks
        .iter()
        .try_for_each(|block| check(&block.kind.text, &block.body, evaluator))
}

#[test]
#[ignore = "needs a directory of modules"]
fn every_file_parses_and_evaluates_with_unknown_inputs() {
    let world = World::default();
    let (mut pending, mut count, mut errors) = (
        vec![PathBuf::from(
            std::env::var_os("PRAVO_TEST_HCL_MODULES").unwrap(),
        )],
        0,
        Vec::new(),
    );
    while let Some(path) = pending.pop() {
        if path.is_dir() {
            pending.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "tf") {
            let text = std::fs::read_to_string(&path).unwrap();
            let body = parse(
                world.add_source(&path.to_string_lossy(), text.as_str().into()),
                &text,
            );
            // The test's host does not have the files that a module reads.
            let result =
                body.and_then(|body| check("", &body, &Evaluator::new(&world, Limits::default())));
            errors.extend(
                result
                    .err()
                    .filter(|error| !error.summary.contains("there is no file")),
            );
            count += 1;
        }
    }
    println!("{count} files");
    assert!(
        errors.is_empty(),
        "{}",
        render_all(&errors, &world.sources.borrow(), Style::default())
    );
}
