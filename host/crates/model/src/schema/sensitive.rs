//! Sensitive parts of dynamic attributes, which depend on the value and not on the type.

use serde::{Deserialize, Serialize};

use super::ResourceSchema;
use crate::{Name, Path, PathStep, Value};

/// Marks parts of an object as sensitive. It is plain data, so it applies without starting the
/// provider.
///
/// Paths are patterns, as [`pattern_steps`] reads them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SensitiveRule {
    /// The parts of the object that the rule applies to. The other paths are relative to these.
    pub within: String,
    /// A field of such a part, and the string that it must equal for the rule to apply.
    pub when: Option<(Name, String)>,
    /// What is sensitive.
    pub paths: Vec<String>,
    /// An attribute of the object that lists further paths.
    pub listed_in: Option<Name>,
}

/// The steps of a pattern such as `spec.users[*].password` or `data."tls.key"`, in which `*`
/// matches every field or element. `None` if the pattern is malformed.
pub fn pattern_steps(pattern: &str) -> Option<Vec<&str>> {
    let mut steps = Vec::new();
    let mut rest = pattern;
    loop {
        let (step, after) = match (rest.strip_prefix('"'), rest.strip_prefix('[')) {
            (Some(quoted), _) => quoted.split_once('"')?,
            (_, Some(index)) => index
                .split_once(']')
                .map(|(index, after)| (index.trim_matches('"'), after))?,
            _ => rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len())),
        };
        if step.is_empty() {
            return None;
        }
        steps.push(step);
        if after.is_empty() {
            return Some(steps);
        }
        rest = if after.starts_with('[') {
            after
        } else {
            after.strip_prefix('.')?
        };
    }
}

/// The parts of a value that a pattern selects. If in doubt, it selects more:
///
/// - `*` of a scalar is the scalar, so that a secret of the wrong shape stays hidden;
/// - an index or a selector (`[name="a"]`) is every element, since a service may reorder them, and
///   it may be left out;
/// - a key with dots needs no quotes, and a name may be in another case.
fn select<'v>(path: &Path, value: &'v Value, pattern: &str) -> Vec<(Path, &'v Value)> {
    let mut found = Vec::new();
    descend(
        path.clone(),
        value,
        &pattern_steps(pattern).unwrap_or_default(),
        &mut found,
    );
    found
}

/// Adds to `found` the parts of `value`, which is at `path`, that the remaining `steps` of a
/// pattern select. See [`select`] for the rules.
///
/// A step that is not an index, a selector or `*` passes through a list unused, and applies to each
/// element. A value is selected once the steps run out, or if it is a scalar or unknown and only
/// `*` steps remain. Null is never selected.
fn descend<'v>(path: Path, value: &'v Value, steps: &[&str], found: &mut Vec<(Path, &'v Value)>) {
    match (value, steps) {
        (Value::Null, _) => {}
        (Value::Map(entries), [step, rest @ ..]) => {
            let field = if path.steps().is_empty() {
                PathStep::Attribute
            } else {
                PathStep::Key
            };
            for (name, value) in entries.iter() {
                let remaining = if *step == "*" || step.eq_ignore_ascii_case(name) {
                    Some(rest)
                } else {
                    after_dotted_name(steps, name)
                };
                if let Some(rest) = remaining {
                    descend(path.then(field(name.clone())), value, rest, found);
                }
            }
        }
        (Value::List(elements), [step, rest @ ..]) => {
            let rest = if *step == "*" || step.contains('=') || step.parse::<i64>().is_ok() {
                rest
            } else {
                steps
            };
            for (index, value) in (0..).zip(elements) {
                descend(path.then(PathStep::Index(index)), value, rest, found);
            }
        }
        _ if steps.iter().all(|step| *step == "*") => found.push((path, value)),
        _ => {}
    }
}

/// The steps that remain if the first ones spell a key with dots, as `tls` and `key` do `tls.key`.
fn after_dotted_name<'s, 'p>(mut steps: &'s [&'p str], name: &str) -> Option<&'s [&'p str]> {
    for part in name.split('.') {
        let (first, rest) = steps.split_first()?;
        if *first != part {
            return None;
        }
        steps = rest;
    }
    Some(steps)
}

impl SensitiveRule {
    /// The sensitive paths of an object. If the rule cannot decide because something is unknown or
    /// malformed, that part counts as sensitive.
    pub fn apply(&self, object: &Value) -> Vec<Path> {
        let listed = match self.listed_in.as_ref().map(|name| object.attribute(name)) {
            Some(Value::List(patterns)) => patterns
                .iter()
                .map(|pattern| pattern.as_str().unwrap_or("*"))
                .collect(),
            Some(Value::Unknown) => vec!["*"],
            _ => Vec::new(),
        };
        let holds = |field: &Value, text: &str| {
            field
                .as_str()
                .is_none_or(|found| found.eq_ignore_ascii_case(text))
        };

        let mut paths = Vec::new();
        for (path, part) in select(&Path::root(), object, &self.within) {
            if self
                .when
                .as_ref()
                .is_none_or(|(field, text)| holds(part.attribute(field), text))
            {
                let patterns = self
                    .paths
                    .iter()
                    .map(String::as_str)
                    .chain(listed.iter().copied());
                paths.extend(
                    patterns
                        .flat_map(|pattern| select(&path, part, pattern))
                        .map(|(path, _)| path),
                );
            }
        }
        paths
    }
}

impl ResourceSchema {
    /// The paths of an object that [`ResourceSchema::sensitive_rules`] mark.
    pub fn sensitive_by_rule(&self, object: &Value) -> Vec<Path> {
        self.sensitive_rules
            .iter()
            .flat_map(|rule| rule.apply(object))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_have_quotes_and_indices() {
        assert_eq!(
            pattern_steps(r#"a."b.c"[0][*].d["e.f"]"#).unwrap(),
            ["a", "b.c", "0", "*", "d", "e.f"]
        );
        for pattern in ["", "a.", ".a", "a..b", "a[", "\"a", "\"a\"b"] {
            assert_eq!(pattern_steps(pattern), None, "{pattern}");
        }
    }

    #[test]
    fn loose_spellings_select_the_secret() {
        let object = Value::object([(
            "env",
            Value::List(vec![Value::object([
                ("tls.key", Value::string("1")),
                ("tls", Value::string("2")),
            ])]),
        )]);
        for pattern in [
            r#"env[*]."tls.key""#,
            "env[7].tls.key",
            "env.tls.key",
            "Env.tls.key",
            r#"env[name="a"].tls.key"#,
        ] {
            let found: Vec<_> = select(&Path::root(), &object, pattern)
                .into_iter()
                .map(|(_, value)| value.as_str())
                .collect();
            assert_eq!(found, [Some("1")], "{pattern}");
        }
    }

    #[test]
    fn rules_follow_the_value() {
        let marked = |rule: &SensitiveRule, kind: Value, listed: Value| {
            let data = Value::object([("a", Value::string("1")), ("b", Value::string("2"))]);
            let object = Value::object([
                ("m", Value::object([("kind", kind), ("data", data)])),
                ("hide", listed),
            ]);
            rule.apply(&object)
                .iter()
                .map(Path::to_string)
                .collect::<Vec<_>>()
                .join(" ")
        };
        let secret = SensitiveRule {
            within: "m".into(),
            when: Some(("kind".into(), "Secret".into())),
            paths: vec!["data.*".into()],
            listed_in: None,
        };
        assert_eq!(
            marked(&secret, Value::string("Secret"), Value::Null),
            "m.data.a m.data.b"
        );
        assert_eq!(
            marked(&secret, Value::Unknown, Value::Null),
            "m.data.a m.data.b"
        );
        assert_eq!(marked(&secret, Value::string("ConfigMap"), Value::Null), "");
        let listed = SensitiveRule {
            within: "m".into(),
            listed_in: Some("hide".into()),
            ..SensitiveRule::default()
        };
        assert_eq!(
            marked(
                &listed,
                Value::Null,
                Value::List(vec![Value::string("data.b")])
            ),
            "m.data.b"
        );
        assert_eq!(marked(&listed, Value::Null, Value::Unknown), "m.data");
    }
}
