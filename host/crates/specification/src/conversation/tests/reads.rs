//! The instances that Terraform's code reads, although it depends on whole blocks.

use std::collections::HashSet;

use pravo_model::Dependencies;

use super::mounts::{named, root, run_root};
use super::*;

const BLOCKS: &str = r#"
locals { names = toset(["a", "b", "c"]) }
resource "random_pet" "role" { for_each = local.names }
resource "random_pet" "net" { count = 3 }
resource "random_pet" "one" {}
"#;

const APP: &str = r#"
variable "given" { default = "none" }
variable "settings" {
  type    = map(object({ id = string, size = optional(number, 1) }))
  default = {}
  validation {
    condition     = length(var.settings) < 9
    error_message = "too many"
  }
}
variable "unordered" {
  type    = set(string)
  default = []
}
resource "random_pet" "own" { prefix = var.given }
resource "random_pet" "set" { prefix = try(var.settings["b"].id, "none") }
resource "random_pet" "first" { prefix = try(tolist(var.unordered)[0], "none") }
output "id" { value = random_pet.own.id }
output "given" { value = var.given }
"#;

const ROLES: &str = "role.a role.b role.c";
const NETS: &str = "net[0] net[1] net[2]";

fn project(code: &str) -> Transcript {
    let main = format!("{BLOCKS}{code}\n");
    let root = root(&[("main.tf", &main), ("app/main.tf", APP)]);
    root.and_then(|root| run_root(&root, &named))
        .unwrap_or_else(|error| panic!("{code}\n{error}"))
}

fn user(body: &str) -> String {
    format!("resource \"random_pet\" \"user\" {{\n{body}\n}}\n")
}

fn app(body: &str) -> String {
    format!("module \"app\" {{\nsource = \"./app\"\n{body}\n}}\n")
}

fn short(set: &Dependencies) -> String {
    let addresses = set.sorted();
    let names = addresses.iter().map(|address| address.as_str());
    Vec::from_iter(names).join(" ").replace("random_pet.", "")
}

fn reads(told: &Transcript, address: &str) -> String {
    short(&told.uses[address].references)
}

/// Checks what the instance `b` of a block reads through each expression. `R.` is `random_pet.`.
#[track_caller]
fn check(around: &str, cases: &[(&str, &str)]) {
    for (expression, expected) in cases {
        let code = user(&format!("for_each = local.names\nprefix = {expression}")) + around;
        let told = project(&code.replace("R.", "random_pet."));
        assert_eq!(reads(&told, "random_pet.user.b"), *expected, "{expression}");
    }
}

#[test]
fn a_key_selects_one_instance() {
    check(
        "",
        &[
            ("R.role[each.key].id", "role.b"),
            ("R.role[\"a\"].id", "role.a"),
            ("R.role.c.id", "role.c"),
            ("R.net[1].id", "net[1]"),
            ("R.net[\"1\"].id", "net[1]"),
            ("R.net[1 + 1].id", "net[2]"),
            (
                "\"${R.one.id}-${upper(R.role[each.key].id)}\"",
                "one role.b",
            ),
            ("R.role[R.one.id == \"\" ? \"a\" : \"c\"].id", "one role.c"),
            ("each.key == \"b\" ? R.net[0].id : R.net[1].id", "net[0]"),
            ("try(R.role[each.key].id, R.one.id)", "one role.b"),
            ("try(R.role[\"${each.key}x\"].id, \"none\")", ""),
            ("lookup(R.role, each.key, null).id", "role.b"),
            ("element(R.net[*].id, 4)", "net[1]"),
            ("values(R.role)[2].id", "role.c"),
            ("concat([\"x\"], R.net[*].id)[1]", "net[0]"),
            ("merge(R.role, { b = R.one })[each.key].id", "one"),
            (
                "zipmap([\"a\", \"b\", \"c\"], R.net[*].id)[each.key]",
                "net[1]",
            ),
            (
                "join(\"\", [for i in [0, 2] : R.net[i].id])",
                "net[0] net[2]",
            ),
            ("length(R.net) + length(keys(R.role))", ""),
        ],
    );
}

#[test]
fn what_cannot_be_told_apart_is_read_as_a_whole() {
    check(
        "",
        &[
            ("join(\"\", R.net[*].id)", NETS),
            ("sort(R.net[*].id)[0]", NETS),
            ("tolist(toset(R.net[*].id))[0]", NETS),
            ("tolist(true ? R.net[*].id : toset([\"x\"]))[0]", NETS),
            ("[for id in toset(R.net[*].id) : id][0]", NETS),
            ("[for net in R.net : net.id if net.id != \"\"][0]", NETS),
            (
                "{ for net in R.net : substr(net.id, 0, 1) => net.id... }.r[0]",
                NETS,
            ),
            ("try([R.net[0].id, R.net[1].id, R.net[2].id], [])[0]", NETS),
            ("R.role[substr(timestamp(), 0, 1)].id", ROLES),
            ("R.role[try(file(\"absent\"), \"a\")].id", ROLES),
            (
                "R.role[keys({ (R.one.id == \"\" ? \"a\" : \"b\") = 1 })[0]].id",
                "one role.b",
            ),
        ],
    );
}

#[test]
fn local_values_keep_their_parts_apart() {
    check(
        r#"locals {
          roles = R.role
          ids   = { for name, role in R.role : name => role.id }
          mixed = { first = R.one.id, rest = { a = R.one, b = R.net[2], c = R.one } }
          pairs = flatten([for name, role in R.role : [for i in [0, 1] : { key = "${name}${i}", id = role.id }]])
          keyed = { for pair in local.pairs : pair.key => pair }
          joined = merge([for name, role in R.role : { (name) = role.id }]...)
        }"#,
        &[
            ("local.roles[each.key].id", "role.b"),
            ("local.ids[each.key]", "role.b"),
            ("local.mixed.first", "one"),
            ("local.mixed.rest[each.key].id", "net[2]"),
            ("local.keyed[\"c1\"].id", "role.c"),
            ("local.joined[each.key]", "role.b"),
            ("jsonencode(local.ids)", ROLES),
        ],
    );
}

#[test]
fn an_instance_reads_its_own_part_of_the_repetition() {
    let cases = [
        (
            "count = length(R.net)\nprefix = R.net[count.index].id",
            "[1]",
            "net[1]",
        ),
        ("count = length(R.one.id) > 0 ? 2 : 0", "[1]", "one"),
        ("for_each = R.role\nprefix = each.value.id", ".b", "role.b"),
        (
            "for_each = R.role\nprefix = R.role[each.key].id",
            ".b",
            "role.b",
        ),
        (
            "for_each = { x = { role = \"c\" } }\nprefix = R.role[each.value.role].id",
            ".x",
            "role.c",
        ),
        (
            "for_each = { for role in R.role : substr(role.id, -1, 1) => 1 }",
            ".b",
            "role.b",
        ),
        (
            "for_each = toset([for role in R.role : substr(role.id, -1, 1)])",
            ".b",
            "role.b",
        ),
    ];
    for (body, key, expected) in cases {
        let told = project(&user(&body.replace("R.", "random_pet.")));
        assert_eq!(
            reads(&told, &format!("random_pet.user{key}")),
            expected,
            "{body}"
        );
    }
}

#[test]
fn the_dependencies_stay_whole_blocks() {
    let told = project(&user("prefix = random_pet.role[\"a\"].id"));
    assert_eq!(short(&told.bodies["random_pet.user"].references), ROLES);
}

#[test]
fn conditions_are_read_and_lists_are_not() {
    let told = project(&user(
        r#"for_each = local.names
        depends_on = [random_pet.net[2], random_pet.one]
        lifecycle {
          replace_triggered_by = [random_pet.role[each.key]]
          precondition {
            condition     = random_pet.net[0].id != ""
            error_message = "no"
          }
        }"#,
    ));
    assert_eq!(reads(&told, "random_pet.user.b"), "net[0]");
    assert_eq!(
        short(&told.uses["random_pet.user.b"].depends_on),
        "net[2] one role.b"
    );
}

#[test]
fn instances_are_followed_into_modules_and_out_of_them() {
    let call = app(r#"for_each = random_pet.role
        given = each.value.id
        depends_on = [random_pet.one]"#);
    let told = project(&call);
    assert_eq!(reads(&told, "app.b.random_pet.own"), "role.b");
    assert_eq!(short(&told.uses["app.b.random_pet.own"].depends_on), "one");
    check(
        &app("for_each = local.names\ngiven = R.role[each.key].id"),
        &[
            ("module.app[each.key].id", "app.b.own"),
            ("module.app[\"a\"].id", "app.a.own"),
            ("module.app[each.key].given", "role.b"),
            (
                "{ for name, app in module.app : name => app.id }[each.key]",
                "app.b.own",
            ),
        ],
    );
}

#[test]
fn a_variable_keeps_its_parts_unless_its_type_moves_them() {
    let told = project(&app(
        "settings = random_pet.role\nunordered = random_pet.net[*].id",
    ));
    assert_eq!(reads(&told, "app.random_pet.set"), "role.b");
    assert_eq!(reads(&told, "app.random_pet.first"), NETS);
    assert_eq!(reads(&told, "app.random_pet.own"), "");
}

#[test]
fn a_dynamic_block_reads_what_it_generates() {
    let told = project(
        r#"terraform {
          required_providers { cloud = { source = "example/cloud" } }
        }
        resource "cloud_server" "user" {
          name = "web"
          dynamic "rule" {
            for_each = [0, 2]
            iterator = net
            content {
              port    = net.key
              comment = random_pet.net[net.value].id
            }
          }
          dynamic "rule" {
            for_each = []
            content { port = length(random_pet.one.id) }
          }
        }"#,
    );
    assert_eq!(reads(&told, "cloud_server.user"), "net[0] net[2]");
}

#[test]
fn json_is_followed_too() {
    let json = r#"{"resource": {"random_pet": {"user": {
        "for_each": "${local.names}", "keepers": {"role": "${random_pet.role[each.key].id}"}}}}}"#;
    let root = root(&[("main.tf", BLOCKS), ("more.tf.json", json)]).unwrap();
    let told = run_root(&root, &named).unwrap();
    assert_eq!(reads(&told, "random_pet.user.b"), "role.b");
}

#[test]
fn a_repetition_says_what_has_decided_its_keys() {
    let none = "count = random_pet.net[1].id == \"\" ? 1 : 0";
    let moved = "moved {\nfrom = random_pet.old\nto = random_pet.user\n}\n";
    let filtered =
        "for_each = { for name, role in random_pet.role : name => 1 if role.id == \"\" }";
    let cases = [
        (user(none), vec![("random_pet.user", false, "net[1]")]),
        (
            user(none) + moved,
            vec![("random_pet.user", true, "net[1]")],
        ),
        (app(none), vec![("app", false, "net[1]")]),
        (user(filtered), vec![("random_pet.user", false, ROLES)]),
        (user("for_each = random_pet.role"), vec![]),
    ];
    for (code, expected) in cases {
        let told = project(&code);
        let found = told.expansions.iter().map(|one| {
            (
                one.block.as_str(),
                one.may_have_moved,
                short(&one.references),
            )
        });
        let expected = expected
            .into_iter()
            .map(|(block, moved, read)| (block, moved, read.to_owned()));
        assert_eq!(Vec::from_iter(found), Vec::from_iter(expected), "{code}");
    }
}

#[test]
fn thousands_of_instances_read_one_each_or_share_all() {
    const COUNT: usize = 2_000;
    let told = project(&format!(
        r#"resource "random_pet" "many" {{ count = {COUNT} }}
        resource "random_pet" "each" {{
          count  = {COUNT}
          prefix = element(random_pet.many[*].id, count.index)
        }}
        resource "random_pet" "all" {{
          count  = {COUNT}
          prefix = "${{count.index}}${{md5(join("", random_pet.many[*].id))}}"
        }}
        {}"#,
        app(&format!(
            "count = {COUNT}\ngiven = element(random_pet.many[*].id, count.index)"
        ))
    ));
    let mut junctions = HashSet::new();
    let mut edges = 0;
    for index in 0..COUNT {
        let own = format!("many[{index}]");
        assert_eq!(reads(&told, &format!("random_pet.each[{index}]")), own);
        assert_eq!(reads(&told, &format!("app[{index}].random_pet.own")), own);
        let all = &told.uses[&format!("random_pet.all[{index}]")].references;
        assert_eq!(all.len(), COUNT);
        edges += all.unseen(&mut junctions).len();
    }
    assert_eq!(edges, COUNT);
}
