//! Absolute paths in the plan of a pull request. The specification and the plan have those of the
//! checkout, while a provider works in its scratch copy.

use std::path::Path as FilePath;

use pravo_model::capability::Access;
use pravo_model::schema::Kind;
use pravo_model::{Name, Path, PathStep, Value};

use super::named::{Certainty, NamedPath, WORKING_DIRECTORY};
use super::{ConfigOwner, Inputs, PathRole};
use crate::confine::ProcessPolicy;
use crate::confine::path_resolver::resolve_links;

impl Inputs {
    /// Rewrites the absolute paths that a data source's configuration has in the checkout, so that
    /// they lead into the scratch copy. Strings that may only look like paths are left alone.
    pub(crate) fn point_at_copy(&self, owner: ConfigOwner<'_>, config: &mut Value) {
        let Some(copy) = self.scope.scratch_copy() else {
            return;
        };
        let has_command = self
            .rules(owner)
            .iter()
            .any(|rule| rule.role == PathRole::Command);
        let attributes = self
            .find(owner, config)
            .into_iter()
            .filter(|named| named.certainty == Certainty::Sure)
            .map(|named| named.attribute)
            .chain(has_command.then(|| Path::attribute(WORKING_DIRECTORY)));
        for attribute in attributes {
            if let Some(Value::String(text)) =
                attribute.steps().iter().try_fold(&mut *config, member_mut)
                && FilePath::new(text).is_absolute()
                && self.scope.is_in_checkout(&resolve_links(text.as_ref()))
            {
                text.insert_str(0, &copy.base().to_string_lossy());
            }
        }
    }

    /// Turns the paths of the copy in a result into those of the checkout. The name of the copy is
    /// random, so no other text contains it.
    pub(crate) fn point_at_checkout(&self, result: &mut Value) {
        if let Some(copy) = self.scope.scratch_copy() {
            remove_from_strings(&copy.base().to_string_lossy(), result);
        }
    }

    /// Whether the provider would see outdated contents at an input's absolute path, because that
    /// path leads to the checkout and not to the scratch copy. That is so if the file has since
    /// been written in the copy, or if the directory holds `.git` and cannot be listed in the
    /// checkout.
    pub(super) fn bypasses_copy(
        &self,
        owner: ConfigOwner<'_>,
        named: &NamedPath,
        policy: &ProcessPolicy,
    ) -> bool {
        let written_at = |path: &FilePath| {
            let file = path.metadata().ok().filter(std::fs::Metadata::is_file)?;
            file.modified().ok()
        };
        let is_redirected =
            matches!(owner, ConfigOwner::Body(Kind::Data, _)) && named.certainty == Certainty::Sure;
        self.scope.scratch_copy().is_some()
            && !is_redirected
            && named.role == PathRole::Input
            && FilePath::new(&named.text).is_absolute()
            && policy.permits(&named.real, Access::Read)
            && (written_at(&self.scope.current(&named.real)) > written_at(&named.real)
                || !policy.permits_in_place(&named.real, Access::Read))
    }
}

fn member_mut<'v>(value: &'v mut Value, step: &PathStep) -> Option<&'v mut Value> {
    match (value, step) {
        (Value::Map(entries), PathStep::Attribute(name) | PathStep::Key(name)) => {
            entries.get_mut(name.as_str())
        }
        (Value::List(elements), PathStep::Index(index)) => {
            elements.get_mut(usize::try_from(*index).ok()?)
        }
        _ => None,
    }
}

/// Removes every occurrence of `prefix` from the strings and keys in a value.
fn remove_from_strings(prefix: &str, value: &mut Value) {
    match value {
        Value::String(text) => *text = text.replace(prefix, ""),
        Value::List(elements) => elements
            .iter_mut()
            .for_each(|element| remove_from_strings(prefix, element)),
        Value::Map(entries) => {
            let without = |(key, mut entry): (Name, Value)| {
                remove_from_strings(prefix, &mut entry);
                (key.replace(prefix, ""), entry)
            };
            *value = Value::object(std::mem::take(entries).into_iter().map(without));
        }
        _ => {}
    }
}
