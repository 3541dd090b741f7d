//! Decides which elements of two lists are compared with each other.

use pravo_model::Value;
use similar::{Algorithm, DiffOp, capture_diff_slices};

/// Returns the edits that turn one list into another. Structs that differ only in how they represent an unset value are paired with each other. Old
/// SDKs switch between null and an empty value, and that must not make an unchanged element look like a change to its neighbour.
pub(super) fn align(old: &[Value], new: &[Value]) -> Vec<DiffOp> {
    let keys = |list: &[Value]| list.iter().map(without_unset).collect::<Vec<_>>();
    let mut edits = Vec::new();
    for edit in capture_diff_slices(Algorithm::Myers, &keys(old), &keys(new)) {
        if !matches!(edit, DiffOp::Equal { .. }) {
            edits.push(edit);
            continue;
        }
        for (old_index, new_index) in edit.old_range().zip(edit.new_range()) {
            match edits.last_mut() {
                _ if old.get(old_index) != new.get(new_index) => edits.push(DiffOp::Replace { old_index, old_len: 1, new_index, new_len: 1 }),
                Some(DiffOp::Equal { len, .. }) => *len += 1,
                _ => edits.push(DiffOp::Equal { old_index, new_index, len: 1 }),
            }
        }
    }
    edits
}

fn without_unset(element: &Value) -> Value {
    let is_unset = |value: &Value| value.is_null() || value.as_str() == Some("") || value.as_list().is_some_and(<[Value]>::is_empty);
    match element {
        Value::Map(entries) => Value::object(entries.iter().filter(|(_, value)| !is_unset(value)).map(|(name, value)| (name.clone(), value.clone()))),
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_that_stays_is_compared_with_itself() {
        let rule = |port: i64, description: Value| Value::object([("port", port.into()), ("description", description)]);
        let edits = align(&[rule(80, "".into()), rule(443, "".into())], &[rule(443, Value::Null), rule(8443, "".into())]);
        let ranges: Vec<_> = edits.iter().map(|edit| (edit.old_range(), edit.new_range())).collect();
        assert_eq!(ranges, [(0..1, 0..0), (1..2, 0..1), (2..2, 1..2)]);
    }
}
