//! Servers, hosted services and smaller clouds, in alphabetical order.

use pravo_model::Value;
use pravo_model::settings::SettingClasses;

use super::{DefaultGrants, GUESSED, NOTHING, Profile, TypePaths, UNKNOWN};
use crate::gateway::services::{Cloudflare, Datadog, Github, Postgresql, Vault};
use crate::gateway::type_needs::TypeNeed::{Read, VaultPath};
use crate::inputs::PathEvidence::{Always, Exists};
use crate::inputs::PathRole::Input;
use crate::location::{self, AccountProbe};
use crate::pure::DependsOn::Arguments;

pub(super) const CLOUDFLARE: Profile = Profile {
    names: &["cloudflare/cloudflare"],
    gateway: &Cloudflare,
    // Beyond the rate limit, all calls are blocked for five minutes.
    may_lock_out: true,
    ..UNKNOWN
};

pub(super) const CONSUL: Profile = Profile {
    names: &["hashicorp/consul"],
    grants: &[NOTHING],
    location: Some(location::services::consul),
    overrides: super::overrides::CONSUL,
    relations: super::relations::consul::ROWS,
    ..UNKNOWN
};

pub(super) const DATABRICKS: Profile = Profile {
    names: &["databricks/databricks"],
    grants: &[DefaultGrants {
        read: "~/.databrickscfg",
        write: "~/.databricks",
        helpers: "databricks",
        ..NOTHING
    }],
    ..UNKNOWN
};

pub(super) const DATADOG: Profile = Profile {
    names: &["datadog/datadog"],
    grants: &[DefaultGrants {
        variables: "DD_*",
        ..NOTHING
    }],
    gateway: &Datadog,
    ..UNKNOWN
};

pub(super) const RESTAPI: Profile = Profile {
    names: &["mastercard/restapi"],
    grants: &[DefaultGrants {
        // Without it, plans would show the data that the operator has asked to hide.
        variables: "API_DATA_IS_SENSITIVE",
        ..NOTHING
    }],
    ..UNKNOWN
};

pub(super) const DOCKER: Profile = Profile {
    names: &["kreuzwerker/docker"],
    grants: &[DefaultGrants {
        read: "~/.docker",
        write: "/run/docker.sock",
        ..NOTHING
    }],
    daemon: Some(location::services::docker_daemon),
    location: Some(location::services::docker),
    types: TypePaths {
        paths: &[
            (
                "docker_image docker_registry_image",
                &[("build.context", Input, Exists)],
            ),
            ("docker_container", &[("upload.source", Input, Always)]),
        ],
        ..GUESSED
    },
    ..UNKNOWN
};

pub(super) const GITHUB: Profile = Profile {
    names: &["integrations/github"],
    grants: &[DefaultGrants {
        variables: "GH_*",
        read: "~/.config/gh",
        helpers: "gh",
        ..NOTHING
    }],
    gateway: &Github,
    location: Some(location::services::github),
    types: TypePaths {
        paths: &[("github_repository_file", &[])],
        ..GUESSED
    },
    tools: "gh",
    // A secondary rate limit stops all of a token's requests for a minute or more.
    may_lock_out: true,
    ..UNKNOWN
};

/// The provider's former name, which has no default grants.
pub(super) const GITHUB_BY_HASHICORP: Profile = Profile {
    names: &["hashicorp/github"],
    gateway: GITHUB.gateway,
    location: GITHUB.location,
    ..UNKNOWN
};

pub(super) const GITLAB: Profile = Profile {
    names: &["gitlabhq/gitlab"],
    types: TypePaths {
        paths: &[("gitlab_repository_file", &[])],
        ..GUESSED
    },
    ..UNKNOWN
};

pub(super) const NOMAD: Profile = Profile {
    names: &["hashicorp/nomad"],
    grants: &[NOTHING],
    location: Some(location::services::nomad),
    ..UNKNOWN
};

pub(super) const OPENSTACK: Profile = Profile {
    names: &["terraform-provider-openstack/openstack"],
    grants: &[DefaultGrants {
        variables: "OS_*",
        read: "~/.config/openstack",
        ..NOTHING
    }],
    location_details: location::openstack::details,
    overrides: super::overrides::OPENSTACK,
    ..UNKNOWN
};

pub(super) const ORACLE: Profile = Profile {
    names: &["oracle/oci"],
    grants: &[DefaultGrants {
        read: "~/.oci",
        ..NOTHING
    }],
    ..UNKNOWN
};

pub(super) const POSTGRESQL: Profile = Profile {
    names: &["cyrilgdn/postgresql"],
    grants: &[DefaultGrants {
        variables: "PG*",
        read: "~/.pgpass ~/.postgresql",
        ..NOTHING
    }],
    gateway: &Postgresql,
    location: Some(location::services::postgresql),
    overrides: super::overrides::POSTGRESQL,
    relations: super::relations::postgresql::ROWS,
    types: TypePaths {
        complete_for: Some("postgresql_"),
        ..GUESSED
    },
    tools: "psql psycopg psycopg2",
    ..UNKNOWN
};

pub(super) const VAULT: Profile = Profile {
    names: &["hashicorp/vault"],
    grants: &[DefaultGrants {
        variables: "TERRAFORM_VAULT_*",
        read: "~/.vault-token ~/.vault",
        ..NOTHING
    }],
    gateway: &Vault,
    type_needs: &[
        ("vault_generic_secret", VaultPath),
        (
            "vault_database_secret",
            Read("GET /v1/{mount}/creds/{name}"),
        ),
        (
            "vault_ad_access_credentials vault_nomad_access_token",
            Read("GET /v1/{backend}/creds/{role}"),
        ),
        (
            "vault_ldap_dynamic_credentials",
            Read("GET /v1/{mount}/creds/{role_name}"),
        ),
        (
            "vault_ldap_static_credentials",
            Read("GET /v1/{mount}/static-cred/{role_name}"),
        ),
        // The data source and the ephemeral resource have different names for the mount.
        (
            "vault_aws_static_access_credentials",
            Read("GET /v1/{backend}/static-creds/{name}"),
        ),
        (
            "vault_aws_static_access_credentials",
            Read("GET /v1/{mount}/static-creds/{name}"),
        ),
        (
            "vault_kubernetes_service_account_token",
            Read("PUT /v1/{backend}/creds/{role}"),
        ),
        (
            "vault_transit_decrypt",
            Read("PUT /v1/{backend}/decrypt/{key}"),
        ),
    ],
    // This renders its arguments as a document.
    pure: &[("vault_policy_document", Arguments)],
    location: Some(location::services::vault),
    within_account: &["namespace"],
    classes: SettingClasses {
        destination: "address VAULT_ADDR VAULT_AGENT_ADDR namespace VAULT_NAMESPACE",
        login: "auth_login* client_auth token_name skip_child_token max_lease_ttl_seconds \
                tls_server_name VAULT_TLS_SERVER_NAME VAULT_PROXY_ADDR",
        transport: "max_retries max_retries_ccc ca_cert_file ca_cert_dir skip_tls_verify",
    },
    relations: super::relations::vault::ROWS,
    account: |_| {
        Some(AccountProbe {
            data_sources: &["vault_generic_secret"],
            config: Value::object([("path", Value::string("sys/seal-status"))]),
            answer: &["data", "cluster_id"],
            refusals: &[
                "Code: 403",
                "Code: 404",
                "no secret found",
                "unsupported path",
            ],
            // The provider logs in with its first read, and the error has the URL that failed.
            login_failures: &["/v1/auth/"],
        })
    },
    types: TypePaths {
        complete_for: Some("vault_"),
        ..GUESSED
    },
    tools: "vault hvac",
    // A quota may have a `block_interval`.
    may_lock_out: true,
    ..UNKNOWN
};
