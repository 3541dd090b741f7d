//! `pravo state …`

mod backend;
mod backup;
mod copies;
mod edit;
mod export_tfstate;
mod history;
pub(crate) mod import_tfstate;
mod list;
mod prune;
mod store;

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueHint};
use pravo_model::Address;
use pravo_model::state::StateView;
use pravo_workspace::records::Schemas;
use pravo_workspace::state::history::record;
use pravo_workspace::{CreatedState, Loader, migration};
use serde_json::Value as Json;

pub(super) use self::list::RecordFilter;
use super::graph::GraphForm;
use super::graph::{DependencyGraph, text};
use super::repository::{self, RootSelection};
use super::show::record_text;
use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Outcome};
use crate::render::document::{head, record_json, state_document};
use crate::render::plan::View;
use crate::terraform::addresses::{AddressArgument, addresses_of};

/// `pravo state …`
#[derive(Clone, Debug, Args)]
#[command(after_help = "Example:\n  pravo state list", mut_args = |option: clap::Arg| option.global(true))]
pub(crate) struct State {
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Variables may select the state, so every subcommand accepts them.
    #[command(flatten)]
    pub(crate) evaluation: Evaluation,
}

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum Command {
    /// List the addresses of all records
    ///
    /// With a pattern, each line has the root, the stage and the address, separated by tabs.
    #[command(
        after_help = "Examples:\n  pravo state list\n  pravo state list ./... --id vpc-0a1b2c"
    )]
    List {
        /// List only these addresses and everything under them
        #[arg(value_name = "ADDR")]
        addresses: Vec<AddressArgument>,
        /// List only the resources with this `id` or `arn`
        #[arg(long, value_name = "ID")]
        id: Option<String>,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        roots: RootSelection,
    },
    /// Show one record
    #[command(after_help = "Examples:\n  pravo state show pet\n  pravo state show pet --at 3")]
    Show {
        /// The address of the record
        #[arg(value_name = "ADDR")]
        address: AddressArgument,
        /// Show the record as it was after this transaction
        #[arg(long, value_name = "TXN")]
        at: Option<u64>,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
        /// Show sensitive values
        #[arg(long)]
        show_sensitive: bool,
    },
    /// Print the recorded dependencies: `a -> b` means that a depends on b
    #[command(after_help = "Examples:\n  pravo state graph\n  pravo state graph --format mermaid")]
    Graph {
        /// The output format
        #[arg(long, value_name = "FORM", default_value = "text")]
        format: GraphForm,
    },
    /// Move a record or group to another address
    #[command(
        after_help = "Examples:\n  pravo state mv web.old web.new\n  pravo state mv db db \
                      --to-root ../data"
    )]
    Mv {
        /// The old address
        #[arg(value_name = "FROM")]
        from: AddressArgument,
        /// The new address
        #[arg(value_name = "TO")]
        to: AddressArgument,
        /// Move to the state of the root in this directory
        #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
        to_root: Option<PathBuf>,
        /// The stage of the destination root; required if it has stages
        #[arg(long, value_name = "NAME", requires = "to_root")]
        to_stage: Option<String>,
        /// Set a variable of the destination root; required for each variable that selects its
        /// state; repeatable
        #[arg(long = "to-tag", value_name = "NAME[=VALUE]", requires = "to_root")]
        to_tags: Vec<String>,
    },
    /// Remove records or groups from the state without destroying their objects
    #[command(after_help = "Example:\n  pravo state rm pet")]
    Rm {
        /// The addresses to remove
        #[arg(value_name = "ADDR", required = true)]
        addresses: Vec<AddressArgument>,
    },
    /// Keep a tainted object instead of replacing it
    #[command(after_help = "Example:\n  pravo state untaint db")]
    Untaint {
        /// The address of the record
        #[arg(value_name = "ADDR")]
        address: AddressArgument,
    },
    /// Hand the records of one provider to another without changing their objects
    #[command(after_help = "Example:\n  pravo state replace-provider old/dns new/dns")]
    ReplaceProvider {
        /// The old provider, as NAMESPACE/NAME or an import path
        #[arg(value_name = "FROM")]
        from: String,
        /// The new provider
        #[arg(value_name = "TO")]
        to: String,
        /// Change only these addresses and everything under them
        #[arg(value_name = "ADDR")]
        addresses: Vec<AddressArgument>,
    },
    /// List the transactions
    #[command(
        after_help = "Examples:\n  pravo state log\n  pravo state log --provider acme/dns@1.4.2"
    )]
    Log {
        /// List only transactions that changed these addresses or anything under them
        #[arg(value_name = "ADDR")]
        addresses: Vec<AddressArgument>,
        /// List only transactions in which this provider, or this version of it, ran
        #[arg(long, value_name = "NAME[@VERSION]")]
        provider: Option<history::ProviderFilter>,
        /// Include runs that changed nothing
        #[arg(long)]
        all: bool,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
    },
    /// Show what changed between two transactions
    #[command(after_help = "Example:\n  pravo state diff 3 5")]
    Diff {
        /// The first transaction; 0 for the empty state
        #[arg(value_name = "TXN")]
        from: u64,
        /// The second transaction
        #[arg(value_name = "TXN")]
        to: u64,
        /// Show sensitive values
        #[arg(long)]
        show_sensitive: bool,
    },
    /// Create an empty state, even if pravo has found signs that this root already has one
    ///
    /// If the state has gone back in time or was replaced, this accepts it and keeps its records.
    ///
    /// In a Terraform project with a backend block, the state is created in that backend.
    ///
    /// With a pattern, only the roots without such signs get a state, and only if they need one.
    /// With a pattern and --stage, this adds that stage to the roots that already have stages, and
    /// to the new Terraform projects that --roots names.
    #[command(after_help = "Examples:\n  pravo state create\n  pravo state create ./...")]
    Create {
        #[command(flatten)]
        roots: RootSelection,
    },
    /// Import the objects in a Terraform state, from its backend or from a file
    #[command(after_help = "Examples:\n  pravo state import-tfstate\n  pravo state \
                            import-tfstate terraform.tfstate")]
    ImportTfstate(import_tfstate::Arguments),
    /// Write the records of a Terraform project as a Terraform state
    #[command(after_help = "Example:\n  pravo state export-tfstate exported.tfstate")]
    ExportTfstate(export_tfstate::Arguments),
    /// Write Terraform's state now, and after every later change
    #[command(
        after_help = "Examples:\n  pravo state sync-tfstate\n  pravo state sync-tfstate --off"
    )]
    SyncTfstate {
        /// Stop writing Terraform's state
        #[arg(long)]
        off: bool,
    },
    /// Stop comparing the state with the Terraform state that it was imported from
    #[command(after_help = "Example:\n  pravo state retire-tfstate")]
    RetireTfstate {
        /// Stop even if Terraform's state or its backend has changed since the import
        #[arg(long)]
        force: bool,
    },
    /// Move pravo's state into the backend that the .tf files name, so that a team can share it
    #[command(after_help = "Example:\n  pravo state share")]
    Share {
        /// Log in with the environment's credentials, even if the backend block has its own
        #[arg(long)]
        use_environment: bool,
    },
    /// Print the current records as JSON, including sensitive values
    #[command(after_help = "Example:\n  pravo state pull > state.json")]
    Pull,
    /// Show who holds the lock, or break it
    #[command(after_help = "Examples:\n  pravo state lock\n  pravo state lock --break")]
    Lock {
        /// End the lease on a remote state immediately
        #[arg(long, conflicts_with = "json")]
        r#break: bool,
        /// Print the result as JSON
        #[arg(long)]
        json: bool,
    },
    /// Record the results that a run saved locally because it could not write to the state
    #[command(after_help = "Example:\n  pravo state recover")]
    Recover {
        /// Discard results that can no longer be recorded
        #[arg(long)]
        discard: bool,
        /// Show sensitive values
        #[arg(long)]
        show_sensitive: bool,
    },
    /// Re-encrypt the state with the keys in the settings
    #[command(after_help = "Example:\n  pravo state rekey")]
    Rekey {
        /// Decrypt the state instead
        #[arg(long)]
        decrypt: bool,
    },
    /// Move the states of all stages, with their history, to where $settings.state says
    ///
    /// Change $settings.state first. This checkout remembers where the states were.
    ///
    /// After you have added stages to a root, --stage says which of them gets the existing state.
    #[command(after_help = "Examples:\n  pravo state move-to\n  pravo state move-to --stage prod")]
    MoveTo {
        /// Move to this backend instead, which you then have to name in `$settings.state`
        #[arg(value_name = "BACKEND")]
        store: Option<String>,
    },
    /// Drop old history, or purge a leaked secret from it
    #[command(
        after_help = "Examples:\n  pravo state prune --older-than 90d\n  pravo state prune \
                      --purge leaked.txt"
    )]
    Prune(prune::Arguments),
    /// Back up the state and its history to a new file
    #[command(
        after_help = "Examples:\n  pravo state backup monday.backup\n  pravo state backup --at 7 earlier.backup"
    )]
    Backup {
        /// Back up the state as it was after this transaction
        #[arg(long, value_name = "TXN")]
        at: Option<u64>,
        /// If the log is damaged, back up everything before its first unreadable entry
        #[arg(long)]
        partial: bool,
        /// The backup file, which must not exist yet
        #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
        file: PathBuf,
    },
    /// Restore a backup into an empty state
    #[command(after_help = "Example:\n  pravo state restore monday.backup")]
    Restore {
        /// The backup file
        #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
        file: PathBuf,
    },
    /// Abandon a move that cannot be finished, and make the state usable again
    #[command(after_help = "Example:\n  pravo state unfreeze")]
    Unfreeze,
}

impl From<Command> for crate::cli::Command {
    fn from(command: Command) -> Self {
        Self::State(State {
            command,
            evaluation: Evaluation::default(),
        })
    }
}

impl State {
    /// Whether the subcommand leaves the state unchanged. A pull request may run only those.
    pub(super) fn only_reads(&self) -> bool {
        use Command::{Diff, Graph, List, Lock, Log, Pull, Show};
        matches!(
            self.command,
            List { .. }
                | Show { .. }
                | Graph { .. }
                | Log { .. }
                | Diff { .. }
                | Pull
                | Lock { r#break: false, .. }
        )
    }
}

/// Opens the state, and runs a subcommand of `pravo state`.
pub(super) async fn run(
    context: &CommandContext,
    State {
        command,
        evaluation,
    }: State,
) -> Outcome {
    match &command {
        Command::Create { roots } if roots.is_given() => {
            return repository::create_states(context, roots, &evaluation);
        }
        Command::List {
            addresses,
            id,
            json,
            roots,
        } if roots.is_given() => {
            let filter = RecordFilter::new(addresses, id.clone());
            return repository::list_records(context, roots, &evaluation, &filter, *json);
        }
        Command::ImportTfstate(arguments) => arguments.refuse_pattern()?,
        _ => {}
    }

    let mut loader = context.loader(&evaluation);
    if matches!(
        command,
        Command::Create { .. } | Command::ImportTfstate(_) | Command::Restore { .. }
    ) {
        loader = loader.allowing_new_workspace();
    }
    let loader = &loader;

    // A move concerns all stages, so none has to be chosen.
    let state = &match &command {
        Command::MoveTo { store } => {
            return store::move_to(context, loader, store.as_deref()).await;
        }
        _ => loader.open_state()?,
    };
    if matches!(
        command,
        Command::Mv { .. }
            | Command::Rm { .. }
            | Command::Untaint { .. }
            | Command::ReplaceProvider { .. }
    ) {
        state.check_backend()?;
    }

    match command {
        Command::List {
            addresses,
            id,
            json,
            ..
        } => list::run(context, state, &RecordFilter::new(&addresses, id), json),
        Command::Show {
            address,
            at,
            json,
            show_sensitive,
        } => {
            let view = if at.is_some() {
                state.history()?
            } else {
                state.view()?
            };
            show(context, &*view, &address.address, at, json, show_sensitive)
        }
        Command::Graph { format } => graph(context, &*state.view()?, format),
        Command::Mv {
            from,
            to,
            to_root: None,
            ..
        } => edit::mv(context, state, &from.address, &to.address).await,
        Command::Mv {
            from,
            to,
            to_root: Some(root),
            to_stage,
            to_tags,
        } => {
            edit::mv_between(
                context,
                state,
                &from.address,
                &state.of_other_root(&root, to_stage, to_tags)?,
                &to.address,
            )
            .await
        }
        Command::Rm { addresses } => edit::rm(context, state, &addresses_of(&addresses)).await,
        Command::Untaint { address } => edit::untaint(context, state, &address.address).await,
        Command::ReplaceProvider {
            from,
            to,
            addresses,
        } => edit::replace_provider(context, state, &from, &to, &addresses_of(&addresses)).await,
        Command::Log {
            addresses,
            provider,
            all,
            json,
        } => history::log(
            context,
            &*state.history()?,
            &addresses_of(&addresses),
            provider.as_ref(),
            all,
            json,
        ),
        Command::Diff {
            from,
            to,
            show_sensitive,
        } => history::diff(context, &*state.history()?, from, to, show_sensitive),
        Command::Create { .. } => create(context, loader).await,
        Command::ImportTfstate(arguments) => import_tfstate::run(context, loader, &arguments).await,
        Command::ExportTfstate(arguments) => export_tfstate::run(context, loader, &arguments).await,
        Command::SyncTfstate { off: false } => backend::sync(context, loader),
        Command::SyncTfstate { off: true } => backend::stop_syncing(context, loader).await,
        Command::RetireTfstate { force } => backend::retire(context, loader, force).await,
        Command::Share { use_environment } => {
            backend::share(context, loader, use_environment).await
        }
        Command::Pull => pull(context, &*state.view()?),
        Command::Lock { r#break: true, .. } => store::break_lock(context, state.writable()?),
        Command::Lock { json, .. } => store::lock(context, state.store(), json),
        Command::Recover {
            discard,
            show_sensitive,
        } => store::recover(context, state, discard, show_sensitive),
        Command::Rekey { decrypt } => store::rekey(context, state, decrypt),
        Command::MoveTo { store } => store::move_to(context, loader, store.as_deref()).await,
        Command::Prune(arguments) => prune::run(context, state, &arguments),
        Command::Backup { at, partial, file } => backup::backup(
            context,
            state,
            pravo_state::BackupOptions { at, partial },
            &file,
        ),
        Command::Restore { file } => backup::restore(context, state, &file),
        Command::Unfreeze => store::unfreeze(context, state.writable()?).await,
    }
}

async fn create(context: &CommandContext, loader: &Loader) -> Outcome {
    if migration::select_backend_for_new_state(loader)? {
        let state = loader.open_state()?;
        context.terminal.line(format!(
            "This root already has a state at {}. This checkout uses it from now on.",
            state.store()
        ));
        return Ok(Done::Success);
    }

    let workspace = loader.open_for_new_state()?;
    let line = match workspace.create_state().await? {
        CreatedState::Empty(state) => format!("Created an empty state at {state}."),
        CreatedState::Accepted(state) => format!(
            "Accepted the state at {state}, with the records that it has. The next plan refreshes \
             them all."
        ),
    };
    context.terminal.line(&line);
    Ok(Done::Success)
}

/// Prints one record: the current one, or as it was after the transaction `at`.
fn show(
    context: &CommandContext,
    view: &dyn StateView,
    address: &Address,
    at: Option<u64>,
    json: bool,
    show_sensitive: bool,
) -> Outcome {
    let record = Schemas::new(&context.base).mark(record(view, address, at)?);
    let shown = View {
        paint: context.terminal.out,
        show_sensitive,
    };
    if json {
        let mut document = head("record");
        document.insert("record".into(), record_json(&record, shown));
        context.terminal.json(&Json::Object(document));
    } else {
        context.terminal.print(&record_text(&record, shown));
    }
    Ok(Done::Success)
}

fn graph(context: &CommandContext, view: &dyn StateView, format: GraphForm) -> Outcome {
    let mut edges = DependencyGraph::default();
    for (address, head) in view.heads()? {
        for dependency in head.dependencies {
            edges.edges.insert((address.clone(), dependency));
        }
        edges.nodes.insert(address);
    }
    context.terminal.print_exact(&text(&edges, format));
    Ok(Done::Success)
}

fn pull(context: &CommandContext, view: &dyn StateView) -> Outcome {
    let shown = View {
        show_sensitive: true,
        ..View::default()
    };
    let document = state_document(&view.records()?, view.last_transaction()?.as_ref(), shown);
    let text = crate::render::text::plain_json(
        &serde_json::to_string_pretty(&document).unwrap_or_default(),
    );
    context.terminal.line(&text);
    Ok(Done::Success)
}
