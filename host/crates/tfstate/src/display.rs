//! Terraform's addresses for whatever a run prints. Whoever shows the run shares this with its
//! loader.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard};

use pravo_model::Address;
use pravo_model::opaque_arc::OpaqueArc;
use pravo_model::specification::Kind;
use pravo_model::state::{StateError, StateView};
use pravo_terraform::address::InstancePath;
use pravo_terraform::tree::Tree;

use super::format::spelling::Spelling;

/// Translates pravo's addresses to Terraform's. It learns the blocks of a project when that is
/// loaded, and the records without a block when its state is read. An address that is declared in
/// CUE has no translation.
#[derive(Default)]
pub struct TerraformAddresses(OpaqueArc<RwLock<KnownAddresses>>);

#[derive(Default)]
struct KnownAddresses {
    spelling: Option<Spelling>,
    undeclared: HashMap<Address, InstancePath>,
}

impl TerraformAddresses {
    fn known(&self) -> RwLockReadGuard<'_, KnownAddresses> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Learns the blocks of a project, unless it knows a project already.
    pub fn add_project(&self, tree: &Arc<Tree>) {
        let mut known = self.0.write().unwrap_or_else(PoisonError::into_inner);
        known
            .spelling
            .get_or_insert_with(|| Spelling::without_state(tree.clone()));
    }

    /// The code of the project, once it is known.
    pub fn project(&self) -> Option<Arc<Tree>> {
        Some(self.known().spelling.as_ref()?.project().clone())
    }

    /// Learns Terraform's addresses of the records that no block declares any longer.
    pub fn add_state(&self, tree: &Arc<Tree>, state: &dyn StateView) -> Result<(), StateError> {
        let spelling = Spelling::new(tree.clone(), state)?;
        let mut undeclared = Vec::new();
        for (address, head) in state.heads()? {
            if spelling.of_declared(&address).is_none()
                && let Some(record) = state.record_of(&address, &head)?
                && let Ok(path) = spelling.of(&address, head.kind, &record.type_name)
            {
                undeclared.push((address, path));
            }
        }
        let mut known = self.0.write().unwrap_or_else(PoisonError::into_inner);
        known.spelling = Some(spelling);
        known.undeclared.extend(undeclared);
        Ok(())
    }

    /// Terraform's address for `address`, if the project declares it or the state has a record of
    /// it.
    pub fn of(&self, address: &Address) -> Option<InstancePath> {
        let known = self.known();
        let declared = || known.spelling.as_ref()?.of_declared(address);
        known.undeclared.get(address).cloned().or_else(declared)
    }

    /// Like [`Self::of`], but it needs no state for an object whose block is gone.
    pub fn of_object(
        &self,
        address: &Address,
        kind: Kind,
        type_name: &str,
    ) -> Option<InstancePath> {
        let typed = self
            .known()
            .spelling
            .as_ref()?
            .of(address, kind, type_name)
            .ok();
        typed.or_else(|| self.of(address))
    }

    /// Replaces the addresses in a message. Each may be followed by the path of an attribute.
    pub fn in_text(&self, text: &str) -> String {
        let mut result = String::new();
        let mut rest = text;
        while let Some(first) = rest.chars().next() {
            let ends = segment_ends(rest);
            let spelled = ends.iter().rev().find_map(|end| {
                let (address, after) = rest.split_at_checked(*end)?;
                Some((self.of(&address.parse().ok()?)?, after))
            });
            let length = ends.last().copied().unwrap_or(first.len_utf8());
            match spelled {
                Some((path, after)) => {
                    result.push_str(&path.to_string());
                    rest = after;
                }
                None => {
                    let (kept, after) = rest.split_at(length);
                    result.push_str(kept);
                    rest = after;
                }
            }
        }
        result
    }
}

/// Where each segment of the address at the start of a text would end.
fn segment_ends(text: &str) -> Vec<usize> {
    const MAX_SEGMENTS: usize = 64;
    let mut ends = Vec::new();
    let mut end = 0;
    while ends.len() < MAX_SEGMENTS {
        let rest = text.get(end..).unwrap_or_default();
        let length = match (ends.is_empty(), rest.strip_prefix('.')) {
            (true, _) => label_length(rest),
            (false, Some(label)) => label_length(label).map(|length| length + 1),
            (false, None) => index_length(rest),
        };
        let Some(length) = length else { break };
        end += length;
        ends.push(end);
    }
    ends
}

/// The length of the identifier or quoted name at the start of `text`, if there is one.
fn label_length(text: &str) -> Option<usize> {
    let Some(quoted) = text.strip_prefix('"') else {
        let is_part = |c: char| c.is_alphanumeric() || c == '_';
        return Some(text.find(|c| !is_part(c)).unwrap_or(text.len())).filter(|length| *length > 0);
    };
    let mut is_escaped = false;
    let closes = |c: char| {
        let closes = c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        closes
    };
    quoted.find(closes).map(|inner| inner + 2)
}

/// The length of an index such as `[3]` at the start of `text`, if there is one.
fn index_length(text: &str) -> Option<usize> {
    let (digits, _) = text.strip_prefix('[')?.split_once(']')?;
    digits.parse::<u64>().ok().map(|_| digits.len() + 2)
}

impl fmt::Debug for TerraformAddresses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TerraformAddresses").finish_non_exhaustive()
    }
}
