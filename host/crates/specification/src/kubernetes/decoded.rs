//! Leads from a manifest that `encoding/yaml` has decoded back to its embedded file.
//!
//! A function only gets a string, so the parts of its result have no positions. The document is
//! therefore found by its kind, namespace and name.

use std::collections::HashMap;
use std::sync::OnceLock;

use pravo_cue::Node;
use pravo_cue::data::{Document, Located};
use pravo_diag::{Diagnostic, FileId, Label, Span};
use pravo_model::{Address, Segment};

use super::{EmbeddedText, span};
use crate::evaluator::RootEvaluator;
use crate::nodes;

/// More documents than this with one identity do not help to find a conflict.
const MOST_LABELS: usize = 2;

/// The manifests in the files that are embedded as text. They are decoded when the first position
/// is needed.
pub(crate) struct DecodedManifests {
    texts: Vec<EmbeddedText>,
    by_kind_and_name: OnceLock<HashMap<(String, String), Vec<Manifest>>>,
}

struct Manifest {
    file: FileId,
    document: Document,
}

impl DecodedManifests {
    pub(crate) fn new(embedded: &[EmbeddedText]) -> Self {
        Self {
            texts: embedded
                .iter()
                .filter(|embedded| !embedded.is_yaml)
                .cloned()
                .collect(),
            by_kind_and_name: OnceLock::new(),
        }
    }

    /// The position of a path into a manifest, or of a resource that has one. `None` if no
    /// document, or more than one, has that value.
    pub(crate) fn locate(&self, path: &Address, evaluator: &RootEvaluator) -> Option<Span> {
        let (manifests, rest) = self.find(path, evaluator)?;
        let mut positions = manifests
            .iter()
            .filter_map(|manifest| manifest.position(&rest));
        let first = positions.next()?;
        let is_only = positions.next().is_none();
        is_only.then_some(first)
    }

    /// Adds to an evaluation error the position of its value in the YAML or, if the YAML does not
    /// have it, that of its object.
    pub(crate) fn explain(&self, error: &mut Diagnostic, evaluator: &RootEvaluator) {
        let Some((manifests, rest)) = error
            .path
            .parse()
            .ok()
            .and_then(|path| self.find(&path, evaluator))
        else {
            return;
        };
        for manifest in manifests.into_iter().take(MOST_LABELS) {
            match manifest.position(&rest) {
                Some(span) => error.labels.insert(
                    0,
                    Label {
                        span,
                        message: String::new(),
                    },
                ),
                None => error
                    .labels
                    .extend(manifest.position(&[]).map(|span| Label {
                        span,
                        message: "the object".to_owned(),
                    })),
            }
        }
    }

    /// The documents that a path may lead into, and the part of it below them that exists.
    ///
    /// The manifest is either one of the nodes along `path`, or the `manifest` field of the last of
    /// them. Returns `None` if no node there was decoded from an embedded text.
    fn find(
        &self,
        path: &Address,
        evaluator: &RootEvaluator,
    ) -> Option<(Vec<&Manifest>, Vec<Segment>)> {
        if self.texts.is_empty() {
            return None;
        }
        let segments = path.segments();
        let along = evaluator.nodes_along(&segments);
        let existing = segments.get(..along.len() - 1)?;
        // The outermost one, since a manifest may contain others.
        let inside = along
            .iter()
            .enumerate()
            .map(|(depth, node)| (*node, existing.get(depth..).unwrap_or_default()));
        let below = along
            .last()
            .and_then(|resource| nodes::field(&evaluator.session, *resource, "manifest"))
            .map(|manifest| (manifest, &[][..]));
        inside.chain(below).find_map(|(node, rest)| {
            Some((self.candidates(node, evaluator)?.collect(), rest.to_vec()))
        })
    }

    /// The documents that a node may have been decoded from. `None` if it is not a manifest, or if
    /// it is written in CUE.
    fn candidates(
        &self,
        node: Node,
        evaluator: &RootEvaluator,
    ) -> Option<impl Iterator<Item = &Manifest> + use<'_>> {
        let session = &evaluator.session;
        let field = |path: &[&str]| {
            path.iter()
                .try_fold(node, |parent, name| nodes::field(session, parent, name))
        };
        let text = |path: &[&str]| Some(session.scalar(field(path)?)?.as_str()?.to_owned());

        // Decoded values have no positions, so at least one of these must lack them.
        [field(&["kind"])?, field(&["metadata", "name"])?]
            .into_iter()
            .find(|node| session.spans(*node).is_empty())?;

        let manifests = self
            .by_kind_and_name
            .get_or_init(|| self.decode())
            .get(&(text(&["kind"])?, text(&["metadata", "name"])?))?;
        let namespace = text(&["metadata", "namespace"]);
        Some(
            manifests
                .iter()
                .filter(move |manifest| manifest.may_be_in(namespace.as_deref())),
        )
    }

    /// Decodes the embedded texts, and indexes their manifests by kind and name. The items of a
    /// list count as manifests too.
    fn decode(&self) -> HashMap<(String, String), Vec<Manifest>> {
        let mut found: HashMap<_, Vec<_>> = HashMap::new();
        for EmbeddedText { file, text, .. } in self
            .texts
            .iter()
            .filter(|embedded| embedded.text.contains("apiVersion"))
        {
            for document in Document::cue_yaml(text).unwrap_or_default() {
                let items = document
                    .root()
                    .get(&["items"])
                    .into_iter()
                    .flat_map(Located::elements);
                for root in items.chain([document.root()]) {
                    let Some((kind, name)) =
                        root.text(&["kind"]).zip(root.text(&["metadata", "name"]))
                    else {
                        continue;
                    };
                    found
                        .entry((kind.to_owned(), name.to_owned()))
                        .or_default()
                        .push(Manifest {
                            file: *file,
                            document: root.to_document(),
                        });
                }
            }
        }
        found
    }
}

impl Manifest {
    /// Whether this document may have become a manifest in `namespace`. That is ruled out only if
    /// both name a namespace and these differ, since a specification may add one.
    fn may_be_in(&self, namespace: Option<&str>) -> bool {
        self.document
            .root()
            .text(&["metadata", "namespace"])
            .zip(namespace)
            .is_none_or(|(own, other)| own == other)
    }

    /// The position of the value at a path in the document. The manifest as a whole is located at
    /// its `kind`.
    fn position(&self, path: &[Segment]) -> Option<Span> {
        let root = self.document.root();
        let value = path.iter().try_fold(root, |parent, segment| match segment {
            Segment::Field(name) => parent.get(&[name]),
            Segment::Index(index) => parent.elements().nth(usize::try_from(*index).ok()?),
            Segment::Hidden(..) => None,
        });
        let located = if path.is_empty() {
            root.get(&["kind"])?
        } else {
            value?
        };
        Some(span(self.file, located.range()))
    }
}
