//! Parses JSON responses.

use std::any::TypeId;
use std::mem::{ManuallyDrop, transmute_copy};

use serde::de::DeserializeOwned;
use serde_json::Value;

/// As `serde_json::from_slice`, but a [`Value`] keeps keys such as `$serde_json::private::Number`.
///
/// `Value`'s own `Deserialize` treats those keys as internal markers, whatever the deserializer, so
/// it has to be bypassed.
#[allow(unsafe_code)]
pub(super) fn parse<T: DeserializeOwned>(body: &[u8]) -> serde_json::Result<T> {
    if typeid::of::<T>() != TypeId::of::<Value>() {
        return serde_json::from_slice(body);
    }
    let value = ManuallyDrop::new(pravo_model::json::parse(body)?);
    // SAFETY: `T` is `Value` up to lifetimes, `Value` has no lifetimes, and the original is not
    // dropped.
    Ok(unsafe { transmute_copy::<Value, T>(&value) })
}

/// The text of an error without the value that serde quotes, which may be a secret.
pub(super) fn reason(error: &serde_json::Error) -> String {
    let text = error.to_string();
    text.rsplit_once(", expected ")
        .map_or_else(|| text.clone(), |(_, wanted)| format!("expected {wanted}"))
}
