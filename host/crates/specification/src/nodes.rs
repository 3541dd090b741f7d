//! Queries on the nodes of a CUE session: relatives, progress, and the references that a value came
//! through.

use pravo_cue::program::Presence;
use pravo_cue::session::{
    Choice, FailureId, Origin, Outcome, Question, SENSITIVE_KEY, Session, Shape,
};
use pravo_cue::{Label, LabelKind, Node, QuestionId, Set};
use pravo_model::specification::Kind;
use pravo_model::{Path, PathStep};

/// The argument of the `@host` attribute, which generated packages put on structs whose unset
/// fields pravo supplies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HostKind {
    Provider,
    Body(Kind),
    Function,
    /// A Terraform module, or the project.
    Module,
    /// In a policy, a value that is known only after the apply. In a destroy, a value that another
    /// root no longer publishes.
    Unknown,
}

impl HostKind {
    pub(crate) fn of(session: &Session, node: Node) -> Option<Self> {
        Some(match session.host_kind(node)? {
            "provider" => Self::Provider,
            "resource" => Self::Body(Kind::Resource),
            "data" => Self::Body(Kind::Data),
            "ephemeral" => Self::Body(Kind::Ephemeral),
            "function" => Self::Function,
            "module" => Self::Module,
            "unknown" => Self::Unknown,
            _ => return None,
        })
    }
}

/// How far the configuration of a hosted struct is evaluated.
pub(crate) enum Readiness {
    Waiting(Vec<QuestionId>),
    Failed { is_final: bool },
    Ready,
}

impl Readiness {
    pub(crate) fn of(session: &Session, owner: Node) -> Self {
        match (session.unfinished(owner), session.shape(owner)) {
            (Some(Outcome::Waiting(questions)), _) => Self::Waiting(questions),
            (Some(Outcome::Bottom(_)), _) => Self::Failed { is_final: true },
            (_, Shape::Waiting) => Self::Waiting(session.waits_for(owner)),
            (_, Shape::Bottom) => Self::Failed {
                is_final: is_final_error(session, owner),
            },
            _ => Self::Ready,
        }
    }
}

/// Whether a node is an error, and not merely incomplete.
pub(crate) fn is_final_error(session: &Session, node: Node) -> bool {
    session.shape(node) == Shape::Bottom
        && session.error_code(node).is_none_or(|code| code.is_final())
}

/// The struct whose attribute a question asks for.
pub(crate) fn question_owner(session: &Session, question: QuestionId) -> Option<Node> {
    match session.question(question)? {
        Question::Attribute { owner, .. } => Some(owner),
        Question::Call { .. } => None,
    }
}

/// A node, its parent, and so on up to the root.
pub(crate) fn ancestors(session: &Session, node: Node) -> impl Iterator<Item = Node> {
    std::iter::successors(Some(node), |node| session.parent(*node))
}

pub(crate) fn is_within(session: &Session, node: Node, ancestor: Node) -> bool {
    ancestors(session, node).any(|node| node == ancestor)
}

/// Whether a node is in a hidden field or a template, and so may be incomplete on purpose.
pub(crate) fn is_hidden(session: &Session, node: Node) -> bool {
    session.is_template(node) || ancestors(session, node).any(|at| session.label(at).is_hidden())
}

/// The incomplete code that a value depends on, without its fields.
pub(crate) fn failures(session: &Session, node: Node) -> Vec<FailureId> {
    session.failures(session.trace(node).asks)
}

/// The labels that lead from an ancestor down to a node.
pub(crate) fn relative_path(session: &Session, ancestor: Node, node: Node) -> Vec<Label> {
    let mut labels: Vec<Label> = ancestors(session, node)
        .take_while(|node| *node != ancestor)
        .map(|node| session.label(node))
        .collect();
    labels.reverse();
    labels
}

/// The default of a disjunction if that is a struct or a list, else the node itself.
pub(crate) fn resolve_default(session: &Session, node: Node) -> Node {
    match session.default_choice(node) {
        Some(Choice::Node(default)) => default,
        _ => node,
    }
}

/// Whether a node, or anything in it, has a comprehension or a computed label that depends on an
/// unknown value.
pub(crate) fn has_unknown_members(session: &Session, node: Node) -> bool {
    let mut open = vec![node];
    let mut seen = Set::default();
    while let Some(node) = open.pop() {
        if !session.open_comprehensions(node).is_empty() {
            return true;
        }
        open.extend(members(session, node).filter(|member| seen.insert(*member)));
    }
    false
}

/// The elements or fields that exist so far, definitions included.
pub(crate) fn members(
    session: &Session,
    node: Node,
) -> impl DoubleEndedIterator<Item = Node> + use<> {
    session
        .arcs(resolve_default(session, node))
        .into_iter()
        .filter(|arc| arc.presence == Presence::Member)
        .map(|arc| arc.node)
}

/// The member of a struct or list with this label, looking through a default.
pub(crate) fn member(session: &Session, node: Node, label: Label) -> Option<Node> {
    if label.kind() == LabelKind::Anonymous {
        return None;
    }
    session.field(resolve_default(session, node), label)
}

/// A regular field.
pub(crate) fn field(session: &Session, node: Node, name: &str) -> Option<Node> {
    session.member(resolve_default(session, node), name)
}

/// The references that a node's conjuncts came through, looking through `let`s and operands.
pub(crate) fn origins(session: &Session, node: Node) -> Vec<Origin> {
    origins_by(session, node, Session::origins)
}

/// The walked nodes that a node refers to. An origin is bare if it is passed whole, even to a field
/// that a definition constrains.
pub(crate) fn passed_origins(session: &Session, node: Node) -> impl Iterator<Item = Origin> {
    origins_by(session, node, Session::passed_origins)
        .into_iter()
        .filter(move |origin| origin.target != node && !session.is_template(origin.target))
}

type DirectOrigins = fn(&Session, Node) -> Vec<Origin>;

/// Collects the `direct` origins of a node. An origin that is a `let` or an operand is replaced
/// with its own origins, which keep the position of the first reference.
fn origins_by(session: &Session, node: Node, direct: DirectOrigins) -> Vec<Origin> {
    let mut found = Vec::new();
    let mut seen = Set::default();
    let mut stack = direct(session, node);
    stack.reverse();
    while let Some(next) = stack.pop() {
        if !session.is_binding(next.target) || session.is_template(next.target) {
            found.push(next);
        } else if seen.insert(next.target) {
            let inner = direct(session, next.target)
                .into_iter()
                .chain(inherited_origins(session, next.target, direct))
                .rev();
            stack.extend(inner.map(|inner| Origin {
                target: inner.target,
                bare: inner.bare && next.bare,
                at: next.at,
            }));
        }
    }
    found
}

/// The [`origins`] that are not templates.
pub(crate) fn walked_origins(session: &Session, node: Node) -> impl Iterator<Item = Origin> {
    origins(session, node)
        .into_iter()
        .filter(|origin| !session.is_template(origin.target))
}

/// The origins that a field of a `let` or an operand has through its ancestors: `(web & {…}).page`
/// comes from `web.page`.
fn inherited_origins(session: &Session, node: Node, direct: DirectOrigins) -> Vec<Origin> {
    let mut found = Vec::new();
    for ancestor in ancestors(session, node)
        .skip(1)
        .take_while(|ancestor| session.is_binding(*ancestor))
    {
        let path = relative_path(session, ancestor, node);
        for origin in direct(session, ancestor) {
            let child = |node, label: &Label| {
                session
                    .unordered_arcs(node)
                    .find(|arc| arc.label == *label)
                    .map(|arc| arc.node)
            };
            let target = path
                .iter()
                .try_fold(origin.target, child)
                .filter(|target| !session.is_binding(*target) && !session.is_template(*target));
            found.extend(target.map(|target| Origin { target, ..origin }));
        }
    }
    found
}

/// How a struct relates to the walked structs that it refers to.
pub(crate) enum Relation {
    Original,
    /// `x: pet`
    Alias(Node),
    /// `x: pet & {…}`, or `x: pet` where a definition declares `x` too.
    Copy,
}

impl Relation {
    pub(crate) fn of(session: &Session, node: Node) -> Self {
        let mut origins = walked_origins(session, node).filter(|origin| origin.target != node);
        match origins.next() {
            None => Self::Original,
            Some(first) if first.bare && origins.all(|origin| origin.bare) => {
                Self::Alias(first.target)
            }
            Some(_) => Self::Copy,
        }
    }
}

/// Whether the key `name` in the value of `node` may come from a secret.
pub(crate) fn is_secret_key(session: &Session, node: Node, name: &str) -> bool {
    session.is_secret_key(session.answered_node(resolve_default(session, node)), name)
}

/// A path below the node `owner`, with a placeholder for each key that may come from a secret.
pub(crate) fn without_secret_keys(session: &Session, owner: Node, path: &Path) -> Path {
    let mut shown = path.clone();
    let mut node = owner;
    for step in &mut shown.0 {
        let parent = session.answered_node(resolve_default(session, node));
        let child = match step {
            PathStep::Attribute(name) | PathStep::Key(name) => {
                let child = session.member(parent, name);
                if session.is_secret_key(parent, name) {
                    *name = SENSITIVE_KEY.into();
                }
                child
            }
            PathStep::Index(index) => session.field(parent, Label::index(*index as usize)),
            PathStep::Element(_) => None,
        };
        // A member without a node of its own has the marks of its parent.
        node = child.unwrap_or(parent);
    }
    shown
}
