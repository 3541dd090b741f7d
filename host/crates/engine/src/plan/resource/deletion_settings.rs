//! Attributes that only control how an object is deleted. A deletion uses the values in the
//! specification, without an update before it.

use pravo_diag::{Diagnostic, codes};
use pravo_model::schema::ResourceFeatures;
use pravo_model::{Name, Value};

use crate::objects::{is_same_object, names};
use crate::providers::subject::Subject;
use crate::records::CurrentObject;

/// The object that a replacement deletes, with the settings of the configuration that replaces it.
/// `None` if they are the same.
///
/// A new object with another identity may have nothing to do with the old one, as in a list. Its
/// settings then only fill in those that the old one lacks, and do not switch anything off.
pub(crate) fn for_replacement(
    subject: &Subject,
    object: &CurrentObject,
    config: &Value,
    planned: &Value,
) -> Result<Option<CurrentObject>, Diagnostic> {
    let keeps_identity = is_same_object(subject, &object.value, planned);
    with_settings(subject, object, config, |name| {
        keeps_identity
            || object.value.attribute(name).is_null()
                && config.attribute(name).as_bool() != Some(false)
    })
}

/// The object that a destroy deletes, with the settings in the specification. `None` if they are
/// the same, or if the resource now names another object.
pub(crate) fn for_destroy(
    subject: &Subject,
    object: &CurrentObject,
    config: &Value,
) -> Result<Option<CurrentObject>, Diagnostic> {
    let [configured, recorded] =
        [config, &object.value].map(|object| names::configured(subject.features(), object));
    let is_renamed = configured
        .iter()
        .zip(&recorded)
        .any(|(configured, recorded)| configured.is_some() && configured != recorded);
    if is_renamed {
        Ok(None)
    } else {
        with_settings(subject, object, config, |_| true)
    }
}

/// The deletion settings that a configuration sets.
pub(crate) fn configured(features: &ResourceFeatures, config: &Value) -> Vec<(Name, Value)> {
    let settings = features
        .deletion_settings
        .iter()
        .map(|name| (name.clone(), config.attribute(name).clone()));
    settings.filter(|(_, value)| !value.is_null()).collect()
}

/// A copy of `object` with those deletion settings of `config` that `applies` accepts. `None` if
/// none of them differs. Fails if such a setting is not known yet.
fn with_settings(
    subject: &Subject,
    object: &CurrentObject,
    config: &Value,
    applies: impl Fn(&Name) -> bool,
) -> Result<Option<CurrentObject>, Diagnostic> {
    let settings = subject.features().deletion_settings.iter();
    let changed: Vec<&Name> = settings
        .filter(|name| config.attribute(name) != object.value.attribute(name) && applies(name))
        .collect();
    if changed.is_empty() {
        return Ok(None);
    }
    let Some(attributes) = object.value.as_map() else {
        return Ok(None);
    };

    let mut attributes = attributes.clone();
    for name in changed {
        let value = config.attribute(name);
        if !value.is_wholly_known() {
            return Err(unknown_setting_error(subject, name));
        }
        attributes.insert(name.clone(), value.clone());
    }
    Ok(Some(CurrentObject {
        value: Value::Map(attributes),
        handle: object.handle.clone(),
    }))
}

fn unknown_setting_error(subject: &Subject, name: &Name) -> Diagnostic {
    let address = subject.address();
    Diagnostic::error(
        "plan.deletion_setting",
        format!(
            "{address}: {name} controls how the object is deleted, but its value is not known yet"
        ),
    )
    .with_path(format!("{address}.{name}"))
    .with_help("set it to a value that does not depend on the result of an apply")
}

/// The error for a replacement that would delete an object that is marked to stay.
pub(crate) fn kept_in_replacement(subject: &Subject) -> Diagnostic {
    let address = subject.address();
    Diagnostic::error(
        codes::PLAN_KEPT,
        format!("{address} must be replaced, but its object is marked to be kept"),
    )
    .with_detail(
        "The new object may have the same identity as the old one, so the old one would have to \
         be deleted.",
    )
    .with_path(address.to_string())
    .with_help(
        "revert the change, give the new object another name, or stop marking the object to be kept, \
         as with keep: false",
    )
}
