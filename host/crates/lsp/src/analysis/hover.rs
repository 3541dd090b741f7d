//! Describes the name under the cursor.

use std::path::Path;

use pravo_model::text::one_line;

use super::graph::Graph;
use super::packages::PackageArena;
use super::tree::Key;
use super::{Context, Hover, NameKind, Snapshot, markdown};

impl Snapshot {
    /// The type, documentation and last evaluated value of the name at `offset`. Returns `None` if
    /// nothing is known about the name. Sensitive values are never shown.
    pub(crate) fn hover(&self, context: &dyn Context, file: &Path, offset: usize) -> Option<Hover> {
        let node = self.tree(file)?.name_at(offset)?;
        let (name, range) = node.name()?;
        let packages = PackageArena::new();
        let mut graph = Graph::new(self, context, &packages);
        let facts = graph.describe_name(node)?;

        let vertex = graph.meaning(node);
        let path = vertex.and_then(|vertex| {
            let canonical = graph.canonical(vertex);
            graph.path(vertex).or_else(|_| graph.path(canonical)).ok()
        });
        // A provider's settings may be credentials even if its schema does not say so.
        let is_shown = !facts.is_sensitive && facts.kind() != NameKind::Provider;
        let value = match path {
            Some(path) if is_shown => context.value(&path),
            _ => None,
        };

        let is_declared = vertex.is_some_and(|vertex| !graph.declarations(vertex).is_empty());
        if !is_declared && facts.type_name.is_empty() && value.is_none() {
            return None;
        }

        let label = if node.tree.slice(&range).ends_with('"') {
            Key::regular(name).written()
        } else {
            name.to_owned()
        };
        let heading = if facts.type_name.is_empty() {
            label
        } else {
            format!("{label}: {}", one_line(&facts.type_name, 400))
        };

        let paragraphs = [
            markdown::code(&heading),
            markdown::text(&facts.traits.join(", ")),
            value
                .map(|value| format!("Value:\n{}", markdown::code(&value)))
                .unwrap_or_default(),
            if facts.may_replace {
                "Only a plan can tell whether a change replaces the object.".to_owned()
            } else {
                String::new()
            },
            // Last, so that it cannot change how the other paragraphs are parsed.
            facts.markdown(),
        ];
        Some(Hover {
            range,
            markdown: markdown::paragraphs(paragraphs),
        })
    }
}
