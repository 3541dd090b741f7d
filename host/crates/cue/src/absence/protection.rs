//! Finds out whether the code that protects a missing resource is still in the program.
//!
//! An explanation picks the most likely reason. This search decides whether an object may be
//! deleted, so it follows all code that could apply at the path, and reports any doubt.

use std::rc::Rc;
use std::sync::Arc;

use pravo_diag::Span;

use super::AbsenceSearch;
use super::fields::{MODULE, RESOURCE};
use super::obstacles::{Obstacle, ObstacleId};
use super::outline::{InactiveCode, InactiveOutline, code_constraining};
use crate::graph::{FrameId, Operand, ROOT, Run, Scalar, Target, paths};
use crate::intern::Label;
use crate::program::{Expr, ExprId};
use crate::{Node, Set};

/// A missing resource, and the boolean field that would protect it.
pub struct ProtectionQuery<'q> {
    /// The path of the resource.
    pub path: &'q [Label],
    /// The type of the resource.
    pub type_name: &'q str,
    /// The path of the protecting field inside a resource.
    pub setting: &'q [Label],
    /// Whether any file of the program may set that field.
    pub may_be_in_program: bool,
    /// Whether any hosted module protects one of its resources.
    pub may_be_in_module: bool,
}

/// What the program says about the protection of a missing resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProtectingCode {
    /// No code would protect a resource at the path.
    Absent,
    /// Some code may protect it. The span is that of the setting, if one was found.
    Possible(Option<Span>),
    /// All code that would declare the resource also protects it.
    Certain {
        /// The place of the setting.
        span: Span,
        /// Whether that code spells out the path, whereas a loop could give any name.
        is_named: bool,
    },
}

/// The value that a piece of code gives the protecting field.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SettingValue {
    On,
    Off,
    /// A disjunction such as `*true | bool`, which other code may decide.
    Default,
    /// It depends on something that is missing, such as the element that a loop has lost.
    Unknown,
}

/// What was found on the way to the protecting field. Code is grouped by its obstacle, because the
/// code behind one obstacle would run together. `None` is the group of the active constraints.
#[derive(Default)]
struct ProtectionTrail {
    /// The groups with code whose result cannot be foreseen.
    opaque: Set<Option<ObstacleId>>,
    /// The groups that would declare the resource.
    declaring: Set<Option<ObstacleId>>,
    /// The groups that would declare a resource of another type at the path.
    unrelated: Set<Option<ObstacleId>>,
    /// Whether the resource may belong to a protecting module, or to a file that is left out.
    may_be_elsewhere: bool,
}

impl AbsenceSearch<'_> {
    /// Looks for code that would protect a resource if the resource existed. Once the budget has
    /// ended, the result is [`ProtectingCode::Possible`].
    pub fn find_protection(&mut self, query: &ProtectionQuery<'_>) -> ProtectingCode {
        // After a limit, a node may be half evaluated, so nothing more is read.
        let found = if self.is_exhausted {
            None
        } else {
            self.comparisons_left = super::NAME_COMPARISONS;
            self.search_protection(query).ok()
        };
        self.is_exhausted = found.is_none();
        self.draft = Default::default();
        found.unwrap_or(ProtectingCode::Possible(None))
    }

    /// Follows the path to the protecting field, through the fields that exist and then through the
    /// code that would declare the others.
    fn search_protection(&mut self, query: &ProtectionQuery<'_>) -> Run<ProtectingCode> {
        let mut trail = ProtectionTrail::default();
        let mut existing = Some(ROOT);
        let mut code = Vec::new();

        for (depth, &label) in query.path.iter().chain(query.setting).enumerate() {
            let mut outlines = Vec::new();
            let mut of_member = Vec::new();
            if let Some(field) = existing {
                code.extend(self.other_choices(field, &mut Set::default())?);
                let node = self.value_node(field)?;
                existing = self.eval.graph.field(node, label);
                if existing.is_none() {
                    outlines.push(self.outline_of_node(node)?);
                    of_member.extend(self.active_constraints(node, label));
                    of_member.extend(self.other_names(node, label));

                    let missing = query.path.get(depth..).unwrap_or_default();
                    trail.may_be_elsewhere |= self.is_in_excluded_file(node, missing);
                }
            }
            outlines.push(Rc::new(self.outline_of(&code)?));

            for outline in &outlines {
                self.note_outline(&mut trail, outline, query, depth);
                of_member.extend(self.code_declaring(outline, label)?);
                of_member.extend(code_constraining(outline, label));
            }
            code = of_member;
        }

        // The setting may be declared apart from the resource, and so be all that is left of it.
        if let Some(field) = existing {
            let parts = self.parts_of(field).into_iter();
            code.extend(parts.map(|part| InactiveCode::constraint(part.expr, part.env)));
        }
        self.judge_settings(code, trail, query)
    }

    /// Whether a file that is left out has a field on the path `missing` below `node`.
    fn is_in_excluded_file(&mut self, node: Node, missing: &[Label]) -> bool {
        self.explain_exclusion(node, missing, "declared")
            || missing
                .first()
                .is_some_and(|label| self.explain_exclusion_of_computed_name(node, *label))
    }

    /// Notes the opaque and the hosted code in the outline of the field at `depth` of the path.
    fn note_outline(
        &self,
        trail: &mut ProtectionTrail,
        outline: &InactiveOutline,
        query: &ProtectionQuery<'_>,
        depth: usize,
    ) {
        // If another iteration has run the same code, the node already shows what that code adds.
        let opaque = outline.opaque.iter().filter(|code| !code.is_also_active);
        trail.opaque.extend(opaque.map(|code| code.obstacle));

        let graph = &self.eval.graph;
        for hosted in &outline.hosted {
            let kind: &str = graph.scalars.texts.get(hosted.kind);
            if kind == MODULE && depth < query.path.len() && !hosted.code.is_also_active {
                trail.may_be_elsewhere |= query.may_be_in_module;
            } else if kind == RESOURCE && depth == query.path.len() {
                let fits = hosted.type_label == Label::NONE
                    || paths::label_name(graph, hosted.type_label) == query.type_name;
                if fits {
                    trail.declaring.insert(hosted.code.obstacle);
                } else {
                    trail.unrelated.insert(hosted.code.obstacle);
                }
            }
        }
    }

    /// Decides from `code`, which is all code that could give the protecting field a value.
    fn judge_settings(
        &mut self,
        code: Vec<InactiveCode>,
        trail: ProtectionTrail,
        query: &ProtectionQuery<'_>,
    ) -> Run<ProtectingCode> {
        let is_relevant = |group: &Option<ObstacleId>| {
            trail.declaring.contains(group) || !trail.unrelated.contains(group)
        };

        let mut settings = Vec::new();
        let mut turned_off = Set::default();
        for piece in code {
            if !is_relevant(&piece.obstacle) {
                continue;
            }
            match self.setting_value(&piece)? {
                Some(SettingValue::Off) if !piece.is_conditional => {
                    turned_off.insert(piece.obstacle);
                }
                Some(SettingValue::Off) | None => {}
                Some(value) => settings.push((piece, value)),
            }
        }
        let is_turned_off =
            |group: &Option<ObstacleId>| turned_off.contains(group) || turned_off.contains(&None);
        settings.retain(|(piece, value)| {
            *value != SettingValue::Default || !is_turned_off(&piece.obstacle)
        });

        let certain: Vec<&InactiveCode> = settings
            .iter()
            .filter(|(piece, value)| *value == SettingValue::On && !piece.is_conditional)
            .map(|(piece, _)| piece)
            .filter(|piece| piece.obstacle.is_some() && trail.declaring.contains(&piece.obstacle))
            .collect();
        let protecting: Set<_> = certain.iter().map(|piece| piece.obstacle).collect();
        if trail.declaring.is_subset(&protecting)
            && let Some(piece) = certain.iter().min_by_key(|piece| piece.assumptions)
        {
            let is_condition = matches!(self.obstacle_of(piece), Some(Obstacle::Condition { .. }));
            return Ok(ProtectingCode::Certain {
                span: self.span(piece.expr),
                is_named: is_condition && piece.assumptions == 0,
            });
        }

        if let Some((piece, _)) = settings.first() {
            return Ok(ProtectingCode::Possible(Some(self.span(piece.expr))));
        }
        let may_be_hidden = query.may_be_in_program
            && trail
                .opaque
                .iter()
                .any(|group| is_relevant(group) && !is_turned_off(group));
        Ok(if may_be_hidden || trail.may_be_elsewhere {
            ProtectingCode::Possible(None)
        } else {
            ProtectingCode::Absent
        })
    }

    /// The value that `code` gives the protecting field, or `None` if the code is only a type.
    fn setting_value(&mut self, code: &InactiveCode) -> Run<Option<SettingValue>> {
        if !code.expr.is_expression() {
            return Ok(Some(SettingValue::Unknown));
        }
        let value = match self.program.code.expr(code.expr) {
            Expr::Kind(_) => return Ok(None),
            Expr::Disjunction(_) => return Ok(Some(SettingValue::Default)),
            Expr::Bool(value) => Some(value),
            _ => self.value_of_switch(code)?,
        };
        Ok(Some(match value {
            Some(true) => SettingValue::On,
            Some(false) => SettingValue::Off,
            None => SettingValue::Unknown,
        }))
    }

    /// The value of `code`, if the code is in a loop and refers to a boolean that is set outside.
    ///
    /// No other value is reliable. Under a false condition, the setting may read the very value that
    /// has made the condition false. A field of the inactive code lacks what other structs would
    /// add to it, and a default may stand in for data that was lost together with the key.
    fn value_of_switch(&mut self, code: &InactiveCode) -> Run<Option<bool>> {
        let is_in_loop = matches!(self.obstacle_of(code), Some(Obstacle::Loop(_)));
        if !is_in_loop || !self.program.code.is_reference(code.expr) {
            return Ok(None);
        }
        let Some(Target::Node(field, _)) = self.eval.probe_reference(code.expr, code.env)?.result
        else {
            return Ok(None);
        };

        let value = self.eval.probe_node(field)?.result;
        let graph = &self.eval.graph;
        let is_inactive = graph.ancestors(field).any(|above| above == self.unknown);
        let is_default = graph.default_of(graph.deref(field)).is_some();
        Ok(match value {
            Some(Operand::Scalar(Scalar::Bool(value))) if !is_inactive && !is_default => {
                Some(value)
            }
            _ => None,
        })
    }

    /// The code that could be the value of `field` if an index, as in `sizes[size]`, had another
    /// value, or if a list had more elements. `seen` has the fields that were already searched.
    fn other_choices(&mut self, field: Node, seen: &mut Set<Node>) -> Run<Vec<InactiveCode>> {
        let mut found = Vec::new();
        if !seen.insert(field) {
            return Ok(found);
        }

        for part in self.parts_of(field) {
            match self.program.code.expr(part.expr) {
                Expr::List(_) => {
                    found.push(InactiveCode::constraint(part.expr, part.env));
                }
                _ => {
                    let choices =
                        self.nested(|search| search.other_targets(part.expr, part.env, seen))?;
                    found.extend(choices);
                }
            }
        }
        Ok(found)
    }

    /// Like [`Self::other_choices`], for an expression. Only a reference has other targets.
    fn other_targets(
        &mut self,
        expr: ExprId,
        env: FrameId,
        seen: &mut Set<Node>,
    ) -> Run<Vec<InactiveCode>> {
        let program = Arc::clone(&self.program);
        let mut found = Vec::new();
        if !program.code.is_reference(expr) {
            return Ok(found);
        }

        match program.code.expr(expr) {
            Expr::Index { base, index } if !matches!(program.code.expr(index), Expr::Text(_)) => {
                let members = self.outline_of(&[InactiveCode::constraint(base, env)])?;
                found.extend(members.named.into_values().flatten());
                found.extend(members.computed.into_iter().map(|(_, code)| code));
                found.extend(members.elements);
            }
            Expr::Select { base, label } => {
                let bases = self.nested(|search| search.other_targets(base, env, seen))?;
                let members = self.outline_of(&bases)?;
                found.extend(self.code_declaring(&members, label)?);
            }
            _ => {}
        }

        // Each choice stands alone, so a `false` in one does not turn the others off.
        for code in &mut found {
            code.is_conditional = true;
        }
        if let Some(Target::Node(target, _)) = self.eval.probe_reference(expr, env)?.result {
            found.extend(self.other_choices(target, seen)?);
        }
        Ok(found)
    }
}
