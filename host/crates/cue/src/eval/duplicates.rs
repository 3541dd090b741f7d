//! Chooses which of two equal disjuncts is kept.
//!
//! Equality ignores patterns, `...` and which fields a closed struct allows, so equal disjuncts may
//! still admit different values. The more general one is kept, wherever its branch is written.

use super::evaluator::Evaluator;
use crate::Node;
use crate::graph::{Disjunct, Graph, paths};
use crate::intern::Label;
use crate::rules::{closedness, equality, structs};

/// Labels of fields, grouped by the path of their struct.
type LabelsByPath = Vec<(String, Vec<Label>)>;

/// The unset optional fields in a value that admit less than they declare.
#[derive(Default, PartialEq)]
struct Restrictions {
    /// Those that a closed struct does not allow.
    refused: LabelsByPath,
    /// Those that a pattern applies to.
    narrowed: LabelsByPath,
}

impl Restrictions {
    /// The numbers of refused and of narrowed fields.
    fn counts(&self) -> [usize; 2] {
        [&self.refused, &self.narrowed]
            .map(|fields| fields.iter().map(|(_, labels)| labels.len()).sum())
    }

    /// The sorted paths of the refused and of the narrowed fields. Unlike labels, paths compare the
    /// same however the program is ordered.
    fn paths(&self, graph: &Graph) -> [Vec<String>; 2] {
        [&self.refused, &self.narrowed].map(|fields| {
            let mut all = Vec::new();
            for (path, labels) in fields {
                for label in labels {
                    all.push(format!("{path}.{}", paths::label_text(graph, *label)));
                }
            }
            all.sort_unstable();
            all
        })
    }
}

impl Evaluator {
    /// Whether a disjunct should replace an equal one: it has `...`, is a struct only by default,
    /// or restricts fewer optional fields.
    pub(super) fn supersedes(&mut self, new: Disjunct, old: Disjunct) -> bool {
        let (Disjunct::Node(new), Disjunct::Node(old)) = (new, old) else {
            return false;
        };
        let is_wider = |a, b| {
            [structs::is_struct_by_default, closedness::has_ellipsis]
                .iter()
                .any(|holds| holds(&self.graph, a) && !holds(&self.graph, b))
        };
        if is_wider(new, old) {
            return true;
        }
        if is_wider(old, new) {
            return false;
        }

        // The disjunct with fewer restrictions wins. The paths only break ties.
        let old = self.restrictions(old);
        if old == Restrictions::default() {
            return false;
        }
        let new = self.restrictions(new);
        let by_name = || new.paths(&self.graph).cmp(&old.paths(&self.graph));
        new != old && new.counts().cmp(&old.counts()).then_with(by_name).is_lt()
    }

    /// Collects the unset optional fields at and below a value that closedness refuses or a pattern
    /// narrows.
    fn restrictions(&mut self, value: Node) -> Restrictions {
        let mut found = Restrictions::default();
        let mut open = vec![value];
        while let Some(node) = open.pop() {
            let node = self.graph.deref(node);
            let state = self.graph.state(node);
            if let Some(state) = state.filter(|state| !state.disjuncts.is_empty()) {
                open.extend(state.disjuncts.iter().filter_map(|(value, _)| match value {
                    Disjunct::Node(fork) => Some(*fork),
                    Disjunct::Scalar(_) | Disjunct::Kinds(_) => None,
                }));
                continue;
            }

            open.extend(&self.graph.node(node).arcs);
            if state.is_none_or(|state| state.requirements.is_empty() && state.patterns.is_empty())
            {
                continue;
            }

            let has_patterns = state.is_some_and(|state| !state.patterns.is_empty());
            let mut labels = equality::optional_labels(&self.graph, node);
            let mut refused = closedness::undeclared_constraints(&self.graph, node, &labels);
            // A pattern, `...` or a computed label may allow what no literal declares.
            let may_allow = has_patterns || closedness::has_ellipsis(&self.graph, node);
            refused.retain(|label| {
                let is_in_doubt = may_allow || self.graph.find_arc(node, *label).is_some();
                !(is_in_doubt && self.allows(node, *label))
            });
            labels.retain(|label| {
                has_patterns
                    && refused.binary_search(label).is_err()
                    && self.has_pattern_for(node, *label)
            });

            for (fields, labels) in [(&mut found.refused, refused), (&mut found.narrowed, labels)] {
                if !labels.is_empty() {
                    fields.push((paths::path(&self.graph, node), labels));
                }
            }
        }
        found
    }
}
