//! OpenTofu's `encryption` block as it is written.
//!
//! `TF_ENCRYPTION` can supply any part of the block, so nothing is required here, and no reference
//! is followed. `tree::encryption` does that once the two have been merged.

use std::collections::BTreeMap;

use pravo_diag::Span;
use pravo_hcl::syntax::{Attribute, Block, Body};
use pravo_hcl::value::Name;

use super::blocks::{BlockSchema, Decoded, MergedBlock, duplicate, header, single};
use super::{Constants, Expr};

const ENCRYPTION: BlockSchema = BlockSchema {
    what: "an `encryption` block",
    attributes: &[],
    blocks: &[
        ("key_provider", 2),
        ("method", 2),
        ("state", 0),
        ("plan", 0),
        ("remote_state_data_sources", 0),
    ],
};
const TARGET: BlockSchema = BlockSchema {
    what: "this block",
    attributes: &["method", "enforced"],
    blocks: &[("fallback", 0)],
};
const REMOTE_STATES: BlockSchema = BlockSchema {
    what: "a `remote_state_data_sources` block",
    attributes: &[],
    blocks: &[("default", 0), ("remote_state_data_source", 1)],
};

/// The type and the name of a key provider or a method.
pub(crate) type TypedName = (Name, Name);

#[derive(Clone, Debug, Default)]
pub(crate) struct EncryptionBlock {
    pub(crate) key_providers: BTreeMap<TypedName, TypedBlock>,
    pub(crate) methods: BTreeMap<TypedName, TypedBlock>,
    pub(crate) state: Option<Target>,
    pub(crate) plan: Option<Target>,
    /// By the name of the data source. The block `default` has none.
    pub(crate) remote_states: BTreeMap<Option<Name>, Target>,
}

/// A `key_provider` or `method` block, whose arguments depend on its type.
#[derive(Clone, Debug)]
pub(crate) struct TypedBlock {
    pub(crate) span: Span,
    pub(crate) arguments: BTreeMap<Name, Attribute>,
}

/// A block that says how something is encrypted, such as `state`.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) span: Span,
    pub(crate) method: Option<Expr>,
    pub(crate) fallback: Option<Box<Self>>,
    pub(crate) is_enforced: bool,
}

impl EncryptionBlock {
    pub(crate) fn decode(body: &Body, constants: &Constants) -> Decoded<Self> {
        let content = ENCRYPTION.content(body)?;
        let target = |block: &Block| Target::decode(block, constants);
        let mut decoded = Self {
            state: single(&content, "state")?.map(target).transpose()?,
            plan: single(&content, "plan")?.map(target).transpose()?,
            ..Self::default()
        };

        for block in &content.blocks {
            let declared = match &*block.kind.text {
                "key_provider" => &mut decoded.key_providers,
                "method" => &mut decoded.methods,
                _ => continue,
            };
            let labels = MergedBlock::from(block);
            let name = (labels.name(0)?, labels.name(1)?);
            if let Some(first) = declared.insert(name, TypedBlock::decode(block)?) {
                let what = format!("this `{}`", block.kind.text);
                return Err(duplicate(what, header(block), first.span));
            }
        }

        if let Some(remote) = single(&content, "remote_state_data_sources")? {
            for block in &REMOTE_STATES.content(&remote.body)?.blocks {
                let name = block.labels.first().map(|label| label.text.clone());
                decoded.remote_states.insert(name, target(block)?);
            }
        }
        Ok(decoded)
    }

    /// Applies an override file or `TF_ENCRYPTION`, which changes blocks argument by argument.
    pub(crate) fn merge(&mut self, other: Self) {
        merge_typed_blocks(&mut self.key_providers, other.key_providers);
        merge_typed_blocks(&mut self.methods, other.methods);
        if let Some(state) = other.state {
            self.state = Some(state.over(self.state.take()));
        }
        if let Some(plan) = other.plan {
            self.plan = Some(plan.over(self.plan.take()));
        }
        for (name, target) in other.remote_states {
            let merged = target.over(self.remote_states.remove(&name));
            self.remote_states.insert(name, merged);
        }
    }
}

fn merge_typed_blocks(
    blocks: &mut BTreeMap<TypedName, TypedBlock>,
    overrides: BTreeMap<TypedName, TypedBlock>,
) {
    for (name, block) in overrides {
        match blocks.get_mut(&name) {
            Some(original) => original.arguments.extend(block.arguments),
            None => _ = blocks.insert(name, block),
        }
    }
}

impl TypedBlock {
    /// Leaves out nested blocks. Only the key providers that pravo refuses have any.
    fn decode(block: &Block) -> Decoded<Self> {
        let content = block.body.content(|_| None)?;
        let arguments = content.attributes.iter();
        Ok(Self {
            span: header(block),
            arguments: arguments
                .map(|argument| (argument.name.text.clone(), argument.clone()))
                .collect(),
        })
    }
}

impl Target {
    fn decode(block: &Block, constants: &Constants) -> Decoded<Self> {
        let fields = MergedBlock::from(block).fields(&TARGET)?;
        let content = TARGET.content(&block.body)?;
        let fallback = match single(&content, "fallback")? {
            Some(fallback) => Some(Box::new(Self::decode(fallback, constants)?)),
            None => None,
        };
        Ok(Self {
            span: header(block),
            method: fields.get("method").cloned(),
            fallback,
            is_enforced: constants.flag(&fields, "enforced", false)?,
        })
    }

    /// This block as an override of `original`. An override cannot turn `enforced` off.
    fn over(self, original: Option<Self>) -> Self {
        let Some(original) = original else {
            return self;
        };
        Self {
            span: original.span,
            method: self.method.or(original.method),
            fallback: self.fallback.or(original.fallback),
            is_enforced: self.is_enforced || original.is_enforced,
        }
    }
}
