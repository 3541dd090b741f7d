//! A provider instance that is passed unchanged to a definition is that instance.

use pravo_tests::support::sandbox::Sandbox;
use serde_json::Value;

use super::{APPLY, Root};
use crate::formats::unpacked;

const SITE: &str = r#"
import loc "pravo.dev/providers/hashicorp/local"
#Site: {
	$files: loc.#Provider
	name!: string
	page: $files.#Resource.local_file & {filename: "\(name).txt", content: name}
}
"#;

#[track_caller]
fn instance_of(sandbox: &Sandbox, address: &str) -> String {
    let shown = sandbox
        .pravo(&format!("state show {address} --json"))
        .exits(0);
    let shown: Value = serde_json::from_str(&shown.stdout).expect("it is JSON");
    shown["record"]["instance"]
        .as_str()
        .expect("it has an instance")
        .to_owned()
}

#[test]
fn only_an_unchanged_copy_is_the_original() {
    let root = Root::new(&format!(
        r#"{SITE}
        #Outer: {{$own: loc.#Provider, inner: #Site & {{$files: $own, name: "inner"}}}}
        #InGroup: {{
            shared: $files: loc.#Provider
            page: shared.$files.#Resource.local_file & {{filename: "group.txt", content: ""}}
        }}
        group: $files: loc.#Provider
        plain: #Site & {{$files: $local, name: "plain"}}
        nested: #Outer & {{$own: $local}}
        grouped: #InGroup & {{shared: group}}
        narrow: #Site & {{$files: $local, $files: $allow: clock: false, name: "narrow"}}
        alone: #Site & {{name: "alone"}}"#
    ));
    root.run("init --approve");
    root.run(APPLY);
    for (resource, instance) in [
        ("plain.page", "$local"),
        ("nested.inner.page", "$local"),
        ("grouped.page", "group.$files"),
        ("narrow.page", "narrow.$files"),
        ("alone.page", "alone.$files"),
    ] {
        assert_eq!(instance_of(&root.0, resource), instance);
    }
    root.prints(0, "plan --detailed-exitcode", "planned 0 of 5");
    root.run("plan --relocate plain.$files");
}

#[test]
fn an_undo_brings_back_a_removed_use() {
    let root = Root::new(&format!(
        r#"{SITE} a: #Site & {{$files: $local, name: "a"}}"#
    ));
    root.run(APPLY);
    root.set("").run(APPLY);
    assert_eq!(root.0.read("a.txt"), None);
    root.prints(0, "undo 2 --auto-approve", "1 added");
    assert_eq!(instance_of(&root.0, "a.page"), "$local");
}

/// The state and the saved plan of a build that stored each copy as an instance.
fn with_stored_copies() -> Sandbox {
    let sandbox = Sandbox::with(include_str!("../../fixtures/passed-instances/main.cue"));
    let state = include_bytes!("../../fixtures/passed-instances/applied.state.gz");
    sandbox.write("pravo.state", unpacked(state));
    sandbox.write(
        "pravo.lock",
        include_str!("../../fixtures/passed-instances/pravo.lock"),
    );
    sandbox.write(
        "saved.plan",
        include_bytes!("../../fixtures/passed-instances/format-2.plan"),
    );
    for (name, text) in [("kept", "same"), ("changed", "old"), ("removed", "old")] {
        sandbox.write(&format!("{name}.txt"), text);
    }
    sandbox.pravo("init").exits(0);
    assert_eq!(
        instance_of(&sandbox, "sites.kept.page"),
        "sites.kept.$local"
    );
    sandbox
}

#[test]
fn records_that_name_copies_move_to_the_original_without_a_change() {
    let sandbox = with_stored_copies();
    for line in [
        "plan --detailed-exitcode",
        APPLY,
        "plan --detailed-exitcode",
    ] {
        sandbox
            .pravo(line)
            .exits(0)
            .prints(&["No changes", "planned 0 of 3"]);
    }
    assert_eq!(instance_of(&sandbox, "sites.kept.page"), "$files");
    sandbox
        .pravo("undo 1 --auto-approve")
        .exits(0)
        .prints(&["3 destroyed"]);
}

#[test]
fn records_that_name_copies_can_be_changed_and_destroyed() {
    let next = format!("{APPLY} -t next=true --refresh=false");
    for (line, undo) in [
        ("apply saved.plan", true),
        (&next, true),
        ("destroy --auto-approve --relocate $files", false),
    ] {
        let sandbox = with_stored_copies();
        sandbox.pravo(line).exits(0);
        assert_eq!(sandbox.read("removed.txt"), None);
        if undo {
            assert_eq!(sandbox.read("changed.txt").as_deref(), Some("new"));
            sandbox
                .pravo("plan -t next=true --detailed-exitcode")
                .exits(0);
            sandbox.pravo("undo 2 --auto-approve").exits(0);
            sandbox
                .pravo("plan --refresh=all --detailed-exitcode")
                .exits(0);
        }
    }
}
