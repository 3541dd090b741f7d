//! Vault. A key is a path in its API, so that the generic types meet the specific ones.

use pravo_model::schema::Relation::{Alters, Contains, Identity, Inside, Keeps, Link, Overlaps};

use super::Rows;

pub(crate) const ROWS: Rows = &[
    (
        "vault_namespace",
        &[
            (Identity, "vault:{namespace?}:sys/namespaces/{path:trim}"),
            (Contains, "vault:{path_fq:trim}:"),
            (Contains, "vault:{path_fq:trim}/"),
        ],
    ),
    // Secrets engines, and what is in them.
    (
        "vault_mount vault_database_secrets_mount vault_aws_secret_backend \
         vault_azure_secret_backend vault_consul_secret_backend vault_gcp_secret_backend \
         vault_kmip_secret_backend vault_kubernetes_secret_backend vault_ldap_secret_backend \
         vault_rabbitmq_secret_backend",
        &[
            (Identity, "vault:{namespace?}:sys/mounts/{path:trim}"),
            (Contains, "vault:{namespace?}:{path:trim}/"),
        ],
    ),
    (
        "vault_ad_secret_backend vault_nomad_secret_backend vault_terraform_cloud_secret_backend",
        &[
            (Identity, "vault:{namespace?}:sys/mounts/{backend:trim}"),
            (Contains, "vault:{namespace?}:{backend:trim}/"),
        ],
    ),
    (
        "vault_pki_secret_backend_* vault_database_secret_backend_* vault_ssh_secret_backend_* \
         vault_transit_secret_* vault_aws_secret_backend_* vault_azure_secret_backend_* \
         vault_consul_secret_backend_role vault_gcp_secret_*set vault_gcp_secret_*_account \
         vault_kubernetes_secret_backend_role vault_rabbitmq_secret_backend_role \
         vault_ad_secret_role vault_ad_secret_library vault_nomad_secret_role \
         vault_terraform_cloud_secret_role",
        &[(Inside, "vault:{namespace?}:sys/mounts/{backend:trim}")],
    ),
    (
        "vault_kv_secret_backend_v2 vault_ldap_secret_backend_* vault_keymgmt_* \
         vault_mongodbatlas_secret_*",
        &[(Inside, "vault:{namespace?}:sys/mounts/{mount:trim}")],
    ),
    (
        "vault_transform_* vault_kmip_secret_scope vault_kmip_secret_role",
        &[(Inside, "vault:{namespace?}:sys/mounts/{path:trim}")],
    ),
    (
        "vault_kv_secret vault_generic_secret",
        &[(Identity, "vault:{namespace?}:{path:trim}")],
    ),
    // An endpoint that is neither read nor deleted only gets requests, such as lookups or logins.
    (
        "vault_generic_endpoint",
        &[
            (
                Identity,
                "vault:{namespace?}:{path:trim}{disable_read!=true}",
            ),
            (
                Identity,
                "vault:{namespace?}:{path:trim}{disable_delete!=true}",
            ),
            (
                Link,
                "vault:{namespace?}:{path:trim}{disable_read=true}{disable_delete=true}",
            ),
            (Keeps, "{disable_delete=true}"),
        ],
    ),
    (
        "vault_kv_secret_v2",
        &[
            (Identity, "vault:{namespace?}:{mount:trim}/{name:trim}"),
            (Identity, "vault:{namespace?}:{mount:trim}/data/{name:trim}"),
        ],
    ),
    (
        "vault_pki_secret_backend_role vault_database_secret_backend_role \
         vault_ssh_secret_backend_role vault_aws_secret_backend_role \
         vault_consul_secret_backend_role vault_kubernetes_secret_backend_role \
         vault_rabbitmq_secret_backend_role",
        &[(Identity, "vault:{namespace?}:{backend:trim}/roles/{name}")],
    ),
    (
        "vault_database_secret_backend_connection",
        &[(Identity, "vault:{namespace?}:{backend:trim}/config/{name}")],
    ),
    (
        "vault_database_secret_backend_static_role",
        &[(
            Identity,
            "vault:{namespace?}:{backend:trim}/static-roles/{name}",
        )],
    ),
    (
        "vault_transit_secret_backend_key",
        &[(Identity, "vault:{namespace?}:{backend:trim}/keys/{name}")],
    ),
    (
        "vault_ssh_secret_backend_ca",
        &[(Identity, "vault:{namespace?}:{backend:trim}/config/ca")],
    ),
    // Auth methods, and what is in them.
    (
        "vault_auth_backend vault_gcp_auth_backend vault_github_auth_backend \
         vault_jwt_auth_backend vault_ldap_auth_backend vault_oci_auth_backend \
         vault_okta_auth_backend vault_saml_auth_backend",
        &[
            (Identity, "vault:{namespace?}:sys/auth/{path:trim}"),
            (Contains, "vault:{namespace?}:auth/{path:trim}/"),
        ],
    ),
    (
        "vault_approle_auth_backend_* vault_aws_auth_backend_* vault_azure_auth_backend_* \
         vault_cert_auth_backend_role vault_gcp_auth_backend_role vault_jwt_auth_backend_role \
         vault_kubernetes_auth_backend_* vault_ldap_auth_backend_* vault_github_team \
         vault_github_user",
        &[(Inside, "vault:{namespace?}:sys/auth/{backend:trim}")],
    ),
    (
        "vault_okta_auth_backend_* vault_saml_auth_backend_role",
        &[(Inside, "vault:{namespace?}:sys/auth/{path:trim}")],
    ),
    (
        "vault_approle_auth_backend_role vault_jwt_auth_backend_role \
         vault_kubernetes_auth_backend_role",
        &[(
            Identity,
            "vault:{namespace?}:auth/{backend:trim}/role/{role_name}",
        )],
    ),
    (
        "vault_approle_auth_backend_role_secret_id",
        &[(
            Inside,
            "vault:{namespace?}:auth/{backend:trim}/role/{role_name}",
        )],
    ),
    (
        "vault_token_auth_backend_role",
        &[(Identity, "vault:{namespace?}:auth/token/roles/{role_name}")],
    ),
    // Policies and identities.
    (
        "vault_policy",
        &[
            (Identity, "vault:{namespace?}:sys/policies/acl/{name}"),
            (Identity, "vault:{namespace?}:sys/policy/{name}"),
        ],
    ),
    (
        "vault_password_policy",
        &[(Identity, "vault:{namespace?}:sys/policies/password/{name}")],
    ),
    (
        "vault_audit",
        &[(Identity, "vault:{namespace?}:sys/audit/{path:trim}")],
    ),
    (
        "vault_identity_entity",
        &[
            (Identity, "vault:{namespace?}:identity/entity/id/{id}"),
            (Identity, "vault:{namespace?}:identity/entity/name/{name}"),
        ],
    ),
    (
        "vault_identity_group",
        &[
            (Identity, "vault:{namespace?}:identity/group/id/{id}"),
            (Identity, "vault:{namespace?}:identity/group/name/{name}"),
        ],
    ),
    (
        "vault_identity_entity_alias",
        &[(
            Inside,
            "vault:{namespace?}:identity/entity/id/{canonical_id}",
        )],
    ),
    (
        "vault_identity_group_alias",
        &[(
            Inside,
            "vault:{namespace?}:identity/group/id/{canonical_id}",
        )],
    ),
    (
        "vault_identity_entity_policies",
        &[
            (Inside, "vault:{namespace?}:identity/entity/id/{entity_id}"),
            (Alters, "vault:{namespace?}:identity/entity/id/{entity_id}"),
            (Overlaps, "TYPE:{entity_id}"),
        ],
    ),
    (
        "vault_identity_group_policies vault_identity_group_member_*",
        &[
            (Inside, "vault:{namespace?}:identity/group/id/{group_id}"),
            (Alters, "vault:{namespace?}:identity/group/id/{group_id}"),
            (Overlaps, "TYPE:{group_id}"),
        ],
    ),
    (
        "vault_identity_oidc_key",
        &[(Identity, "vault:{namespace?}:identity/oidc/key/{name}")],
    ),
    (
        "vault_identity_oidc_key_allowed_client_id",
        &[(Alters, "vault:{namespace?}:identity/oidc/key/{key_name}")],
    ),
];
