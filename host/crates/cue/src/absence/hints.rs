//! Finds what an author may have meant to declare: a field with a similar name, or one in a file
//! that is left out.

use pravo_diag::nearest;

use super::wording::Secrecy;
use super::{AbsenceSearch, ExcludedField, FindingKind};
use crate::graph::{Flags, NO_NODE, Run, paths};
use crate::intern::Label;
use crate::program::{Code, Expr, Presence};
use crate::{Node, Set};

/// How many of the structs around a field may have the misspelt name.
const ENCLOSING_LEVELS: usize = 6;

/// A shorter name resembles too many other names, so it is not taken for a typo of a stray field.
const SHORTEST_TELLING_NAME: usize = 3;

/// How many conjuncts of a field are compared with those of its sibling.
const CONJUNCTS_COMPARED: usize = 6;

/// How many nodes below a field are searched for a resource.
const NODES_SEARCHED: usize = 200;

/// How many paths may lead to one field, through the definitions that it is an instance of.
const MOST_PATHS: usize = 16;

/// Which fields with a similar name are worth a mention. Numbered siblings, such as `web1` and
/// `web2`, are similar on purpose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SimilarFields {
    /// Fields whose names appear in the path of a new resource.
    New,
    /// New fields and stray fields. A field is stray if it holds no resource and no code refers to
    /// it.
    NewOrStray,
}

/// The labels that any reference or selector in the program names.
pub(super) fn referenced_labels(code: &Code) -> Set<Label> {
    let label = |expr: &Expr| match expr {
        Expr::Field { label, .. } | Expr::Select { label, .. } => Some(*label),
        _ => None,
    };
    code.expressions.iter().filter_map(label).collect()
}

impl AbsenceSearch<'_> {
    /// Takes `count` comparisons from the budget for hints. Returns false, and takes nothing, if
    /// fewer are left.
    pub(super) fn spend_comparisons(&mut self, count: usize) -> bool {
        if count > self.comparisons_left {
            return false;
        }
        self.comparisons_left -= count;
        true
    }

    /// Points to a new field with a name like the missing one, unless the reason has such a hint.
    pub(super) fn point_to_new_name(&mut self, parent: Node, missing: Label) -> Run<()> {
        let mut findings = self.draft.findings.iter();
        if findings.any(|finding| finding.kind == FindingKind::Similar) {
            return Ok(());
        }
        self.with_substeps(|search| {
            search.point_to_similar_sibling(parent, missing, SimilarFields::New);
            Ok(())
        })
    }

    /// Points to a field whose name resembles the `missing` name or, failing that, the name of an
    /// enclosing struct.
    pub(super) fn point_to_similar(
        &mut self,
        parent: Node,
        missing: Label,
        which: SimilarFields,
    ) -> Run<()> {
        if self.point_to_similar_sibling(parent, missing, which) {
            return Ok(());
        }
        self.point_to_similar_ancestors(parent)
    }

    /// Points to a sibling with a similar name, of `field` or of the nearest enclosing struct that
    /// has such a sibling.
    pub(super) fn point_to_similar_ancestors(&mut self, field: Node) -> Run<()> {
        let which = SimilarFields::NewOrStray;
        let graph = &self.eval.graph;
        let enclosing: Vec<Node> = graph.ancestors(field).take(ENCLOSING_LEVELS).collect();
        for node in enclosing {
            let parent = self.eval.graph.node(node).parent;
            let label = self.eval.graph.node(node).label;
            if parent != NO_NODE && self.point_to_similar_sibling(parent, label, which) {
                break;
            }
        }
        Ok(())
    }

    /// Adds a hint about the first field of `parent` whose name resembles `meant` and that `which`
    /// selects. Returns whether there is such a field.
    fn point_to_similar_sibling(
        &mut self,
        parent: Node,
        meant: Label,
        which: SimilarFields,
    ) -> bool {
        let is_hopeless = which == SimilarFields::New && self.context.new_names.is_empty();
        let count = self.eval.graph.node(parent).arcs.len();
        if is_hopeless || meant.is_index() || meant == Label::NONE || !self.spend_comparisons(count)
        {
            return false;
        }

        let name = paths::label_name(&self.eval.graph, meant);
        let siblings = self.eval.graph.node(parent).arcs.to_vec();
        for sibling in siblings {
            let data = self.eval.graph.node(sibling);
            if data.label == meant || data.label.is_index() || data.presence != Presence::Member {
                continue;
            }
            let other = paths::label_name(&self.eval.graph, data.label);
            if !are_similar(&name, &other) || self.secrecy_of_label(sibling) != Secrecy::Public {
                continue;
            }

            let is_stray = which != SimilarFields::New
                && name.chars().count() >= SHORTEST_TELLING_NAME
                && !differ_only_in_digits(&name, &other)
                && self.is_stray(sibling, meant);
            if is_stray || self.is_new_name(&other) {
                self.add_similar("name", &other, sibling);
                return true;
            }
        }
        false
    }

    /// Whether a field looks like a typo: nothing refers to it, it holds no resource, and it shares
    /// no code with its sibling `meant`.
    fn is_stray(&self, field: Node, meant: Label) -> bool {
        let graph = &self.eval.graph;
        let data = graph.node(field);
        let original = graph.find_arc(data.parent, meant);
        let shares_code = original.is_some_and(|original| {
            let own = &graph.node(original).conjuncts;
            let mut others = data.conjuncts.iter().take(CONJUNCTS_COMPARED);
            others.any(|other| own.iter().any(|own| own.expr == other.expr))
        });
        !shares_code && !self.referenced.contains(&data.label) && !self.holds_resource(field)
    }

    /// Whether there is a hosted node at or below a field. Only the first few nodes are searched.
    fn holds_resource(&self, field: Node) -> bool {
        let graph = &self.eval.graph;
        let mut open = vec![field];
        for _ in 0..NODES_SEARCHED {
            let Some(node) = open.pop() else { break };
            let node = graph.deref(node);
            let node = graph.default_node(node).unwrap_or(node);
            if graph.has(node, Flags::HOSTED) {
                return true;
            }
            open.extend(graph.node(node).arcs.iter().take(NODES_SEARCHED));
        }
        false
    }

    /// Whether a name is in the path of a new resource, alone or as a word of a computed name.
    fn is_new_name(&mut self, name: &str) -> bool {
        let new_names = self.context.new_names;
        self.spend_comparisons(new_names.len())
            && new_names
                .iter()
                .any(|new_name| contains_word(new_name, name))
    }

    /// Points to a member of a loop's source, or a field of one, that has a similar and new value.
    pub(super) fn point_to_similar_value(&mut self, source: Node, missing: &str) -> Run<()> {
        let count = self.member_count(source);
        if self.context.new_names.is_empty() || !self.spend_comparisons(count) {
            return Ok(());
        }

        for member in self.eval.graph.data_arcs(source) {
            let fields = self.eval.graph.data_arcs(self.eval.graph.deref(member));
            for node in std::iter::once(member).chain(fields) {
                let scalar = self.eval.graph.node(self.eval.graph.deref(node)).scalar;
                let Some(value) = scalar.map(|scalar| self.text_in_name(scalar)) else {
                    continue;
                };
                if are_similar(missing, &value)
                    && self.secrecy_of_label(node) == Secrecy::Public
                    && self.is_new_name(&value)
                {
                    self.add_similar("value", &value, node);
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Adds the hint that a similar name or value is at `field`, unless the same hint is already
    /// there. `what` is the word "name" or "value".
    fn add_similar(&mut self, what: &str, text: &str, field: Node) {
        let places = self.places_of_field(field);
        let text = format!(
            "there is a similar {what}, {}{}",
            self.displayed_name(text),
            self.in_parentheses(&places)
        );
        if self.draft.findings.iter().all(|known| known.text != text) {
            self.add_finding(FindingKind::Similar, text, &places);
        }
    }

    /// Names an excluded file that has a field at the path `below` in `node` or, failing that, at a
    /// prefix of that path. Returns whether there is such a file. `verb` says what the file would
    /// do to the field, such as "declared".
    ///
    /// A match counts only if at least one of the labels from `below` is written out in the file,
    /// since computed labels would match any path. An empty `below` asks about `node` itself.
    pub(super) fn explain_exclusion(&mut self, node: Node, below: &[Label], verb: &str) -> bool {
        let shortest = below.len().min(1);
        for length in (shortest..=below.len()).rev() {
            let is_wanted = |field: &ExcludedField| {
                length == 0 || field.path.iter().rev().take(length).any(Option::is_some)
            };
            let labels = below.get(..length).unwrap_or_default();
            if let Some(field) = self.excluded_field(node, labels, &is_wanted) {
                self.add_exclusion(&field, verb);
                return true;
            }
        }
        false
    }

    /// Names a file that is left out and has a computed label, which could give any name.
    pub(super) fn explain_exclusion_of_computed_name(&mut self, node: Node, label: Label) -> bool {
        let field = self.excluded_field(node, &[label], &|field| !field.is_pattern);
        if let Some(field) = &field {
            self.add_exclusion(field, "declared");
        }
        field.is_some()
    }

    /// Finds a field of an excluded file that could be at the path `below` in `node`, and that
    /// `is_wanted` accepts.
    fn excluded_field(
        &mut self,
        node: Node,
        below: &[Label],
        is_wanted: &dyn Fn(&ExcludedField) -> bool,
    ) -> Option<ExcludedField> {
        let excluded = self.context.excluded;
        if excluded.is_empty() || !self.spend_comparisons(excluded.len() / 16) {
            return None;
        }

        let paths = self.paths_to(node, below);
        excluded
            .iter()
            .find(|field| is_wanted(field) && paths.iter().any(|path| could_be_at(field, path)))
            .cloned()
    }

    /// The paths at which a file could declare the field at `below` in `node`: the field's own
    /// path, and its path inside each value that an enclosing struct refers to.
    fn paths_to(&self, node: Node, below: &[Label]) -> Vec<Vec<String>> {
        let graph = &self.eval.graph;
        let mut found = Vec::new();
        for above in graph.ancestors(node).take(ENCLOSING_LEVELS) {
            let rest = [graph.labels_below(above, node).as_slice(), below].concat();
            let own = (above == node).then_some(node);
            for start in own.into_iter().chain(self.referenced_by(above)) {
                let mut labels: Vec<Label> = graph
                    .ancestors(start)
                    .map(|at| graph.node(at).label)
                    .collect();
                labels.retain(|label| *label != Label::NONE);
                labels.reverse();
                labels.extend(&rest);
                let names = labels.iter().map(|label| paths::label_name(graph, *label));
                found.push(names.collect());
            }
        }
        found.truncate(MOST_PATHS);
        found
    }

    fn add_exclusion(&mut self, field: &ExcludedField, verb: &str) {
        let attribute = self.quote_span(field.attribute);
        let text = format!(
            "{} at {} leaves out the file in which it is {verb} ({})",
            attribute.as_deref().unwrap_or("the attribute"),
            self.place(field.attribute),
            self.place(field.span),
        );
        self.add_finding(
            FindingKind::ExcludedFile,
            text,
            &[field.attribute, field.span],
        );
    }
}

/// Whether `word` occurs in `text` without a letter or a digit on either side.
fn contains_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| {
        let before = text.get(..at).unwrap_or_default();
        let after = text.get(at + word.len()..).unwrap_or_default();
        !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
    })
}

/// Whether an excluded field could have this `path`. A computed name or a pattern matches any name.
fn could_be_at(field: &ExcludedField, path: &[String]) -> bool {
    let mut names = field.path.iter().zip(path);
    field.path.len() == path.len()
        && names.all(|(own, name)| own.as_ref().is_none_or(|own| own == name))
}

fn are_similar(meant: &str, other: &str) -> bool {
    nearest(meant, [other]).is_some()
}

fn differ_only_in_digits(meant: &str, other: &str) -> bool {
    meant.replace(char::is_numeric, "") == other.replace(char::is_numeric, "")
}
