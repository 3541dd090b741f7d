//! The bundled time provider: timestamps that are kept, offset or rotated, and pauses.
//!
//! It behaves like `hashicorp/time`, except as listed in `docs/reference/bundled-providers.md`.

mod attributes;
mod duration;
mod fixed;
mod functions;
mod offset;
mod rotating;
mod sleep;
mod timestamp;

/// The provider.
pub fn provider() -> pravo_sdk::Provider {
    pravo_sdk::Provider::new(env!("CARGO_PKG_VERSION"))
        .resource::<fixed::Static>()
        .resource::<offset::Offset>()
        .resource::<rotating::Rotating>()
        .resource::<sleep::Sleep>()
        .function(functions::duration_parse::definition())
        .function(functions::rfc3339_parse::definition())
        .function(functions::unix_timestamp_parse::definition())
        .without_allowed_values()
}

pravo_sdk::export_provider! {
    name: "hashicorp/time",
    needs: r#"{"clock": true}"#,
    provider: provider,
}

#[cfg(test)]
mod tests;
