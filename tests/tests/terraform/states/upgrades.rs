//! Terraform can go on with a synced state after pravo has upgraded a provider.

use pravo_registry::binary::Platform;
use pravo_tests::support::binaries::{executable, mirror};
use pravo_tests::support::parts::original_provider_directory;

use super::Project;

const LOCK: &str = ".terraform.lock.hcl";
const INIT: &str = "init --approve --provider-dir mirror";
const CODE: &str = r#"
terraform {
  required_providers {
    trace = { source = "test/framework", version = "1.0.0" }
  }
}
"#;

#[test]
fn terraforms_lock_file_follows_with_the_hashes() {
    let main = format!("{CODE}resource \"trace_object\" \"it\" {{ name = \"a\" }}");
    let (Some(project), Some(mirror)) = (Project::new(&[("main.tf", &main)]), mirror()) else {
        return;
    };
    for version in ["1.0.0", "1.1.0", "1.2.0"] {
        let package = format!(
            "mirror/registry.terraform.io/test/framework/{version}/{}",
            Platform::current()
        );
        let package = project.sandbox.path().join(package);
        std::fs::create_dir_all(&package).unwrap();
        let name = format!("terraform-provider-framework_v{version}");
        std::fs::copy(executable(mirror, "framework"), package.join(name)).unwrap();
    }
    project.terraform("init -plugin-dir=mirror");
    project.pravo(INIT).exits(0);
    project.pravo("state sync-tfstate").exits(0);
    for (old, new) in [("1.0.0", "1.2.0"), ("1.2.0", "1.1.0")] {
        project.edit("main.tf", old, new);
        project
            .pravo(&format!("{INIT} --upgrade"))
            .exits(0)
            .says(&["now selects", new]);
        let written = project.sandbox.read(LOCK).unwrap();
        assert!(
            written.starts_with('#') && written.contains("h1:"),
            "{written}"
        );
        project.terraform("init -plugin-dir=mirror -lockfile=readonly");
        project.terraform("plan");
        project.prints(INIT, &["pravo.lock is up to date"]);
    }
}

#[test]
fn a_bundled_provider_leaves_the_hashes_to_terraform() {
    let entry = r#"provider "registry.terraform.io/hashicorp/random" {
  version = "3.1.0" # {pinned}
  hashes = ["h1:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="]
}
"#;
    let files = [
        (
            "main.tf",
            "resource \"random_password\" \"a\" { length = 9 }",
        ),
        (LOCK, entry),
    ];
    let (Some(project), Some(originals)) = (Project::new(&files), original_provider_directory())
    else {
        return;
    };
    project
        .pravo("init --upgrade")
        .exits(0)
        .says(&["keeps its versions"]);
    assert_eq!(project.sandbox.read(LOCK).unwrap(), entry);

    project.pravo("state sync-tfstate").exits(0);
    project.pravo("init").exits(0).says(&["adds the hashes"]);
    project.pravo("apply --auto-approve").exits(0);
    project.terraform(&format!("init -plugin-dir={}", originals.display()));
    project.terraform("plan -detailed-exitcode");
}
