//! Leads from the nodes of a bundle to the YAML or the patch that they came from, past the
//! generated code in between.

use pravo_cue::session::Session;
use pravo_cue::{Node, Set};
use pravo_diag::{FileId, Span};

use crate::nodes;

/// Positions in an evaluation that has bundles.
pub(crate) struct BundlePositions<'e> {
    pub(crate) session: &'e Session,
    /// The source of `pravo.dev/bundle`.
    pub(crate) package: FileId,
}

impl BundlePositions<'_> {
    /// The positions in the YAML or the patch of the values that the bundle package has passed to a
    /// node. A resource or a patched manifest is located at its `kind`.
    pub(crate) fn of(&self, node: Node) -> Vec<Span> {
        if !self.declares(node) {
            return Vec::new();
        }
        let manifest = nodes::field(self.session, node, "manifest").unwrap_or(node);
        let kind = nodes::field(self.session, manifest, "apiVersion").and(nodes::field(
            self.session,
            manifest,
            "kind",
        ));
        match kind {
            Some(kind) => self.sources(kind, true),
            None => self.sources(node, false),
        }
    }

    /// Whether the package gives a value to a node.
    pub(super) fn declares(&self, node: Node) -> bool {
        self.session
            .spans(node)
            .iter()
            .any(|span| span.file == self.package)
    }

    /// Follows the references in the bundle package from `node` backwards, and collects the
    /// positions outside that package. The positions of `node` itself count only with
    /// `includes_own`.
    fn sources(&self, node: Node, includes_own: bool) -> Vec<Span> {
        let mut found = Vec::new();
        let mut seen = Set::default();
        let mut open = vec![node];
        while let Some(next) = open.pop() {
            if includes_own || next != node {
                found.extend(
                    self.session
                        .spans(next)
                        .into_iter()
                        .filter(|span| span.file != self.package),
                );
            }
            let passed = self
                .session
                .origins(next)
                .into_iter()
                .filter(|origin| origin.at.file == self.package);
            open.extend(
                passed
                    .map(|origin| origin.target)
                    .filter(|target| seen.insert(*target)),
            );
        }
        found
    }
}
