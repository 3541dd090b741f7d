//! Applies the difference between two reads to a record.

use std::collections::HashSet;

use pravo_model::{Type, Value};

/// Returns `recorded` with the changes from `before` to `after`. A value that had already drifted
/// stays as recorded, so that it is still reported as drift.
///
/// `before` and `after` were read around the steps that alter the object. Objects are merged by
/// attribute and sets by element. Any other value that has both drifted and changed keeps its
/// recorded value.
pub(in crate::apply) fn merge(
    kind: &Type,
    recorded: &Value,
    before: &Value,
    after: &Value,
) -> Value {
    match (kind, [recorded, before, after]) {
        _ if recorded == before => after.clone(),
        _ if before == after => recorded.clone(),
        (Type::Object(kinds), all @ [Value::Map(_), Value::Map(_), Value::Map(_)]) => {
            Value::object(kinds.iter().map(|(name, kind)| {
                let [recorded, before, after] = all.map(|object| object.attribute(name));
                (name.clone(), merge(kind, recorded, before, after))
            }))
        }
        (Type::Set(_), all) => {
            let [recorded, before, after] = all.map(|set| {
                set.as_list()
                    .unwrap_or_default()
                    .iter()
                    .collect::<HashSet<_>>()
            });
            let kept = recorded
                .into_iter()
                .filter(|element| after.contains(element) || !before.contains(element));
            Value::set(
                kept.chain(after.difference(&before).copied())
                    .cloned()
                    .collect(),
            )
        }
        _ => recorded.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_others_changed_is_not_recorded() {
        let kind = Type::Object(
            [
                ("policies".into(), Type::Set(Box::new(Type::String))),
                ("note".into(), Type::String),
            ]
            .into(),
        );
        let role = |policies: &[&str], note: &str| {
            Value::object([
                (
                    "policies",
                    Value::set(policies.iter().map(|name| Value::from(*name)).collect()),
                ),
                ("note", note.into()),
            ])
        };
        let recorded = role(&["kept", "detached", "lost"], "ours");
        let (before, after) = (
            role(&["kept", "detached", "rogue"], "theirs"),
            role(&["kept", "rogue", "attached"], "both"),
        );
        assert_eq!(
            merge(&kind, &recorded, &before, &after),
            role(&["kept", "lost", "attached"], "ours")
        );
    }
}
