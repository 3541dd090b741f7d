//! `pravo init`: finds the providers, asks for approval, and writes the lock file.

mod modules;
mod provisioners;
pub(crate) mod question;
pub(super) mod report;

use std::path::PathBuf;

use clap::{Args, ValueHint};
use pravo_diag::{Flag, Subcommand, message};
use pravo_legacy::Proposal;
use pravo_registry::binary::Platform;
use pravo_registry::{LockFile, Package};
use pravo_terraform::test_run::DEFAULT_DIRECTORY;
use pravo_workspace::init::connections::{self, ConnectionOptions, Connections, RevisionExtent};
use pravo_workspace::init::{InitOptions, Installation, Resolution, inputs, preview};
use pravo_workspace::scratch::terraform_tests;
use pravo_workspace::{Loader, migration};

use self::question::ApprovalQuestion;
use self::report::{NewLines, ProviderReview};
use super::refused;
use crate::context::CommandContext;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Failure, Outcome, registry_failure};

/// How often connections are proposed. Each round may approve the provider whose data source names
/// the host of the next one.
const MAX_ROUNDS: usize = 8;

/// `pravo init`
#[derive(Clone, Debug, Default, Args)]
#[command(after_help = "Examples:\n  pravo init --approve\n  pravo init ./...")]
pub(crate) struct Init {
    /// Options of the evaluation.
    #[command(flatten)]
    pub(crate) evaluation: Evaluation,
    /// Approve the providers' permissions without asking
    #[arg(long)]
    pub(crate) approve: bool,
    /// Select the newest matching versions instead of those in pravo.lock
    #[arg(long)]
    pub(crate) upgrade: bool,
    /// With --upgrade, upgrade only these providers, such as hashicorp/aws
    #[arg(value_name = "PROVIDER", requires = "upgrade", value_parser = parse_provider)]
    pub(crate) providers: Vec<Package>,
    /// Install the providers in pravo.lock, and fail if the file lacks a pin or an approval
    #[arg(long, conflicts_with_all = ["approve", "upgrade"])]
    pub(crate) check: bool,
    /// Remove from pravo.lock the providers, modules and approvals that this code does not need
    #[arg(long, conflicts_with = "check")]
    pub(crate) prune: bool,
    /// Look for providers in this directory first; repeatable
    #[arg(long = "provider-dir", alias = "plugin-dir", value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) provider_dirs: Vec<PathBuf>,
    /// Also lock Terraform providers for this platform, such as darwin_arm64; repeatable
    #[arg(long = "platform", value_name = "OS_ARCH")]
    pub(crate) platforms: Vec<Platform>,
    /// Also install the modules and providers of the .tftest.hcl files in this directory
    #[arg(long, hide = true, default_value = DEFAULT_DIRECTORY)]
    pub(crate) test_directory: PathBuf,
    /// What the installation is for. Only Terraform mode chooses this.
    #[arg(skip)]
    pub(crate) purpose: InitPurpose,
    /// Whether to fail instead of changing `.terraform.lock.hcl`, as `-lockfile=readonly` asks.
    #[arg(skip)]
    pub(crate) keeps_terraform_lock: bool,
    /// Whether pravo was started as `terraform` or `tofu`.
    #[arg(skip)]
    pub(crate) is_terraform_mode: bool,
    /// With a pattern, initialise only the roots that a plan with the same --since may need
    #[arg(long, value_name = "REF", requires = "patterns")]
    pub(crate) since: Option<String>,
    /// The roots to run in.
    #[command(flatten)]
    pub(crate) roots: super::repository::RootSelection,
}

/// What `init` installs the providers and modules for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum InitPurpose {
    /// Plans and applies.
    #[default]
    Running,
    /// Only the lock file, so neither a backend nor a workspace is used.
    Locking,
    /// Like `Locking`, but what is not approved is installed without permissions.
    Validation,
}

/// Parses the name of a provider to upgrade, which may be short, as in `hashicorp/aws`.
pub(crate) fn parse_provider(text: &str) -> Result<Package, String> {
    let package = text.parse().or_else(|_| Package::from_short(text));
    package.map_err(|error| error.to_string())
}

impl Init {
    /// Whether the command may use a backend and a workspace.
    pub(super) fn uses_state(&self) -> bool {
        self.purpose == InitPurpose::Running
    }

    fn is_for_validation(&self) -> bool {
        self.purpose == InitPurpose::Validation
    }
}

/// Installs what the root needs, and finds a state that a colleague has created in its backend.
pub(super) async fn run(context: &CommandContext, arguments: &Init) -> Outcome {
    if !arguments.uses_state() {
        return install(context, arguments).await;
    }
    let loader = context.loader(&arguments.evaluation);
    migration::follow_edited_backend(&loader).await?;

    // The settings cannot be evaluated until the modules are installed.
    let done = install(context, arguments).await?;
    migration::find_state_in_backend(&loader);
    Ok(done)
}

/// Resolves and installs the providers and modules, asks for any approvals that they need, and
/// writes the lock file. With `--check`, fails instead if the lock file would have to change.
///
/// Approval comes in three steps, because each needs the one before it: the providers, then the
/// files and hosts that the code names, and then the connections that the providers' settings lead
/// to. Each step writes the lock file, so a refusal keeps what was approved before it. For
/// validation, missing approvals lead to an installation without permissions instead of a question.
async fn install(context: &CommandContext, arguments: &Init) -> Outcome {
    let mut question = ApprovalQuestion::new(context, arguments.approve);
    let outcome = install_in_steps(context, arguments, &mut question).await;

    // The approvals of the steps before a failure are in the lock file too.
    question.print_record();
    outcome
}

async fn install_in_steps(
    context: &CommandContext,
    arguments: &Init,
    question: &mut ApprovalQuestion<'_>,
) -> Outcome {
    let terminal = &context.terminal;
    let mut loader = context.loader(&arguments.evaluation);
    if !arguments.uses_state() {
        loader = loader.without_state();
    }
    let loader = &loader;

    let options = InitOptions {
        upgrade: arguments.upgrade && arguments.providers.is_empty(),
        upgraded: arguments.providers.clone(),
        provider_dirs: arguments.provider_dirs.clone(),
        platforms: arguments.platforms.clone(),
        prune: arguments.prune,
        check: arguments.check,
        keeps_terraform_lock: arguments.keeps_terraform_lock,
    };

    let mut installation = resolve(context, loader, arguments, &options).await?;
    // A provider that has left the code may still have objects to delete. A fresh checkout sees them
    // only through its backend. If that cannot be initialised, the plan reports why.
    if arguments.uses_state()
        && !installation.approved.unused.is_empty()
        && let Ok(true) = migration::init_synced_backend(&loader.in_any_stage()).await
    {
        installation = resolve(context, loader, arguments, &options).await?;
    }
    let before = installation.previous.clone().unwrap_or_default();
    let lock = installation.approved.lock();
    let review = ProviderReview::of(&installation, &before);
    if arguments.check && !before.covers(&lock) {
        return Err(report::outdated(
            installation.previous.is_some(),
            &lock,
            &review,
        ));
    }

    // Show what the code needs, and get approval before any provider runs with a permission.
    question.set_lock(lock.clone());
    let new_lines = if arguments.approve {
        NewLines::Approved
    } else if question.is_below_output() && !arguments.is_for_validation() {
        NewLines::LeftToQuestion
    } else {
        NewLines::NotApproved
    };
    terminal.print(&modules::describe(&lock, &before));
    terminal.print_wrapped(review.listing(new_lines));
    if installation.approved.binaries().next().is_some()
        && let Some(note) = pravo_legacy::confinement_note(loader.environment())
    {
        terminal.note(note);
    }
    let may_skip_approval = arguments.is_for_validation()
        && !arguments.approve
        && installation.may_skip_approval(loader);
    if may_skip_approval && !is_approved(&installation) {
        return install_unapproved(context, loader, &installation).await;
    }
    if !approve_providers(context, loader, arguments, question, &installation, &review).await {
        terminal.note("Nothing was approved, and pravo.lock was not written.");
        // Terraform mode adds advice of its own.
        if !terminal.can_ask() && !arguments.is_terraform_mode {
            terminal.note(report::how_to_approve());
        }
        return Ok(Done::Failed);
    }

    installation.fill_cache(loader).await?;
    if arguments.check
        && let Some(lacking) = connections::unapproved(loader, &lock).await
    {
        return Err(report::lacks_approvals(&lacking.request(), lacking.lock()));
    }
    let has_new_providers = !arguments.check && installation.write_lock(loader)?;
    question.record(&review.request().changes);

    // The specification can name further files and hosts for the installed providers.
    let proposals = inputs::propose(loader, &installation.approved);
    if may_skip_approval && proposals.iter().any(|proposal| proposal.is_required) {
        return install_unapproved(context, loader, &installation).await;
    }
    let has_new_inputs = !may_skip_approval
        && approve_inputs(
            loader,
            arguments,
            question,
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
    let options = ConnectionOptions {
        before: &before,
        data,
        extent: revision_extent(arguments, question),
    };
    let has_new_connections = !arguments.check
        && !may_skip_approval
        && approve_connections(loader, question, &installation.approved.lock(), options).await?;
    let has_new_choices = !arguments.check
        && !may_skip_approval
        && approve_refused(context, loader, question, options).await?;

    let unused = report::unused(&installation.approved, arguments.check.then_some(&before));
    if !unused.is_empty() {
        let heading = if arguments.prune {
            "Removed from pravo.lock:".into()
        } else {
            report::unused_entries_note()
        };
        terminal.note(message!("{}\n  {}", heading, unused.join("\n  ")));
    }
    let has_changed = has_new_providers || has_new_inputs || has_new_connections || has_new_choices;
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

/// How far `init` may revise the approvals of instances.
///
/// A pipeline runs Terraform's `init` without the variables and the workspace of its plan. So what
/// that command does not need may be needed a moment later, and has to stay.
fn revision_extent(arguments: &Init, question: &ApprovalQuestion<'_>) -> RevisionExtent {
    if arguments.prune {
        RevisionExtent::Prune
    } else if arguments.is_terraform_mode && !arguments.approve && !question.is_for_person() {
        RevisionExtent::OnlyMissing
    } else {
        RevisionExtent::Update
    }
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
    if terraform_tests(loader, &arguments.test_directory)?.is_empty() {
        return Ok(Installation::resolve(loader, options).await?);
    }

    let can_finish = |installation: &Installation| match &installation.previous {
        Some(lock) if arguments.check => lock.covers(&installation.approved.lock()),
        _ => {
            arguments.approve
                || is_approved(installation)
                || (arguments.is_for_validation() && installation.may_skip_approval(loader))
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
        Ok(_) => message!(
            "they need an approval; run {}",
            Subcommand::Init.with_flag(Flag::Approve)
        ),
        Err(error) => error
            .diagnostics
            .first()
            .map(|first| first.summary.clone())
            .unwrap_or_default(),
    };
    context.terminal.note(message!(
        "Note: the helper modules of the tests were not installed: {}",
        reason
    ));
    Ok(without_tests)
}

/// Whether the existing lock file already approves all needs, signers and provisioners.
fn is_approved(installation: &Installation) -> bool {
    let before = installation.previous.clone().unwrap_or_default();
    ProviderReview::of(installation, &before)
        .request()
        .is_empty()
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

/// Asks about the signers, permissions and provisioners that are not approved yet. If there are
/// any, a question on a terminal also has the inputs and connections that can be foreseen.
async fn approve_providers(
    context: &CommandContext,
    loader: &Loader,
    arguments: &Init,
    question: &mut ApprovalQuestion<'_>,
    installation: &Installation,
    review: &ProviderReview<'_>,
) -> bool {
    let commands = provisioners::describe(installation);
    if let Some(commands) = &commands
        && !question.is_below_output()
    {
        context.terminal.line(commands);
    }

    // A person who declines what an upgrade needs has to keep the earlier release. So an upgrade is
    // previewed too, before the lock file is written.
    let mut request = review.request();
    if question.open_part(&request).is_empty() && commands.is_none() && !review.replaces_binary() {
        return true;
    }

    // The preview starts providers that nobody has approved. Its only purpose is to spare a person
    // a second question, so a script or a pipeline never gets it.
    let later = if question.is_for_person() && !arguments.check {
        preview::before_installing(loader, installation).await
    } else {
        None
    };
    match later {
        Some(later) => {
            question.print(&later.lines, &later.lines);
            question.set_hosts_known();
            request.append(later);
        }
        None => request.changes.extend(review.written_permissions()),
    }
    question.ask(&request, commands.as_deref()).await
}

/// Asks about the files and hosts that the specification names, and adds them to the lock file.
/// Returns whether it has changed.
///
/// A refusal fails `init` only if a proposal is required, or if the question has also covered
/// connections. With `--check`, nothing is asked or written, and only a required proposal is an
/// error.
async fn approve_inputs(
    loader: &Loader,
    arguments: &Init,
    question: &mut ApprovalQuestion<'_>,
    proposals: &[Proposal],
    resolution: &mut Resolution,
) -> Result<bool, Failure> {
    let is_required = proposals.iter().any(|proposal| proposal.is_required);
    let mut request = inputs::describe(resolution, proposals);
    if arguments.check && is_required {
        return Err(report::lacks_approvals(&request, &resolution.lock()));
    }
    if arguments.check || proposals.is_empty() {
        return Ok(false);
    }
    let of_inputs = request.changes.clone();

    // If there has to be a question, it also covers the connections, which come next.
    let mut has_connections = false;
    if !question.open_part(&request).is_empty()
        && let Some(connections) = preview::connections(loader, resolution, proposals).await
    {
        has_connections = !question.open_part(&connections).is_empty();
        question.set_hosts_known();
        request.append(connections);
    }

    question.print(&request.lines, &request.lines);
    if !question.ask(&request, None).await {
        return if is_required || has_connections {
            Err(report::not_approved())
        } else {
            Ok(false)
        };
    }
    let has_changed = inputs::grant(loader, resolution, proposals)?;
    question.record(&of_inputs);
    Ok(has_changed)
}

/// Asks about what providers have been refused. Returns whether the lock file has changed.
///
/// A new host may need a proxy, or let a data source be read that names further hosts. So each
/// approval is followed by another look at the connections, which may itself be refused.
async fn approve_refused(
    context: &CommandContext,
    loader: &Loader,
    question: &mut ApprovalQuestion<'_>,
    options: ConnectionOptions<'_>,
) -> Result<bool, Failure> {
    let mut has_changed = false;
    for _ in 0..MAX_ROUNDS {
        if !refused::ask_in_init(context, loader, question.approves_all()).await? {
            break;
        }
        has_changed = true;
        let lock = LockFile::read(loader.directory()).map_err(|error| registry_failure(&error))?;
        approve_connections(loader, question, &lock.unwrap_or_default(), options).await?;
    }
    Ok(has_changed)
}

/// Asks about the clusters and proxies that are not approved yet, and adds them to the lock file.
/// Returns whether it has changed.
///
/// An approval may let a data source be read that names further hosts, so this goes on for up to
/// `MAX_ROUNDS` rounds. Each round writes the lock file, and a refusal keeps what earlier rounds
/// have approved.
pub(crate) async fn approve_connections(
    loader: &Loader,
    question: &mut ApprovalQuestion<'_>,
    lock: &LockFile,
    options: ConnectionOptions<'_>,
) -> Result<bool, Failure> {
    let mut lock = lock.clone();
    let mut has_changed = false;
    for _ in 0..MAX_ROUNDS {
        let Some(connections) = Connections::propose_with(loader, &lock, options).await? else {
            break;
        };
        let request = connections.request();
        question.set_hosts_known();
        question.set_lock(connections.lock().clone());
        question.print(connections.lines(), connections.needed());
        if !question.ask(&request, None).await {
            return Err(report::not_approved());
        }

        let next = connections.next_round();
        has_changed |= connections.grant(loader)?;
        question.record(&request.changes);
        let Some(next) = next else { break };
        lock = next;
    }
    question.set_hosts_known();
    question.print_record();
    Ok(has_changed)
}
