//! Changes that delete the claims of a StatefulSet by scaling it down, and replacements that would
//! scale a workload down without saying so.

use std::ops::Range;

use pravo_sdk::{Diagnostic, DiagnosticExt, Value};

use crate::id::{ObjectId, group_of};
use crate::manifest::{text_at, value_at};

const CLAIMS_SHOWN: usize = 10;

/// What a change does to the Pods of a workload.
pub struct ScalingChange<'a> {
    pub id: &'a ObjectId,
    /// The object now.
    pub before: &'a Value,
    /// The object after the change. For a new object, its manifest is enough.
    pub after: &'a Value,
}

impl ScalingChange<'_> {
    /// Warns if the change loses claims.
    pub fn check_update(&self) -> Option<Diagnostic> {
        let claims = self.lost_claims(ordinals(self.before)?, &ordinals(self.after)?)?;
        Some(Diagnostic::warning(
            format!(
                "Scaling {} down also deletes PersistentVolumeClaims",
                self.id
            ),
            format!(
                "{claims}\nTo keep them, set spec.persistentVolumeClaimRetentionPolicy.whenScaled \
                 to Retain."
            ),
        ))
    }

    /// Like [`Self::check_update`], but also refuses to scale down because the manifest leaves out
    /// `replicas`. Unlike an updated object, a new one cannot keep the present number.
    pub fn check_replacement(&self) -> Option<Diagnostic> {
        let old = ordinals(self.before)?;
        let new = ordinals(self.after)?;
        let before = old.end - old.start;
        let after = new.end - new.start;
        if after >= before || !value_at(self.after, &["spec", "replicas"]).is_null() {
            return self.check_update();
        }

        let summary = format!(
            "Replacing {} would take it from {before} replicas to {after}, because its manifest \
             does not set spec.replicas",
            self.id
        );
        let mut detail = format!(
            "Set spec.replicas to the number that you want, such as {before}. If you remove it \
             again after the replacement, the object keeps that number."
        );
        if let Some(claims) = self.lost_claims(old, &new) {
            detail = format!("That would delete PersistentVolumeClaims. {claims}\n{detail}");
        }
        Some(Diagnostic::error(summary, detail))
    }

    /// Describes the claims that the cluster deletes with the Pods that are no longer needed.
    ///
    /// `old` and `new` are the ordinals of the Pods before and after the change, and Pods can drop
    /// out at either end. One name more than is shown is collected, to find out whether there are
    /// more.
    fn lost_claims(&self, old: Range<i64>, new: &Range<i64>) -> Option<String> {
        let when_scaled = text_at(
            self.after,
            &["spec", "persistentVolumeClaimRetentionPolicy", "whenScaled"],
        );
        if when_scaled != Some("Delete") {
            return None;
        }
        let templates = value_at(self.before, &["spec", "volumeClaimTemplates"]).as_list()?;
        let templates: Vec<_> = templates
            .iter()
            .filter_map(|template| text_at(template, &["metadata", "name"]))
            .collect();
        let gone = (old.start..old.end.min(new.start))
            .chain(old.start.max(new.end)..old.end)
            .take(CLAIMS_SHOWN + 1);
        let names = gone.flat_map(|ordinal| {
            templates
                .iter()
                .map(move |template| format!("{template}-{}-{ordinal}", self.id.name))
        });
        let mut names: Vec<_> = names.take(CLAIMS_SHOWN + 1).collect();
        if let Some(last) = names.get_mut(CLAIMS_SHOWN) {
            "and more".clone_into(last);
        }
        (!names.is_empty()).then(|| {
            format!(
                "The policy whenScaled: Delete applies to {}.",
                names.join(", ")
            )
        })
    }
}

/// The numbers of a workload's Pods, as a StatefulSet counts them. `None` for other kinds, and if
/// they are not known.
pub fn ordinals(object: &Value) -> Option<Range<i64>> {
    let kind = (
        group_of(text_at(object, &["apiVersion"])?),
        text_at(object, &["kind"])?,
    );
    let number = |fields: &[&str], default: i64| match value_at(object, fields) {
        Value::Null => Some(default),
        Value::Number(number) => number.to_string().parse::<i32>().ok().map(i64::from),
        _ => None,
    };
    let start = number(&["spec", "ordinals", "start"], 0)?;
    let replicas = number(&["spec", "replicas"], 1)?;
    matches!(
        kind,
        ("apps", "Deployment" | "ReplicaSet" | "StatefulSet") | ("", "ReplicationController")
    )
    .then_some(start..start + replicas)
}
