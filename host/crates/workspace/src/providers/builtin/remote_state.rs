//! The schema of the data source `terraform_remote_state`.

use pravo_model::Type;
use pravo_model::schema::{Attribute, Block, ResourceSchema, SensitiveRule};
use pravo_terraform::remote_state::{OUTPUT_TYPES, OUTPUTS, SENSITIVE_OUTPUTS};

use super::{computed, optional};

/// The settings of backends that are, or may contain, a credential.
const CREDENTIALS: [&str; 14] = [
    "access_key",
    "access_token",
    "assume_role_with_web_identity.web_identity_token",
    "client_secret",
    "conn_str",
    "credentials",
    "http_proxy",
    "https_proxy",
    "oidc_request_token",
    "oidc_token",
    "sas_token",
    "secret_key",
    "sse_customer_key",
    "token",
];

pub(crate) fn schema() -> ResourceSchema {
    let attributes = [
        (
            "backend",
            Attribute {
                required: true,
                optional: false,
                ..optional(Type::String, "The kind of backend that holds the state.")
            },
        ),
        (
            "config",
            optional(Type::Dynamic, "The settings of that backend."),
        ),
        (
            "defaults",
            optional(
                Type::Dynamic,
                "Values for the outputs that the state lacks.",
            ),
        ),
        (
            "workspace",
            optional(Type::String, "The workspace whose state is read."),
        ),
        (
            OUTPUTS,
            computed(
                Type::Dynamic,
                "The outputs of the root module that are not sensitive.",
            ),
        ),
        (
            SENSITIVE_OUTPUTS,
            Attribute {
                sensitive: true,
                ..computed(
                    Type::Dynamic,
                    "The others. In HCL, they are part of `outputs`.",
                )
            },
        ),
        (
            OUTPUT_TYPES,
            computed(
                Type::Map(Type::String.into()),
                "The types of the outputs, as JSON.",
            ),
        ),
    ];
    let attributes = attributes
        .into_iter()
        .map(|(name, attribute)| (name.into(), attribute))
        .collect();

    let credentials = SensitiveRule {
        within: "config".to_owned(),
        paths: CREDENTIALS.map(str::to_owned).into(),
        ..SensitiveRule::default()
    };
    ResourceSchema {
        block: Block {
            attributes,
            ..Block::default()
        },
        sensitive_rules: vec![credentials],
        ..ResourceSchema::default()
    }
}
