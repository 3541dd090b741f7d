//! The syntax tree of a template.

use std::collections::HashMap;

use crate::Value;

/// Templates by name; the main one is called "".
pub(super) type Templates = HashMap<String, Vec<Node>>;

#[derive(Clone, Debug)]
pub(super) enum Node {
    Text(String),
    Action(Pipeline),
    If(Pipeline, Vec<Node>, Vec<Node>),
    With(Pipeline, Vec<Node>, Vec<Node>),
    Range(Pipeline, Vec<Node>, Vec<Node>),
    Template(String, Option<Pipeline>),
    Break,
    Continue,
}

/// Commands, each of which gets the result of the one before.
#[derive(Clone, Debug, Default)]
pub(super) struct Pipeline {
    /// The variables that get the result.
    pub(super) variables: Vec<String>,
    /// Whether they are assigned (`=`) rather than declared (`:=`).
    pub(super) assigns: bool,
    pub(super) commands: Vec<Vec<Operand>>,
}

#[derive(Clone, Debug)]
pub(super) enum Operand {
    Dot,
    Nil,
    Constant(Value),
    Function(String),
    Field(Vec<String>),
    Variable(String, Vec<String>),
    Pipeline(Pipeline, Vec<String>),
    /// A function without arguments, and fields of its result.
    Call(String, Vec<String>),
}
