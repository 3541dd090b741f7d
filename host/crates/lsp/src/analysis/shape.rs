//! A provider's package as CUE sees it, read from the schema instead of from generated source. A
//! type is decoded only when it is selected.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_model::schema::{
    Attribute, AttributeDocs, AttributeKind, Block, Documented, FunctionSchema, Kind, NestedBlock,
    Nesting, ProviderSchema,
};
use pravo_model::{Name, Type};
use pravo_specification::Conventions;

use super::NameKind;
use super::tree::Key;

/// The type that the bundled Kubernetes provider manages every object with.
const KUBERNETES_OBJECT: &str = "kubernetes_object";

pub(super) struct Provider {
    /// Such as `hashicorp/aws`.
    pub(super) name: String,
    pub(super) schema: Arc<ProviderSchema>,
}

/// A definition of a provider instance that holds types.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TypeHolder {
    Types(Kind),
    Actions,
    Functions,
}

/// Each holder with its label and with what it holds.
const HOLDERS: [(TypeHolder, &str, &str); 5] = [
    (TypeHolder::Types(Kind::Resource), "#Resource", "resource"),
    (TypeHolder::Types(Kind::Data), "#Data", "data source"),
    (
        TypeHolder::Types(Kind::Ephemeral),
        "#Ephemeral",
        "ephemeral resource",
    ),
    (TypeHolder::Actions, "#Action", "action"),
    (TypeHolder::Functions, "#Function", "function"),
];

impl TypeHolder {
    pub(super) fn noun(self) -> &'static str {
        HOLDERS
            .iter()
            .find(|(holder, ..)| *holder == self)
            .map_or("", |(.., noun)| noun)
    }

    fn names(self, schema: &ProviderSchema) -> Vec<&str> {
        match self {
            Self::Types(kind) => schema.type_names(kind),
            Self::Actions => schema.actions.keys().map(String::as_str).collect(),
            Self::Functions => schema.functions.keys().map(String::as_str).collect(),
        }
    }
}

/// A part of a provider's schema that a field can stand for.
#[derive(Clone)]
pub(super) enum Shape<'a> {
    Package(&'a Provider),
    TypeHolder(&'a Provider, TypeHolder),
    Function(Name, &'a FunctionSchema),
    Object(Object<'a>),
    /// A list, set or map of objects.
    Collection(Nesting, Object<'a>),
    Type(&'a Type),
    /// A value, or a collection of values, for which the schema lists the choices.
    Choice(&'a Type, &'a AttributeDocs),
}

/// A provider's configuration, the body of one of its types, or a block in either.
#[derive(Clone)]
pub(super) struct Object<'a> {
    pub(super) provider: &'a Provider,
    /// The type that it belongs to. A configuration has none.
    pub(super) owner: Option<(TypeHolder, Name)>,
    /// The names that lead here from the body, each followed by a dot.
    path: String,
    attributes: &'a BTreeMap<Name, Attribute>,
    block: Option<&'a Block>,
    is_sensitive: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Presence {
    Required,
    #[default]
    Optional,
    ReadOnly,
}

/// What is known about a name.
#[derive(Clone, Default)]
pub(super) struct NameFacts {
    pub(super) kind: Option<NameKind>,
    pub(super) type_name: String,
    pub(super) presence: Presence,
    /// Words such as `required` and `sensitive`.
    pub(super) traits: Vec<String>,
    /// Untrusted text.
    pub(super) documentation: String,
    pub(super) deprecation: Option<String>,
    pub(super) is_sensitive: bool,
    /// Whether it is an argument of a resource that the schema does not declare to force a
    /// replacement. It still may: Terraform's protocol never says, and a component lists only the
    /// arguments for which every change does.
    pub(super) may_replace: bool,
}

/// A field of a shape.
#[derive(Clone)]
pub(super) struct Member<'a> {
    pub(super) shape: Shape<'a>,
    pub(super) facts: NameFacts,
}

impl<'a> Shape<'a> {
    /// Equal for shapes of the same part of a schema.
    ///
    /// The first number is an address in the schema. The second only tells apart the variants that
    /// can share an address, so each variant needs its own.
    pub(super) fn identity(&self) -> (usize, usize) {
        fn address<T>(value: &T) -> usize {
            std::ptr::from_ref(value).addr()
        }
        match self {
            Self::Package(provider) => (address(*provider), 0),
            Self::Function(_, function) => (address(*function), 1),
            Self::Object(object) => (address(object.attributes), 2),
            Self::Collection(_, object) => (address(object.attributes), 3),
            Self::Type(kind) | Self::Choice(kind, _) => (address(*kind), 4),
            Self::TypeHolder(provider, holder) => (
                address(*provider),
                5 + HOLDERS
                    .iter()
                    .take_while(|(other, ..)| other != holder)
                    .count(),
            ),
        }
    }

    /// The object, if this is a provider instance or the body of a type.
    pub(super) fn body(&self) -> Option<&Object<'a>> {
        match self {
            Self::Object(object) if object.path.is_empty() => Some(object),
            _ => None,
        }
    }

    /// The definition in `meta.cue` that has its other fields.
    pub(super) fn meta(&self) -> Option<&'static str> {
        let body = self.body()?;
        Some(match body.owner {
            None if body.is_kubernetes() => "#Kubernetes",
            None => "#Provider",
            Some((TypeHolder::Types(Kind::Resource), _)) => "#Resource",
            Some((TypeHolder::Types(Kind::Data), _)) => "#Data",
            Some(_) => "#Ephemeral",
        })
    }

    /// Whether a field is the manifest of a Kubernetes object, which the schema leaves dynamic.
    pub(super) fn has_manifest(&self, key: &Key) -> bool {
        key.name == "manifest"
            && self
                .body()
                .is_some_and(|body| body.is_resource() && body.is_kubernetes())
    }

    pub(super) fn keys(&self) -> Vec<Key> {
        match self {
            Self::Package(_) => vec![Key::identifier("#Provider")],
            Self::TypeHolder(provider, holder) => holder
                .names(&provider.schema)
                .into_iter()
                .map(Key::regular)
                .collect(),
            Self::Function(_, function) => function
                .parameters
                .iter()
                .map(|parameter| Key::regular(&argument(&parameter.name)))
                .chain([Key::regular("result")])
                .collect(),
            Self::Object(object) => object.keys(),
            Self::Collection(nesting, object) if object.may_be_struct(*nesting) => object.keys(),
            Self::Type(Type::Object(fields)) => {
                fields.keys().map(|name| Key::regular(name)).collect()
            }
            Self::Collection(..) | Self::Type(_) | Self::Choice(..) => Vec::new(),
        }
    }

    /// The field `key` of this shape, with what the schema says about it.
    pub(super) fn member(&self, key: &Key) -> Option<Member<'a>> {
        match self {
            Self::Package(provider) => (*key == Key::identifier("#Provider"))
                .then(|| body(provider, None, &provider.schema.provider)),
            Self::Object(object) => object.member(key),
            _ if !key.is_regular => None,
            Self::TypeHolder(provider, holder) => type_in(provider, *holder, &key.name),
            Self::Function(_, function) => parameter(function, &key.name),
            Self::Collection(nesting, object) if object.may_be_struct(*nesting) => {
                object.member(key)
            }
            Self::Collection(Nesting::Map, object) => Some(Member {
                shape: Self::Object(object.clone()),
                facts: typed("struct"),
            }),
            Self::Type(Type::Object(fields)) => fields.get(&key.name).map(value),
            Self::Type(Type::Map(element)) => Some(value(element)),
            Self::Choice(Type::Map(element), docs) => Some(Member {
                shape: Self::Choice(element, docs),
                facts: typed(element),
            }),
            Self::Collection(..) | Self::Type(_) | Self::Choice(..) => None,
        }
    }

    /// The shape of an element of a list or map.
    pub(super) fn element(&self, index: usize) -> Option<Self> {
        match self {
            Self::Collection(_, object) => Some(Self::Object(object.clone())),
            Self::Type(Type::List(element) | Type::Set(element) | Type::Map(element)) => {
                Some(Self::Type(element))
            }
            Self::Choice(Type::List(element) | Type::Set(element) | Type::Map(element), docs) => {
                Some(Self::Choice(element, docs))
            }
            Self::Type(Type::Tuple(elements)) => elements.get(index).map(Self::Type),
            _ => None,
        }
    }
}

fn typed(type_name: impl ToString) -> NameFacts {
    NameFacts {
        type_name: type_name.to_string(),
        ..NameFacts::default()
    }
}

fn value(kind: &Type) -> Member<'_> {
    Member {
        shape: Shape::Type(kind),
        facts: typed(kind),
    }
}

/// Describes the block of one of a provider's types, or its configuration if `owner` is `None`.
fn body<'a>(
    provider: &'a Provider,
    owner: Option<(TypeHolder, Name)>,
    block: &'a Block,
) -> Member<'a> {
    let type_name = owner.as_ref().map_or_else(
        || format!("provider {}", provider.name),
        |(holder, _)| holder.noun().to_owned(),
    );
    let facts = NameFacts {
        kind: Some(NameKind::Type),
        documentation: block.description.clone(),
        deprecation: block.deprecated.clone(),
        ..typed(type_name)
    };
    let object = Object {
        provider,
        owner,
        path: String::new(),
        attributes: &block.attributes,
        block: Some(block),
        is_sensitive: false,
    };
    Member {
        shape: Shape::Object(object),
        facts,
    }
}

/// Looks up the type, action or function `name` among those that `holder` lists.
fn type_in<'a>(provider: &'a Provider, holder: TypeHolder, name: &Name) -> Option<Member<'a>> {
    let found = match holder {
        TypeHolder::Types(kind) => provider.schema.get(kind, name)?,
        TypeHolder::Actions => provider.schema.actions.get(name.as_str())?,
        TypeHolder::Functions => {
            let function = provider.schema.functions.get(name.as_str())?;
            let parameters: Vec<String> = function
                .parameters
                .iter()
                .map(|parameter| format!("{}: {}", parameter.name, parameter.kind))
                .collect();
            let signature = format!("function({}) {}", parameters.join(", "), function.result);
            let facts = NameFacts {
                kind: Some(NameKind::Function),
                documentation: function.description.clone(),
                ..typed(signature)
            };
            return Some(Member {
                shape: Shape::Function(name.clone(), function),
                facts,
            });
        }
    };
    Some(body(provider, Some((holder, name.clone())), &found.block))
}

/// The field for a parameter of a function.
fn argument(parameter: &str) -> String {
    if parameter == "result" {
        "result_".to_owned()
    } else {
        parameter.to_owned()
    }
}

/// Describes the field `name` of a function call: one of the parameters, or `result`.
fn parameter<'a>(function: &'a FunctionSchema, name: &str) -> Option<Member<'a>> {
    let (kind, presence, word, documentation) = match function
        .parameters
        .iter()
        .find(|parameter| argument(&parameter.name) == name)
    {
        Some(parameter) if parameter.allow_null => (
            &parameter.kind,
            Presence::Optional,
            "optional",
            parameter.description.as_str(),
        ),
        Some(parameter) => (
            &parameter.kind,
            Presence::Required,
            "required",
            parameter.description.as_str(),
        ),
        None if name == "result" => (
            &function.result,
            Presence::ReadOnly,
            "computed",
            "The result of the call.",
        ),
        None => return None,
    };
    let facts = NameFacts {
        presence,
        traits: vec![word.to_owned()],
        documentation: documentation.to_owned(),
        ..typed(kind)
    };
    Some(Member {
        shape: Shape::Type(kind),
        facts,
    })
}

impl<'a> Object<'a> {
    pub(super) fn description(&self) -> &'a str {
        self.block.map_or("", |block| &block.description)
    }

    fn is_resource(&self) -> bool {
        matches!(self.owner, Some((TypeHolder::Types(Kind::Resource), _)))
    }

    fn conventions(&self) -> Conventions {
        Conventions::of(&self.provider.schema)
    }

    fn is_kubernetes(&self) -> bool {
        self.conventions().accepts_bundles
            && self
                .provider
                .schema
                .resources
                .contains_key(KUBERNETES_OBJECT)
    }

    /// In the configuration of a Terraform provider, a list of one block can be written as a
    /// struct.
    fn may_be_struct(&self, nesting: Nesting) -> bool {
        self.owner.is_none()
            && self.conventions().has_lenient_configuration
            && nesting != Nesting::Map
    }

    fn keys(&self) -> Vec<Key> {
        let blocks = self.block.into_iter().flat_map(|block| block.blocks.keys());
        let special = HOLDERS
            .iter()
            .map(|(_, label, _)| *label)
            .chain(["$object"])
            .map(Key::identifier);
        self.attributes
            .keys()
            .chain(blocks)
            .map(|name| Key::regular(name))
            .chain(special.filter(|key| self.special(key).is_some()))
            .collect()
    }

    fn member(&self, key: &Key) -> Option<Member<'a>> {
        if !key.is_regular || key.name.starts_with('$') {
            return self.special(key);
        }
        match self.attributes.get(&key.name) {
            Some(attribute) => Some(self.attribute(&key.name, attribute)),
            None => Some(self.nested_block(&key.name, self.block?.blocks.get(&key.name)?)),
        }
    }

    /// The fields that pravo adds to a body and whose content depends on the schema: holders such
    /// as `#Resource` in a provider instance, and `$object` and `$import` in a type.
    fn special(&self, key: &Key) -> Option<Member<'a>> {
        let schema = &*self.provider.schema;
        let (shape, facts) = match (&self.owner, key.name.as_str()) {
            _ if !self.path.is_empty() => return None,
            (None, label) => {
                let (holder, _, noun) = HOLDERS
                    .iter()
                    .find(|(holder, name, _)| *name == label && !holder.names(schema).is_empty())?;
                let documentation = format!("The {noun}s of {}.", self.provider.name);
                (
                    Shape::TypeHolder(self.provider, *holder),
                    NameFacts {
                        kind: Some(NameKind::Type),
                        documentation,
                        ..typed(format!("{noun}s"))
                    },
                )
            }
            (Some((TypeHolder::Types(Kind::Resource | Kind::Data), _)), "$object") => {
                let documentation =
                    "The object's actual attributes, regardless of what the body sets.".to_owned();
                let view = self.below("$object", self.attributes, self.block, false);
                (
                    Shape::Object(view),
                    NameFacts {
                        presence: Presence::ReadOnly,
                        documentation,
                        ..typed("struct")
                    },
                )
            }
            (Some((TypeHolder::Types(Kind::Resource), name)), "$import") => {
                let identity = &schema
                    .get(Kind::Resource, name)?
                    .identity_schema
                    .as_ref()?
                    .block;
                let documentation =
                    "The ID or the identity of an existing object to import.".to_owned();
                (
                    Shape::Object(self.below("$import", &identity.attributes, None, false)),
                    NameFacts {
                        documentation,
                        ..typed("string | struct")
                    },
                )
            }
            _ => return None,
        };

        Some(Member { shape, facts })
    }

    /// The object for the nested attribute or block `name`.
    fn below(
        &self,
        name: &str,
        attributes: &'a BTreeMap<Name, Attribute>,
        block: Option<&'a Block>,
        is_sensitive: bool,
    ) -> Self {
        Self {
            path: format!("{}{name}.", self.path),
            attributes,
            block,
            is_sensitive,
            ..self.clone()
        }
    }

    fn documented(&self, name: &str) -> Option<&'a AttributeDocs> {
        let block = match &self.owner {
            None => Documented::Configuration,
            Some((TypeHolder::Types(kind), name)) => Documented::Type(*kind, name),
            Some(_) => return None,
        };
        self.provider
            .schema
            .docs(block)?
            .get(&format!("{}{name}", self.path))
    }

    /// Adds what the schema says about a replacement.
    fn with_replacement(&self, name: &str, mut facts: NameFacts) -> NameFacts {
        if self.is_resource() && facts.presence != Presence::ReadOnly && !self.path.starts_with('$')
        {
            facts.may_replace = !self
                .documented(name)
                .is_some_and(|docs| docs.forces_replacement);
            if !facts.may_replace {
                facts.traits.push("forces replacement".to_owned());
            }
        }
        facts
    }

    /// Describes an attribute of this object: its type, traits and documentation.
    fn attribute(&self, name: &str, attribute: &'a Attribute) -> Member<'a> {
        let is_sensitive = self.is_sensitive || attribute.sensitive;
        let documented = self.documented(name);
        let allowed = documented
            .map(|docs| docs.allowed(&attribute.value_type()))
            .unwrap_or_default();
        let (shape, type_name) = match &attribute.kind {
            AttributeKind::Type(kind) => match documented {
                Some(docs) if !allowed.choices.is_empty() => {
                    (Shape::Choice(kind, docs), kind.to_string())
                }
                _ => (Shape::Type(kind), kind.to_string()),
            },
            AttributeKind::Nested(nesting, inner) => {
                nested(*nesting, self.below(name, inner, None, is_sensitive))
            }
        };

        // The environment may supply any setting of a Terraform provider.
        let is_lenient = self.owner.is_none()
            && self.path.is_empty()
            && self.conventions().has_lenient_configuration;
        let presence = match attribute {
            Attribute { required: true, .. } if !is_lenient => Presence::Required,
            Attribute {
                required: false,
                optional: false,
                ..
            } => Presence::ReadOnly,
            _ => Presence::Optional,
        };

        let words = [
            (presence == Presence::Required, "required"),
            (presence == Presence::Optional, "optional"),
            (attribute.computed, "computed"),
            (is_sensitive, "sensitive"),
            (attribute.write_only, "write-only"),
        ];
        let default = match documented {
            Some(docs) if !is_sensitive => docs.default.as_ref(),
            _ => None,
        };
        let words = words
            .into_iter()
            .filter(|(applies, _)| *applies)
            .map(|(_, word)| word.to_owned());

        let facts = NameFacts {
            presence,
            traits: words
                .chain(default.map(|value| format!("default {value}")))
                .chain(allowed.describe())
                .collect(),
            documentation: attribute.description.clone(),
            deprecation: attribute.deprecated.clone(),
            is_sensitive,
            ..typed(type_name)
        };
        Member {
            shape,
            facts: self.with_replacement(name, facts),
        }
    }

    /// Describes a nested block of this object. A `max_items` of 0 means no limit. The limit is
    /// also left out if the block is written with another nesting than the schema declares.
    fn nested_block(&self, name: &str, nested_block: &'a NestedBlock) -> Member<'a> {
        let NestedBlock {
            nesting,
            block,
            min_items,
            max_items,
        } = nested_block;
        let inner = self.below(name, &block.attributes, Some(block), self.is_sensitive);
        let written = self.conventions().nesting(nested_block);
        let (shape, type_name) = nested(written, inner);
        let (presence, word) = if *min_items > 0 {
            (Presence::Required, "required")
        } else {
            (Presence::Optional, "optional")
        };
        let mut traits = vec![word.to_owned()];
        if *min_items > 1 {
            traits.push(format!("at least {min_items}"));
        }
        if *max_items > 0 && written == *nesting {
            traits.push(format!("at most {max_items}"));
        }
        let facts = NameFacts {
            presence,
            traits,
            documentation: block.description.clone(),
            deprecation: block.deprecated.clone(),
            ..typed(type_name)
        };
        Member {
            shape,
            facts: self.with_replacement(name, facts),
        }
    }
}

/// The shape of an object with the given nesting, and the name of its type.
fn nested(nesting: Nesting, object: Object<'_>) -> (Shape<'_>, String) {
    let collection = match nesting {
        Nesting::Single | Nesting::Group => return (Shape::Object(object), "struct".to_owned()),
        Nesting::List => "list",
        Nesting::Set => "set",
        Nesting::Map => "map",
    };
    (
        Shape::Collection(nesting, object),
        format!("{collection} of structs"),
    )
}
