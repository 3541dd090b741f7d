//! Consul.

use pravo_model::schema::Relation::{Alters, Contains, Identity, Inside, Keeps, Link, Overlaps};

use super::Rows;

pub(crate) const ROWS: Rows = &[
    // The datacenter of a new resource is often unknown. It is part of an object's location, so the
    // identities of keys can leave it out.
    (
        "consul_keys",
        &[
            (
                Identity,
                "consul key:{partition?}/{namespace?}:{key[].path}",
            ),
            (
                Keeps,
                "consul key:{partition?}/{namespace?}:{key[].path}{key[].delete!=true}",
            ),
        ],
    ),
    ("consul_keys", &[(Overlaps, "consul path:{key[].path}")]),
    (
        "consul_key_prefix",
        &[(Overlaps, "consul path:{path_prefix?}{subkeys[]}")],
    ),
    (
        "consul_key_prefix",
        &[
            (
                Identity,
                "consul prefix:{partition?}/{namespace?}:{path_prefix}",
            ),
            (
                Identity,
                "consul key:{partition?}/{namespace?}:{path_prefix?}{subkeys[]}",
            ),
            (
                Identity,
                "consul key:{partition?}/{namespace?}:{path_prefix?}{subkey[].path}",
            ),
            (
                Contains,
                "consul key:{partition?}/{namespace?}:{path_prefix?}",
            ),
        ],
    ),
    (
        "consul_namespace",
        &[(Identity, "consul namespace:{partition?}/{name}")],
    ),
    (
        "consul_keys consul_key_prefix consul_service consul_config_entry consul_acl_policy \
         consul_acl_role consul_acl_token consul_acl_auth_method",
        &[(Inside, "consul namespace:{partition?}/{namespace}")],
    ),
    (
        "consul_node",
        &[(Identity, "consul node:{datacenter}/{partition?}/{name}")],
    ),
    (
        "consul_service",
        &[
            (
                Identity,
                "consul service:{datacenter}/{partition?}/{namespace?}/{node}/{id}",
            ),
            (Inside, "consul node:{datacenter}/{partition?}/{node}"),
        ],
    ),
    (
        "consul_config_entry",
        &[(Identity, "TYPE:{partition?}/{namespace?}/{kind}/{name}")],
    ),
    (
        "consul_acl_policy consul_acl_role consul_acl_auth_method",
        &[(Identity, "TYPE:{partition?}/{namespace?}/{name}")],
    ),
    (
        "consul_acl_binding_rule",
        &[(
            Inside,
            "consul_acl_auth_method:{partition?}/{namespace?}/{auth_method}",
        )],
    ),
    ("consul_acl_role", &[(Identity, "consul role:{id}")]),
    ("consul_acl_token", &[(Identity, "consul token:{id}")]),
    (
        "consul_acl_role_policy_attachment",
        &[
            (Link, "TYPE:{role_id}/{policy}"),
            (Inside, "consul role:{role_id}"),
            (Alters, "consul role:{role_id}"),
        ],
    ),
    (
        "consul_acl_token_policy_attachment",
        &[(Link, "TYPE:{token_id}/{policy}")],
    ),
    (
        "consul_acl_token_role_attachment",
        &[(Link, "TYPE:{token_id}/{role}")],
    ),
    (
        "consul_acl_token_*_attachment",
        &[
            (Inside, "consul token:{token_id}"),
            (Alters, "consul token:{token_id}"),
        ],
    ),
];
