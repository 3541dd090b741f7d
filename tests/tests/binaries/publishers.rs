//! A provider that moves to another publisher, or gets another name.

use std::fs;

use pravo_tests::support::binaries::{executable, mirror};
use pravo_tests::support::sandbox::Sandbox;

use super::{APPLY, SETTLED, prints, rewrite, run};

#[test]
fn objects_are_kept_and_another_name_has_to_be_confirmed() {
    let Some(mirror) = mirror() else { return };
    let (sandbox, copies) = (Sandbox::new(), tempfile::tempdir().unwrap());
    let switch_to = |publisher: &str, name: &str| {
        let copy = executable(copies.path(), name);
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(executable(mirror, "framework"), copy).unwrap();
        let registry = copies.path().join("registry.terraform.io");
        fs::rename(registry.join("test"), registry.join(publisher)).unwrap();
        rewrite(
            &sandbox,
            &format!(
                "import p \"pravo.dev/providers/{publisher}/{name}\"\n$p: p.#Provider\n\
             a: $p.#Resource.trace_object & {{name: \"a\"}}"
            ),
        );
        run(sandbox
            .command("init --approve --provider-dir")
            .arg(copies.path()))
        .exits(0);
    };
    switch_to("first", "framework");
    sandbox.pravo(APPLY).exits(0);

    switch_to("second", "framework");
    sandbox.pravo(SETTLED).exits(0);
    sandbox.pravo(APPLY).exits(0);
    prints(sandbox.pravo("state show --json a"), "second/framework");

    switch_to("third", "fork");
    sandbox
        .pravo(APPLY)
        .exits(1)
        .says(&["pravo state replace-provider"]);
    prints(sandbox.pravo("plan --replace a"), "{ # requested");
    sandbox
        .pravo("state replace-provider first/framework third/fork")
        .exits(1);
    sandbox
        .pravo("state replace-provider second/framework third/fork")
        .exits(0);
    sandbox.pravo(SETTLED).exits(0);
    prints(sandbox.pravo("destroy --auto-approve"), "1 destroyed");
}
