//! The lines that tools search for, and what to use in place of the things that are not supported.

use std::sync::LazyLock;

use pravo_model::plan::Summary;
use pravo_registry::binary::Platform;
use pravo_terraform::peer::Peer;
use pravo_workspace::tfstate::TerraformAddresses;
use serde_json::{Value as Json, json};

use super::{Program, advice};
use crate::render::paint::{Color, Paint};
use crate::render::plan::Wording;

const PRAVO_VERSION: &str = env!("CARGO_PKG_VERSION");

pub(super) const HELP: &str = "\
This is pravo in Terraform's place. These commands take Terraform's options:

  init, validate, plan, apply, destroy, refresh, import, output, show, console,
  fmt, test, get, providers lock, taint, untaint, force-unlock, version,
  state list|show|mv|rm|pull|replace-provider, workspace show|list|select|new|delete

init -migrate-state imports Terraform's state, and state sync-tfstate writes it.
state create starts afresh if a state is missing, and accepts an older one.
For everything else, see pravo --help.";

/// The wording with which pravo stands in for `program`.
pub(super) fn of(program: Program) -> Wording {
    static ADDRESSES: LazyLock<TerraformAddresses> = LazyLock::new(TerraformAddresses::default);
    Wording {
        changes,
        no_changes: |_, paint| {
            format!(
                "{} Your infrastructure matches the configuration.",
                paint.paint(Color::Green, "No changes.")
            )
        },
        advice: match program {
            Program::Terraform => |text| advice::rewrite(text, "terraform"),
            Program::OpenTofu => |text| advice::rewrite(text, "tofu"),
        },
        addresses: Some(&ADDRESSES),
        stage: None,
    }
}

/// The `Plan:` line as Terraform prints it, with imports first.
fn changes(
    Summary {
        add,
        change,
        destroy,
        import,
    }: Summary,
    paint: Paint,
) -> String {
    let import = if import > 0 {
        format!("{import} to import, ")
    } else {
        String::new()
    };
    format!(
        "{} {import}{add} to add, {change} to change, {destroy} to destroy.",
        paint.paint(Color::Bold, "Plan:")
    )
}

pub(super) fn version(Peer { program, version }: Peer) -> String {
    format!(
        "{program} v{version}\non {}\n\nThis is pravo {PRAVO_VERSION} in its place.",
        Platform::current()
    )
}

pub(super) fn version_json(release: Peer) -> Json {
    let mut document = json!({
        "terraform_version": release.version.to_string(),
        "platform": Platform::current().to_string(),
        "provider_selections": {},
        "terraform_outdated": false,
        "pravo_version": PRAVO_VERSION,
    });
    if release.has_version_format()
        && let Some(fields) = document.as_object_mut()
    {
        fields.insert("format_version".to_owned(), json!("1.0"));
    }
    document
}

pub(super) fn instead_of_command(command: &[&str]) -> String {
    match command {
["graph"] => "run pravo graph in this directory".to_owned(),
["state", "push"] => "use Terraform itself; unless the state is synced, pravo state import-tfstate FILE imports a file".to_owned(),
["providers" | "login" | "logout" | "metadata" | "modules"] => "use Terraform itself, which needs nothing from pravo's state for this".to_owned(),
_ => "-help lists the commands".to_owned(),
}
}

/// Advice on what to use instead of an option that is not supported.
pub(super) fn instead_of_option(name: &str) -> &'static str {
    match name {
        "json" => "save a plan with plan -out=FILE, and read it with show -json FILE",
        "out" | "target" | "refresh-only" => {
            "-refresh-only covers all objects and cannot be saved; a plain plan refreshes too, and takes -out and -target"
        }
        "dry-run" => "state list ADDRESS shows what an address selects",
        "net-mirror" => "name the mirror in a provider_installation block of the CLI configuration",
        "state" | "state-out" => {
            "the backend block says where the state is; pravo state mv --to-root moves records to \
             another root"
        }
        "backup" => "the state keeps its history, and pravo state backup FILE copies it",
        "policies" => {
            "pravo cannot enforce Terraform Policy, which came with Terraform 1.17; use Terraform \
             itself, or write the rules in CUE and name them in $settings.policies"
        }
        "from-module" => "let Terraform itself write the files",
        "plan" => "leave it out to evaluate against the state",
        _ => "leave it out, or see pravo --help for the equivalent",
    }
}
