//! Compares the fields that the analysis finds with those that the evaluator produces, on the CUE
//! project's tests.
//!
//! The analysis has no values. It may therefore lack the fields that come from a call or have a
//! computed label, and it may have too many wherever a value decides what applies.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::sync::Arc;

use flate2::read::GzDecoder;
use pravo_cue::export::tree::{Class, Content, Tree as Evaluated};
use pravo_cue::program::{LoadedPackage, Loader, build};
use pravo_cue::session::{Limits, Session, Want};
use pravo_cue::syntax::{Options, parse_file};
use pravo_diag::{Diagnostic, SourceMap};

use super::{MAIN, Surroundings};
use crate::analysis::Snapshot;
use crate::analysis::graph::{Graph, Part, Vertex};
use crate::analysis::packages::PackageArena;
use crate::analysis::tree::{Key, Kind, Label};

const DATA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/conformance");

#[test]
fn the_analysis_finds_the_fields_that_the_evaluator_produces() {
    let (mut matches, mut differences) = (0, BTreeSet::new());
    for (name, text) in sources() {
        let Some(value) = evaluate(&text) else {
            continue;
        };
        let snapshot = Snapshot::new([(MAIN.into(), text.into())]);
        let packages = PackageArena::new();
        let mut comparison = Comparison {
            graph: Graph::new(&snapshot, &Surroundings, &packages),
            allows_extra_fields: has_choices(&snapshot),
            matches: 0,
            differences: Vec::new(),
        };
        comparison.compare(comparison.graph.root, &value, "");
        matches += comparison.matches;
        differences.extend(
            comparison
                .differences
                .iter()
                .map(|difference| format!("{name} {difference}")),
        );
    }
    let known: BTreeSet<String> = include_str!("conformance.txt")
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .map(str::to_owned)
        .collect();
    assert!(
        differences == known,
        "new differences: {:#?}\nto remove from conformance.txt: {:#?}",
        differences.difference(&known).collect::<Vec<_>>(),
        known.difference(&differences).collect::<Vec<_>>()
    );
    assert!(matches > 1_000, "only {matches} fields were compared");
}

/// The CUE files in the test cases, by name. Each is used as a package of its own.
fn sources() -> BTreeMap<String, String> {
    let mut sources = BTreeMap::new();
    for suite in ["cue", "cue-more"] {
        let file = File::open(format!("{DATA}/{suite}.tar.gz")).unwrap();
        for entry in tar::Archive::new(GzDecoder::new(file)).entries().unwrap() {
            let entry = entry.unwrap();
            let path = entry.path().unwrap().display().to_string();
            let Some(case) = path
                .strip_suffix(".txtar")
                .filter(|case| !case.contains("/benchmarks/"))
            else {
                continue;
            };
            let sections = format!("\n{}", std::io::read_to_string(entry).unwrap());
            for section in sections.split("\n-- ").skip(1) {
                if let Some((name, text)) = section.split_once(" --\n")
                    && name.ends_with(".cue")
                {
                    sources.insert(format!("{case}/{name}"), format!("{text}\n"));
                }
            }
        }
    }
    sources
}

struct StandardPackages;

impl Loader for StandardPackages {
    fn package(&mut self, path: &str, _: &mut SourceMap) -> Result<LoadedPackage, Box<Diagnostic>> {
        pravo_cue::packages::package(path)
            .map(LoadedPackage::Standard)
            .ok_or_else(|| Box::new(Diagnostic::error("cue.import", "not a standard package")))
    }
}

/// `None` if the file does not compile by itself, or is too expensive for a quick test.
fn evaluate(text: &str) -> Option<Evaluated> {
    let mut sources = SourceMap::new();
    let id = sources.add(MAIN, text);
    let parsed = parse_file(&sources, id, &Options::default());
    let program = build("", &[parsed.file], &mut StandardPackages, &mut sources);
    if !parsed.diagnostics.is_empty() || !program.diagnostics.is_empty() {
        return None;
    }
    let limits = Limits {
        steps: 200_000,
        ..Limits::default()
    };
    let mut session = Session::new(Arc::new(program), limits);
    let root = session.root();
    session.want(root, Want::Final);
    session.run().ok()?;
    pravo_cue::export::tree_of(&mut session, root, &sources).ok()
}

/// Whether a value decides anywhere in the source which declarations apply.
fn has_choices(snapshot: &Snapshot) -> bool {
    snapshot
        .trees()
        .flat_map(|tree| &tree.nodes)
        .any(|node| match &node.kind {
            Kind::Any(_) | Kind::Comprehension(_) | Kind::Element { index: None, .. } => true,
            Kind::Field(field) => !matches!(field.label, Label::Named(_)),
            _ => false,
        })
}

/// Whether only an evaluation can tell which fields a part adds.
fn has_computed_fields(part: &Part<'_>) -> bool {
    match part {
        Part::Leaf(node) => matches!(node.kind(), Kind::Other),
        Part::Struct(node, _) if let Kind::Struct(literal) = node.kind() => literal
            .declarations
            .iter()
            .filter_map(|id| node.at(*id).field())
            .any(|field| matches!(field.label, Label::Computed(..))),
        _ => false,
    }
}

struct Comparison<'a> {
    graph: Graph<'a>,
    allows_extra_fields: bool,
    /// The number of fields that both have.
    matches: usize,
    differences: Vec<String>,
}

impl Comparison<'_> {
    fn compare(&mut self, vertex: Vertex, value: &Evaluated, path: &str) {
        if self.graph.parts(vertex).iter().any(has_computed_fields) {
            return;
        }
        let mut unmatched = BTreeSet::from_iter(self.graph.keys(vertex));
        for field in &value.fields {
            let key = Key {
                name: (*field.name).into(),
                is_regular: field.class == Class::Regular,
            };
            let path = format!("{path}.{}", key.written());
            if unmatched.remove(&key) {
                self.matches += 1;
                let child = self.graph.child(vertex, key);
                self.compare(child, &field.value, &path);
            } else {
                self.differences.push(format!("lacks {path}"));
            }
        }
        match &value.content {
            // The analysis adds pravo's meta fields to the root.
            Content::Struct if !self.allows_extra_fields && vertex != self.graph.root => {
                self.differences.extend(
                    unmatched
                        .iter()
                        .map(|key| format!("adds {path}.{}", key.written())),
                );
            }
            Content::List { elements, .. } => {
                for (index, value) in elements.iter().enumerate() {
                    let element = self.graph.element(vertex, index);
                    self.compare(element, value, &format!("{path}[{index}]"));
                }
            }
            Content::Disjunction { branches, .. } => {
                for branch in branches {
                    self.compare(vertex, branch, path);
                }
            }
            _ => {}
        }
    }
}
