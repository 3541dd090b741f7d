//! The bundled null provider: a resource that does nothing except get replaced.
//!
//! It behaves like `hashicorp/null`, except as listed in `docs/reference/bundled-providers.md`.

use std::collections::BTreeMap;

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{Attr, Context, DataSource, Diagnostic, DiagnosticExt, Resource, Result};

type Texts = Attr<BTreeMap<String, Attr<String>>>;

/// A resource that manages no real object. It gets a new ID when its triggers change.
#[derive(Resource)]
#[pravo(name = "null_resource", repeatable)]
struct Null {
    /// Arbitrary strings. Changing any of them replaces the resource.
    #[pravo(optional, replace = |change| change.alters_entries())]
    triggers: Texts,
    /// A random number, chosen at creation.
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

impl Resource for Null {
    type Configuration = ();

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(Self {
            id: random()?,
            ..planned
        })
    }
}

/// Copies its inputs to its outputs.
#[derive(DataSource)]
#[pravo(
    name = "null_data_source",
    deprecated = "Use a plain field of the specification instead"
)]
struct Passthrough {
    /// Arbitrary strings.
    #[pravo(optional)]
    inputs: Texts,
    /// A copy of `inputs`.
    #[pravo(computed)]
    outputs: Texts,
    /// An arbitrary string. Defaults to `default`.
    #[pravo(optional, default = "default")]
    has_computed_default: Attr<String>,
    /// A random number that changes on every read.
    #[pravo(computed)]
    random: Attr<String>,
    /// Always `static`.
    #[pravo(computed, deprecated = "It has no meaning")]
    id: Attr<String>,
}

impl DataSource for Passthrough {
    type Configuration = ();

    fn read(config: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(Self {
            outputs: config.inputs.clone(),
            random: random()?,
            id: "static".into(),
            ..config
        })
    }
}

/// 63 random bits, in decimal.
fn random() -> Result<Attr<String>> {
    let bits = getrandom::u64().map_err(|error| {
        Diagnostic::error(
            "No randomness",
            format!("The host did not supply random bytes: {error}."),
        )
    })?;
    Ok((bits >> 1).to_string().into())
}

/// The provider.
pub fn provider() -> pravo_sdk::Provider {
    pravo_sdk::Provider::new(env!("CARGO_PKG_VERSION"))
        .resource::<Null>()
        .data_source::<Passthrough>()
}

pravo_sdk::export_provider! {
    name: "hashicorp/null",
    needs: r#"{"random": true}"#,
    provider: provider,
}
