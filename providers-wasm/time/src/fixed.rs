//! `time_static`.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{Attr, Context, Plan, Resource, Result};

use crate::attributes::{IMPORTED_TRIGGERS, Moment, Triggers};
use crate::timestamp::{self, Timestamp};

/// A timestamp that is recorded once and then kept.
#[derive(Resource, Default)]
#[pravo(name = "time_static", repeatable)]
pub struct Static {
    /// The timestamp. Defaults to the time of creation.
    #[pravo(optional, computed, replace, validate = timestamp::valid())]
    rfc3339: Attr<String>,
    /// Arbitrary strings. Changing any of them replaces the resource.
    #[pravo(optional, replace)]
    triggers: Triggers,
    /// The same as `rfc3339`.
    #[pravo(computed)]
    id: Attr<String>,
    #[pravo(flatten)]
    moment: Moment,
}

impl Static {
    /// Fills in the computed attributes from `rfc3339`, which defaults to the current time.
    fn compute(&mut self) -> Result<()> {
        self.moment = Timestamp::settle(&mut self.rfc3339, Timestamp::now())?.into();
        self.id = self.rfc3339.clone();
        Ok(())
    }
}

impl Resource for Static {
    type Configuration = ();

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn plan(plan: &mut Plan<Self>) {
        // Any change records a new time, unless one is configured.
        if plan.planned.id.is_unknown() && plan.config.rfc3339.is_null() {
            plan.planned.rfc3339 = Attr::Unknown;
        }

        if plan.planned.id.is_unknown() && plan.planned.rfc3339.known().is_some() {
            plan.diagnostics.report(plan.planned.compute());
        }
    }

    fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        planned.compute()?;
        Ok(planned)
    }

    fn import(id: &str, context: &Context<'_, ()>) -> Result<Self> {
        let rfc3339 = Timestamp::read(id, "Import time static error")?
            .to_string()
            .into();
        Self::create(
            Self {
                rfc3339,
                triggers: IMPORTED_TRIGGERS,
                ..Self::default()
            },
            context,
        )
    }
}
