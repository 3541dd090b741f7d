//! Collects the blocks of a directory's files, pairs overrides with what they change, and decodes
//! the result.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use pravo_diag::Diagnostic;
use pravo_hcl::syntax::{Block, Body};
use pravo_hcl::value::Name;
use pravo_model::specification::Kind;

use super::blocks::{BlockSchema, Decoded, MergedBlock, duplicate, header, invalid};
use super::settings::SettingsDecoder;
use super::{Constants, Module, Resource, calls, providers, refactoring, resources, values};

const FILE: BlockSchema = BlockSchema {
    what: "a file",
    attributes: &[],
    blocks: &[
        ("terraform", 0),
        ("provider", 1),
        ("variable", 1),
        ("locals", 0),
        ("output", 1),
        ("module", 1),
        ("resource", 2),
        ("data", 2),
        ("ephemeral", 2),
        ("check", 1),
        ("moved", 0),
        ("removed", 0),
        ("import", 0),
    ],
};

pub(crate) struct ParsedFile {
    pub(crate) body: Body,
    pub(crate) is_override: bool,
}

/// Decodes the files of a directory, which are in the order of their names. Each block gives at
/// most one error. See [`Options::skips_unreadable`](crate::tree::Options::skips_unreadable).
pub(crate) fn decode(
    mut files: Vec<ParsedFile>,
    constants: &Constants,
    skips_unreadable: bool,
) -> Result<Module, Vec<Diagnostic>> {
    let mut decoder = ModuleDecoder {
        constants,
        module: Module::default(),
        settings: SettingsDecoder::new(skips_unreadable),
        blocks: Vec::new(),
        named: HashMap::new(),
    };
    let mut errors = Vec::new();

    // Originals come before their overrides. The sort is stable, so each group keeps its order.
    files.sort_by_key(|file| file.is_override);
    for ParsedFile { body, is_override } in files {
        let content = if skips_unreadable {
            FILE.supported_content(&body)
        } else {
            FILE.content(&body)
        };
        match content {
            Ok(content) => {
                for block in &content.blocks {
                    if let Err(error) = decoder.collect(block, is_override)
                        && (!skips_unreadable || &*block.kind.text == "terraform")
                    {
                        errors.push(error);
                    }
                }
            }
            Err(error) => errors.push(error),
        }
        decoder.module.files.push(body);
    }

    // An `import` block looks up its target, so the imports are decoded after all resources.
    let mut blocks = std::mem::take(&mut decoder.blocks);
    blocks.sort_by_key(|(kind, _)| &**kind == "import");
    for (kind, block) in &blocks {
        if let Err(error) = decoder.add(kind, block)
            && !skips_unreadable
        {
            errors.push(error);
        }
    }

    if errors.is_empty() {
        Ok(decoder.module)
    } else {
        Err(errors)
    }
}

struct ModuleDecoder<'a> {
    constants: &'a Constants,
    module: Module,
    settings: SettingsDecoder,
    /// The blocks that are yet to be decoded, with their kinds.
    blocks: Vec<(Name, MergedBlock)>,
    /// The positions in `blocks` of the blocks that have a name, by how messages call them.
    named: HashMap<String, usize>,
}

impl ModuleDecoder<'_> {
    /// Queues a top-level block for decoding, or attaches it to its original if it is an override.
    /// `terraform` and `locals` blocks are decoded at once.
    fn collect(&mut self, block: &Block, is_override: bool) -> Decoded<()> {
        let kind = &*block.kind.text;
        let merged = MergedBlock::from(block);
        let (name, needs_original) = match kind {
            "terraform" => {
                return self
                    .settings
                    .add(&mut self.module, block, is_override, self.constants);
            }
            "locals" => return self.add_locals(block, is_override),
            "moved" | "removed" | "import" | "check" if is_override => {
                return Err(invalid(
                    merged.span,
                    format!("`{kind}` blocks cannot be in an override file"),
                )
                .with_help("move it to another file"));
            }
            "moved" | "removed" | "import" => {
                self.blocks.push((block.kind.text.clone(), merged));
                return Ok(());
            }
            "provider" => providers::declared_name(&merged, self.constants)
                .map(|name| (name.to_string(), name.alias.is_some()))?,
            _ => (
                block
                    .labels
                    .iter()
                    .map(|label| &*label.text)
                    .collect::<Vec<_>>()
                    .join("."),
                true,
            ),
        };

        match self.named.entry(format!("{kind} `{name}`")) {
            Entry::Vacant(entry) if is_override && needs_original => {
                Err(no_original(entry.key(), merged.span))
            }
            Entry::Vacant(entry) => {
                entry.insert(self.blocks.len());
                self.blocks.push((block.kind.text.clone(), merged));
                Ok(())
            }
            Entry::Occupied(entry) => {
                if let Some((_, original)) = self.blocks.get_mut(*entry.get()) {
                    if !is_override {
                        return Err(duplicate(entry.key(), merged.span, original.span));
                    }
                    check_override(block)?;
                    original.bodies.push(block.body.clone());
                }
                Ok(())
            }
        }
    }

    fn add_locals(&mut self, block: &Block, is_override: bool) -> Decoded<()> {
        for local in block.body.attributes()? {
            let what = format!("the local value `{}`", local.name.text);
            let span = local.name.span;
            match self.module.locals.insert(local.name.text.clone(), local) {
                Some(first) if !is_override => return Err(duplicate(what, span, first.name.span)),
                None if is_override => return Err(no_original(&what, span)),
                _ => {}
            }
        }
        Ok(())
    }

    /// Decodes a queued block, with its overrides, and adds the result to the module.
    fn add(&mut self, kind: &str, block: &MergedBlock) -> Decoded<()> {
        let module = &mut self.module;
        let constants = self.constants;

        match kind {
            "provider" => module.add_provider(block, constants)?,
            "variable" => {
                _ = module
                    .variables
                    .insert(block.name(0)?, values::variable(block, constants)?.into())
            }
            "output" => {
                _ = module
                    .outputs
                    .insert(block.name(0)?, values::output(block, constants)?.into())
            }
            "module" => {
                let call = calls::call(block, constants)?;
                for outer in call.providers.values() {
                    module.require(&outer.local, call.span)?;
                }
                module.calls.insert(call.name.clone(), call.into());
            }
            "resource" => {
                module.add_resource(resources::resource(Kind::Resource, block, constants)?)?
            }
            "data" => module.add_resource(resources::resource(Kind::Data, block, constants)?)?,
            "ephemeral" => {
                module.add_resource(resources::resource(Kind::Ephemeral, block, constants)?)?
            }
            "check" => {
                let (check, data) = resources::check(block, constants)?;
                module.checks.insert(check.name.clone(), check.into());
                if let Some(data) = data {
                    module.add_resource(data)?;
                }
            }
            "moved" => module.moves.push(refactoring::moved(block)?),
            "removed" => module
                .removals
                .push(refactoring::removed(block, constants)?),
            "import" => {
                let import = refactoring::import(block, module)?;
                if let Some(target) = refactoring::undeclared(block, &import, module, constants)? {
                    let name = target.name.clone();
                    module.undeclared_imports.insert(name, import.to.span);
                    module.add_resource(target)?;
                }
                module.imports.push(import.into());
            }
            _ => return Err(invalid(block.span, format!("a file has no block `{kind}`"))),
        }
        Ok(())
    }
}

impl Module {
    fn add_resource(&mut self, resource: Resource) -> Decoded<()> {
        let name = resource.name.clone();
        let span = resource.span;
        self.require(&resource.provider.local, span)?;
        self.resources
            .insert(name.clone(), resource.into())
            .map_or(Ok(()), |first| {
                Err(duplicate(format_args!("`{name}`"), span, first.span))
            })
    }
}

fn no_original(what: &str, span: pravo_diag::Span) -> Diagnostic {
    invalid(span, format!("{what} overrides nothing"))
        .with_help("an override file can only change what another file of the directory declares")
}

/// Refuses what an override may not change: conditions, and a `depends_on` that is not empty.
fn check_override(block: &Block) -> Decoded<()> {
    let is_condition = |kind: &str| matches!(kind, "validation" | "precondition" | "postcondition");
    let refuse = |name: &str, span| {
        Err(invalid(span, format!("`{name}` cannot be overridden"))
            .with_help("change it in the original block"))
    };
    let holds_conditions = matches!(&*block.kind.text, "variable" | "output" | "lifecycle");
    let content = block.body.content(|kind| {
        (kind == "lifecycle" || holds_conditions && is_condition(kind)).then_some(0)
    })?;

    let mut orders = content
        .attributes
        .iter()
        .filter(|attribute| &*attribute.name.text == "depends_on");
    if let Some(order) = orders.find(|order| {
        order
            .value
            .as_list()
            .is_none_or(|entries| !entries.is_empty())
    }) {
        return refuse("depends_on", order.name.span);
    }

    content
        .blocks
        .iter()
        .try_for_each(|nested| match &*nested.kind.text {
            "lifecycle" => check_override(nested),
            kind if holds_conditions && is_condition(kind) => refuse(kind, header(nested)),
            _ => Ok(()),
        })
}
