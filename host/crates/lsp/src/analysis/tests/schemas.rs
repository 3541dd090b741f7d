//! Real schemas, read from the output of `terraform providers schema -json`.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use pravo_model::Type;
use pravo_model::schema::*;
use serde_json::Value;

static AWS: LazyLock<Arc<ProviderSchema>> = LazyLock::new(|| {
    let schema = read(include_str!(
        "../../../../specification/src/package/fixtures/aws.schema.json"
    ));
    Arc::new(ProviderSchema {
        terraform: Some(TerraformFeatures::default()),
        ..schema
    })
});

/// As a component, which documents defaults and replacements.
static RANDOM: LazyLock<Arc<ProviderSchema>> = LazyLock::new(|| {
    let mut schema = read(include_str!(
        "../../../../../../tests/conformance/schemas/random.schema.json"
    ));
    let length = AttributeDocs {
        default: Some("2".to_owned()),
        forces_replacement: true,
        ..AttributeDocs::default()
    };
    let special = AttributeDocs {
        choices: vec![r#""-_""#.to_owned(), r#""!?""#.to_owned()],
        ..AttributeDocs::default()
    };
    schema.set_docs(
        Documented::Type(Kind::Resource, "random_string"),
        [("override_special".to_owned(), special)].into(),
    );
    schema.set_docs(
        Documented::Type(Kind::Resource, "random_pet"),
        [("length".to_owned(), length)].into(),
    );
    let parameter = Parameter {
        name: "seed".to_owned(),
        kind: Type::String,
        allow_null: false,
        description: String::new(),
    };
    schema.functions.insert(
        "pick".to_owned(),
        FunctionSchema {
            parameters: vec![parameter],
            result: Type::Number,
            description: String::new(),
        },
    );
    schema
        .actions
        .insert("shake".to_owned(), ResourceSchema::default());
    Arc::new(schema)
});

/// Many types, none of which may be decoded.
struct Undecoded(Vec<String>);

impl TypeSource for Undecoded {
    fn names(&self, _: Kind) -> Vec<&str> {
        self.0.iter().map(String::as_str).collect()
    }

    fn get(&self, _: Kind, name: &str) -> Option<&ResourceSchema> {
        assert!(!self.0.iter().any(|own| own == name), "{name} was decoded");
        None
    }
}

pub(super) fn schema(name: &str) -> Option<Arc<ProviderSchema>> {
    let schema = match name {
        "aws" => return Some(AWS.clone()),
        "random" => return Some(RANDOM.clone()),
        "huge" => ProviderSchema {
            lazy: LazyTypes::new(Undecoded((0..1526).map(|n| format!("type_{n}")).collect())),
            ..Default::default()
        },
        "kubernetes" => {
            let manifest = Attribute {
                required: true,
                ..Attribute::new(AttributeKind::Type(Type::Dynamic))
            };
            let block = Block {
                attributes: [("manifest".into(), manifest)].into(),
                ..Block::default()
            };
            ProviderSchema {
                resources: [(
                    "kubernetes_object".to_owned(),
                    ResourceSchema {
                        block,
                        ..Default::default()
                    },
                )]
                .into(),
                ..Default::default()
            }
        }
        _ => return None,
    };
    Some(Arc::new(schema))
}

fn read(text: &str) -> ProviderSchema {
    let document: Value = serde_json::from_str(text).unwrap();
    let provider = document["provider_schemas"]
        .as_object()
        .unwrap()
        .values()
        .next()
        .unwrap();
    let types = |key: &str| {
        each(&provider[key], |schema| ResourceSchema {
            block: block(&schema["block"]),
            ..Default::default()
        })
    };
    ProviderSchema {
        provider: block(&provider["provider"]["block"]),
        resources: types("resource_schemas"),
        data_sources: types("data_source_schemas"),
        ephemerals: types("ephemeral_resource_schemas"),
        ..ProviderSchema::default()
    }
}

fn each<N: Ord + for<'a> From<&'a str>, T>(
    value: &Value,
    convert: impl Fn(&Value) -> T,
) -> BTreeMap<N, T> {
    value
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, value)| (N::from(name), convert(value)))
        .collect()
}

fn block(value: &Value) -> Block {
    let nested = |value: &Value| NestedBlock {
        nesting: serde_json::from_value(value["nesting_mode"].clone()).unwrap(),
        block: block(&value["block"]),
        min_items: value["min_items"].as_u64().unwrap_or(0),
        max_items: value["max_items"].as_u64().unwrap_or(0),
    };
    let attribute = |value: &Value| Attribute {
        required: value["required"] == true,
        optional: value["optional"] == true,
        computed: value["computed"] == true,
        sensitive: value["sensitive"] == true,
        deprecated: (value["deprecated"] == true).then(String::new),
        ..Attribute::new(AttributeKind::Type(kind(&value["type"])))
    };
    Block {
        attributes: each(&value["attributes"], attribute),
        blocks: each(&value["block_types"], nested),
        ..Block::default()
    }
}

fn kind(value: &Value) -> Type {
    match value[0].as_str() {
        Some("list") => Type::List(Box::new(kind(&value[1]))),
        Some("set") => Type::Set(Box::new(kind(&value[1]))),
        Some("map") => Type::Map(Box::new(kind(&value[1]))),
        Some("object") => Type::Object(each(&value[1], kind)),
        _ => serde_json::from_value(value.clone()).unwrap_or(Type::Dynamic),
    }
}
