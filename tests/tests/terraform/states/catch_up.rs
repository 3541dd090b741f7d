//! Terraform goes on after the import, and pravo catches up.

use super::Project;

const APPLY: &str = "apply --auto-approve";
const IMPORT: &str = "state import-tfstate";

fn blocks(names: &str) -> String {
    names
        .split(' ')
        .map(|name| format!("resource \"terraform_data\" {name:?} {{}}\n"))
        .collect()
}

fn taken_over(names: &str) -> Option<Project> {
    Project::taken_over(&[("main.tf", &blocks(names))])
}

#[test]
fn each_program_keeps_what_it_has_changed() {
    let Some(project) = taken_over("released replaced renamed updated forgotten moved") else {
        return;
    };
    project.pravo("state rm terraform_data.forgotten").exits(0);
    project
        .pravo("state mv terraform_data.moved terraform_data.there")
        .exits(0);
    project.sandbox.write(
        "main.tf",
        blocks("released replaced renamed updated there ours"),
    );
    project.pravo(APPLY).exits(0);
    project.pravo("plan --destroy --out saved").exits(0);

    project.terraform("state rm terraform_data.released terraform_data.moved");
    project
        .pravo("apply saved")
        .exits(1)
        .says(&["has changed since it was imported"]);
    project.terraform("state mv terraform_data.renamed terraform_data.new");
    project
        .sandbox
        .write("main.tf", blocks("replaced new updated forgotten theirs"));
    project.edit("main.tf", "\"updated\" {}", "\"updated\" { input = 1 }");
    project.terraform("apply -auto-approve -replace=terraform_data.replaced");
    project.edit("main.tf", "forgotten", "ours");
    for command in [
        "plan",
        APPLY,
        "undo 4 --auto-approve",
        "state retire-tfstate",
    ] {
        project
            .pravo(command)
            .exits(1)
            .says(&["has changed since it was imported", IMPORT]);
    }

    project.prints(
        IMPORT,
        &[
            "terraform_data.released has been forgotten",
            "terraform_data.there has been forgotten",
        ],
    );
    project.prints("plan", &["No changes"]);
    let theirs = project.state("terraform.tfstate");
    let replaced = theirs["resources"]
        .as_array()
        .unwrap()
        .iter()
        .find(|resource| resource["name"] == "replaced")
        .unwrap();
    project.prints(
        "state show terraform_data.replaced",
        &[replaced["instances"][0]["attributes"]["id"]
            .as_str()
            .unwrap()],
    );
    project
        .pravo("state import-tfstate terraform.tfstate.backup")
        .exits(1)
        .says(&["has already been imported"]);
}

#[test]
fn two_objects_for_one_address_are_left_to_the_user() {
    let Some(project) = taken_over("a") else {
        return;
    };
    project.sandbox.write("main.tf", blocks("a b"));
    project.pravo(APPLY).exits(0);
    project.terraform("apply -auto-approve");
    project
        .pravo(IMPORT)
        .exits(1)
        .says(&["different objects for terraform_data.b"]);
    project.pravo("state rm terraform_data.b").exits(0);
    project
        .pravo(IMPORT)
        .exits(0)
        .says(&["0 to add, 0 to change and 0 to destroy"]);
}

#[test]
fn what_terraform_lets_go_after_an_export_is_not_destroyed() {
    let Some(project) = taken_over("a") else {
        return;
    };
    project.sandbox.write("main.tf", blocks("a b"));
    project.pravo(APPLY).exits(0);
    project.pravo("state export-tfstate back.tfstate").exits(0);
    project.terraform("state push back.tfstate");
    project.terraform("state rm terraform_data.b");
    project.sandbox.write("main.tf", blocks("a"));
    project
        .pravo(IMPORT)
        .exits(1)
        .says(&["Terraform may have moved or forgotten it"]);

    let other = project.checkout(&[
        "main.tf",
        "terraform.tfstate",
        "terraform.tfstate.pravo-owner",
    ]);
    other.edit("main.tf", "{}", "{ triggers_replace = 1 }");
    other
        .pravo(IMPORT)
        .exits(0)
        .says(&["WOULD DESTROY", "terraform_data.a would be replaced"]);
}

#[test]
fn a_pruned_history_makes_it_ask_instead_of_guessing() {
    let Some(project) = taken_over("a b") else {
        return;
    };
    project
        .pravo("state mv terraform_data.b terraform_data.c")
        .exits(0);
    project.sandbox.write("main.tf", blocks("a c d"));
    project.pravo(APPLY).exits(0);
    project.pravo("state prune --before 3").exits(0);
    project.terraform("state rm terraform_data.b");
    project.sandbox.write("main.tf", blocks("a d"));
    project
        .pravo(IMPORT)
        .exits(1)
        .says(&["terraform_data.c is not declared"]);
}

#[test]
fn a_move_does_not_bring_back_an_object_that_pravo_has_replaced() {
    let Some(project) = taken_over("a") else {
        return;
    };
    project
        .pravo("apply --auto-approve --replace terraform_data.a")
        .exits(0);
    project.terraform("state mv terraform_data.a terraform_data.b");
    project.sandbox.write("main.tf", blocks("b"));
    project
        .pravo(IMPORT)
        .exits(1)
        .says(&["that pravo has replaced"]);
}

#[test]
fn an_entry_is_taken_with_its_provider_even_before_the_code_arrives() {
    let Some(project) = taken_over("a") else {
        return;
    };
    project.pravo(APPLY).exits(0);
    project.sandbox.write(
        "alias.tf",
        "provider \"terraform\" { alias = \"elsewhere\" }",
    );
    project.edit("main.tf", "{}", "{ provider = terraform.elsewhere }");
    project.terraform("apply -auto-approve");
    project.sandbox.write("main.tf", blocks("a"));
    project.prints(IMPORT, &["terraform_data.a has been imported"]);
    project.prints("state show terraform_data.a --json", &["elsewhere"]);
}

#[test]
fn a_deposed_object_that_terraform_has_destroyed_is_dropped() {
    let Some(project) = taken_over("a") else {
        return;
    };
    let mut state = project.state("terraform.tfstate");
    let objects = state["resources"][0]["instances"].as_array_mut().unwrap();
    objects.push(objects[0].clone());
    objects[1]["deposed"] = "00000001".into();
    objects[1]["attributes"]["id"] = "old".into();
    state["serial"] = 10.into();
    project
        .sandbox
        .write("terraform.tfstate", state.to_string());
    project.pravo(IMPORT).exits(0).says(&["1 to destroy"]);
    project.terraform("apply -auto-approve");
    project.pravo(IMPORT).exits(0);
    project.prints("plan", &["No changes"]);
}

#[test]
fn it_stops_where_both_have_changed_an_object_in_different_ways() {
    let Some(project) = taken_over("a alike") else {
        return;
    };
    project.edit("main.tf", "{}", "{ input = 1 }");
    project.pravo(APPLY).exits(0);
    project.terraform("apply -auto-approve -target=terraform_data.alike");
    project.pravo(IMPORT).exits(0);
    project.prints("plan", &["No changes"]);

    project.edit("main.tf", "= 1", "= 2");
    project.terraform("apply -auto-approve");
    project
        .pravo(IMPORT)
        .exits(1)
        .says(&["both Terraform and pravo have changed terraform_data.a\n"]);
    project.pravo("state rm terraform_data.a").exits(0);
    project.pravo(IMPORT).exits(0);
    project.prints("plan", &["No changes"]);
}

#[test]
fn an_update_does_not_hand_a_forgotten_object_to_the_next_plan() {
    let Some(project) = taken_over("a b") else {
        return;
    };
    project.pravo("state rm terraform_data.b").exits(0);
    project.terraform("taint terraform_data.b");
    project.sandbox.write("main.tf", blocks("a"));
    project
        .pravo(IMPORT)
        .exits(1)
        .says(&["terraform_data.b is not declared"]);
}
