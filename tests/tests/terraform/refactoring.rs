//! `moved`, `removed` and `import` blocks, `prevent_destroy` and provisioners.

use super::simple::{Project, call, data};

/// `@a` is short for `terraform_data.a`.
fn moved(from: &str, to: &str) -> String {
    format!("moved {{\nfrom = {from}\nto = {to}\n}}\n").replace('@', "terraform_data.")
}

fn forgotten(from: &str) -> String {
    format!("removed {{\nfrom = {from}\nlifecycle {{ destroy = false }}\n}}\n")
        .replace('@', "terraform_data.")
}

const PROTECTED: &str = "lifecycle { prevent_destroy = true }";

#[test]
fn moves_form_chains_across_modules_and_keys() {
    let project = Project::applied(&[
        ("main.tf", &(data("a", "count = 2") + &call("old", ""))),
        ("m/main.tf", &data("x", "")),
    ]);
    let history = moved("@a", "@b")
        + &moved("@b[1]", "@c[\"one\"]")
        + &moved("module.old", "module.new")
        + &moved("module.new", "module.last[0]");
    project.write(
        "main.tf",
        data("b", "count = 1")
            + &data("c", "for_each = {one = 1}")
            + &call("last", "count = 1")
            + &history,
    );
    project.write("m/main.tf", data("y", "") + &moved("@x", "@y"));
    assert_eq!(
        project.changes(""),
        [
            "move last[0].y from old.x",
            "move b[0] from a[0]",
            "move c.one from a[1]"
        ]
    );
    project.apply();
    assert_eq!(project.changes(""), [""; 0]);
}

#[test]
fn adding_or_removing_count_keeps_the_first_object() {
    let project = Project::applied(&[("main.tf", &(data("a", "") + &data("b", "count = 2")))]);
    project.write("main.tf", data("a", "count = 2") + &data("b", ""));
    assert_eq!(
        project.changes(""),
        [
            "move a[0] from a",
            "create a[1]",
            "move b from b[0]",
            "delete b[1]"
        ]
    );
    project.write(
        "main.tf",
        data("a", "count = 2") + &data("b", "") + &moved("@a", "@a[1]") + &moved("@b[1]", "@b"),
    );
    assert_eq!(
        project.changes(""),
        [
            "create a[0]",
            "move a[1] from a",
            "move b from b[1]",
            "delete b[0]"
        ]
    );
}

#[test]
fn count_on_a_module_keeps_its_first_instance_only_for_opentofu() {
    let project = Project::applied(&[
        ("main.tf", &(call("a", "") + &call("b", "count = 2"))),
        ("m/main.tf", &data("x", "")),
    ]);
    let toggled = call("a", "count = 2") + &call("b", "");
    let moves = || {
        let changes = project.changes("").into_iter();
        Vec::from_iter(changes.filter(|change| change.starts_with("move")))
    };
    project.write("main.tf", &toggled);
    assert_eq!(moves(), [""; 0]);
    project.write(".opentofu-version", "1.11.5");
    assert_eq!(moves(), ["move a[0].x from a.x", "move b.x from b[0].x"]);

    project.write(
        "moves.tf",
        moved("module.a", "module.a[1]") + &moved("module.b[1]", "module.b"),
    );
    assert_eq!(moves(), ["move a[1].x from a.x", "move b.x from b[1].x"]);

    project.write("moves.tf", "");
    project.write("m/main.tf", data("x", "count = 1"));
    assert_eq!(
        moves(),
        ["move a[0].x[0] from a.x", "move b.x[0] from b[0].x"]
    );
    project.apply();
    assert_eq!(project.changes(""), [""; 0]);
}

#[test]
fn moves_that_contradict_the_configuration_are_refused() {
    let project = Project::applied(&[("main.tf", &data("a", "count = 2"))]);
    for (blocks, error) in [
        (
            data("a", "count = 2") + &moved("@a", "@b"),
            "moves away is still declared",
        ),
        (
            data("a", "count = 2") + &data("b", "") + &moved("@a[1]", "@b"),
            "still in the specification",
        ),
        (
            data("b", "") + &moved("@a[0]", "@b") + &moved("@a[0]", "@c"),
            "the same object to different addresses",
        ),
        (
            data("b", "") + &moved("@a[0]", "@b") + &moved("@a[1]", "@b"),
            "different objects to the same address",
        ),
        (
            data("a", "count = 2") + &forgotten("@a"),
            "`removed` block names is still declared",
        ),
    ] {
        project.write("main.tf", blocks);
        project.pravo("plan").exits(1).says(&[error]);
    }
}

#[test]
fn a_removed_block_keeps_objects_even_at_earlier_addresses() {
    let before =
        data("a", "count = 2") + &data("b", "") + &data("c", "") + &call("m", "for_each = {k = 1}");
    let project = Project::applied(&[("main.tf", &before), ("m/main.tf", &data("x", ""))]);
    project.write(
        "main.tf",
        moved("@a[1]", "@kept")
            + &moved("@b", "module.m[\"k\"].@b")
            + &forgotten("@kept")
            + &forgotten("module.m"),
    );
    assert_eq!(
        project.changes(""),
        [
            "forget m.k.x",
            "delete a[0]",
            "forget a[1]",
            "forget b",
            "delete c"
        ]
    );
}

#[test]
fn prevent_destroy_holds_for_instances_that_are_gone() {
    let project = Project::applied(&[
        (
            "main.tf",
            &(data("a", "count = 2") + &call("m", "count = 2")),
        ),
        ("m/main.tf", &data("x", PROTECTED)),
    ]);
    project.write("main.tf", data("a", "count = 2") + &call("m", "count = 1"));
    project
        .pravo("plan")
        .exits(1)
        .says(&["m[1].terraform_data.x", "prevent_destroy"]);
    project.write(
        "main.tf",
        data("b", &format!("count = 0\n{PROTECTED}"))
            + &moved("@a", "@b")
            + &call("m", "count = 2"),
    );
    project
        .pravo("plan")
        .exits(1)
        .says(&["terraform_data.a[0]", "prevent_destroy"]);
    project
        .pravo("destroy --auto-approve")
        .exits(1)
        .says(&["prevent_destroy"]);
    project.write("main.tf", data("a", "count = 2"));
    assert_eq!(project.changes(""), ["delete m[0].x", "delete m[1].x"]);
}

#[test]
fn a_rule_does_not_reach_a_block_of_the_same_name_in_a_nested_module() {
    let outer = data("this", PROTECTED) + &call("inner", "");
    let project = Project::applied(&[
        ("main.tf", &call("outer", "")),
        ("m/main.tf", &outer),
        ("m/m/main.tf", &data("this", "")),
    ]);
    project.write("m/m/main.tf", data("this", "triggers_replace = 1"));
    assert_eq!(project.changes(""), ["replace outer.inner.this"]);
}

#[test]
fn an_object_that_needs_a_remote_provisioner_is_refused_by_name() {
    let provisioner = |when: &str| {
        format!("provisioner \"remote-exec\" {{\nwhen = {when}\ninline = [\"touch ran\"]\n}}")
    };
    let project = Project::applied(&[("main.tf", &data("a", "count = 1"))]);
    project.write(
        "main.tf",
        data(
            "a",
            &format!(
                "count = 1\ninput = 1\n{}\n{}",
                provisioner("create"),
                provisioner("destroy")
            ),
        ),
    );
    project.apply();
    project
        .pravo("destroy --auto-approve")
        .exits(1)
        .says(&["terraform_data.a[0]: cannot be destroyed", "`remote-exec`"]);
    project.write(
        "main.tf",
        data("a", &format!("count = 2\n{}", provisioner("create"))),
    );
    project
        .pravo("plan")
        .exits(1)
        .says(&["terraform_data.a[1]: cannot be created"]);
    project.write(
        "main.tf",
        format!(
            "removed {{\nfrom = terraform_data.a\n{}\n}}",
            provisioner("destroy")
        ),
    );
    project
        .pravo("plan")
        .exits(1)
        .says(&["terraform_data.a[0]: cannot be destroyed"]);
    assert_eq!(project.read("ran"), None);
}

#[test]
fn import_blocks_reach_into_modules() {
    let import = "import {\nfor_each = {a = \"1\", b = \"2\"}\nto = \
                  module.m[each.key].terraform_data.x\nid = each.value\n}\n";
    let output = "output \"ids\" { value = [for m in module.m : m.id] }\n";
    let module = data("x", "") + "output \"id\" { value = terraform_data.x.id }";
    let project = Project::applied(&[
        (
            "main.tf",
            &(call("m", "for_each = toset([\"a\", \"b\"])") + import + output),
        ),
        ("m/main.tf", &module),
    ]);
    assert_eq!(project.output("ids"), serde_json::json!(["1", "2"]));
    assert_eq!(project.changes(""), [""; 0]);
    project.write("main.tf", call("m", "for_each = toset([\"a\"])") + import);
    project
        .pravo("plan")
        .exits(1)
        .says(&["module.m[\"b\"].terraform_data.x"]);
}

#[test]
fn a_module_that_is_named_like_a_type_is_told_from_its_resources() {
    let own = data("one", "") + &data("many", "for_each = {k = 1}");
    let project = Project::applied(&[
        ("main.tf", &(own + &call("terraform_data", ""))),
        ("m/main.tf", &data("inner", "")),
    ]);
    project.write("main.tf", forgotten("module.terraform_data"));
    assert_eq!(
        project.changes(""),
        ["delete many.k", "delete one", "forget inner"]
    );
}
