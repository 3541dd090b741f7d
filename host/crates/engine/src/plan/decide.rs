//! What happens to a resource, as a pure function of its body, its record and its dependencies.

use pravo_model::RefreshAge;
use pravo_model::plan::Reason;
use pravo_model::specification::Body;
use pravo_model::state::{Fingerprint, Head, Intent, Record, Status, Timestamp};

use super::recovery::{Recovery, recover};
use crate::calls::ImportKey;
use crate::options::{PlanOptions, Refresh};

/// What the command line and the settings ask of every decision.
#[derive(Clone, Copy)]
pub(super) struct Rules<'a> {
    pub(super) options: &'a PlanOptions,
    pub(super) default_age: RefreshAge,
}

/// What is known of one resource without decoding its record.
#[derive(Clone, Copy)]
pub(super) struct Facts<'a> {
    pub(super) body: &'a Body,
    /// `None` while the body holds unknowns.
    pub(super) fingerprint: Option<Fingerprint>,
    pub(super) head: Option<&'a Head>,
    pub(super) intents: &'a [Intent],
    /// Whether something that it depends on has an action.
    pub(super) dependency_changes: bool,
    /// Whether creating an object of its type twice does no harm.
    pub(super) repeatable: bool,
    /// Whether objects of its type change with time alone, so that a plan reads them unless their own refresh age says otherwise.
    pub(super) expires: bool,
}

#[derive(Debug, PartialEq)]
pub(super) enum Decision {
    /// The record stands, and no provider is asked.
    Unchanged,
    /// The object may exist: the operator has to decide.
    Uncertain(Record),
    /// The provider reads it, plans it, or both.
    Visit(Visit),
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct Visit {
    pub(super) record: Option<Record>,
    /// Why it is planned. Without a reason it is only read, unless that shows one.
    pub(super) reason: Option<Reason>,
    pub(super) read: bool,
    /// Whether `--replace` names it.
    pub(super) replace: bool,
}

impl Rules<'_> {
    /// Decides a resource. `load` gives its record, and is not called if nothing changed.
    pub(super) fn decide<E>(&self, facts: Facts<'_>, load: impl FnOnce() -> Result<Option<Record>, E>) -> Result<Decision, E> {
        let Facts { body, head, intents, .. } = facts;
        let replace = self.options.replace.contains(&body.address);
        let differs = facts.fingerprint.is_none() || head.and_then(|head| head.fingerprint) != facts.fingerprint;
        let cause = [(replace, Reason::Requested), (differs, Reason::Configuration), (facts.dependency_changes, Reason::Dependency)]
            .into_iter()
            .find_map(|(applies, reason)| applies.then_some(reason));
        let reached = cause.is_some() || !intents.is_empty() || head.is_none_or(|head| head.status != Status::Ready);
        let may_have_expired = facts.expires && body.meta.refresh.is_none() && self.options.refresh != Refresh::Off;
        let due = head.is_some_and(|head| may_have_expired || self.is_due(body, head.read_at, reached));
        if !reached && !due {
            return Ok(Decision::Unchanged);
        }

        let (record, cause, read) = match recover(&body.address, load()?, intents) {
            Recovery::Intact(record) => (record, cause, due),
            Recovery::Unverified(record) => (Some(record), Some(Reason::Configuration), true),
            Recovery::Uncertain(record) => return Ok(self.decide_uncertain(facts, record)),
        };
        let reason = match record.as_ref().filter(|record| record.object.is_some()) {
            None => Some(Reason::New),
            Some(record) if record.head.status == Status::Tainted => Some(Reason::Tainted),
            Some(_) => cause,
        };
        Ok(Decision::Visit(Visit { record, reason, read, replace }))
    }

    fn decide_uncertain(&self, Facts { body, repeatable, .. }: Facts<'_>, record: Record) -> Decision {
        let reason = if self.options.retry.contains(&body.address) {
            Reason::Retry
        } else if ImportKey::of(&body.meta).is_some() || repeatable && *record.type_name == *body.type_name {
            Reason::New
        } else {
            return Decision::Uncertain(record);
        };
        Decision::Visit(Visit { record: Some(record), reason: Some(reason), ..Visit::default() })
    }

    /// Whether a record is to be read, by its age and by `-refresh`.
    pub(super) fn is_due(&self, body: &Body, read_at: Timestamp, reached: bool) -> bool {
        let expired = match body.meta.refresh.unwrap_or(self.default_age) {
            RefreshAge::Always => true,
            RefreshAge::Never => false,
            RefreshAge::After(age) => u128::from(self.options.now.0.saturating_sub(read_at.0)) > age.as_millis(),
        };
        match self.options.refresh {
            Refresh::Off => false,
            Refresh::All => true,
            Refresh::Expired => expired,
            Refresh::Aged => expired && (reached || body.meta.refresh.is_some()),
        }
    }
}

#[cfg(test)]
mod tests;
