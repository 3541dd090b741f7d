//! Provider schemas: the inputs and outputs of resources, data sources, ephemerals and functions.
//!
//! The serialised form is versioned by [`ProviderSchema::format`], so that it can grow without a
//! new WIT version. Caches store fields by position: a new field must go last, have a default and
//! always be written.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{Name, Type};

mod blocks;
mod documentation;
mod features;
mod lazy;
pub mod listing;
mod relations;
mod sensitive;
pub mod timeouts;

pub use blocks::{fill_blocks, with_blocks};
pub use documentation::{AllowedValues, AttributeDocs, BlockDocs, Documented};
pub use features::ResourceFeatures;
pub use lazy::{LazyTypes, TypeSource};
pub use relations::{Relation, Relations};
pub use sensitive::{SensitiveRule, pattern_steps};

/// The format version that this crate writes.
pub const SCHEMA_FORMAT: u32 = 1;

/// The mode of a resource type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A managed resource.
    Resource,
    /// A data source.
    Data,
    /// An ephemeral resource.
    Ephemeral,
}

/// Everything that a provider offers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProviderSchema {
    /// Version of this serialised form, [`SCHEMA_FORMAT`].
    pub format: u32,
    /// The version of the provider itself, as a semver string.
    pub version: String,
    /// The schema of the provider's own configuration.
    #[serde(default)]
    pub provider: Block,
    /// Managed resources by type name.
    #[serde(default)]
    pub resources: BTreeMap<String, ResourceSchema>,
    /// Data sources by type name.
    #[serde(default)]
    pub data_sources: BTreeMap<String, ResourceSchema>,
    /// Ephemeral resources by type name.
    #[serde(default)]
    pub ephemerals: BTreeMap<String, ResourceSchema>,
    /// Functions by name.
    #[serde(default)]
    pub functions: BTreeMap<String, FunctionSchema>,
    /// The filters of the resource types whose objects can be listed, by type name.
    #[serde(default)]
    pub lists: BTreeMap<String, ResourceSchema>,
    /// Actions by type name.
    #[serde(default)]
    pub actions: BTreeMap<String, ResourceSchema>,
    /// Set if the provider is a Terraform binary.
    #[serde(default)]
    pub terraform: Option<TerraformFeatures>,
    /// The features of resource types, by type name. As in the wire form, the keys `data.NAME` say
    /// which data sources are [pure](Self::is_pure), and those that start with `docs.` hold the
    /// [documentation](Self::docs).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub features: BTreeMap<String, ResourceFeatures>,
    /// Resources, data sources and ephemerals in addition to those in the maps. [`Self::get`] and
    /// [`Self::type_names`] see both.
    #[serde(skip)]
    pub lazy: LazyTypes,
}

/// What a binary provider declares in addition to its types.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TerraformFeatures {
    /// Whether a new process works without being asked for its schema first.
    pub schema_optional: bool,
    /// Whether it converts objects of other types.
    pub moves: bool,
    /// Whether it derives a configuration from an object.
    pub generates_config: bool,
    /// The type of `provider_meta`. If it has attributes, the provider's configuration takes them
    /// in a block of that name.
    pub provider_meta: Option<Type>,
    /// Functions whose last parameter is a list of the remaining arguments.
    pub variadic: BTreeSet<String>,
}

/// The schema of an identity that is stored separately from the object's attributes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct IdentitySchema {
    /// Version of the stored form.
    pub version: u64,
    /// The attributes; `required` and `optional` apply to an import.
    pub block: Block,
}

/// Schema of one resource, data source or ephemeral.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceSchema {
    /// The version of the stored form. It increases when old states need an upgrade.
    #[serde(default)]
    pub version: u64,
    /// The attributes.
    pub block: Block,
    /// Whether `read` and `plan` take more than one object in a call.
    #[serde(default)]
    pub bulk: bool,
    /// The attributes that identify the real object, if the provider declares any. All of them are
    /// attributes of the block.
    #[serde(default)]
    pub identity: Vec<String>,
    /// Whether the provider is asked before a deletion.
    #[serde(default)]
    pub plans_destroy: bool,
    /// The identity that lists return and imports take, if the type has one.
    #[serde(default)]
    pub identity_schema: Option<IdentitySchema>,
    /// Whether creating an object twice does no harm, so that an interrupted create can run again.
    #[serde(default)]
    pub repeatable: bool,
    /// How many seconds a component's apply may take, instead of the default limit.
    #[serde(default)]
    pub apply_seconds: Option<u64>,
    /// Sensitive parts of dynamic attributes.
    #[serde(default)]
    pub sensitive_rules: Vec<SensitiveRule>,
    /// Computed attributes that the service changes on its own. A change to them is not drift, and
    /// their planned value is only a forecast. Declaring one changes the defaults of
    /// [`ResourceFeatures::taints_failed_create`] and [`ResourceFeatures::plans_by_dry_run`].
    #[serde(default)]
    pub volatile: Vec<Name>,
    /// Whether objects change as time passes, so that every plan reads them.
    #[serde(default)]
    pub expires: bool,
    /// Whether a read finds the object of an interrupted create by its configured attributes, while
    /// its identity is still null.
    #[serde(default)]
    pub findable: bool,
    /// Whether it is an error if two resources of one provider instance have the same identity.
    #[serde(default)]
    pub exclusive: bool,
    /// A computed attribute in which a plan may give the identity of another object of this type
    /// that has to change first. If the plan changes that object, the warnings at this attribute
    /// are dropped; otherwise they are errors. The path of such a warning may continue with the
    /// path that the error is about.
    #[serde(default)]
    pub prerequisite: Option<Name>,
    /// A computed attribute with a pattern for the identities of the objects of this type that the
    /// service deletes along with this one. The pattern is their first segments, separated by `/`;
    /// `*` is any segment. It also names this object as a `prerequisite`. When a deletion is
    /// planned, a warning at this attribute with an identity as its key is dropped if the plan
    /// deletes that object too.
    #[serde(default)]
    pub contains: Option<Name>,
    /// The attributes of the identity that are file paths, so that `./a` and `a` identify the same
    /// object. See [`Self::is_path`].
    #[serde(default)]
    pub paths: Option<Vec<String>>,
}

impl ResourceSchema {
    /// Whether an attribute of the identity is a file path. For components that predate
    /// [`Self::paths`], `filename` is.
    pub fn is_path(&self, attribute: &str) -> bool {
        self.paths
            .as_ref()
            .map_or(attribute == "filename", |paths| {
                paths.iter().any(|path| path == attribute)
            })
    }
}

/// Attributes and nested blocks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    /// Attributes by name.
    #[serde(default)]
    pub attributes: BTreeMap<Name, Attribute>,
    /// Nested blocks by name (Terraform's older style).
    #[serde(default)]
    pub blocks: BTreeMap<Name, NestedBlock>,
    /// Documentation, Markdown.
    #[serde(default)]
    pub description: String,
    /// Why it should no longer be used, if so.
    #[serde(default)]
    pub deprecated: Option<String>,
}

/// How a nested block or attribute is repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Nesting {
    /// One or none.
    Single,
    /// Exactly one, filled with nulls if it is not configured (blocks only).
    Group,
    /// An ordered list.
    List,
    /// An unordered set.
    Set,
    /// A map with string keys.
    Map,
}

/// A nested block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NestedBlock {
    /// How it is repeated.
    pub nesting: Nesting,
    /// The schema of each element.
    pub block: Block,
    /// The minimum number of elements.
    #[serde(default)]
    pub min_items: u64,
    /// The maximum number of elements, or 0 for no limit.
    #[serde(default)]
    pub max_items: u64,
}

/// What values an attribute takes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttributeKind {
    /// A value of a type.
    Type(Type),
    /// Objects that have their own schema.
    Nested(Nesting, BTreeMap<Name, Attribute>),
}

/// One attribute. Required, optional, computed, or optional and computed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attribute {
    /// What values it takes.
    pub kind: AttributeKind,
    /// Must be configured.
    #[serde(default)]
    pub required: bool,
    /// May be configured.
    #[serde(default)]
    pub optional: bool,
    /// Set by the provider if it is not configured.
    #[serde(default)]
    pub computed: bool,
    /// Hidden in output.
    #[serde(default)]
    pub sensitive: bool,
    /// Passed to the provider but never stored. It accepts ephemeral values.
    #[serde(default)]
    pub write_only: bool,
    /// Documentation, Markdown.
    #[serde(default)]
    pub description: String,
    /// Why it should no longer be used, if so.
    #[serde(default)]
    pub deprecated: Option<String>,
}

/// Signature of a function.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionSchema {
    /// Named parameters in order.
    pub parameters: Vec<Parameter>,
    /// Type of the result.
    pub result: Type,
    /// Documentation, Markdown.
    #[serde(default)]
    pub description: String,
}

/// One parameter of a function.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parameter {
    /// Its name.
    pub name: String,
    /// Its type.
    pub kind: Type,
    /// Whether it accepts null.
    #[serde(default)]
    pub allow_null: bool,
    /// Documentation, Markdown.
    #[serde(default)]
    pub description: String,
}

impl Attribute {
    /// An attribute with no flags set: it is not yet required, optional or computed.
    pub fn new(kind: AttributeKind) -> Self {
        Self {
            kind,
            required: false,
            optional: false,
            computed: false,
            sensitive: false,
            write_only: false,
            description: String::new(),
            deprecated: None,
        }
    }

    /// The type of its values.
    pub fn value_type(&self) -> Type {
        match &self.kind {
            AttributeKind::Type(kind) => kind.clone(),
            AttributeKind::Nested(nesting, attributes) => {
                let object = Type::Object(
                    attributes
                        .iter()
                        .map(|(name, attribute)| (name.clone(), attribute.value_type()))
                        .collect(),
                );
                nested_type(*nesting, object)
            }
        }
    }
}

fn nested_type(nesting: Nesting, object: Type) -> Type {
    match nesting {
        Nesting::Single | Nesting::Group => object,
        Nesting::List => Type::List(Box::new(object)),
        Nesting::Set => Type::Set(Box::new(object)),
        Nesting::Map => Type::Map(Box::new(object)),
    }
}

impl Block {
    /// The object type of its values, with every attribute and nested block. As in Terraform's
    /// plugin protocol, a list or map of nested blocks is dynamic if it contains a dynamic
    /// attribute.
    pub fn value_type(&self) -> Type {
        let attributes = self
            .attributes
            .iter()
            .map(|(name, attribute)| (name.clone(), attribute.value_type()));
        let blocks = self.blocks.iter().map(|(name, nested)| {
            let dynamic = matches!(nested.nesting, Nesting::List | Nesting::Map)
                && nested.block.has_dynamic();
            let object = if dynamic {
                Type::Dynamic
            } else {
                nested_type(nested.nesting, nested.block.value_type())
            };
            (name.clone(), object)
        });
        Type::Object(attributes.chain(blocks).collect())
    }

    fn has_dynamic(&self) -> bool {
        self.attributes
            .values()
            .any(|attribute| mentions_dynamic(&attribute.value_type()))
            || self
                .blocks
                .values()
                .any(|nested| nested.block.has_dynamic())
    }
}

/// Whether a type is dynamic, or has a dynamic part.
pub fn mentions_dynamic(kind: &Type) -> bool {
    match kind {
        Type::Dynamic => true,
        Type::List(element) | Type::Set(element) | Type::Map(element) => mentions_dynamic(element),
        Type::Tuple(elements) => elements.iter().any(mentions_dynamic),
        Type::Object(attributes) => attributes.values().any(mentions_dynamic),
        Type::Bool | Type::Number | Type::String => false,
    }
}

/// The key of a data source's features. A resource type may have the same name.
fn data_source_key(name: &str) -> String {
    format!("data.{name}")
}

impl ProviderSchema {
    /// The features of a resource type, if it asks for any.
    pub fn features(&self, type_name: &str) -> Option<&ResourceFeatures> {
        self.features.get(type_name)
    }

    /// Sets the features of a resource type.
    pub fn set_features(&mut self, type_name: &str, features: ResourceFeatures) {
        if features == ResourceFeatures::default() {
            self.features.remove(type_name);
        } else {
            self.features.insert(type_name.to_owned(), features);
        }
    }

    /// Whether a data source is declared to depend only on its arguments and on the provider's
    /// version and configuration.
    pub fn is_pure(&self, data_source: &str) -> bool {
        self.features(&data_source_key(data_source))
            .is_some_and(|features| features.pure)
    }

    /// Declares that a data source is pure.
    pub fn set_pure(&mut self, data_source: &str) {
        self.features
            .entry(data_source_key(data_source))
            .or_default()
            .pure = true;
    }

    /// Whether the provider is a Terraform binary.
    pub fn is_terraform(&self) -> bool {
        self.terraform.is_some()
    }

    /// The schema of a type of a kind.
    pub fn get(&self, kind: Kind, type_name: &str) -> Option<&ResourceSchema> {
        self.decoded(kind)
            .get(type_name)
            .or_else(|| self.lazy.source.as_ref()?.get(kind, type_name))
    }

    /// The names of all types of a kind, sorted. Decodes none of them.
    pub fn type_names(&self, kind: Kind) -> Vec<&str> {
        let mut names = self
            .lazy
            .source
            .as_ref()
            .map(|source| source.names(kind))
            .unwrap_or_default();
        names.extend(self.decoded(kind).keys().map(String::as_str));
        names.sort_unstable();
        names
    }

    fn decoded(&self, kind: Kind) -> &BTreeMap<String, ResourceSchema> {
        match kind {
            Kind::Resource => &self.resources,
            Kind::Data => &self.data_sources,
            Kind::Ephemeral => &self.ephemerals,
        }
    }
}
