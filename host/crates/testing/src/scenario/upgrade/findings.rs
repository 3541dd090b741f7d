//! Describes what makes an upgrade unsafe, with a line for each finding.

use pravo_model::plan::PlanDocument;
use pravo_model::specification::Kind;
use pravo_model::state::Record;
use pravo_model::{Path, PathStep, Value};
use pravo_workspace::records::Schemas;
use pravo_workspace::values::{SENSITIVE, UNKNOWN, to_json};

use super::scalars::RecordScalars;
use crate::expected::is_within;

pub(super) struct StoredRecord {
    pub(super) record: Record,
    scalars: RecordScalars,
}

impl StoredRecord {
    pub(super) fn new(record: Record, schemas: &Schemas) -> Self {
        Self {
            scalars: RecordScalars::of(&record, schemas),
            record,
        }
    }
}

/// The changes of resources, other than moves.
pub(super) fn planned_changes(plan: &PlanDocument) -> Vec<String> {
    plan.changes
        .iter()
        .filter(|change| change.kind == Kind::Resource && change.action_name() != "move")
        .map(|change| {
            format!(
                "The plan has a change: {} {}.{}",
                change.action_name(),
                change.address,
                differences(&change.before, &change.after, &change.sensitive)
            )
        })
        .collect()
}

/// The resources with drift. Data sources are left out, because they may return something else at
/// any time.
pub(super) fn drift(plan: &PlanDocument) -> Vec<String> {
    plan.drift
        .iter()
        .filter(|drift| drift.kind == Kind::Resource)
        .map(|drift| {
            let action = if drift.after.is_null() {
                "deleted"
            } else {
                "changed"
            };
            format!(
                "The plan reports drift: {} was {action}.{}",
                drift.address,
                differences(&drift.before, &drift.after, &drift.sensitive)
            )
        })
        .collect()
}

/// The values from `before` the upgrade that are lost or no longer sensitive `after` it. `plan`
/// tells which records have moved, and `intended` lists the paths that may be lost.
pub(super) fn values(
    before: &[StoredRecord],
    after: &[StoredRecord],
    plan: &PlanDocument,
    intended: &[String],
) -> Vec<String> {
    let mut findings = Vec::new();
    let nothing = RecordScalars::default();
    for old in before {
        let was = &old.record.address;
        let mut changes = plan.changes.iter();
        let moved = changes.find(|change| change.previous.as_ref() == Some(was));
        let address = moved.map_or(was, |change| &change.address);
        let new = after.iter().find(|new| new.record.address == *address);
        let new = new.map_or(&nothing, |new| &new.scalars);

        for path in old.scalars.lost(new) {
            let path = format!("{was}.{path}");
            if !intended.iter().any(|outer| is_within(&path, outer)) {
                findings.push(format!("The value of {path} was lost."));
            }
        }
        for (path, place) in old.scalars.exposed(new) {
            findings.push(format!(
                "The value of {was}.{path} is no longer sensitive in {address}.{place}."
            ));
        }
    }
    findings
}

/// The attributes that differ, each on a further line. An attribute is hidden as a whole if any part
/// of it is sensitive.
fn differences(before: &Value, after: &Value, sensitive: &[Path]) -> String {
    let (Some(_), Some(attributes)) = (before.as_map(), after.as_map()) else {
        return String::new();
    };

    let mut lines = String::new();
    for (name, new) in attributes {
        let old = before.attribute(name);
        if old == new {
            continue;
        }
        let is_hidden = sensitive.iter().any(|mark| match mark.steps().first() {
            Some(PathStep::Attribute(marked) | PathStep::Key(marked)) => marked == name,
            _ => true,
        });
        let show = |value: &Value| match value {
            Value::Unknown => UNKNOWN.to_owned(),
            _ if is_hidden => SENSITIVE.to_owned(),
            _ => to_json(value).to_string(),
        };
        lines += &format!("\n  {name}: {} -> {}", show(old), show(new));
    }
    lines
}
