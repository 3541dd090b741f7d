//! Workarounds for Terraform's old SDK, which does not distinguish null from empty, and does not
//! report what a failed update applied.

use pravo_model::{Name, Value};

/// Whether two values are equal if null is treated like an empty collection, `""`, `false` or zero.
/// An unknown on the left, as in a plan, matches anything.
pub(crate) fn equivalent(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::Unknown, _) => true,
        (Value::Null, other) | (other, Value::Null) => other.is_zero(),
        (Value::List(left), Value::List(right)) => {
            left.len() == right.len()
                && left
                    .iter()
                    .zip(right)
                    .all(|(left, right)| equivalent(left, right))
        }
        (Value::Map(left), Value::Map(right)) => {
            left.keys().eq(right.keys())
                && left
                    .values()
                    .zip(right.values())
                    .all(|(left, right)| equivalent(left, right))
        }
        _ => left == right,
    }
}

/// The result of a failed update, without the planned changes. The old SDK returns the planned
/// values whether or not they were applied, and a read cannot correct those that the service never
/// reveals, such as a password. If a change was applied after all, it is merely applied again.
pub(crate) fn without_echo(prior: &Value, planned: &Value, result: Value) -> Value {
    let Value::Map(attributes) = result else {
        return result;
    };
    let confirmed = |(name, value): (Name, Value)| {
        let before = prior.attribute(&name);
        let planned = planned.attribute(&name);
        // The id is how the object is found again, and a value that was unknown has come from the
        // service.
        let is_news = name == "id" || planned.is_unknown() || planned == before;
        (name, if is_news { value } else { before.clone() })
    };
    Value::Map(attributes.into_iter().map(confirmed).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn null_equals_empty_but_a_new_key_is_a_difference() {
        let tags = |tags| Value::object([("tags", tags)]);
        let empty = Value::object::<&str>([]);
        assert!(equivalent(&tags(Value::Null), &tags(empty.clone())));
        assert!(!equivalent(
            &tags(empty),
            &tags(Value::object([("a", Value::string(""))]))
        ));
        assert!(!equivalent(&tags(Value::Null), &Value::Null));
    }
}
