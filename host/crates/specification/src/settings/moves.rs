//! `$settings.moved_from`, which names the resources that have come from other roots.

use pravo_model::settings::MoveFromRoot;

use super::reader::SettingsReader;
use crate::tree::{Data, Tree};

/// The name of the setting.
pub const MOVED_FROM: &str = "moved_from";

impl SettingsReader<'_> {
    /// Reads the list of moves. An invalid entry adds an error, and is left out.
    pub(super) fn moves(&mut self, path: &[&str], tree: &Tree) -> Vec<MoveFromRoot> {
        let Data::List(entries) = &tree.data else {
            self.mistyped(path, "list", tree);
            return Vec::new();
        };
        entries
            .iter()
            .filter_map(|entry| self.one_move(path, entry))
            .collect()
    }

    fn one_move(&mut self, path: &[&str], entry: &Tree) -> Option<MoveFromRoot> {
        let fields = self.fields(path, entry, &["root", "from", "to"]);
        let root = self.required(path, fields, "root")?;
        let from = self.required(path, fields, "from")?;
        let to = self.optional(path, fields, "to");
        Some(MoveFromRoot {
            root,
            to: to.unwrap_or_else(|| from.clone()),
            from,
            span: self.evaluator.value_span(entry.node),
        })
    }
}
