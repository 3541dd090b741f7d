//! The bundled http provider: a data source that fetches a URL.
//!
//! It requests no hosts, so the operator must grant each one with `$allow`. It behaves like
//! `hashicorp/http`, except as listed in `docs/reference/bundled-providers.md`.

mod data;
mod fetch;
mod headers;
mod retry;
mod url;

/// The provider.
pub fn provider() -> pravo_sdk::Provider {
    pravo_sdk::Provider::new(env!("CARGO_PKG_VERSION"))
        .data_source::<data::Http>()
        .without_allowed_values()
}

pravo_sdk::export_provider! {
    name: "hashicorp/http",
    needs: r#"{"clock": true}"#,
    provider: provider,
}

#[cfg(test)]
mod tests;
