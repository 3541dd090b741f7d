//! The relations that pravo declares for Terraform's providers fit their schemas, and nothing is
//! inferred from names.

use std::process::Command;

use pravo_legacy::{matches_type, relation_rows, relations};
use pravo_model::Type;
use pravo_model::key_template::KeyTemplate;
use pravo_model::schema::{Attribute, AttributeKind, Block};
use pravo_tests::support::parts::{Server, program};
use pravo_tests::support::root::Root;
use pravo_tests::support::services::{Postgres, Vault};

/// The attributes and blocks of a type in Terraform's JSON, without their own structure.
fn names_in(block: &serde_json::Value) -> Block {
    let names = ["attributes", "block_types"]
        .into_iter()
        .filter_map(|part| block[part].as_object())
        .flatten();
    Block {
        attributes: names
            .map(|(name, _)| {
                (
                    name.into(),
                    Attribute::new(AttributeKind::Type(Type::Dynamic)),
                )
            })
            .collect(),
        ..Block::default()
    }
}

#[test]
fn every_row_names_types_and_attributes_that_exist() {
    let providers = [
        "cyrilgdn/postgresql",
        "hashicorp/aws",
        "hashicorp/consul",
        "hashicorp/helm",
        "hashicorp/kubectl",
        "hashicorp/kubernetes",
        "hashicorp/vault",
    ];
    let Some((root, terraform)) = Root::new().zip(program("terraform")) else {
        return;
    };
    let required = providers.map(|source| {
        let name = source.rsplit('/').next().unwrap();
        format!("{name} = {{ source = \"registry.terraform.io/{source}\" }}")
    });
    root.write(
        "main.tf",
        format!(
            "terraform {{\nrequired_providers {{\n{}\n}}\n}}",
            required.join("\n")
        ),
    );
    let run = |arguments: &[&str]| {
        let mut command = Command::new(&terraform);
        command
            .args(arguments)
            .current_dir(root.path())
            .envs(root.environment());
        let output = command.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        output.stdout
    };
    run(&["init"]);
    let schemas: serde_json::Value =
        serde_json::from_slice(&run(&["providers", "schema", "-json"])).unwrap();
    let mut problems = Vec::new();
    for provider in providers {
        let schema = &schemas["provider_schemas"][format!("registry.terraform.io/{provider}")];
        let types = schema["resource_schemas"].as_object().unwrap();
        for (pattern, _) in relation_rows(provider) {
            if !types.keys().any(|name| matches_type(pattern, name)) {
                problems.push(format!("{pattern} matches no type"));
            }
        }
        for (name, schema) in types {
            let block = names_in(&schema["block"]);
            for template in KeyTemplate::parse_all(&relations(provider, name)).unwrap() {
                let missing = template.missing_attribute(&block);
                problems.extend(missing.map(|attribute| format!("{name} has no {attribute}")));
            }
        }
    }
    assert_eq!(problems, [""; 0]);
}

#[test]
fn a_log_stream_is_in_its_log_group_and_not_in_a_security_group_of_that_name() {
    const GROUP: &str = r#"firewall: $p.#Resource.aws_security_group & {name: "shop"}"#;
    let Some(moto) = Server::moto() else { return };
    let declarations = format!(
        r#"$p: aws.#Provider & {{region: "us-east-1", access_key: "test", secret_key: "test"}}
        logs: $p.#Resource.aws_cloudwatch_log_group & {{name: "shop"}}
        audit: $p.#Resource.aws_cloudwatch_log_stream & {{
            name: "audit", log_group_name: logs.name, $lifecycle: prevent_destroy: true
        }}
        {GROUP}"#
    );
    let Some(root) = Root::with_moto(&moto, &["hashicorp/aws"], &declarations) else {
        return;
    };
    root.apply();
    root.edit(GROUP, "");
    let planned = root.pravo("plan").exits(0);
    assert!(!(planned.stdout + &planned.stderr).contains("audit"));
    root.pravo("plan --replace logs")
        .exits(1)
        .says(&["deleting logs would also delete audit"]);
}

#[test]
fn one_key_less_does_not_concern_the_other_instances() {
    let Some((vault, mut root)) = Vault::start().zip(Root::new()) else {
        return;
    };
    root.set("VAULT_ADDR", &vault.url())
        .set("VAULT_TOKEN", "root");
    let code = |teams: &str| {
        format!(
            r#"resource "vault_mount" "team" {{
              for_each = toset([{teams}])
              path     = each.key
              type     = "kv"
            }}
            resource "vault_kv_secret" "login" {{
              for_each  = toset([{teams}])
              path      = "${{vault_mount.team[each.key].path}}/login"
              data_json = jsonencode({{ user = "x" }})
            }}"#
        )
    };
    root.write("main.tf", code(r#""amber", "jade""#));
    root.pravo("init --approve").exits(0);
    root.apply();
    root.write("main.tf", code(r#""amber""#));
    let applied = root.apply();
    let output = applied.stdout + &applied.stderr;
    assert!(
        !output.contains("amber") && !output.contains("Warning"),
        "{output}"
    );
}

#[test]
fn the_schemas_of_two_databases_have_nothing_to_do_with_each_other() {
    let Some(postgres) = Postgres::start() else {
        return;
    };
    let declarations = format!(
        r#"$p: postgresql.#Provider & {{{}}}
        services: [N=string]: {{
            reader: $p.#Resource.postgresql_role & {{name: "\(N)_reader"}}
            db: $p.#Resource.postgresql_database & {{name: N}}
            app: $p.#Resource.postgresql_schema & {{name: "app", database: db.name}}
            grant: $p.#Resource.postgresql_grant & {{
                database: db.name, role: reader.name, schema: app.name
                object_type: "schema", privileges: ["USAGE"]
            }}
        }}
        services: {{shop: {{}}, mail: {{}}}}"#,
        postgres.settings()
    );
    let Some(root) = Root::initialised(&["cyrilgdn/postgresql"], &declarations) else {
        return;
    };
    root.apply();
    root.edit(", mail: {}", "");
    let planned = root.pravo("plan").exits(0);
    assert!(!(planned.stdout + &planned.stderr).contains("Warning"));
    root.pravo("plan --replace services.shop.db")
        .exits(0)
        .prints(&[
            "services.shop.app (postgresql_schema) must be replaced",
            "3 to add",
        ]);
}
