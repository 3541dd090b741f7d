//! Conditions, unknown and sensitive values, and the order of evaluation.

use super::simple::{Project, call, data};

fn condition(kind: &str, condition: &str) -> String {
    format!("{kind} {{\ncondition = {condition}\nerror_message = \"The {kind} is false.\"\n}}")
}

#[test]
fn a_failed_postcondition_stops_what_depends_on_it() {
    let lifecycle = format!(
        "input = 1\nlifecycle {{\n{}\n}}",
        condition("postcondition", "self.output == 2")
    );
    let project = Project::new(&[(
        "main.tf",
        &(data("a", &lifecycle) + &data("b", "depends_on = [terraform_data.a]")),
    )]);
    project.pravo("init").exits(0);
    project.pravo("apply --auto-approve").exits(1).says(&[
        "terraform_data.a: a postcondition has failed",
        "The postcondition is false.",
    ]);
    assert_eq!(
        project.pravo("state list").exits(0).stdout,
        "terraform_data.a\n"
    );
    project.pravo("destroy --auto-approve").exits(0);
}

#[test]
fn validations_stop_a_plan_and_checks_only_warn() {
    let module = format!(
        "variable \"size\" {{\n{}\n}}\ncheck \"big\" {{\n{}\n}}",
        condition("validation", "var.size > 0"),
        condition("assert", "var.size > 9")
    );
    let project = Project::applied(&[("main.tf", &call("m", "size = 1")), ("m/main.tf", &module)]);
    project
        .pravo("plan")
        .exits(0)
        .says(&["Warning", "the check big has failed"]);
    project.write("main.tf", call("m", "size = 0"));
    project
        .pravo("plan")
        .exits(1)
        .says(&["var.size is not valid", "the value is set here"]);
}

#[test]
fn an_unknown_count_needs_a_targeted_apply_first() {
    let project = Project::new(&[(
        "main.tf",
        &(data("a", "input = 2") + &data("b", "count = terraform_data.a.output")),
    )]);
    project.pravo("init").exits(0);
    project
        .pravo("plan")
        .exits(1)
        .says(&["must be known when planning", "--target"]);
    project
        .pravo("apply --auto-approve --target terraform_data.a")
        .exits(0);
    project.apply();

    // The instances are unknown again, which must not look as if they were gone.
    project.write(
        "main.tf",
        data("a", "input = 3") + &data("b", "count = terraform_data.a.output"),
    );
    project
        .pravo("plan")
        .exits(1)
        .says(&["must be known when planning"]);
    assert_eq!(project.changes("--target terraform_data.a"), ["update a"]);
    assert_eq!(
        project.changes("--destroy"),
        ["delete a", "delete b[0]", "delete b[1]"]
    );
}

#[test]
fn a_secret_is_shown_nowhere() {
    let secret = "locals { secret = sensitive(\"hun${\"ter\"}2\") }\n";
    let blocks = data("a", "input = {password = local.secret, user = \"root\"}")
        + &data(
            "b",
            "triggers_replace = upper(terraform_data.a.input.password)",
        );
    let project = Project::new(&[(
        "main.tf",
        &format!("{secret}{blocks}output \"derived\" {{ value = \"x${{local.secret}}\" }}"),
    )]);
    for command in [
        "init",
        "plan",
        "plan --json",
        "apply --auto-approve",
        "show",
        "output",
        "output --json",
        "plan --destroy",
    ] {
        let ran = project.pravo(command).exits(0);
        assert!(
            !(ran.stdout.clone() + &ran.stderr)
                .to_lowercase()
                .contains("hunter2"),
            "{command}: {ran:?}"
        );
    }
    project.write(
        "main.tf",
        format!("{secret}{}", data("a", "for_each = toset([local.secret])")),
    );
    project
        .pravo("plan")
        .exits(1)
        .says(&["`for_each` cannot depend on a sensitive"]);
}

#[test]
fn the_clock_is_read_in_the_apply_and_can_be_ignored() {
    let project = Project::applied(&[(
        "main.tf",
        &(data("always", "input = uuid()")
            + &data(
                "once",
                "input = timestamp()\nlifecycle { ignore_changes = [input] }",
            )),
    )]);
    assert_eq!(project.changes(""), ["update always"]);
    project.apply();
}

#[test]
fn a_cycle_is_explained() {
    let project = Project::new(&[(
        "main.tf",
        &(data("a", "input = local.b") + "locals { b = terraform_data.a.id }"),
    )]);
    project.pravo("init").exits(0);
    project
        .pravo("plan")
        .exits(1)
        .says(&["cycle", "local.b", "terraform_data.a"]);
}

#[test]
fn two_modules_can_feed_each_other() {
    let module = format!(
        "variable \"other\" {{}}\n{}{}output \"id\" {{ value = terraform_data.own.id }}",
        data("own", ""),
        data("link", "input = var.other")
    );
    let project = Project::applied(&[
        (
            "main.tf",
            &(call("a", "other = module.b.id") + &call("b", "other = module.a.id")),
        ),
        ("m/main.tf", &module),
    ]);
    assert_eq!(
        project.changes("--replace a.terraform_data.own"),
        ["replace a.own", "update b.link"]
    );
}

/// The expected reads are those of Terraform 1.11.4.
#[test]
fn a_read_is_deferred_exactly_when_terraform_defers_it() {
    let read = |name: &str, body: &str| {
        format!(
            "data \"terraform_remote_state\" \"{name}\" {{\nbackend = \"local\"\nconfig = {{path \
             = \"other.json\"}}\n{body}\n}}\n"
        )
    };
    let checked = format!(
        "lifecycle {{\n{}\n}}",
        condition("postcondition", "self.backend != \"\"")
    );
    let blocks = [
        data("same", "input = terraform_data.changed.id")
            + "locals { id = terraform_data.same.id }\n",
        read("a_after_change", "depends_on = [terraform_data.changed]"),
        read("b_after_local", "depends_on = [local.id]"),
        read(
            "c_with_condition",
            &format!("defaults = {{id = local.id}}\n{checked}"),
        ),
        read("after_same", "depends_on = [terraform_data.same]"),
        read(
            "after_data",
            "depends_on = [data.terraform_remote_state.a_after_change]",
        ),
        read("through_local", "defaults = {id = local.id}"),
        call("m", "depends_on = [terraform_data.same]"),
    ];
    let main = |input: u8| data("changed", &format!("input = {input}")) + &blocks.concat();
    let state = r#"{"version": 4, "terraform_version": "1.0.0", "serial": 1, "lineage": "other", "outputs": {}, "resources": []}"#;
    let project = Project::applied(&[
        ("main.tf", &main(1)),
        ("m/main.tf", &read("in_module", "")),
        ("other.json", state),
    ]);
    project.write("main.tf", main(2));
    let changes = project.changes("");
    let reads = Vec::from_iter(
        changes
            .iter()
            .filter_map(|change| change.strip_prefix("read ")?.rsplit('.').next()),
    );
    assert_eq!(
        reads,
        [
            "a_after_change",
            "b_after_local",
            "c_with_condition",
            "in_module"
        ]
    );
}

#[test]
fn create_before_destroy_is_inherited_from_a_block_that_does_not_change() {
    let module = format!(
        "variable \"id\" {{}}\n{}",
        data(
            "user",
            "count = 0\ninput = var.id\nlifecycle { create_before_destroy = true }"
        )
    );
    let main = data("used", "") + &data("unused", "") + &call("m", "id = terraform_data.used.id");
    let project = Project::applied(&[("main.tf", &main), ("m/main.tf", &module)]);
    let plan = project
        .pravo("plan --replace terraform_data.used --replace terraform_data.unused")
        .exits(0)
        .stdout;
    assert!(
        plan.contains("+/- resource \"terraform_data\" \"terraform_data.used\""),
        "{plan}"
    );
    assert!(
        plan.contains("-/+ resource \"terraform_data\" \"terraform_data.unused\""),
        "{plan}"
    );
}

#[test]
fn a_replacement_can_force_one_in_a_provider_that_is_first_used_after_it() {
    let module = format!(
        "variable \"id\" {{}}\n{}",
        data("user", "triggers_replace = var.id")
    );
    let main = format!(
        "resource \"random_pet\" \"a\" {{}}\n{}",
        call(
            "m",
            "count = length([random_pet.a.id])\nid = random_pet.a.id"
        )
    );
    let project = Project::applied(&[("main.tf", &main), ("m/main.tf", &module)]);
    assert_eq!(
        project.changes("--replace random_pet.a"),
        ["replace m[0].user", "replace random_pet.a"]
    );
    project
        .pravo("apply --auto-approve --replace random_pet.a")
        .exits(0);
    assert_eq!(project.changes(""), [""; 0]);
}

#[test]
fn a_local_value_that_nothing_reads_can_stop_a_plan() {
    let module =
        "variable \"size\" {}\nlocals { check = var.size > 0 ? true : tobool(\"too small\") }";
    let project = Project::applied(&[("main.tf", &call("m", "size = 1")), ("m/main.tf", module)]);
    project.write("main.tf", call("m", "size = 0"));
    project.pravo("plan").exits(1).says(&["Error", "tobool"]);
}

#[test]
fn validate_checks_every_block_without_relying_on_defaults() {
    let module = |argument: &str| {
        format!(
            "variable \"name\" {{}}\n{}",
            data(
                "x",
                &format!("count = length(var.name)\n{argument} = count.index")
            )
        )
    };
    let main = format!(
        "variable \"name\" {{ default = null }}\n{}",
        call("m", "for_each = toset([upper(var.name)])\nname = each.key")
    );
    let project = Project::new(&[
        (
            "main.tf",
            &(main + "output \"second\" { value = module.m[\"b\"] }"),
        ),
        ("m/main.tf", &module("input")),
    ]);
    project.pravo("init").exits(0);
    project.pravo("validate").exits(0);
    project.write("m/main.tf", module("inptu"));
    project
        .pravo("validate")
        .exits(1)
        .says(&["did you mean `input`?"]);
}

/// The deletion waits for `last`, which waits for `first` through the instance that stays. So it
/// cannot come before the update of `first`, as it otherwise would.
#[test]
fn changes_are_ordered_through_an_unchanged_instance() {
    let with = |count: u8| {
        data("first", &format!("input = {count}"))
            + &data(
                "pool",
                &format!("count = {count}\ninput = terraform_data.first.id"),
            )
            + &data("last", "input = terraform_data.pool[*].id")
    };
    let project = Project::applied(&[("main.tf", &with(2))]);
    project.write("main.tf", with(1));
    assert_eq!(
        project.changes(""),
        ["update first", "update last", "delete pool[1]"]
    );
    project.apply();
    assert_eq!(project.changes(""), [""; 0]);
}

#[test]
fn an_exceeded_limit_is_reported_once_and_at_its_cause() {
    let module = "variable \"n\" {}\nlocals {\ncheap = var.n\n\
                  costly = [for a in range(100) : [for b in range(100) : a + var.n]]\n}";
    let project = Project::new(&[
        ("main.tf", &call("m", "count = 20\nn = count.index")),
        ("m/main.tf", module),
    ]);
    project.pravo("init").exits(0);
    let plan = project.pravo("plan --eval-steps 25000").exits(1).says(&[
        "takes more than 120000 steps",
        "goes to module.m[0].local.costly",
    ]);
    assert_eq!(plan.stderr.matches("Error").count(), 1, "{}", plan.stderr);
}
