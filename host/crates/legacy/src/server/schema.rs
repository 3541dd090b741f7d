//! Converts pravo's schemas to Terraform's.

use std::collections::BTreeMap;

use pravo_model::schema::{
    Attribute, AttributeKind, Block, FunctionSchema, Kind, Nesting, Parameter, ProviderSchema,
};
use pravo_model::{Name, Type, json};
use prost::Message as _;

use super::support::invalid_name;
use crate::proto;

/// Converts a provider's schema to the response that Terraform expects.
pub(super) fn convert(schema: &ProviderSchema) -> proto::SchemaResponse {
    // A type that needs pravo's engine stays, so that its use is refused with the reason. An
    // invalid name would make the client reject the whole provider.
    let types = |kind| {
        let convert = |name: &str| {
            let found = schema.get(kind, name)?;
            invalid_name(&found.block)
                .is_none()
                .then(|| (name.to_owned(), versioned(found.version, &found.block)))
        };
        schema
            .type_names(kind)
            .into_iter()
            .filter_map(convert)
            .collect()
    };
    let functions = schema
        .functions
        .iter()
        .map(|(name, found)| (name.clone(), function(found, is_variadic(schema, name))));
    proto::SchemaResponse {
        provider: Some(versioned(0, &schema.provider)),
        resources: types(Kind::Resource),
        data_sources: types(Kind::Data),
        ephemerals: types(Kind::Ephemeral),
        functions: functions.collect(),
        server_capabilities: Some(proto::ServerCapabilities {
            plan_destroy: true,
            get_provider_schema_optional: true,
            move_resource_state: true,
            ..Default::default()
        }),
        ..Default::default()
    }
}

/// Whether the last parameter of a function is a list of the remaining arguments.
pub(super) fn is_variadic(schema: &ProviderSchema, function: &str) -> bool {
    schema
        .terraform
        .as_ref()
        .is_some_and(|features| features.variadic.contains(function))
}

fn versioned(version: u64, found: &Block) -> proto::Schema {
    proto::Schema {
        version: count(version),
        block: Some(block(found)),
    }
}

fn block(found: &Block) -> proto::Block {
    let nested = found
        .blocks
        .iter()
        .map(|(name, nested)| proto::NestedBlock {
            type_name: name.to_string(),
            block: Some(block(&nested.block)),
            nesting: nesting(nested.nesting).into(),
            min_items: count(nested.min_items),
            max_items: match nested.nesting {
                // Terraform insists that both are 1 for a required block, and 0 for an optional
                // one.
                Nesting::Single => count(nested.min_items),
                _ => count(nested.max_items),
            },
        });
    proto::Block {
        attributes: attributes(&found.attributes),
        block_types: nested.collect(),
        description: found.description.clone(),
        deprecated: found.deprecated.is_some(),
        deprecation_message: found.deprecated.clone().unwrap_or_default(),
    }
}

fn attributes(found: &BTreeMap<Name, Attribute>) -> Vec<Vec<u8>> {
    found.iter().map(attribute).collect()
}

/// Encodes an attribute for protocol 6. Its fields are declared in two messages, and two encoded
/// messages in a row are one message with the fields of both.
fn attribute((name, found): (&Name, &Attribute)) -> Vec<u8> {
    let (kind, nested_type) = match &found.kind {
        AttributeKind::Type(kind) => (value_type(kind), None),
        AttributeKind::Nested(mode, inner) => {
            let nested = proto::NestedType {
                attributes: attributes(inner),
                nesting: nesting(*mode).into(),
            };
            (Vec::new(), Some(nested))
        }
    };
    let shared = proto::Attribute {
        name: name.to_string(),
        r#type: kind,
        description: found.description.clone(),
        required: found.required,
        optional: found.optional,
        computed: found.computed,
        sensitive: found.sensitive,
        deprecated: found.deprecated.is_some(),
    };
    let rest = proto::Attribute6 {
        nested_type,
        write_only: found.write_only,
        deprecation_message: found.deprecated.clone().unwrap_or_default(),
    };
    [shared.encode_to_vec(), rest.encode_to_vec()].concat()
}

/// Converts the schema of a function. If `is_variadic`, its last parameter is the list of the
/// remaining arguments.
fn function(found: &FunctionSchema, is_variadic: bool) -> proto::Function {
    let parameter = |parameter: &Parameter, kind: &Type| proto::Parameter {
        name: parameter.name.clone(),
        r#type: value_type(kind),
        allow_null_value: parameter.allow_null,
        description: parameter.description.clone(),
    };
    let (fixed, variadic_parameter) = match found.parameters.split_last() {
        Some((last, fixed)) if is_variadic => {
            let element = pravo_model::normal::element_type(&last.kind, 0);
            (fixed, Some(parameter(last, element)))
        }
        _ => (found.parameters.as_slice(), None),
    };
    proto::Function {
        parameters: fixed
            .iter()
            .map(|declared| parameter(declared, &declared.kind))
            .collect(),
        variadic_parameter,
        result: Some(proto::FunctionResult {
            r#type: value_type(&found.result),
        }),
        description: found.description.clone(),
        ..Default::default()
    }
}

fn nesting(nesting: Nesting) -> proto::Nesting {
    match nesting {
        Nesting::Single => proto::Nesting::Single,
        Nesting::Group => proto::Nesting::Group,
        Nesting::List => proto::Nesting::List,
        Nesting::Set => proto::Nesting::Set,
        Nesting::Map => proto::Nesting::Map,
    }
}

fn value_type(kind: &Type) -> Vec<u8> {
    json::encode_type(kind).to_string().into_bytes()
}

fn count(number: u64) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use pravo_model::contract::testing as make;
    use pravo_model::schema::ResourceSchema;

    use super::*;
    use crate::rpc::Protocol;

    #[test]
    fn the_client_reads_the_schema_that_was_served() {
        let mut found = make::schema([
            ("name", make::required(Type::String)),
            ("password", make::write_only(Type::String)),
            ("extra", make::both(Type::Dynamic)),
            (
                "rules",
                make::nested(Nesting::Set, [("port", make::optional(Type::Number))]),
            ),
        ]);
        found.deprecated = Some("Use another.".to_owned());
        found
            .blocks
            .insert("disk".into(), make::block(Nesting::List, found.clone()));
        let resource = ResourceSchema {
            version: 3,
            block: found,
            plans_destroy: true,
            ..ResourceSchema::default()
        };
        let schema = ProviderSchema {
            resources: [("a_b".to_owned(), resource)].into(),
            ..ProviderSchema::default()
        };
        let read = crate::schema::convert(Protocol::V6, convert(&schema), BTreeMap::new());
        assert_eq!(read.unwrap().resources, schema.resources);
    }
}
