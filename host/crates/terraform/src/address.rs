//! Terraform's addresses, and those that pravo gives to the same objects.

mod parse;

use std::fmt;

use pravo_hcl::value::Name;
use pravo_model::specification::Kind;
use pravo_model::{Address, AddressError, Segment};

/// Selects one instance of a block with `count` or `for_each`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Key {
    Index(u64),
    Name(Name),
}

/// A resource, data source or ephemeral within its module: `aws_subnet.a`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ResourceName {
    pub kind: Kind,
    pub type_name: Name,
    pub name: Name,
}

/// An instance of a module, relative to the mounted one: `module.web["eu"].module.db`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ModulePath(pub Vec<(Name, Option<Key>)>);

/// An instance of a resource, relative to the mounted module: `module.web["eu"].aws_subnet.a[0]`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct InstancePath {
    pub module: ModulePath,
    pub resource: ResourceName,
    pub key: Option<Key>,
}

/// What an option such as `-target` can name: a module, or a resource in one. Without its last key,
/// it means all instances.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    Module(ModulePath),
    Resource(InstancePath),
}

fn field(name: &str) -> Segment {
    Segment::Field(name.to_owned())
}

impl Key {
    /// The key that a string or a whole number stands for.
    pub fn of(value: &pravo_hcl::value::Value) -> Option<Self> {
        match value.as_str() {
            Some(name) => Some(Self::Name(name.into())),
            None => u64::try_from(value.as_number()?.to_i64()?)
                .ok()
                .map(Self::Index),
        }
    }

    pub fn segment(&self) -> Segment {
        match self {
            Self::Index(index) => Segment::Index(*index),
            Self::Name(name) => field(name),
        }
    }
}

impl ResourceName {
    fn names(&self) -> impl Iterator<Item = &str> {
        let mode = match self.kind {
            Kind::Resource => None,
            Kind::Data => Some("data"),
            Kind::Ephemeral => Some("ephemeral"),
        };
        mode.into_iter().chain([&*self.type_name, &*self.name])
    }

    pub fn segments(&self) -> impl Iterator<Item = Segment> {
        self.names().map(field)
    }
}

impl ModulePath {
    /// The start of the addresses in this instance, if the module is mounted at `mount`.
    pub fn segments(&self, mount: Option<&Address>) -> Vec<Segment> {
        let calls = self
            .0
            .iter()
            .flat_map(|(name, key)| [Some(field(name)), key.as_ref().map(Key::segment)])
            .flatten();
        mount
            .into_iter()
            .flat_map(Address::segments)
            .chain(calls)
            .collect()
    }
}

impl InstancePath {
    /// The address in pravo: `web.eu.aws_subnet.a[0]`, after that of the mount.
    pub fn address(&self, mount: Option<&Address>) -> Result<Address, AddressError> {
        let mut segments = self.module.segments(mount);
        segments.extend(
            self.resource
                .segments()
                .chain(self.key.as_ref().map(Key::segment)),
        );
        Address::from_segments(&segments)
    }
}

impl Target {
    /// The address in pravo, after that of the mount.
    pub fn address(&self, mount: Option<&Address>) -> Result<Address, AddressError> {
        match self {
            Self::Module(module) => Address::from_segments(&module.segments(mount)),
            Self::Resource(instance) => instance.address(mount),
        }
    }
}

/// Displays a string in quotes, as HCL writes it.
pub(crate) struct Quoted<'a>(pub(crate) &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("\"")?;
        for character in self.0.replace("${", "$${").replace("%{", "%%{").chars() {
            match character {
                '"' | '\\' | '\n' | '\r' | '\t' => write!(f, "{}", character.escape_default())?,
                control if control.is_control() => write!(f, "\\u{:04x}", u32::from(control))?,
                plain => write!(f, "{plain}")?,
            }
        }
        f.write_str("\"")
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Index(index) => write!(f, "[{index}]"),
            Self::Name(name) => write!(f, "[{}]", Quoted(name)),
        }
    }
}

impl fmt::Display for ResourceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.names().collect::<Vec<_>>().join("."))
    }
}

impl fmt::Display for ModulePath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (name, key)) in self.0.iter().enumerate() {
            write!(f, "{}module.{name}", if index == 0 { "" } else { "." })?;
            key.iter().try_for_each(|key| key.fmt(f))?;
        }
        Ok(())
    }
}

impl fmt::Display for InstancePath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}{}{}",
            self.module,
            if self.module.0.is_empty() { "" } else { "." },
            self.resource
        )?;
        self.key.iter().try_for_each(|key| key.fmt(f))
    }
}
