//! `module` blocks.

use std::collections::BTreeMap;

use pravo_hcl::syntax::Expression;

use super::blocks::{BlockSchema, Decoded, ESCAPE, MergedBlock, invalid};
use super::providers::provider_name;
use super::resources::{depends_on, enabled, repetition};
use super::{Call, Constants, ProviderName};

const CALL: BlockSchema = BlockSchema {
    what: "a `module` block",
    attributes: &[
        "source",
        "version",
        "count",
        "for_each",
        "depends_on",
        "providers",
        "ignore_nested_deprecations",
    ],
    blocks: &[("lifecycle", 0), ("locals", 0), (ESCAPE, 0)],
};
const LIFECYCLE: BlockSchema = BlockSchema {
    what: "the `lifecycle` of a `module` block",
    attributes: &["enabled"],
    blocks: &[],
};

pub(super) fn call(block: &MergedBlock, constants: &Constants) -> Decoded<Call> {
    let (fields, arguments) = block.split(&CALL)?;
    fields.refuse_reserved(&CALL, &["locals"])?;
    let content = arguments.content(&|_| None)?;
    if let Some(nested) = content.blocks.first() {
        let error = invalid(
            nested.kind.span,
            format!("{} cannot contain blocks", CALL.what),
        );
        return Err(error.with_help(format!(
            "to set a variable, write `{} = …`",
            nested.kind.text
        )));
    }
    Ok(Call {
        name: block.name(0)?,
        span: block.span,
        repetition: repetition(&fields, enabled(block, &CALL, &LIFECYCLE)?)?,
        depends_on: depends_on(&fields)?,
        arguments: content
            .attributes
            .iter()
            .map(|argument| (argument.name.text.clone(), argument.clone()))
            .collect(),
        providers: fields
            .get("providers")
            .map(|written| passed_providers(written))
            .transpose()?
            .unwrap_or_default(),
        source: fields.required("source")?.clone(),
        version: fields.get("version").cloned(),
        ignores_nested_deprecations: constants.flag(
            &fields,
            "ignore_nested_deprecations",
            false,
        )?,
    })
}

/// Decodes a `providers` map, from the name in the called module to the name in the caller.
pub(super) fn passed_providers(
    written: &Expression,
) -> Decoded<BTreeMap<ProviderName, ProviderName>> {
    let items = written.as_map().ok_or_else(|| {
        invalid(
            written.span,
            "`providers` must be a map that is written out: { aws = aws.west }",
        )
    })?;
    let mut passed = BTreeMap::new();
    for item in items {
        let inner = provider_name(&item.key)?;
        if passed
            .insert(inner.clone(), provider_name(&item.value)?)
            .is_some()
        {
            return Err(invalid(
                item.key.span,
                format!("the provider {inner} is passed twice"),
            ));
        }
    }
    Ok(passed)
}
