//! Connects nodes and addresses with the source code, and explains a mount that cannot go on.

use std::sync::Arc;

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::syntax::Content;
use pravo_model::{Address, Segment};

use super::Mount;
use super::graph::{NodeId, NodeItem};
use crate::config::{Provider, Resource};

/// The block that an address comes from.
pub(super) enum SourceBlock {
    Resource(Arc<Resource>),
    Provider(Arc<Provider>),
    /// An empty provider configuration, with the position of its requirement.
    Implied(Span),
}

impl SourceBlock {
    fn span(&self) -> Span {
        match self {
            Self::Resource(resource) => resource.span,
            Self::Provider(provider) => provider.span,
            Self::Implied(span) => *span,
        }
    }

    fn content(&self) -> Option<Arc<Content>> {
        match self {
            Self::Resource(resource) => resource.arguments.content(&|_| None).ok(),
            Self::Provider(provider) => provider.arguments.content(&|_| None).ok(),
            Self::Implied(_) => None,
        }
    }
}

impl Mount {
    /// The position of the argument at a path, or else of the closest block around it. `None` if
    /// the path is in no body of this mount.
    pub fn locate(&self, path: &Address) -> Option<Span> {
        let segments = path.segments();
        let (origin, rest) = (1..=segments.len()).rev().find_map(|length| {
            let (owner, rest) = segments.split_at_checked(length)?;
            Some((
                self.origins.get(&Address::from_segments(owner).ok()?)?,
                rest,
            ))
        })?;
        Some(
            origin
                .content()
                .and_then(|content| argument(&content, rest))
                .unwrap_or_else(|| origin.span()),
        )
    }

    /// The addresses of the bodies that have been emitted, in no particular order.
    pub fn addresses(&self) -> impl Iterator<Item = &Address> {
        self.origins
            .iter()
            .filter(|(_, origin)| matches!(origin, SourceBlock::Resource(_)))
            .map(|(address, _)| address)
    }

    /// The error for blocks that wait for each other. It takes time in proportion to the mount, so
    /// ask only when nothing is left to do.
    pub fn cycle(&self) -> Option<Diagnostic> {
        let mut members: Vec<(String, Option<Span>)> = self
            .graph
            .cycle()?
            .into_iter()
            .map(|id| self.describe(id))
            .collect();
        members.dedup();
        if members.len() > 1 && members.first() == members.last() {
            members.pop();
        }
        let names: Vec<&str> = members
            .iter()
            .chain(members.first())
            .map(|(name, _)| name.as_str())
            .collect();
        let error = Diagnostic::error(
            "specification.cycle",
            format!("cycle: {}", names.join(" -> ")),
        )
        .with_help("remove one of these references");
        Some(
            members
                .iter()
                .fold(error, |error, (_, span)| error.at_known(*span)),
        )
    }

    /// The inputs and provider configurations that the mount waits for, as they are written in the
    /// module.
    pub fn awaited(&self) -> Vec<String> {
        let name = |item: &NodeItem| match item {
            NodeItem::Variable(name) => Some(format!("var.{name}")),
            NodeItem::Provider(slot) => Some(format!("provider.{}", slot.name())),
            _ => None,
        };
        self.graph.awaited_inputs().filter_map(name).collect()
    }

    /// Reserves an address. Two blocks can ask for the same one, for example if a module has the
    /// name of a resource type.
    pub(super) fn claim(
        &mut self,
        address: &Address,
        origin: SourceBlock,
    ) -> Result<(), Diagnostic> {
        let span = origin.span();
        let Some(other) = self.origins.insert(address.clone(), origin) else {
            return Ok(());
        };
        let error = Diagnostic::error(
            "terraform.address",
            format!("two blocks would have the address {address}"),
        )
        .at(span, "");
        Err(error
            .at(other.span(), "the other one")
            .with_help("rename one of them, and add a `moved` block")
            .with_path(address.to_string()))
    }

    /// The name of a node as Terraform would write it, and the position of its block.
    pub(super) fn describe(&self, id: NodeId) -> (String, Option<Span>) {
        let (module, item) = self.graph.place(id);
        let instance = self.modules.get(module);
        let declared = &instance.tree.module;
        let (name, span) = match &item {
            NodeItem::Variable(name) | NodeItem::ValidVariable(name) => (
                format!("var.{name}"),
                declared.variables.get(name).map(|one| one.span),
            ),
            NodeItem::Local(name) => (
                format!("local.{name}"),
                declared.locals.get(name).map(|one| one.name.span),
            ),
            NodeItem::Output(name) => (
                format!("output.{name}"),
                declared.outputs.get(name).map(|one| one.span),
            ),
            NodeItem::Call(name)
            | NodeItem::CallOutputs(name, _)
            | NodeItem::CallContents(name) => (
                format!("module.{name}"),
                declared.calls.get(name).map(|one| one.span),
            ),
            NodeItem::Contents => {
                return (
                    instance.path.to_string(),
                    instance.caller.as_ref().map(|caller| caller.call.span),
                );
            }
            NodeItem::Provider(slot) => (format!("provider.{}", slot.name()), None),
            NodeItem::Resource(name) | NodeItem::Objects(name) => (
                name.to_string(),
                declared.resources.get(name).map(|one| one.span),
            ),
            NodeItem::Import(index) => (
                "import".to_owned(),
                declared.imports.get(*index).map(|one| one.span),
            ),
            NodeItem::Entry => ("the expression".to_owned(), None),
            NodeItem::Assertion(_) => ("an assertion".to_owned(), None),
            NodeItem::Check(name) => (
                format!("check.{name}"),
                declared.checks.get(name).map(|one| one.span),
            ),
        };

        if instance.path.0.is_empty() {
            (name, span)
        } else {
            (format!("{}.{name}", instance.path), span)
        }
    }

    /// Says which instance of a module an error is in, unless it names an address already.
    pub(super) fn in_context(&self, id: NodeId, error: Diagnostic) -> Diagnostic {
        match Address::from_segments(&self.prefix(self.graph.place(id).0, [])) {
            Ok(module) if error.path.is_empty() => super::resources::about(&module, error),
            _ => error,
        }
    }
}

/// The position of the argument at `path` within `content`, or of the closest nested block on the
/// way.
fn argument(content: &Content, path: &[Segment]) -> Option<Span> {
    let [Segment::Field(name), rest @ ..] = path else {
        return None;
    };
    if let Some(attribute) = content
        .attributes
        .iter()
        .find(|attribute| *attribute.name.text == **name)
    {
        return Some(attribute.value.span);
    }
    let (index, rest) = if let [Segment::Index(index), rest @ ..] = rest {
        (usize::try_from(*index).ok()?, rest)
    } else {
        (0, rest)
    };
    let is_generated = |block: &&pravo_hcl::syntax::Block| {
        block
            .labels
            .first()
            .is_some_and(|label| *label.text == **name)
    };
    if let Some(dynamic) = content.blocks.iter().find(is_generated) {
        return Some(dynamic.kind.span);
    }
    let block = content
        .blocks
        .iter()
        .filter(|block| *block.kind.text == **name)
        .nth(index)?;
    Some(
        block
            .body
            .content(|_| None)
            .ok()
            .and_then(|content| argument(&content, rest))
            .unwrap_or(block.kind.span),
    )
}
