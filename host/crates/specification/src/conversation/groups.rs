//! Structs with a `$from`, which moves the records of all resources below them.

use pravo_cue::Node;
use pravo_cue::session::Shape;
use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::Event;
use pravo_model::specification::{Demand, Group, Move};

use crate::evaluator::RootEvaluator;
use crate::meta::MetaReader;
use crate::tree::Tree;

#[derive(Clone, Copy, Debug)]
pub(super) struct GroupId(u32);

pub(super) struct FromField {
    pub(super) owner: Address,
    pub(super) node: Node,
    /// The move of a resource with nested ones is reported with its body, not as a group.
    pub(super) is_resource: bool,
}

#[derive(Default)]
pub(super) struct Groups {
    fields: Vec<FromField>,
    /// The values of the fields that have been resolved so far, in the same order.
    moves: Vec<Vec<Move>>,
}

impl Groups {
    pub(super) fn add(&mut self, field: FromField) -> GroupId {
        let id = GroupId(self.fields.len() as u32);
        self.fields.push(field);
        id
    }

    /// Resolves the fields in order, stopping at the first one that is waiting for an answer.
    pub(super) fn resolve(
        &mut self,
        evaluator: &RootEvaluator,
        demand: &Demand,
        errors: &mut Vec<Diagnostic>,
    ) -> Vec<Event> {
        let mut events = Vec::new();
        for field in self.fields.iter().skip(self.moves.len()) {
            let moves = match evaluator.session.shape(field.node) {
                Shape::Waiting => break,
                Shape::Bottom => {
                    errors.extend(evaluator.errors(field.node));
                    Vec::new()
                }
                _ => Some(Tree::answered(&evaluator.session, field.node))
                    .filter(|from| {
                        *demand != Demand::Nothing || from.find(Tree::is_unknown).is_none()
                    })
                    .map(|from| {
                        MetaReader {
                            evaluator,
                            address: &field.owner,
                            errors,
                        }
                        .group(&from)
                    })
                    .unwrap_or_default(),
            };
            if !field.is_resource {
                events.extend(moves.iter().map(|from| {
                    Event::Group(Group {
                        address: field.owner.clone(),
                        from: from.clone(),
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

    /// The moves of a resource in a group. Its provider instance moves along if it is in the group
    /// too.
    pub(super) fn moves_of(
        &self,
        id: GroupId,
        resource: &Address,
        instance: &Address,
    ) -> Vec<Move> {
        let Some((field, moves)) = self
            .fields
            .get(id.0 as usize)
            .zip(self.moves.get(id.0 as usize))
        else {
            return Vec::new();
        };
        let group = &field.owner;
        let of_resource = |moved: &Move| {
            Some(Move {
                from: resource.rebase(group, &moved.from)?,
                instance: instance.rebase(group, &moved.from),
                ..*moved
            })
        };
        moves.iter().filter_map(of_resource).collect()
    }
}
