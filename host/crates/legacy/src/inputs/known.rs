//! The attributes of well-known providers that hold local paths.

use super::named::Evidence::{self, Always, Exists, ExistsOrDotted, Glob, IsFile};
use super::named::Role::{self, Cache, Command, Credential, Input, Output};
use super::named::Rule;

/// Attributes are separated by spaces. The path to a nested attribute has dots between its steps.
type Entry = (&'static str, Role, Evidence);

/// Providers all of whose local paths are listed here. Their other paths are on servers, in
/// containers or in URLs.
const COMPLETE: [&str; 6] = [
    "aws_",
    "awscc_",
    "kubernetes_",
    "vault_",
    "postgresql_",
    "tls_",
];

/// All rules of a resource, data source or ephemeral type; `None` if they have to be guessed.
pub(super) fn of_type(name: &str) -> Option<Vec<Rule>> {
    let entries: &[Entry] = match name {
        "aws_s3_object"
        | "aws_s3_bucket_object"
        | "google_storage_bucket_object"
        | "azurerm_storage_blob"
        | "azurerm_storage_share_file" => &[("source", Input, Always)],
        "aws_lambda_function"
        | "aws_lambda_layer_version"
        | "aws_connect_contact_flow"
        | "aws_connect_contact_flow_module" => &[("filename", Input, Always)],
        "aws_gamelift_script" | "aws_synthetics_canary" => &[("zip_file", Input, Always)],
        "helm_release" | "helm_template" => &[
            ("chart repository", Input, ExistsOrDotted),
            ("postrender.binary_path", Input, IsFile),
            (
                "keyring repository_ca_file repository_cert_file repository_key_file",
                Credential,
                ExistsOrDotted,
            ),
        ],
        "archive_file" => &[
            ("source_dir source_file", Input, Always),
            ("output_path", Output, Always),
        ],
        "local_file" | "local_sensitive_file" => {
            &[("source", Input, Always), ("filename", Output, Always)]
        }
        "kubectl_path_documents" | "kubectl_filename_list" => &[("pattern", Input, Glob)],
        "kubectl_kustomize_documents" => &[("target", Input, ExistsOrDotted)],
        "external" => &[("program", Command, IsFile)],
        "docker_image" | "docker_registry_image" => &[("build.context", Input, Exists)],
        "docker_container" => &[("upload.source", Input, Always)],
        "github_repository_file" | "gitlab_repository_file" | "azuredevops_git_repository_file" => {
            &[]
        }
        _ if COMPLETE.iter().any(|prefix| name.starts_with(prefix)) => &[],
        _ => return None,
    };
    Some(rules(entries))
}

/// The data sources that read what a resource of the same name writes.
pub(super) fn of_data_source(name: &str) -> Option<Vec<Rule>> {
    matches!(name, "local_file" | "local_sensitive_file")
        .then(|| rules(&[("filename", Input, Always)]))
}

/// The rules of a package's own configuration that a guess would miss or underrate.
pub(super) fn of_provider(package: &str) -> Vec<Rule> {
    rules(match package.rsplit('/').next() {
        Some("aws" | "awscc") => &[(
            "shared_credentials_files shared_config_files custom_ca_bundle \
             assume_role_with_web_identity.web_identity_token_file",
            Credential,
            Always,
        )],
        Some("kubernetes" | "kubectl") => &[
            ("config_path config_paths", Credential, Always),
            ("exec.command", Credential, IsFile),
        ],
        Some("helm") => &[
            (
                "kubernetes.config_path kubernetes.config_paths",
                Credential,
                Always,
            ),
            ("kubernetes.exec.command", Credential, IsFile),
            ("plugins_path", Credential, Exists),
            ("repository_cache", Cache, Always),
        ],
        _ => &[],
    })
}

fn rules(entries: &[Entry]) -> Vec<Rule> {
    let each = |&(attributes, role, evidence): &Entry| {
        attributes.split_whitespace().map(move |attribute| Rule {
            steps: attribute.split('.').map(Into::into).collect(),
            role,
            evidence,
        })
    };
    entries.iter().flat_map(each).collect()
}
