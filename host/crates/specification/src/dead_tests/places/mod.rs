//! Follows references as the evaluator does, but computes no value and drops no branch.
//!
//! A place has *declarations*, which `members` takes from the shape of its parent. `expansion`
//! turns them into its own shape, which consists of literals. Both are made on demand.

mod expansion;
mod members;

use std::rc::Rc;

use pravo_cue::program::{Code, Declared, Expr, ExprId, Imported, LoweredClause, Program, Slot};
use pravo_cue::{Label, Map, Set};
use pravo_diag::FileId;

use super::shapes::{Combination, PlaceId, ScopeId, ValueShape, Verdict, Verdicts};

/// How deep the code is followed, which bounds the stack.
const DEPTH: usize = 96;

/// The steps that any program may take.
const BASE_STEPS: usize = 1_000_000;

/// The further steps that a program may take for each of its expressions.
const STEPS_PER_EXPRESSION: usize = 100;

const ANYTHING: ValueShape = ValueShape::Always(Verdict::May);

/// Selects a member of a struct or list.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum MemberKey {
    Field(Label),
    /// The fields whose labels are not written.
    Other,
    Element,
}

/// What a [`PlaceId`] stands for.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum PlaceOrigin {
    Package(u32),
    /// A package without what its files embed, for the references in those embeddings.
    Files(u32),
    Member(PlaceId, MemberKey),
    /// Any field or element.
    Each(PlaceId),
    Operand(ExprId, ScopeId),
    Unknown,
}

/// The declarations of a struct literal by label. `None` has the patterns and computed labels.
type Fields<'p> = Map<Option<Label>, Vec<&'p Declared>>;

/// Interns places and scopes, and caches their shapes.
pub(super) struct PlaceTable<'p> {
    program: &'p Program,
    code: &'p Code,
    /// The files that pravo has not generated.
    written: &'p Set<FileId>,
    origins: Vec<PlaceOrigin>,
    places: Map<PlaceOrigin, PlaceId>,
    frames: Vec<(ScopeId, PlaceId)>,
    scopes: Map<(ScopeId, PlaceId), ScopeId>,
    declarations: Map<PlaceId, ValueShape>,
    /// `None` while a place is being expanded.
    shapes: Map<PlaceId, Option<ValueShape>>,
    verdicts: Map<(PlaceId, Label), Verdicts>,
    fields: Map<u32, Rc<Fields<'p>>>,
    /// The references that are being followed, each with the place that they are copied to.
    copying: Set<(PlaceId, PlaceId)>,
    depth: usize,
    steps_left: usize,
}

impl<'p> PlaceTable<'p> {
    pub(super) const OUTSIDE: ScopeId = ScopeId(usize::MAX);

    pub(super) fn new(program: &'p Program, written: &'p Set<FileId>) -> Self {
        Self {
            program,
            code: &program.code,
            written,
            origins: Vec::new(),
            places: Map::default(),
            frames: Vec::new(),
            scopes: Map::default(),
            declarations: Map::default(),
            shapes: Map::default(),
            verdicts: Map::default(),
            fields: Map::default(),
            copying: Set::default(),
            depth: 0,
            steps_left: BASE_STEPS + STEPS_PER_EXPRESSION * program.code.expressions.len(),
        }
    }

    /// Counts work, and returns whether more is allowed.
    pub(super) fn spend(&mut self, steps: usize) -> bool {
        self.steps_left = self.steps_left.saturating_sub(steps);
        self.steps_left > 0
    }

    /// Takes a recursive step, unless a limit is reached.
    fn nested<T>(&mut self, step: impl FnOnce(&mut Self) -> T) -> Option<T> {
        if !self.spend(1) || self.depth >= DEPTH {
            return None;
        }
        self.depth += 1;
        let result = step(self);
        self.depth -= 1;
        Some(result)
    }

    /// The place for an origin, which is created on first use.
    pub(super) fn place(&mut self, origin: PlaceOrigin) -> PlaceId {
        *self.places.entry(origin).or_insert_with(|| {
            self.origins.push(origin);
            PlaceId(self.origins.len() - 1)
        })
    }

    fn origin(&self, place: PlaceId) -> PlaceOrigin {
        *self.origins.get(place.0).unwrap_or(&PlaceOrigin::Unknown)
    }

    /// The place of a member of `parent`. While a package is being expanded, its members are taken
    /// from its files alone, so that its embeddings can refer to them.
    pub(super) fn member(&mut self, parent: PlaceId, key: MemberKey) -> PlaceId {
        let parent = match (self.origin(parent), self.shapes.get(&parent)) {
            (PlaceOrigin::Package(package), Some(None)) => self.place(PlaceOrigin::Files(package)),
            _ => parent,
        };
        self.place(PlaceOrigin::Member(parent, key))
    }

    /// The scope inside `outer` whose innermost frame is `place`.
    pub(super) fn enter(&mut self, outer: ScopeId, place: PlaceId) -> ScopeId {
        *self.scopes.entry((outer, place)).or_insert_with(|| {
            self.frames.push((outer, place));
            ScopeId(self.frames.len() - 1)
        })
    }

    /// The scope that is `up` frames further out.
    pub(super) fn outer(&self, scope: ScopeId, up: u32) -> ScopeId {
        let outer = |scope: ScopeId| self.frames.get(scope.0).map(|(outer, _)| *outer);
        (0..up).fold(scope, |scope, _| outer(scope).unwrap_or(Self::OUTSIDE))
    }

    /// The scope of a field's value, or of an element.
    pub(super) fn enter_slot(&mut self, scope: ScopeId, slot: Slot, member: PlaceId) -> ScopeId {
        if slot.framed {
            self.enter(scope, member)
        } else {
            scope
        }
    }

    /// The scope that follows a clause.
    pub(super) fn enter_clause(&mut self, scope: ScopeId, clause: LoweredClause) -> ScopeId {
        let variable = match clause {
            LoweredClause::For { source } => PlaceOrigin::Each(self.resolve(source, scope)),
            LoweredClause::Let(value) | LoweredClause::TryLet(value) => {
                PlaceOrigin::Operand(value, scope)
            }
            LoweredClause::If(_) | LoweredClause::Try(_) => return scope,
        };
        let variable = self.place(variable);
        self.enter(scope, variable)
    }

    /// If `expr` has an alias for its own value, returns a scope in which the alias means `place`,
    /// where the value is copied to. Otherwise returns `scope`.
    pub(super) fn rebind(&mut self, expr: ExprId, scope: ScopeId, place: PlaceId) -> ScopeId {
        match self.code.carried.binary_search(&expr) {
            Ok(_) => self.enter(self.outer(scope, 1), place),
            Err(_) => scope,
        }
    }

    /// The place that an expression refers to, or else one of its own.
    pub(super) fn resolve(&mut self, expr: ExprId, scope: ScopeId) -> PlaceId {
        let target = self.nested(|this| this.target(expr, scope)).flatten();
        target.unwrap_or_else(|| self.place(PlaceOrigin::Unknown))
    }

    /// Like [`Self::resolve`], but returns `None` if the target cannot be told.
    fn target(&mut self, expr: ExprId, scope: ScopeId) -> Option<PlaceId> {
        if let Some((base, label)) = selection(self.code, expr) {
            let base = self.resolve(base, scope);
            return Some(match label {
                Some(label) => self.member(base, MemberKey::Field(label)),
                None => self.place(PlaceOrigin::Each(base)),
            });
        }
        let frame = |up| Some(self.frames.get(self.outer(scope, up).0)?.1);
        let origin = match self.code.expr(expr) {
            Expr::This { up } => return frame(up),
            Expr::Field { up, label } => {
                let parent = frame(up)?;
                return Some(self.member(parent, MemberKey::Field(label)));
            }
            Expr::Let { up, id } => PlaceOrigin::Operand(
                self.code.lets.get(id as usize)?.value,
                self.outer(scope, up),
            ),
            Expr::Import(index) => match self.code.imports.get(index as usize)? {
                Imported::Package(package) => PlaceOrigin::Package(*package),
                Imported::Missing => return None,
            },
            _ => PlaceOrigin::Operand(expr, scope),
        };
        Some(self.place(origin))
    }

    /// The expression that a reference to a `let` stands for.
    pub(super) fn binding(
        &mut self,
        reference: ExprId,
        scope: ScopeId,
    ) -> Option<(ExprId, ScopeId)> {
        let place = self.resolve(reference, scope);
        match self.origin(place) {
            PlaceOrigin::Operand(value, scope) if value != reference => Some((value, scope)),
            _ => None,
        }
    }

    /// The unexpanded declarations of a place, from the cache if possible.
    pub(super) fn declarations(&mut self, place: PlaceId) -> ValueShape {
        if let Some(known) = self.declarations.get(&place) {
            return known.clone();
        }
        let found = self.nested(|this| match this.origin(place) {
            PlaceOrigin::Member(parent, key) => this.declarations_in(parent, key, place),
            PlaceOrigin::Each(parent) => {
                let fields = this.labels(parent).into_iter().map(MemberKey::Field);
                let keys = fields.chain([MemberKey::Other, MemberKey::Element]);
                let members = keys.map(|key| ValueShape::Copy(this.member(parent, key)));
                ValueShape::group(Combination::Either, members)
            }
            PlaceOrigin::Operand(expr, scope) => ValueShape::Code(expr, scope),
            PlaceOrigin::Package(_) | PlaceOrigin::Files(_) | PlaceOrigin::Unknown => ANYTHING,
        });
        let found = found.unwrap_or(ANYTHING);
        self.declarations.insert(place, found.clone());
        found
    }

    /// The expanded shape of a place, from the cache if possible. A place that is still being
    /// expanded may be anything.
    fn shape(&mut self, place: PlaceId) -> ValueShape {
        if let Some(known) = self.shapes.get(&place) {
            return known.clone().unwrap_or(ANYTHING);
        }
        self.shapes.insert(place, None);
        let shape = match self.origin(place) {
            PlaceOrigin::Package(package) | PlaceOrigin::Files(package) => {
                self.expand_files(package, place)
            }
            _ => {
                let declarations = self.declarations(place);
                self.expand(&declarations, place, false)
            }
        };
        self.shapes.insert(place, Some(shape.clone()));
        shape
    }
}

pub(super) fn is_reference(expr: Expr) -> bool {
    matches!(
        expr,
        Expr::Field { .. }
            | Expr::This { .. }
            | Expr::Let { .. }
            | Expr::Import(_)
            | Expr::Select { .. }
            | Expr::Index { .. }
    )
}

/// The operand of `x.name` or `x[index]`, and the label if it is written.
pub(super) fn selection(code: &Code, expr: ExprId) -> Option<(ExprId, Option<Label>)> {
    match code.expr(expr) {
        Expr::Select { base, label } => Some((base, Some(label))),
        Expr::Index { base, index } => match code.expr(index) {
            Expr::Text(name) => Some((base, Some(Label::regular(name)))),
            _ => Some((base, None)),
        },
        _ => None,
    }
}
