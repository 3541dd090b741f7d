//! `moved`, `removed` and `import` blocks.

use pravo_hcl::syntax::{Expression, Label};
use pravo_model::specification::Kind;

use super::blocks::{BlockSchema, Decoded, MergedBlock, invalid};
use super::providers::provider_name;
use super::provisioners::provisioners;
use super::resources::resource;
use super::traversal::Traversal;
use super::{
    AddressPart, Constants, Import, ImportKey, Module, MoveEndpoint, Moved, Removed, Resource,
};

const MOVED: BlockSchema = BlockSchema {
    what: "a `moved` block",
    attributes: &["from", "to"],
    blocks: &[],
};
const REMOVED: BlockSchema = BlockSchema {
    what: "a `removed` block",
    attributes: &["from"],
    blocks: &[("lifecycle", 0), ("provisioner", 1), ("connection", 0)],
};
const REMOVED_LIFECYCLE: BlockSchema = BlockSchema {
    what: "the `lifecycle` of a `removed` block",
    attributes: &["destroy"],
    blocks: &[],
};
const IMPORT: BlockSchema = BlockSchema {
    what: "an `import` block",
    attributes: &["to", "id", "identity", "for_each", "provider"],
    blocks: &[],
};

/// The address that a traversal consists of. Returns `None` if further steps follow the address.
fn whole_address(traversal: Option<Traversal>) -> Option<MoveEndpoint> {
    traversal?
        .address()
        .filter(|(_, rest)| rest.is_empty())
        .map(|(address, _)| address)
}

fn endpoint(written: &Expression) -> Decoded<MoveEndpoint> {
    whole_address(Traversal::constant(written)).ok_or_else(|| {
        invalid(
            written.span,
            "this must be the address of a resource or a module",
        )
        .with_help("write it without quotes, and with only constant keys")
    })
}

/// The kind of resource that an address names, or `None` for a module.
fn kind(address: &MoveEndpoint) -> Option<Kind> {
    if let Some((AddressPart::Resource(name), _)) = address.last() {
        Some(name.kind)
    } else {
        None
    }
}

pub(super) fn moved(block: &MergedBlock) -> Decoded<Moved> {
    let fields = block.fields(&MOVED)?;
    let from = endpoint(fields.required("from")?)?;
    let to = endpoint(fields.required("to")?)?;
    if kind(&from) != kind(&to) {
        return Err(invalid(
            block.span,
            "`from` and `to` must both be resources, both data sources, or both modules",
        ));
    }
    Ok(Moved {
        span: block.span,
        from,
        to,
    })
}

pub(super) fn removed(block: &MergedBlock, constants: &Constants) -> Decoded<Removed> {
    let fields = block.fields(&REMOVED)?;
    let written = fields.required("from")?;
    let from = endpoint(written)?;
    if from.iter().any(|(_, key)| key.is_some()) {
        return Err(invalid(
            written.span,
            "the address in a `removed` block cannot have keys, because it stands for all \
             instances",
        ));
    }
    if kind(&from).is_some_and(|kind| kind != Kind::Resource) {
        return Err(invalid(
            written.span,
            "only a managed resource or a module needs a `removed` block",
        ));
    }

    let provisioners = provisioners(&fields)?;
    if let Some(other) = provisioners
        .iter()
        .find(|provisioner| !provisioner.is_for_destroy || kind(&from).is_none())
    {
        return Err(invalid(
            other.span,
            "a provisioner in a `removed` block must be for a resource, and have `when = destroy`",
        ));
    }

    let lifecycle = block
        .nested(&REMOVED, "lifecycle")?
        .fields(&REMOVED_LIFECYCLE)?;
    let destroys = constants.flag(&lifecycle, "destroy", true)?;
    Ok(Removed {
        span: block.span,
        from,
        destroys,
        is_explicit: lifecycle.get("destroy").is_some(),
        provisioners,
    })
}

/// Decodes an `import` block. `module` must already have all its resources.
pub(super) fn import(block: &MergedBlock, module: &Module) -> Decoded<Import> {
    let fields = block.fields(&IMPORT)?;
    let to = fields.required("to")?;
    let mut address = whole_address(Traversal::of(to))
        .filter(|address| kind(address) == Some(Kind::Resource))
        .unwrap_or_default();
    let Some((AddressPart::Resource(resource), _)) = address.pop() else {
        return Err(invalid(
            to.span,
            "`to` must be the address of a managed resource",
        ));
    };
    let calls: Vec<_> = address
        .into_iter()
        .filter_map(|(part, _)| {
            if let AddressPart::Call(name) = part {
                Some(name)
            } else {
                None
            }
        })
        .collect();

    if let Some(written) = fields.get("provider") {
        let provider = provider_name(written)?;
        if !calls.is_empty()
            || module
                .resources
                .get(&resource)
                .is_some_and(|target| target.provider != provider)
        {
            let error = invalid(
                written.span,
                "an object is imported with the provider of its resource",
            );
            return Err(error.with_help(
                "set `provider` in the `resource` block, or `providers` in the `module` block",
            ));
        }
    }

    let key = match (fields.get("id"), fields.get("identity")) {
        (Some(id), None) => ImportKey::Id(id.clone()),
        (None, Some(identity)) => ImportKey::Identity(identity.clone()),
        _ => {
            return Err(invalid(
                block.span,
                "an `import` block needs either `id` or `identity`",
            ));
        }
    };
    Ok(Import {
        span: block.span,
        to: to.clone(),
        target: (calls, resource),
        for_each: fields.get("for_each").cloned(),
        key,
    })
}

/// Makes an empty `resource` block for the target of an import, if the target has no block and one
/// can be generated. As in Terraform, that is only possible for a single resource in the module
/// itself.
pub(super) fn undeclared(
    block: &MergedBlock,
    import: &Import,
    module: &Module,
    constants: &Constants,
) -> Decoded<Option<Resource>> {
    let address = whole_address(Traversal::constant(&import.to));
    let (_, name) = &import.target;
    let is_single = matches!(address.as_deref(), Some([(_, None)])) && import.for_each.is_none();
    if !is_single || module.resources.contains_key(name) {
        return Ok(None);
    }

    let span = import.to.span;
    let labels = [&name.type_name, &name.name].map(|text| Label {
        text: text.clone(),
        span,
    });
    let empty = MergedBlock {
        span,
        labels: labels.into(),
        bodies: Vec::new(),
    };
    let mut target = resource(Kind::Resource, &empty, constants)?;
    if let Some(written) = block.fields(&IMPORT)?.get("provider") {
        target.provider = provider_name(written)?;
    }
    Ok(Some(target))
}
