//! `time_rotating`.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::validators::at_least;
use pravo_sdk::{Attr, Context, DiagnosticExt, Diagnostics, Path, Plan, Resource, Result};

use crate::attributes::{IMPORTED_TRIGGERS, Moment, Triggers, require_one, split_id};
use crate::timestamp::{self, Timestamp, Unit};

/// A timestamp that is renewed by the first apply after its rotation time. The numeric attributes
/// describe the rotation time.
///
/// Periods are not added together. The first one that is set wins, in the order `rotation_rfc3339`,
/// years, months, minutes, hours, days.
#[derive(Resource, Default)]
#[pravo(name = "time_rotating", repeatable, expires)]
pub struct Rotating {
    /// The base timestamp. Defaults to the time of creation.
    #[pravo(optional, computed, keep_prior, replace, validate = timestamp::valid())]
    rfc3339: Attr<String>,
    /// Years from the base to the rotation.
    #[pravo(optional, validate = at_least(1))]
    rotation_years: Attr<i64>,
    /// Months from the base to the rotation.
    #[pravo(optional, validate = at_least(1))]
    rotation_months: Attr<i64>,
    /// Days from the base to the rotation.
    #[pravo(optional, validate = at_least(1))]
    rotation_days: Attr<i64>,
    /// Hours from the base to the rotation.
    #[pravo(optional, validate = at_least(1))]
    rotation_hours: Attr<i64>,
    /// Minutes from the base to the rotation.
    #[pravo(optional, validate = at_least(1))]
    rotation_minutes: Attr<i64>,
    /// The rotation time.
    #[pravo(optional, computed, validate = timestamp::valid())]
    rotation_rfc3339: Attr<String>,
    /// Arbitrary strings. Changing any of them replaces the resource.
    #[pravo(optional, replace)]
    triggers: Triggers,
    /// The base timestamp.
    #[pravo(computed)]
    id: Attr<String>,
    #[pravo(flatten)]
    moment: Moment,
}

impl Rotating {
    /// The rotation periods, in the order of their precedence.
    fn periods(&self) -> [(&Attr<i64>, Unit); 5] {
        [
            (&self.rotation_years, Unit::Years),
            (&self.rotation_months, Unit::Months),
            (&self.rotation_minutes, Unit::Minutes),
            (&self.rotation_hours, Unit::Hours),
            (&self.rotation_days, Unit::Days),
        ]
    }

    /// Fills in the computed attributes. The base defaults to now, and the rotation time to the
    /// base plus the first period that is set.
    fn compute(&mut self) -> Result<()> {
        let base = Timestamp::settle(&mut self.rfc3339, Timestamp::now())?;
        let period = self
            .periods()
            .into_iter()
            .find_map(|(count, unit)| Some((*count.known().filter(|count| **count > 0)?, unit)));
        // Only an import can lack both a period and a rotation time. It has expired.
        let after_period = period.map_or(Ok(Timestamp::default()), |(count, unit)| {
            base.shift(count, unit)
        });
        let after_period = after_period.map_err(|error| error.at_attribute("rotation_rfc3339"))?;
        self.moment = Timestamp::settle(&mut self.rotation_rfc3339, after_period)?.into();
        self.id = base.to_string().into();
        Ok(())
    }

    fn is_due(&self) -> bool {
        self.rotation_rfc3339
            .known()
            .and_then(|text| Timestamp::parse(text))
            .is_some_and(|time| time.unix() <= Timestamp::now().unix())
    }
}

impl Resource for Rotating {
    type Configuration = ();

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        require_one(config, "rotation_", diagnostics);
    }

    fn plan(plan: &mut Plan<Self>) {
        let Some(prior) = &plan.prior else {
            return;
        };
        if !plan.planned.id.is_unknown() {
            return;
        }
        if prior.is_due() {
            plan.replace.push(Path::attribute("rotation_rfc3339"));
        }
        let config = &plan.config;
        if !config.rfc3339.is_unknown()
            && !config.rotation_rfc3339.is_unknown()
            && !config.periods().iter().any(|(count, _)| count.is_unknown())
        {
            plan.diagnostics.report(plan.planned.compute());
        }
    }

    fn read(recorded: Self, _: &Context<'_, ()>) -> Result<Option<Self>> {
        Ok((!recorded.is_due()).then_some(recorded))
    }

    fn create(mut planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        planned.compute().map(|()| planned)
    }

    fn update(_: Self, planned: Self, context: &Context<'_, ()>) -> Result<Self> {
        Self::create(planned, context)
    }

    fn import(id: &str, context: &Context<'_, ()>) -> Result<Self> {
        const FAILED: &str = "Import time rotating error";
        let time = |text| Timestamp::read(text, FAILED).map(|time| Attr::Known(time.to_string()));
        let imported = Self {
            triggers: IMPORTED_TRIGGERS,
            ..Self::default()
        };

        // The ID has a base time, followed by either the rotation time or the five periods.
        let imported = match id.split_once(',') {
            Some((base, rotation))
                if !base.is_empty() && !rotation.is_empty() && !rotation.contains(',') =>
            {
                Self {
                    rfc3339: time(base)?,
                    rotation_rfc3339: time(rotation)?,
                    ..imported
                }
            }
            _ => {
                let (
                    base,
                    [
                        rotation_years,
                        rotation_months,
                        rotation_days,
                        rotation_hours,
                        rotation_minutes,
                    ],
                ) = split_id(
                    id,
                    "BASETIMESTAMP,ROTATIONTIMESTAMP or \
                     BASETIMESTAMP,YEARS,MONTHS,DAYS,HOURS,MINUTES",
                    FAILED,
                )?;
                Self {
                    rfc3339: time(base)?,
                    rotation_years,
                    rotation_months,
                    rotation_days,
                    rotation_hours,
                    rotation_minutes,
                    ..imported
                }
            }
        };
        Self::create(imported, context)
    }
}
