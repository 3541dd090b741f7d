//! The old and the new version of one part of an object, and how to get to the parts within it.

use std::collections::BTreeSet;

use pravo_model::{Type, Value};

use super::difference::Edit;
use super::pairing::IndexPair;
use crate::render::marks::Marks;
use crate::terraform_mode::views::values::is_sensitive;

/// One version of a value.
#[derive(Clone, Copy)]
pub(super) struct Version<'a> {
    pub(super) value: &'a Value,
    /// Whether a null counts as a value, as it does in a map. A null attribute is simply unset.
    is_explicit: bool,
    hidden: &'a Marks,
}

impl<'a> Version<'a> {
    fn new(value: Option<&'a Value>, hidden: &'a Marks) -> Self {
        Self {
            value: value.unwrap_or(&Value::Null),
            is_explicit: value.is_some(),
            hidden,
        }
    }

    pub(super) fn absent() -> Self {
        Self::new(None, Marks::none())
    }

    pub(super) fn is_absent(self) -> bool {
        self.value.is_null() && !self.is_explicit
    }

    pub(super) fn elements(self) -> &'a [Value] {
        self.value.as_list().unwrap_or_default()
    }

    fn member(self, name: &str) -> Self {
        let member = self.value.as_map().and_then(|members| members.get(name));
        Self::new(member, self.hidden.member(name))
    }

    fn element(self, index: Option<usize>) -> Self {
        let Some(index) = index else {
            return Self::absent();
        };
        match self.elements().get(index) {
            Some(element) => Self::new(Some(element), self.hidden.element(index, element)),
            None => Self::absent(),
        }
    }

    /// Terraform hides a whole set if any part of an element is sensitive.
    fn is_sensitive(self, is_set: bool) -> bool {
        is_sensitive(self.value, &Type::Dynamic, self.hidden)
            || is_set && self.value.as_list().is_some() && !self.hidden.is_empty()
    }
}

/// The two versions that are compared.
#[derive(Clone, Copy)]
pub(super) struct Versions<'a> {
    pub(super) before: Version<'a>,
    pub(super) after: Version<'a>,
    /// The paths that force a replacement.
    forcing: &'a Marks,
    /// Whether Terraform tells an empty string from null here. It does so only if the schema shows
    /// that the provider does not use the old SDK, which confuses the two.
    pub(super) has_empty_strings: bool,
}

impl<'a> Versions<'a> {
    /// The versions of a whole object, output or document. A null version does not exist.
    pub(super) fn new(
        before: &'a Value,
        after: &'a Value,
        hidden: &'a Marks,
        forcing: &'a Marks,
    ) -> Self {
        let versions = Self {
            before: Version::new(Some(before), hidden),
            after: Version::new(Some(after), hidden),
            forcing,
            has_empty_strings: false,
        };
        versions.with_null_as_unset()
    }

    pub(super) fn forces_replacement(self) -> bool {
        self.forcing.here()
    }

    pub(super) fn is_sensitive(self, is_set: bool) -> bool {
        self.before.is_sensitive(is_set) || self.after.is_sensitive(is_set)
    }

    pub(super) fn are_null(self) -> bool {
        self.before.value.is_null() && self.after.value.is_null()
    }

    pub(super) fn has_string(self) -> bool {
        self.before.value.as_str().is_some() || self.after.value.as_str().is_some()
    }

    /// The names of the members that either version has.
    pub(super) fn member_names(self) -> BTreeSet<&'a str> {
        let maps = [self.before, self.after].map(|version| version.value.as_map());
        let members = maps.into_iter().flatten().flatten();
        members.map(|(name, _)| name.as_str()).collect()
    }

    pub(super) fn member(self, name: &str) -> Self {
        Self {
            before: self.before.member(name),
            after: self.after.member(name),
            forcing: self.forcing.member(name),
            ..self
        }
    }

    pub(super) fn element(self, pair: IndexPair) -> Self {
        let forcing = match pair.before.or(pair.after) {
            Some(index) => self.forcing.element(index, &Value::Null),
            None => Marks::none(),
        };
        Self {
            before: self.before.element(pair.before),
            after: self.after.element(pair.after),
            forcing,
            // Terraform forgets what it has learnt about the SDK when it enters a list or a set.
            has_empty_strings: false,
        }
    }

    /// The same old version, and `value` as the new one.
    pub(super) fn changing_to(self, value: &'a Value) -> Self {
        Self {
            after: Version::new(Some(value), Marks::none()),
            has_empty_strings: false,
            ..self
        }
        .with_null_as_unset()
    }

    pub(super) fn only_before(self) -> Self {
        Self {
            after: Version::absent(),
            ..self
        }
    }

    pub(super) fn only_after(self) -> Self {
        Self {
            before: Version::absent(),
            ..self
        }
    }

    pub(super) fn with_null_as_unset(mut self) -> Self {
        self.before.is_explicit = false;
        self.after.is_explicit = false;
        self
    }

    pub(super) fn with_empty_string_as_null(mut self) -> Self {
        for version in [&mut self.before, &mut self.after] {
            if version.value.as_str() == Some("") {
                version.value = &Value::Null;
            }
        }
        self
    }

    /// The same versions without their sensitive marks. Nothing but the [`Edit`] of their
    /// comparison may be shown.
    pub(super) fn revealed(mut self) -> Self {
        self.before.hidden = Marks::none();
        self.after.hidden = Marks::none();
        self.has_empty_strings = false;
        self
    }

    /// What happens to a value that has no parts.
    pub(super) fn edit_of_scalar(self) -> Edit {
        match (self.before.is_absent(), self.after.is_absent()) {
            (true, false) => Edit::Add,
            (false, true) => Edit::Remove,
            _ if self.before.value == self.after.value => Edit::Keep,
            _ => Edit::Change,
        }
    }

    /// What happens to a collection, before its parts are taken into account.
    pub(super) fn edit_of_collection(self) -> Edit {
        match (self.before.value.is_null(), self.after.value.is_null()) {
            (true, false) => Edit::Add,
            (false, true) => Edit::Remove,
            _ => Edit::Keep,
        }
    }
}
