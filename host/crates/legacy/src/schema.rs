//! Converts Terraform's schemas to pravo's.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::codec::MAX_DEPTH;
use pravo_model::schema::*;
use pravo_model::text::{one_line, printable};
use pravo_model::{Name, Type, json};
use prost::Message;

use crate::error::MAX_DETAIL;
use crate::proto;
use crate::rpc::Protocol;

/// The block of the provider's configuration that holds what Terraform modules set in
/// `provider_meta`.
pub(crate) const PROVIDER_META: &str = "provider_meta";

const MAX_NAME: usize = 256;

type Result<T> = std::result::Result<T, String>;

/// Converts a provider's schema and its identity schemas to pravo's form, and checks that they are
/// valid.
pub(crate) fn convert(
    protocol: Protocol,
    response: proto::SchemaResponse,
    identities: BTreeMap<String, proto::IdentitySchema>,
) -> Result<ProviderSchema> {
    let converter = SchemaConverter { protocol, depth: 0 };
    let capabilities = response.server_capabilities.unwrap_or_default();

    let mut identities = convert_named(identities, identity)?;
    let mut resources = convert_named(response.resources, |schema| converter.schema(schema))?;
    for (name, resource) in &mut resources {
        resource.plans_destroy = capabilities.plan_destroy;
        resource.identity_schema = identities.remove(name);
    }

    let mut provider = converter
        .schema(response.provider.unwrap_or_default())?
        .block;
    make_optional(&mut provider);
    let meta = response
        .provider_meta
        .and_then(|schema| schema.block)
        .map(|block| converter.block(block))
        .transpose()?;
    let features = TerraformFeatures {
        schema_optional: capabilities.get_provider_schema_optional,
        moves: capabilities.move_resource_state,
        generates_config: capabilities.generate_resource_config,
        provider_meta: meta.as_ref().map(Block::value_type),
        variadic: response
            .functions
            .iter()
            .filter(|(_, function)| function.variadic_parameter.is_some())
            .map(|(name, _)| name.clone())
            .collect(),
    };

    // Users set `provider_meta` as a block of the provider's configuration.
    if let Some(block) = meta.filter(|block| has_attributes(&block.value_type())) {
        provider.blocks.insert(
            PROVIDER_META.into(),
            NestedBlock {
                nesting: Nesting::Single,
                block,
                min_items: 0,
                max_items: 0,
            },
        );
    }

    Ok(ProviderSchema {
        format: SCHEMA_FORMAT,
        provider,
        resources,
        data_sources: convert_named(response.data_sources, |schema| converter.schema(schema))?,
        ephemerals: convert_named(response.ephemerals, |schema| converter.schema(schema))?,
        functions: convert_named(response.functions, function)?,
        lists: convert_named(response.lists, |schema| converter.schema(schema))?,
        actions: convert_named(response.actions, |action| {
            converter.schema(action.schema.unwrap_or_default())
        })?,
        terraform: Some(features),
        ..ProviderSchema::default()
    })
}

pub(crate) fn has_attributes(kind: &Type) -> bool {
    matches!(kind, Type::Object(attributes) if !attributes.is_empty())
}

/// Makes the required attributes of a provider's configuration optional. Whether one is required
/// can depend on the environment of the process, so that check is left to the provider.
fn make_optional(block: &mut Block) {
    for attribute in block.attributes.values_mut() {
        if attribute.required {
            attribute.required = false;
            attribute.optional = true;
        }
    }
    block
        .blocks
        .values_mut()
        .for_each(|nested| make_optional(&mut nested.block));
}

/// Converts each of the named `entries`, and prefixes an error with the entry's name. Fails if a
/// name is not valid or occurs twice.
fn convert_named<K: Ord + AsRef<str> + Clone, A, B>(
    entries: impl IntoIterator<Item = (K, A)>,
    convert: impl Fn(A) -> Result<B>,
) -> Result<BTreeMap<K, B>> {
    let mut converted = BTreeMap::new();
    for (key, entry) in entries {
        let name = key.as_ref();
        if name.is_empty() || name.starts_with('$') || one_line(name, MAX_NAME) != name {
            return Err(format!(
                "\"{}\" is not a valid name",
                one_line(name, MAX_NAME)
            ));
        }
        let item = convert(entry).map_err(|problem| format!("{name}: {problem}"))?;
        if converted.insert(key.clone(), item).is_some() {
            return Err(format!("{name} is declared twice"));
        }
    }
    Ok(converted)
}

/// Converts blocks and attributes, and limits how deeply they are nested.
#[derive(Clone, Copy)]
struct SchemaConverter {
    protocol: Protocol,
    depth: usize,
}

impl SchemaConverter {
    fn deeper(self) -> Result<Self> {
        if self.depth >= MAX_DEPTH / 2 {
            return Err(format!("it is nested more than {} deep", self.depth));
        }
        Ok(Self {
            depth: self.depth + 1,
            ..self
        })
    }

    fn schema(self, schema: proto::Schema) -> Result<ResourceSchema> {
        Ok(ResourceSchema {
            version: non_negative(schema.version)?,
            block: self.block(schema.block.unwrap_or_default())?,
            ..ResourceSchema::default()
        })
    }

    fn block(self, block: proto::Block) -> Result<Block> {
        let attributes = self.attributes(&block.attributes)?;
        let blocks = convert_named(
            block
                .block_types
                .into_iter()
                .map(|nested| (Name::new(&nested.type_name), nested)),
            |nested| {
                let nesting = nesting(nested.nesting())?;
                let min_items = non_negative(nested.min_items)?;
                let max_items = non_negative(nested.max_items)?;
                Ok(NestedBlock {
                    nesting,
                    block: self.deeper()?.block(nested.block.unwrap_or_default())?,
                    min_items,
                    max_items,
                })
            },
        )?;
        if let Some(name) = blocks.keys().find(|name| attributes.contains_key(*name)) {
            return Err(format!("{name} is both an attribute and a block"));
        }
        Ok(Block {
            attributes,
            blocks,
            description: clean_description(&block.description),
            deprecated: block
                .deprecated
                .then(|| clean_description(&block.deprecation_message)),
        })
    }

    fn attributes(self, encoded: &[Vec<u8>]) -> Result<BTreeMap<Name, Attribute>> {
        let decoded = encoded.iter().map(|bytes| {
            decode::<proto::Attribute>(bytes)
                .map(|shared| (Name::new(&shared.name), (shared, bytes)))
        });
        convert_named(decoded.collect::<Result<Vec<_>>>()?, |(shared, bytes)| {
            self.attribute(&shared, bytes)
        })
    }

    /// Converts an attribute. `shared` has the fields that both protocols have in common, and the
    /// others are decoded from `bytes` according to the protocol.
    fn attribute(self, shared: &proto::Attribute, bytes: &[u8]) -> Result<Attribute> {
        let rest = match self.protocol {
            Protocol::V6 => decode(bytes)?,
            Protocol::V5 => {
                let proto::Attribute5 {
                    write_only,
                    deprecation_message,
                } = decode(bytes)?;
                proto::Attribute6 {
                    nested_type: None,
                    write_only,
                    deprecation_message,
                }
            }
        };
        let kind = match rest.nested_type {
            Some(nested) => AttributeKind::Nested(
                nesting(nested.nesting())?,
                self.deeper()?.attributes(&nested.attributes)?,
            ),
            None => AttributeKind::Type(value_type(&shared.r#type)?),
        };
        Ok(Attribute {
            kind,
            required: shared.required,
            optional: shared.optional,
            computed: shared.computed,
            sensitive: shared.sensitive,
            write_only: rest.write_only,
            description: clean_description(&shared.description),
            deprecated: shared
                .deprecated
                .then(|| clean_description(&rest.deprecation_message)),
        })
    }
}

fn identity(schema: proto::IdentitySchema) -> Result<IdentitySchema> {
    let attributes = convert_named(
        schema
            .attributes
            .iter()
            .map(|attribute| (Name::new(&attribute.name), attribute)),
        |attribute| {
            let required = attribute.required_for_import;
            let kind = AttributeKind::Type(value_type(&attribute.r#type)?);
            Ok(Attribute {
                required,
                optional: !required,
                description: clean_description(&attribute.description),
                ..Attribute::new(kind)
            })
        },
    )?;
    Ok(IdentitySchema {
        version: non_negative(schema.version)?,
        block: Block {
            attributes,
            ..Block::default()
        },
    })
}

/// Converts the schema of a function. A variadic parameter becomes a last parameter that is a list.
///
/// pravo identifies parameters by name, so a missing or repeated name is replaced by `argumentN`,
/// with underscores added until it is unique.
fn function(function: proto::Function) -> Result<FunctionSchema> {
    let mut parameters: Vec<Parameter> = Vec::new();
    let mut names = BTreeSet::new();
    for parameter in function
        .parameters
        .iter()
        .chain(&function.variadic_parameter)
    {
        // Terraform passes arguments by position, so names may be missing or repeated.
        let mut name = one_line(&parameter.name, MAX_NAME);
        if name.is_empty() || names.contains(&name) {
            name = format!("argument{}", parameters.len() + 1);
        }
        while !names.insert(name.clone()) {
            name.push('_');
        }
        parameters.push(Parameter {
            name,
            kind: value_type(&parameter.r#type)?,
            allow_null: parameter.allow_null_value,
            description: clean_description(&parameter.description),
        });
    }

    if function.variadic_parameter.is_some()
        && let Some(rest) = parameters.pop()
    {
        parameters.push(Parameter {
            kind: Type::List(Box::new(rest.kind)),
            allow_null: true,
            ..rest
        });
    }

    let mut description = if function.description.is_empty() {
        function.summary
    } else {
        function.description
    };
    if !function.deprecation_message.is_empty() {
        description = format!(
            "{description}\n\nDeprecated: {}",
            function.deprecation_message
        );
    }
    Ok(FunctionSchema {
        parameters,
        result: value_type(&function.result.unwrap_or_default().r#type)?,
        description: clean_description(&description),
    })
}

fn nesting(nesting: proto::Nesting) -> Result<Nesting> {
    match nesting {
        proto::Nesting::Single => Ok(Nesting::Single),
        proto::Nesting::Group => Ok(Nesting::Group),
        proto::Nesting::List => Ok(Nesting::List),
        proto::Nesting::Set => Ok(Nesting::Set),
        proto::Nesting::Map => Ok(Nesting::Map),
        proto::Nesting::Invalid => Err("its nesting mode is unknown".to_owned()),
    }
}

fn decode<M: Message + Default>(bytes: &[u8]) -> Result<M> {
    M::decode(bytes).map_err(|error| error.to_string())
}

fn value_type(bytes: &[u8]) -> Result<Type> {
    json::decode_type_bytes(bytes).map_err(|error| error.to_string())
}

fn non_negative(number: i64) -> Result<u64> {
    number
        .try_into()
        .map_err(|_| format!("{number} is not a valid version or count"))
}

fn clean_description(text: &str) -> String {
    printable(text.replace("\r\n", "\n").trim(), MAX_DETAIL)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_parameter_gets_a_name_of_its_own() {
        let kind = || br#""bool""#.to_vec();
        let parameter = |name: &str| proto::Parameter {
            name: name.to_owned(),
            r#type: kind(),
            ..Default::default()
        };
        let converted = function(proto::Function {
            parameters: ["argument2", "", "a", "a"].map(parameter).into(),
            result: Some(proto::FunctionResult { r#type: kind() }),
            ..Default::default()
        });
        let parameters = converted.unwrap().parameters;
        let names: Vec<_> = parameters.iter().map(|parameter| &parameter.name).collect();
        assert_eq!(names, ["argument2", "argument2_", "a", "argument4"]);
    }
}
