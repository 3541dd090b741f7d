//! `provider` blocks, the entries of `required_providers`, and the providers that a module only
//! implies.

use pravo_diag::Span;
use pravo_hcl::syntax::{Attribute, Expression};
use pravo_hcl::value::Name;

use super::blocks::{BlockSchema, Decoded, ESCAPE, MergedBlock, identifier, invalid, suggestion};
use super::newer::{OPENTOFU, TERRAFORM_1_17, refuse_variables, unsupported};
use super::traversal::{Traversal, TraversalStep, list};
use super::{BUILTIN_PROVIDER, Constants, Module, Provider, ProviderName, RequiredProvider};

const PROVIDER: BlockSchema = BlockSchema {
    what: "a `provider` block",
    attributes: &[
        "alias",
        "version",
        "count",
        "for_each",
        "depends_on",
        "source",
    ],
    blocks: &[("lifecycle", 0), ("locals", 0), (ESCAPE, 0)],
};
const REQUIREMENT: [&str; 3] = ["source", "version", "configuration_aliases"];

/// A reference to a configuration: `aws` or `aws.west`.
pub(super) fn provider_name(written: &Expression) -> Decoded<ProviderName> {
    match Traversal::legacy(written)
        .as_ref()
        .map(|traversal| &traversal.steps[..])
    {
        Some([TraversalStep::Name(local)]) => Ok(ProviderName {
            local: local.clone(),
            alias: None,
        }),
        Some([TraversalStep::Name(local), TraversalStep::Name(alias)]) => Ok(ProviderName {
            local: local.clone(),
            alias: Some(alias.clone()),
        }),
        _ if has_key(written) => Err(unsupported(
            "a key for a provider configuration",
            OPENTOFU,
            written.span,
        )),
        _ => Err(invalid(
            written.span,
            "this must name a provider configuration, as `NAME` or `NAME.ALIAS`",
        )),
    }
}

/// Whether it has the form `NAME.ALIAS[KEY]`.
fn has_key(written: &Expression) -> bool {
    written.as_traversal().is_some_and(|(reference, rest)| {
        let key = reference.steps.iter().chain(rest).nth(1);
        key.is_some_and(|step| step.name().is_none())
    })
}

/// The name that a `provider` block declares.
pub(super) fn declared_name(block: &MergedBlock, constants: &Constants) -> Decoded<ProviderName> {
    let (fields, _) = block.split(&PROVIDER)?;
    let alias = fields
        .get("alias")
        .map(|alias| identifier(&constants.string(alias)?, alias.span))
        .transpose()?;
    Ok(ProviderName {
        local: block.name(0)?,
        alias,
    })
}

impl Module {
    /// The package that a local name stands for, whether or not the module uses that name.
    pub fn package(&self, local: &str) -> String {
        self.required_providers.get(local).map_or_else(
            || implied_package(local),
            |required| required.package.clone(),
        )
    }

    /// The requirement for a local name, which is implied if there is none yet.
    pub(super) fn require(&mut self, local: &Name, span: Span) -> Decoded<&mut RequiredProvider> {
        if !self.required_providers.contains_key(local) && !is_valid_part(local) {
            let error = invalid(span, format!("`{local}` is not the name of a provider"));
            return Err(error.with_help(
                "a provider's name has only letters and digits, with dashes between them",
            ));
        }
        Ok(self
            .required_providers
            .entry(local.clone())
            .or_insert_with(|| implied(local, span)))
    }

    /// Decodes a `provider` block, and adds it and its requirement to the module.
    pub(super) fn add_provider(
        &mut self,
        block: &MergedBlock,
        constants: &Constants,
    ) -> Decoded<()> {
        let name = declared_name(block, constants)?;
        let (fields, arguments) = block.split(&PROVIDER)?;
        fields.refuse_reserved(
            &PROVIDER,
            &[
                "count",
                "for_each",
                "depends_on",
                "source",
                "lifecycle",
                "locals",
            ],
        )?;

        let version = fields
            .get("version")
            .map(|version| constants.string(version).map(|text| (text, version.span)))
            .transpose()?;
        let content = arguments.content(&|_| None)?;
        let is_proxy =
            version.is_none() && content.attributes.is_empty() && content.blocks.is_empty();

        self.require(&name.local, block.span)?
            .versions
            .extend(version);
        self.providers.insert(
            name.clone(),
            Provider {
                name,
                span: block.span,
                arguments,
                is_proxy,
            }
            .into(),
        );
        Ok(())
    }
}

fn implied_package(local: &str) -> String {
    if local == "terraform" {
        BUILTIN_PROVIDER.to_owned()
    } else {
        package("hashicorp", local)
    }
}

fn package(namespace: &str, name: &str) -> String {
    format!("pravo.dev/providers/{namespace}/{name}").to_ascii_lowercase()
}

fn implied(local: &str, span: Span) -> RequiredProvider {
    RequiredProvider {
        package: implied_package(local),
        host: None,
        versions: Vec::new(),
        aliases: Vec::new(),
        span,
    }
}

fn is_valid_part(part: &str) -> bool {
    part.split('-')
        .all(|word| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric()))
}

/// An entry of `required_providers`.
pub(crate) fn requirement(
    Attribute { name, value }: &Attribute,
    constants: &Constants,
) -> Decoded<RequiredProvider> {
    let constant = |written: &Expression| {
        refuse_variables("required_providers", written, TERRAFORM_1_17)?;
        constants.string(written)
    };

    let mut required = implied(&name.text, name.span);
    let Some(items) = value.as_map() else {
        required.versions.push((constant(value)?, value.span));
        return Ok(required);
    };
    for item in items {
        let key = item
            .key
            .as_keyword()
            .map_or_else(|| constants.string(&item.key), |key| Ok(key.to_owned()))?;
        match key.as_str() {
            "source" => {
                (required.package, required.host) =
                    source(&constant(&item.value)?, item.value.span)?
            }
            "version" => required.versions = vec![(constant(&item.value)?, item.value.span)],
            "configuration_aliases" => required.aliases = aliases(&name.text, &item.value)?,
            _ => {
                return Err(
                    invalid(item.key.span, format!("a required provider has no `{key}`"))
                        .with_help(suggestion(&key, REQUIREMENT)),
                );
            }
        }
    }
    Ok(required)
}

/// Parses the `source` of a required provider. Returns pravo's package for it, and the registry's
/// host if the source names one.
fn source(written: &str, span: Span) -> Decoded<(String, Option<String>)> {
    let lower = written.to_ascii_lowercase();
    let is_host = |host: &str| {
        host.split(['.', ':']).all(|label| {
            !label.is_empty()
                && label
                    .bytes()
                    .all(|b| b.is_ascii_alphanumeric() || b == b'-')
        })
    };
    let parts: Vec<_> = lower.split('/').collect();
    match parts[..] {
        ["terraform.io", "builtin", "terraform"] => Ok((BUILTIN_PROVIDER.to_owned(), None)),
        [name] if is_valid_part(name) => Ok((implied_package(name), None)),
        [namespace, name] if is_valid_part(namespace) && is_valid_part(name) => {
            Ok((package(namespace, name), None))
        }
        [host, namespace, name]
            if is_host(host) && is_valid_part(namespace) && is_valid_part(name) =>
        {
            Ok((package(namespace, name), Some(host.to_owned())))
        }
        _ => Err(
            invalid(span, format!("{written:?} is not the source of a provider"))
                .with_help("write NAMESPACE/NAME or HOST/NAMESPACE/NAME"),
        ),
    }
}

/// Decodes the `configuration_aliases` of the provider with this `local` name.
fn aliases(local: &Name, written: &Expression) -> Decoded<Vec<Name>> {
    let alias = |entry: &Expression| match provider_name(entry)? {
        name if name.local == *local => Ok(name.alias),
        _ => Err(invalid(
            entry.span,
            format!("an alias of this provider is written `{local}.ALIAS`"),
        )),
    };
    list(written, "configuration_aliases")?
        .iter()
        .filter_map(|entry| alias(entry).transpose())
        .collect()
}
