//! The CUE that is added to a test file.

use std::fmt::Write as _;

use pravo_cue::session::quote;
use pravo_model::{Path, Value};

use super::{StepResult, TEST};
use crate::package::value::write_value;

/// The fields of `#Expectation`.
pub(super) const SECTIONS: [&str; 7] = [
    "values",
    "actions",
    "resources",
    "summary",
    "no_changes",
    "published",
    "invocations",
];

/// The expectation unified with the result's fields and elements, but not with their values. It
/// shows what is expected of each.
pub(super) const EXPECTED: &str = "pravo_expected";
/// The expectation unified with the result, in which unknown values are `_`.
pub(super) const UNIFIED: &str = "pravo_unified";
/// The step that is about to run.
pub(super) const STEP: &str = "pravo_step";

pub(super) fn schema(clause: &str) -> String {
    format!(
        "{clause}import pravo_test {}\ntests: [string]: pravo_test.#Test\n",
        quote(TEST)
    )
}

/// Sets the results of the earlier steps.
fn results(clause: &str, test: &str, earlier: &[StepResult]) -> String {
    let mut out = format!("{clause}tests: {}: steps: [", quote(test));
    for StepResult { found, .. } in earlier {
        out.push('{');
        if let Some(known) = known(&found.value) {
            out.push_str("result: ");
            write_value(&mut out, &known, &mut Path::root(), &found.sensitive);
        }
        out.push_str("}, ");
    }
    out.push_str("...]\n");
    out
}

/// Sets the results of the earlier steps, and names the next one.
pub(super) fn next_step(clause: &str, test: &str, earlier: &[StepResult]) -> String {
    format!(
        "{}{STEP}: tests[{}].steps[{}]\n",
        results(clause, test, earlier),
        quote(test),
        earlier.len()
    )
}

/// Sets the results of the earlier steps, and unifies the next one's expectation with `found`.
pub(super) fn comparison(
    clause: &str,
    test: &str,
    earlier: &[StepResult],
    found: &Value,
) -> String {
    let mut out = results(clause, test, earlier);
    for (name, with_values) in [(EXPECTED, false), (UNIFIED, true)] {
        let _ = write!(
            out,
            "{name}: tests[{}].steps[{}].expect & ",
            quote(test),
            earlier.len()
        );
        write_found(&mut out, found, with_values);
        out.push('\n');
    }
    out
}

/// Leaves out what is unknown, so that a reference to it is an error and not a match.
fn known(value: &Value) -> Option<Value> {
    match value {
        Value::Unknown => None,
        Value::List(elements) => elements
            .iter()
            .map(known)
            .collect::<Option<_>>()
            .map(Value::List),
        Value::Map(entries) => {
            Some(Value::object(entries.iter().filter_map(|(name, entry)| {
                Some((name.clone(), known(entry)?))
            })))
        }
        scalar => Some(scalar.clone()),
    }
}

/// Appends the fields and elements of a value as CUE. Unknowns are written as `_`, and so are all
/// scalars unless `with_values` is set.
fn write_found(out: &mut String, value: &Value, with_values: bool) {
    match value {
        Value::List(elements) => {
            out.push('[');
            for element in elements {
                write_found(out, element, with_values);
                out.push(',');
            }
            out.push(']');
        }
        Value::Map(entries) => {
            out.push('{');
            for (name, entry) in entries {
                let _ = write!(out, "{}:", quote(name));
                write_found(out, entry, with_values);
                out.push(',');
            }
            out.push('}');
        }
        scalar if with_values && !scalar.is_unknown() => {
            write_value(out, scalar, &mut Path::root(), &[])
        }
        _ => out.push('_'),
    }
}
