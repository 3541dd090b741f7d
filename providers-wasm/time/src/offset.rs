//! `time_offset`.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{Attr, Context, DiagnosticExt, Diagnostics, Plan, Resource, Result};

use crate::attributes::{IMPORTED_TRIGGERS, Moment, Triggers, require_one, split_id};
use crate::timestamp::{self, Timestamp, Unit};

/// A timestamp at an offset from a base, which is recorded once and then kept. At least one offset
/// must be set.
#[derive(Resource, Default)]
#[pravo(name = "time_offset", repeatable)]
pub struct Offset {
    /// The base timestamp. Defaults to the time of creation.
    #[pravo(optional, computed, keep_prior, validate = timestamp::valid())]
    base_rfc3339: Attr<String>,
    /// Years to add; may be negative.
    #[pravo(optional)]
    offset_years: Attr<i64>,
    /// Months to add; may be negative.
    #[pravo(optional)]
    offset_months: Attr<i64>,
    /// Days to add; may be negative.
    #[pravo(optional)]
    offset_days: Attr<i64>,
    /// Hours to add; may be negative.
    #[pravo(optional)]
    offset_hours: Attr<i64>,
    /// Minutes to add; may be negative.
    #[pravo(optional)]
    offset_minutes: Attr<i64>,
    /// Seconds to add; may be negative.
    #[pravo(optional)]
    offset_seconds: Attr<i64>,
    /// Arbitrary strings. Changing any of them replaces the resource.
    #[pravo(optional, replace)]
    triggers: Triggers,
    /// The base with all offsets added.
    #[pravo(computed)]
    rfc3339: Attr<String>,
    /// The base timestamp.
    #[pravo(computed)]
    id: Attr<String>,
    #[pravo(flatten)]
    moment: Moment,
}

impl Offset {
    /// The offsets in the order in which they are added, which matters at the end of a month.
    fn offsets(&self) -> [(&Attr<i64>, Unit); 6] {
        [
            (&self.offset_days, Unit::Days),
            (&self.offset_hours, Unit::Hours),
            (&self.offset_minutes, Unit::Minutes),
            (&self.offset_months, Unit::Months),
            (&self.offset_seconds, Unit::Seconds),
            (&self.offset_years, Unit::Years),
        ]
    }

    /// Fills in the computed attributes by adding the offsets to the base, which defaults to now.
    fn compute(&mut self) -> Result<()> {
        let base = Timestamp::settle(&mut self.base_rfc3339, Timestamp::now())?;
        let time = self
            .offsets()
            .into_iter()
            .try_fold(base, |time, (count, unit)| {
                time.shift(count.known().copied().unwrap_or(0), unit)
            });
        let time = time.map_err(|error| error.at_attribute("rfc3339"))?;
        self.id = base.to_string().into();
        self.rfc3339 = time.to_string().into();
        self.moment = time.into();
        Ok(())
    }
}

impl Resource for Offset {
    type Configuration = ();

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        require_one(config, "offset_", diagnostics);
    }

    fn plan(plan: &mut Plan<Self>) {
        let counts = plan.planned.offsets().map(|(count, _)| count);
        let is_changed = plan
            .prior
            .as_ref()
            .is_some_and(|prior| prior.offsets().map(|(count, _)| count) != counts);
        if is_changed
            && !counts.into_iter().any(Attr::is_unknown)
            && plan.planned.base_rfc3339.known().is_some()
        {
            plan.diagnostics.report(plan.planned.compute());
        }
    }

    fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        planned.compute().map(|()| planned)
    }

    fn update(_: Self, planned: Self, context: &Context<'_, ()>) -> Result<Self> {
        Self::create(planned, context)
    }

    fn import(id: &str, context: &Context<'_, ()>) -> Result<Self> {
        let (
            base,
            [
                offset_years,
                offset_months,
                offset_days,
                offset_hours,
                offset_minutes,
                offset_seconds,
            ],
        ) = split_id(
            id,
            "BASETIMESTAMP,YEARS,MONTHS,DAYS,HOURS,MINUTES,SECONDS",
            "Import time offset error",
        )?;
        let base_rfc3339 = Timestamp::read(base, "Create time offset error")?
            .to_string()
            .into();
        let imported = Self {
            base_rfc3339,
            triggers: IMPORTED_TRIGGERS,
            ..Self::default()
        };
        Self::create(
            Self {
                offset_years,
                offset_months,
                offset_days,
                offset_hours,
                offset_minutes,
                offset_seconds,
                ..imported
            },
            context,
        )
    }
}
