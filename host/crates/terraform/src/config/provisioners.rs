//! `provisioner` blocks.

use std::collections::BTreeMap;

use pravo_hcl::syntax::Reference;
use pravo_hcl::value::Name;
use pravo_model::front_end::provisioner::{LOCAL_EXEC, OnFailure};

use super::blocks::{BlockFields, BlockSchema, Decoded, ESCAPE, MergedBlock, invalid};
use super::traversal::{Traversal, TraversalStep};
use super::{Arguments, Expr, Provisioner};

const PROVISIONER: BlockSchema = BlockSchema {
    what: "a `provisioner` block",
    attributes: &["when", "on_failure"],
    blocks: &[("connection", 0), (ESCAPE, 0)],
};
const COMMAND: BlockSchema = BlockSchema {
    what: "a `local-exec` provisioner",
    attributes: &[
        "command",
        "interpreter",
        "working_dir",
        "environment",
        "quiet",
    ],
    blocks: &[],
};

impl Provisioner {
    pub(crate) fn is_local(&self) -> bool {
        *self.name == *LOCAL_EXEC
    }

    pub(crate) fn references(&self) -> impl Iterator<Item = Reference<'_>> {
        self.arguments.values().flat_map(|value| value.references())
    }
}

pub(super) fn provisioners(fields: &BlockFields) -> Decoded<Vec<Provisioner>> {
    fields
        .blocks("provisioner")
        .map(|block| provisioner(&block))
        .collect()
}

fn provisioner(block: &MergedBlock) -> Decoded<Provisioner> {
    let (fields, arguments) = block.split(&PROVISIONER)?;
    let mut provisioner = Provisioner {
        name: block.name(0)?,
        span: block.span,
        is_for_destroy: keyword(&fields, "when", [("create", false), ("destroy", true)])?,
        on_failure: keyword(
            &fields,
            "on_failure",
            [("fail", OnFailure::Fail), ("continue", OnFailure::Continue)],
        )?,
        arguments: BTreeMap::new(),
    };
    if provisioner.is_local() {
        provisioner.arguments = command(block, &arguments)?;
    }
    if provisioner.is_for_destroy {
        provisioner
            .references()
            .try_for_each(|reference| check_for_destroy(&reference))?;
    }
    Ok(provisioner)
}

/// The meaning of an argument that is one of two words. The first is the default.
fn keyword<T>(fields: &BlockFields, name: &str, choices: [(&str, T); 2]) -> Decoded<T> {
    let [(first, default), (second, other)] = choices;
    let Some(written) = fields.get(name) else {
        return Ok(default);
    };
    match Traversal::legacy(written)
        .as_ref()
        .map(|traversal| &traversal.steps[..])
    {
        Some([TraversalStep::Name(word)]) if **word == *first => Ok(default),
        Some([TraversalStep::Name(word)]) if **word == *second => Ok(other),
        _ => Err(invalid(
            written.span,
            format!("`{name}` must be `{first}` or `{second}`"),
        )),
    }
}

/// Decodes the arguments of a `local-exec` provisioner.
fn command(block: &MergedBlock, arguments: &Arguments) -> Decoded<BTreeMap<Name, Expr>> {
    let content = COMMAND.check(arguments.content(&|_| None)?)?;
    let arguments: BTreeMap<_, _> = content
        .attributes
        .iter()
        .map(|argument| (argument.name.text.clone(), argument.value.clone()))
        .collect();
    if arguments.contains_key("command") {
        Ok(arguments)
    } else {
        Err(invalid(
            block.span,
            "this block needs the argument `command`",
        ))
    }
}

/// Refuses a reference that a destroy-time provisioner cannot use. An object may be destroyed when
/// its instance and everything around it are gone from the code.
fn check_for_destroy(reference: &Reference<'_>) -> Decoded<()> {
    match (reference.root, reference.name(0)) {
        ("self" | "path" | "terraform" | "tofu", _)
        | ("count", Some("index"))
        | ("each", Some("key")) => Ok(()),
        _ => Err(invalid(
            reference.span,
            "a destroy-time provisioner can refer only to `self`, `count.index` and `each.key`",
        )
        .with_help("store the value in an argument of the resource, and read it from `self`")),
    }
}
