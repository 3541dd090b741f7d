//! The bundled tls provider: private keys, certificate requests and certificates.
//!
//! It behaves like `hashicorp/tls`, except as listed in `docs/reference/bundled-providers.md`.

mod cert_request;
mod certificate;
mod encoding;
mod holder;
mod key;
mod locally_signed;
mod private_key;
mod public_key;
mod self_signed;
mod settings;
mod terms;
mod uri;
mod validate;
mod x509;

pub use settings::Settings;

type Context<'a> = pravo_sdk::Context<'a, Settings>;

/// The provider.
pub fn provider() -> pravo_sdk::Provider<Settings> {
    pravo_sdk::Provider::configured(env!("CARGO_PKG_VERSION"), Ok)
        .resource::<private_key::PrivateKey>()
        .resource::<cert_request::CertRequest>()
        .resource::<self_signed::SelfSigned>()
        .resource::<locally_signed::LocallySigned>()
        .data_source::<public_key::PublicKey>()
        .data_source::<certificate::Certificates>()
        .ephemeral::<private_key::KeyPair>()
        .ephemeral::<public_key::PublicKey>()
        .without_allowed_values()
}

pravo_sdk::export_provider! {
    name: "hashicorp/tls",
    needs: r#"{"random": true, "clock": true}"#,
    provider: provider,
}

#[cfg(test)]
mod tests;
