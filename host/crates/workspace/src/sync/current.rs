//! Reads the Terraform state that is about to be replaced.

use pravo_model::state::StateView;
use serde_json::Value as Json;

use super::contents;
use crate::Error;
use crate::base::blocking::blocking;
use crate::loader::backend::binding::Status;
use crate::root::state::RootWithState;
use crate::state_check::{Facts, Finding, Found, Purpose, Terraform, check_backend, decide};
use crate::tfstate::backend::owner::Owner;
use crate::tfstate::backend::target::{Target, refusal};
use crate::tfstate::format::origin::Origin;

/// Terraform's state as it was found under its lock.
pub(super) struct Current {
    pub(super) text: Option<String>,
    pub(super) facts: Facts,
}

impl Current {
    pub(super) fn read(
        project: &RootWithState,
        target: &Target,
        view: &dyn StateView,
    ) -> Result<Self, Error> {
        check_backend(project.check().loader, &project.root, &project.state, view)?;
        let (source, mut facts) = (&target.source, Facts::of(view)?);
        // Whatever was known before, this state is about to be replaced.
        facts.own.status = Status::Confirmed;
        let text = blocking(|| source.find())?;
        if let Some(text) = &text {
            if text
                .parse::<Json>()
                .is_ok_and(|file| file.get("encrypted_data").is_some())
            {
                let why = format!("{} is encrypted", source.place());
                return Err(refusal(
                    &why,
                    "pravo state export-tfstate writes a state for tofu state push",
                ));
            }
            let mut found = Found::new(source.place(), text, view)?;
            if let Some(origin) = &found.origin {
                let owner = blocking(|| Owner::read(source, origin))?;
                found.owner = owner.map(|owner| (owner, source.owner_name()));
            }
            facts.terraform = Terraform::Found(found);
        }
        Ok(Self { text, facts })
    }

    pub(super) fn found(&self) -> Option<&Found> {
        match &self.facts.terraform {
            Terraform::Found(found) => Some(found),
            _ => None,
        }
    }

    pub(super) fn origin(&self) -> Option<&Origin> {
        self.found()?.origin.as_ref()
    }

    pub(super) fn is_advanced(&self) -> bool {
        let findings = decide(&self.facts, Purpose::Overwrite).findings;
        matches!(findings.as_slice(), [Finding::Advanced { .. }])
    }

    /// The lineage and serial of the state that follows this one.
    pub(super) fn successor(&self, view: &dyn StateView) -> Result<Origin, Error> {
        let mut next = Origin::of_export(view)?;
        if let Some(found) = self.origin() {
            next.lineage.clone_from(&found.lineage);
            next.serial = next.serial.max(found.serial.saturating_add(1));
        }
        Ok(next)
    }

    /// Whether `text` has the same objects and outputs.
    pub(super) fn is_equivalent_to(&self, text: &str) -> bool {
        let digest = |text| contents::digest(text, 0);
        self.text.as_deref().and_then(digest) == digest(text)
    }

    /// Whether `text` differs from it only in its header.
    pub(super) fn has_contents_of(&self, text: &str) -> bool {
        let contents = |text: &str| {
            let mut file: Json = text.parse().ok()?;
            Some(["outputs", "resources"].map(|name| file.get_mut(name).map(Json::take)))
        };
        self.text.as_deref().and_then(contents) == contents(text)
    }
}
