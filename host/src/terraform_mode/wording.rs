//! The lines that tools search for, and what to use in place of the things that are not supported.

use std::sync::LazyLock;

use pravo_diag::{Flag, Message, Spelling, Subcommand, message};
use pravo_model::plan::Summary;
use pravo_registry::binary::Platform;
use pravo_terraform::peer::Peer;
use pravo_tfstate::TerraformAddresses;
use serde_json::{Value as Json, json};

use super::Program;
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

/// The wording with which pravo stands in for `program`. `spelling` has what the options say.
pub(super) fn of(program: Program, spelling: Spelling<'static>) -> Wording {
    static ADDRESSES: LazyLock<TerraformAddresses> = LazyLock::new(TerraformAddresses::default);
    Wording {
        changes,
        no_changes: |_, paint| {
            message!(
                "{} Your infrastructure matches the configuration.",
                paint.paint(Color::Green, "No changes.")
            )
        },
        spelling: Spelling {
            terraform_program: Some(program.command_name()),
            ..spelling
        },
        addresses: Some(&ADDRESSES),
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

pub(super) fn instead_of_command(command: &[&str]) -> Message {
    match command {
        ["graph"] => message!("run {} in this directory", Subcommand::Graph),
        ["state", "push"] => message!(
            "use Terraform itself; unless the state is synced, {} imports a file",
            Subcommand::StateImportTfstate.with_word("FILE")
        ),
        ["providers" | "login" | "logout" | "metadata" | "modules"] => {
            "use Terraform itself, which needs nothing from pravo's state for this".into()
        }
        _ => "-help lists the commands".into(),
    }
}

/// Advice on what to use instead of an option that is not supported.
pub(super) fn instead_of_option(name: &str) -> Message {
    match name {
        "json" => message!(
            "pravo prints no stream of JSON messages; for a plan, save it with plan -out=FILE, and \
             read it with show -json FILE"
        ),
        "out" | "target" | "exclude" | "refresh-only" => message!(
            "-refresh-only covers all objects and cannot be saved; a plain plan refreshes too, and \
             takes -out and -target"
        ),
        "dry-run" => "state list ADDRESS shows what an address selects".into(),
        "net-mirror" => {
            "name the mirror in a provider_installation block of the CLI configuration".into()
        }
        "state" | "state-out" => message!(
            "the backend block says where the state is; {} moves records to another root",
            Subcommand::StateMv.with_flag(Flag::ToRoot)
        ),
        "backup" => message!(
            "the state keeps its history, and {} copies it",
            Subcommand::StateBackup.with_word("FILE")
        ),
        "policies" => message!(
            "pravo cannot enforce Terraform Policy, which came with Terraform 1.17; use Terraform \
             itself, or write the rules in CUE and name them in $settings.policies"
        ),
        "config" => "use Terraform itself for this; -chdir=DIR selects a directory".into(),
        "query" => "leave it out; pravo does not read .tfquery.hcl files".into(),
        "cloud-run" => "leave it out to run the tests on this machine".into(),
        "enable-pluggable-state-storage-experiment" | "create-default-workspace" => {
            "it belongs to Terraform's experimental builds; use a backend block".into()
        }
        "from-module" => "let Terraform itself write the files".into(),
        "plan" => "leave it out to evaluate against the state".into(),
        _ => message!(
            "leave it out, or see {} for the equivalent",
            Message::verbatim("pravo --help")
        ),
    }
}
