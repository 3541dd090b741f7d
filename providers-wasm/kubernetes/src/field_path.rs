//! Finds the field of a manifest that an error of the server is about.
//!
//! Validation writes paths such as `spec.containers[0].image` and `data[key]`. Server-side apply
//! writes `.spec.containers[name="web"].image`. Neither quotes a key that contains a dot, so a path
//! can only be read together with its manifest.

use pravo_sdk::{Path, PathStep, Value};

/// Parses a `path` in the server's notation, as far as the manifest has its fields.
pub fn resolve(manifest: &Value, path: &str) -> Path {
    split(manifest, path).0
}

/// Like [`resolve`], but also returns the rest of the path, which the manifest lacks.
pub fn split<'p>(manifest: &Value, mut rest: &'p str) -> (Path, &'p str) {
    let mut value = manifest;
    let mut steps = Vec::new();
    while let Some((step, child, after)) = first_step(value, rest) {
        steps.push(step);
        value = child;
        rest = after;
    }
    (Path(steps), rest)
}

/// A path that starts at an attribute of the resource.
pub fn below(attribute: &str, rest: Path) -> Path {
    Path([Path::attribute(attribute).0, rest.0].concat())
}

/// Follows the first step of `path` from `parent`. Returns the step, the child that it selects, and
/// the rest of the path.
fn first_step<'v, 'p>(parent: &'v Value, path: &'p str) -> Option<(PathStep, &'v Value, &'p str)> {
    let bracketed = path.strip_prefix('[').and_then(|path| path.split_once(']'));
    match (parent, bracketed) {
        (Value::List(elements), Some((selector, rest))) => {
            let index = selector.parse().ok().or_else(|| {
                elements
                    .iter()
                    .position(|element| has_keys(element, selector))
            })?;
            Some((
                PathStep::Index(index.try_into().ok()?),
                elements.get(index)?,
                rest,
            ))
        }
        (Value::Map(fields), Some((key, rest))) => {
            Some((PathStep::Key(key.into()), fields.get(key)?, rest))
        }
        (Value::Map(fields), None) => {
            let path = path.strip_prefix('.').unwrap_or(path);
            let after = |name: &str| {
                path.strip_prefix(name)
                    .filter(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
            };
            let matches = fields.iter().filter_map(|(name, value)| {
                Some((PathStep::Key(name.clone()), value, after(name)?))
            });
            // A key may contain dots, so the longest key that matches wins.
            matches.min_by_key(|(_, _, rest)| rest.len())
        }
        _ => None,
    }
}

/// Whether an element has keys such as `port=80,protocol="TCP"`. The default protocol may be left
/// out.
fn has_keys(element: &Value, selector: &str) -> bool {
    selector.split(',').all(|key| {
        match key
            .split_once('=')
            .map(|(name, wanted)| (element.attribute(name), wanted))
        {
            Some((Value::String(text), wanted)) => wanted.trim_matches('"') == text,
            Some((Value::Number(number), wanted)) => number.to_string() == wanted,
            _ => key == r#"protocol="TCP""#,
        }
    })
}

#[cfg(test)]
mod tests {
    use pravo_sdk::Json as _;
    use serde_json::json;

    use super::*;

    #[test]
    fn both_notations_are_followed_as_far_as_they_exist() {
        let ports = json!([{"port": 53, "protocol": "UDP"}, {"port": 53, "name": "dns"}]);
        let manifest =
            Value::from_json(&json!({"spec": {"ports": ports}, "data": {"a": "1", "a.b": "2"}}))
                .unwrap();
        for (written, expected) in [
            ("spec.ports[1].name", Some("dns")),
            (r#".spec.ports[port=53,protocol="TCP"].name"#, Some("dns")),
            (
                r#".spec.ports[port=53,protocol="UDP"].protocol"#,
                Some("UDP"),
            ),
            ("data[a.b]", Some("2")),
            (".data.a.b", Some("2")),
            (".data.a.c", Some("1")),
        ] {
            assert_eq!(
                manifest
                    .get(&resolve(&manifest, written))
                    .and_then(Value::as_str),
                expected,
                "{written}"
            );
        }
        let depths = [
            "spec.ports[0].targetPort",
            "spec.ports[7]",
            "spec.portsX",
            "spec.ports[",
            "[",
            "",
        ];
        assert_eq!(
            depths.map(|written| resolve(&manifest, written).steps().len()),
            [3, 2, 1, 2, 0, 0]
        );
    }
}
