//! Converts a field of `$inputs` to a value of HCL, with its marks and its dependencies.

use std::collections::HashMap;

use pravo_cue::Node;
use pravo_diag::Diagnostic;
use pravo_model::{Path, PathStep};
use pravo_terraform::hcl::limits::VALUE_DEPTH;
use pravo_terraform::hcl::types::Type;
use pravo_terraform::hcl::value::{Marks, Name, Value, normalized};
use pravo_terraform::mount::{Trace, Traced};
use pravo_terraform::values::{MarkedPaths, from_model, to_model};

use super::ConversationParts;
use super::start::evaluated;
use crate::conversation::context::Context;
use crate::conversation::reference_lists::NotReady;
use crate::conversation::registry::MountId;
use crate::convert::path_from_cue;
use crate::nodes;
use crate::tree::{Data, Tree};

/// Converts the field `input` of a mount's `$inputs` to a value of HCL, or says why it is not
/// ready. `outputs` has the outputs of mounts that CUE has read.
pub(super) fn read(
    cx: &mut Context,
    parts: ConversationParts<'_>,
    outputs: &HashMap<(MountId, Name), Value>,
    mount: MountId,
    input: Node,
) -> Result<Traced, NotReady> {
    let (tree, mut scan) = evaluated(&cx.evaluator, input)?;
    let address = cx.registry.mount(mount).address.clone();
    cx.check_complete(&address, &scan.failures)
        .map_err(NotReady::Invalid)?;

    // What `$inputs` itself has read, and its marks, apply to each input in it.
    let session = &cx.evaluator.session;
    let all = session.parent(input).unwrap_or(input);
    scan.add_reads(session, all);
    let around = session.trace(all).marks;

    let Some(value) = (InputConverter { cx, outputs }).value(&tree, 0) else {
        let summary = format!(
            "{} is nested deeper than {VALUE_DEPTH} levels",
            session.path(input)
        );
        return Err(Diagnostic::error("specification.depth", summary)
            .at_known(cx.evaluator.span(input))
            .into());
    };

    let has_failed = parts.questions.any_failed(session, &scan.questions);
    let resources = cx
        .edges
        .dependencies(&mut cx.evaluator.session, &cx.registry, &scan);
    if let Some(unchecked) = parts.ignored.awaited_among(resources.iter()) {
        return Err(NotReady::Held(unchecked));
    }

    let value = value.marked(Marks {
        sensitive: around.sensitive,
        ephemeral: around.ephemeral,
        ..Marks::NONE
    });
    Ok(Traced {
        value,
        trace: Trace::new(resources, has_failed),
    })
}

struct InputConverter<'a> {
    cx: &'a Context,
    outputs: &'a HashMap<(MountId, Name), Value>,
}

impl InputConverter<'_> {
    /// Converts a tree to a value of HCL with its marks. Returns `None` if the value is too deep.
    fn value(&self, tree: &Tree, depth: usize) -> Option<Value> {
        if depth >= VALUE_DEPTH {
            return None;
        }
        if let Some(original) = self.original(tree) {
            return Some(original);
        }
        let value = match &tree.data {
            Data::List(elements) => Value::tuple(
                elements
                    .iter()
                    .map(|element| self.value(element, depth + 1))
                    .collect::<Option<_>>()?,
            ),
            Data::Struct(fields) => Value::object(
                fields
                    .iter()
                    .map(|(name, field)| Some((normalized(name), self.value(field, depth + 1)?)))
                    .collect::<Option<_>>()?,
            ),
            _ => from_model(&tree.clone().into_value(), &Type::Dynamic, &[]),
        };
        Some(value.marked(self.marks(tree)))
    }

    fn marks(&self, tree: &Tree) -> Marks {
        let marks = tree.marks(&self.cx.evaluator.session);
        Marks {
            sensitive: marks.sensitive,
            ephemeral: marks.ephemeral,
            ..Marks::NONE
        }
    }

    /// If `tree` merely refers to an output of a mount, or to a part of one, returns the original
    /// HCL value. Unlike the copy in CUE, the original still tells a set from a list, and has the
    /// types of its unknowns and the places of its marks.
    fn original(&self, tree: &Tree) -> Option<Value> {
        let origins = if self.outputs.is_empty() {
            Vec::new()
        } else {
            nodes::origins(&self.cx.evaluator.session, tree.node)
        };
        let (part, of_output) = origins
            .into_iter()
            .find_map(|origin| self.output_at(origin.target))?;
        if to_model(&part, &mut Path::root(), &mut MarkedPaths::default()).ok()?
            != tree.clone().into_value()
        {
            return None;
        }

        // Add only the marks that the copy has gained in CUE.
        let mut of_copy = Vec::new();
        tree.visit(&mut Path::root(), &mut |_, tree| {
            of_copy.push(self.marks(tree))
        });
        let Marks {
            sensitive,
            ephemeral,
            ..
        } = of_copy.into_iter().collect();
        Some(part.marked(Marks {
            sensitive: sensitive && !of_output.hides(),
            ephemeral: ephemeral && !of_output.ephemeral,
            ..Marks::NONE
        }))
    }

    /// The value at a node in an output, and all marks of that output.
    ///
    /// Returns `None` unless the node is in an output of a Terraform module that CUE has already
    /// read. The part inherits the marks of the collections around it.
    fn output_at(&self, node: Node) -> Option<(Value, Marks)> {
        let session = &self.cx.evaluator.session;
        let (holder, id) = nodes::ancestors(session, node)
            .find_map(|above| Some((above, self.cx.registry.mount_at(session.owner(above)?)?)))?;
        let path = path_from_cue(session, &nodes::relative_path(session, holder, node));
        let [PathStep::Attribute(name), rest @ ..] = path.steps() else {
            return None;
        };
        let output = self.outputs.get(&(id, name.as_str().into()))?;
        let part = rest.iter().try_fold(output.clone(), |whole, step| {
            let part = match step {
                PathStep::Attribute(name) => whole.as_mapping()?.get(name.as_str()),
                PathStep::Index(index) => whole.as_sequence()?.get(usize::try_from(*index).ok()?),
                _ => None,
            };
            Some(part?.clone().marked(whole.marks()))
        })?;
        Some((part, output.all_marks()))
    }
}
