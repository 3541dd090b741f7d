//! Finds a short configuration for which the provider plans no change.
//!
//! Schemas say neither what the defaults are nor which attributes exclude each other, so the
//! provider validates and plans the candidates.

use std::collections::BTreeSet;

use pravo_model::specification::IgnoreChanges;
use pravo_model::{Path, Value};

use super::GeneratedConfig;
use super::members::{self, OptionalMember};
use crate::bodies::Body;
use crate::providers::calls::{PlanInput, ProviderCalls};
use crate::providers::pool::RunningProvider;
use crate::providers::subject::Subject;
use crate::records::{CurrentObject, Handle};
use crate::shape::clear;

/// The most candidates that are tried to repair a configuration, and to shorten it.
const MOST_ATTEMPTS: usize = 400;

/// How far a configuration is from describing the object. Less is better.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    errors: usize,
    differences: usize,
}

/// The search for the configuration of one imported object.
pub(super) struct ConfigSearch<'a> {
    provider: &'a RunningProvider,
    subject: &'a Subject,
    object: &'a CurrentObject,
    body: &'a Body,
    /// The members that the best configuration so far has.
    kept: BTreeSet<OptionalMember>,
}

impl<'a> ConfigSearch<'a> {
    pub(super) fn new(
        provider: &'a RunningProvider,
        subject: &'a Subject,
        object: &'a CurrentObject,
        body: &'a Body,
    ) -> Self {
        Self {
            provider,
            subject,
            object,
            body,
            kept: BTreeSet::new(),
        }
    }

    /// Runs the search. `source` is the object, or the configuration that its provider proposes.
    pub(super) async fn run(mut self, source: &Value) -> GeneratedConfig {
        let all = members::all(self.subject.shape(), source);
        self.kept = all.iter().filter(|one| !one.looks_unset).cloned().collect();
        let distance = self.repair(source, &all).await;
        self.shorten(source, distance).await;
        self.finish(self.config(source)).await
    }

    /// Builds the configuration that has the members of `source` which are currently kept. What the
    /// user has written stays, and a required attribute that the import could not read is unknown.
    fn config(&self, source: &Value) -> Value {
        let shape = self.subject.shape();
        let mut config =
            members::configuration(shape, source, &[], &|member| self.kept.contains(&member));
        if let Value::Map(entries) = &mut config {
            for (name, _) in shape.attributes().filter(|(_, one)| one.required) {
                if entries.get(name).is_none() {
                    entries.insert(name.clone(), Value::Unknown);
                }
            }
            for (name, written) in self.body.config.as_map().into_iter().flatten() {
                let actual = self.object.value.attribute(name);
                if !written.is_null() {
                    let is_usable = written.is_wholly_known() || actual.is_null();
                    entries.insert(
                        name.clone(),
                        if is_usable { written } else { actual }.clone(),
                    );
                }
            }
        }
        config
    }

    fn toggle(&mut self, member: &OptionalMember) {
        if !self.kept.remove(member) {
            self.kept.insert(member.clone());
        }
    }

    /// Adds and removes single members while that brings the configuration closer to the object.
    /// Returns the remaining distance. Going backwards keeps `name` rather than `name_prefix`,
    /// which excludes it.
    async fn repair(&mut self, source: &Value, all: &BTreeSet<OptionalMember>) -> Distance {
        let mut config = self.config(source);
        let mut best = self.distance(&config, &IgnoreChanges::None).await;
        let mut since_improvement = 0;
        for member in all.iter().rev().cycle().take(MOST_ATTEMPTS) {
            if best == Distance::default() || since_improvement == all.len() {
                break;
            }
            since_improvement += 1;
            self.toggle(member);
            let candidate = self.config(source);
            if candidate != config
                && let distance = self.distance(&candidate, &IgnoreChanges::None).await
                && distance < best
            {
                config = candidate;
                best = distance;
                since_improvement = 0;
            } else {
                self.toggle(member);
            }
        }
        best
    }

    /// Removes the members without which both this object and a new one would be the same.
    ///
    /// Members are the optional attributes and blocks in `kept`, and `best` is how far the
    /// configuration is from the object so far. Leaving out a computed member never changes an
    /// existing object, so it is removed only if the plan for a new object stays the same too.
    async fn shorten(&mut self, source: &Value, mut best: Distance) {
        let mut config = self.config(source);
        let mut created = self.plan_create(&config).await;
        let id = self
            .object
            .value
            .attribute("id")
            .as_str()
            .filter(|id| !id.is_empty());
        for member in self.kept.clone().iter().take(MOST_ATTEMPTS) {
            self.toggle(member);
            let candidate = self.config(source);
            if candidate != config
                && let distance = self.distance(&candidate, &IgnoreChanges::None).await
                && distance <= best
            {
                // A URN or URL of the object itself is a result, even if it is declared as
                // optional.
                let is_derived_from_id = member.value.as_str().zip(id).is_some_and(|(text, id)| {
                    text != id && text.ends_with(id) && text.contains(':')
                });
                let new = self.plan_create(&candidate).await;
                if !member.is_computed || is_derived_from_id || (new.is_some() && new == created) {
                    config = candidate;
                    best = distance;
                    created = new;
                    continue;
                }
            }
            self.toggle(member);
        }
    }

    /// Takes the secrets and what the user has written out of the final configuration. Lists the
    /// attributes that the user has to supply or to ignore.
    async fn finish(&self, mut config: Value) -> GeneratedConfig {
        let is_written = |path: &Path| {
            let top = Path(path.steps().iter().take(1).cloned().collect());
            self.body
                .config
                .get(&top)
                .is_some_and(|value| !value.is_null())
        };
        let may_ignore = self.body.meta.ignore_changes == IgnoreChanges::None;
        let mut missing = Vec::new();
        let mut ignored = Vec::<String>::new();

        // No secret is written. If the plan gets worse without a secret, it is ignored if that
        // helps, and otherwise left for the user to supply.
        let mut secrets = self
            .subject
            .sensitive(&self.subject.shape().complete(&config));
        secrets.retain(|path| !is_written(path));
        let mut best = self.distance(&config, &IgnoreChanges::None).await;
        let mut tried = config.clone();
        for path in secrets {
            let mut candidate = tried.clone();
            clear(&mut candidate, path.steps());
            clear(&mut config, path.steps());
            if candidate == tried {
                continue;
            }
            let with_path = [ignored.clone(), vec![path.to_string()]].concat();
            if self.distance(&candidate, &ignoring(&ignored)).await <= best {
                tried = candidate;
            } else if may_ignore && self.distance(&candidate, &ignoring(&with_path)).await <= best {
                tried = candidate;
                ignored = with_path;
            } else {
                missing.push(path.to_string());
            }
        }

        // A provider fills in defaults for the settings that only its state knows.
        for (name, attribute) in self.subject.shape().attributes() {
            if tried.attribute(name).is_unknown() && !is_written(&Path::attribute(name.clone())) {
                missing.push(name.to_string());
            } else if may_ignore
                && best.differences > 0
                && attribute.optional
                && self.object.value.attribute(name).is_null()
                && tried.attribute(name).is_null()
                && let with_name = [ignored.clone(), vec![name.to_string()]].concat()
                && let distance = self.distance(&tried, &ignoring(&with_name)).await
                && distance < best
            {
                ignored = with_name;
                best = distance;
            }
        }

        if let Value::Map(entries) = &mut config {
            entries.retain(|name, _| !is_written(&Path::attribute(name.clone())));
        }
        missing.sort();
        missing.dedup();
        GeneratedConfig {
            address: self.body.address.clone(),
            package: self.subject.package().to_owned(),
            type_name: self.body.type_name.clone(),
            config: without_gaps(config),
            missing,
            ignored,
        }
    }

    /// Has the provider plan the imported object with `config`, and measures how much would change.
    async fn distance(&self, config: &Value, ignore: &IgnoreChanges) -> Distance {
        let CurrentObject { value, handle } = self.object;
        match self.plan(value, handle, config, ignore).await {
            Ok(planned) => Distance {
                errors: 0,
                differences: differences(value, &planned),
            },
            Err(errors) => Distance {
                errors,
                differences: 0,
            },
        }
    }

    /// The object that `config` would create, or `None` if the provider rejects the configuration.
    async fn plan_create(&self, config: &Value) -> Option<Value> {
        self.plan(&Value::Null, Handle::NONE, config, &IgnoreChanges::None)
            .await
            .ok()
    }

    /// Validates and plans a configuration. Returns the planned object, or the number of errors.
    async fn plan(
        &self,
        prior: &Value,
        handle: &Handle,
        config: &Value,
        ignore: &IgnoreChanges,
    ) -> Result<Value, usize> {
        let mut diagnostics = Vec::new();
        let mut calls = ProviderCalls {
            provider: self.provider,
            subject: self.subject,
            diagnostics: &mut diagnostics,
        };
        let planned = async {
            let config = calls.validate(config).await?;
            let input = PlanInput {
                prior,
                handle,
                config: &config,
                ignore,
                replace: false,
                tainted: false,
            };
            calls.plan(&input).await
        };
        match planned.await {
            Ok(plan) => Ok(plan.planned),
            Err(_) => Err(diagnostics
                .iter()
                .filter(|one| one.is_error())
                .count()
                .max(1)),
        }
    }
}

fn ignoring(ignored: &[String]) -> IgnoreChanges {
    match ignored {
        [] => IgnoreChanges::None,
        names => IgnoreChanges::Names(names.to_vec()),
    }
}

/// The number of places in which two values differ.
fn differences(one: &Value, other: &Value) -> usize {
    match (one, other) {
        _ if one == other => 0,
        (Value::Map(left), Value::Map(right)) => {
            let names: BTreeSet<_> = left.keys().chain(right.keys()).collect();
            names
                .into_iter()
                .map(|name| differences(one.attribute(name), other.attribute(name)))
                .sum::<usize>()
                .max(1)
        }
        (Value::List(left), Value::List(right)) if left.len() == right.len() => left
            .iter()
            .zip(right)
            .map(|(one, other)| differences(one, other))
            .sum(),
        _ => size(one).max(size(other)),
    }
}

/// The number of values in a value, including itself.
fn size(value: &Value) -> usize {
    match value {
        Value::Map(entries) => 1 + entries.values().map(size).sum::<usize>(),
        Value::List(elements) => 1 + elements.iter().map(size).sum::<usize>(),
        _ => 1,
    }
}

/// Drops the fields that are null or unknown.
fn without_gaps(value: Value) -> Value {
    match value {
        Value::Map(entries) => Value::object(
            entries
                .into_iter()
                .filter(|(_, value)| !value.is_null() && !value.is_unknown())
                .map(|(name, value)| (name, without_gaps(value))),
        ),
        Value::List(elements) => Value::List(elements.into_iter().map(without_gaps).collect()),
        other => other,
    }
}
