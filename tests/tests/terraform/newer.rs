//! The syntax of OpenTofu and of later versions of Terraform.

use super::simple::{Project, data};

fn requiring(requirement: &str) -> String {
    format!("terraform {{\nrequired_providers {{\na = {requirement}\n}}\n}}")
}

#[test]
fn mocks_of_ephemeral_resources_are_refused_by_name() {
    for (test, name) in [
        (
            "mock_provider \"a\" {\nmock_ephemeral \"a_b\" {}\n}",
            "mock_ephemeral",
        ),
        ("override_ephemeral {}", "override_ephemeral"),
        (
            "run \"a\" {\noverride_ephemeral {}\n}",
            "override_ephemeral",
        ),
    ] {
        Project::new(&[("main.tf", &data("a", "")), ("main.tftest.hcl", test)])
            .pravo("test")
            .exits(1)
            .prints(&[&format!("`{name}` is not supported"), "Terraform 1.17"]);
    }
}

#[test]
fn a_misspelt_name_is_an_error_where_opentofu_allows_variables() {
    for code in [
        data("a", "lifecycle { prevent_destroy = var.a }"),
        "terraform {\nbackend \"local\" { path = local.a }\n}".into(),
    ] {
        let validated = Project::new(&[("main.tf", &code)]).pravo("validate");
        validated.exits(1).says(&["this module declares no"]);
    }
}

#[test]
fn newer_syntax_is_refused_by_name() {
    for (code, name) in [
        (data("a", "store { input = 1 }"), "`store`"),
        (data("a", "lifecycle { destroy = false }"), "`destroy`"),
        (
            data("a", "provider = terraform.a[each.key]"),
            "a key for a provider configuration",
        ),
        (
            data("a", "provider = terraform.a[\"k\"]"),
            "a key for a provider configuration",
        ),
        ("action \"a\" \"b\" {}".into(), "`action`"),
        ("list \"a\" \"b\" {}".into(), "`list`"),
        (
            "module \"m\" { source = \"./importing\" }".into(),
            "in a called module",
        ),
        (
            "provider \"terraform\" { for_each = {} }".into(),
            "`for_each`",
        ),
        (
            requiring("{ source = \"${var.a}/a\" }"),
            "in `required_providers`",
        ),
        (
            requiring("{ version = local.a }"),
            "in `required_providers`",
        ),
        (requiring("var.a"), "in `required_providers`"),
    ] {
        let importing = data("a", "") + "import {\nto = terraform_data.a\nid = 1\n}";
        Project::new(&[("main.tf", &code), ("importing/main.tf", &importing)])
            .pravo("validate")
            .exits(1)
            .says(&[&format!("{name} is not supported"), "it comes from"]);
    }
}
