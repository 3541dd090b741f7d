//! Predicts from earlier changes whether the lists of requests allow another one.

use std::collections::BTreeSet;

use pravo_model::Value;
use pravo_model::capability::Host;
use serde::{Deserialize, Serialize};

use super::names::is_naming;
use super::requests::Operation;
use super::rule_text::{RuleText, covers};
use super::template::ObjectFields;
use super::{Instance, Used};

/// What changes have in common if they can be expected to send the same requests.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct ChangeKind {
    #[serde(rename = "type")]
    pub(super) type_name: String,
    pub(super) operation: Operation,
    /// Whether it is an update of the object's name, which often has an endpoint of its own.
    renames: bool,
}

impl ChangeKind {
    /// The kind of a change, and the values that its requests may contain.
    pub(super) fn of(type_name: &str, prior: &Value, planned: &Value) -> (Self, ObjectFields) {
        let (operation, object) = match (prior, planned) {
            (Value::Null, _) => (Operation::Create, planned),
            (_, Value::Null) => (Operation::Delete, prior),
            _ => (Operation::Update, planned),
        };
        let renames = operation == Operation::Update
            && planned.as_map().into_iter().flatten().any(|(name, new)| {
                is_naming(name.as_str()) && new.as_str().is_some() && new != prior.attribute(name)
            });
        let kind = Self {
            type_name: type_name.to_owned(),
            operation,
            renames,
        };
        (kind, ObjectFields::of(object))
    }
}

/// One way in which a kind of change has been made.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct RecordedChange {
    #[serde(flatten)]
    pub(super) kind: ChangeKind,
    pub(super) requests: BTreeSet<RecordedRequest>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct RecordedRequest {
    pub(super) host: Host,
    pub(super) template: String,
    pub(super) writes: bool,
    /// Whether no other kind of call can have sent it.
    pub(super) certain: bool,
}

/// What the lists will make of a change, with the rules that they lack.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Forecast {
    Allowed,
    Refused(BTreeSet<String>),
    /// The values are unknown, or the change may not need these rules.
    Doubtful(BTreeSet<String>),
    NoRecord,
}

impl Instance {
    /// Whether any of its hosts has a list.
    pub fn lists_requests(&self) -> bool {
        self.grants.net.iter().any(Host::lists_requests)
    }

    /// Predicts whether the lists of requests allow a change, by putting its values into the
    /// requests that earlier changes of the same kind have sent.
    ///
    /// The same kind of change may have been made in several ways, and it is not known which one
    /// applies. So the result is only `Allowed` if no way is refused, and only `Refused` if none is
    /// allowed.
    pub fn forecast(
        &self,
        used: &Used,
        type_name: &str,
        prior: &Value,
        planned: &Value,
    ) -> Forecast {
        let (kind, fields) = ChangeKind::of(type_name, prior, planned);
        let mut refused = BTreeSet::new();
        let mut doubtful = BTreeSet::new();
        let mut may_pass = false;
        for change in used.seen.changes.iter().filter(|one| one.kind == kind) {
            match self.replay(change, &fields) {
                Forecast::Allowed => may_pass = true,
                Forecast::Refused(rules) => refused.extend(rules),
                Forecast::Doubtful(rules) => doubtful.extend(rules),
                Forecast::NoRecord => {}
            }
        }

        match (may_pass, refused.is_empty()) {
            (true, true) => Forecast::Allowed,
            (true, false) => Forecast::Doubtful(refused),
            (false, false) => Forecast::Refused(refused),
            (false, true) if doubtful.is_empty() => Forecast::NoRecord,
            (false, true) => Forecast::Doubtful(doubtful),
        }
    }

    /// Checks the requests of one recorded change against the lists, with the values in `fields`.
    ///
    /// A request fails if no listed rule could allow it. That refuses the change only if the
    /// request is certain to belong to this kind of change, or if all writes fail. A host that is
    /// no longer granted makes the whole record useless.
    fn replay(&self, change: &RecordedChange, fields: &ObjectFields) -> Forecast {
        let mut missing = BTreeSet::new();
        let mut is_refused = false;
        let mut has_writes = false;
        let mut all_writes_fail = true;
        for request in &change.requests {
            if self.grants.grant_for(&request.host).is_err() {
                return Forecast::NoRecord;
            }
            let mut rules = fields.fill(&request.template);
            rules.retain(|rule| !self.is_listed(&request.host, |listed| covers(listed, rule)));
            let fails = rules.iter().any(|rule| {
                !self.is_listed(&request.host, |listed| {
                    may_cover(listed, rule, &request.template)
                })
            });
            is_refused |= fails && request.certain;
            if request.writes {
                has_writes = true;
                all_writes_fail &= fails;
            }
            missing.extend(rules);
        }

        // If all writes would be refused, it does not matter which of them belonged to this change.
        if is_refused || (has_writes && all_writes_fail) {
            Forecast::Refused(missing)
        } else if missing.is_empty() {
            Forecast::Allowed
        } else {
            Forecast::Doubtful(missing)
        }
    }

    /// Whether every list that applies to a host has a rule for which `allows` is true.
    fn is_listed(&self, host: &Host, allows: impl Fn(&str) -> bool) -> bool {
        self.grants.listing(host).all(|grant| {
            let rules = grant.terms().requests.iter().flatten();
            rules
                .chain(&self.grants.reads)
                .any(|rule| allows(&rule.to_string()))
        })
    }
}

/// Whether a listed rule that does not cover a predicted one could still allow the real request.
fn may_cover(listed: &str, predicted: &str, template: &str) -> bool {
    if RuleText::parse(predicted).is_none() {
        // The record does not have the path of an action of AWS.
        return RuleText::parse(listed).is_some();
    }
    let has_unknown_value = predicted.matches("/*").count() > template.matches("/*").count();
    has_unknown_value || covers(predicted, listed)
}
