//! Works out from a policy's syntax which expressions stand for changes, their actions, their types
//! and their values, and which words the actions and the types are compared with.
//!
//! Evaluating would find only the rules that the present plan reaches. The name `action` is not
//! enough either, because resources have attributes of that name.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ptr::from_ref;

use pravo_cue::syntax::ast::{
    BinaryOperator, Call, Clause, Declaration, Expression, Field, File, Label, UnaryOperator,
};
use pravo_diag::Span;

use crate::advice::site::{SourceSite, SyntaxResolver};
use crate::advice::syntax::{Node, conjuncts, identifier, label, last_name, selector};
use crate::literals;
use crate::package::POLICY;

/// The most expressions that are examined to find the role of one. This also ends cycles.
const MOST_STEPS: usize = 64;

/// A string that an action is compared with.
pub(super) struct ActionWord {
    pub(super) text: String,
    pub(super) span: Span,
    /// Whether it is an alternative in a regular expression.
    is_pattern: bool,
}

impl ActionWord {
    pub(super) fn matches(&self, action: &str) -> bool {
        self.text == action || self.is_pattern && action.contains(&self.text)
    }
}

/// The part of a plan that an expression stands for.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum PlanRole {
    Plan,
    Changes,
    Change,
    Actions,
    Action,
    /// A regular expression for an action.
    Pattern,
    Types,
    Type,
    /// The `before` or `after` of a change, or any part of those.
    Data,
}

impl PlanRole {
    /// The role of a field or an element.
    fn member(self, name: Option<&str>) -> Option<Self> {
        match (self, name) {
            (_, Some(name)) if name.starts_with(['_', '#']) => None,
            (Self::Plan, Some("resources" | "published")) => Some(Self::Changes),
            (Self::Changes, _) => Some(Self::Change),
            (Self::Change, Some("action")) | (Self::Actions, _) => Some(Self::Action),
            (Self::Change, Some("type")) | (Self::Types, _) => Some(Self::Type),
            (Self::Change, Some("before" | "after")) | (Self::Data, _) => Some(Self::Data),
            _ => None,
        }
    }

    /// The role of a list or a struct of these.
    fn several(self) -> Option<Self> {
        match self {
            Self::Change => Some(Self::Changes),
            Self::Action => Some(Self::Actions),
            Self::Type => Some(Self::Types),
            _ => None,
        }
    }
}

/// What a reference leads to.
enum ReferenceTarget<'a> {
    Field(&'a Field),
    Let(&'a Expression),
    /// The variable of a loop over this.
    ElementOf(&'a Expression),
}

/// The search for the roles of expressions, which runs until no new role is found.
struct RoleSearch<'a> {
    files: &'a [File],
    fields: HashMap<*const Field, PlanRole>,
    /// The expressions that are unified or compared with a part of the plan.
    seen: HashSet<(*const Expression, PlanRole)>,
    open: Vec<(&'a Expression, PlanRole)>,
    words: BTreeMap<(u32, u32, String), ActionWord>,
    types: BTreeMap<String, Span>,
}

/// What the syntax of a policy tells about its rules.
pub(super) struct PlanUses {
    /// The words that actions are compared with, in the order of the source.
    pub(super) action_words: Vec<ActionWord>,
    /// The strings that the types of changes are compared with, each with one of its places.
    pub(super) types: BTreeMap<String, Span>,
    /// The structs that are unified with the plan's data in a way that could add to that data.
    pub(super) completing_structs: Vec<Span>,
}

pub(super) fn plan_uses(files: &[File]) -> PlanUses {
    let mut roles = RoleSearch {
        files,
        fields: HashMap::new(),
        seen: HashSet::new(),
        open: Vec::new(),
        words: BTreeMap::new(),
        types: BTreeMap::new(),
    };
    let top = files.iter().flat_map(|file| members(Node::File(file)));
    for field in top
        .filter_map(Node::field)
        .filter(|field| label(field) == Some("plan"))
    {
        roles.assign(field, PlanRole::Plan);
    }

    let mentions_plan = |file: &Node<'_>| {
        file.descendants()
            .filter_map(|node| last_name(node.expression()?))
            .any(|name| matches!(name, "plan" | "resources" | "action" | "#Plan" | "#Change"))
    };
    let rules = files.iter().map(Node::File).filter(mentions_plan);
    let nodes: Vec<_> = rules.flat_map(Node::descendants).collect();

    while !roles.open.is_empty() {
        while let Some((expression, role)) = roles.open.pop() {
            roles.spread(expression, role);
        }
        for node in &nodes {
            roles.relate(*node);
        }
    }

    let completing = nodes
        .iter()
        .flat_map(|node| roles.completing_structs(*node));
    PlanUses {
        completing_structs: completing.collect(),
        action_words: roles.words.into_values().collect(),
        types: roles.types,
    }
}

impl<'a> RoleSearch<'a> {
    /// Gives a role to a field and to its value.
    fn assign(&mut self, field: &'a Field, role: PlanRole) {
        self.fields.entry(field).or_insert(role);
        self.expect(&field.value, Some(role));
    }

    /// Queues an expression to pass its `role` on, unless it has had that role before.
    fn expect(&mut self, expression: &'a Expression, role: Option<PlanRole>) {
        // What is unified with data is a rule, and not data itself.
        if let Some(role) = role
            && role != PlanRole::Data
            && self.seen.insert((expression, role))
        {
            self.open.push((expression, role));
        }
    }

    /// Records a word that an action is compared with.
    fn note(&mut self, text: &str, span: Span, is_pattern: bool) {
        let word = ActionWord {
            text: text.to_owned(),
            span,
            is_pattern,
        };
        self.words
            .insert((span.file.0, span.start, text.to_owned()), word);
    }

    /// Passes the role of one operand or declaration on to the others.
    fn relate(&mut self, node: Node<'a>) {
        use BinaryOperator::{Equal, Match, NotEqual, NotMatch, Unification};
        let Some(expression) = node.expression() else {
            if let Node::File(_) = node {
                self.relate_fields(members(node).into_iter().filter_map(Node::field).collect());
            }
            return;
        };

        match expression {
            Expression::Binary(binary) => match binary.operator {
                Equal | NotEqual => {
                    self.expect(&binary.right, self.role(&binary.left));
                    self.expect(&binary.left, self.role(&binary.right));
                }
                Match | NotMatch if self.role(&binary.left) == Some(PlanRole::Action) => {
                    self.expect(&binary.right, Some(PlanRole::Pattern));
                }
                Unification => {
                    self.expect(expression, self.role(expression));
                    self.relate_fields(SyntaxResolver::new(self.files).members(expression));
                }
                _ => {}
            },
            Expression::Struct(_) => {
                self.expect(expression, self.role(expression));
                self.relate_fields(members(node).into_iter().filter_map(Node::field).collect());
            }
            Expression::Call(call) if searches_list(call) => {
                if let [list, .., element] = call.arguments.as_slice() {
                    self.expect(list, self.role(element).and_then(PlanRole::several));
                    self.expect(element, self.role(list).and_then(|role| role.member(None)));
                }
            }
            Expression::Index(index) if self.role(&index.index) == Some(PlanRole::Action) => {
                for field in SyntaxResolver::new(self.files).members(&index.operand) {
                    if let Some(name) =
                        literals::name(&field.label).filter(|name| !name.starts_with(['_', '#']))
                    {
                        self.note(&name, field.label.span(), false);
                    }
                }
            }
            _ => {}
        }
    }

    /// The structs in `(*DATA | fallback) & {…}` and in `let x = DATA & {…}`. The evaluation does
    /// not notice if such a struct supplies a field that the data lacks.
    fn completing_structs(&self, node: Node<'a>) -> Vec<Span> {
        let structs_in = |expression: &'a Expression| {
            let operands = conjuncts(expression).into_iter();
            let structs = operands.filter(|operand| matches!(operand, Expression::Struct(_)));
            structs.map(Expression::span)
        };
        let is_data = |operand: &'a Expression| self.role(operand) == Some(PlanRole::Data);

        let mut found = Vec::new();
        for declaration in node.declarations() {
            if let Declaration::Let(binding) = declaration
                && conjuncts(&binding.value).into_iter().any(is_data)
            {
                found.extend(structs_in(&binding.value));
            }
        }
        if let Some(expression) = node.expression() {
            let operands = conjuncts(expression).into_iter();
            if operands.filter_map(default_of_choice).any(is_data) {
                found.extend(structs_in(expression));
            }
        }
        found
    }

    /// The declarations of one field have the same role.
    fn relate_fields(&mut self, fields: Vec<&'a Field>) {
        let roles: HashMap<_, _> = fields
            .iter()
            .filter_map(|field| Some((label(field)?, self.role(&field.value)?)))
            .collect();
        for field in fields {
            if let Some(role) = label(field).and_then(|name| roles.get(name)) {
                self.assign(field, *role);
            }
        }
    }

    /// Passes the role of an expression on to its parts, and to what it refers to.
    ///
    /// A role is the part of a plan that an expression stands for, such as a change or its action.
    /// A literal with the role of an action or a pattern is recorded as a word to check.
    /// `of_operands` is the role of all direct operands, or `None` if they get none or the arm has
    /// handled them.
    fn spread(&mut self, expression: &'a Expression, role: PlanRole) {
        let expression = expression.without_closedness();
        let node = Node::Expression(expression);
        let of_operands = match expression {
            Expression::Literal(literal) => {
                let text = literals::decode(&literal.text).unwrap_or_default();
                match role {
                    PlanRole::Action => self.note(&text, literal.span, false),
                    PlanRole::Type => _ = self.types.entry(text).or_insert(literal.span),
                    PlanRole::Pattern => {
                        alternatives(&text).for_each(|one| self.note(one, literal.span, true))
                    }
                    _ => {}
                }
                None
            }
            Expression::Struct(_) => {
                for member in members(node) {
                    if let Some(embedded) = member.expression() {
                        self.expect(embedded, Some(role));
                    } else if let Some(field) = member.field()
                        && let Some(role) =
                            role.member(literals::name(field.label.without_alias()).as_deref())
                    {
                        self.assign(field, role);
                    }
                }
                None
            }
            Expression::Identifier(_) | Expression::Selector(_) => {
                for target in self.targets(expression) {
                    match target {
                        // The default of a tag may stand for no action on purpose.
                        ReferenceTarget::Field(field)
                            if field.attributes.iter().any(|one| one.name() == "tag") => {}
                        ReferenceTarget::Field(Field { value, .. })
                        | ReferenceTarget::Let(value) => self.expect(value, Some(role)),
                        ReferenceTarget::ElementOf(source) => self.expect(source, role.several()),
                    }
                }
                None
            }
            Expression::Comprehension(comprehension) => {
                return self.expect(&comprehension.value, Some(role));
            }
            Expression::Call(call) => match last_name(&call.function) {
                Some("or" | "and" | "matchN") => role.several(),
                Some("close" | "matchIf") => Some(role),
                _ if searches_list(call) => role.member(None),
                _ => None,
            },
            Expression::List(_) => role.member(None),
            Expression::Unary(unary) => match unary.operator {
                UnaryOperator::Default | UnaryOperator::Equal | UnaryOperator::NotEqual => {
                    Some(role)
                }
                UnaryOperator::Match | UnaryOperator::NotMatch if role != PlanRole::Type => {
                    Some(PlanRole::Pattern)
                }
                _ => None,
            },
            Expression::Binary(binary) => matches!(
                binary.operator,
                BinaryOperator::Unification | BinaryOperator::Disjunction
            )
            .then_some(role),
            Expression::Parenthesised(_)
            | Expression::Alias(_)
            | Expression::Ellipsis(_)
            | Expression::Postfix(_) => Some(role),
            _ => None,
        };

        for operand in node.children().into_iter().filter_map(Node::expression) {
            self.expect(operand, of_operands);
        }
    }

    /// The part of the plan that an expression yields.
    fn role(&self, expression: &'a Expression) -> Option<PlanRole> {
        let mut steps_left = MOST_STEPS;
        self.role_within(expression, &mut steps_left)
    }

    /// Like [`Self::role`]. Each expression that is examined uses up one of the `steps`.
    fn role_within(&self, expression: &'a Expression, steps: &mut usize) -> Option<PlanRole> {
        *steps = steps.checked_sub(1)?;
        let expression = expression.without_closedness();
        let mut role = |inner| self.role_within(inner, steps);
        if let Some((operand, name)) = selector(expression) {
            if SyntaxResolver::new(self.files)
                .import_path(operand)
                .as_deref()
                == Some(POLICY)
            {
                return match name {
                    "#Plan" => Some(PlanRole::Plan),
                    "#Change" | "#Published" => Some(PlanRole::Change),
                    "#Action" => Some(PlanRole::Action),
                    _ => None,
                };
            }
            if let Some(whole) = role(operand) {
                return whole.member(Some(name));
            }
        }

        match expression {
            Expression::Selector(quoted) if selector(expression).is_none() => {
                role(&quoted.operand)?.member(None)
            }
            Expression::Identifier(_) | Expression::Selector(_) => self
                .targets(expression)
                .into_iter()
                .find_map(|target| match target {
                    ReferenceTarget::Field(field) => self
                        .fields
                        .get(&from_ref(field))
                        .copied()
                        .or_else(|| role(&field.value)),
                    ReferenceTarget::Let(value) => role(value),
                    ReferenceTarget::ElementOf(source) => role(source)?.member(None),
                }),
            Expression::Index(index) => {
                role(&index.operand)?.member(literals::text(&index.index).ok().as_deref())
            }
            Expression::Parenthesised(outer) => role(&outer.inner),
            Expression::Comprehension(comprehension) => role(&comprehension.value),
            Expression::Binary(binary) if binary.operator == BinaryOperator::Unification => {
                role(&binary.left).or_else(|| role(&binary.right))
            }
            Expression::List(list) => match list.elements.as_slice() {
                [only] => role(only)?.several(),
                _ => None,
            },
            Expression::Struct(_) => match members(Node::Expression(expression)).as_slice() {
                [Node::Expression(only)] => role(only),
                [Node::Field(only)] if literals::name(only.label.without_alias()).is_none() => {
                    role(&only.value)?.several()
                }
                all => all
                    .iter()
                    .filter_map(|one| role(one.expression()?))
                    .find(|one| *one == PlanRole::Change),
            },
            _ => None,
        }
    }

    /// What a reference leads to: a `let`, an alias or a loop variable, or else the declarations of
    /// a field.
    fn targets(&self, reference: &'a Expression) -> Vec<ReferenceTarget<'a>> {
        let variable = identifier(reference).and_then(|name| {
            SourceSite::new(self.files, reference.span())?
                .nodes
                .into_iter()
                .take_while(|scope| scope.fields().all(|field| label(field) != Some(name)))
                .find_map(|scope| variable(scope, name, reference.span()))
        });
        if let Some(variable) = variable {
            return vec![variable];
        }
        let fields = SyntaxResolver::new(self.files).targets(reference);
        fields.into_iter().map(ReferenceTarget::Field).collect()
    }
}

/// The `a` in `(*a | b)`.
fn default_of_choice(expression: &Expression) -> Option<&Expression> {
    let Expression::Parenthesised(outer) = expression else {
        return None;
    };
    let Expression::Binary(choice) = &outer.inner else {
        return None;
    };
    choice
        .operands()
        .into_iter()
        .find_map(|operand| match operand {
            Expression::Unary(unary) if unary.operator == UnaryOperator::Default => {
                Some(&unary.operand)
            }
            _ => None,
        })
}

/// The `let`, alias or loop variable that a scope declares under a name.
fn variable<'a>(scope: Node<'a>, name: &str, used: Span) -> Option<ReferenceTarget<'a>> {
    let clauses = match scope {
        Node::Comprehension(one) => &one.clauses,
        Node::Expression(Expression::Comprehension(one)) => &one.clauses,
        Node::Field(field) => {
            let is_alias = matches!(&field.value, Expression::Alias(one) if one.name.name == name);
            return (is_alias || has_alias(field, name)).then_some(ReferenceTarget::Field(field));
        }
        _ => {
            return scope.declarations().iter().find_map(|one| match one {
                Declaration::Let(one) if one.name.name == name => {
                    Some(ReferenceTarget::Let(&one.value))
                }
                Declaration::Field(field) if has_alias(field, name) => {
                    Some(ReferenceTarget::Field(field))
                }
                _ => None,
            });
        }
    };
    clauses.iter().rev().find_map(|clause| match clause {
        Clause::For(one) if one.value.name == name && one.span.end <= used.start => {
            Some(ReferenceTarget::ElementOf(&one.source))
        }
        Clause::Let(one) if one.name.name == name => Some(ReferenceTarget::Let(&one.value)),
        _ => None,
    })
}

fn has_alias(field: &Field, name: &str) -> bool {
    matches!(&field.label, Label::Alias(alias) if alias.name.name == name)
        || field
            .alias
            .as_ref()
            .is_some_and(|one| one.field.name == name)
}

/// The fields and embedded values of a struct, including those in its comprehensions.
fn members(node: Node<'_>) -> Vec<Node<'_>> {
    let mut found = Vec::new();
    let mut open: Vec<_> = node.declarations().iter().collect();
    while let Some(declaration) = open.pop() {
        match declaration {
            Declaration::Field(field) => found.push(Node::Field(field)),
            Declaration::Embedding(one) => found.push(Node::Expression(&one.value)),
            Declaration::Comprehension(one) => {
                open.extend(Node::Expression(&one.value).declarations());
                open.extend(
                    one.fallback
                        .iter()
                        .flat_map(|other| &other.body.declarations),
                );
            }
            _ => {}
        }
    }
    found
}

/// Whether a call compares the elements of a list with its last argument.
fn searches_list(call: &Call) -> bool {
    matches!(
        last_name(&call.function),
        Some("Contains" | "contains" | "MatchN")
    )
}

/// The words of a regular expression such as `^(a|b)$`. One with other operators has none.
fn alternatives(pattern: &str) -> impl Iterator<Item = &str> {
    let words = pattern
        .split('|')
        .map(|one| one.trim_matches(['^', '$', '(', ')']));
    let is_plain = words
        .clone()
        .flat_map(str::chars)
        .all(|c| c.is_alphabetic() || c == '-');
    words.filter(move |_| is_plain)
}
