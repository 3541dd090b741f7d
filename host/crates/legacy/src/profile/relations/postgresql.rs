//! PostgreSQL.

use pravo_model::schema::Relation::{Alters, Contains, Identity, Inside, Keeps, Link, Overlaps};

use super::Rows;

pub(crate) const ROWS: Rows = &[
    (
        "postgresql_database",
        &[(Identity, "postgresql database:{name}")],
    ),
    (
        "postgresql_schema postgresql_extension postgresql_function postgresql_publication \
         postgresql_grant postgresql_default_privileges",
        &[(Inside, "postgresql database:{database}")],
    ),
    (
        "postgresql_schema",
        &[
            (Identity, "postgresql schema:{database}/{name}"),
            (
                Contains,
                "postgresql function:{database}/{name}/{drop_cascade=true}",
            ),
        ],
    ),
    (
        "postgresql_function",
        &[(Identity, "postgresql function:{database}/{schema}/{id}")],
    ),
    (
        "postgresql_extension postgresql_publication postgresql_subscription",
        &[(Identity, "TYPE:{database}/{name}")],
    ),
    (
        "postgresql_replication_slot postgresql_physical_replication_slot",
        &[(Identity, "postgresql slot:{name}")],
    ),
    (
        "postgresql_role",
        &[
            (Identity, "postgresql role:{name}"),
            (Keeps, "{skip_drop_role=true}"),
        ],
    ),
    (
        "postgresql_grant_role",
        &[
            (Link, "postgresql membership:{role}/{grant_role}"),
            (Inside, "postgresql role:{role}"),
            (Inside, "postgresql role:{grant_role}"),
            (Alters, "postgresql role:{role}"),
        ],
    ),
    // A change revokes privileges on all objects of its kind, unless it lists some.
    (
        "postgresql_grant",
        &[
            // A role that has privileges within another database cannot be dropped.
            (Inside, "postgresql role:{role}{object_type=database}"),
            (
                Inside,
                "postgresql schema:{database}/{schema}{object_type!=database}",
            ),
            (
                Overlaps,
                "postgresql privileges:{database}/{schema?}/{role}/{object_type}",
            ),
            (
                Overlaps,
                "postgresql privileges:{database}/{schema?}/{role}/table{object_type=column}",
            ),
        ],
    ),
    (
        "postgresql_default_privileges",
        &[
            (Inside, "postgresql schema:{database}/{schema}"),
            (
                Link,
                "TYPE:{database}/{schema?}/{role}/{owner}/{object_type}",
            ),
        ],
    ),
    (
        "postgresql_server",
        &[
            (Identity, "postgresql server:{server_name}"),
            (
                Contains,
                "postgresql mapping:{server_name}/{drop_cascade=true}",
            ),
        ],
    ),
    (
        "postgresql_user_mapping",
        &[(Identity, "postgresql mapping:{server_name}/{user_name}")],
    ),
];
