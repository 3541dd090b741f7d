//! `terraform` blocks.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use pravo_diag::Span;
use pravo_hcl::syntax::{Block, Body};
use pravo_hcl::value::Value;

use super::blocks::{BlockSchema, Decoded, MergedBlock, duplicate, header, invalid};
use super::encryption::EncryptionBlock;
use super::providers::requirement;
use super::{Backend, Constants, Module, newer};

const SETTINGS: BlockSchema = BlockSchema {
    what: "a `terraform` block",
    attributes: &["required_version", "language"],
    blocks: &[
        ("required_providers", 0),
        ("backend", 1),
        ("cloud", 0),
        ("encryption", 0),
        ("provider_meta", 1),
    ],
};

/// The minor versions of Terraform 1 whose code pravo runs.
const MINOR_VERSIONS: RangeInclusive<u64> = 11..=17;
/// No rule depends on the patch number, so patches count even before they are released.
const PATCHES: RangeInclusive<u64> = 0..=99;

/// Where the settings that a module may have only once were first seen, outside its override files.
pub(super) struct SettingsDecoder {
    requirements: Option<Span>,
    backend: Option<Span>,
    encryption: Option<Span>,
    /// Whether a required provider that cannot be read is left out.
    skips_unreadable: bool,
}

impl SettingsDecoder {
    pub(super) fn new(skips_unreadable: bool) -> Self {
        Self {
            requirements: None,
            backend: None,
            encryption: None,
            skips_unreadable,
        }
    }

    /// Decodes a `terraform` block into `module`. Overrides come last, and replace each setting and
    /// each required provider by itself.
    pub(super) fn add(
        &mut self,
        module: &mut Module,
        block: &Block,
        is_override: bool,
        constants: &Constants,
    ) -> Decoded<()> {
        let fields = MergedBlock::from(block).fields(&SETTINGS)?;
        if let Some(language) = fields
            .get("language")
            .filter(|language| language.as_keyword() != Some("TF2021"))
        {
            return Err(invalid(
                language.span,
                "the only edition of the language is TF2021",
            ));
        }

        if let Some(written) = fields.get("required_version") {
            let allowed = allows_a_release(&constants.string(written)?)
                .ok_or_else(|| invalid(written.span, "this is not a version constraint"))?;
            if is_override {
                module.other_version = None;
            }
            if !allowed && module.other_version.is_none() {
                module.other_version = Some(written.span);
            }
        }

        let once = |first: &mut Option<Span>, what: &str, span: Span| match first.replace(span) {
            Some(first) if !is_override => Err(duplicate(what, span, first)),
            _ => Ok(()),
        };
        for nested in &SETTINGS.content(&block.body)?.blocks {
            match &*nested.kind.text {
                "required_providers" => {
                    once(
                        &mut self.requirements,
                        "`required_providers`",
                        header(nested),
                    )?;
                    for entry in nested.body.attributes()? {
                        let required = match requirement(&entry, constants) {
                            Err(_) if self.skips_unreadable => continue,
                            required => required?,
                        };
                        module.declared_providers.insert(entry.name.text.clone());
                        module.required_providers.insert(entry.name.text, required);
                    }
                }
                "backend" | "cloud" => {
                    once(&mut self.backend, "the backend", header(nested))?;
                    module.backend = Some(backend(nested, constants)?);
                }
                "encryption" => {
                    once(&mut self.encryption, "`encryption`", header(nested))?;
                    let encryption = EncryptionBlock::decode(&nested.body, constants)?;
                    module.encryption.get_or_insert_default().merge(encryption);
                }
                // `provider_meta` only tells a provider's vendor which module is in use.
                _ => {}
            }
        }
        Ok(())
    }
}

/// Decodes a `backend` or `cloud` block. The arguments that are not constants are evaluated when
/// the project's tree is read.
fn backend(block: &Block, constants: &Constants) -> Decoded<Backend> {
    let content = block.body.content(|_| None)?;
    let mut backend = Backend {
        kind: block.labels.first().unwrap_or(&block.kind).text.clone(),
        span: header(block),
        settings: BTreeMap::new(),
        computed: BTreeMap::new(),
        unresolved: BTreeMap::new(),
    };

    for attribute in &content.attributes {
        let name = attribute.name.text.clone();
        match constants.value(&attribute.value) {
            Ok(value) => _ = backend.settings.insert(name, value),
            Err(_) => _ = backend.computed.insert(name, attribute.value.clone()),
        }
    }
    for nested in &content.blocks {
        let settings = nested_settings(&nested.body, constants)?;
        backend.settings.insert(nested.kind.text.clone(), settings);
    }
    Ok(backend)
}

/// The contents of a block within a backend, such as `workspaces`, as an object.
fn nested_settings(body: &Body, constants: &Constants) -> Decoded<Value> {
    let content = body.content(|_| None)?;
    let mut settings = BTreeMap::new();
    for attribute in &content.attributes {
        newer::refuse_variables(&attribute.name.text, &attribute.value, newer::OPENTOFU)?;
        let value = constants.value(&attribute.value)?;
        settings.insert(attribute.name.text.clone(), value);
    }
    for block in &content.blocks {
        let nested = nested_settings(&block.body, constants)?;
        settings.insert(block.kind.text.clone(), nested);
    }
    Ok(Value::object(settings.into_iter().collect()))
}

/// Whether a constraint allows one of [`MINOR_VERSIONS`]. `None` if it is malformed.
fn allows_a_release(constraint: &str) -> Option<bool> {
    let mut releases: Vec<_> = MINOR_VERSIONS
        .flat_map(|minor| PATCHES.map(move |patch| [1, minor, patch]))
        .collect();
    for term in constraint.split(',') {
        let (operator, version) = term.split_at(term.find(|c: char| c.is_ascii_digit())?);
        let written: Vec<u64> = version
            .trim()
            .split(['-', '+'])
            .next()?
            .split('.')
            .map(|part| part.parse().ok())
            .collect::<Option<_>>()?;
        let bound = [0, 1, 2].map(|index| written.get(index).copied().unwrap_or(0));

        // `fixed` is how many leading numbers must equal those of the bound, as `~>` demands.
        let (accepts, fixed): (fn(Ordering) -> bool, usize) =
            match operator.trim_end_matches('v').trim() {
                "" | "=" => (Ordering::is_eq, 0),
                "!=" => (Ordering::is_ne, 0),
                ">" => (Ordering::is_gt, 0),
                ">=" => (Ordering::is_ge, 0),
                "<" => (Ordering::is_lt, 0),
                "<=" => (Ordering::is_le, 0),
                "~>" => (Ordering::is_ge, written.len().saturating_sub(1)),
                _ => return None,
            };
        releases.retain(|release| {
            accepts(release.cmp(&bound)) && release.get(..fixed) == bound.get(..fixed)
        });
    }
    Some(!releases.is_empty())
}
