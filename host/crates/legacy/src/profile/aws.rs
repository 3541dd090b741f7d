//! Amazon Web Services.

use std::collections::BTreeMap;

use pravo_files::Environment;
use pravo_model::Value;
use pravo_model::settings::{DefaultTags, SettingClasses};
use pravo_net::aws::{CONFIG_FILE, CREDENTIALS_FILE, PROFILE_VARIABLES, go_sdk};

use super::{DefaultGrants, GUESSED, NOTHING, Profile, TypePaths, UNKNOWN};
use crate::gateway::services::Aws;
use crate::gateway::type_needs::TypeNeed::{EksToken, OwnSignature, Read};
use crate::inputs::PathEvidence::Always;
use crate::inputs::PathRole::{Credential, Input};
use crate::location::{self, AccountProbe, ProviderSettings};
use crate::pure::DependsOn::{Arguments, ArgumentsAndRegion};
use crate::selectors::{is_selector, settings_file};

pub(super) const GRANTS: DefaultGrants = DefaultGrants {
    variables: "AWS_* TF_AWS_*",
    read: "~/.aws /run/secrets/eks.amazonaws.com /run/secrets/pods.eks.amazonaws.com",
    write: "~/.aws/sso/cache ~/.aws/cli/cache ~/.aws/login/cache",
    helpers: "aws",
    settings: "~/.aws/config ~/.aws/credentials",
    ..NOTHING
};

pub(super) const AWS: Profile = Profile {
    names: &["hashicorp/aws"],
    grants: &[GRANTS],
    gateway: &Aws,
    type_needs: &[
        (
            "aws_ecr_authorization_token",
            Read("ecr:GetAuthorizationToken"),
        ),
        (
            "aws_ecrpublic_authorization_token",
            Read("ecr-public:GetAuthorizationToken"),
        ),
        // This API needs Signature Version 4A.
        (
            "aws_cloudfrontkeyvaluestore_key aws_cloudfrontkeyvaluestore_keys_exclusive",
            OwnSignature("*.cloudfront-kvs.global.api.aws"),
        ),
        ("aws_eks_cluster_auth", EksToken),
        ("aws_kms_secrets", Read("kms:Decrypt")),
    ],
    pure: &[
        // These render their arguments as a document.
        (
            "aws_iam_policy_document aws_cloudwatch_log_data_protection_policy_document",
            Arguments,
        ),
        // This parses its argument.
        ("aws_arn", Arguments),
        // These look up the region, or its partition, in the endpoint metadata that is compiled
        // into the provider.
        (
            "aws_partition aws_region aws_service aws_service_principal",
            ArgumentsAndRegion,
        ),
        // These return IDs of AWS's own accounts and zones, from constants for each region or
        // partition.
        (
            "aws_billing_service_account aws_cloudfront_log_delivery_canonical_user_id \
             aws_cloudtrail_service_account aws_elb_hosted_zone_id aws_elb_service_account \
             aws_lb_hosted_zone_id",
            ArgumentsAndRegion,
        ),
    ],
    shared: "aws_caller_identity aws_canonical_user_id aws_ip_ranges",
    location: Some(location::aws::location),
    overrides: super::overrides::AWS,
    account: |settings| {
        location::aws::reaches_sts(settings)
            .then(|| AccountProbe::new(&["aws_caller_identity"], &["account_id"]))
    },
    within_account: &["region", "default_tags", "ignore_tags"],
    rejections: &["account id not allowed"],
    classes: SettingClasses {
        destination: "region AWS_REGION AWS_DEFAULT_REGION endpoints endpoint_url AWS_ENDPOINT_URL*",
        login: "profile assume_role assume_role_with_web_identity shared_config_files \
                shared_credentials_files sts_region AWS_PROFILE AWS_DEFAULT_PROFILE AWS_ROLE_ARN \
                AWS_ACCOUNT_ID role_arn source_profile aws_account_id sso_* AWS_SSO_* \
                granted_sso_* include_profile ec2_metadata_service_endpoint* \
                skip_metadata_api_check http_proxy https_proxy no_proxy",
        transport: "max_retries retry_mode token_bucket_rate_limiter_capacity custom_ca_bundle \
                    insecure user_agent",
    },
    endpoints: location::aws::endpoints,
    selectors,
    setting_paths: &[(
        "shared_credentials_files shared_config_files custom_ca_bundle \
         assume_role_with_web_identity.web_identity_token_file",
        Credential,
        Always,
    )],
    types: TypePaths {
        paths: &[
            (
                "aws_s3_object aws_s3_bucket_object",
                &[("source", Input, Always)],
            ),
            (
                "aws_lambda_function aws_lambda_layer_version aws_connect_contact_flow \
                 aws_connect_contact_flow_module",
                &[("filename", Input, Always)],
            ),
            (
                "aws_gamelift_script aws_synthetics_canary",
                &[("zip_file", Input, Always)],
            ),
        ],
        complete_for: Some("aws_"),
        ..GUESSED
    },
    relations: super::relations::aws::ROWS,
    default_tags: |settings| Some(default_tags(settings)),
    bookkeeping: &["latest_restorable_time"],
    // The provider repeats a throttled request up to 25 times. Types whose objects share a parent
    // that takes one change at a time, such as the records of a zone, are left out.
    independent_writes: "aws_cloudwatch_event_rule aws_cloudwatch_log_group \
        aws_cloudwatch_metric_alarm aws_ecr_repository aws_iam_policy aws_iam_role \
        aws_iam_role_policy aws_iam_role_policy_attachment aws_s3_object aws_secretsmanager_secret \
        aws_secretsmanager_secret_version aws_sns_topic aws_sqs_queue aws_ssm_parameter",
    has_login_of_any_root,
    tools: "aws boto3",
    ..UNKNOWN
};

pub(super) const CLOUD_CONTROL: Profile = Profile {
    names: &["hashicorp/awscc"],
    grants: AWS.grants,
    gateway: AWS.gateway,
    location: AWS.location,
    classes: AWS.classes,
    endpoints: AWS.endpoints,
    selectors,
    bookkeeping: AWS.bookkeeping,
    setting_paths: AWS.setting_paths,
    types: TypePaths {
        complete_for: Some("awscc_"),
        ..GUESSED
    },
    ..UNKNOWN
};

/// Whether the login depends on nothing in the root: no relative path selects it, and no program,
/// which would run there.
fn has_login_of_any_root(settings: &ProviderSettings<'_>) -> bool {
    let web_identity = settings.within("assume_role_with_web_identity");
    let configures_files = settings.list("shared_config_files").is_some()
        || settings.list("shared_credentials_files").is_some()
        || web_identity.get("web_identity_token_file", &[]).is_some();

    let has_relative_file = settings
        .variable_names()
        .filter(|name| name.starts_with("AWS_") && name.ends_with("_FILE"))
        .filter_map(|name| settings.variable(&[name]))
        .any(|path| !path.starts_with(['/', '~']));

    let names_more_sources = |(variable, usual): (&str, &str)| {
        let path = settings.variable(&[variable]);
        let text = settings.read(path.as_deref().unwrap_or(usual));
        text.contains("credential_process") || text.contains("web_identity_token_file")
    };
    !configures_files
        && !has_relative_file
        && !names_more_sources(CONFIG_FILE)
        && !names_more_sources(CREDENTIALS_FILE)
}

/// The tags that the provider adds to all objects, from its variables and its configuration. The
/// configured tags take precedence.
fn default_tags(settings: &ProviderSettings<'_>) -> DefaultTags {
    let mut tags = BTreeMap::new();
    for name in settings.variable_names() {
        if let Some(key) = name.strip_prefix("TF_AWS_DEFAULT_TAGS_") {
            let value = settings.variable(&[name]).unwrap_or_default();
            tags.insert(key.to_owned(), Value::from(value));
        }
    }

    let configured = settings.within("default_tags").config.attribute("tags");
    for (key, value) in configured.as_map().into_iter().flatten() {
        tags.insert(key.to_string(), value.clone());
    }
    DefaultTags {
        own_attribute: "tags",
        merged_attribute: "tags_all",
        tags,
    }
}

/// The settings of the selected AWS profile that choose an account or a region.
fn selectors(environment: &Environment) -> Vec<(String, String)> {
    let section = PROFILE_VARIABLES
        .iter()
        .find_map(|name| environment.text(name))
        .unwrap_or("default");
    go_sdk::verbatim_profile(&settings_file(environment, CONFIG_FILE), section)
        .filter(|(key, _)| is_selector(key))
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}
