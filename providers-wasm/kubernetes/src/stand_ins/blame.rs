//! Separates what the server says about stand-ins from what it says about the known values. In
//! doubt it blames a stand-in, because the apply checks the real values before it writes.

use super::{StandIn, StandIns, names};
use crate::error::Error;
use crate::field_path;
use crate::refusal::{Cause, Status};

/// The fields whose contents the validation of other fields does not look at.
const INDEPENDENT: [&str; 14] = [
    "annotations",
    "args",
    "binaryData",
    "claimName",
    "command",
    "configMap",
    "data",
    "env",
    "envFrom",
    "image",
    "labels",
    "replicas",
    "secretName",
    "stringData",
];

impl StandIn {
    /// Whether the stand-in cannot make the validation of any other field fail.
    fn is_independent(&self) -> bool {
        let names = names(&self.path);
        names.first() == Some(&"metadata") || names.iter().any(|name| INDEPENDENT.contains(name))
    }
}

impl StandIns {
    /// What is left of an error without the complaints that a stand-in may have caused.
    pub fn without_blamed(&self, error: Error) -> Option<Error> {
        match error {
            Error::Status(refusal) => self.refusal_without_blamed(refusal).map(Error::Status),
            other => Some(other),
        }
    }

    /// Like [`Self::without_blamed`], for a refusal by the server.
    ///
    /// Returns `None` if stand-ins may explain all of the refusal, so that the plan must not fail
    /// because of it.
    pub fn refusal_without_blamed(&self, refusal: Status) -> Option<Status> {
        let is_about_contents = matches!(refusal.code, 400 | 403 | 413 | 422)
            && !refusal.is_write_denied()
            && refusal.missing().is_none();
        if self.is_empty() {
            Some(refusal)
        } else if refusal.is_schema_mismatch() {
            refusal.with_schema_mismatches(|mismatch| {
                mismatch.is_undeclared() && !self.is_inside(mismatch.field)
                    || self.touched_by(mismatch.field).is_empty()
            })
        } else if refusal.names_fields() {
            refusal.with_causes(|cause| !self.may_have_caused(cause))
        } else if is_about_contents {
            // Admission control does not say what it has looked at.
            let is_blameless = |stand_in: &StandIn| {
                let names = names(&stand_in.path);
                stand_in.invented.is_none()
                    && stand_in.is_independent()
                    && !names.contains(&"image")
                    && !names.contains(&"replicas")
            };
            self.all.iter().all(is_blameless).then_some(refusal)
        } else {
            Some(refusal)
        }
    }

    /// Whether a field, in the server's notation, is a stand-in or has one in it or around it.
    pub fn touches(&self, field: &str) -> bool {
        !self.touched_by(field).is_empty()
    }

    /// Whether a stand-in may be the reason for one cause of a refusal. That is so if the cause is
    /// about its field or quotes its invented number. It is also so if the rule may compare several
    /// fields, unless all stand-ins are in fields that no other rule looks at.
    fn may_have_caused(&self, cause: &Cause) -> bool {
        let touched = self.touched_by(&cause.field);
        if cause.is_immutable() {
            // A current value changes nothing.
            return touched.iter().any(|stand_in| stand_in.invented.is_some());
        }
        let mut invented = self.all.iter().filter_map(|stand_in| stand_in.invented);
        !touched.is_empty()
            || invented.any(|number| cause.message.contains(&number.to_string()))
            || !cause.is_self_contained() && !self.all.iter().all(StandIn::is_independent)
    }

    /// Whether a field, in the server's notation, is strictly inside a stand-in.
    fn is_inside(&self, field: &str) -> bool {
        let path = field_path::resolve(&self.manifest, field);
        self.all
            .iter()
            .any(|stand_in| stand_in.path != path && stand_in.path.contains(&path))
    }

    /// The stand-ins that are at, inside or around a field in the server's notation.
    fn touched_by(&self, field: &str) -> Vec<&StandIn> {
        // A rule on the whole object has the path `<nil>`.
        let field = field.trim_start_matches("<nil>");
        // The server gets a Secret's `stringData` as `data`.
        let as_text = field.trim_start_matches('.').strip_prefix("data");
        let as_text = as_text.map(|rest| format!("stringData{rest}"));
        let mut touched = Vec::new();
        for field in [field].into_iter().chain(as_text.as_deref()) {
            let (path, rest) = field_path::split(&self.manifest, field);
            touched.extend(self.all.iter().filter(|stand_in| {
                stand_in.path.contains(&path) || rest.is_empty() && path.contains(&stand_in.path)
            }));
        }
        touched
    }
}
