//! Keeps placeholders and masked credentials out of results. A presigned URL, for example, looks
//! valid, but no service accepts it.

use pravo_model::Value;
use pravo_net::egress::Mark;

use crate::error::Error;

/// Every placeholder contains this, unless its provider demands another alphabet.
pub(crate) const MARK: &str = pravo_net::egress::PLACEHOLDER_MARK;

/// Whether these bytes contain the mark, as it is or in Base64.
pub(crate) fn is_in(bytes: &[u8]) -> bool {
    Mark::find(bytes).is_some()
}

/// Calls `visit` with each string and each key in a value.
pub(super) fn each_text(value: &Value, visit: &mut impl FnMut(&str)) {
    match value {
        Value::String(text) => visit(text),
        Value::List(elements) => elements
            .iter()
            .for_each(|element| each_text(element, visit)),
        Value::Map(entries) => entries.iter().for_each(|(key, entry)| {
            visit(key.as_str());
            each_text(entry, visit);
        }),
        Value::Null | Value::Unknown | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Finds a placeholder or a masked credential in the strings and keys of a value.
fn mark_in(value: &Value) -> Option<Mark> {
    let mut found = None;
    each_text(value, &mut |text| {
        found = found.max(Mark::find(text.as_bytes()))
    });
    found
}

/// If the attributes of an object contain a placeholder or a masked credential, returns an error
/// that names those attributes.
///
/// A placeholder is the dummy that a provider gets in place of its credential. A mask is what the
/// gateway puts in place of the real credential in a response. Either would be recorded as if it
/// were a real value.
pub(crate) fn error_in(object: &Value) -> Option<Error> {
    let marks: Vec<_> = object
        .as_map()?
        .iter()
        .filter_map(|(name, value)| Some((name.as_str(), mark_in(value)?)))
        .collect();
    let mark = marks.iter().map(|(_, mark)| *mark).max()?;
    let names = marks
        .iter()
        .map(|(name, _)| *name)
        .collect::<Vec<_>>()
        .join(", ");
    Some(match mark {
        Mark::Mask => Error::invalid(format!("returned a masked credential in {names}"))
            .with_detail(
                "A response contained the credential that pravo logs in with, and the gateway hid \
                 it from the provider. Log in with a credential that this object does not \
                 contain, or use another instance, without the gateway.",
            ),
        Mark::Placeholder => Error::invalid(format!(
            "returned a value for {names} that is derived from the placeholder for its credentials"
        ))
        .with_detail(
            "Behind the gateway, a provider cannot presign URLs or pass on its own token. Use \
             another instance, without the gateway.",
        ),
    })
}

/// Refuses a configuration that has a mask from a component's result. Without the gateway, or over
/// TCP, nothing would keep the provider from writing it.
pub(crate) fn refuse_masks(config: &Value) -> Result<(), Error> {
    let mut attributes = config.as_map().into_iter().flatten();
    match attributes.find(|(_, value)| mark_in(value) == Some(Mark::Mask)) {
        None => Ok(()),
        Some((name, _)) => Err(Error::unavailable(format!(
            "would write a masked credential from {name}"
        ))
        .with_detail(
            "The value comes from a response in which pravo masked the credential that it logs \
                 in with. Read it with another credential, or pass the secret in directly.",
        )),
    }
}

/// Removes the placeholders and masked credentials from a value. Each part that contains one is
/// replaced by the same part of the first usable fallback, or else by null. A list without a
/// fallback loses those elements.
pub(crate) fn without_marks(value: &Value, fallbacks: &[&Value]) -> Value {
    if mark_in(value).is_none() {
        return value.clone();
    }
    let is_usable = |fallback: &&Value| {
        !fallback.is_null() && fallback.is_wholly_known() && mark_in(fallback).is_none()
    };
    match (value, fallbacks.iter().copied().find(is_usable)) {
        (Value::Map(entries), _) if !entries.keys().any(|key| is_in(key.as_str().as_bytes())) => {
            Value::object(entries.iter().map(|(key, entry)| {
                let fallbacks: Vec<_> = fallbacks
                    .iter()
                    .map(|fallback| fallback.attribute(key))
                    .collect();
                (key.clone(), without_marks(entry, &fallbacks))
            }))
        }
        (_, Some(fallback)) => fallback.clone(),
        // The elements of a set cannot be matched with those of a fallback.
        (Value::List(elements), None) => Value::List(
            elements
                .iter()
                .map(|element| without_marks(element, &[]))
                .filter(|element| !element.is_null())
                .collect(),
        ),
        (_, None) => Value::Null,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marked_attribute_is_named_and_gets_its_planned_or_prior_value() {
        let (masked, list) = (
            || Value::string(format!("{MARK}***-vh")),
            |element| Value::List(vec![element]),
        );
        let block = |name| list(Value::object([("id", "7".into()), ("name", name)]));
        let object = Value::object([
            ("a", masked()),
            ("b", masked()),
            ("c", masked()),
            ("d", block(masked())),
            ("e", "new".into()),
        ]);
        let planned = Value::object([
            ("a", "planned".into()),
            ("b", Value::Unknown),
            ("c", Value::Unknown),
            ("d", list(Value::Unknown)),
        ]);
        let prior = Value::object([
            ("a", "prior".into()),
            ("b", "prior".into()),
            ("e", "prior".into()),
        ]);
        let kept = [
            ("a", "planned".into()),
            ("b", "prior".into()),
            ("c", Value::Null),
            ("d", block(Value::Null)),
            ("e", "new".into()),
        ];
        assert_eq!(
            without_marks(&object, &[&planned, &prior]),
            Value::object(kept)
        );
        assert_eq!(
            error_in(&object).unwrap().message,
            "returned a masked credential in a, b, c, d"
        );
        assert!(
            error_in(&Value::object([("url", MARK.into())]))
                .unwrap()
                .message
                .contains("for url that is derived from the placeholder")
        );
        assert!(error_in(&prior).is_none());
    }
}
