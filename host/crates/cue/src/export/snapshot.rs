//! Converts nodes to a [`Tree`].
//!
//! The texts of validators and incomplete values come from the sources. A tree is charged to the
//! session's budget together with the text that it will become, so encoders need no limits of their
//! own.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{SourceMap, Span};

use super::problems::ProblemReader;
use super::tree::{Class, Code, Constraint, Content, Field, Openness, Pattern, Problem, Tree};
use crate::inspect::{details, fields};
use crate::program::{Operator, Presence};
use crate::rules::closedness;
use crate::session::{Choice, FieldClass, LimitExceeded, Session, Shape};
use crate::syntax::{ast, literal};
use crate::{Kinds, Node};

/// The value of a settled node with everything below it.
pub fn tree(session: &mut Session, node: Node, sources: &SourceMap) -> Result<Tree, LimitExceeded> {
    TreeBuilder {
        session,
        sources,
        held: 0,
        is_schema: false,
    }
    .build(node)
}

/// Like [`tree_of`](super::tree_of), with `...` in closed structs and the element types of open
/// lists, for [`definition_of`](super::definition_of).
pub fn schema_of(
    session: &mut Session,
    node: Node,
    sources: &SourceMap,
) -> Result<Tree, LimitExceeded> {
    TreeBuilder {
        session,
        sources,
        held: 0,
        is_schema: true,
    }
    .build(node)
}

/// The depth to which optional fields, patterns and element types are evaluated.
const CONSTRAINT_DEPTH: usize = 60;

/// How many times its own length a text takes in memory during an export, in which it is generated,
/// parsed and formatted.
pub(super) const TEXT_MEMORY_FACTOR: usize = 4;

struct TreeBuilder<'a> {
    session: &'a mut Session,
    sources: &'a SourceMap,
    /// The bytes that the tree takes so far, plus those of the text that will be made from it.
    held: usize,
    /// Whether `...` is recorded, with its type.
    is_schema: bool,
}

/// The spans, arguments and function names of a value's validators.
struct Validators {
    spans: Vec<Span>,
    arguments: Vec<Arc<[crate::Value]>>,
    names: Vec<Option<String>>,
}

impl TreeBuilder<'_> {
    fn build(mut self, node: Node) -> Result<Tree, LimitExceeded> {
        let tree = self.node(node, 0)?;
        self.session.hold(0, node)?;
        Ok(tree)
    }

    fn problems(&self) -> ProblemReader<'_> {
        ProblemReader {
            session: self.session,
            sources: self.sources,
        }
    }

    /// Converts a node with everything below it, and charges the result to the session's budget.
    /// `depth` is the node's distance from the top of the tree.
    fn node(&mut self, node: Node, depth: usize) -> Result<Tree, LimitExceeded> {
        self.session.check_export_depth(node, depth)?;
        let tree = stacker::maybe_grow(96 * 1024, 1024 * 1024, || self.node_inside(node, depth))?;
        self.held += own_size(&tree, depth);
        self.session.hold(self.held, node)?;
        Ok(tree)
    }

    /// Converts a node by its shape, and adds its fields and its closedness.
    fn node_inside(&mut self, node: Node, depth: usize) -> Result<Tree, LimitExceeded> {
        if matches!(self.session.shape(node), Shape::Waiting) {
            // Fields of constraints and disjuncts may not be evaluated yet.
            self.session.evaluator().settle_now(node)?;
        }

        let spans = self.session.spans(node);
        let content = match self.session.shape(node) {
            Shape::Bottom => {
                Content::Bottom(Box::new(self.problems().problem(node, &spans, depth)))
            }
            Shape::Waiting => Content::Bottom(Box::new(Problem {
                code: Code::Incomplete,
                message: "the value waits for something".to_owned(),
                path: self.session.path(node),
                source: self.problems().source(node, &spans, depth),
                spans: spans.clone(),
                causes: Vec::new(),
                is_struct: false,
            })),
            Shape::Scalar(value) => Content::Scalar(value),
            Shape::Struct { .. } => Content::Struct,
            Shape::List { open, .. } => self.list(node, open, depth)?,
            Shape::Pending(kinds) => Content::Kinds(kinds),
            Shape::Constraint {
                kinds,
                bounds,
                validators,
            } => {
                let arguments = details::validator_arguments(self.session.graph(), node);
                let names = details::validator_names(self.session.graph(), node);
                let equalities = self.equalities(node, depth)?;
                self.constraint(
                    kinds,
                    bounds,
                    equalities,
                    &Validators {
                        spans: validators,
                        arguments,
                        names,
                    },
                )
            }
            Shape::Disjunction(choices) => self.disjunction(choices, depth)?,
        };
        let mut tree = Tree {
            spans,
            ..Tree::of(content)
        };
        if matches!(tree.content, Content::Disjunction { .. }) {
            return Ok(tree);
        }

        self.fields(node, &mut tree, depth)?;
        if self.session.is_closed(node) {
            let has_ellipsis = self.is_schema
                && closedness::has_ellipsis(self.session.graph(), node)
                && self.session.allows_any(node);
            tree.openness = if has_ellipsis {
                Openness::Ellipsis
            } else {
                Openness::Closed
            };
            tree.closes_alone = closedness::is_closed_by_call(self.session.graph(), node);
        }
        Ok(tree)
    }

    /// Converts the elements of a list and, if it is `open`, the type of further elements.
    fn list(&mut self, node: Node, open: bool, depth: usize) -> Result<Content, LimitExceeded> {
        let mut elements = Vec::new();
        for arc in self.session.arcs(node) {
            if arc.class == FieldClass::Element {
                let mut element = self.node(arc.node, depth + 1)?;
                element.written = self.written(arc.node, &element);
                elements.push((arc.label.id(), element));
            }
        }
        elements.sort_by_key(|(index, _)| *index);
        let elements = elements.into_iter().map(|(_, element)| element).collect();
        let rest = if open {
            Some(Box::new(self.element_type(node, depth)?))
        } else {
            None
        };
        Ok(Content::List { elements, rest })
    }

    /// The constraint on further elements of an open list.
    fn element_type(&mut self, list: Node, depth: usize) -> Result<Tree, LimitExceeded> {
        let element = if self.is_schema && depth < CONSTRAINT_DEPTH {
            fields::element_type(self.session.evaluator(), list)
        } else {
            None
        };
        element.map_or_else(
            || Ok(Tree::of(Content::Kinds(Kinds::TOP))),
            |element| self.constraint_value(element, depth + 1),
        )
    }

    /// Converts the value of a pattern or of `...`. In a schema, a value with an error, such as a
    /// recursive type, is shown as its source text.
    fn constraint_value(&mut self, node: Node, depth: usize) -> Result<Tree, LimitExceeded> {
        let mut value = self.node(node, depth)?;
        if self.is_schema && has_final_error(&value) {
            value.written = self
                .problems()
                .source(node, &value.spans, depth)
                .map(Into::into);
        }
        Ok(value)
    }

    /// The source spelling of a scalar, if it is a single-line literal.
    fn written(&self, node: Node, tree: &Tree) -> Option<Arc<str>> {
        let Content::Scalar(value) = &tree.content else {
            return None;
        };
        let literal = |span: &Span| {
            let text = self
                .problems()
                .text(*span)
                .filter(|text| !text.contains('\n') && !text.starts_with(['-', '+']))?;
            // Data has literals of its own, which may mean something else in CUE.
            let same = match value {
                crate::Value::String(value) => {
                    literal::plain_string(text).is_some_and(|text| *text == **value)
                }
                crate::Value::Bytes(_) => {
                    matches!(literal::string(text), Ok(literal::Text::Bytes(_)))
                }
                crate::Value::Number(_) => literal::number(text).is_ok(),
                _ => false,
            };
            same.then(|| text.into())
        };
        self.session.spans(node).iter().find_map(literal)
    }

    /// Adds the fields and patterns of a node to its tree, including the optional fields that are
    /// not set.
    fn fields(&mut self, node: Node, tree: &mut Tree, depth: usize) -> Result<(), LimitExceeded> {
        let mut arcs = self.session.arcs(node);
        let is_struct = match &tree.content {
            Content::Struct => true,
            // An incomplete struct shows the fields that it has so far.
            Content::Bottom(problem) => {
                problem.code.is_incomplete() && self.session.is_struct(node)
            }
            _ => false,
        };

        // Merge the unset optional fields into the order of the others. A value that is not a
        // struct can only have hidden fields and definitions.
        let braces = !matches!(tree.content, Content::Bottom(_));
        if (is_struct || braces) && depth < CONSTRAINT_DEPTH {
            let mut constraints = self.session.constraints(node)?;
            if !is_struct {
                constraints.retain(|arc| arc.class != FieldClass::Regular);
            }
            if !constraints.is_empty() {
                let nodes: Vec<Node> = constraints.iter().map(|arc| arc.node).collect();
                let order = self.session.ordered_with(node, &nodes);
                let place: HashMap<crate::Label, usize> = order
                    .into_iter()
                    .enumerate()
                    .map(|(at, node)| (self.session.label(node), at))
                    .collect();
                arcs.extend(constraints);
                arcs.sort_by_key(|arc| place.get(&arc.label).copied().unwrap_or(usize::MAX));
            }
        }

        for arc in arcs {
            let class = match arc.class {
                FieldClass::Regular => Class::Regular,
                FieldClass::Hidden => Class::Hidden,
                FieldClass::Definition => Class::Definition,
                FieldClass::HiddenDefinition => Class::HiddenDefinition,
                FieldClass::Element => continue,
            };
            let constraint = match arc.presence {
                Presence::Member => None,
                Presence::Required => Some(ast::Constraint::Required),
                Presence::Optional => Some(ast::Constraint::Optional),
            };
            let mut value = self.node(arc.node, depth + 1)?;
            if arc.presence == Presence::Optional && has_final_error(&value) {
                // An optional field with an error shows its source.
                value.written = self
                    .problems()
                    .source(arc.node, &value.spans, depth + 1)
                    .map(Into::into);
            }
            let name: Arc<str> = self.session.label_name(arc.label).into();
            let attributes: Vec<Arc<str>> = self
                .session
                .attributes(arc.node)
                .into_iter()
                .map(Into::into)
                .collect();
            self.held += TEXT_MEMORY_FACTOR * name.len()
                + attributes.iter().map(|text| text.len()).sum::<usize>();
            let is_name_secret = class == Class::Regular && self.session.is_secret_key(node, &name);
            tree.fields.push(Field {
                name,
                is_name_secret,
                class,
                foreign: self.is_foreign(arc.label, class),
                constraint,
                value,
                attributes,
            });
        }

        let may_be_struct =
            matches!(&tree.content, Content::Kinds(kinds) if kinds.contains(Kinds::TOP));
        if (is_struct || may_be_struct) && depth < CONSTRAINT_DEPTH {
            for (label, value) in self.session.patterns(node)? {
                let label = self.node(label, depth + 1)?;
                let value = self.constraint_value(value, depth + 1)?;
                tree.patterns.push(Pattern { label, value });
            }
        }
        Ok(())
    }

    /// Whether a label is hidden and belongs to a package other than the main package.
    fn is_foreign(&self, label: crate::Label, class: Class) -> bool {
        let main = self
            .session
            .program()
            .packages
            .first()
            .map_or("", |package| &package.path);
        matches!(class, Class::Hidden | Class::HiddenDefinition)
            && self.session.label_package(label) != main
    }

    /// Converts the bounds `==x` and `!=x` of a node whose operands are structs or lists.
    fn equalities(&mut self, node: Node, depth: usize) -> Result<Vec<Constraint>, LimitExceeded> {
        let mut out = Vec::new();
        for (operator, target) in details::equalities(self.session.graph(), node) {
            let operand = Box::new(self.node(target, depth + 1)?);
            out.extend(
                bound_operator(operator).map(|operator| Constraint::Bound { operator, operand }),
            );
        }
        Ok(out)
    }

    /// The content of a value that is not concrete: its bounds and validators, or only its kinds if
    /// it has neither.
    fn constraint(
        &self,
        kinds: Kinds,
        bounds: Vec<(Operator, crate::Value)>,
        equalities: Vec<Constraint>,
        validators: &Validators,
    ) -> Content {
        let bound = |(operator, value): (Operator, crate::Value)| {
            let operand = Box::new(Tree::of(Content::Scalar(value)));
            bound_operator(operator).map(|operator| Constraint::Bound { operator, operand })
        };
        let mut constraints: Vec<Constraint> = bounds
            .into_iter()
            .filter_map(bound)
            .chain(equalities)
            .collect();

        let Validators {
            spans,
            arguments,
            names,
        } = validators;
        for (at, span) in spans.iter().enumerate() {
            let written = self.problems().text(*span).unwrap_or("_");
            // A function that is called through an alias is shown by its own name.
            let (callee, rest) = written.split_at(written.find('(').unwrap_or(written.len()));
            let function = match names.get(at) {
                Some(Some(own)) if !callee.contains('.') => own.as_str(),
                _ => callee,
            };
            let written = &*format!("{}{rest}", function);
            let evaluated = arguments
                .get(at)
                .and_then(|arguments| evaluated_call(written, arguments));

            // A validator that is only named gets `()`. A function that is used as a value has no
            // entry in `arguments`, and keeps its bare name.
            let is_function = arguments.get(at).is_none();
            let called = if is_function || written.contains('(') {
                written.to_owned()
            } else {
                format!("{written}()")
            };
            constraints.push(Constraint::Validator(evaluated.unwrap_or(called).into()));
        }

        if constraints.is_empty() {
            Content::Kinds(kinds)
        } else {
            Content::Constraints { kinds, constraints }
        }
    }

    /// Converts the branches of a disjunction, with the defaults first.
    fn disjunction(
        &mut self,
        choices: Vec<(Choice, bool)>,
        depth: usize,
    ) -> Result<Content, LimitExceeded> {
        let mut defaults = Vec::new();
        let mut others = Vec::new();
        for (choice, is_default) in choices {
            let tree = match choice {
                Choice::Scalar(value) => Tree::of(Content::Scalar(value)),
                Choice::Kinds(kinds) => Tree::of(Content::Kinds(kinds)),
                Choice::Node(node) => self.node(node, depth + 1)?,
            };
            if is_default {
                defaults.push(tree)
            } else {
                others.push(tree)
            }
        }
        let count = defaults.len();
        defaults.extend(others);
        Ok(Content::Disjunction {
            branches: defaults,
            defaults: count,
        })
    }
}

/// Whether a value, or one of its fields or elements, is a final error.
fn has_final_error(tree: &Tree) -> bool {
    let elements = if let Content::List { elements, .. } = &tree.content {
        elements.as_slice()
    } else {
        &[]
    };
    let members = tree
        .fields
        .iter()
        .filter(|field| field.constraint.is_none())
        .map(|field| &field.value);
    tree.problem()
        .is_some_and(|problem| !problem.code.is_incomplete())
        || elements.iter().chain(members).any(has_final_error)
}

/// The bytes of a tree node and its text, without its children.
fn own_size(tree: &Tree, depth: usize) -> usize {
    let text = match &tree.content {
        Content::Scalar(value) => value.size(),
        Content::Bottom(problem) => {
            let causes = problem
                .causes
                .iter()
                .map(|cause| size_of::<Problem>() + cause.message.len() + cause.path.len());
            size_of::<Problem>()
                + problem.message.len()
                + problem.path.len()
                + problem.source.as_ref().map_or(0, String::len)
                + causes.sum::<usize>()
        }
        Content::Constraints { constraints, .. } => {
            let length = |constraint: &Constraint| {
                if let Constraint::Validator(text) = constraint {
                    text.len()
                } else {
                    0
                }
            };
            constraints
                .iter()
                .map(|constraint| size_of::<Constraint>() + length(constraint))
                .sum()
        }
        Content::Struct
        | Content::List { .. }
        | Content::Kinds(_)
        | Content::Disjunction { .. } => 0,
    };
    let indent = 4 * depth;
    size_of::<Field>() + tree.spans.len() * size_of::<Span>() + TEXT_MEMORY_FACTOR * (text + indent)
}

/// The operator of a bound.
fn bound_operator(operator: Operator) -> Option<ast::UnaryOperator> {
    use ast::UnaryOperator as U;
    Some(match operator {
        Operator::Less => U::Less,
        Operator::LessOrEqual => U::LessOrEqual,
        Operator::Greater => U::Greater,
        Operator::GreaterOrEqual => U::GreaterOrEqual,
        Operator::NotEqual => U::NotEqual,
        Operator::Equal => U::Equal,
        Operator::Match => U::Match,
        Operator::NotMatch => U::NotMatch,
        _ => return None,
    })
}

/// A call as it is written, but with the values of its arguments, where these are scalars.
fn evaluated_call(written: &str, arguments: &[crate::Value]) -> Option<String> {
    let (function, _) = written.split_once('(')?;
    let scalar = |value: &crate::Value| {
        !matches!(value.kinds(), Kinds::LIST | Kinds::STRUCT) && value.is_concrete()
    };
    if arguments.is_empty() || !arguments.iter().all(scalar) {
        return None;
    }
    let mut out = format!("{}(", function.trim_end());
    for (at, value) in arguments.iter().enumerate() {
        out.push_str(if at > 0 { ", " } else { "" });
        super::cue::scalar(&mut out, value);
    }
    out.push(')');
    Some(out)
}
