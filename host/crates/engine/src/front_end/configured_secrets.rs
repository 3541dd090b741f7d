//! The values that a specification puts into sensitive attributes. The front end does not mark
//! them, so they are recognised by value.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use pravo_model::provider::Providers;
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::{Instance, InstanceId, Output};
use pravo_model::{Path, PathStep, Value};
use pravo_secrets::schema_paths::sensitive_paths;
use pravo_secrets::{Copies, FRAGMENT, Secrets};

use crate::bodies::Body;
use crate::front_end::survey::SurveyItem;
use crate::secrets::marks;

/// Attributes that say who logs in to a server.
pub(crate) const USERS: [&str; 2] = ["user", "username"];

/// Attributes and blocks that choose a login. It may belong to another account, so they count only
/// if the provider has a location.
pub(crate) const LOGINS: [&str; 4] = ["assume_role", "auth_login", "client_id", "profile"];

/// Collects the secrets in the provider configurations and bodies that a survey finds.
#[derive(Default)]
pub(crate) struct ConfiguredSecrets {
    schemas: HashMap<InstanceId, Arc<ProviderSchema>>,
    /// The values that the sensitive rules of schemas mark.
    by_rule: HashSet<Value>,
    /// The values in `by_rule`, plus the credentials of providers and whatever schemas declare
    /// sensitive or write-only.
    all: Secrets,
    /// Credentials and write-only values, which not even a state holds.
    unstored: Secrets,
    /// Credentials and write-only values as plain strings, with the other settings that providers
    /// log in with.
    pub(crate) logins: BTreeSet<String>,
}

impl ConfiguredSecrets {
    pub(crate) fn add(&mut self, providers: &dyn Providers, found: &SurveyItem) {
        match found {
            SurveyItem::Instance(instance) => self.add_instance(providers, instance),
            SurveyItem::Body(body) => self.add_body(body),
        }
    }

    /// Collects the credentials and the login settings of a provider instance.
    pub(crate) fn add_instance(&mut self, providers: &dyn Providers, instance: &Instance) {
        let Instance {
            id,
            binding,
            config,
            ..
        } = instance;
        self.schemas.extend(
            providers
                .schema(&binding.package)
                .map(|schema| (*id, schema)),
        );

        for (name, value) in config.as_map().into_iter().flatten() {
            if USERS.contains(&name.as_str()) || LOGINS.iter().any(|login| name.starts_with(login))
            {
                self.logins.extend(texts(value));
            }
        }

        let paths =
            crate::providers::instances::stored::secrets(providers, &binding.package, config, &[]);
        for value in paths.iter().filter_map(|path| config.get(path)) {
            self.logins.extend(texts(value));
            self.all.add(value);
            if value.as_str().is_some_and(|text| text.len() >= FRAGMENT) {
                self.unstored.add(value);
            }
        }
    }

    /// Collects the sensitive and write-only values of a body. Its instance must have been added.
    pub(crate) fn add_body(&mut self, body: &Body) {
        let Some(schema) = self
            .schemas
            .get(&body.instance)
            .and_then(|schema| schema.get(body.kind, &body.type_name))
        else {
            return;
        };

        let at = |paths: Vec<Path>| {
            paths
                .into_iter()
                .filter_map(|path| body.config.get(&path))
                .filter(|value| !value.is_unknown())
        };
        for value in at(schema.sensitive_by_rule(&body.config)) {
            self.all.add(value);
            self.by_rule.insert(value.clone());
        }

        for (name, attribute) in &schema.block.attributes {
            if attribute.write_only {
                self.logins.extend(texts(body.config.attribute(name)));
                self.unstored.add(body.config.attribute(name));
            }
        }

        let declared = sensitive_paths((&schema.block).into(), &body.config);
        for value in at([declared, body.sensitive.clone()].concat()) {
            self.all.add(value);
        }
    }

    /// Marks the parts of an output that a sensitive rule marks in some body.
    pub(crate) fn mark(&self, output: &mut Output) {
        if !self.by_rule.is_empty() {
            mark_secret_parts(
                &output.value,
                Path::root(),
                &|part| self.by_rule.contains(part),
                &mut output.sensitive,
            );
        }
    }

    /// Marks the strings in an output that a credential or a write-only value was made from or has
    /// gone into.
    pub(crate) fn mark_unstored(&self, output: &mut Output) {
        if !self.unstored.is_empty() {
            let copies = Copies::of(&self.unstored, &[]);
            let is_copy = |part: &Value| {
                part.as_str()
                    .is_some_and(|text| copies.certainly_occur_in(text))
            };
            mark_secret_parts(&output.value, Path::root(), &is_copy, &mut output.sensitive);
        }
    }

    /// Whether [`Self::mark`] would mark any part of a value.
    pub(crate) fn are_in(&self, value: &Value) -> bool {
        let mut marks = Vec::new();
        if !self.by_rule.is_empty() {
            mark_secret_parts(
                value,
                Path::root(),
                &|part| self.by_rule.contains(part),
                &mut marks,
            );
        }
        !marks.is_empty()
    }

    /// Whether a string is a secret, contains one, or is part of one.
    pub(crate) fn overlap(&self, text: &str) -> bool {
        self.all.overlap(text)
    }
}

fn texts(value: &Value) -> impl Iterator<Item = String> {
    marks::texts(value).into_iter().map(str::to_owned)
}

/// Adds to `marks` the path of each outermost part of `value` for which `is_secret` is true.
fn mark_secret_parts(
    value: &Value,
    path: Path,
    is_secret: &dyn Fn(&Value) -> bool,
    marks: &mut Vec<Path>,
) {
    match value {
        _ if is_secret(value) => marks.push(path),
        Value::Map(entries) => {
            for (name, inner) in entries {
                mark_secret_parts(
                    inner,
                    path.then(PathStep::Attribute(name.clone())),
                    is_secret,
                    marks,
                );
            }
        }
        Value::List(elements) => {
            for (index, inner) in (0..).zip(elements) {
                mark_secret_parts(inner, path.then(PathStep::Index(index)), is_secret, marks);
            }
        }
        _ => {}
    }
}
