//! Explains why a finished evaluation has no resource at a path.
//!
//! The evaluator keeps no record of the code that it has not run, so that an evaluation without
//! such a question costs nothing more. The search finds that code afterwards. It runs the clauses
//! of each struct along the path again and lists the variants that the struct has not taken. Each
//! of these is an *obstacle* with some *inactive code* behind it. If that code would declare the
//! path, the obstacle is a reason, and the search goes on to the values that have decided it.
//!
//! | Question | Module |
//! |---|---|
//! | Which code of a node is inactive, and what keeps it so? | `obstacles` |
//! | Which fields would inactive code declare? | `outline`, `names` |
//! | Which obstacle is the reason for a missing field? | `fields` |
//! | How is an obstacle put into words? | `reasons` |
//! | Why does an expression have its value? | `expressions`, `values` |
//! | Is there a misspelt field, or a file that is left out? | `hints` |
//! | What may be quoted, and what is a secret? | `wording` |
//! | Is the code that protects the resource still there? | `protection` |
//!
//! The search adds helper nodes to the session, and may raise questions that nobody answers. The
//! session must not be used for anything else afterwards.

mod expressions;
mod fields;
mod hints;
mod names;
mod obstacles;
mod outline;
mod protection;
mod reasons;
mod values;
mod wording;

use std::rc::Rc;
use std::sync::Arc;

use pravo_diag::{SourceMap, Span};

use self::fields::MissingLevel;
use self::obstacles::Obstacle;
use self::outline::{InactiveCode, InactiveOutline};
pub use self::protection::{ProtectingCode, ProtectionQuery};
use crate::eval::Evaluator;
use crate::graph::{Datum, FrameId, ROOT, Run, StructInfo};
use crate::intern::{Label, Text};
use crate::program::{ComprehensionId, ExprId, Program, StructId};
use crate::session::Session;
use crate::{Kinds, Map, Node, Set};

/// All searches in a session together may take this many steps, plus as many as its evaluation.
const SPARE_STEPS: u64 = 2_000_000;

/// How many names all searches together may compare for their hints.
const NAME_COMPARISONS: usize = 500_000;

/// How deeply the functions of the search may call each other.
const MAXIMUM_NESTING: usize = 48;

/// What a step of an explanation is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FindingKind {
    /// A condition or a `try`, and its outcome.
    Condition,
    /// A loop whose source lacks something.
    Loop,
    /// A branch of a disjunction that is not taken.
    Variant,
    /// A computed name, or a pattern for names.
    Name,
    /// A file that an attribute leaves out.
    ExcludedFile,
    /// Something that no code declares or sets.
    Undeclared,
    /// A value, and where it is set.
    Value,
    /// A value that comes from a default.
    Default,
    /// A value that is an error.
    Error,
    /// A field or a value that may be a misspelling.
    Similar,
}

/// One step of an explanation.
#[derive(Clone, Debug)]
pub struct Finding {
    /// The level of nesting. A step explains the nearest earlier step with a smaller depth.
    pub depth: u8,
    /// What the step is about.
    pub kind: FindingKind,
    /// A clause without a capital letter or a full stop.
    pub text: String,
    /// The key or the name that ends the text. It is kept apart, so that explanations which differ
    /// in nothing else can be merged.
    pub last_word: Option<String>,
    /// The places that the text names.
    pub spans: Vec<Span>,
}

/// A field in a file that is not part of the program.
#[derive(Clone, Debug)]
pub struct ExcludedField {
    /// The names from the top of the file. `None` stands for a computed name or a pattern.
    pub path: Vec<Option<String>>,
    /// Whether the field's own label is a pattern, which declares nothing.
    pub is_pattern: bool,
    /// The place of the field's label.
    pub span: Span,
    /// The attribute that excludes the file.
    pub attribute: Span,
}

/// What the host knows beyond the program.
#[derive(Clone, Copy)]
pub struct AbsenceContext<'a> {
    /// The sources of the program.
    pub sources: &'a SourceMap,
    /// Whether a place is in code that a reader can open.
    pub is_written: &'a dyn Fn(Span) -> bool,
    /// Whether a string must not be shown, even if it has no mark.
    pub is_secret: &'a dyn Fn(&str) -> bool,
    /// The fields of the files that are left out.
    pub excluded: &'a [ExcludedField],
    /// The names in the paths of the resources that did not exist before.
    pub new_names: &'a [String],
}

/// Explains any number of missing resources in one session, within one budget.
pub struct AbsenceSearch<'a> {
    eval: &'a mut Evaluator,
    program: Arc<Program>,
    context: AbsenceContext<'a>,
    /// Stands for the element of a loop that does not exist.
    unknown: Node,
    /// The strings that some sensitive field has as its value.
    secret_texts: Set<Text>,
    /// Maps the body of each comprehension, if it is a struct literal, to that comprehension.
    bodies: Map<StructId, ComprehensionId>,
    /// The labels that some reference in the program names.
    referenced: Set<Label>,
    /// All obstacles found so far, indexed by `ObstacleId`.
    obstacles: Vec<Obstacle>,
    /// The inactive iterations of the comprehensions that were run again.
    iterations: Map<(ComprehensionId, FrameId), Rc<[InactiveCode]>>,
    /// What the inactive code of a node would add to it.
    outlines: Map<Node, Rc<InactiveOutline>>,
    /// What inactive code would add at each path below a node that does not exist.
    missing_levels: Map<(Node, Vec<Label>), Rc<MissingLevel>>,
    /// The written literals of a node, with only one of the iterations of each.
    distinct_literals: Map<Node, Rc<[StructInfo]>>,
    /// The nodes that [`Self::value_node`] has evaluated. Each deleted member of a struct asks for
    /// that struct, and reading it takes time in proportion to its size.
    evaluated: Set<Node>,
    /// How many members the lists and structs have that were described.
    member_counts: Map<Node, usize>,
    comparisons_left: usize,
    nesting: usize,
    /// Whether a search has stopped at a limit, after which no other is started.
    is_exhausted: bool,
    draft: ExplanationDraft,
}

/// The explanation that is being written.
#[derive(Default)]
struct ExplanationDraft {
    findings: Vec<Finding>,
    depth: u8,
    /// The fields on the path of the missing resource that do exist.
    existing_path: Vec<Node>,
    /// The fields that already have a finding.
    described: Set<Node>,
    /// The expressions that are already explained.
    explained: Set<(ExprId, FrameId)>,
    /// Set while the operands of an expression that reads a secret are explained, since an operand
    /// may equal the secret.
    hides_values: bool,
}

impl<'a> AbsenceSearch<'a> {
    /// Prepares the search in a session whose evaluation has ended.
    pub fn new(session: &'a mut Session, context: AbsenceContext<'a>) -> Self {
        let eval = session.evaluator();
        eval.budget.renew_steps(SPARE_STEPS);

        let program = Arc::clone(&eval.program);
        let unknown = eval.graph.new_anonymous(ROOT, [Datum::Unknown(Kinds::TOP)]);
        Self {
            secret_texts: wording::secret_texts(eval),
            bodies: obstacles::comprehension_bodies(&program.code),
            referenced: hints::referenced_labels(&program.code),
            eval,
            program,
            context,
            unknown,
            obstacles: Vec::new(),
            iterations: Map::default(),
            outlines: Map::default(),
            missing_levels: Map::default(),
            distinct_literals: Map::default(),
            evaluated: Set::default(),
            member_counts: Map::default(),
            comparisons_left: NAME_COMPARISONS,
            nesting: 0,
            is_exhausted: false,
            draft: ExplanationDraft::default(),
        }
    }

    /// Says why there is no resource of a type at a path. The result is empty if the budget has
    /// ended before anything was found.
    pub fn explain(&mut self, path: &[Label], type_name: &str) -> Vec<Finding> {
        // After a limit, a node may be half evaluated, so nothing more is read.
        if !self.is_exhausted {
            self.is_exhausted = self.explain_resource(path, type_name).is_err();
        }
        std::mem::take(&mut self.draft).findings
    }

    /// Runs a part of the search that may call itself, unless it is nested too deeply already.
    fn nested<T: Default>(&mut self, search: impl FnOnce(&mut Self) -> Run<T>) -> Run<T> {
        self.eval.step(ROOT, ExprId::NONE)?;
        if self.nesting >= MAXIMUM_NESTING {
            return Ok(T::default());
        }

        self.nesting += 1;
        let result = stacker::maybe_grow(128 * 1024, 1024 * 1024, || search(self));
        self.nesting -= 1;
        result
    }

    /// The node that has the fields of a value, once its default is taken.
    fn value_node(&mut self, node: Node) -> Run<Node> {
        if !self.evaluated.contains(&node) && self.eval.probe_node(node)?.result.is_some() {
            self.evaluated.insert(node);
        }
        let graph = &self.eval.graph;
        let node = graph.deref(node);
        Ok(graph.default_node(node).unwrap_or(node))
    }

    /// The number of elements or fields of a node.
    fn member_count(&mut self, node: Node) -> usize {
        let graph = &self.eval.graph;
        let count = self.member_counts.entry(node);
        *count.or_insert_with(|| graph.data_arcs(node).len())
    }
}
