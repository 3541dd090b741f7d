//! The bundled random provider: IDs, numbers, names and passwords that are generated once and then
//! kept.
//!
//! A result changes only when an argument requires it, and a given seed always produces the same
//! result. It behaves like `hashicorp/random`, except as listed in
//! `docs/reference/bundled-providers.md`.

mod bytes;
mod encoding;
mod entropy;
mod hash;
mod id;
mod integer;
mod keepers;
mod password;
mod password_ephemeral;
mod pet;
mod seeded;
mod shuffle;
mod string;
mod text;
mod uuid;
mod words;

/// The provider.
pub fn provider() -> pravo_sdk::Provider {
    pravo_sdk::Provider::new(env!("CARGO_PKG_VERSION"))
        .resource::<bytes::Bytes>()
        .resource::<id::Id>()
        .resource::<integer::Integer>()
        .resource::<password::Password>()
        .resource::<pet::Pet>()
        .resource::<shuffle::Shuffle>()
        .resource::<string::Text>()
        .resource::<uuid::Uuid>()
        .resource::<uuid::Uuid4>()
        .resource::<uuid::Uuid7>()
        .ephemeral::<bytes::EphemeralBytes>()
        .ephemeral::<password_ephemeral::EphemeralPassword>()
        .without_allowed_values()
}

pravo_sdk::export_provider! {
    name: "hashicorp/random",
    needs: r#"{"random": true, "clock": true}"#,
    provider: provider,
}
