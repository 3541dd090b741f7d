//! Structs with a `$from`, which moves the records of all resources below them.

use pravo_cue::session::Shape;
use pravo_cue::{Map, Node, Set};
use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::Event;
use pravo_model::specification::{Demand, Group, Move};

use crate::evaluator::RootEvaluator;
use crate::meta::{MetaReader, PreviousAddress};
use crate::nodes;
use crate::tree::Tree;

/// The most previous addresses of one resource. Those of nested groups multiply.
const MOST_COMBINED: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GroupId(u32);

/// The `$from` field of a group, or of a resource that has nested resources.
pub(super) struct FromField {
    pub(super) owner: Address,
    pub(super) node: Node,
    /// The move of a resource with nested ones is reported with its body, not as a group.
    pub(super) is_resource: bool,
    /// The next enclosing group with a `$from`.
    pub(super) outer: Option<GroupId>,
}

#[derive(Default)]
pub(super) struct GroupMoves {
    fields: Vec<FromField>,
    ids: Map<Node, GroupId>,
    /// The values of the fields that have been resolved so far, in the same order.
    moves: Vec<Vec<PreviousAddress>>,
    /// The structs that only stand for a group elsewhere.
    passed: Set<Node>,
}

impl GroupMoves {
    /// Registers a `$from`, or updates it if its node has been registered before.
    pub(super) fn add(&mut self, field: FromField) -> GroupId {
        let next = GroupId(self.fields.len() as u32);
        let id = *self.ids.entry(field.node).or_insert(next);
        match self.fields.get_mut(id.0 as usize) {
            Some(known) => *known = field,
            None => self.fields.push(field),
        }
        id
    }

    /// Notes a struct that only stands for a group elsewhere. Any `$from` in it is ignored.
    pub(super) fn note_passed(&mut self, node: Node) {
        self.passed.insert(node);
    }

    /// Reads the registered `$from` fields in order, and stops at the first one that is waiting for
    /// an answer. Returns an event for each absolute previous address of a group.
    ///
    /// `moves` must get exactly one entry for each field, in the same order, because a [`GroupId`]
    /// indexes both lists. A field that is invalid or ignored therefore gets an empty entry.
    pub(super) fn resolve(
        &mut self,
        evaluator: &RootEvaluator,
        demand: &Demand,
        errors: &mut Vec<Diagnostic>,
    ) -> Vec<Event> {
        let mut events = Vec::new();
        for field in self.fields.iter().skip(self.moves.len()) {
            let moves = match evaluator.session.shape(field.node) {
                _ if nodes::ancestors(&evaluator.session, field.node)
                    .any(|node| self.passed.contains(&node)) =>
                {
                    Vec::new()
                }
                Shape::Waiting => break,
                shape
                    if shape == Shape::Bottom
                        || !nodes::failures(&evaluator.session, field.node).is_empty() =>
                {
                    errors.extend(evaluator.errors(field.node));
                    Vec::new()
                }
                _ => {
                    let from = Tree::answered(&evaluator.session, field.node);
                    if *demand == Demand::Nothing && from.find(Tree::is_unknown).is_some() {
                        Vec::new()
                    } else {
                        let mut reader = MetaReader {
                            evaluator,
                            address: &field.owner,
                            errors,
                        };
                        reader.group(&from)
                    }
                }
            };

            if !field.is_resource {
                events.extend(moves.iter().filter(|from| !from.is_relative).map(|from| {
                    Event::Group(Group {
                        address: field.owner.clone(),
                        from: from.moved.clone(),
                    })
                }));
            }
            self.moves.push(moves);
        }
        events
    }

    pub(super) fn is_resolved(&self, id: GroupId) -> bool {
        (id.0 as usize) < self.moves.len()
    }

    /// The moves of a resource, from its `own` `$from` and from the groups around it. The innermost
    /// `$from` decides, unless it is relative: a module and its caller may each have renamed
    /// something. The provider instance moves along with a group that it is in.
    pub(super) fn moves_of(
        &self,
        own: &[PreviousAddress],
        group: Option<GroupId>,
        resource: &Address,
        instance: &Address,
    ) -> Result<Vec<Move>, Diagnostic> {
        let groups = std::iter::successors(group, |id| self.fields.get(id.0 as usize)?.outer)
            .filter_map(|id| {
                Some((
                    &self.fields.get(id.0 as usize)?.owner,
                    self.moves.get(id.0 as usize)?.as_slice(),
                ))
            });
        let levels = (!own.is_empty())
            .then_some((resource, own))
            .into_iter()
            .chain(groups);

        // `open` has the addresses that the next level may move further, each with the address that
        // the provider instance has moved to so far.
        let mut found = Vec::new();
        let mut open = vec![(resource.clone(), None)];
        for (owner, entries) in levels {
            for (address, moved_instance) in open.clone() {
                for PreviousAddress { moved, is_relative } in entries {
                    let Some(from) = address.rebase(owner, &moved.from) else {
                        continue;
                    };
                    let instance: Option<Address> = moved_instance
                        .as_ref()
                        .unwrap_or(instance)
                        .rebase(owner, &moved.from)
                        .or_else(|| moved_instance.clone());
                    if *is_relative {
                        open.push((from.clone(), instance.clone()));
                    }
                    found.push(Move {
                        from,
                        instance,
                        ..*moved
                    });
                    if found.len() > MOST_COMBINED {
                        return Err(Diagnostic::error(
                            "specification.meta",
                            format!("{resource} has more than {MOST_COMBINED} previous addresses"),
                        )
                        .at(moved.span, "")
                        .with_help(
                            "remove the addresses whose moves have been applied everywhere",
                        ));
                    }
                }
            }
            if entries.iter().all(|entry| !entry.is_relative) {
                break;
            }
        }
        Ok(found)
    }
}
