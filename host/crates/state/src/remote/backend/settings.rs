//! The settings of a backend. The code that handles a setting removes it, so that unsupported
//! settings are left over and can be refused.

use std::collections::BTreeMap;

use pravo_files::Environment;
use serde_json::{Map, Value as Json};

use crate::error::printable;
use crate::remote::variables::{Variables as _, is_false, is_true};

/// The settings that have not been handled yet. Messages name settings, but never quote their
/// values, which may be secrets.
#[derive(Clone)]
pub(crate) struct BackendSettings {
    values: Map<String, Json>,
    /// The name of the enclosing setting, followed by a dot.
    prefix: String,
}

impl BackendSettings {
    /// Null counts as unset, and so do empty values, except in [`Self::text_or_empty`].
    pub(super) fn new(mut values: Map<String, Json>) -> Self {
        values.retain(|_, value| !(value.is_null() || value.as_array().is_some_and(Vec::is_empty)));
        Self {
            values,
            prefix: String::new(),
        }
    }

    pub(crate) fn text(&mut self, name: &str) -> Result<Option<String>, String> {
        Ok(self.text_or_empty(name)?.filter(|text| !text.is_empty()))
    }

    pub(crate) fn text_or_empty(&mut self, name: &str) -> Result<Option<String>, String> {
        self.values
            .remove(name)
            .map(|value| as_text(&value).ok_or_else(|| self.must_be(name, "a string")))
            .transpose()
    }

    /// The setting, or else the first of the variables that is set.
    pub(crate) fn text_or(
        &mut self,
        name: &str,
        environment: &Environment,
        variables: &[&str],
    ) -> Result<Option<String>, String> {
        Ok(self.text(name)?.or_else(|| environment.value(variables)))
    }

    /// Like [`Self::text_or`], and also returns the name of the setting or variable.
    pub(crate) fn first<'n>(
        &mut self,
        name: &'n str,
        environment: &Environment,
        variables: &[&'n str],
    ) -> Result<Option<(&'n str, String)>, String> {
        let setting = self.text(name)?.map(|text| (name, text));
        Ok(setting.or_else(|| environment.first(variables)))
    }

    pub(crate) fn required(&mut self, name: &str) -> Result<String, String> {
        self.text(name)?
            .ok_or_else(|| format!("{}{name} is not set", self.prefix))
    }

    pub(crate) fn flag(&mut self, name: &str) -> Result<bool, String> {
        match self.text(name)? {
            Some(text) if !is_true(&text) && !is_false(&text) => {
                Err(self.must_be(name, "true or false"))
            }
            text => Ok(text.is_some_and(|text| is_true(&text))),
        }
    }

    pub(crate) fn list(&mut self, name: &str) -> Result<Vec<String>, String> {
        let Some(value) = self.values.remove(name) else {
            return Ok(Vec::new());
        };
        value
            .as_array()
            .and_then(|elements| elements.iter().map(as_text).collect())
            .ok_or_else(|| self.must_be(name, "a list of strings"))
    }

    pub(crate) fn map(&mut self, name: &str) -> Result<BTreeMap<String, String>, String> {
        let Some(value) = self.values.remove(name) else {
            return Ok(BTreeMap::new());
        };
        let set = value
            .as_object()
            .map(|entries| entries.iter().filter(|(_, value)| !value.is_null()));
        let entries = set.and_then(|entries| {
            entries
                .map(|(key, value)| Some((key.clone(), as_text(value)?)))
                .collect()
        });
        entries.ok_or_else(|| self.must_be(name, "a map of strings"))
    }

    /// Reads a setting that has settings of its own.
    pub(crate) fn nested<T>(
        &mut self,
        name: &str,
        read: impl FnOnce(&mut Self) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        let mut nested = match self.values.remove(name) {
            None => return Ok(None),
            Some(Json::Object(values)) => Self {
                prefix: format!("{}{name}.", self.prefix),
                ..Self::new(values)
            },
            Some(_) => return Err(self.must_be(name, "an object")),
        };
        let result = read(&mut nested)?;
        nested.finish().map(|()| Some(result))
    }

    /// Overrides variables with the settings that they stand for.
    pub(crate) fn override_variables(
        &mut self,
        environment: &Environment,
        variables: &[(&str, &str)],
    ) -> Result<Environment, String> {
        let mut environment = environment.clone();
        for (name, variable) in variables {
            if let Some(value) = self.text(name)? {
                environment = environment.with_variable(variable, value);
            }
        }
        Ok(environment)
    }

    /// Accepts settings that affect neither which state is read nor as whom.
    pub(crate) fn ignore(&mut self, names: &[&str]) {
        self.values
            .retain(|name, _| !names.contains(&name.as_str()));
    }

    /// Fails if a setting with a value has not been handled.
    pub(super) fn finish(self) -> Result<(), String> {
        let names: Vec<String> = self
            .values
            .iter()
            .filter(|(_, value)| *value != "")
            .map(|(name, _)| format!("{}{name}", self.prefix))
            .collect();
        if names.is_empty() {
            Ok(())
        } else {
            Err(printable(&format!(
                "pravo does not support {}",
                names.join(", ")
            )))
        }
    }

    fn must_be(&self, name: &str, what: &str) -> String {
        format!("{}{name} must be {what}", self.prefix)
    }
}

fn as_text(value: &Json) -> Option<String> {
    match value {
        Json::String(text) => Some(text.clone()),
        Json::Bool(_) | Json::Number(_) => Some(value.to_string()),
        _ => None,
    }
}
