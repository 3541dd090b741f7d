//! Jobs that run in containers, each with its own home directory.

use std::fs;
use std::path::Path;

use pravo_registry::binary::Platform;
use pravo_tests::support::binaries::executable;
use pravo_tests::support::gateway::Mode;
use pravo_tests::support::parts::{program, service_provider_directory};

use super::*;

const MAIN: &str = r#"
terraform {
  required_providers {
    trace = { source = "test/framework" }
  }
}
resource "trace_object" "it" { name = "a" }
"#;

/// Adds an archive of a provider to the directory `mirror`. It has to be unpacked like a download.
fn add_archive(sandbox: &Sandbox, namespace: &str, name: &str, binary: &Path) -> Option<()> {
    let archive = format!(
        "mirror/registry.opentofu.org/{namespace}/{name}/terraform-provider-{name}_1.0.0_{}.zip",
        Platform::current()
    );
    sandbox.write(&archive, "");
    let mut zip = Command::new(program("python3")?);
    zip.args(["-m", "zipfile", "-c"])
        .arg(sandbox.path().join(archive));
    run(zip.arg(binary)).exits(0);
    Some(())
}

/// A project, and a mirror with its provider.
fn project() -> Option<Sandbox> {
    let sandbox = Sandbox::new();
    sandbox.write("main.tf", MAIN);
    let binary = executable(mirror()?, "framework");
    add_archive(&sandbox, "test", "framework", &binary)?;
    Some(sandbox)
}

/// A project with a data source that runs `script.sh`, and a mirror with `hashicorp/external`.
fn project_with_script() -> Option<Sandbox> {
    let sandbox = Sandbox::new();
    sandbox.write(
        "main.tf",
        r#"data "external" "it" { program = ["sh", "script.sh"] }"#,
    );
    let only_entry = |directory: &Path| fs::read_dir(directory).unwrap().next().unwrap().unwrap();
    let versions = service_provider_directory()?.join("registry.terraform.io/hashicorp/external");
    let package = only_entry(&versions)
        .path()
        .join(Platform::current().to_string());
    let binary = only_entry(&package).path();
    add_archive(&sandbox, "hashicorp", "external", &binary)?;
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

/// Without a cache, the provider is installed in `.pravo`, which is otherwise protected.
#[test]
fn a_provider_of_scripts_may_read_its_own_package_in_the_root_but_nothing_next_to_it() {
    let (Some(()), Some(sandbox)) = (Mode::Seccomp.require(), project_with_script()) else {
        return;
    };
    sandbox.write("script.sh", "echo {}");
    for line in ["init -plugin-dir=mirror", "plan"] {
        job(&sandbox, "main.tf/home", line).exits(0);
    }

    sandbox.write(".pravo/state/notes", "");
    sandbox.write("script.sh", "cat .pravo/state/notes; echo {}");
    job(&sandbox, "main.tf/home", "plan")
        .exits(1)
        .says(&["read .pravo", "no provider may read it"]);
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
