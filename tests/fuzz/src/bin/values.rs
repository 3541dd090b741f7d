//! A provider's values. An input is a line with a type, followed by MessagePack or JSON.
#![no_main]

use libfuzzer_sys::{Corpus, fuzz_target};
use pravo_model::codec::{CodecError, Limits};
use pravo_model::provider::Private;
use pravo_model::{Type, Value, json, msgpack, normal};

fuzz_target!(|input: &[u8]| -> Corpus { pravo_fuzz::run(input, 32, check) });

fn check(input: &[u8]) {
    check_private(input);
    let (kind, bytes) = pravo_fuzz::first_line(input);
    let kind = json::decode_type_bytes(kind).unwrap_or(Type::Dynamic);
    assert_eq!(json::decode_type(&json::encode_type(&kind)).unwrap(), kind);
    check_msgpack(bytes, &kind);
    if let Ok(value) = json::decode_bytes(bytes, &kind) {
        check_value(&value, &kind);
    }
}

fn check_private(bytes: &[u8]) {
    let own = Private {
        bytes: bytes.to_vec(),
        ..Private::default()
    };
    for private in [own, Private::decode(bytes)] {
        assert_eq!(Private::decode(&private.clone().encode()), private);
    }
}

fn check_msgpack(bytes: &[u8], kind: &Type) {
    let limits = Limits::default();
    let lossy = msgpack::decode_lossy(bytes, kind, limits);
    let sparse = msgpack::decode_sparse(bytes, kind, limits);
    let strict = msgpack::decode(bytes, kind, limits);
    if !strict.as_ref().is_err_and(is_too_deep) {
        assert_eq!(sparse.is_ok(), strict.is_ok(), "{sparse:?}, {strict:?}");
    }
    let Ok(value) = strict else { return };
    assert_eq!(lossy.unwrap(), value);
    if let Some(bytes) = encoded(msgpack::encode(&sparse.unwrap(), kind)) {
        assert_eq!(msgpack::decode(&bytes, kind, limits).unwrap(), value);
    }
    let few = Limits { count: 8, ..limits };
    assert!(msgpack::decode(bytes, kind, few).is_err() || count(&value) <= few.count);
    check_value(&value, kind);
}

/// Whatever has been accepted can be sent back, stored and read again.
fn check_value(value: &Value, kind: &Type) {
    if let Some(bytes) = encoded(msgpack::encode(value, kind)) {
        assert_eq!(
            &msgpack::decode(&bytes, kind, Limits::default()).unwrap(),
            value
        );
    }
    if value.is_wholly_known()
        && let Some(bytes) = encoded(json::encode_bytes(value, kind))
    {
        assert_eq!(&json::decode_bytes(&bytes, kind).unwrap(), value);
    }
    if let Ok(normalized) = normal::normalize(value, kind) {
        assert!(normal::is_normal(&normalized));
        let _ = normal::as_sent(normalized.into_owned(), kind, &[value]);
    }
}

/// A null that was left out may be one level too deep to be written.
fn encoded(result: Result<Vec<u8>, CodecError>) -> Option<Vec<u8>> {
    result
        .inspect_err(|error| assert!(is_too_deep(error), "{error}"))
        .ok()
}

fn is_too_deep(error: &CodecError) -> bool {
    error.problem.starts_with("nested more than")
}

fn count(value: &Value) -> usize {
    1 + match value {
        Value::List(elements) => elements.iter().map(count).sum(),
        Value::Map(entries) => entries.values().map(count).sum(),
        _ => 0,
    }
}
