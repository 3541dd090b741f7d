//! `pravo init`: finds the providers, asks for approval, and writes the lock file.

mod modules;
mod provisioners;
pub(super) mod report;

use std::path::PathBuf;

use clap::{Args, ValueHint};
use pravo_legacy::Proposal;
use pravo_registry::binary::Platform;
use pravo_registry::{LockFile, Package};
use pravo_terraform::test_run::DEFAULT_DIRECTORY;
use pravo_workspace::Loader;
use pravo_workspace::init::connections::{self, Connections};
use pravo_workspace::init::{InitOptions, Installation, Resolution, inputs};

use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome};

const ONLY_YES: &str = "Only 'yes' will be accepted; pravo init --approve approves without asking.";

const HOW_TO_DECLINE: &str = "To decline a need, leave it out of $allow, as in $allow: env: [].";

/// How often connections are proposed. Each round may approve the provider whose data source names
/// the host of the next one.
const MAX_ROUNDS: usize = 8;

/// `pravo init`
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:\n  pravo init --approve\n  pravo init ./...")]
pub struct Init {
    /// Options of the evaluation.
    #[command(flatten)]
    pub evaluation: Evaluation,
    /// Approve the providers' permissions without asking
    #[arg(long)]
    pub approve: bool,
    /// Select the newest matching versions instead of those in pravo.lock
    #[arg(long)]
    pub upgrade: bool,
    /// With --upgrade, upgrade only these providers, such as hashicorp/aws
    #[arg(value_name = "PROVIDER", requires = "upgrade", value_parser = |text: &str| text.parse().or_else(|_| Package::from_short(text)))]
    pub providers: Vec<Package>,
    /// Install the providers in pravo.lock, and fail if the file lacks a pin or an approval
    #[arg(long, conflicts_with_all = ["approve", "upgrade"])]
    pub check: bool,
    /// Remove from pravo.lock the providers, modules and approvals that this code does not need
    #[arg(long, conflicts_with = "check")]
    prune: bool,
    /// Look for providers in this directory first; repeatable
    #[arg(long = "provider-dir", alias = "plugin-dir", value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub provider_dirs: Vec<PathBuf>,
    /// Also lock Terraform providers for this platform, such as darwin_arm64; repeatable
    #[arg(long = "platform", value_name = "OS_ARCH")]
    pub platforms: Vec<Platform>,
    /// Also install the modules and providers of the .tftest.hcl files in this directory
    #[arg(long, hide = true, default_value = DEFAULT_DIRECTORY)]
    test_directory: PathBuf,
    /// Use neither a backend nor a workspace
    #[arg(long, hide = true)]
    without_state: bool,
    /// Like --without-state, and install what is not approved only for validation
    #[arg(long, hide = true, conflicts_with = "check")]
    for_validation: bool,
    /// Fail instead of changing .terraform.lock.hcl
    #[arg(long, hide = true)]
    keep_terraform_lock: bool,
    /// The roots to run in.
    #[command(flatten)]
    pub(super) roots: super::repository::RootSelection,
}

/// Resolves and installs the providers and modules, asks for any approvals that they need, and
/// writes the lock file. With `--check`, fails instead if the lock file would have to change.
pub(super) async fn run(context: &CommandContext, arguments: &Init) -> Outcome {
    let terminal = &context.terminal;
    let mut loader = context.loader(&arguments.evaluation);
    if arguments.without_state || arguments.for_validation {
        loader = loader.without_state();
    }
    let loader = &loader;

    let mut options = InitOptions::default();
    options.upgrade = arguments.upgrade && arguments.providers.is_empty();
    options.upgraded = arguments.providers.clone();
    options.provider_dirs = arguments.provider_dirs.clone();
    options.platforms = arguments.platforms.clone();
    options.prune = arguments.prune;
    options.check = arguments.check;
    options.keeps_terraform_lock = arguments.keep_terraform_lock;

    let mut installation = resolve(context, loader, arguments, &options).await?;
    let before = installation.previous.clone().unwrap_or_default();
    let lock = installation.approved.lock();
    if arguments.check && !before.covers(&lock) {
        return Err(report::outdated(installation.previous.as_ref(), &lock));
    }

    // Show what the code needs, and get approval before the cache is filled.
    terminal.print(&modules::describe(&lock, &before));
    terminal.print(&report::describe(
        if arguments.approve {
            &installation.approved
        } else {
            &installation.found
        },
        &before,
        loader.environment(),
    ));
    let may_skip_approval =
        arguments.for_validation && !arguments.approve && installation.may_skip_approval(loader);
    if may_skip_approval && !is_approved(&installation) {
        return install_unapproved(context, loader, &installation).await;
    }
    let has_providers =
        arguments.approve || confirm_needs(context, &installation.found, &before).await;
    if !has_providers || !confirm_commands(context, &installation, arguments).await {
        terminal.note("Nothing was approved, and pravo.lock was not written.");
        return Ok(Done::Failed);
    }

    installation.fill_cache(loader).await?;
    if arguments.check {
        let unapproved = connections::unapproved(loader, &lock).await;
        if !unapproved.is_empty() {
            return Err(report::needs_init(report::OUTDATED, &unapproved));
        }
    }
    let has_new_providers = !arguments.check && installation.write_lock(loader)?;

    // The specification can name further files and hosts for the installed providers.
    let proposals = inputs::propose(loader, &installation.approved);
    if may_skip_approval && proposals.iter().any(|proposal| proposal.is_required) {
        return install_unapproved(context, loader, &installation).await;
    }
    let has_new_inputs = !may_skip_approval
        && approve_inputs(
            context,
            loader,
            arguments,
            &proposals,
            &mut installation.approved,
        )
        .await?;

    // The run that installs providers does not also use them with the operator's credentials.
    let data = if has_new_providers {
        connections::Data::Recorded
    } else {
        connections::Data::Current
    };
    let has_new_connections = !arguments.check
        && !may_skip_approval
        && approve_connections(
            context,
            loader,
            &installation.approved.lock(),
            data,
            arguments.approve,
        )
        .await?;

    let unused = report::unused(&installation.approved, arguments.check.then_some(&before));
    if !unused.is_empty() {
        let heading = if arguments.prune {
            "Removed from pravo.lock:"
        } else {
            report::UNUSED
        };
        terminal.note(&format!("{heading}\n  {}", unused.join("\n  ")));
    }
    let has_changed = has_new_providers || has_new_inputs || has_new_connections;
    terminal.line(
        if !installation.has_imports && lock == LockFile::default() {
            "The specification imports no providers."
        } else if has_changed {
            "\npravo.lock was written. Keep it in version control."
        } else {
            "\npravo.lock is up to date."
        },
    );
    Ok(Done::Success)
}

/// Resolves the providers and modules to install.
///
/// This includes what the helper modules of Terraform's tests need. In a Terraform project, they
/// are left out with a note if they alone would make `init` fail or ask for approval.
async fn resolve(
    context: &CommandContext,
    loader: &Loader,
    arguments: &Init,
    options: &InitOptions,
) -> Result<Installation, Failure> {
    if loader
        .terraform_tests(&arguments.test_directory)?
        .is_empty()
    {
        return Ok(Installation::resolve(loader, options).await?);
    }

    let can_finish = |installation: &Installation| match &installation.previous {
        Some(lock) if arguments.check => lock.covers(&installation.approved.lock()),
        _ => {
            arguments.approve
                || is_approved(installation)
                || (arguments.for_validation && installation.may_skip_approval(loader))
        }
    };
    let with_tests = loader
        .clone()
        .with_test_directory(&arguments.test_directory);
    let with_tests = match Installation::resolve(&with_tests, options).await {
        Ok(installation) if can_finish(&installation) => return Ok(installation),
        other => other,
    };

    if !pravo_terraform::tree::is_project(loader.directory()) {
        return Ok(with_tests?);
    }
    let without_tests = Installation::resolve(loader, options).await?;
    let reason = match with_tests {
        Ok(installation) if !can_finish(&without_tests) => return Ok(installation),
        Ok(_) => "they need an approval; run pravo init --approve".to_owned(),
        Err(error) => error
            .diagnostics
            .first()
            .map(|first| first.summary.clone())
            .unwrap_or_default(),
    };
    context.terminal.note(&format!(
        "Note: the helper modules of the tests were not installed: {reason}"
    ));
    Ok(without_tests)
}

/// Whether the existing lock file already approves all needs, signers and provisioners.
fn is_approved(installation: &Installation) -> bool {
    let before = installation.previous.clone().unwrap_or_default();
    report::unapproved(&installation.found, &before).is_empty()
        && installation.new_commands.is_empty()
}

/// Installs the providers without any permissions, which is enough for validation and mocks.
async fn install_unapproved(
    context: &CommandContext,
    loader: &Loader,
    installation: &Installation,
) -> Outcome {
    installation.install_unapproved(loader).await?;
    context.terminal.line(
        "\nNothing was approved. The providers can validate the code and be mocked in tests, with \
         no access to files, environment variables or the network.",
    );
    Ok(Done::Success)
}

/// Asks about the capabilities and signers that are not approved yet.
async fn confirm_needs(
    context: &CommandContext,
    resolution: &Resolution,
    before: &LockFile,
) -> bool {
    let unapproved = report::unapproved(resolution, before);
    let explanation = format!("{}\n{HOW_TO_DECLINE}\n{ONLY_YES}", unapproved.join("\n"));
    unapproved.is_empty()
        || context
            .terminal
            .confirm(
                "Do you approve what these providers need?",
                &explanation,
                &context.interrupt,
            )
            .await
}

/// Shows the provisioners that are not approved yet, and asks about them.
async fn confirm_commands(
    context: &CommandContext,
    installation: &Installation,
    arguments: &Init,
) -> bool {
    let Some(description) = provisioners::describe(installation) else {
        return true;
    };
    context.terminal.line(&description);
    arguments.approve
        || context
            .terminal
            .confirm("May these commands run?", ONLY_YES, &context.interrupt)
            .await
}

/// Asks about the files and hosts that the specification names, and adds them to the lock file.
/// Returns whether it has changed.
async fn approve_inputs(
    context: &CommandContext,
    loader: &Loader,
    arguments: &Init,
    proposals: &[Proposal],
    resolution: &mut Resolution,
) -> Result<bool, Failure> {
    let is_required = proposals.iter().any(|proposal| proposal.is_required);
    let lines: Vec<String> = proposals.iter().map(ToString::to_string).collect();
    if arguments.check && is_required {
        return Err(report::needs_init(report::OUTDATED, &lines));
    }
    if arguments.check || proposals.is_empty() {
        return Ok(false);
    }

    context.terminal.line(&format!("\n{}", lines.join("\n")));
    if !arguments.approve
        && !context
            .terminal
            .confirm(
                "May these providers have this access?",
                ONLY_YES,
                &context.interrupt,
            )
            .await
    {
        let refusal = Failure::message(
            "init.not_approved",
            "these permissions were not approved, and pravo.lock does not have them",
        );
        return if is_required { Err(refusal) } else { Ok(false) };
    }
    Ok(inputs::grant(loader, resolution, proposals)?)
}

/// Asks about the clusters and proxies that are not approved yet, and adds them to the lock file.
/// Returns whether it has changed.
pub(crate) async fn approve_connections(
    context: &CommandContext,
    loader: &Loader,
    lock: &LockFile,
    data: connections::Data,
    without_asking: bool,
) -> Result<bool, Failure> {
    let mut lock = lock.clone();
    let mut has_changed = false;
    for _ in 0..MAX_ROUNDS {
        let Some(connections) = Connections::propose_with(loader, &lock, data).await? else {
            break;
        };
        context
            .terminal
            .line(&format!("\n{}", connections.lines().join("\n")));

        if !without_asking
            && connections.need_approval()
            && !context
                .terminal
                .confirm(
                    "Do you approve these connections?",
                    ONLY_YES,
                    &context.interrupt,
                )
                .await
        {
            return Err(Failure::message(
                "init.not_approved",
                "the connections were not approved, and pravo.lock does not have them",
            ));
        }

        let next = connections.next_round();
        has_changed |= connections.grant(loader)?;
        let Some(next) = next else { break };
        lock = next;
    }
    Ok(has_changed)
}
