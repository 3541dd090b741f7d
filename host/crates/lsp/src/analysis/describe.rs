//! The type, traits and documentation of a name, for completion, hover and symbols.

use pravo_cue::builtin::Function;
use pravo_cue::syntax::ast::{Constraint, LiteralKind};
use pravo_model::text::one_line;

use super::NameKind;
use super::graph::{Graph, Part, Vertex};
use super::markdown;
use super::shape::{NameFacts, Presence, Shape};
use super::tree::{Binding, Key, Kind, Node, Variable};

/// The longest type that is shown.
const TYPE_LENGTH: usize = 120;

pub(super) const PREDECLARED_TYPES: [&str; 7] =
    ["bool", "bytes", "float", "int", "number", "string", "uint"];

impl NameFacts {
    pub(super) fn kind(&self) -> NameKind {
        self.kind.unwrap_or(NameKind::Field)
    }

    /// One line, such as `string (required, sensitive)`.
    pub(super) fn detail(&self) -> String {
        let type_name = one_line(&self.type_name, TYPE_LENGTH);
        let traits = one_line(&self.traits.join(", "), TYPE_LENGTH);
        if traits.is_empty() {
            type_name
        } else {
            format!("{type_name} ({traits})").trim_start().to_owned()
        }
    }

    pub(super) fn markdown(&self) -> String {
        let deprecation = self
            .deprecation
            .as_ref()
            .map(|reason| format!("**Deprecated.** {}", markdown::text(reason)));
        markdown::paragraphs(
            deprecation
                .into_iter()
                .chain([markdown::text(&self.documentation)]),
        )
    }
}

impl<'a> Graph<'a> {
    /// Describes the field or variable that a node declares or refers to.
    pub(super) fn describe_name(&mut self, node: Node<'a>) -> Option<NameFacts> {
        let declaration = self.binding(node).unwrap_or(node);
        let vertex = self.meaning(declaration);
        let Kind::Variable(variable) = declaration.kind() else {
            return Some(self.describe(vertex?));
        };
        let facts = vertex
            .map(|vertex| self.describe(vertex))
            .unwrap_or_default();
        Some(describe_variable(variable, facts))
    }

    /// Describes a field from its schema, or else from its declarations, and adds their doc
    /// comments.
    pub(super) fn describe(&mut self, vertex: Vertex) -> NameFacts {
        let declarations = self.declarations(vertex);
        let is_in_sensitive = self.is_sensitive(vertex);
        let mut facts = self
            .schema_facts(vertex)
            .unwrap_or_else(|| self.describe_declared(vertex, &declarations, is_in_sensitive));
        if is_in_sensitive && !facts.is_sensitive {
            facts.is_sensitive = true;
            facts.traits.push("sensitive".to_owned());
        }
        // The comment above `a: b: 1` is about `b`.
        let documented = declarations
            .iter()
            .filter(|node| !is_shorthand(**node))
            .filter_map(|node| node.field());
        let mut comments: Vec<&str> = documented
            .map(|field| field.documentation.trim())
            .filter(|text| !text.is_empty())
            .take(8)
            .collect();
        comments.dedup();
        facts.documentation = markdown::paragraphs(
            comments
                .into_iter()
                .map(str::to_owned)
                .chain([facts.documentation]),
        );
        facts
    }

    /// Whether a schema or `@sensitive()` marks a field or one that it is in.
    pub(super) fn is_sensitive(&mut self, vertex: Vertex) -> bool {
        let mut next = Some(vertex);
        while let Some(vertex) = next {
            if self.is_marked_sensitive(vertex) {
                return true;
            }
            next = self.parent(vertex).map(|(parent, _)| parent);
        }
        false
    }

    /// Describes a field that no schema covers. Infers its type, whether it is required, and
    /// whether it is deprecated from the way that it is declared.
    ///
    /// A field that is only a bare type, such as `name: string`, counts as required because it
    /// needs a value. An empty `deprecation` means that the field is deprecated without a reason.
    fn describe_declared(
        &mut self,
        vertex: Vertex,
        declarations: &[Node<'a>],
        is_sensitive: bool,
    ) -> NameFacts {
        let parts = self.parts(vertex);
        let mut facts = parts.iter().find_map(describe_part).unwrap_or_else(|| {
            // A default is a value, so a sensitive field shows only its kind.
            let written = if is_sensitive {
                None
            } else {
                declarations.iter().find_map(|node| written_type(*node))
            };
            NameFacts {
                type_name: written
                    .or_else(|| parts.iter().find_map(kind_of))
                    .unwrap_or_default()
                    .to_owned(),
                ..NameFacts::default()
            }
        });
        if self
            .parent(vertex)
            .and_then(|(_, key)| key)
            .as_ref()
            .is_some_and(Key::is_definition)
        {
            facts.kind = Some(NameKind::Type);
        }

        let has = |constraint| {
            declarations
                .iter()
                .filter_map(|node| node.field())
                .any(|field| field.constraint == Some(constraint))
        };
        let is_bare_type = |part: &Part<'a>| matches!(part, Part::Leaf(leaf) if PREDECLARED_TYPES.contains(&leaf.text()));
        if declarations.iter().any(|node| is_output(*node)) {
            facts.presence = Presence::ReadOnly;
            facts.traits = vec!["output".to_owned()];
        } else if has(Constraint::Required) {
            facts.presence = Presence::Required;
            facts.traits = vec!["required".to_owned()];
        } else if has(Constraint::Optional) {
            facts.traits = vec!["optional".to_owned()];
        } else if !parts.is_empty() && parts.iter().all(is_bare_type) {
            facts.presence = Presence::Required;
        }

        facts.deprecation = declarations
            .iter()
            .filter_map(|node| node.field())
            .any(|field| field.is_deprecated)
            .then(String::new);
        facts
    }
}

/// Describes a variable. `facts` describe the value that it is bound to, if that is known.
fn describe_variable(variable: &Variable, facts: NameFacts) -> NameFacts {
    let (kind, type_name) = match &variable.binding {
        Binding::Import(path) => (NameKind::Module, format!("package {path}")),
        Binding::Label => (NameKind::Variable, "label or index".to_owned()),
        _ => (NameKind::Variable, facts.type_name.clone()),
    };
    NameFacts {
        kind: Some(kind),
        type_name,
        documentation: markdown::paragraphs([
            variable.documentation.clone(),
            facts.documentation.clone(),
        ]),
        ..facts
    }
}

/// Describes a resource, a provider instance, a module or a function.
pub(super) fn describe_part(part: &Part<'_>) -> Option<NameFacts> {
    let (kind, type_name, traits, documentation) = match part {
        Part::Function(function) => (NameKind::Function, signature(function), None, ""),
        Part::Shape(Shape::Function(name, function)) => (
            NameKind::Function,
            name.to_string(),
            Some("function"),
            function.description.as_str(),
        ),
        Part::Shape(shape) => {
            let body = shape.body()?;
            match &body.owner {
                Some((holder, name)) => (
                    NameKind::Resource,
                    name.to_string(),
                    Some(holder.noun()),
                    body.description(),
                ),
                None => (
                    NameKind::Provider,
                    body.provider.name.clone(),
                    Some("provider"),
                    body.description(),
                ),
            }
        }
        Part::Struct(node, _) if is_module(*node) => {
            (NameKind::Module, "Terraform module".to_owned(), None, "")
        }
        _ => return None,
    };

    let traits = traits.into_iter().map(str::to_owned).collect();
    Some(NameFacts {
        kind: Some(kind),
        type_name,
        traits,
        documentation: documentation.to_owned(),
        ..NameFacts::default()
    })
}

fn signature(function: &Function) -> String {
    let parameters: Vec<String> = function
        .parameters
        .iter()
        .map(|parameter| parameter.kinds.to_string())
        .collect();
    format!("function({}) {}", parameters.join(", "), function.result)
}

fn is_module(node: Node<'_>) -> bool {
    matches!(node.kind(), Kind::Struct(body) if body.is_module)
}

/// Whether a field is an output of a Terraform module, which means that it has no `?` or `!`.
fn is_output(field: Node<'_>) -> bool {
    field.parent().is_some_and(is_module)
        && field
            .field()
            .is_some_and(|field| field.constraint.is_none())
}

/// Whether a field is the `a` of `a: b: 1`.
pub(super) fn is_shorthand(node: Node<'_>) -> bool {
    node.field().is_some_and(
        |field| matches!(node.at(field.value).kind(), Kind::Struct(body) if body.is_shorthand),
    )
}

/// The text of a field's value, if that is a type such as `*1 | int`, `[...string]` or `#Site`.
///
/// For `#Site & {…}`, only the first operand is shown. Returns `None` for a plain value, and for
/// text that has a struct literal or several lines.
fn written_type(field: Node<'_>) -> Option<&str> {
    let value = field.at(field.field()?.value);
    let is_type = |node: Node<'_>| match node.kind() {
        Kind::Any(_)
        | Kind::List {
            rest: Some(_),
            fixed: 0,
            ..
        } => true,
        _ => node.name().is_some_and(|(name, _)| {
            Key::identifier(name).is_definition() || PREDECLARED_TYPES.contains(&name)
        }),
    };
    let shown = match value.kind() {
        Kind::All(operands) if value.text().contains('{') => value.at(*operands.first()?),
        _ => value,
    };
    let first = if let Kind::All(operands) = shown.kind() {
        shown.at(*operands.first()?)
    } else {
        shown
    };
    Some(shown.text()).filter(|text| is_type(first) && !text.contains(['{', '\n']))
}

/// The name of the basic type that a part has, if its syntax or schema shows it.
fn kind_of<'a>(part: &Part<'a>) -> Option<&'a str> {
    Some(match part {
        Part::Struct(..) => "struct",
        Part::List(..) => "list",
        Part::Shape(
            Shape::Type(pravo_model::Type::String) | Shape::Choice(pravo_model::Type::String, _),
        ) => "string",
        Part::Shape(
            Shape::Type(pravo_model::Type::Number) | Shape::Choice(pravo_model::Type::Number, _),
        ) => "number",
        Part::Shape(Shape::Type(pravo_model::Type::Bool)) => "bool",
        Part::Leaf(leaf) => match leaf.kind() {
            Kind::Literal(LiteralKind::String) | Kind::Interpolation => "string",
            Kind::Literal(LiteralKind::Integer) => "int",
            Kind::Literal(LiteralKind::Float) => "float",
            Kind::Literal(LiteralKind::True | LiteralKind::False) => "bool",
            _ => return Some(leaf.text()).filter(|text| PREDECLARED_TYPES.contains(text)),
        },
        _ => return None,
    })
}
