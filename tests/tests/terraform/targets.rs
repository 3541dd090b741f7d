//! What `--target` selects, and what it leaves alone.

use super::simple::{Project, call, data};

fn applied(blocks: &[String]) -> Project {
    Project::applied(&[("main.tf", &blocks.concat())])
}

fn remote_state(path: &str) -> String {
    format!(
        "data \"terraform_remote_state\" \"net\" {{\nbackend = \"local\"\nconfig = {{ path = \
         {path:?} }}\n}}\n"
    ) + &data("web", "input = data.terraform_remote_state.net.outputs")
}

#[test]
fn a_former_dependency_stays() {
    let with = |db| data(db, "") + &data("app", &format!("input = terraform_data.{db}.id"));
    let project = applied(&[with("old")]);
    project.write("main.tf", with("new"));
    assert_eq!(
        project.changes("--target terraform_data.app"),
        ["update app", "create new"]
    );
    let plan = project.pravo("plan").exits(0).stdout;
    assert!(
        plan.contains("  # (because terraform_data.old is not in configuration)\n"),
        "{plan}"
    );
}

#[test]
fn a_deletion_does_not_select_its_dependents() {
    let gateway = data(
        "gateway",
        "input = [terraform_data.pool[0].id, terraform_data.db.id]",
    );
    let report = data("report", "depends_on = [terraform_data.pool]");
    let project = applied(&[
        data("pool", "count = 2"),
        data("db", ""),
        gateway.clone(),
        report,
    ]);
    project.write(
        "main.tf",
        data("pool", "count = 1") + &data("db", "triggers_replace = 2") + &gateway,
    );
    assert_eq!(
        project.changes("--target terraform_data.pool"),
        ["delete pool[1]"]
    );
}

#[test]
fn a_module_named_data_does_not_include_the_data_sources_next_to_it() {
    let project = Project::applied(&[
        ("main.tf", &remote_state("net.json")),
        ("tier.tf", &call("data", "")),
        ("m/main.tf", &data("db", "")),
        (
            "net.json",
            r#"{"version": 4, "serial": 1, "lineage": "n", "outputs": {}, "resources": []}"#,
        ),
    ]);
    assert_eq!(
        project.changes("--destroy --target module.data"),
        ["delete data.db"]
    );
    project.write("main.tf", "");
    project.write(
        "tier.tf",
        "removed {\nfrom = module.data\nlifecycle { destroy = false }\n}",
    );
    assert_eq!(project.changes(""), ["forget data.db", "delete web"]);
    assert_eq!(
        project.changes("--destroy --target module.data"),
        ["forget data.db"]
    );
    assert_eq!(
        project.pravo("state rm module.data").exits(0).stdout,
        "data.terraform_data.db was forgotten\n"
    );
    project
        .pravo("plan --destroy --target module.data")
        .exits(1)
        .says(&["does not match"]);
}

#[test]
fn a_module_named_data_moves_to_another_root_alone() {
    let project = Project::applied(&[
        ("main.tf", &(remote_state("net.json") + &call("data", ""))),
        ("m/main.tf", &data("db", "")),
        ("other/main.tf", &data("own", "")),
        (
            "net.json",
            r#"{"version": 4, "serial": 1, "lineage": "n", "outputs": {}, "resources": []}"#,
        ),
    ]);
    project
        .pravo("state mv module.data module.data --to-root other")
        .exits(0);
    assert_eq!(
        project.pravo("state list").exits(0).stdout,
        "data.terraform_remote_state.net\nterraform_data.web\n"
    );
}

#[test]
fn a_triggered_replacement_that_is_left_undone_follows_later_unless_it_is_cancelled() {
    let with = |release: u8| {
        data("release", &format!("input = {release}"))
            + &data(
                "db",
                "lifecycle {\ncreate_before_destroy = true\nreplace_triggered_by = \
                 [terraform_data.release]\nprecondition {\ncondition = \
                 terraform_data.release.output < 3\nerror_message = \"No.\"\n}\n}",
            )
    };
    let project = applied(&[with(1)]);
    project.write("main.tf", with(2));
    project
        .pravo("apply --auto-approve --target terraform_data.release")
        .exits(0)
        .says(&["fires for terraform_data.db"]);
    assert_eq!(project.changes(""), ["replace db"]);

    // Removing the trigger cancels the replacement for good.
    project.write("main.tf", data("release", "input = 2") + &data("db", ""));
    assert_eq!(project.changes(""), [""; 0]);
    project.pravo("apply --auto-approve").exits(0);
    project.write("main.tf", with(2));
    assert_eq!(project.changes(""), [""; 0]);

    project.write("main.tf", with(3));
    project.pravo("apply --auto-approve").exits(1);
    project.write("main.tf", data("release", "input = 3") + &data("db", ""));
    assert_eq!(project.changes(""), ["replace db"]);
    project.pravo("state untaint terraform_data.db").exits(0);
    assert_eq!(project.changes(""), [""; 0]);
}

#[test]
fn other_blocks_do_not_stop_a_target() {
    let project = applied(&[data("pool", "")]);
    for kind in ["precondition", "postcondition"] {
        let failing = format!(
            "lifecycle {{\n{kind} {{\ncondition = path.root == \"\"\nerror_message = \
             \"No.\"\n}}\n}}"
        );
        let blocks = [
            data("pool", &failing),
            data("user", "input = terraform_data.pool.id"),
            data("firewall", &format!("input = {kind:?}")),
            remote_state("broken.json"),
        ];
        project.write("broken.json", "{");
        project.write("main.tf", blocks.concat());
        project
            .pravo("apply --auto-approve --target terraform_data.firewall")
            .exits(0);
        project
            .pravo("plan --target terraform_data.user")
            .exits(1)
            .says(&[kind]);
        project
            .pravo("plan --target terraform_data.web")
            .exits(1)
            .says(&["broken.json"]);
    }
}

#[test]
fn a_target_without_instances_selects_nothing() {
    let blocks = data("a", "") + &data("nat", "count = 0") + &call("m", "count = 0");
    let project = Project::applied(&[
        ("main.tf", &blocks),
        ("m/main.tf", ""),
        ("main.cue", "package p\n$terraform: {}\ngroup: {}"),
    ]);
    project.write("new.tf", data("new", ""));
    let targets = "--target terraform_data.nat --target module.m --target group";
    assert_eq!(project.changes(&format!("--destroy {targets}")), [""; 0]);
    let plan = project.pravo(&format!("plan {targets}")).exits(0).stdout;
    assert!(plan.contains("planned 0 of 0"), "{plan}");
    project
        .pravo("plan --target terraform_data.nta")
        .exits(1)
        .says(&["does not match"]);
}

#[test]
fn a_module_without_instances_passes_on_what_its_arguments_read() {
    let blocks = [
        data("first", ""),
        call(
            "off",
            "count = 0\nused = terraform_data.first.id\nunused = terraform_data.reader.id",
        ),
        data("reader", "input = try(module.off[0].value, null)"),
        data("waiter", "depends_on = [module.off]"),
    ];
    let module =
        "variable \"used\" {}\nvariable \"unused\" {}\noutput \"value\" { value = var.used }";
    let project = Project::new(&[("main.tf", &blocks.concat()), ("m/main.tf", module)]);
    project.pravo("init").exits(0);
    assert_eq!(
        project.changes("--target terraform_data.reader"),
        ["create first", "create reader"]
    );
    assert_eq!(
        project.changes("--target terraform_data.waiter"),
        ["create first", "create reader", "create waiter"]
    );
}

#[test]
fn a_dependency_keeps_its_surplus_instances_and_its_inherited_order() {
    let with = |count: u8| {
        data(
            "pool",
            &format!("count = {count}\ntriggers_replace = {count}"),
        ) + &data("user", "input = terraform_data.pool[0].id")
            + &data(
                "other",
                "depends_on = [terraform_data.pool]\nlifecycle { create_before_destroy = true }",
            )
    };
    let project = applied(&[with(2)]);
    project.write("main.tf", with(1));
    assert_eq!(
        project.changes("--target terraform_data.user"),
        ["replace pool[0]", "update user"]
    );
    let plan = project
        .pravo("plan --target terraform_data.user")
        .exits(0)
        .stdout;
    assert!(plan.contains("+/-"), "{plan}");
}

#[test]
fn a_destroy_honours_a_new_dependency_even_if_the_state_contradicts_it() {
    let after = |name, other| data(name, &format!("depends_on = [terraform_data.{other}]"));
    let project = applied(&[data("a", ""), data("b", ""), after("c", "b")]);
    project.write(
        "main.tf",
        data("a", "")
            + &data("b", "depends_on = [terraform_data.a, terraform_data.c]")
            + &after("c", "a"),
    );
    let log = project.pravo("destroy --auto-approve").exits(0).stdout;
    let done = log.lines().filter_map(|line| {
        line.strip_prefix("terraform_data.")?
            .split_once(": Destruction complete")
    });
    assert_eq!(Vec::from_iter(done.map(|(name, _)| name)), ["b", "c", "a"]);
}

#[test]
fn a_target_cannot_depend_on_a_group_whose_members_are_unknown() {
    let specification = r#"package p
        import "pravo.dev/providers/hashicorp/random"
        $random: random.#Provider
        #Pet: $random.#Resource.random_pet
        early: #Pet & {$lifecycle: replace_triggered_by: [group]}
        order: $random.#Resource.random_shuffle & {input: ["a"]}
        group: {fixed: #Pet, for name in order.result {(name): #Pet}}
        late: #Pet & {$depends_on: [group]}"#;
    let project = Project::new(&[("main.cue", specification)]);
    project.pravo("init").exits(0);
    for line in ["plan --target early", "plan --target late"] {
        project
            .pravo(line)
            .exits(1)
            .says(&["depends on the whole group"]);
    }
    assert_eq!(project.changes("--target order"), ["create order"]);
}
