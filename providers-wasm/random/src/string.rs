//! `random_string`.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{Attr, Context, Diagnostic, DiagnosticExt, Diagnostics, Plan, Resource, Result};

use crate::keepers::{self, Keepers};
use crate::text::{self, NumberedRules};

/// A random string that is not treated as sensitive.
#[derive(Resource)]
#[pravo(name = "random_string", version = 2, repeatable)]
pub struct Text {
    /// Arbitrary strings. Changing any of them generates a new result.
    #[pravo(optional, replace = keepers::replaces)]
    keepers: Keepers,
    #[pravo(flatten)]
    numbered: NumberedRules,
    /// The generated string.
    #[pravo(computed, keep_prior)]
    result: Attr<String>,
    /// The same as `result`.
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

impl Resource for Text {
    type Configuration = ();

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        config.numbered.check(diagnostics);
    }

    fn plan(plan: &mut Plan<Self>) {
        plan.planned
            .numbered
            .synchronise(&plan.config.numbered, &mut plan.diagnostics);
    }

    fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        let text = planned.numbered.rules.make()?;
        planned.result = text.clone().into();
        planned.id = text.into();
        Ok(planned)
    }

    fn import(id: &str, _: &Context<'_, ()>) -> Result<Self> {
        Ok(Self {
            keepers: Attr::Null,
            numbered: NumberedRules::imported(id),
            result: id.into(),
            id: id.into(),
        })
    }

    fn upgrade(version: u64, mut stored: serde_json::Value) -> Result<serde_json::Value> {
        match stored.as_object_mut() {
            Some(attributes) if version == 1 => text::fill_stored(attributes),
            _ => {
                return Err(Diagnostic::error(
                    "Unable to Upgrade Resource State",
                    format!("random_string has no upgrade from version {version}."),
                )
                .into());
            }
        }
        Ok(stored)
    }
}
