//! Plans that are made from changes of Terraform's which pravo has not stored.

use super::team::{STATE, Team};
use crate::terraform_mode::{APPLY, IS_CURRENT};

const CODE: &str = r#"
variable "word" {}
resource "terraform_data" "a" { input = sensitive(var.word) }
"#;

fn applies(team: &Team, word: &str) {
    team.colleague(&format!("{APPLY} -var word={word}"))
        .exits(0);
}

#[test]
fn a_saved_plan_applies_unless_terraform_has_changed_its_state_again() {
    let Some(team) = Team::with(CODE) else { return };
    team.ours("init").exits(0);
    // At first, pravo has no store at all.
    for word in ["one", "two"] {
        applies(&team, word);
        team.ours("plan -out=saved -var word=ours").exits(0);
        team.ours("show -json saved").exits(0);
        team.ours("apply saved").exits(0).prints(&["1 changed"]);
        team.colleague(&format!("{IS_CURRENT} -var word=ours"))
            .exits(0);
    }
    applies(&team, "three");
    team.ours("plan -out=saved -var word=ours").exits(0);
    applies(&team, "four");
    team.ours("apply saved")
        .exits(1)
        .says(&["stale: Terraform's state has changed"]);
    team.colleague(&format!("{IS_CURRENT} -var word=four"))
        .exits(0);
}

#[test]
fn a_saved_deletion_is_stale_once_terraform_has_added_a_user() {
    let block = r#"resource "terraform_data" "a" {}"#;
    let Some(team) = Team::with(block) else {
        return;
    };
    team.join();
    team.write("main.tf", "");
    team.ours("plan -out=saved").exits(0);
    team.write(
        "main.tf",
        &format!("{block}\nresource \"terraform_data\" \"b\" {{ input = terraform_data.a.id }}"),
    );
    team.colleague(APPLY).exits(0);
    team.write("main.tf", "");
    team.ours("apply saved")
        .exits(1)
        .says(&["the plan is stale"]);
}

#[test]
fn an_object_without_a_block_gets_an_empty_default_provider_but_never_another_alias() {
    let aliased = "provider \"null\" { alias = \"other\" }\nresource \"null_resource\" \"b\" { provider = null.other }";
    let Some(team) = Team::with(r#"resource "null_resource" "a" {}"#) else {
        return;
    };
    team.write("aliased.tf", aliased);
    team.colleague("init").exits(0);
    team.colleague(APPLY).exits(0);
    team.remove("aliased.tf");
    team.ours("init").exits(0);
    team.ours(APPLY)
        .exits(1)
        .says(&["null_resource.b cannot be deleted"]);
    team.ours("state rm null_resource.b").exits(0);
    team.colleague(&format!("{APPLY} -replace=null_resource.a"))
        .exits(0);
    team.write("main.tf", "");
    team.ours("init").exits(0);
    team.ours(APPLY).exits(0).prints(&["1 destroyed"]);
}

#[test]
fn an_object_with_a_field_that_may_protect_it_is_updated_but_not_destroyed() {
    for field in ["skip_destroy", "from_the_future"] {
        let Some(team) = Team::with(CODE) else { return };
        applies(&team, "one");
        team.replace(
            STATE,
            "\"schema_version\"",
            &format!("\"{field}\": true, \"schema_version\""),
        );
        team.ours(&format!("{APPLY} -var word=two")).exits(0);
        team.ours("destroy -auto-approve -var word=two")
            .exits(1)
            .says(&[field]);
    }
}
