//! Jobs that run in containers, each with its own home directory.

use std::fs;

use pravo_registry::binary::Platform;
use pravo_tests::support::binaries::executable;
use pravo_tests::support::parts::program;

use super::*;

const MAIN: &str = r#"
terraform {
  required_providers {
    trace = { source = "test/framework" }
  }
}
resource "trace_object" "it" { name = "a" }
"#;

/// A project, and a mirror with an archive that has to be unpacked like a download.
fn project() -> Option<Sandbox> {
    let (sandbox, binary) = (Sandbox::new(), executable(mirror()?, "framework"));
    sandbox.write("main.tf", MAIN);
    let archive = format!(
        "mirror/registry.opentofu.org/test/framework/terraform-provider-framework_1.0.0_{}.zip",
        Platform::current()
    );
    sandbox.write(&archive, "");
    let mut zip = Command::new(program("python3")?);
    zip.args(["-m", "zipfile", "-c"])
        .arg(sandbox.path().join(archive));
    run(zip.arg(binary)).exits(0);
    Some(sandbox)
}

fn job(sandbox: &Sandbox, home: &str, line: &str) -> Ran {
    let mut command = sandbox.command(line);
    command
        .env_remove("PRAVO_CACHE_DIR")
        .env_remove("XDG_CACHE_HOME");
    command.envs([
        ("PRAVO_AS_TERRAFORM", "true"),
        ("PRAVO_INIT_APPROVE", "true"),
    ]);
    run(command.env("HOME", sandbox.path().join(home)))
}

#[test]
fn a_home_that_cannot_be_written_is_not_needed() {
    let Some(sandbox) = project() else { return };
    // Not even root can create a directory below a file.
    for line in ["init -plugin-dir=mirror", "plan"] {
        job(&sandbox, "main.tf/home", line).exits(0);
    }
}

#[test]
fn the_data_directory_is_enough_for_a_later_job_if_its_package_is_the_pinned_one() {
    let Some(sandbox) = project() else { return };
    for line in ["init -plugin-dir=mirror", "plan -out=saved"] {
        job(&sandbox, "first", line).exits(0);
    }
    for gone in ["first", "mirror", ".pravo"] {
        fs::remove_dir_all(sandbox.path().join(gone)).unwrap();
    }
    prints(job(&sandbox, "second", "apply saved"), "1 added");
    sandbox.write(".terraform/pravo/test/framework/package/planted", "");
    job(&sandbox, "second", "plan")
        .exits(1)
        .says(&["pravo.lock"]);
}
