//! Chooses the obstacles that explain a missing resource, or a missing field of any other value.

use std::rc::Rc;
use std::sync::Arc;

use super::hints::SimilarFields;
use super::names::{self, LabelPiece};
use super::obstacles::Obstacle;
use super::outline::{InactiveCode, InactiveOutline, code_constraining};
use super::values::WantedDetail;
use super::{AbsenceSearch, FindingKind};
use crate::graph::{ROOT, Run, Scalar, StructInfo, paths};
use crate::intern::Label;
use crate::program::{Declared, Presence};
use crate::{Node, Set};

/// How many reasons are given if several are equally likely.
const MOST_REASONS: usize = 3;

/// How many pieces of code that declare a missing field are checked for the resource.
const MOST_CANDIDATES: usize = 24;

/// The arguments of `@host` for a resource, and for a struct that has resources of its own.
pub(super) const RESOURCE: &str = "resource";
pub(super) const MODULE: &str = "module";

/// Whether some inactive code would put the resource at its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ResourceFit {
    Certain,
    Possible,
    Impossible,
}

/// The resource that is looked for, relative to some field.
#[derive(Clone, Copy)]
struct WantedResource<'w> {
    path: &'w [Label],
    type_name: &'w str,
}

/// The inactive code for one field on the path of a resource, if that field does not exist.
pub(super) struct MissingLevel {
    /// Whether any inactive code would declare the field.
    is_declared: bool,
    /// The code that would declare the field and whose obstacle can be a reason. The most likely
    /// comes first.
    candidates: Vec<InactiveCode>,
    /// The code that would apply to the field once it is declared.
    constraints: Vec<InactiveCode>,
    /// What the declaring code and the constraints together would declare inside the field.
    outline: InactiveOutline,
}

/// The best candidates so far. Fewer assumptions count first, and a better fit breaks a tie.
#[derive(Default)]
struct BestFit {
    /// The number of assumptions and the fit that the candidates share. Lower is better.
    rank: Option<(u32, ResourceFit)>,
    candidates: Vec<InactiveCode>,
}

impl BestFit {
    fn into_reasons(mut self) -> Vec<InactiveCode> {
        keep_most_likely(&mut self.candidates);
        self.candidates
    }
}

impl AbsenceSearch<'_> {
    /// Explains why there is no resource of a type at `path`. Follows the path from the root as far
    /// as it exists.
    pub(super) fn explain_resource(&mut self, mut path: &[Label], type_name: &str) -> Run<()> {
        let mut field = ROOT;
        while let [label, rest @ ..] = path {
            let parent = self.value_node(field)?;
            let Some(child) = self.eval.graph.field(parent, *label) else {
                let wanted = WantedResource {
                    path: rest,
                    type_name,
                };
                return self.explain_missing_step(field, *label, wanted);
            };
            self.draft.existing_path.push(child);
            field = child;
            path = rest;
        }
        self.explain_other_value(field, type_name)
    }

    /// Explains a resource whose path breaks off at `field`, which has no member `label`. `wanted`
    /// holds the rest of the path, below `label`.
    ///
    /// The reasons come from inactive code, which is code that a false condition, a missing
    /// iteration or another variant has kept from running. An assumption is an unknown element or
    /// name that had to be supposed for such code to declare the path; fewer are more likely.
    fn explain_missing_step(
        &mut self,
        field: Node,
        label: Label,
        wanted: WantedResource<'_>,
    ) -> Run<()> {
        let node = self.value_node(field)?;
        let missing = [&[label], wanted.path].concat();
        let levels = self.missing_levels(node, &missing)?;

        // The deepest level has the fewest candidates, since they have to declare the most.
        let mut best = BestFit::default();
        for (depth, level) in levels.iter().enumerate().rev() {
            let below = WantedResource {
                path: wanted.path.get(depth..).unwrap_or_default(),
                ..wanted
            };
            self.find_best_fit(&mut best, &level.candidates, &level.constraints, below)?;
            if best.rank == Some((0, ResourceFit::Certain)) {
                break;
            }
        }
        let reasons = best.into_reasons();

        // Prefer a reason without assumptions, then an excluded file, then a reason with
        // assumptions.
        if reasons.iter().any(|code| code.assumptions == 0) {
            return self.explain_obstacles(&reasons, None);
        }
        if self.explain_exclusion(node, &missing, "declared") {
            return Ok(());
        }
        if !reasons.is_empty() {
            self.explain_obstacles(&reasons, None)?;
            self.point_to_new_name(node, label)?;

            // A loop could give any name, but the field may have been written out like its
            // siblings.
            let is_computed = !self.outline_of_node(node)?.named.contains_key(&label);
            if is_computed && self.has_written_name(node) {
                let missing = self.name_of_member(node, label);
                let text = format!("no other code declares {missing}");
                self.add_finding(FindingKind::Undeclared, text, &[]);
            }
            return Ok(());
        }
        if self.explain_exclusion_of_computed_name(node, label) {
            return Ok(());
        }

        // No inactive code declares the field, but a computed label may now give another name.
        let renamed = self.other_names(node, label);
        let constraints = levels.first().map_or(&[][..], |level| &level.constraints);
        let mut best = BestFit::default();
        self.find_best_fit(&mut best, &renamed, constraints, wanted)?;
        if best.rank.is_some() {
            self.explain_obstacles(&best.into_reasons(), None)?;
            return self.point_to_new_name(node, label);
        }

        self.explain_undeclared(field, label, wanted.path.is_empty())?;
        self.with_substeps(|search| search.point_to_similar(node, label, SimilarFields::NewOrStray))
    }

    /// Whether a struct has a regular field whose name is written out, and not computed.
    fn has_written_name(&mut self, node: Node) -> bool {
        if !self.spend_comparisons(self.eval.graph.node(node).structs.len()) {
            return false;
        }
        self.written_literals(node)
            .iter()
            .flat_map(|info| self.program.code.declarations(info.literal))
            .any(|declared| matches!(declared, Declared::Field(field) if field.label.is_regular()))
    }

    /// The inactive code for each step of a path that does not exist below a node, as far as there
    /// is any. Many deleted resources have the same first steps, so each step is cached.
    fn missing_levels(&mut self, node: Node, path: &[Label]) -> Run<Vec<Rc<MissingLevel>>> {
        let mut levels: Vec<Rc<MissingLevel>> = Vec::new();
        for (depth, label) in path.iter().enumerate() {
            let key = (node, path.iter().take(depth + 1).copied().collect());
            let level = match self.missing_levels.get(&key) {
                Some(known) => Rc::clone(known),
                None => {
                    let level = match levels.last() {
                        Some(above) => self.missing_level(&above.outline, *label, Vec::new())?,
                        None => {
                            let outline = self.outline_of_node(node)?;
                            let active = self.active_constraints(node, *label);
                            self.missing_level(&outline, *label, active)?
                        }
                    };
                    self.missing_levels.insert(key, Rc::clone(&level));
                    level
                }
            };

            let is_last = !level.is_declared;
            levels.push(level);
            if is_last {
                break;
            }
        }
        Ok(levels)
    }

    /// Collects the inactive code for the missing field `label`, given the outline of its parent
    /// and the active `constraints` that would apply to the field.
    ///
    /// An outline lists the fields that inactive code would declare. Code without an obstacle
    /// belongs to a constraint that only lacks a field to apply to, so it cannot be a reason and
    /// joins the constraints.
    fn missing_level(
        &mut self,
        above: &InactiveOutline,
        label: Label,
        mut constraints: Vec<InactiveCode>,
    ) -> Run<Rc<MissingLevel>> {
        let (declaring, supplied): (Vec<_>, Vec<_>) = self
            .code_declaring(above, label)?
            .into_iter()
            .partition(|code| code.obstacle.is_some());
        constraints.extend(supplied);
        constraints.extend(code_constraining(above, label));
        constraints.truncate(MOST_CANDIDATES);

        let is_declared = !declaring.is_empty();
        let outline = if is_declared {
            self.outline_of(&[declaring.as_slice(), &constraints].concat())?
        } else {
            InactiveOutline::default()
        };
        let mut candidates = self.plausible_reasons(declaring);
        candidates.truncate(MOST_CANDIDATES);
        Ok(Rc::new(MissingLevel {
            is_declared,
            candidates,
            constraints,
            outline,
        }))
    }

    /// Reports that no code at all declares `label` in `field`, and says where `field` comes from.
    /// `is_resource` is set if `label` is the last step of the resource's path.
    fn explain_undeclared(&mut self, field: Node, label: Label, is_resource: bool) -> Run<()> {
        let node = self.value_node(field)?;
        let name = self.name_of_node(node);

        let detail = if label.is_index() {
            let text = format!("{name} has no element at index");
            self.add_with_last_word(FindingKind::Undeclared, text, label.id().to_string(), &[]);
            WantedDetail::Members
        } else if is_resource {
            let text = "nothing declares it any more".to_owned();
            self.add_finding(FindingKind::Undeclared, text, &[]);
            WantedDetail::Place
        } else {
            let missing = self.name_of_member(node, label);
            let text = format!("nothing declares {missing} any more");
            self.add_finding(FindingKind::Undeclared, text, &[]);
            WantedDetail::Place
        };

        if field == ROOT {
            return Ok(());
        }
        self.with_substeps(|search| {
            search.describe_field(field, &name, &detail)?;
            search.name_definitions(node);
            search.explain_exclusion(node, &[], "extended");
            Ok(())
        })
    }

    /// Names the definitions that a struct is an instance of, since the missing field may have been
    /// removed from one of them.
    fn name_definitions(&mut self, node: Node) {
        let mut definitions = self.referenced_by(node);
        definitions.retain(|target| self.eval.graph.node(*target).label.is_definition());
        for definition in definitions.into_iter().take(MOST_REASONS) {
            let places = self.places_of_field(definition);
            if !places.is_empty() && self.draft.described.insert(definition) {
                let name = self.name_of_node(definition);
                let text = format!("it comes from {name}{}", self.in_parentheses(&places));
                self.add_finding(FindingKind::Value, text, &places);
            }
        }
    }

    /// Explains a path that exists, but is not that of a resource.
    fn explain_other_value(&mut self, field: Node, type_name: &str) -> Run<()> {
        let node = self.value_node(field)?;
        let places = self.places_of_field(node);
        let at = self.in_parentheses(&places);

        let state = self.eval.graph.state(node);
        let is_hosted = state.is_some_and(|own| own.host.is_some());
        let owner = state.and_then(|own| own.owner);
        if let Some(owner) = owner.filter(|owner| self.eval.graph.deref(*owner) != node) {
            let original = self.name_of_node(owner);
            let text = format!("it is now only another name for {original}{at}");
            self.add_finding(FindingKind::Undeclared, text, &places);
            return Ok(());
        }

        if !is_hosted {
            let outline = self.outline_of_node(node)?;
            let wanted = WantedResource {
                path: &[],
                type_name,
            };
            let fitting = self.code_with_resource(&outline, wanted);
            let mut reasons = self.plausible_reasons(fitting);
            keep_most_likely(&mut reasons);
            if !reasons.is_empty() {
                return self.explain_obstacles(&reasons, None);
            }
        }

        let text = format!("the field is no longer a resource of the type {type_name}{at}");
        self.add_finding(FindingKind::Undeclared, text, &places);
        self.with_substeps(|search| {
            search.explain_exclusion(node, &[], "extended");
            search.point_to_similar_ancestors(node)
        })
    }

    /// Explains why a value that something reads has no field `label`.
    pub(super) fn explain_missing_field(
        &mut self,
        field: Node,
        name: &str,
        label: Label,
        similar: SimilarFields,
    ) -> Run<()> {
        let node = self.value_node(field)?;
        let outline = self.outline_of_node(node)?;
        let declaring = self.code_declaring(&outline, label)?;
        let mut reasons = self.plausible_reasons(declaring);
        keep_most_likely(&mut reasons);

        self.explain_obstacles(&reasons, Some("declared"))?;
        let is_excluded = self.explain_exclusion(node, &[label], "declared");
        if !is_excluded && reasons.iter().all(|code| code.assumptions > 0) {
            let detail = if label.is_index() {
                WantedDetail::Members
            } else {
                WantedDetail::Place
            };
            if field != ROOT {
                self.describe_field(field, name, &detail)?;
                self.with_substeps(|search| {
                    search.name_definitions(node);
                    Ok(())
                })?;
            }
            self.point_to_similar(node, label, similar)?;
        }
        Ok(())
    }

    /// Drops the code whose obstacle cannot be a reason, and puts the most likely first.
    pub(super) fn plausible_reasons(&self, mut found: Vec<InactiveCode>) -> Vec<InactiveCode> {
        found.retain(|code| match self.obstacle_of(code) {
            _ if code.is_also_active => false,
            // A further iteration could only add a name that depends on the loop's variables.
            Some(Obstacle::Loop(obstacle)) => obstacle.is_empty || !code.needed.is_empty(),
            other => other.is_some(),
        });

        // A loop that runs is a better reason than one that is behind a false condition as well.
        found.sort_by_key(|code| {
            let is_loop = matches!(self.obstacle_of(code), Some(Obstacle::Loop(_)));
            (code.assumptions, !is_loop, code.obstacle)
        });
        found
    }

    /// Adds the candidates that would bring the resource back, unless `best` has better ones.
    ///
    /// Candidates are ranked first by the number of unknown elements and names that they assume,
    /// and then by how certain they are to declare the resource. Lower is better, and `best` keeps
    /// all candidates of the best rank.
    fn find_best_fit(
        &mut self,
        best: &mut BestFit,
        candidates: &[InactiveCode],
        constraints: &[InactiveCode],
        wanted: WantedResource<'_>,
    ) -> Run<()> {
        for candidate in candidates.iter().take(MOST_CANDIDATES) {
            if best
                .rank
                .is_some_and(|(fewest, _)| fewest < candidate.assumptions)
            {
                continue;
            }
            let code = [std::slice::from_ref(candidate), constraints].concat();
            let fit = self.fit_of(code, wanted)?;
            let rank = (candidate.assumptions, fit);
            if fit == ResourceFit::Impossible || best.rank.is_some_and(|best| best < rank) {
                continue;
            }
            if best.rank != Some(rank) {
                best.candidates.clear();
                best.rank = Some(rank);
            }
            best.candidates.push(candidate.clone());
        }
        Ok(())
    }

    /// Judges whether some inactive code would declare the wanted resource, by outlining the code
    /// one level of the path at a time.
    fn fit_of(
        &mut self,
        mut code: Vec<InactiveCode>,
        mut wanted: WantedResource<'_>,
    ) -> Run<ResourceFit> {
        let mut fit = ResourceFit::Impossible;
        loop {
            let outline = self.outline_of(&code)?;
            if !self.code_with_resource(&outline, wanted).is_empty() {
                return Ok(ResourceFit::Certain);
            }
            if !outline.opaque.is_empty() {
                fit = ResourceFit::Possible;
            }

            let [label, rest @ ..] = wanted.path else {
                return Ok(fit);
            };
            code = self.code_declaring(&outline, *label)?;
            if code.is_empty() {
                return Ok(fit);
            }
            code.extend(code_constraining(&outline, *label));
            wanted.path = rest;
        }
    }

    /// The code in an outline that is the wanted resource, or a module that may contain it.
    fn code_with_resource(
        &self,
        outline: &InactiveOutline,
        wanted: WantedResource<'_>,
    ) -> Vec<InactiveCode> {
        let graph = &self.eval.graph;
        let mut found = Vec::new();
        for hosted in &outline.hosted {
            let kind: &str = graph.scalars.texts.get(hosted.kind);
            let fits = if wanted.path.is_empty() {
                kind == RESOURCE && paths::label_name(graph, hosted.type_label) == wanted.type_name
            } else {
                kind == MODULE
            };
            if fits {
                found.push(hosted.code.clone());
            }
        }
        found
    }

    /// The patterns, optional fields and element types of a node that would apply to a new field.
    pub(super) fn active_constraints(&mut self, node: Node, label: Label) -> Vec<InactiveCode> {
        let mut found = Vec::new();
        let Some(state) = self.eval.graph.state(node) else {
            return self.optional_declarations(node, label);
        };
        let patterns = state.patterns.clone();
        let rests = state.list.iter().flat_map(|list| &list.rests);
        for rest in rests.filter_map(|(_, rest)| *rest) {
            found.push(InactiveCode::constraint(rest.expr, rest.env));
        }

        for pattern in patterns {
            if label.is_regular() && self.eval.matches(&pattern.matcher, label) {
                let env = self.env_of_slot(pattern.slot, pattern.env, label);
                found.push(InactiveCode::constraint(pattern.slot.value, env));
            }
        }
        found.extend(self.optional_declarations(node, label));
        found
    }

    /// The values of the optional and required declarations of `label` in a node's written
    /// literals.
    fn optional_declarations(&mut self, node: Node, label: Label) -> Vec<InactiveCode> {
        let program = Arc::clone(&self.program);
        let mut found = Vec::new();
        if !self.eval.graph.node(node).has_constraints {
            return found;
        }
        for StructInfo { literal, frame, .. } in self.written_literals(node) {
            self.eval.graph.count_visits(1);
            for declared in program.code.declarations(literal) {
                if let Declared::Field(field) = declared
                    && field.label == label
                    && field.presence != Presence::Member
                {
                    let env = self.env_of_slot(field.slot, frame, label);
                    found.push(InactiveCode::constraint(field.slot.value, env));
                }
            }
        }
        found
    }

    /// The written literals of a node, with only the first iteration of each. A large loop may lose
    /// many keys at once, so the result is cached.
    fn distinct_literals_of(&mut self, node: Node) -> Rc<[StructInfo]> {
        if let Some(known) = self.distinct_literals.get(&node) {
            return Rc::clone(known);
        }
        let mut seen = Set::default();
        let mut literals = self.written_literals(node);
        literals.retain(|info| seen.insert(info.literal));

        let literals: Rc<[StructInfo]> = literals.into();
        self.distinct_literals.insert(node, Rc::clone(&literals));
        literals
    }

    /// The fields of a node whose computed labels could give the name `missing` if their operands
    /// had other values.
    pub(super) fn other_names(&mut self, node: Node, missing: Label) -> Vec<InactiveCode> {
        let literals = self.distinct_literals_of(node);
        if !missing.is_regular() || !self.spend_comparisons(literals.len()) {
            return Vec::new();
        }
        let program = Arc::clone(&self.program);
        let name = paths::label_name(&self.eval.graph, missing);

        let mut found = Vec::new();
        for &StructInfo { literal, frame, .. } in literals.iter() {
            for declared in program.code.declarations(literal) {
                let Declared::Dynamic { label, slot, .. } = declared else {
                    continue;
                };
                let pieces: Vec<LabelPiece> = self
                    .parts_of_label(*label)
                    .into_iter()
                    .map(|part| match Scalar::literal(program.code.expr(part)) {
                        Some(scalar) => LabelPiece::Text(self.text_in_name(scalar)),
                        None => LabelPiece::Unknown(part, frame),
                    })
                    .filter(|piece| !matches!(piece, LabelPiece::Text(text) if text.is_empty()))
                    .collect();
                if names::solve(&pieces, &name).is_some() {
                    let obstacle = Obstacle::OtherName {
                        label: *label,
                        env: frame,
                    };
                    let env = self.env_of_slot(*slot, frame, missing);
                    found.push(self.code_behind(obstacle, slot.value, env));
                }
            }
        }
        found
    }
}

/// Keeps a few of the sorted candidates that need no more assumptions than the first.
pub(super) fn keep_most_likely(candidates: &mut Vec<InactiveCode>) {
    let fewest = candidates.first().map_or(0, |first| first.assumptions);
    let mut obstacles = Set::default();
    candidates.retain(|code| code.assumptions == fewest && obstacles.insert(code.obstacle));
    candidates.truncate(MOST_REASONS);
}
