//! The code of a `local-exec` provisioner, as it is shown for approval and pinned.
//!
//! Most values are unknown until the apply, so a pin covers text: the arguments, and the local
//! values and module arguments that they lead to.

use std::collections::{HashSet, VecDeque};

use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_hcl::syntax::{ExpressionKind, Reference};
use pravo_hcl::value::Name;
use pravo_model::front_end::provisioner::Pin;

use crate::config::{AddressPart, Expr, Module, Provisioner, Repetition, Resource};
use crate::mount::label;
use crate::tree::Tree;

/// What is approved for one provisioner.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Code {
    pub pin: Pin,
    /// Each has the form `NAME = EXPRESSION`.
    pub definitions: Vec<String>,
}

/// The code of every `local-exec` provisioner in a tree.
pub fn all(top: &Tree, sources: &SourceMap) -> Result<Vec<Code>, Diagnostic> {
    let mut all = Vec::new();
    for (calls, tree) in top.all() {
        for (path, provisioners) in blocks(&tree.module) {
            for provisioner in provisioners.iter().filter(|one| one.is_local()) {
                all.push(Code::of(top, &calls, &path, provisioner, sources)?);
            }
        }
    }
    Ok(all)
}

/// The provisioners that can run, with the path from the module to their resource.
pub(crate) fn blocks(module: &Module) -> impl Iterator<Item = (Vec<AddressPart>, &[Provisioner])> {
    let resources = module.resources.iter().map(|(name, resource)| {
        (
            vec![AddressPart::Resource(name.clone())],
            &resource.provisioners[..],
        )
    });
    let removals = module
        .removals
        .iter()
        .filter(|removed| removed.destroys)
        .map(|removed| {
            (
                removed.from.iter().map(|(part, _)| part.clone()).collect(),
                &removed.provisioners[..],
            )
        });
    resources.chain(removals)
}

impl Code {
    /// Collects the code of a provisioner, and hashes it to a pin. `calls` lead to the module that
    /// has the provisioner, and `path` from there to its resource.
    pub(crate) fn of(
        top: &Tree,
        calls: &[Name],
        path: &[AddressPart],
        provisioner: &Provisioner,
        sources: &SourceMap,
    ) -> Result<Self, Diagnostic> {
        let mut definitions = Vec::new();
        if provisioner.is_for_destroy {
            definitions.push("when = destroy".to_owned());
        }
        let resource = match path {
            [AddressPart::Resource(name)] => {
                below(top, calls).and_then(|tree| tree.module.resources.get(name))
            }
            _ => None,
        };
        let indirect = match resource.zip(provisioner.arguments.get("command")) {
            Some((resource, command)) => sources_of_command(resource, command)?,
            None => Vec::new(),
        };

        // Start with the arguments, and follow their references to local values and module
        // arguments.
        let mut pending: VecDeque<_> = provisioner
            .arguments
            .iter()
            .map(|(name, value)| (name.to_string(), calls, value))
            .collect();
        pending.extend(
            indirect
                .iter()
                .map(|(name, value)| (name.clone(), calls, value)),
        );
        let mut seen = HashSet::new();
        while let Some((name, calls, value)) = pending.pop_front() {
            if seen.insert((name.clone(), calls)) {
                definitions.push(format!("{name} = {}", text(sources, value.span)?));
                pending.extend(
                    value
                        .references()
                        .iter()
                        .filter_map(|one| definition(top, calls, one)),
                );
            }
        }

        // `path.module` decides which script a command starts.
        let directory = below(top, calls).map(|tree| &tree.path);
        let mut hasher = blake3::Hasher::new();
        for part in directory.into_iter().chain(&definitions) {
            hasher.update(blake3::hash(part.as_bytes()).as_bytes());
        }

        let parts = calls
            .iter()
            .cloned()
            .map(AddressPart::Call)
            .chain(path.iter().cloned());
        let names = parts.map(|part| match part {
            AddressPart::Call(name) => format!("module.{name}"),
            AddressPart::Resource(name) => name.to_string(),
        });
        let pin = Pin {
            block: names.collect::<Vec<_>>().join("."),
            hash: format!("blake3:{}", hasher.finalize()),
        };
        Ok(Self { pin, definitions })
    }
}

/// The arguments of a resource that supply a command through `self` or `each`. If the command is
/// written out as a template, they only supply values.
fn sources_of_command(
    resource: &Resource,
    command: &Expr,
) -> Result<Vec<(String, Expr)>, Diagnostic> {
    if matches!(command.kind, ExpressionKind::Template(_)) {
        return Ok(Vec::new());
    }
    let content = resource.arguments.content(&|_| None)?;
    let source = |reference: &Reference<'_>| match (reference.root, &resource.repetition) {
        ("each", Repetition::ForEach(all)) => Some(("for_each".to_owned(), all.clone())),
        ("self", _) => {
            let name = match (&*resource.name.type_name, label(reference.steps.first()?)?) {
                ("terraform_data", "output") => "input",
                (_, name) => name,
            };
            let argument = content
                .attributes
                .iter()
                .find(|one| &*one.name.text == name)?;
            Some((format!("self.{name}"), argument.value.clone()))
        }
        _ => None,
    };
    Ok(command.references().iter().filter_map(source).collect())
}

fn below<'t>(top: &'t Tree, calls: &[Name]) -> Option<&'t Tree> {
    calls
        .iter()
        .try_fold(top, |tree, name| Some(&**tree.children.get(name)?))
}

/// The name of what a reference stands for, the calls to the module that sets it, and its value.
fn definition<'a>(
    top: &'a Tree,
    calls: &'a [Name],
    reference: &Reference<'_>,
) -> Option<(String, &'a [Name], &'a Expr)> {
    let module = &below(top, calls)?.module;
    let name = label(reference.steps.first()?)?;
    let (calls, attribute) = match reference.root {
        "local" => (calls, module.locals.get(name)?),
        "var" if !module.variables.get(name)?.sensitive => {
            let (call, outer) = calls.split_last()?;
            (
                outer,
                below(top, outer)?
                    .module
                    .calls
                    .get(call)?
                    .arguments
                    .get(name)?,
            )
        }
        _ => return None,
    };
    Some((
        format!("{}.{name}", reference.root),
        calls,
        &attribute.value,
    ))
}

/// The source code at `span`, which is the same in a checkout with other line endings.
fn text(sources: &SourceMap, span: Span) -> Result<String, Diagnostic> {
    sources
        .get(span.file)
        .and_then(|source| source.text().get(span.start as usize..span.end as usize))
        .map(|text| text.replace("\r\n", "\n"))
        .ok_or_else(|| {
            Diagnostic::error(
                "terraform.provisioner",
                "the code of a provisioner is missing",
            )
            .with_help("this is a bug in pravo; please report it")
        })
}
