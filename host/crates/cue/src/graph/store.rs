//! The tables of a graph. Entries are only appended, so ids stay valid.

use std::sync::Arc;

use pravo_diag::Span;

use super::bottom::{self, BottomData, ErrorCode, Reason};
use super::conjunct::{ConjunctInfo, Datum, Frame, ReferenceLink};
use super::copies::Copies;
use super::finality::Finality;
use super::growth;
use super::ids::{BottomId, DatumId, FrameId, InfoId, MAP_ENTRY, NO_NODE, ReferenceId, Table};
use super::node::{NodeData, Phase, WideIndex};
use super::occurrences::Occurrences;
use super::scalars::{Scalar, Scalars};
use super::tally::VisitCounter;
use super::task_index::TaskIndex;
use super::terms::Term;
use super::timeline::Timeline;
use crate::intern::{Label, LabelKind};
use crate::program::{Code, ExprId, Program};
use crate::{Map, Node};

/// Nodes and everything that they refer to.
pub(crate) struct Graph {
    pub scalars: Scalars,
    pub occurrences: Occurrences,
    /// Whether any node has a `matchN` or `matchIf`.
    pub has_matchers: bool,
    /// The fields that every struct allows, and that no pattern applies to.
    pub exempt_fields: Vec<Label>,
    /// See [`Session::check_given_data`](crate::session::Session::check_given_data).
    pub checks_given_data: bool,
    /// Present while the session skips copies.
    pub copies: Option<Copies>,
    pub finality: Finality,
    pub timeline: Timeline,
    pub(super) program: Arc<Program>,
    pub(super) nodes: Vec<NodeData>,
    /// What an id without a node reads as.
    pub(super) absent: NodeData,
    /// The root of each package that was used.
    pub(super) roots: Vec<Option<Node>>,
    pub(super) wide: Map<Node, WideIndex>,
    pub(super) task_indexes: Map<Node, TaskIndex>,
    pub(super) last_incomplete: Option<(Node, BottomId)>,
    frames: Table<FrameId, Frame>,
    alias_frames: Map<Frame, FrameId>,
    infos: Table<InfoId, ConjunctInfo>,
    references: Table<ReferenceId, ReferenceLink>,
    bottoms: Table<BottomId, BottomData>,
    data: Table<DatumId, Datum>,
    /// Bytes that are held outside of the tables.
    heap: usize,
    /// List entries that were visited and are not charged as steps yet.
    visits: VisitCounter,
}

impl Graph {
    /// A graph without nodes.
    pub(crate) fn new(program: Arc<Program>) -> Self {
        Self {
            scalars: Scalars::new(&program.code),
            occurrences: Occurrences::new(),
            has_matchers: false,
            exempt_fields: Vec::new(),
            checks_given_data: false,
            copies: None,
            finality: Finality::default(),
            timeline: Timeline::new(),
            nodes: Vec::new(),
            absent: NodeData {
                phase: Phase::Settled,
                ..NodeData::new(NO_NODE, Label::NONE)
            },
            frames: Table::new(Frame {
                up: FrameId::NONE,
                node: NO_NODE,
                label: Label::NONE,
            }),
            infos: Table::new(ConjunctInfo::NONE),
            references: Table::new(ReferenceLink {
                target: NO_NODE,
                at: NO_NODE,
                expr: ExprId::NONE,
                level: 0,
                next: ReferenceId::NONE,
            }),
            bottoms: Table::new(BottomData {
                code: ErrorCode::Eval,
                node: NO_NODE,
                reason: Reason::Explicit,
                spans: Vec::new(),
                secret: false,
                is_at_selector: false,
                member_error: BottomId::NONE,
            }),
            data: Table::new(Datum::Scalar(Scalar::Null)),
            roots: vec![None; program.packages.len()],
            alias_frames: Map::default(),
            wide: Map::default(),
            task_indexes: Map::default(),
            last_incomplete: None,
            heap: 0,
            visits: VisitCounter::default(),
            program,
        }
    }

    pub(crate) fn frame(&self, env: FrameId) -> Frame {
        self.frames[env]
    }

    /// The frame that is `up` scopes further out than `env`.
    pub(crate) fn frame_up(&self, env: FrameId, up: u32) -> FrameId {
        let mut env = env;
        for _ in 0..up {
            env = self.frame(env).up;
        }
        env
    }

    pub(crate) fn push_frame(&mut self, up: FrameId, node: Node, label: Label) -> FrameId {
        self.frames.push(Frame { up, node, label })
    }

    /// The frame of a field's alias: one for each frame and field.
    pub(crate) fn alias_frame(&mut self, up: FrameId, node: Node, label: Label) -> FrameId {
        let frame = Frame { up, node, label };
        if let Some(env) = self.alias_frames.get(&frame) {
            return *env;
        }
        let env = self.push_frame(up, node, label);
        self.alias_frames.insert(frame, env);
        env
    }

    pub(crate) fn info(&self, info: InfoId) -> ConjunctInfo {
        self.infos[info]
    }

    /// Stores an info. If it equals the previous entry, that entry is reused.
    pub(crate) fn push_info(&mut self, info: ConjunctInfo) -> InfoId {
        if self.infos[self.infos.last_id()] == info {
            return self.infos.last_id();
        }
        self.infos.push(info)
    }

    /// Stores a datum, and returns the id by which a conjunct refers to it.
    pub(crate) fn push_datum(&mut self, datum: Datum) -> ExprId {
        self.heap += match &datum {
            Datum::Value(value) => value.size(),
            Datum::List(elements) => size_of_val(&**elements),
            Datum::Or(_, branches) => size_of_val(&**branches),
            Datum::Scalar(_) | Datum::Node(_) | Datum::Unknown(_) | Datum::Bottom(_) => 0,
        };
        ExprId::datum(self.data.push(datum))
    }

    /// The datum that a conjunct refers to, or `None` if `expr` is code of the program.
    pub(crate) fn datum_of(&self, expr: ExprId) -> Option<&Datum> {
        if let Term::Datum(id) = expr.term() {
            self.data.get(id)
        } else {
            None
        }
    }

    pub(crate) fn bottom_data(&self, bottom: BottomId) -> Option<&BottomData> {
        self.bottoms.get(bottom)
    }

    /// Whether there is an error, and more information cannot resolve it.
    pub(crate) fn is_final(&self, bottom: BottomId) -> bool {
        bottom != BottomId::NONE && self.code_of(bottom).is_final()
    }

    pub(crate) fn code_of(&self, bottom: BottomId) -> ErrorCode {
        self.bottom_data(bottom)
            .map_or(ErrorCode::Eval, |data| data.code)
    }

    /// The label of a frame as a scalar.
    pub(crate) fn frame_label(&self, env: FrameId, up: u32) -> Option<Scalar> {
        let frame = self.frame(self.frame_up(env, up));
        label_scalar(frame.label)
    }

    /// Counts visited list entries, which the next step charges to the budget.
    pub(crate) fn count_visits(&self, entries: usize) {
        self.visits.add(entries);
    }

    pub(crate) fn program(&self) -> &Arc<Program> {
        &self.program
    }

    pub(crate) fn code(&self) -> &Code {
        &self.program.code
    }

    pub(crate) fn reference(&self, id: ReferenceId) -> Option<&ReferenceLink> {
        self.references.get(id)
    }

    pub(crate) fn push_reference(&mut self, reference: ReferenceLink) -> ReferenceId {
        self.references.push(reference)
    }

    /// The value of a literal or datum that is a scalar.
    pub(crate) fn scalar_of(&self, expr: ExprId) -> Option<Scalar> {
        match self.datum_of(expr) {
            Some(Datum::Scalar(scalar)) => Some(*scalar),
            _ => Scalar::literal(self.code().expr(expr)),
        }
    }

    /// Stores an error, with its message truncated if that is too long.
    pub(crate) fn push_bottom(&mut self, mut bottom: BottomData) -> BottomId {
        if let Reason::Text(text)
        | Reason::Uncomputable(text)
        | Reason::AddedLate(text)
        | Reason::Custom(text) = &mut bottom.reason
        {
            bottom::truncate(text);
        }
        self.count_heap(bottom.reason.size() + bottom.spans.capacity() * size_of::<Span>());
        self.bottoms.push(bottom)
    }

    /// Whether any error was ever created.
    pub(crate) fn has_bottoms(&self) -> bool {
        self.bottoms.last_id() != BottomId::NONE
    }

    /// The visits that are counted and not taken yet.
    pub(crate) fn visits(&self) -> usize {
        self.visits
            .get()
            .saturating_add(self.occurrences.visits.get())
    }

    /// Takes the counted visits in whole batches of size `batch`, and leaves the remainder for the
    /// next call. Returns the number of batches.
    pub(crate) fn take_visits(&self, batch: usize) -> usize {
        let visits = self.visits();
        self.occurrences.visits.set(0);
        self.visits.set(visits % batch);
        visits / batch
    }

    /// Counts memory that is held outside of the tables.
    pub(crate) fn count_heap(&mut self, bytes: usize) {
        self.heap = self.heap.saturating_add(bytes);
    }

    /// An estimate of the bytes in use.
    pub(crate) fn memory(&self) -> usize {
        let nodes = growth::bytes(&self.nodes) + self.nodes.len() * 4 * size_of::<Node>();
        let tables = self.frames.bytes()
            + self.infos.bytes()
            + self.references.bytes()
            + self.bottoms.bytes()
            + self.data.bytes()
            + self.timeline.memory();
        let maps = (self.wide.len() + self.alias_frames.len()) * MAP_ENTRY;
        self.heap.saturating_add(
            nodes + tables + maps + self.scalars.memory() + self.occurrences.memory(),
        )
    }
}

/// A label as a scalar.
fn label_scalar(label: Label) -> Option<Scalar> {
    match label.kind() {
        LabelKind::Index => Some(Scalar::Int(i64::from(label.id()))),
        LabelKind::Anonymous => None,
        _ => Some(Scalar::Text(label.text())),
    }
}
