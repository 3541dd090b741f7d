//! Finds where a result fails its expectation.
//!
//! Unification alone would accept too much: it adds the fields that the result lacks, and fills in
//! what is unknown. CUE's own messages are not used for conflicts either, because they quote values
//! that may be sensitive.

use std::collections::BTreeSet;

use pravo_cue::program::Presence;
use pravo_cue::session::{Choice, FieldClass, Shape, Want};
use pravo_cue::{Kinds, Node, Value as CueValue};
use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_model::{Entries, Path, PathStep, Segment, Value};
use pravo_secrets::SENSITIVE;

use super::StepResult;
use crate::evaluator::RootEvaluator;
use crate::names::suggestion;
use crate::nodes;
use crate::package::value::write_value;
use crate::tree::{Data, Tree};

/// The bytes of `#Unknown`. No actual value is a byte sequence.
const UNKNOWN: &str = "(known after apply)";
const MISSING: &str = "(does not exist)";
/// Longer values are shortened.
const LONGEST: usize = 2_000;

/// A difference between an expectation and a result. It contains no sensitive value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mismatch {
    /// The path below `expect`.
    pub path: Path,
    /// What was expected, as CUE.
    pub expected: String,
    /// What was found, as CUE.
    pub actual: String,
    /// An explanation, which may be empty.
    pub help: String,
    /// The position of the expectation.
    pub span: Option<Span>,
}

/// One place in the result.
#[derive(Clone, Copy)]
struct ResultPlace<'a> {
    path: &'a Path,
    actual: &'a Value,
    /// The node in `text::EXPECTED`. There is none below a disjunction that only the values decide.
    expected: Option<Node>,
    unified: Node,
}

pub(super) struct Matcher<'a> {
    evaluator: &'a mut RootEvaluator,
    /// The sources without the generated comparison.
    sources: &'a SourceMap,
    result: &'a StepResult,
    mismatches: Vec<Mismatch>,
    /// Optional fields that cannot exist where they are expected. Each is a mismatch unless a
    /// pattern also applies it to a field that exists.
    impossible: Vec<Mismatch>,
    /// The positions of the expectations that have met a value.
    applied: BTreeSet<(u32, u32)>,
}

type Evaluated<T = ()> = Result<T, Vec<Diagnostic>>;

impl<'a> Matcher<'a> {
    pub(super) fn new(
        evaluator: &'a mut RootEvaluator,
        sources: &'a SourceMap,
        result: &'a StepResult,
    ) -> Self {
        Self {
            evaluator,
            sources,
            result,
            mismatches: Vec::new(),
            impossible: Vec::new(),
            applied: BTreeSet::new(),
        }
    }

    /// Compares the value `found` with the expectation, given as the nodes of `text::EXPECTED` and
    /// `text::UNIFIED`, and returns all mismatches.
    pub(super) fn compare(
        mut self,
        found: &Value,
        expected: Node,
        unified: Node,
    ) -> Evaluated<Vec<Mismatch>> {
        self.check(ResultPlace {
            path: &Path::root(),
            actual: found,
            expected: Some(expected),
            unified,
        })?;
        self.impossible.retain(|mismatch| {
            mismatch
                .span
                .is_none_or(|span| !self.applied.contains(&(span.file.0, span.start)))
        });
        self.mismatches.append(&mut self.impossible);
        Ok(self.mismatches)
    }

    /// Checks the value at a place. The mismatches within a sensitive value are replaced with a
    /// single one that reveals nothing.
    fn check(&mut self, place: ResultPlace<'_>) -> Evaluated {
        let before = self.mismatches.len();
        let spans = self.spans(place.unified);
        self.applied
            .extend(spans.iter().map(|span| (span.file.0, span.start)));
        self.check_value(place)?;
        // Even the names of the fields in a sensitive value are secret.
        if self.mismatches.len() > before
            && self
                .result
                .found
                .sensitive
                .iter()
                .any(|mark| is_within(place.path, mark))
        {
            let span = self
                .mismatches
                .drain(before..)
                .find_map(|mismatch| mismatch.span);
            let expected = SENSITIVE.to_owned();
            let actual = if place.actual.is_unknown() {
                UNKNOWN
            } else {
                SENSITIVE
            }
            .to_owned();
            self.mismatches.push(Mismatch {
                path: place.path.clone(),
                expected,
                actual,
                help: String::new(),
                span,
            });
        }
        Ok(())
    }

    /// Checks the value at a place according to its shape, and adds a mismatch if it fails the
    /// expectation.
    fn check_value(&mut self, place: ResultPlace<'_>) -> Evaluated {
        let session = &self.evaluator.session;
        // A field that only the result has can fail for no other reason.
        if nodes::is_final_error(session, place.unified) && self.spans(place.unified).is_empty() {
            let help = "the expected struct is closed; if it comes from a definition, add ... to \
                        allow other fields";
            self.mismatch(place, MISSING.to_owned(), help);
            return Ok(());
        }
        if place.actual.is_unknown() {
            self.check_unknown(place);
            return Ok(());
        }
        if !session.open_comprehensions(place.unified).is_empty() {
            self.differs(
                place,
                "it depends on an unknown value; use a step that applies",
            );
            return Ok(());
        }

        let default = place
            .expected
            .and_then(|node| session.default_choice(node).map(|_| self.concrete(node)));
        if default.is_some_and(|default| default.as_ref() != Some(place.actual)) {
            self.differs(
                place,
                "a disjunction with a default matches only the default",
            );
            return Ok(());
        }

        match (session.shape(place.unified), place.actual) {
            (Shape::Struct { open_ended: false }, Value::Map(entries)) => {
                self.check_fields(place, entries)?
            }
            (Shape::List { .. }, Value::List(elements)) => self.check_elements(place, elements)?,
            (Shape::Disjunction(choices), Value::Map(_) | Value::List(_)) => {
                self.check_choices(place, &choices)?
            }
            (Shape::Scalar(_), _) if !session.is_provisional(place.unified) => {}
            _ => self.differs(place, ""),
        }
        Ok(())
    }

    /// Checks an unknown value. It matches `_` and, unless it is undecided, `#Unknown`.
    fn check_unknown(&mut self, place: ResultPlace<'_>) {
        let session = &self.evaluator.session;
        let is_top = matches!(
            session.shape(place.unified),
            Shape::Constraint {
                kinds: Kinds::TOP,
                ..
            }
        ) && !session.is_constrained(place.unified);
        // A reference to another unknown value is `_` too.
        if is_top
            && self
                .spans(place.unified)
                .iter()
                .all(|span| self.text(*span) == Some("_"))
        {
            return;
        }
        match self
            .result
            .undecided
            .iter()
            .find(|(path, _)| path == place.path)
        {
            Some((_, reason)) => self.differs(place, reason),
            None if self.is_unknown(place.unified) => {}
            None => self.differs(place, "expect test.#Unknown, or use a step that applies"),
        }
    }

    /// Whether a node is `#Unknown`.
    fn is_unknown(&self, node: Node) -> bool {
        matches!(self.evaluator.session.shape(node), Shape::Scalar(CueValue::Bytes(bytes)) if *bytes == *UNKNOWN.as_bytes())
    }

    /// Checks each expected field against the actual `entries`. Missing fields, hidden fields, and
    /// optional fields or patterns that check nothing are mismatches too.
    fn check_fields(&mut self, place: ResultPlace<'_>, entries: &Entries) -> Evaluated {
        for arc in self.evaluator.session.arcs(place.unified) {
            if arc.class != FieldClass::Regular
                || !matches!(arc.presence, Presence::Member | Presence::Required)
            {
                continue;
            }
            let name = self.evaluator.session.label_name(arc.label);
            let path = place.path.then(PathStep::Attribute(name.as_str().into()));
            let expected = place
                .expected
                .and_then(|node| nodes::field(&self.evaluator.session, node, &name));
            let actual = entries.get(name.as_str());
            let below = ResultPlace {
                path: &path,
                actual: actual.unwrap_or(&Value::Null),
                expected,
                unified: arc.node,
            };
            if actual.is_some() {
                self.check(below)?;
            } else {
                let help = suggestion(&name, entries.keys().map(|name| name.as_str()));
                self.mismatches.push(Mismatch {
                    expected: self.expected(below),
                    actual: MISSING.to_owned(),
                    help,
                    span: self.span(below),
                    path,
                });
            }
        }

        for hidden in self.evaluator.session.hidden_fields(place.unified) {
            let name = self
                .evaluator
                .session
                .label_name(self.evaluator.session.label(hidden));
            let help = "hidden fields are not compared; use resources for a hidden resource, and \
                        let for a helper"
                .to_owned();
            let path = place.path.then(PathStep::Attribute(name.into()));
            let span = self.spans(hidden).first().copied();
            self.mismatches.push(Mismatch {
                path,
                expected: "a hidden field".to_owned(),
                actual: MISSING.to_owned(),
                help,
                span,
            });
        }

        self.check_optional(place, entries)?;
        self.check_patterns(place, entries)
    }

    /// Notes the optional fields of the expectation that cannot exist, since a misspelt optional
    /// field would always pass.
    ///
    /// A field cannot exist if the resource here has no such attribute, or if it names an address
    /// without the index that its instances have. It goes to `impossible` rather than `mismatches`,
    /// because the same code may apply to another place where the field does exist.
    fn check_optional(&mut self, place: ResultPlace<'_>, entries: &Entries) -> Evaluated {
        let result = self.result;
        let is_by_address = matches!(place.path.steps(), [PathStep::Attribute(name)] if matches!(name.as_str(), "actions" | "resources"));
        let optional = self
            .evaluator
            .session
            .constraints(place.unified)
            .map_err(|limit| vec![Diagnostic::error("cue.limit", limit.to_string())])?;

        for arc in optional
            .into_iter()
            .filter(|arc| arc.class == FieldClass::Regular && place.expected.is_some())
        {
            let name = self.evaluator.session.label_name(arc.label);
            let is_instance = |address: &&pravo_model::Name| {
                address
                    .as_str()
                    .strip_prefix(name.as_str())
                    .is_some_and(|rest| rest.starts_with('['))
            };
            let help = match result
                .attributes
                .iter()
                .find(|(path, _)| path == place.path)
            {
                _ if name.starts_with('$') || entries.get(name.as_str()).is_some() => None,
                Some((_, names)) if names.iter().all(|other| other.as_str() != name) => {
                    let near = Some(suggestion(&name, names.iter().map(|name| name.as_str())))
                        .filter(|help| !help.is_empty());
                    Some(near.unwrap_or_else(|| "the resource has no such attribute".to_owned()))
                }
                _ if is_by_address => entries
                    .keys()
                    .find(is_instance)
                    .map(|address| format!("did you mean {:?}?", address.as_str())),
                _ => None,
            };
            let Some(help) = help else { continue };
            let path = place.path.then(PathStep::Attribute(name.as_str().into()));
            let span = self.spans(arc.node).first().copied();
            self.impossible.push(Mismatch {
                path,
                expected: "an optional field".to_owned(),
                actual: "(cannot exist)".to_owned(),
                help,
                span,
            });
        }
        Ok(())
    }

    /// Adds a mismatch for each pattern that matches no field. A pattern that applies to some field
    /// has left its position among that field's conjuncts.
    fn check_patterns(&mut self, place: ResultPlace<'_>, entries: &Entries) -> Evaluated {
        let patterns = self
            .evaluator
            .session
            .patterns(place.unified)
            .map_err(|limit| vec![Diagnostic::error("cue.limit", limit.to_string())])?;
        for (label, value) in patterns {
            self.evaluator.evaluate([label, value], Want::Value)?;
            let spans = self.spans(value);
            let fields = entries
                .keys()
                .filter_map(|name| nodes::field(&self.evaluator.session, place.unified, name));
            // `[string]: _` and `[=~"^x"]: _|_` check nothing of any field's value.
            let is_absence = spans
                .iter()
                .all(|span| matches!(self.text(*span), Some("_" | "_|_")));
            if !is_absence
                && !fields
                    .flat_map(|field| self.spans(field))
                    .any(|span| spans.contains(&span))
            {
                let expected = format!("a field that matches [{}]", self.source(label));
                let actual = MISSING.to_owned();
                let help = "a pattern that matches no field checks nothing".to_owned();
                self.mismatches.push(Mismatch {
                    path: place.path.clone(),
                    expected,
                    actual,
                    help,
                    span: spans.first().copied(),
                });
            }
        }
        Ok(())
    }

    /// Checks each element of a list. A constraint on the elements of an empty list is a mismatch,
    /// since it checks nothing.
    fn check_elements(&mut self, place: ResultPlace<'_>, elements: &[Value]) -> Evaluated {
        let constrains_elements = |text: &str| {
            text.strip_prefix('[')
                .and_then(|rest| rest.trim_start().strip_prefix("..."))
                .is_some_and(|rest| rest.trim() != "]")
        };
        if elements.is_empty()
            && self
                .spans(place.unified)
                .iter()
                .filter_map(|span| self.text(*span))
                .any(constrains_elements)
        {
            self.mismatch(
                place,
                self.source(place.unified),
                "a constraint on the elements of an empty list checks nothing",
            );
        }
        for (index, actual) in (0..).zip(elements) {
            let segment = Segment::Index(index);
            let expected = place
                .expected
                .and_then(|list| self.evaluator.child(list, &segment));
            let unified = self.evaluator.child(place.unified, &segment);
            match unified {
                Some(unified) => self.check(ResultPlace {
                    path: &place.path.then(PathStep::Index(index)),
                    actual,
                    expected,
                    unified,
                })?,
                None => self.differs(place, ""),
            }
        }
        Ok(())
    }

    /// Checks a value against the alternatives of a disjunction, of which one must match. Several
    /// alternatives remain if they differ in fields that the result lacks.
    fn check_choices(&mut self, place: ResultPlace<'_>, choices: &[(Choice, bool)]) -> Evaluated {
        let before = self.mismatches.len();
        for (choice, _) in choices {
            let Choice::Node(unified) = *choice else {
                continue;
            };
            match place.actual {
                Value::Map(entries) => self.check_fields(
                    ResultPlace {
                        expected: None,
                        unified,
                        ..place
                    },
                    entries,
                )?,
                actual => self.check_elements(
                    ResultPlace {
                        expected: None,
                        unified,
                        ..place
                    },
                    actual.as_list().unwrap_or_default(),
                )?,
            }
            if self.mismatches.len() == before {
                return Ok(());
            }
            self.mismatches.truncate(before);
        }
        self.differs(place, "");
        Ok(())
    }

    /// Adds a mismatch that shows the expected and the actual value. If the expectation itself has
    /// a mistake, its error replaces `help`.
    fn differs(&mut self, place: ResultPlace<'_>, help: &str) {
        let session = &self.evaluator.session;
        // A mistake in the expectation itself, such as a reference to a field that does not exist.
        let is_mistake = session.shape(place.unified) == Shape::Bottom
            && !nodes::is_final_error(session, place.unified);
        let help = match session.error(place.unified) {
            Some(error) if is_mistake && !self.may_quote_secret(place) => error
                .summary
                .rsplit_once(".expect.")
                .map_or(&*error.summary, |(_, rest)| rest)
                .replace("pravo_unified.", ""),
            _ => help.to_owned(),
        };
        self.mismatch(place, self.expected(place), &help);
    }

    fn mismatch(&mut self, place: ResultPlace<'_>, expected: String, help: &str) {
        let actual = show(place.actual, place.path, &self.result.found.sensitive);
        self.mismatches.push(Mismatch {
            path: place.path.clone(),
            expected,
            actual,
            help: help.to_owned(),
            span: self.span(place),
        });
    }

    /// Whether the value at a place has sensitive parts, or its expectation is derived from one.
    fn may_quote_secret(&self, place: ResultPlace<'_>) -> bool {
        let session = &self.evaluator.session;
        let mut is_marked = false;
        for node in place.expected.into_iter().chain([place.unified]) {
            Tree::answered(session, node).visit(&mut Path::root(), &mut |_, tree| {
                is_marked |= tree.marks(session).sensitive
            });
        }
        is_marked
            || self
                .result
                .found
                .sensitive
                .iter()
                .any(|mark| is_within(mark, place.path))
    }

    /// The expected value if it is concrete, and its source otherwise.
    fn expected(&self, place: ResultPlace<'_>) -> String {
        if self.may_quote_secret(place) {
            return SENSITIVE.to_owned();
        }
        if place.expected.is_some_and(|node| self.is_unknown(node)) {
            return UNKNOWN.to_owned();
        }
        place
            .expected
            .and_then(|node| self.concrete(node))
            .map_or_else(
                || self.source(place.unified),
                |value| show(&value, place.path, &[]),
            )
    }

    fn concrete(&self, node: Node) -> Option<Value> {
        let tree = Tree::answered(&self.evaluator.session, node);
        tree.find(|tree| {
            tree.is_unknown() || matches!(tree.data, Data::Invalid(_) | Data::Bytes(_))
        })
        .is_none()
        .then(|| tree.into_value())
    }

    /// The source text of a node's conjuncts, shortened and on one line.
    fn source(&self, node: Node) -> String {
        let texts: Vec<&str> = self
            .spans(node)
            .into_iter()
            .filter_map(|span| self.text(span))
            .collect();
        shorten(
            texts
                .join(" & ")
                .lines()
                .map(str::trim)
                .collect::<Vec<_>>()
                .join(" "),
        )
    }

    fn span(&self, place: ResultPlace<'_>) -> Option<Span> {
        nodes::ancestors(&self.evaluator.session, place.unified)
            .find_map(|node| self.spans(node).first().copied())
    }

    /// The positions of the conjuncts that the author has written.
    fn spans(&self, node: Node) -> Vec<Span> {
        let mut spans = self.evaluator.session.spans(node);
        spans.retain(|span| {
            self.sources.get(span.file).is_some() && self.evaluator.is_written(*span)
        });
        spans
    }

    fn text(&self, span: Span) -> Option<&str> {
        self.sources
            .get(span.file)?
            .text()
            .get(span.start as usize..span.end as usize)
    }
}

/// Whether `path` is at or below `above`. An element of a set has no position, so it stands for
/// every index.
fn is_within(path: &Path, above: &Path) -> bool {
    let is_same = |pair: (&PathStep, &PathStep)| match pair {
        (
            PathStep::Attribute(one) | PathStep::Key(one),
            PathStep::Attribute(other) | PathStep::Key(other),
        ) => one == other,
        (PathStep::Element(_), _) | (_, PathStep::Element(_)) => true,
        (one, other) => one == other,
    };
    above.steps().len() <= path.steps().len() && path.steps().iter().zip(above.steps()).all(is_same)
}

/// Formats the value at `path` as CUE, without its `sensitive` parts.
fn show(value: &Value, path: &Path, sensitive: &[Path]) -> String {
    let below = |step, member| show(member, &path.then(step), sensitive);
    let text = match value {
        Value::Unknown => UNKNOWN.to_owned(),
        _ if sensitive.iter().any(|mark| is_within(path, mark)) => SENSITIVE.to_owned(),
        Value::List(elements) => {
            let shown: Vec<_> = (0..)
                .zip(elements)
                .map(|(index, element)| below(PathStep::Index(index), element))
                .collect();
            format!("[{}]", shown.join(", "))
        }
        Value::Map(entries) => {
            let mut shown = Vec::new();
            for (name, entry) in entries.iter() {
                let entry = below(PathStep::Attribute(name.clone()), entry);
                shown.push(format!("{}: {}", Path::attribute(name.clone()), entry));
            }
            format!("{{{}}}", shown.join(", "))
        }
        scalar => {
            let mut text = String::new();
            write_value(&mut text, scalar, &mut Path::root(), &[]);
            text
        }
    };
    shorten(text)
}

fn shorten(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(LONGEST) {
        text.replace_range(end.., "…");
    }
    text
}
