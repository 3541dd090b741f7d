//! The bundled providers stand in for HashiCorp's, with the same HCL and the same objects.

use pravo_tests::support::parts::original_provider_directory;
use pravo_tests::support::sandbox::Sandbox;
use serde_json::Value;

use super::Project;

/// Every resource and data source that works offline.
const MAIN: &str = include_str!("bundled.tf");

fn outputs(project: &Project, file: &str) -> Value {
    project.state(file)["outputs"].take()
}

#[test]
fn each_provider_takes_over_the_objects_of_the_other() {
    let Some((project, mirror)) =
        Project::new(&[("main.tf", MAIN)]).zip(original_provider_directory())
    else {
        return;
    };
    project.sandbox.write(
        "bundled.cue",
        "package site\n$terraform: $source: tls: \"bundled\"\n",
    );
    // This comes first, or pravo would install the versions in Terraform's lock file.
    project.pravo("init").exits(0);
    project.terraform(&format!("init -plugin-dir={}", mirror.display()));
    project.terraform("apply -auto-approve");
    project
        .pravo("state import-tfstate")
        .exits(0)
        .says(&["24 imported"]);
    project.prints("apply --auto-approve", &["No changes"]);
    project.pravo("state export-tfstate same.tfstate").exits(0);
    assert_eq!(
        outputs(&project, "same.tfstate"),
        outputs(&project, "terraform.tfstate")
    );

    project.prints("destroy --auto-approve", &["24 destroyed"]);
    project.prints("apply --auto-approve", &["24 added"]);
    project.pravo("state export-tfstate new.tfstate").exits(0);
    project.terraform("state push new.tfstate");
    project.terraform("plan -detailed-exitcode");
}

#[test]
fn a_file_outside_the_project_needs_a_grant() {
    let (project, outside) = (Sandbox::new(), Sandbox::new());
    project.write(
        "main.tf",
        format!(
            "resource \"local_file\" \"a\" {{\n  filename = {:?}\n  content = \"a\"\n}}\n",
            outside.path().join("a")
        ),
    );
    project.pravo("init").exits(0);
    project
        .pravo("apply --auto-approve")
        .exits(1)
        .says(&["$allow: fs: [", "$terraform: $allow: PROVIDER"]);
    assert_eq!(outside.read("a"), None);

    project.write(
        "main.cue",
        format!(
            "package app\n$terraform: $allow: local: fs: [{{path: {:?}, access: \"write\"}}]\n",
            outside.path()
        ),
    );
    project.pravo("init --approve").exits(0);
    project.pravo("apply --auto-approve").exits(0);
    assert_eq!(outside.read("a").as_deref(), Some("a"));

    let grant = project.read("main.cue").unwrap();
    project.write("main.cue", grant.replace(r#""write""#, r#""read""#));
    project.pravo("init --approve").exits(0);
    project
        .pravo("destroy --auto-approve")
        .exits(1)
        .says(&["may not be written"]);
    project.pravo("state list").prints(&["local_file.a"]);
    std::fs::remove_file(outside.path().join("a")).unwrap();
    project.pravo("destroy --auto-approve").exits(0);
}

#[test]
fn null_is_the_name_of_a_provider() {
    let project = Sandbox::new();
    let call = "module \"a\" {\n  source = \"./a\"\n  providers = { null = null.other }\n}\n";
    project.write(
        "main.tf",
        format!("provider \"null\" {{ alias = \"other\" }}\n{call}"),
    );
    project.write(
        "a/main.tf",
        "resource \"null_resource\" \"a\" { provider = null }\n",
    );
    project.pravo("init").exits(0);
    project.pravo("apply --auto-approve").exits(0);
    let exported = project.pravo("state export-tfstate -").exits(0).stdout;
    assert!(
        exported.contains(r#"hashicorp/null\"].other"#),
        "{exported}"
    );
}
