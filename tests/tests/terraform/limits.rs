//! A value that the state could not store is refused before its object is created.

use super::simple::{Project, data};

const TOO_DEEP: &str =
    "the state cannot store it, because input is nested more than 64 levels deep";

fn nested(levels: usize, innermost: &str) -> String {
    format!(
        "{}{innermost}{}",
        "{ a = ".repeat(levels),
        " }".repeat(levels)
    )
}

#[test]
fn the_plan_refuses_a_value_that_is_one_level_too_deep() {
    let with = |levels| data("deep", &format!("input = {}", nested(levels, "1")));
    let project = Project::applied(&[("main.tf", &with(62))]);
    assert_eq!(project.changes(""), [""; 0]);

    project.write("main.tf", with(63));
    project.pravo("plan").exits(1).says(&[TOO_DEEP]);
}

#[test]
fn a_value_that_turns_out_too_deep_in_the_apply_creates_nothing() {
    let project = Project::applied(&[("main.tf", &data("first", ""))]);
    let inner = data("inner", &format!("input = {}", nested(40, "1")));
    let outer = nested(40, "terraform_data.inner.output");
    project.write(
        "main.tf",
        inner + &data("outer", &format!("input = {outer}")),
    );
    let applied = project.pravo("apply --auto-approve").exits(1);
    assert!(!applied.stdout.contains("outer: Creating"));
    applied.says(&[TOO_DEEP]);
}
