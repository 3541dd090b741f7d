//! Renames a resource or a group in a definition, which has an address in every use of that.

use std::collections::BTreeSet;

use pravo_model::{Address, Segment};
use pravo_workspace::preview::Declarations;

use super::fields::{self, MoveFields};
use super::name::NewName;
use super::{BY_HAND, Refusal, Rename, RenameEdits, moves};
use crate::analysis::{NameKind, is_definition};

impl Rename<'_> {
    /// The path of the target, if a definition declares it and it may hold resources.
    pub(super) fn resources_of_definition(&self) -> Option<&[Segment]> {
        let path = self.target.path_in_definition.as_deref()?;
        let is_field = path.last().is_some_and(|last| !is_definition(last))
            && path.iter().all(|one| !matches!(one, Segment::Index(_)));
        (is_field && self.view.snapshot().may_hold_resources(self.view, path)).then_some(path)
    }

    /// Adds a relative `$from` for the field at `path`. In a root, also checks that every object is
    /// kept as it is. That cannot be checked in another package, whose callers are not known.
    pub(super) fn keep_objects_of_definition(
        &self,
        path: &[Segment],
        name: &NewName,
        edits: &mut RenameEdits,
    ) -> Result<(), Refusal> {
        if self.target.kind != NameKind::Resource {
            self.check_group(path)?;
        }
        let labels: Vec<_> = path
            .iter()
            .map(|segment| match segment {
                Segment::Hidden(name, _) if is_definition(segment) => fields::definition(name),
                other => other.clone(),
            })
            .collect();
        let (old, new) = name
            .addresses(&labels)
            .ok_or_else(|| self.refusal(BY_HAND))?;
        moves::write_relative(
            &MoveFields::below(self.view.snapshot(), &old),
            &old,
            &new,
            edits,
        )
        .map_err(|why| self.refusal(&format!("{why}; {BY_HAND}")))?;
        let preview = self.view.preview.as_ref();
        if preview.is_none_or(|preview| matches!(preview.declarations(), Ok(None))) {
            return Ok(());
        }
        self.check_effects(&self.stages()?, edits, |declared| {
            uses(declared, path, name)
        })
    }
}

/// The old and the new address of the field in each use of the definition.
///
/// Each address that the rename has removed is searched for a prefix that ends in the old label,
/// and whose renaming gives an address that exists afterwards. An address without such a prefix is
/// left out, which makes `effects::check` refuse the rename.
fn uses(
    [before, after]: [&Declarations; 2],
    path: &[Segment],
    name: &NewName,
) -> Vec<(Address, Address)> {
    let mut found = BTreeSet::new();
    for address in before
        .keys()
        .filter(|address| !after.contains_key(*address))
    {
        let segments = address.segments();
        let mut candidates = (1..=segments.len())
            .filter_map(|length| segments.get(..length))
            .filter(|prefix| prefix.last() == path.last())
            .filter_map(|prefix| name.addresses(prefix));
        found.extend(candidates.find(|(old, new)| {
            address
                .rebase(old, new)
                .is_some_and(|moved| after.contains_key(&moved))
        }));
    }
    found.into_iter().collect()
}
