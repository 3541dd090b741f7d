//! Terraform's addresses, and the addresses in a specification that correspond to them.

use std::fmt::Write as _;

use pravo_engine::migrate::ForeignProvider;
use pravo_model::specification::Kind;
use pravo_model::{Address, Segment};
use pravo_specification::PROVIDERS;
use pravo_terraform::address::{InstancePath, Key, ModulePath, ResourceName};
use pravo_terraform::config::{BUILTIN_PROVIDER, Repetition};
use pravo_terraform::hcl::value::Name;
use pravo_terraform::mount::PROVIDER_GROUP;
use pravo_terraform::tree::Tree;

const BUILTIN_SOURCE: &str = "terraform.io/builtin/terraform";
/// The host that Terraform assumes for a provider whose source names none.
pub const DEFAULT_REGISTRY: &str = "registry.terraform.io";

/// The candidate addresses, with and without the type: `web.eu.random_pet.name[0]` and
/// `web.eu.name[0]`.
pub(crate) fn places(path: &InstancePath) -> Result<Vec<Address>, String> {
    let mut plain = path.module.segments(None);
    plain.extend(
        [Segment::Field(path.resource.name.to_string())]
            .into_iter()
            .chain(path.key.as_ref().map(Key::segment)),
    );
    [path.address(None), Address::from_segments(&plain)]
        .into_iter()
        .map(|place| place.map_err(|error| error.to_string()))
        .collect()
}

/// The address without any keys, which is the form used in `dependencies`.
pub fn block(path: &InstancePath) -> String {
    let module = ModulePath(
        path.module
            .0
            .iter()
            .map(|(name, _)| (name.clone(), None))
            .collect(),
    );
    InstancePath {
        module,
        resource: path.resource.clone(),
        key: None,
    }
    .to_string()
}

/// Escapes the control characters that a malformed state may have in its names.
pub(crate) fn printable(name: &str) -> String {
    let mut text = String::new();
    for c in name.chars() {
        if c.is_control() {
            let _ = write!(text, "\\u{:04x}", u32::from(c));
        } else {
            text.push(c);
        }
    }
    text
}

/// The parts of the address of a provider configuration.
struct ProviderParts<'a> {
    /// Empty for the root module, and otherwise with a trailing dot.
    module: &'a str,
    /// Before Terraform 0.13, this is only the provider's local name.
    source: &'a str,
    /// Empty for the default configuration, and otherwise with a leading dot.
    alias: &'a str,
}

/// The module, source and alias in an address such as
/// `module.db.provider["registry.terraform.io/hashicorp/aws"].west`, or `provider.aws` before
/// Terraform 0.13.
fn provider_parts(text: &str) -> Option<ProviderParts<'_>> {
    if let Some((module, rest)) = text.split_once("provider[\"") {
        let (source, alias) = rest.split_once("\"]")?;
        return Some(ProviderParts {
            module,
            source,
            alias,
        });
    }
    let (module, rest) = text.rsplit_once("provider.")?;
    let (source, alias) = rest.split_at(rest.find('.').unwrap_or(rest.len()));
    Some(ProviderParts {
        module,
        source,
        alias,
    })
}

/// The source of the provider in the address of a provider configuration.
pub fn provider_source(text: &str) -> Option<&str> {
    provider_parts(text).map(|parts| parts.source)
}

/// Converts the address of a provider configuration in a Terraform state to pravo's package and
/// instance. If `project` has the module, it supplies the provider's local name.
pub fn provider(text: &str, project: Option<&Tree>) -> Option<ForeignProvider> {
    let ProviderParts {
        module,
        source,
        alias,
    } = provider_parts(text)?;
    let module: ModulePath = module.trim_end_matches('.').parse().ok()?;
    let tree = project.and_then(|project| {
        module.0.iter().try_fold(project, |tree, (name, _)| {
            tree.children.get(name).map(|child| &**child)
        })
    });
    let package = match source.split_once('/') {
        Some(_) if source == BUILTIN_SOURCE => BUILTIN_PROVIDER.to_owned(),
        Some((_, name)) => format!("{PROVIDERS}{}", name.to_lowercase()),
        None => tree?.module.required_providers.get(source)?.package.clone(),
    };
    let local = match tree {
        Some(tree) => tree.provider_label(&package),
        None => package.rsplit('/').next()?.into(),
    };
    let mut segments = module.segments(None);
    segments.extend(
        [PROVIDER_GROUP, &local]
            .into_iter()
            .chain(alias.strip_prefix('.'))
            .map(|name| Segment::Field(name.to_owned())),
    );
    Some(ForeignProvider {
        name: printable(text),
        package,
        instance: Address::from_segments(&segments).ok()?,
    })
}

/// Terraform's address for the default configuration of a provider.
pub(crate) fn default_provider(package: &str, tree: &Tree) -> String {
    format!("provider[\"{}\"]", provider_name(package, tree))
}

/// The full name of a provider in Terraform: `registry.terraform.io/hashicorp/aws`.
pub fn provider_name(package: &str, tree: &Tree) -> String {
    match package {
        BUILTIN_PROVIDER => BUILTIN_SOURCE.to_owned(),
        _ => format!(
            "{}/{}",
            written_host(package, tree).unwrap_or(DEFAULT_REGISTRY),
            package.trim_start_matches(PROVIDERS)
        ),
    }
}

/// The registry of a provider, if the code names one.
pub fn written_host<'t>(package: &str, tree: &'t Tree) -> Option<&'t str> {
    let required = tree.required_providers().into_iter();
    required
        .filter(|required| required.package == package)
        .find_map(|required| required.host.as_deref())
}

/// Terraform's address for a provider instance, or `None` if the instance is declared in CUE.
/// `default` is the address of the provider's default configuration.
pub(crate) fn configuration(instance: &Address, default: &str) -> Option<String> {
    let segments = instance.segments();
    let names: Vec<&str> = segments.iter().map(field).collect::<Option<_>>()?;
    let (modules, rest) = names.split_at(names.iter().position(|name| *name == PROVIDER_GROUP)?);
    let modules = modules.iter().flat_map(|name| ["module", name]);
    let alias = rest.get(2).copied();
    let parts: Vec<_> = modules.chain([default]).chain(alias).collect();
    Some(parts.join("."))
}

pub(crate) fn field(segment: &Segment) -> Option<&str> {
    if let Segment::Field(name) = segment {
        Some(name)
    } else {
        None
    }
}

pub(crate) fn key(segment: &Segment) -> Option<Key> {
    if let Segment::Index(index) = segment {
        Some(Key::Index(*index))
    } else {
        field(segment).map(|name| Key::Name(name.into()))
    }
}

/// One way to split an address into the modules and the instance of a block.
pub(crate) struct AddressReading<'a> {
    pub(crate) modules: &'a [Segment],
    pub(crate) resource: ResourceName,
    key: Option<Key>,
}

impl AddressReading<'_> {
    pub(crate) fn in_module(&self, module: ModulePath) -> InstancePath {
        InstancePath {
            module,
            resource: self.resource.clone(),
            key: self.key.clone(),
        }
    }
}

/// The ways in which `segments` can be the address of a block with this kind and type. There can be
/// two, because the last segment is either the name of the block or a key.
pub(crate) fn readings<'a>(
    segments: &'a [Segment],
    kind: Kind,
    type_name: &str,
) -> Vec<AddressReading<'a>> {
    let reading = |keys: usize| {
        let (block, last) = segments.split_at(segments.len().checked_sub(keys)?);
        let resource = ResourceName {
            kind,
            type_name: type_name.into(),
            name: identifier(block.last()?)?,
        };
        let own_segments: Vec<_> = resource.segments().collect();
        let modules = block.strip_suffix(own_segments.as_slice())?;
        Some(AddressReading {
            modules,
            resource,
            key: last.first().and_then(key),
        })
    };
    [0, 1].into_iter().filter_map(reading).collect()
}

fn identifier(segment: &Segment) -> Option<Name> {
    field(segment)
        .filter(|name| pravo_terraform::hcl::syntax::is_identifier(name))
        .map(Name::from)
}

/// Converts segments to the path of a module. `a.b` can be `module.a["b"]` or `module.a.module.b`,
/// so the calls in the project decide. `None` if they fit both or neither.
pub(crate) fn module_path(mut segments: &[Segment], tree: &Tree) -> Option<ModulePath> {
    let mut path = ModulePath::default();
    let mut tree = Some(tree);
    while let [name, rest @ ..] = segments {
        let name = identifier(name)?;
        let has_for_each = tree
            .and_then(|tree| tree.module.calls.get(&name))
            .is_some_and(|call| matches!(call.repetition, Repetition::ForEach(_)));
        tree = tree
            .and_then(|tree| tree.children.get(&name))
            .map(|child| &**child);
        let is_key = match rest.first().map(identifier) {
            None => false,
            Some(None) => true,
            Some(Some(next)) => match (
                has_for_each,
                tree.is_some_and(|tree| tree.children.contains_key(&next)),
            ) {
                (true, false) => true,
                (false, true) => false,
                _ => return None,
            },
        };
        if is_key {
            path.0.push((name, rest.first().and_then(key)));
            segments = rest.get(1..)?;
        } else {
            path.0.push((name, None));
            segments = rest;
        }
    }
    Some(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::spelling::Spelling;

    fn empty() -> Tree {
        Tree {
            test: None,
            module: Default::default(),
            path: ".".to_owned(),
            download: None,
            children: Default::default(),
            origins: Default::default(),
            chosen_by: Default::default(),
            protections: Default::default(),
        }
    }

    #[test]
    fn an_address_has_two_places_and_a_block() {
        let path = r#"module.web["eu"].module.db[0].data.t.n[2]"#.parse().unwrap();
        assert_eq!(
            places(&path)
                .unwrap()
                .iter()
                .map(Address::as_str)
                .collect::<Vec<_>>(),
            ["web.eu.db[0].data.t.n[2]", "web.eu.db[0].n[2]"]
        );
        assert_eq!(block(&path), "module.web.module.db.data.t.n");
    }

    #[test]
    fn an_address_without_a_block_is_never_guessed() {
        let recovered = |text: &str| {
            let address = text.parse::<InstancePath>().unwrap().address(None).unwrap();
            let spelling = Spelling::new(empty().into(), &*pravo_state::empty().unwrap()).unwrap();
            let path = spelling.of(&address, Kind::Resource, "t").ok();
            path.map(|path| path.to_string())
        };
        for certain in [
            "t.n",
            "t.n[0]",
            r#"t.n["k"]"#,
            "module.a.t.n",
            "module.a[1].module.b.t.n",
            r#"module.a["x y"].t.n"#,
        ] {
            assert_eq!(recovered(certain).as_deref(), Some(certain));
        }
        for ambiguous in [
            r#"module.a["b"].t.n"#,
            "module.a.module.b.t.n",
            r#"t.t["k"]"#,
            "other.n",
        ] {
            assert_eq!(recovered(ambiguous), None, "{ambiguous}");
        }
    }

    #[test]
    fn provider_addresses_convert_both_ways() {
        for text in [
            r#"provider["registry.terraform.io/hashicorp/aws"].west"#,
            r#"provider["terraform.io/builtin/terraform"]"#,
        ] {
            let ForeignProvider {
                package, instance, ..
            } = provider(text, Some(&empty())).unwrap();
            assert_eq!(
                configuration(&instance, &default_provider(&package, &empty())).as_deref(),
                Some(text)
            );
        }
    }
}
