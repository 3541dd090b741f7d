//! Finds the tests, and judges each of them wherever its code is used.
//!
//! The first pass looks at a test where it is written, which clears nearly all. For the others, a
//! second pass also follows references, since a use can extend a definition or fill in a `_`.

use std::collections::BTreeMap;

use pravo_cue::program::{
    Code, Core, Declared, Element, Expr, ExprId, LoweredClause, Operands, Operator, Program, Slot,
};
use pravo_cue::{Kinds, Label, Set};
use pravo_diag::FileId;

use super::places::{MemberKey, PlaceOrigin, PlaceTable, is_reference, selection};
use super::shapes::Verdict::{Declares, Lacks, May, Refuses, Silent, Top};
use super::shapes::{PlaceId, ScopeId, ValueShape};

/// How often a recursive definition is unfolded, unless there is data for more.
const UNFOLDINGS: usize = 2;

/// The most selections and `let`s that are followed in the operand of a test.
const LONGEST_PATH: usize = 32;

pub(super) struct DeadTest<'p> {
    pub test: ExprId,
    /// The part of its operand that selects the impossible field.
    pub selection: ExprId,
    pub name: &'p str,
    /// The fields that the struct does allow.
    pub fields: Vec<&'p str>,
}

/// Finds the dead tests in the files `own`, which include those of the `root`. `written` has all
/// files that pravo has not generated.
///
/// A dead test is a comparison such as `x.name != _|_` where `x` can never have that field. A first
/// pass judges each test where it is written, and a second one judges the remaining suspects
/// wherever their code is used. Nothing is reported once the budget of steps is spent, since an
/// unvisited use might allow the field.
pub(super) fn dead_tests<'p>(
    program: &'p Program,
    root: &Set<FileId>,
    own: &'p Set<FileId>,
    written: &'p Set<FileId>,
) -> Vec<DeadTest<'p>> {
    let code = &program.code;
    let with_tests: Set<FileId> = std::iter::zip(&code.expressions, &code.spans)
        .filter(|(expr, span)| tested(code, **expr).is_some() && own.contains(&span.file))
        .map(|(_, span)| span.file)
        .collect();
    let mut search = TestSearch {
        code,
        own,
        places: PlaceTable::new(program, written),
        follows_references: false,
        open: Vec::new(),
        seen: Set::default(),
        copies: Set::default(),
        trails: Vec::new(),
        unfolded: Set::default(),
        suspects: BTreeMap::new(),
        cleared: Set::default(),
    };

    search.run(program, &with_tests);
    // Other roots may pass other structs to a package.
    search
        .suspects
        .retain(|(test, _), refusal| refusal.is_some() || root.contains(&code.span(*test).file));
    if !search.suspects.is_empty() {
        search.follows_references = true;
        search.run(program, own);
    }

    let name = |label| code.interner.name(label).0;
    let mut found = Vec::new();
    let mut reported = Set::default();
    for ((test, selection), refusal) in search.suspects {
        if let Some((place, label)) = refusal
            && search.places.spend(1)
            && reported.insert(code.span(test))
        {
            let fields = search.places.labels(place).into_iter().map(name).collect();
            found.push(DeadTest {
                test,
                selection,
                name: name(label),
                fields,
            });
        }
    }
    found
}

/// The other operand of a comparison with `_|_`.
fn tested(code: &Code, expr: Expr) -> Option<ExprId> {
    let Expr::Binary {
        operator: Operator::Equal | Operator::NotEqual,
        left,
        right,
    } = expr
    else {
        return None;
    };
    match (code.expr(left), code.expr(right)) {
        (_, Expr::Bottom) => Some(left),
        (Expr::Bottom, _) => Some(right),
        _ => None,
    }
}

/// Where an expression is evaluated.
#[derive(Clone, Copy)]
struct CodeSite {
    scope: ScopeId,
    place: PlaceId,
    /// The last of the references that led here, in [`TestSearch::trails`].
    trail: Option<usize>,
}

struct TestSearch<'p> {
    code: &'p Code,
    own: &'p Set<FileId>,
    places: PlaceTable<'p>,
    follows_references: bool,
    open: Vec<(ExprId, CodeSite)>,
    seen: Set<(ExprId, ScopeId, PlaceId)>,
    /// Each place that was copied, with the place of the copy.
    copies: Set<(PlaceId, PlaceId)>,
    /// References, each with the one before it.
    trails: Vec<(ExprId, Option<usize>)>,
    /// The declarations for which a recursive definition was unfolded further.
    unfolded: Set<ExprId>,
    /// The selections in tests that nothing allows so far, with a struct that refuses the label.
    suspects: BTreeMap<(ExprId, ExprId), Option<(PlaceId, Label)>>,
    cleared: Set<(ExprId, ExprId)>,
}

impl TestSearch<'_> {
    /// Makes one pass over the code in `files`, and updates the suspects.
    fn run(&mut self, program: &Program, files: &Set<FileId>) {
        self.seen.clear();
        for (index, package) in (0..).zip(&program.packages) {
            let place = self.places.place(PlaceOrigin::Package(index));
            let site = CodeSite {
                scope: PlaceTable::OUTSIDE,
                place,
                trail: None,
            };
            for file in &package.files {
                let literal = self.code.structs.get(*file as usize);
                if literal.is_some_and(|literal| files.contains(&literal.span.file)) {
                    self.visit_struct(*file, site);
                }
            }
        }

        while let Some((expr, site)) = self.open.pop()
            && self.places.spend(1)
            && !(self.follows_references && self.suspects.is_empty())
        {
            let scope = self.places.rebind(expr, site.scope, site.place);
            if self.seen.insert((expr, scope, site.place)) {
                self.visit(expr, CodeSite { scope, ..site });
            }
        }
    }

    /// Judges an expression if it is a test, and queues the code inside it.
    fn visit(&mut self, expr: ExprId, site: CodeSite) {
        let code = self.code;
        let all = |of: Operands| (0..of.count).map(move |n| code.operand(of, n));
        match code.expr(expr) {
            Expr::Struct(literal) => self.visit_struct(literal, site),
            Expr::List(literal) => self.visit_list(literal, site),
            Expr::Unify(parts) | Expr::Disjunction(parts) => {
                self.open.extend(all(parts).map(|part| (part, site)))
            }
            Expr::Open(inner) | Expr::Try(inner) => self.open.push((inner, site)),
            Expr::Call(call) if code.expr(code.operand(call, 0)) == Expr::Core(Core::Close) => {
                self.open.push((code.operand(call, 1), site))
            }
            Expr::Call(pieces) | Expr::Slice(pieces) | Expr::Interpolation { pieces, .. } => {
                all(pieces).for_each(|piece| self.add_operand(piece, site));
                // A function may return a member of an argument, which is then unified here.
                if matches!(code.expr(expr), Expr::Call(_)) && self.follows_references {
                    self.follow_arguments(expr, pieces, site);
                }
            }
            Expr::Not(operand)
            | Expr::Negate(operand)
            | Expr::Plus(operand)
            | Expr::Bound { operand, .. } => self.add_operand(operand, site),
            Expr::Binary { left, right, .. } => {
                self.judge(expr, site.scope);
                self.add_operand(left, site);
                self.add_operand(right, site);
            }
            other if is_reference(other) => {
                self.add_operand(expr, site);
                let target = self.places.resolve(expr, site.scope);
                self.follow(expr, target, site);
            }
            _ => {}
        }
    }

    /// Queues the code in an operand, which has a place of its own.
    fn add_operand(&mut self, operand: ExprId, site: CodeSite) {
        let mut open = vec![operand];
        while let Some(expr) = open.pop() {
            let own = match self.code.expr(expr) {
                Expr::Select { base, .. } => {
                    open.push(base);
                    None
                }
                Expr::Index { base, index } => {
                    open.extend([base, index]);
                    None
                }
                Expr::Let { .. } => self.places.binding(expr, site.scope),
                other if is_reference(other) || is_scalar(other) => None,
                _ => Some((expr, site.scope)),
            };
            if let Some((expr, scope)) = own {
                let place = self.places.place(PlaceOrigin::Operand(expr, scope));
                self.open.push((
                    expr,
                    CodeSite {
                        scope,
                        place,
                        ..site
                    },
                ));
            }
        }
    }

    /// Queues the value of a field or an element, unless it is a scalar.
    fn add_member(&mut self, key: MemberKey, slot: Slot, site: CodeSite) {
        if self.places.spend(1) && !is_scalar(self.code.expr(slot.value)) {
            let place = self.places.member(site.place, key);
            let scope = self.places.enter_slot(site.scope, slot, place);
            self.open.push((
                slot.value,
                CodeSite {
                    scope,
                    place,
                    ..site
                },
            ));
        }
    }

    fn visit_struct(&mut self, literal: u32, mut site: CodeSite) {
        site.scope = self.places.enter(site.scope, site.place);
        let literal = self.code.structs.get(literal as usize);
        for declared in literal.iter().flat_map(|literal| &literal.declarations) {
            match *declared {
                Declared::Field(ref field) => {
                    self.add_member(MemberKey::Field(field.label), field.slot, site)
                }
                Declared::Dynamic { label, slot, .. }
                | Declared::Pattern {
                    pattern: label,
                    slot,
                } => {
                    self.add_operand(label, site);
                    self.add_member(MemberKey::Other, slot, site);
                    if self.follows_references {
                        for label in self.places.labels(site.place) {
                            self.add_member(MemberKey::Field(label), slot, site);
                        }
                    }
                }
                Declared::Embedding(value) => self.open.push((value, site)),
                Declared::Comprehension(id) => self.visit_comprehension(id, site),
            }
        }
    }

    fn visit_list(&mut self, literal: u32, site: CodeSite) {
        let place = self.places.member(site.place, MemberKey::Element);
        let inside = CodeSite { place, ..site };
        for element in self.code.lists.get(literal as usize).into_iter().flatten() {
            match *element {
                Element::Value(slot) => self.add_member(MemberKey::Element, slot, site),
                Element::Comprehension(id) => self.visit_comprehension(id, inside),
                Element::Rest(value) => self.open.extend(value.map(|value| (value, inside))),
            }
        }
    }

    fn visit_comprehension(&mut self, id: u32, mut site: CodeSite) {
        let Some(comprehension) = self.code.comprehensions.get(id as usize) else {
            return;
        };
        self.open
            .extend(comprehension.fallback.map(|value| (value, site)));
        for clause in &comprehension.clauses {
            match *clause {
                LoweredClause::For { source: operand }
                | LoweredClause::If(operand)
                | LoweredClause::Let(operand)
                | LoweredClause::TryLet(operand) => self.add_operand(operand, site),
                LoweredClause::Try(_) => {}
            }
            site.scope = self.places.enter_clause(site.scope, *clause);
        }
        self.open.push((comprehension.value, site));
    }

    /// If a function may return any kind of value, queues the members of its first argument as if
    /// the call referred to them.
    fn follow_arguments(&mut self, call: ExprId, operands: Operands, site: CodeSite) {
        let code = self.code;
        let kinds = match code.expr(code.operand(operands, 0)) {
            Expr::Core(Core::And | Core::Or) => Some(Kinds::TOP),
            Expr::Function(id) => code.functions.get(id as usize).map(|(_, one)| one.result),
            _ => None,
        };
        if kinds == Some(Kinds::TOP) {
            let first = self.places.resolve(code.operand(operands, 1), site.scope);
            let members = self.places.place(PlaceOrigin::Each(first));
            self.follow(call, members, site);
        }
    }

    /// Queues the code that a reference copies to its place.
    ///
    /// This does nothing in the first pass. A trail is the chain of references that has led to
    /// `site`, and a reference that recurs in it is a recursive definition. That is unfolded
    /// `UNFOLDINGS` times, and after that only while the place has new declarations, so that the
    /// search ends.
    fn follow(&mut self, reference: ExprId, target: PlaceId, site: CodeSite) {
        let link = |at: Option<usize>| self.trails.get(at?);
        let trail = std::iter::successors(link(site.trail), |(_, before)| link(*before));
        let mut length = 0;
        let mut repeats = 0;
        for (earlier, _) in trail {
            length += 1;
            if *earlier == reference {
                repeats += 1;
            }
        }
        if !self.follows_references
            || !self.places.spend(length / 16)
            || repeats >= UNFOLDINGS && !self.has_new_data(site.place)
        {
            return;
        }

        let trail = Some(self.trails.len());
        self.trails.push((reference, site.trail));
        let mut targets = vec![target];
        while let Some(target) = targets.pop() {
            if !self.copies.insert((target, site.place)) {
                continue;
            }
            for part in self.places.declarations(target).parts() {
                match *part {
                    _ if !self.places.spend(1) => return,
                    ValueShape::Code(expr, scope)
                        if self.own.contains(&self.code.span(expr).file) =>
                    {
                        self.open.push((
                            expr,
                            CodeSite {
                                scope,
                                trail,
                                ..site
                            },
                        ))
                    }
                    ValueShape::Copy(other) => targets.push(other),
                    _ => {}
                }
            }
        }
    }

    /// Whether a place has a declaration that no earlier unfolding has met.
    fn has_new_data(&mut self, place: PlaceId) -> bool {
        let declarations = self.places.declarations(place);
        declarations.parts().any(|part| {
            self.places.spend(1)
                && matches!(part, ValueShape::Code(expr, _) if self.unfolded.insert(*expr))
        })
    }

    /// If `test` compares something with `_|_`, judges each selection in its operand. A selection
    /// is cleared for good once any variant may have the field, and is a suspect until then.
    fn judge(&mut self, test: ExprId, scope: ScopeId) {
        let mut next = tested(self.code, self.code.expr(test)).map(|operand| (operand, scope));
        for _ in 0..LONGEST_PATH {
            let Some((expr, scope)) = next else { break };
            let Some((base, label)) = selection(self.code, expr) else {
                next = self.places.binding(expr, scope);
                continue;
            };
            next = Some((base, scope));
            // Closedness does not apply to hidden fields, definitions and meta fields.
            let is_data = |label: &Label| {
                label.is_regular() && !self.code.interner.name(*label).0.starts_with('$')
            };
            let id = (test, expr);
            if let Some(label) = label.filter(is_data)
                && !self.cleared.contains(&id)
                && (!self.follows_references || self.suspects.contains_key(&id))
            {
                let place = self.places.resolve(base, scope);
                let verdicts = self.places.verdicts(place, label);
                let refuses = verdicts.has_any([Lacks, Refuses]);
                if verdicts.has_any([Silent, May, Declares]) || refuses && verdicts.has_any([Top]) {
                    self.suspects.remove(&id);
                    self.cleared.insert(id);
                } else {
                    let refusal = self.suspects.entry(id).or_default();
                    *refusal = refusal.or(refuses.then_some((place, label)));
                }
            }
        }
    }
}

fn is_scalar(expr: Expr) -> bool {
    expr.is_literal() && !matches!(expr, Expr::Struct(_) | Expr::List(_))
}
