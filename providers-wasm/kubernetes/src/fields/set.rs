//! Sets of fields, in the form of `managedFields`.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::step;

/// A tree of [steps](step). A node without children stands for a value that is owned as a whole.
#[derive(Clone, Debug, Default)]
pub struct FieldSet {
    /// Whether the node itself is in the set, and not only something below it.
    is_member: bool,
    /// Whether the value has parts with their own owners, even if this set has none of them.
    has_parts: bool,
    children: BTreeMap<String, Self>,
}

static EMPTY: FieldSet = FieldSet {
    is_member: false,
    has_parts: false,
    children: BTreeMap::new(),
};

impl FieldSet {
    /// Reads `fieldsV1`.
    pub fn parse(json: &Json) -> Self {
        let steps = json
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(step, _)| *step != ".");
        let children: BTreeMap<_, _> = steps
            .map(|(step, below)| (step.clone(), Self::parse(below)))
            .collect();
        Self {
            is_member: children.is_empty() || json.get(".").is_some(),
            has_parts: !step::is_blank(json),
            children,
        }
    }

    pub fn to_json(&self) -> Json {
        let own = (self.is_member && !self.children.is_empty())
            .then(|| (".".to_owned(), Json::Object(Default::default())));
        own.into_iter()
            .chain(
                self.children
                    .iter()
                    .map(|(step, below)| (step.clone(), below.to_json())),
            )
            .collect()
    }

    pub fn union<'s>(sets: impl IntoIterator<Item = &'s Self>) -> Self {
        let mut union = Self::default();
        for set in sets {
            union.add(set);
        }
        union
    }

    pub fn add(&mut self, other: &Self) {
        self.is_member |= other.is_member;
        self.has_parts |= other.has_parts;
        for (step, below) in &other.children {
            self.children.entry(step.clone()).or_default().add(below);
        }
    }

    pub fn insert(&mut self, path: &[impl AsRef<str>]) {
        let mut node = self;
        for step in path {
            node.has_parts = true;
            node = node.children.entry(step.as_ref().to_owned()).or_default();
        }
        node.is_member = true;
    }

    /// Copies `has_parts` from `all`, the union of all managers' sets. In the set of a single
    /// manager, an atomic value and an empty struct look the same.
    pub fn learn_parts(&mut self, all: &Self) {
        self.has_parts |= all.has_parts;
        for (step, below) in &mut self.children {
            below.learn_parts(all.child(step));
        }
    }

    pub fn is_empty(&self) -> bool {
        !self.is_member && self.children.is_empty()
    }

    pub fn is_member(&self) -> bool {
        self.is_member
    }

    /// Whether this is a scalar or an atomic value.
    pub fn is_whole(&self) -> bool {
        self.is_member && !self.has_parts
    }

    pub fn children(&self) -> impl Iterator<Item = (&str, &Self)> {
        self.children
            .iter()
            .map(|(step, below)| (step.as_str(), below))
    }

    pub fn child(&self, step: &str) -> &Self {
        self.children.get(step).unwrap_or(&EMPTY)
    }

    /// The node at `path`, or an empty set if there is none.
    pub fn follow(&self, path: &[impl AsRef<str>]) -> &Self {
        path.iter()
            .fold(self, |node, step| node.child(step.as_ref()))
    }

    /// The members that pass a test, which gets their path and their node.
    pub fn filter<'s>(&'s self, keep: impl Fn(&[&'s str], &'s Self) -> bool) -> Self {
        self.filter_at(&mut Vec::new(), &keep)
    }

    /// The recursion of [`Self::filter`]. `path` leads to `self`, and is restored before returning.
    fn filter_at<'s>(
        &'s self,
        path: &mut Vec<&'s str>,
        keep: &impl Fn(&[&'s str], &'s Self) -> bool,
    ) -> Self {
        let is_member = self.is_member && !path.is_empty() && keep(path, self);
        let mut children = BTreeMap::new();
        for (step, below) in self.children() {
            path.push(step);
            let kept = below.filter_at(path, keep);
            path.pop();
            if !kept.is_empty() {
                children.insert(step.to_owned(), kept);
            }
        }
        Self {
            is_member,
            has_parts: self.has_parts,
            children,
        }
    }

    /// The members that a manifest sets.
    pub fn within(&self, manifest: &Json) -> Self {
        self.filter(|path, _| !step::follow(manifest, path).is_null())
    }

    /// The members that a manifest does not set.
    pub fn outside(&self, manifest: &Json) -> Self {
        self.filter(|path, _| step::follow(manifest, path).is_null())
    }

    pub fn without(&self, other: &Self) -> Self {
        self.filter(|path, _| !other.follow(path).is_member)
    }

    /// The paths of the values and list elements in the set, without those inside such an element.
    pub fn paths(&self) -> Vec<Vec<&str>> {
        let mut paths = Vec::new();
        for (step, below) in self.children() {
            if below.children.is_empty() || below.is_member && step::name(step).is_none() {
                paths.push(vec![step]);
            } else {
                paths.extend(
                    below
                        .paths()
                        .into_iter()
                        .map(|rest| [vec![step], rest].concat()),
                );
            }
        }
        paths
    }

    /// Copies the values of this set's members from `from` to `into`, unless `into` has them
    /// already. List elements are appended in the order of `from`.
    pub fn copy(&self, from: &Json, into: &mut Json) {
        let mut steps: Vec<_> = self.children().collect();
        if let Json::Array(elements) = from {
            steps.sort_by_cached_key(|(step, _)| step::position(elements, step));
        }
        for (step, below) in steps {
            let source = step::child(from, step);
            match step::child_mut(into, step).filter(|existing| !existing.is_null()) {
                Some(existing) => below.copy(source, existing),
                None => {
                    if let Some(value) = below.extract(source, step) {
                        step::insert(into, step, value);
                    }
                }
            }
        }
    }

    /// The parts of `source` that are in this set, if there are any. `step` selects `source` in its
    /// parent, and supplies the keys if `source` is a list element.
    ///
    /// A value that is owned as a whole is copied whole. A list element gets its keys even if they
    /// are not in the set, because it could not be identified otherwise.
    fn extract(&self, source: &Json, step: &str) -> Option<Json> {
        if source.is_null() {
            return None;
        }
        if self.is_whole() {
            return Some(source.clone());
        }
        let mut value = Json::Null;
        self.copy(source, &mut value);
        if value.is_null() {
            // An empty struct can be significant, as in `emptyDir: {}`.
            return (self.is_member && step::is_blank(source)).then(|| source.clone());
        }
        for (name, key) in step::keys(step).unwrap_or_default() {
            step::insert(&mut value, &step::field(&name), key);
        }
        Some(value)
    }

    /// Removes the values at [`Self::paths`].
    pub fn remove_from(&self, object: &mut Json) {
        for path in self.paths() {
            if let Some((last, parent)) = path.split_last()
                && let Some(parent) = step::follow_mut(object, parent)
            {
                step::remove(parent, last);
            }
        }
    }
}
