//! Checks a call against the module that it calls, and finds the provider configurations that a
//! module expects from outside.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::value::Name;

use super::Tree;
use crate::config::{
    AddressPart, BUILTIN_PROVIDER, Call, Module, Provider, ProviderName, Repetition, newer,
    suggestion,
};

/// A provider configuration, whatever a module calls it: its package and its alias.
type Slot = (String, Option<Name>);

fn slot(module: &Module, name: &ProviderName) -> Slot {
    (module.package(&name.local), name.alias.clone())
}

fn invalid(span: Span, summary: String) -> Diagnostic {
    Diagnostic::error("terraform.call", summary).at(span, "")
}

fn provider_error(span: Span, summary: String) -> Diagnostic {
    Diagnostic::error("terraform.provider", summary).at(span, "")
}

/// Checks the arguments and the providers of `call` against the called module `child`.
pub(super) fn check(caller: &Module, call: &Call, child: &Tree) -> Vec<Diagnostic> {
    let variables = &child.module.variables;
    let unknown = call
        .arguments
        .iter()
        .filter(|(name, _)| !variables.contains_key(*name))
        .map(|(name, argument)| {
            if let Some(refusal) = newer::refusal("a `module` block", &argument.name) {
                return refusal;
            }
            invalid(
                argument.name.span,
                format!("module.{} has no variable `{name}`", call.name),
            )
            .with_help(suggestion(name, variables.keys().map(|name| &**name)))
        });
    let missing = variables
        .values()
        .filter(|variable| {
            variable.default.is_none() && !call.arguments.contains_key(&variable.name)
        })
        .map(|variable| {
            invalid(
                call.span,
                format!(
                    "module.{} needs the argument `{}`",
                    call.name, variable.name
                ),
            )
            .at(variable.span, "it has no default")
        });

    let mut errors: Vec<Diagnostic> = unknown
        .chain(missing)
        .take(super::walk::MAXIMUM_ERRORS)
        .collect();
    errors.extend(
        call.providers
            .iter()
            .filter_map(|(inner, outer)| check_passed(caller, call, child, inner, outer).err()),
    );
    errors.extend(check_aliases(call, &child.module).err());
    errors.extend(check_own_providers(call, child).err());
    errors
}

/// Checks that the caller's provider `outer` can be passed as the called module's `inner`.
fn check_passed(
    caller: &Module,
    call: &Call,
    child: &Tree,
    inner: &ProviderName,
    outer: &ProviderName,
) -> Result<(), Diagnostic> {
    if let Some(block) = child
        .module
        .providers
        .get(inner)
        .filter(|block| !block.is_proxy)
    {
        let error = provider_error(
            call.span,
            format!(
                "the provider {inner} cannot be passed, because module.{} configures it",
                call.name
            ),
        );
        return Err(error
            .at(block.span, "")
            .with_help("remove it from `providers`, or remove the module's `provider` block"));
    }
    let expected = child.module.package(&inner.local);
    let given = caller.package(&outer.local);
    if expected != given {
        let error = provider_error(
            call.span,
            format!("{outer} cannot be passed as {inner}, because they are different providers"),
        );
        let error = error.with_detail(format!(
            "Here it is {given}, and in the module it is {expected}."
        ));
        return Err(error.with_help("give both the same `source` in `required_providers`"));
    }
    Ok(())
}

/// Every alias that a module uses but does not configure has to be passed.
fn check_aliases(call: &Call, child: &Module) -> Result<(), Diagnostic> {
    let passed: BTreeSet<Slot> = call
        .providers
        .keys()
        .chain(child.providers.keys())
        .map(|name| slot(child, name))
        .collect();
    match used(child).find(|(name, _)| name.alias.is_some() && !passed.contains(&slot(child, name)))
    {
        Some((name, span)) => Err(provider_error(
            call.span,
            format!(
                "module.{} needs a configuration for the provider {name}",
                call.name
            ),
        )
        .at(span, "")
        .with_help(format!(
            "pass one in the call: providers = {{ {name} = … }}"
        ))),
        None => Ok(()),
    }
}

/// Refuses repetition and `depends_on` for a module that configures a provider, or calls one that
/// does. The objects of an instance that is gone could not be destroyed if their provider's
/// configuration went with it.
fn check_own_providers(call: &Call, child: &Tree) -> Result<(), Diagnostic> {
    fn configured(tree: &Tree) -> Option<&Provider> {
        let own = tree
            .module
            .providers
            .values()
            .find(|block| !block.is_proxy)
            .map(|block| &**block);
        own.or_else(|| tree.children.values().find_map(|child| configured(child)))
    }
    let argument = match call.repetition {
        Repetition::Count(_) => "count",
        Repetition::ForEach(_) => "for_each",
        Repetition::Enabled(_) => "enabled",
        Repetition::Single if call.depends_on.is_some() => "depends_on",
        Repetition::Single => return Ok(()),
    };
    configured(child).map_or(Ok(()), |block| {
        Err(provider_error(
            call.span,
            format!(
                "module.{} cannot have `{argument}`, because it configures a provider",
                call.name
            ),
        )
        .at(block.span, "")
        .with_help("configure the provider in the caller, and pass it with `providers`"))
    })
}

/// What can only be checked for the module at the top, when all below it are read.
pub(super) fn check_top(tree: &Tree) -> Vec<Diagnostic> {
    let imports = tree.module.imports.iter().filter_map(|import| {
        let (calls, resource) = &import.target;
        let path: Vec<_> = calls
            .iter()
            .cloned()
            .map(AddressPart::Call)
            .chain([AddressPart::Resource(resource.clone())])
            .collect();
        let error = Diagnostic::error(
            "terraform.import",
            "the resource to import to is not declared",
        )
        .at(import.to.span, "");
        (!tree.declares(&path))
            .then(|| error.with_help("write a `resource` block for it, or correct `to`"))
    });
    imports.collect()
}

/// The configurations that a module names itself, and where.
fn used(module: &Module) -> impl Iterator<Item = (ProviderName, Span)> {
    let resources = module
        .resources
        .values()
        .map(|resource| (resource.provider.clone(), resource.span));
    let passed = module.calls.values().flat_map(|call| {
        call.providers
            .values()
            .map(|outer| (outer.clone(), call.span))
    });
    let declared = module
        .required_providers
        .iter()
        .flat_map(|(local, required)| {
            required.aliases.iter().map(|alias| {
                (
                    ProviderName {
                        local: local.clone(),
                        alias: Some(alias.clone()),
                    },
                    required.span,
                )
            })
        });
    resources.chain(passed).chain(declared)
}

/// The configurations that a module or those below it use, and that none of them sets.
///
/// A slot is a provider package with an optional alias. A nested module inherits only the
/// configurations without an alias, and only those that its call does not pass. A `provider` block
/// that sets nothing but an alias leaves its slot open.
fn open_slots(tree: &Tree) -> BTreeSet<Slot> {
    let module = &tree.module;
    let required = module
        .required_providers
        .iter()
        .filter(|(_, required)| required.aliases.is_empty());
    let named = used(module)
        .map(|(name, _)| name)
        .chain(module.providers.keys().cloned());
    let mut open: BTreeSet<Slot> = named
        .map(|name| slot(module, &name))
        .chain(required.map(|(_, required)| (required.package.clone(), None)))
        .collect();

    for (call, child) in module.calls.values().zip(tree.children.values()) {
        let passed: BTreeSet<Slot> = call
            .providers
            .keys()
            .map(|inner| slot(&child.module, inner))
            .collect();
        open.extend(
            open_slots(child)
                .into_iter()
                .filter(|inherited| inherited.1.is_none() && !passed.contains(inherited)),
        );
    }

    for block in module.providers.values().filter(|block| !block.is_proxy) {
        open.remove(&slot(module, &block.name));
    }
    open
}

/// The open slots, under the module's own names. Those that only nested modules use get the name of
/// their package.
pub(super) fn slots(tree: &Tree) -> BTreeMap<ProviderName, String> {
    let required = &tree.module.required_providers;
    let mut slots = BTreeMap::new();
    for (package, alias) in open_slots(tree)
        .into_iter()
        .filter(|(package, _)| package != BUILTIN_PROVIDER)
    {
        let own = required
            .iter()
            .find(|(_, required)| required.package == package)
            .map(|(local, _)| local.clone());
        let local = own.unwrap_or_else(|| {
            let mut parts = package.rsplit('/');
            let name = parts.next().unwrap_or_default();
            let namespace = parts.next().unwrap_or_default();
            let is_taken = required.contains_key(name)
                || slots.contains_key(&ProviderName {
                    local: name.into(),
                    alias: None,
                });
            if is_taken {
                format!("{namespace}-{name}").into()
            } else {
                name.into()
            }
        });
        slots.insert(ProviderName { local, alias }, package);
    }
    slots
}
