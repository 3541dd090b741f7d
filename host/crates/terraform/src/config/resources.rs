//! `resource`, `data`, `ephemeral` and `check` blocks, and the meta-arguments that they share with
//! others.

use pravo_hcl::syntax::{Expression, ExpressionKind};
use pravo_model::specification::{IgnoreChanges, Kind};
use pravo_model::{Address, Segment};

use super::blocks::{BlockFields, BlockSchema, Decoded, ESCAPE, MergedBlock, invalid};
use super::providers::provider_name;
use super::provisioners::provisioners;
use super::traversal::{Traversal, TraversalStep, list};
use super::values::conditions;
use super::{
    AddressPart, Check, Constants, DATA, Expr, Lifecycle, Protection, ProviderName, Repetition,
    Resource, newer,
};
use crate::address::ResourceName;

const META: &[&str] = &["count", "for_each", "provider", "depends_on"];
const MANAGED: BlockSchema = BlockSchema {
    what: "a `resource` block",
    attributes: META,
    blocks: &[
        ("lifecycle", 0),
        ("provisioner", 1),
        ("connection", 0),
        ("locals", 0),
        (ESCAPE, 0),
    ],
};
const UNMANAGED: BlockSchema = BlockSchema {
    what: "a `data` or `ephemeral` block",
    attributes: META,
    blocks: &[("lifecycle", 0), ("locals", 0), (ESCAPE, 0)],
};
const CONDITIONS: &[(&str, usize)] = &[("precondition", 0), ("postcondition", 0)];
const LIFECYCLE: BlockSchema = BlockSchema {
    what: "a `lifecycle` block",
    attributes: &[
        "create_before_destroy",
        "enabled",
        "prevent_destroy",
        "ignore_changes",
        "replace_triggered_by",
    ],
    blocks: CONDITIONS,
};
const UNMANAGED_LIFECYCLE: BlockSchema = BlockSchema {
    what: "the `lifecycle` of a `data` or `ephemeral` block",
    attributes: &["enabled"],
    blocks: CONDITIONS,
};
const CHECK: BlockSchema = BlockSchema {
    what: "a `check` block",
    attributes: &[],
    blocks: &[("data", 2), ("assert", 0)],
};

/// Decodes a `resource`, `data` or `ephemeral` block, as `kind` says.
pub(super) fn resource(
    kind: Kind,
    block: &MergedBlock,
    constants: &Constants,
) -> Decoded<Resource> {
    let name = ResourceName {
        kind,
        type_name: block.name(0)?,
        name: block.name(1)?,
    };
    let (schema, lifecycle_schema) = if kind == Kind::Resource {
        (&MANAGED, &LIFECYCLE)
    } else {
        (&UNMANAGED, &UNMANAGED_LIFECYCLE)
    };
    let (fields, arguments) = block.split(schema)?;
    fields.refuse_reserved(schema, &["locals"])?;
    if *name.type_name == *DATA {
        newer::check_names(DATA, &*arguments.content(&|_| None)?)?;
    }

    // Without `provider`, the first word of the type names the provider.
    let implied = || ProviderName {
        local: name.type_name.split('_').next().unwrap_or_default().into(),
        alias: None,
    };
    Ok(Resource {
        provider: fields
            .get("provider")
            .map(|written| provider_name(written))
            .transpose()?
            .unwrap_or_else(implied),
        name,
        span: block.span,
        repetition: repetition(&fields, enabled(block, schema, lifecycle_schema)?)?,
        depends_on: depends_on(&fields)?,
        arguments,
        lifecycle: merged_lifecycle(block, |block| {
            lifecycle(
                &block
                    .nested(schema, "lifecycle")?
                    .fields(lifecycle_schema)?,
                constants,
            )
        })?,
        is_in_check: false,
        provisioners: provisioners(&fields)?,
    })
}

/// A `check` block and its data source.
pub(super) fn check(
    block: &MergedBlock,
    constants: &Constants,
) -> Decoded<(Check, Option<Resource>)> {
    let fields = block.fields(&CHECK)?;
    let check = Check {
        name: block.name(0)?,
        span: block.span,
        assertions: conditions(&fields, "assert")?,
    };
    if check.assertions.is_empty() {
        return Err(invalid(
            block.span,
            "a `check` block needs at least one `assert` block",
        ));
    }

    let data = fields
        .block("data")?
        .map(|data| resource(Kind::Data, &data, constants))
        .transpose()?;
    if let Some(Resource {
        repetition:
            Repetition::Count(written) | Repetition::ForEach(written) | Repetition::Enabled(written),
        ..
    }) = &data
    {
        return Err(invalid(
            written.span,
            "the data source of a `check` block cannot have `count`, `for_each` or `enabled`",
        ));
    }
    Ok((
        check,
        data.map(|data| Resource {
            is_in_check: true,
            ..data
        }),
    ))
}

/// The `enabled` in a block's `lifecycle`. As in OpenTofu, an `enabled` in an override has no
/// effect.
pub(super) fn enabled(
    block: &MergedBlock,
    schema: &BlockSchema,
    lifecycle: &BlockSchema,
) -> Decoded<Option<Expr>> {
    let layers: Vec<BlockFields> = block
        .layers()
        .map(|layer| layer.nested(schema, "lifecycle")?.fields(lifecycle))
        .collect::<Decoded<_>>()?;
    Ok(layers
        .first()
        .and_then(|original| original.get("enabled").cloned()))
}

/// Decides how a block is repeated. At most one of `count`, `for_each` and `enabled` may be set.
pub(super) fn repetition(fields: &BlockFields, enabled: Option<Expr>) -> Decoded<Repetition> {
    let count = fields.get("count");
    let each = fields.get("for_each");
    if let Some((enabled, other)) = enabled.as_ref().zip(count.or(each)) {
        let summary = "a block with `enabled` cannot have `count` or `for_each`";
        return Err(invalid(enabled.span, summary).at(other.span, ""));
    }
    match (count, each) {
        (Some(count), Some(each)) => Err(invalid(
            each.span,
            "a block cannot have both `count` and `for_each`",
        )
        .at(count.span, "")),
        (Some(count), None) => Ok(Repetition::Count(count.clone())),
        (None, Some(each)) => Ok(Repetition::ForEach(each.clone())),
        (None, None) => Ok(enabled.map_or(Repetition::Single, Repetition::Enabled)),
    }
}

/// Decodes a block's `depends_on` to a list of references, with any quotes taken off its entries.
/// Returns `None` if the list is missing or empty.
pub(super) fn depends_on(fields: &BlockFields) -> Decoded<Option<Expr>> {
    let Some(written) = fields.get("depends_on") else {
        return Ok(None);
    };
    let entry = |entry: &Expression| {
        let whole = Traversal::legacy(entry).filter(|traversal| match traversal.address() {
            Some((address, rest)) => rest.is_empty() || address.len() > 1,
            None => true,
        });
        let help = "write `TYPE.NAME` or `module.NAME`, without an attribute, and with no key or \
                    a constant one";
        let error = || {
            invalid(
                entry.span,
                "an entry of `depends_on` must refer to a whole object",
            )
            .with_help(help)
        };
        whole
            .and_then(|traversal| traversal.expression())
            .ok_or_else(error)
    };
    let entries: Vec<Expression> = list(written, "depends_on")?
        .iter()
        .map(entry)
        .collect::<Decoded<_>>()?;
    Ok((!entries.is_empty())
        .then(|| Expression::new(ExpressionKind::Tuple(entries), written.span).into()))
}

/// Decodes the `lifecycle` of a block with its overrides. As in Terraform, an override changes
/// neither `replace_triggered_by` nor `ignore_changes = all`, and an empty `ignore_changes` in an
/// override has no effect.
fn merged_lifecycle(
    block: &MergedBlock,
    decode: impl Fn(&MergedBlock) -> Decoded<Lifecycle>,
) -> Decoded<Lifecycle> {
    let layers: Vec<Lifecycle> = block
        .layers()
        .map(|layer| decode(&layer))
        .collect::<Decoded<_>>()?;
    Ok(Lifecycle {
        replace_triggered_by: layers
            .first()
            .and_then(|original| original.replace_triggered_by.clone()),
        ignore_changes: layers
            .into_iter()
            .filter_map(|layer| layer.ignore_changes)
            // `all` beats names, and names beat an empty list. Among equals, the last layer wins.
            .max_by_key(|(ignored, _)| match ignored {
                IgnoreChanges::None => 0,
                IgnoreChanges::Names(_) => 1,
                IgnoreChanges::All => 2,
            }),
        ..decode(block)?
    })
}

fn lifecycle(fields: &BlockFields, constants: &Constants) -> Decoded<Lifecycle> {
    let triggers = fields.get("replace_triggered_by");
    if let Some(triggers) = triggers {
        for trigger in list(triggers, "replace_triggered_by")? {
            check_trigger(trigger)?;
        }
    }
    Ok(Lifecycle {
        create_before_destroy: constants.flag(fields, "create_before_destroy", false)?,
        prevent_destroy: protection(fields, constants)?,
        ignore_changes: fields
            .get("ignore_changes")
            .map(|written| ignore_changes(written).map(|ignored| (ignored, written.span)))
            .transpose()?,
        replace_triggered_by: triggers.cloned(),
        preconditions: conditions(fields, "precondition")?,
        postconditions: conditions(fields, "postcondition")?,
    })
}

fn protection(fields: &BlockFields, constants: &Constants) -> Decoded<Option<Protection>> {
    let Some(written) = fields.get("prevent_destroy") else {
        return Ok(None);
    };
    let references = written.references();
    if references.is_empty() {
        let is_set = constants.flag(fields, "prevent_destroy", false)?;
        return Ok(is_set.then_some(Protection::Always));
    }

    // It also protects the instances that are gone from the code, which have no `each` or `count`.
    let is_allowed = |root: &str| matches!(root, "var" | "local");
    match references.iter().find(|one| !is_allowed(one.root)) {
        Some(other) => Err(invalid(
            other.span,
            "`prevent_destroy` can refer only to variables and local values",
        )),
        None => Ok(Some(Protection::Conditional(written.clone()))),
    }
}

/// Checks that an entry of `replace_triggered_by` names a managed resource of the same module, with
/// keys that use only `count` or `each`.
fn check_trigger(entry: &Expression) -> Decoded<()> {
    let address = Traversal::of(entry).and_then(|traversal| Some(traversal.address()?.0));
    if !matches!(
        address.as_deref(),
        Some([(
            AddressPart::Resource(ResourceName {
                kind: Kind::Resource,
                ..
            }),
            _
        )])
    ) {
        let error = invalid(
            entry.span,
            "an entry of `replace_triggered_by` must refer to a managed resource of this module, \
             or to its attribute",
        );
        return Err(error.with_help(
            "to watch another value, make it the `input` of a `terraform_data` resource, and \
             refer to that",
        ));
    }

    // The first reference is the resource itself, and any others are in its keys.
    match entry
        .references()
        .iter()
        .skip(1)
        .find(|reference| !matches!(reference.root, "count" | "each"))
    {
        Some(other) => Err(invalid(
            other.span,
            "a key in `replace_triggered_by` can use only `count.index` and `each.key`",
        )),
        None => Ok(()),
    }
}

fn ignore_changes(written: &Expression) -> Decoded<IgnoreChanges> {
    if written.as_keyword() == Some("all") {
        return Ok(IgnoreChanges::All);
    }
    let segment = |step: &TraversalStep| match step {
        TraversalStep::Name(name) => Some(Segment::Field(name.to_string())),
        TraversalStep::Key(key) => Some(key.segment()),
        TraversalStep::Computed => None,
    };
    let path = |entry: &Expression| {
        let segments: Option<Vec<Segment>> = Traversal::legacy(entry)
            .and_then(|traversal| traversal.steps.iter().map(segment).collect());
        segments
            .and_then(|segments| Some(Address::from_segments(&segments).ok()?.to_string()))
            .ok_or_else(|| {
                invalid(
                    entry.span,
                    "an entry of `ignore_changes` must name an attribute, with only constant keys",
                )
                .with_help(
                    "write `tags` or `tags[\"Name\"]`; to ignore everything, write \
                     `ignore_changes = all`",
                )
            })
    };
    let paths: Vec<String> = list(written, "ignore_changes")?
        .iter()
        .map(path)
        .collect::<Decoded<_>>()?;
    Ok(if paths.is_empty() {
        IgnoreChanges::None
    } else {
        IgnoreChanges::Names(paths)
    })
}
