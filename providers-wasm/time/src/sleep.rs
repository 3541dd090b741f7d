//! `time_sleep`.

use std::time::Duration;

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{
    Attr, Context, Diagnostic, DiagnosticExt, Diagnostics, Problem, Resource, Result, host,
};

use crate::attributes::{IMPORTED_TRIGGERS, Triggers, wrong_id};
use crate::duration;
use crate::timestamp::{Timestamp, is_digits};

/// A delay between other resources. At least one duration must be set. Changing a duration does not
/// cause a delay.
#[derive(Resource)]
#[pravo(name = "time_sleep", repeatable, timeout = "24h")]
pub struct Sleep {
    /// How long to wait on creation, such as `30s`. The units are `ms`, `s`, `m` and `h`.
    #[pravo(optional, validate = simple_duration)]
    create_duration: Attr<String>,
    /// How long to wait on deletion.
    #[pravo(optional, validate = simple_duration)]
    destroy_duration: Attr<String>,
    /// Arbitrary strings. Changing any of them replaces the resource.
    #[pravo(optional, replace)]
    triggers: Triggers,
    /// The time at which the creation finished.
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

fn simple_duration(text: &String) -> std::result::Result<(), Problem> {
    let number = ["ms", "s", "m", "h"]
        .iter()
        .find_map(|unit| text.strip_suffix(unit));
    if number.is_some_and(|number| number.splitn(2, '.').all(is_digits)) {
        return Ok(());
    }
    Err(Problem::new(
        "Invalid Attribute Value Match",
        format!(
            "The value must be a number followed by ms, s, m or h, such as 30s, got: {text:?}."
        ),
    ))
}

fn length(text: &str, summary: &str) -> Result<Duration> {
    let nanoseconds = duration::parse(text).ok_or_else(|| {
        Diagnostic::error(summary, format!("{text:?} is not a duration such as 30s."))
    })?;
    Ok(Duration::from_nanos(nanoseconds.try_into().unwrap_or(0)))
}

fn pause(duration: &Attr<String>, summary: &str) -> Result<()> {
    duration
        .known()
        .filter(|text| !text.is_empty())
        .map_or(Ok(()), |text| host::sleep(length(text, summary)?))
}

impl Resource for Sleep {
    type Configuration = ();

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        if config.create_duration.is_null() && config.destroy_duration.is_null() {
            for (name, other) in [
                ("create_duration", "destroy_duration"),
                ("destroy_duration", "create_duration"),
            ] {
                diagnostics.push(
                    Diagnostic::error(
                        "Invalid Attribute Combination",
                        format!("Set {name}, unless you set {other}."),
                    )
                    .at_attribute(name),
                );
            }
        }
    }

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        pause(&planned.create_duration, "Create time sleep error")?;
        Ok(Self {
            id: Timestamp::now().to_string().into(),
            ..planned
        })
    }

    fn delete(recorded: Self, _: &Context<'_, ()>) -> Result<()> {
        pause(&recorded.destroy_duration, "Delete time sleep error")
    }

    fn import(id: &str, _: &Context<'_, ()>) -> Result<Self> {
        let parts = id
            .split_once(',')
            .filter(|(_, destroy)| id != "," && !destroy.contains(','));
        let (create, destroy) = parts.ok_or_else(|| {
            wrong_id(
                id,
                "CREATEDURATION,DESTROYDURATION, with at least one of them",
            )
        })?;
        let read = |text: &str| {
            if text.is_empty() {
                Ok(Attr::Null)
            } else {
                length(text, "Import time sleep error").map(|_| text.into())
            }
        };
        Ok(Self {
            create_duration: read(create)?,
            destroy_duration: read(destroy)?,
            triggers: IMPORTED_TRIGGERS,
            id: Timestamp::now().to_string().into(),
        })
    }
}
