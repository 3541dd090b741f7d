//! Reads values.

use std::sync::Arc;

use pravo_diag::Diagnostic;

use super::control::Session;
use crate::graph::{Disjunct, NO_NODE};
use crate::inspect::{Choice, Concrete, FieldClass, Shape, shapes};
use crate::program::Presence;
use crate::{Node, Value};

impl Session {
    /// The concrete scalar of a node or of its default.
    pub fn scalar(&self, node: Node) -> Option<Value> {
        let node = self.eval.graph.deref(node);
        let data = self.eval.graph.node(node);
        if let Some(scalar) = data.scalar {
            return Some(self.eval.graph.scalars.value(scalar));
        }
        match self.eval.graph.default_of(node)? {
            Disjunct::Scalar(scalar) => Some(self.eval.graph.scalars.value(scalar)),
            Disjunct::Node(node) if node != NO_NODE => self.scalar(node),
            _ => None,
        }
    }

    /// A settled value as a tree: defaults taken, regular fields only; what is not concrete is
    /// [`Value::Partial`]. The first error at or below it, if there is one.
    pub fn tree(&self, node: Node) -> Result<Value, Box<Diagnostic>> {
        self.tree_inner(node, 0)
    }

    /// [`Self::tree`] for a node that is `depth` levels below the top.
    fn tree_inner(&self, node: Node, depth: u32) -> Result<Value, Box<Diagnostic>> {
        let node = self.eval.graph.deref(node);
        if depth > 1_000 {
            return Err(Box::new(
                Diagnostic::error("cue.limit", "the value is nested too deeply")
                    .with_path(self.path(node)),
            ));
        }

        stacker::maybe_grow(64 * 1024, 1024 * 1024, || match self.shape(node) {
            Shape::Bottom => Err(Box::new(
                self.eval
                    .report()
                    .diagnostic(self.eval.graph.node(node).bottom),
            )),
            Shape::Scalar(value) => Ok(value),
            Shape::Struct { open_ended: true } | Shape::Waiting => Ok(Value::Partial {
                kinds: self.eval.graph.node(node).kinds,
                unknown: true,
            }),
            Shape::Struct { .. } => {
                let mut fields = Vec::new();
                for arc in self.arcs(node) {
                    if let (FieldClass::Regular, Presence::Member) = (arc.class, arc.presence) {
                        let value = self.tree_inner(arc.node, depth + 1)?;
                        fields.push((
                            Arc::clone(self.eval.graph.scalars.texts.get(arc.label.text())),
                            value,
                        ));
                    }
                }
                Ok(Value::Struct(fields))
            }
            Shape::List { .. } => {
                let mut elements: Vec<(u32, Value)> = Vec::new();
                for arc in self
                    .arcs(node)
                    .into_iter()
                    .filter(|arc| arc.class == FieldClass::Element)
                {
                    elements.push((arc.label.id(), self.tree_inner(arc.node, depth + 1)?));
                }
                elements.sort_by_key(|(index, _)| *index);
                Ok(Value::List(
                    elements.into_iter().map(|(_, value)| value).collect(),
                ))
            }
            Shape::Pending(kinds) => Ok(Value::Partial {
                kinds,
                unknown: true,
            }),
            Shape::Constraint { kinds, .. } => Ok(Value::Partial {
                kinds,
                unknown: false,
            }),
            Shape::Disjunction(_) => match self.default_choice(node) {
                Some(Choice::Scalar(value)) => Ok(value),
                Some(Choice::Node(node)) => self.tree_inner(node, depth + 1),
                _ => Ok(Value::Partial {
                    kinds: self.eval.graph.node(node).kinds,
                    unknown: false,
                }),
            },
        })
    }

    /// The shape of a node. Defaults are not taken.
    pub fn shape(&self, node: Node) -> Shape {
        shapes::shape(&self.eval.graph, node)
    }

    /// The top level of a concrete node. `None` if it is not concrete or lacks a required field.
    pub(crate) fn concrete(&self, node: Node) -> Option<Concrete> {
        shapes::concrete(&self.eval.graph, &self.eval.order, node)
    }

    /// The default of a disjunction, if it has one that is decided.
    pub fn default_choice(&self, node: Node) -> Option<Choice> {
        shapes::default_choice(&self.eval.graph, node)
    }
}
