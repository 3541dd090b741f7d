//! What a record remembers about its ownership of an object.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::Context;
use super::jobs::home::JobHome;
use crate::fields::managers::{FieldManager, fields_of};
use crate::id::ObjectId;
use crate::manifest;
use crate::mark::{adoption_mark, for_project, is_other_project, manager_of, owner_of, project_of};

/// A record's private data.
#[derive(Default, Serialize, Deserialize)]
pub struct OwnershipClaim {
    /// The plan for a replacement has no record, so this tells it which object is about to be
    /// deleted.
    pub id: String,
    /// The object's [mark](crate::mark). It is stored empty if the object has none yet, because a
    /// project without a state has no lasting ID.
    pub mark: String,
    /// The mark of the project that the object was imported from, until an update replaces it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_mark: Option<String>,
    #[serde(default)]
    pub migration: Migration,
    /// In the plan for a replacement, whether the old manifest named its namespace.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    named_namespace: bool,
    /// For a Job that deletes itself, where it has run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub home: Option<JobHome>,
    /// Whether the last apply ended before the object was ready, so that the next one has to wait
    /// again. Releases up to 0.6.0 recorded another `wait` than the configured one instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub must_wait: bool,
    /// In the plan for a new Job, the UIDs of the Jobs that have had its name before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_jobs: Option<BTreeSet<String>>,
}

/// Whether kubectl or Helm still have to hand over the fields that they set before the import.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Migration {
    /// An earlier release wrote the record, and did not note whether it imported the object.
    #[default]
    Unknown,
    Pending,
    Done,
}

impl OwnershipClaim {
    fn as_stored(context: &Context) -> Self {
        serde_json::from_slice(&context.private()).unwrap_or(Self {
            migration: Migration::Done,
            ..Self::default()
        })
    }

    /// Changes one part of the stored claim.
    pub fn amend(context: &Context, change: impl FnOnce(&mut Self)) {
        let mut claim = Self::as_stored(context);
        change(&mut claim);
        claim.save(context);
    }

    pub fn store_home(context: &Context, home: JobHome) {
        Self::amend(context, |claim| claim.home = Some(home));
    }

    /// The record's claim, with this project's mark if it has none or has another project's.
    ///
    /// Nothing is stored. If the mark is replaced, the field manager keeps its name, and the old
    /// mark moves to `previous_mark`, where it is still expected on the object until an update has
    /// run.
    pub fn load(context: &Context) -> Self {
        let mut claim = Self::as_stored(context);
        if claim.mark.is_empty() {
            claim.mark.clone_from(&context.configuration.owner);
        }
        // A record that has come from another root gets this project's mark with its next update.
        let owner = &context.configuration.owner;
        if let Some(project) = project_of(owner)
            && is_other_project(&claim.mark, owner)
        {
            let (_, mark) = for_project(Some(project), Some(claim.manager().to_owned()));
            claim.previous_mark = Some(std::mem::replace(&mut claim.mark, mark));
        }
        claim
    }

    /// Claims an object under its current mark.
    ///
    /// This replaces the whole claim, so `home`, `must_wait` and `previous_mark` are reset. Set
    /// them afterwards if they apply.
    pub fn store(context: &Context, id: &ObjectId, live: &Json, migration: Migration) {
        let claim = Self {
            id: id.to_string(),
            mark: manifest::mark(live).unwrap_or_default().to_owned(),
            migration,
            ..Self::default()
        };
        claim.save(context);
    }

    /// Claims an imported object, which may still have the mark of another project.
    ///
    /// Another project's mark is kept as `previous_mark`, and `mark` stays empty until `load` fills
    /// in this project's.
    pub fn store_imported(context: &Context, id: &ObjectId, live: &Json) {
        match manifest::mark(live) {
            Some(mark) if owner_of(mark) != context.configuration.owner => Self {
                id: id.to_string(),
                previous_mark: Some(mark.to_owned()),
                migration: Migration::Pending,
                ..Self::default()
            }
            .save(context),
            _ => Self::store(context, id, live, Migration::Pending),
        }
    }

    /// A new mark for an imported object that already has this project's mark, and otherwise
    /// `None`. The object's earlier record may have moved to another project, which must notice the
    /// import.
    pub fn renewed_mark(&self, live: &Json) -> Option<String> {
        (manifest::mark(live) == Some(&self.mark))
            .then(|| adoption_mark(live, owner_of(&self.mark)))
    }

    /// Whether this is a mark that the record expects on its object.
    pub fn expects(&self, mark: &str) -> bool {
        mark == self.mark || Some(mark) == self.previous_mark.as_deref()
    }

    /// Whether another project has marked the object since it was claimed. `owner` is the mark of
    /// this project.
    pub fn is_lost(&self, live: &Json, owner: &str) -> bool {
        manifest::mark(live).is_some_and(|mark| {
            !self.expects(mark) && ![owner_of(&self.mark), owner].contains(&owner_of(mark))
        })
    }

    /// The field manager with which pravo last applied the object, in whichever project.
    pub fn last_manager(&self) -> &str {
        manager_of(self.previous_mark.as_ref().unwrap_or(&self.mark))
    }

    /// Notes that the object is replaced by a different one, which must not inherit a namespace
    /// that only the old manifest named.
    pub fn release_namespace(self, context: &Context) {
        Self {
            named_namespace: true,
            ..self
        }
        .save(context);
    }

    pub fn save(&self, context: &Context) {
        context.set_private(serde_json::to_vec(self).unwrap_or_default());
    }

    /// The object whose namespace a manifest without one keeps.
    pub fn predecessor(&self) -> Option<ObjectId> {
        if self.named_namespace {
            return None;
        }
        ObjectId::parse(&self.id)
    }

    pub fn manager(&self) -> &str {
        manager_of(&self.mark)
    }

    /// Whether `manager` installed the object before it was imported, so that pravo inherits its
    /// fields. `all` has all managers of the object. A manager that only writes after the import is
    /// just another writer.
    pub fn inherits_from(&self, manager: &FieldManager, all: &[FieldManager]) -> bool {
        // An import leaves pravo without fields, or sharing them with the installer. A later
        // client-side write only takes fields away.
        let looks_imported = || {
            let own = fields_of(all.iter().filter(|own| own.is(self.manager())));
            own.is_empty()
                || !manager
                    .fields
                    .filter(|path, node| node.is_whole() && own.follow(path).is_member())
                    .is_empty()
        };
        let is_installer = (manager.is_installer() || manager.is(self.last_manager()))
            && !manager.is(self.manager());
        is_installer
            && (self.migration == Migration::Pending
                || self.migration == Migration::Unknown && looks_imported())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fields::managers::managers;

    #[test]
    fn the_previous_mark_is_read_and_written() {
        let fixture = include_str!("../../../../tests/fixtures/kubernetes-claim-adopted.json");
        let claim: OwnershipClaim = serde_json::from_str(fixture).unwrap();
        assert_eq!(claim.last_manager(), "platform");
        assert_eq!(serde_json::to_string(&claim).unwrap(), fixture);
    }

    #[test]
    fn the_home_of_a_job_is_read_and_written() {
        let fixture = include_str!("../../../../tests/fixtures/kubernetes-claim-job.json");
        let claim: OwnershipClaim = serde_json::from_str(fixture).unwrap();
        assert!(claim.home.is_some());
        assert_eq!(serde_json::to_string(&claim).unwrap(), fixture);
    }

    #[test]
    fn an_unfinished_wait_is_read_and_written() {
        let fixture = include_str!("../../../../tests/fixtures/kubernetes-claim-waiting.json");
        let claim: OwnershipClaim = serde_json::from_str(fixture).unwrap();
        assert!(claim.must_wait);
        assert_eq!(claim.earlier_jobs.as_ref().map(BTreeSet::len), Some(1));
        assert_eq!(serde_json::to_string(&claim).unwrap(), fixture);
    }

    #[test]
    fn an_earlier_record_succeeds_only_an_installer_that_it_was_imported_from() {
        let claim: OwnershipClaim = serde_json::from_str(
            r#"{"id": "ConfigMap/default/a", "mark": "platform adopted at 7"}"#,
        )
        .unwrap();
        let entry = |manager: &str, operation: &str, key: &str| json!({"manager": manager, "operation": operation, "fieldsV1": {"f:data": {key: {}}}});
        let inherits_from = |entries: &[Json]| {
            let all = managers(&json!({"metadata": {"managedFields": entries}}));
            claim.inherits_from(&all[0], &all)
        };
        assert!(inherits_from(&[entry("helm", "Update", "f:a")]));
        assert!(inherits_from(&[
            entry("helm", "Update", "f:a"),
            entry("platform", "Apply", "f:a")
        ]));
        assert!(!inherits_from(&[
            entry("helm", "Update", "f:b"),
            entry("platform", "Apply", "f:a")
        ]));
        assert!(!inherits_from(&[
            entry("kubectl-edit", "Update", "f:a"),
            entry("platform", "Apply", "f:a")
        ]));
    }
}
