//! The block in which the user sets the time limits of a type with the feature `user_timeouts`:
//! `timeouts: {create: "1h", update: "20m", delete: "90s"}`.

use std::time::Duration;

use super::ProviderSchema;
use crate::Value;
use crate::limits::{Limit, Limits};
use crate::provider::ApplyRequest;

/// The name of the block.
pub const BLOCK: &str = "timeouts";

/// The longest limit that the user can set.
const LONGEST: Duration = Duration::from_hours(24);

/// How much longer than its limit a call may take, so that the provider can report the timeout
/// itself, and return what it has created.
const GRACE: Duration = Duration::from_mins(1);

/// Parses a limit such as `1h30m`. Returns `None` unless it is from one second to 24 hours.
pub fn parse(text: &str) -> Option<Duration> {
    let limit = humantime::parse_duration(text).ok()?;
    (Duration::from_secs(1)..=LONGEST)
        .contains(&limit)
        .then_some(limit)
}

/// The limit that the user has set for a change. A deletion has no plan, so it uses the record's.
pub fn configured(request: &ApplyRequest) -> Option<Duration> {
    let (object, operation): (&Value, _) = if request.planned.is_null() {
        (&request.prior, "delete")
    } else if request.prior.is_null() {
        (&request.planned, "create")
    } else {
        (&request.planned, "update")
    };
    parse(object.attribute(BLOCK).attribute(operation).as_str()?)
}

/// The limit that applies if the user sets none. `declared` is the type's `apply_seconds`.
pub fn by_default(declared: Option<u64>) -> Duration {
    match declared {
        Some(seconds) => Duration::from_secs(seconds),
        None => Duration::from_millis(Limits::default().get(Limit::WallClock)),
    }
}

impl ProviderSchema {
    /// How many seconds the call for a change may take, or `None` for the usual limit.
    pub fn apply_seconds(&self, type_name: &str, request: &ApplyRequest) -> Option<u64> {
        let declared = self.resources.get(type_name)?.apply_seconds;
        let features = self.features(type_name);
        if !features.is_some_and(|features| features.user_timeouts) {
            return declared;
        }
        let limit = configured(request).unwrap_or_else(|| by_default(declared));
        Some(limit.saturating_add(GRACE).as_secs())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::{ResourceFeatures, ResourceSchema};

    #[test]
    fn a_call_gets_the_limit_of_its_operation_and_a_minute() {
        let mut schema = ProviderSchema::default();
        let resource = ResourceSchema {
            apply_seconds: Some(600),
            ..ResourceSchema::default()
        };
        schema.resources.insert("a".to_owned(), resource);
        let limits = Value::object([("create", "1h30m".into()), ("delete", "10s".into())]);
        let object = Value::object([(BLOCK, limits)]);
        let seconds = |schema: &ProviderSchema, prior: &Value, planned: &Value| {
            let request = ApplyRequest {
                prior: prior.clone(),
                planned: planned.clone(),
                config: planned.clone(),
                private: Vec::new(),
            };
            schema.apply_seconds("a", &request)
        };
        assert_eq!(seconds(&schema, &Value::Null, &object), Some(600));

        let features = ResourceFeatures {
            user_timeouts: true,
            ..ResourceFeatures::default()
        };
        schema.set_features("a", features);
        assert_eq!(seconds(&schema, &Value::Null, &object), Some(5460));
        assert_eq!(seconds(&schema, &object, &object), Some(660));
        assert_eq!(seconds(&schema, &object, &Value::Null), Some(70));
    }
}
