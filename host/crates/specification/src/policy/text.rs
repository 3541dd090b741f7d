//! A plan as CUE text, for policies to unify with.

use std::fmt::Write as _;

use pravo_cue::session::quote;
use pravo_model::plan::{Invocation, PlanDocument, ResourceChange};
use pravo_model::specification::Output;
use pravo_model::{Address, Path, PathStep, Value};
use serde::Serialize;

use crate::package::POLICY;
use crate::package::value::{Style, mark, write_in};

/// The unknowns of each change come from a field with this name and its index. One more has all
/// other unknowns. With a definition, the evaluator would not ask for a value that a rule takes for
/// a struct.
pub(super) const UNKNOWN: &str = "_pravo_unknown_";

/// The address whose unknowns come from the field with this name.
pub(super) fn source_of_unknown<'p>(plan: &'p PlanDocument, field: &str) -> Option<&'p Address> {
    let index: usize = field.strip_prefix(UNKNOWN)?.parse().ok()?;
    Some(&plan.changes.get(index)?.address)
}

/// Writes a value with closed structs, so that a rule cannot supply what the plan lacks.
fn write_value(
    out: &mut String,
    source: usize,
    value: &Value,
    path: &mut Path,
    sensitive: &[Path],
) {
    write_in(
        Style {
            unknown: &|_| format!("{UNKNOWN}{source}.value"),
            is_closed: true,
        },
        out,
        value,
        path,
        sensitive,
    );
}

/// Generates the source of a file that adds the plan to the policy's package.
///
/// The unknowns of each change come from a hidden field that is numbered with the change's index,
/// so that an undecided rule can be traced to its resource. The number `count`, which no change
/// has, is for the unknowns of invocations and published values.
pub(super) fn plan_text(package: &str, plan: &PlanDocument, published: Option<&Output>) -> String {
    let mut out = String::new();
    if !package.is_empty() {
        let _ = writeln!(out, "package {package}\n");
    }
    let _ = writeln!(out, "import pravo_policy {}\n", quote(POLICY));

    let count = plan.changes.len();
    // Unlike an unset tag, an unknown in a plan is sure to get a value.
    out.push_str("_#pravo_planned: {@host(planned), value: _}\n");
    let is_open = |source: &usize| {
        plan.changes.get(*source).is_none_or(|change| {
            !change.after.is_wholly_known() || !change.before.is_wholly_known()
        })
    };
    for source in (0..=count).filter(is_open) {
        let _ = writeln!(out, "{UNKNOWN}{source}: _#pravo_planned");
    }

    out.push_str("plan: pravo_policy.#Plan & {\n\tresources: {\n");
    for (source, change) in plan.changes.iter().enumerate() {
        resource(&mut out, source, change);
    }
    out.push_str("\t}\n");
    invocations(&mut out, count, &plan.invocations);

    if let Some(Output { value, sensitive }) = published {
        for (name, change) in value.as_map().into_iter().flatten() {
            for (field, value) in change.as_map().into_iter().flatten() {
                let mut path =
                    Path::attribute(name.clone()).then(PathStep::Attribute(field.clone()));
                let _ = write!(out, "\tpublished: {}: {field}: ", quote(name));
                write_value(&mut out, count, value, &mut path, sensitive);
                let _ = writeln!(out, "{}", mark(&path, sensitive));
            }
        }
    }

    let summary = plan.summary;
    let _ = writeln!(
        out,
        "\tsummary: {{add: {}, change: {}, destroy: {}, import: {}}}\n}}",
        summary.add, summary.change, summary.destroy, summary.import
    );
    out
}

/// The name that a value of the model is serialised under.
fn name(value: impl Serialize) -> String {
    match serde_json::to_value(value) {
        Ok(serde_json::Value::String(name)) => name,
        _ => String::new(),
    }
}

/// Writes one change as a field of `plan.resources`. `source` is the index of the field that its
/// unknowns come from.
fn resource(out: &mut String, source: usize, change: &ResourceChange) {
    let address = match &change.deposed {
        Some(key) => format!("{} (deposed {key})", change.address),
        None => change.address.to_string(),
    };
    let _ = writeln!(out, "\t\t{}: {{", quote(&address));
    let fields = [
        ("action", change.action_name().to_owned()),
        ("type", change.type_name.clone()),
        ("provider", change.provider.clone()),
        ("reason", name(change.reason)),
    ];
    for (field, text) in fields {
        let _ = writeln!(out, "\t\t\t{field}: {}", quote(&text));
    }
    let replaces: Vec<String> = change
        .replace_paths
        .iter()
        .map(|path| quote(&path.to_string()))
        .collect();
    let _ = writeln!(out, "\t\t\treplaces: [{}]", replaces.join(", "));
    for (field, value) in [("before", &change.before), ("after", &change.after)] {
        let _ = write!(out, "\t\t\t{field}: ");
        write_value(out, source, value, &mut Path::root(), &change.sensitive);
        out.push_str(mark(&Path::root(), &change.sensitive));
        out.push('\n');
    }
    out.push_str("\t\t}\n");
}

/// Writes `plan.invocations`. `source` is the index of the field that their unknowns come from.
fn invocations(out: &mut String, source: usize, invocations: &[Invocation]) {
    out.push_str("\tinvocations: [\n");
    for Invocation {
        address,
        type_name,
        provider,
        config,
        sensitive,
        ..
    } in invocations
    {
        let _ = write!(
            out,
            "\t\t{{address: {}, type: {}, provider: {}, config: ",
            quote(address.as_str()),
            quote(type_name),
            quote(provider)
        );
        write_value(out, source, config, &mut Path::root(), sensitive);
        out.push_str(mark(&Path::root(), sensitive));
        out.push_str("},\n");
    }
    out.push_str("\t]\n");
}

#[cfg(test)]
mod tests {
    use super::*;
    use pravo_model::Value;
    use pravo_model::plan::{Action, Reason, Summary};
    use pravo_model::specification::Kind;

    #[test]
    fn a_plan_is_written_with_its_unknowns_and_marks() {
        let change = ResourceChange {
            address: "web.\"a-b\"".parse().unwrap(),
            previous: None,
            kind: Kind::Resource,
            type_name: "random_pet".into(),
            provider: "pravo.dev/providers/hashicorp/random".into(),
            action: Action::DeleteThenCreate,
            reason: Reason::Configuration,
            import: None,
            deposed: None,
            before: Value::Null,
            after: Value::object([
                ("id", Value::Unknown),
                ("secret", "x\"y".into()),
                ("n", Value::List(vec![Value::integer(-1), true.into()])),
            ]),
            replace_paths: vec![Path::attribute("length")],
            sensitive: vec![Path::attribute("secret")],
        };
        let plan = PlanDocument {
            changes: vec![change],
            summary: Summary {
                add: 1,
                change: 0,
                destroy: 1,
                import: 0,
            },
            ..PlanDocument::default()
        };
        let text = plan_text("policy", &plan, None);
        let expected = r#"package policy

import pravo_policy "pravo.dev/policy"

_#pravo_planned: {@host(planned), value: _}
_pravo_unknown_0: _#pravo_planned
_pravo_unknown_1: _#pravo_planned
plan: pravo_policy.#Plan & {
	resources: {
		"web.\"a-b\"": {
			action: "replace"
			type: "random_pet"
			provider: "pravo.dev/providers/hashicorp/random"
			reason: "configuration"
			replaces: ["length"]
			before: null
			after: __close({"id": _pravo_unknown_0.value, "n": [-1, true], "secret": "x\"y" @mark(sensitive)})
		}
	}
	invocations: [
	]
	summary: {add: 1, change: 0, destroy: 1, import: 0}
}
"#;
        assert_eq!(text, expected);
    }
}
