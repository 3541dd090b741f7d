//! A saved plan applies to its own state, once, and under its own tags.

use pravo_tests::support::guest;
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::{Ran, Sandbox};
use pravo_tests::support::services::{Postgres, Vault};
use serde_json::json;

const HEAD: &str = r#"package demo
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
#Pet: $random.#Resource.random_pet
"#;

const APPLY: &str = "apply --auto-approve";
const APPLIED: &str = "the plan is stale: it was already applied";

fn root(declarations: &str) -> Sandbox {
    Sandbox::initialised(&format!("{HEAD}{declarations}\n"))
}

fn declare(root: &Sandbox, declarations: &str) {
    root.write("main.cue", format!("{HEAD}{declarations}\n"));
}

fn with(root: &Sandbox, variables: &[(&str, &str)], line: &str) -> Ran {
    root.command(line)
        .envs(variables.iter().copied())
        .output()
        .unwrap()
        .into()
}

fn copy(from: &Sandbox, name: &str, to: &Sandbox, new_name: &str) {
    to.write(new_name, std::fs::read(from.path().join(name)).unwrap());
}

/// Checks that an apply is refused and leaves no transaction.
#[track_caller]
fn refuses(root: &Sandbox, variables: &[(&str, &str)], line: &str, texts: &[&str]) {
    let before = root.pravo("state log --json").stdout;
    with(root, variables, line).exits(1).says(texts);
    assert_eq!(root.pravo("state log --json").stdout, before);
}

#[test]
fn another_state_in_the_same_place_is_refused() {
    let (dev, prod) = (root("a: #Pet"), root("a: #Pet"));
    for stage in [&dev, &prod] {
        stage.pravo(APPLY).exits(0);
        declare(stage, "a: #Pet, b: #Pet");
    }
    dev.pravo("plan --out saved").exits(0);
    copy(&dev, "saved", &prod, "saved");
    refuses(
        &prod,
        &[],
        "apply saved",
        &["the plan was made from a different state than the one that is at pravo.state now"],
    );

    std::fs::remove_file(prod.path().join("pravo.state")).unwrap();
    prod.pravo("apply saved")
        .exits(1)
        .says(&["but there is no state at pravo.state"]);
    assert!(!prod.path().join("pravo.state").exists());

    // Another checkout that is given the state may apply it.
    copy(&dev, "pravo.state", &prod, "pravo.state");
    refuses(&prod, &[], "apply saved", &["it has been replaced"]);
    std::fs::remove_file(prod.path().join(".pravo/known-states.json")).unwrap();
    prod.pravo("apply saved").exits(0);
}

#[test]
fn a_first_plan_needs_the_state_to_be_still_empty() {
    let root = root("a: #Pet, b: #Pet");
    root.pravo("plan --target a --out saved").exits(0);
    root.pravo("apply --auto-approve --target b").exits(0);
    refuses(
        &root,
        &[],
        "apply saved",
        &["there was no state when it was made"],
    );
}

#[test]
fn a_plan_is_applied_once_and_survives_unrelated_applies() {
    let root = root("a: #Pet");
    root.pravo(APPLY).exits(0);
    root.pravo("plan --out nothing").exits(0);
    root.pravo("apply nothing").exits(0);
    refuses(&root, &[], "apply nothing", &[APPLIED]);

    declare(&root, "a: #Pet, b: #Pet, c: #Pet");
    root.pravo("plan --target b --out b.plan").exits(0);
    root.pravo("plan --target c --out c.plan").exits(0);
    root.pravo("apply c.plan").exits(0);
    root.pravo("apply b.plan").exits(0);
    root.pravo("destroy --auto-approve --target b").exits(0);
    refuses(&root, &[], "apply b.plan", &[APPLIED]);
}

#[test]
fn a_state_that_went_back_in_time_makes_a_plan_stale() {
    let root = root("a: #Pet");
    root.pravo(APPLY).exits(0);
    copy(&root, "pravo.state", &root, "earlier");
    declare(&root, "a: #Pet, b: #Pet, c: #Pet");
    root.pravo("apply --auto-approve --target b").exits(0);
    root.pravo("plan --target c --out saved").exits(0);
    copy(&root, "earlier", &root, "pravo.state");
    refuses(&root, &[], "apply saved", &["has seen transaction 2"]);

    // The plan itself is evidence enough for a fresh checkout.
    std::fs::remove_file(root.path().join(".pravo/known-states.json")).unwrap();
    refuses(
        &root,
        &[],
        "apply saved",
        &["replaced by an earlier version"],
    );
}

fn tracing(declarations: &str) -> Sandbox {
    let head = "package demo\nimport \"pravo.dev/providers/test/trace\"\n$trace: trace.#Provider \
                & {$source: \"file:./trace.wasm\"}";
    let root = Sandbox::with(&format!(
        "{head}\n#Object: $trace.#Resource.trace_object\n{declarations}\n"
    ));
    root.write(
        "trace.wasm",
        std::fs::read(guest::component("trace")).unwrap(),
    );
    root.pravo("init --approve").exits(0);
    root
}

#[test]
fn a_failed_apply_uses_the_plan_up() {
    let root = tracing(
        r#"good: #Object & {name: "good"}, bad: #Object & {name: "bad", behavior: "error"}"#,
    );
    root.pravo("apply --auto-approve --target good").exits(0);
    root.pravo("plan --out saved").exits(0);
    root.pravo("apply saved")
        .exits(1)
        .says(&["Failed on request"]);
    refuses(&root, &[], "apply saved", &[APPLIED]);
}

#[test]
fn other_tags_are_refused_from_every_source() {
    let root = root(
        r#"stage: *"none" | string @tag(stage,short=dev|prod), note: *"" | string @tag(note), a: #Pet & {prefix: stage}"#,
    );
    root.write("prod.tags", "stage=prod\n");
    root.pravo("plan -t stage=dev --out saved").exits(0);
    let stale = [
        "the plan is stale: the variable stage has another value",
        "It affects a.",
    ];
    refuses(&root, &[], "apply saved -t stage=prod", &stale);
    refuses(&root, &[], "apply saved --tag-file prod.tags", &stale);
    refuses(&root, &[("PRAVO_TAG_STAGE", "prod")], "apply saved", &stale);
    refuses(
        &root,
        &[("PRAVO_TAG_NOTE", "x")],
        "apply saved",
        &[
            "the variable note has another value",
            "It supplies no credentials.",
        ],
    );

    root.pravo("plan -t dev --out short").exits(0);
    refuses(
        &root,
        &[("PRAVO_TAG_STAGE", "prod")],
        "apply short",
        &["the variable dev has another value"],
    );
    with(
        &root,
        &[("PRAVO_TAG_STAGE", "prod"), ("PRAVO_TAG_UNUSED", "x")],
        "apply saved -t stage=dev",
    )
    .exits(0);
}

#[test]
fn a_plan_names_its_state_and_only_the_tags_that_are_no_secrets() {
    let root = tracing(
        r#"stage: string @tag(stage)
        marked: string @tag(marked) @sensitive()
        #Login: pin: string @sensitive()
        login: #Login & {pin: _ @tag(pin)}
        used: string @tag(used)
        named: string @tag(dbPassword)
        $settings: state: redb: path: "\(stage).state"
        a: #Object & {name: stage, secret: used}"#,
    );
    let tags =
        "-t stage=prod -t marked=hunter1 -t pin=hunter2 -t used=hunter3 -t dbPassword=hunter4";
    root.pravo(&format!("{APPLY} {tags}")).exits(0);
    let heading = "State: prod.state\nVariables: stage=prod\n";
    assert!(
        root.pravo(&format!("plan {tags}"))
            .exits(0)
            .says(&[heading])
            .stdout
            .starts_with("No changes.")
    );
    let text = root
        .pravo(&format!("plan --out saved --destroy {tags}"))
        .exits(0)
        .stdout;
    assert!(text.starts_with(heading), "{text}");
    let markdown = root.pravo("show saved --markdown").exits(0).stdout;
    assert!(
        markdown.contains("\nState: `prod.state`. Variables: `stage=prod`\n")
            && !markdown.contains("hunter"),
        "{markdown}"
    );
    let document: serde_json::Value =
        serde_json::from_str(&root.pravo("show saved --json").exits(0).stdout).unwrap();
    assert_eq!(
        (&document["state"], &document["tags"]),
        (&json!("prod.state"), &json!(["stage=prod"]))
    );
}

#[test]
fn a_database_is_told_from_its_copy_and_may_be_reached_by_another_role() {
    let Some(server) = Postgres::start() else {
        return;
    };
    for statement in [
        "create database dev",
        "create database prod",
        "create role reader login password 'test' in role pg_read_all_data",
    ] {
        server.sql(statement);
    }
    let settings = "url: string @tag(url) @sensitive()\n$settings: state: postgres: {\"url\": \
                    url, name: \"shop\"}\na: #Pet";
    let root = Sandbox::with(&format!("{HEAD}{settings}\n"));
    let url = |user: &str, database: &str| {
        format!(
            "postgres://{user}:test@127.0.0.1:{}/{database}",
            server.port
        )
    };
    let (reader, writer, anywhere) = (url("reader", "dev"), url("pravo", "dev"), url("pravo", ""));
    let in_database = |database, line| {
        with(
            &root,
            &[
                ("PRAVO_TAG_URL", anywhere.trim_end_matches('/')),
                ("PGDATABASE", database),
            ],
            line,
        )
    };
    in_database("dev", "init").exits(0);
    in_database("dev", "state create").exits(0);

    in_database("dev", "plan --out saved").exits(0);
    in_database("prod", "apply saved")
        .exits(1)
        .says(&["the plan was made from the state postgres:shop"]);
    in_database("dev", "apply saved").exits(0);

    declare(&root, &format!("{settings}, b: #Pet"));
    server.sql("create database copy template dev");
    in_database("dev", "plan --out saved").exits(0);
    in_database("copy", "apply saved")
        .exits(1)
        .says(&["it is a copy"]);

    with(&root, &[("PRAVO_TAG_URL", &reader)], "plan --out saved").exits(0);
    with(
        &root,
        &[("PRAVO_TAG_URL", &url("pravo", "copy"))],
        "apply saved",
    )
    .exits(1)
    .says(&["It affects the location of $settings.state."]);
    with(&root, &[("PRAVO_TAG_URL", &writer)], "apply saved").exits(0);

    // The attribute is unknown under both values.
    declare(
        &root,
        &format!("{settings}, b: #Pet, c: #Pet, d: #Pet & {{prefix: \"\\(c.id)\\(url)\"}}"),
    );
    with(&root, &[("PRAVO_TAG_URL", &reader)], "plan --out saved").exits(0);
    with(&root, &[("PRAVO_TAG_URL", &writer)], "apply saved")
        .exits(1)
        .says(&["It affects d."]);
}

#[test]
fn a_first_plan_with_a_secret_is_saved_for_a_remote_state_only_once_it_can_be_sealed() {
    let Some(server) = Postgres::start() else {
        return;
    };
    server.sql("create database states");
    let url = format!("postgres://pravo@127.0.0.1:{}/states", server.port);
    let tagged = "the variable password";
    let cases = [
        (
            "marked",
            "string @tag(password) @sensitive()",
            "-t password=hunter",
            tagged,
        ),
        (
            "unmarked",
            "string @tag(password)",
            "-t password=hunter",
            tagged,
        ),
        ("written", "\"hunter\"", "", "a sensitive value of login"),
    ];

    for (name, password, option, secret) in cases {
        let root = Sandbox::with(&format!(
            r#"package demo
            import "pravo.dev/providers/hashicorp/local"
            $settings: state: postgres: {{url: "{url}", name: "{name}"}}
            $local: local.#Provider
            _password: {password}
            login: $local.#Resource.local_sensitive_file & {{filename: "a", content: _password}}"#
        ));
        let pravo = |line: &str| with(&root, &[("PGPASSWORD", "test")], line);
        pravo(&format!("init --approve {option}")).exits(0);

        let plan = format!("plan --out saved {option}");
        pravo(&plan).exits(1).says(&[secret, "pravo state create"]);
        assert!(!root.path().join("saved").exists());

        pravo(&format!("state create {option}")).exits(0);
        pravo(&plan).exits(0);
        let saved = std::fs::read(root.path().join("saved")).unwrap();
        assert!(!String::from_utf8_lossy(&saved).contains("hunter"));
        pravo("apply saved").exits(0);
    }
}

#[test]
fn a_provider_may_log_in_with_another_token_but_not_to_another_server() {
    let declarations = r#"_token: string @tag(token) @sensitive()
        $vault: vault.#Provider & {token: _token, skip_child_token: true}
        rule: $vault.#Resource.vault_policy & {name: "rule", policy: "path \"x\" {capabilities = [\"read\"]}"}"#;
    let (Some(vault), Some(mut root)) = (
        Vault::start(),
        Root::initialised(&["hashicorp/vault"], declarations),
    ) else {
        return;
    };
    vault.write(
        "auth/token/create",
        &json!({"id": "only-plans", "policies": ["default"]}),
    );
    root.set("VAULT_ADDR", &vault.url())
        .pravo("init --approve")
        .exits(0);
    root.pravo("plan -t token=only-plans --out saved").exits(0);

    root.pravo("plan ./... -t token=only-plans --out all.plan")
        .exits(0);

    for apply in ["apply saved", "apply all.plan"] {
        root.set("VAULT_ADDR", &format!("{}/other", vault.url()))
            .pravo(apply)
            .exits(1)
            .says(&["$vault points to a different location than it did when the plan was created"]);
    }
    root.set("VAULT_ADDR", &vault.url())
        .set("PRAVO_TAG_TOKEN", "root")
        .pravo("apply saved")
        .exits(0);
    assert_eq!(vault.read("sys/policies/acl/rule")["name"], "rule");
    root.assert_settled();
}

#[test]
fn a_variable_may_differ_if_it_supplies_nothing_but_a_token() {
    let (Some(vault), Some(mut root)) = (Vault::start(), Root::new()) else {
        return;
    };
    vault.write(
        "auth/token/create",
        &json!({"id": "only-plans", "policies": ["default"]}),
    );
    let main = r##"
variable "token" { sensitive = true }
provider "vault" {
  token            = var.token
  skip_child_token = true
}
resource "vault_policy" "rule" {
  name   = "rule"
  policy = "# empty"
}
output "name" { value = vault_policy.rule.id }
"##;
    root.set("VAULT_ADDR", &vault.url())
        .set("TF_VAR_token", "only-plans");
    let apply_with = |more: &str| {
        root.write("main.tf", format!("{main}{more}"));
        root.pravo("init --approve").exits(0);
        root.pravo("plan --out saved").exits(0);
        root.pravo("apply -var token=root saved")
    };
    let stored =
        r#"resource "terraform_data" "a" { input = "${vault_policy.rule.id}${var.token}" }"#;
    let output = r#"output "token" { value = nonsensitive(var.token) }"#;
    let command = r#"resource "terraform_data" "a" {
  provisioner "local-exec" { command = "echo ${self.id} ${var.token}" }
}"#;
    for (more, affected) in [
        (stored, "It affects "),
        (output, "It affects the output token."),
        (command, "It affects a provisioner of terraform_data.a."),
    ] {
        apply_with(more)
            .exits(1)
            .says(&["the plan is stale: var.token changed", affected]);
    }
    apply_with("").exits(0);
    assert_eq!(vault.read("sys/policies/acl/rule")["name"], "rule");

    // Nor does an apply with another token count as other code.
    root.write("more.tf", r#"resource "terraform_data" "a" {}"#);
    root.pravo("plan -var token=root --destroy --target vault_policy.rule --out saved")
        .exits(0);
    root.pravo("apply --auto-approve")
        .exits(0)
        .prints(&["1 added"]);
    root.pravo("apply -var token=root saved")
        .exits(0)
        .prints(&["1 destroyed"]);
}

#[test]
fn a_plan_of_format_2_is_applied_once() {
    let root = Sandbox::with(include_str!("../../fixtures/publishing/main.cue"));
    root.write(
        "pravo.lock",
        include_str!("../../fixtures/publishing/pravo.lock"),
    );
    root.write(
        "saved.plan",
        include_bytes!("../../fixtures/publishing/format-2.plan"),
    );
    let markdown = root.pravo("show saved.plan --markdown").exits(0).stdout;
    assert!(
        markdown.contains("Variables: `stage=prod`")
            && markdown.contains("- publish `$publish.stage`"),
        "{markdown}"
    );
    root.pravo("apply saved.plan").exits(0);
    root.pravo("plan -t stage=prod --detailed-exitcode")
        .exits(0);
    refuses(&root, &[], "apply saved.plan", &[APPLIED]);
}
