//! A CUE session that knows the root package: nodes have addresses, and positions prefer the user's
//! files to generated ones.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_cue::session::{Limits, Outcome, Question, Session, Want};
use pravo_cue::syntax::ast::Expression;
use pravo_cue::{Label, LabelKind, Map, Node, QuestionId, Set, program};
use pravo_diag::{Diagnostic, FileId, SourceMap, Span, codes};
use pravo_model::specification::Kind;
use pravo_model::{Address, Segment};

use crate::convert::{number_out_of_range, path_from_cue};
use crate::kubernetes::BundlePositions;
use crate::load::Package;
use crate::names::qualified;
use crate::nodes::{self, HostKind};
use crate::package::BUNDLE;

/// The prefix of the import paths of generated packages.
const GENERATED: &str = "pravo.dev/";

/// The position of something that is in no file.
pub(crate) const NO_SPAN: Span = Span {
    file: FileId(u32::MAX),
    start: 0,
    end: 0,
};

pub(crate) struct RootEvaluator {
    pub(crate) session: Session,
    /// The import path of the root package.
    root_path: String,
    generated: Set<FileId>,
    /// The import paths of the files that are not in the root package.
    imported: Map<FileId, String>,
    /// The source of the package for bundles, if it is imported.
    bundles: Option<FileId>,
}

struct Packages(BTreeMap<String, Package>);

impl program::Loader for Packages {
    fn package(
        &mut self,
        path: &str,
        _: &mut SourceMap,
    ) -> Result<program::LoadedPackage, Box<Diagnostic>> {
        if let Some(package) = self.0.get(path) {
            let canonical = path
                .split_once(':')
                .map_or(path, |(path, _)| path)
                .to_owned();
            return Ok(program::LoadedPackage::Files {
                path: canonical,
                name: package.name.clone(),
                files: Arc::clone(&package.files),
            });
        }
        match crate::package::native(path) {
            Some(standard) => Ok(program::LoadedPackage::Standard(standard)),
            None => Err(Box::new(Diagnostic::error(
                codes::CUE_IMPORT,
                format!("there is no standard package {path:?}"),
            ))),
        }
    }

    fn extensions(&self) -> &'static [&'static pravo_cue::builtin::Package] {
        crate::package::NATIVE
    }
}

impl RootEvaluator {
    /// Compiles a root, and optionally an expression in its scope. Nothing is evaluated yet.
    pub(crate) fn new(
        root: &Package,
        expression: Option<Expression>,
        imported: Vec<Package>,
        sources: &mut SourceMap,
        limits: &Limits,
    ) -> Result<Self, Vec<Diagnostic>> {
        Self::ignoring_mistakes_in(&[], root, expression, imported, sources, limits)
    }

    /// Like [`RootEvaluator::new`], but a mistake in the `ignored` code only fails the values that
    /// read it.
    pub(crate) fn ignoring_mistakes_in(
        ignored: &[Span],
        root: &Package,
        expression: Option<Expression>,
        imported: Vec<Package>,
        sources: &mut SourceMap,
        limits: &Limits,
    ) -> Result<Self, Vec<Diagnostic>> {
        let generated = imported
            .iter()
            .filter(|package| package.import_path.starts_with(GENERATED));
        let generated = generated
            .flat_map(|package| package.files.iter())
            .map(|file| file.span.file)
            .collect();
        let bundles = imported
            .iter()
            .find(|package| package.import_path == BUNDLE)
            .and_then(|package| Some(package.files.first()?.span.file));
        let paths = imported
            .iter()
            .flat_map(|package| {
                package.files.iter().map(|file| {
                    (
                        file.span.file,
                        crate::imports::without_qualifier(&package.import_path).to_owned(),
                    )
                })
            })
            .collect();

        let mut packages = Packages(
            imported
                .into_iter()
                .map(|package| (package.import_path.clone(), package))
                .collect(),
        );
        let expressions = expression.as_slice();
        let main = program::Main {
            path: &root.import_path,
            files: &root.files,
            expressions,
            ..program::Main::default()
        };
        let program = program::build_main(&main, &mut packages, sources);
        let is_ignored = |error: &Diagnostic| {
            let at = error.labels.first().map(|label| label.span);
            let contains = |code: &Span, at: Span| code.file == at.file && code.to(at) == *code;
            at.is_some_and(|at| ignored.iter().any(|code| contains(code, at)))
        };
        let mut errors = program.diagnostics.iter().filter(|one| one.is_error());
        if !errors.all(is_ignored) {
            return Err(program.diagnostics);
        }

        let mut session = Session::new(Arc::new(program), *limits);
        // Any struct can be a group, whether or not its definition provides for that.
        session.exempt_field("$from");
        session.exempt_field(crate::meta::DEPENDS_ON);
        Ok(Self {
            session,
            root_path: root.import_path.clone(),
            generated,
            imported: paths,
            bundles,
        })
    }

    /// Evaluates the given nodes and all previously requested ones as far as the answers allow.
    /// Fails only if a limit is exceeded, or if a value changes that was final.
    pub(crate) fn evaluate(
        &mut self,
        nodes: impl IntoIterator<Item = Node>,
        want: Want,
    ) -> Result<(), Vec<Diagnostic>> {
        for node in nodes {
            self.session.want(node, want);
        }
        self.run()
    }

    /// [`RootEvaluator::evaluate`] without further nodes.
    pub(crate) fn run(&mut self) -> Result<(), Vec<Diagnostic>> {
        self.session.run().map(drop).map_err(|limit| {
            vec![
                Diagnostic::error("cue.limit", limit.to_string())
                    .with_path(limit.path.clone())
                    .with_help(limit.help())
                    .at_known(limit.span),
            ]
        })?;
        // The first is the cause of the others.
        match self.session.take_changed().first() {
            Some((node, at)) => Err(vec![self.changed_after_use(*node, *at)]),
            None => Ok(()),
        }
    }

    /// See [`Session::check`].
    pub(crate) fn check(&mut self) -> Result<(), Vec<Diagnostic>> {
        self.session.check().map_err(|error| vec![error])
    }

    /// The error for a value that code at `at` has changed after the value was used.
    pub(crate) fn changed_after_use(&self, node: Node, at: Span) -> Diagnostic {
        let path = self.session.path(node);
        let mut error = Diagnostic::error(
            "specification.changed",
            format!("{path} changed after it was used"),
        );
        if at != NO_SPAN && self.is_written(at) {
            error = error.at(at, "this changes it");
        }
        error
            .at_known(self.span(node))
            .with_detail("Its value was needed before the loop, condition or label that changes it could be evaluated.")
            .with_help("set it outside that code, or put the fields that the code declares into a group of their own")
            .with_path(path)
    }

    /// The last segment of a node's address. Definitions and `let`s have none.
    pub(crate) fn segment(&self, node: Node) -> Option<Segment> {
        self.segment_of(self.session.label(node))
    }

    pub(crate) fn segment_of(&self, label: Label) -> Option<Segment> {
        match label.kind() {
            LabelKind::Regular => Some(Segment::Field(self.session.label_name(label))),
            LabelKind::Index => Some(Segment::Index(u64::from(label.id()))),
            LabelKind::Hidden => {
                let foreign = Some(self.session.label_package(label))
                    .filter(|package| *package != self.root_path);
                Some(Segment::Hidden(self.session.label_name(label), foreign))
            }
            LabelKind::Definition | LabelKind::HiddenDefinition | LabelKind::Anonymous => None,
        }
    }

    /// The address of a node. The root has none, and nor has anything in a definition or a `let`.
    pub(crate) fn address(&self, node: Node) -> Option<Address> {
        let path: Vec<Node> = nodes::ancestors(&self.session, node).collect();
        let segments: Option<Vec<Segment>> = path
            .iter()
            .rev()
            .skip(1)
            .map(|node| self.segment(*node))
            .collect();
        Address::from_segments(&segments?).ok()
    }

    /// The regular and hidden fields of a struct, or the elements of a list.
    pub(crate) fn children(&self, node: Node) -> impl DoubleEndedIterator<Item = (Segment, Node)> {
        nodes::members(&self.session, node).filter_map(|child| Some((self.segment(child)?, child)))
    }

    /// The regular fields of a struct.
    pub(crate) fn fields(&self, node: Node) -> impl Iterator<Item = (String, Node)> {
        self.children(node).filter_map(|(segment, child)| {
            if let Segment::Field(name) = segment {
                Some((name, child))
            } else {
                None
            }
        })
    }

    /// The field or element of a node that a segment of an address selects.
    pub(crate) fn child(&self, node: Node, segment: &Segment) -> Option<Node> {
        match segment {
            Segment::Field(name) => nodes::field(&self.session, node, name),
            Segment::Index(index) => {
                // A label has room for fewer bits than an address.
                let element = nodes::member(
                    &self.session,
                    node,
                    Label::index(usize::try_from(*index).ok()?),
                )?;
                Some(element).filter(|element| self.segment(*element).as_ref() == Some(segment))
            }
            Segment::Hidden(..) => self
                .children(node)
                .find(|(other, _)| other == segment)
                .map(|(_, child)| child),
        }
    }

    /// The position of a node's label, or that of the nearest ancestor that the user wrote.
    pub(crate) fn span(&self, node: Node) -> Option<Span> {
        let label = |node| {
            self.session
                .span(node)
                .filter(|span| self.is_written(*span))
        };
        let written = |node| {
            self.bundled(node)
                .or_else(|| label(node))
                .or_else(|| self.written_conjunct(node))
        };
        nodes::ancestors(&self.session, node)
            .find_map(written)
            .or_else(|| self.session.span(node))
    }

    /// The position of a node's value.
    pub(crate) fn value_span(&self, node: Node) -> Option<Span> {
        self.bundled(node)
            .or_else(|| self.written_conjunct(node))
            .or_else(|| self.span(node))
    }

    /// The position of a value in the YAML or the patch, if a bundle has passed the value on.
    fn bundled(&self, node: Node) -> Option<Span> {
        self.bundle_positions()?
            .of(node)
            .into_iter()
            .find(|span| self.is_written(*span))
    }

    pub(crate) fn bundle_positions(&self) -> Option<BundlePositions<'_>> {
        Some(BundlePositions {
            session: &self.session,
            package: self.bundles?,
        })
    }

    /// The nodes along a path from the root, as far as they exist.
    pub(crate) fn nodes_along(&self, path: &[Segment]) -> Vec<Node> {
        let mut segments = path.iter();
        std::iter::successors(Some(self.session.root()), |node| {
            self.child(*node, segments.next()?)
        })
        .collect()
    }

    /// The position of the first of a node's conjuncts that the user wrote.
    pub(crate) fn written_conjunct(&self, node: Node) -> Option<Span> {
        self.session
            .spans(node)
            .into_iter()
            .find(|span| self.is_written(*span))
    }

    /// The package of a position, unless that is the root.
    pub(crate) fn imported_package(&self, span: Span) -> Option<&str> {
        self.imported.get(&span.file).map(String::as_str)
    }

    pub(crate) fn generated_files(&self) -> &Set<FileId> {
        &self.generated
    }

    /// Whether a span is outside the packages that pravo generates.
    pub(crate) fn is_written(&self, span: Span) -> bool {
        !self.generated.contains(&span.file)
    }

    /// The errors at and below a node.
    pub(crate) fn errors(&self, node: Node) -> Vec<Diagnostic> {
        let mut errors = self
            .session
            .error(node)
            .map(|error| vec![error])
            .unwrap_or_else(|| match self.session.configured(node) {
                Outcome::Bottom(errors) => errors,
                _ => nodes::failures(&self.session, node)
                    .into_iter()
                    .filter_map(|id| Some(self.session.failure(id)?.error))
                    .chain(self.number_out_of_range(node))
                    .collect(),
            });

        // A conflict between two of the user's values is clearer without the schema's.
        for error in errors.iter_mut().filter(|error| {
            error
                .labels
                .iter()
                .filter(|label| self.is_written(label.span))
                .count()
                > 1
        }) {
            error.labels.retain(|label| self.is_written(label.span));
        }
        errors
    }

    /// The error for a number at or below a node that is valid in CUE, but too large for providers
    /// and the state.
    pub(crate) fn number_out_of_range(&self, node: Node) -> Option<Diagnostic> {
        Some(
            number_out_of_range(self.session.path(node), &self.session.tree(node).ok()?)?
                .at_known(self.span(node)),
        )
    }

    /// What a question asks for, as in `pet.id`.
    pub(crate) fn describe_question(&self, question: QuestionId) -> String {
        match self.session.question(question) {
            Some(Question::Attribute { owner, path, .. }) => {
                // The label of a stand-in says which output or variable it stands for.
                let label = self.session.label(owner);
                if HostKind::of(&self.session, owner) == Some(HostKind::Unknown)
                    && label.is_regular()
                {
                    return self.session.label_name(label).to_string();
                }

                let path = path_from_cue(&self.session, &path);
                let owner = self
                    .address(owner)
                    .map_or_else(|| self.session.path(owner), |address| address.to_string());
                qualified(owner, &path)
            }
            Some(Question::Call { template, .. }) => {
                format!("{}.result", self.session.path(template))
            }
            None => String::new(),
        }
    }

    /// The cause of an unknown value, as in `pet.id, which is known only after the apply`.
    pub(crate) fn describe_unknown(&self, questions: &[QuestionId]) -> String {
        let mut names: Vec<String> = questions
            .iter()
            .map(|question| self.describe_question(*question))
            .collect();
        names.sort();
        names.dedup();
        let kind = |question: &QuestionId| {
            HostKind::of(
                &self.session,
                nodes::question_owner(&self.session, *question)?,
            )
        };
        let is_ephemeral =
            |question: &QuestionId| kind(question) == Some(HostKind::Body(Kind::Ephemeral));

        let names = names.join(", ");
        if questions.is_empty() {
            "a value, which is known only after the apply".to_owned()
        } else if questions.iter().all(is_ephemeral) {
            format!("{names}, which is ephemeral and can differ in every run")
        } else {
            format!("{names}, which is known only after the apply")
        }
    }
}
