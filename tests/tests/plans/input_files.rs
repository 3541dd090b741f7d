//! A saved plan covers the contents of the file that a `local_file` copies.

use crate::terraform::simple::Project;

const COPY: &str = r#"package p
import "pravo.dev/providers/hashicorp/local"
$local: local.#Provider
copy: $local.#Resource.TYPE & {filename: "copy.txt", source: "original.txt"}
"#;

fn project(code: &str) -> Project {
    let project = Project::new(&[("main.cue", code)]);
    project.pravo("init --approve").exits(0);
    project
}

#[test]
fn a_saved_plan_is_stale_once_the_source_has_changed() {
    for type_name in ["local_file", "local_sensitive_file"] {
        let project = project(&COPY.replace("TYPE", type_name));
        project.write("original.txt", "reviewed");
        project.pravo("plan --out saved").exits(0);

        project.write("original.txt", "not seen");
        project
            .pravo("apply saved")
            .exits(1)
            .says(&["the local files that copy reads have changed"]);
        assert_eq!(project.read("copy.txt"), None);

        project.write("original.txt", "reviewed");
        project.pravo("apply saved").exits(0);
        assert_eq!(project.read("copy.txt").unwrap(), "reviewed");

        // As in Terraform, other contents of the source are no reason for a new copy.
        project.write("original.txt", "later");
        project.pravo("plan --detailed-exitcode").exits(0);
    }
}

#[test]
fn the_same_apply_may_write_the_source() {
    let code = COPY.replace("TYPE", "local_file")
        + r#"copy: $depends_on: [original]
        original: $local.#Resource.local_file & {filename: "original.txt", content: "new"}"#;
    let project = project(&code);
    project.pravo("plan --out saved").exits(0);
    project.pravo("apply saved").exits(0);
    assert_eq!(project.read("copy.txt").unwrap(), "new");
}
