//! Planning: everything that is checked before and after the engine computes a plan.

pub(crate) mod advice;
mod given_variables;
pub(crate) mod lost_inputs;
pub(crate) mod moves_between_roots;
mod omissions;
pub(crate) mod outdated_inputs;
mod peer;
pub(crate) mod provenance;
mod roots;
mod scripts;
mod unmounted;
pub(crate) mod variables;

use std::collections::{BTreeSet, HashSet};
use std::path::PathBuf;

use pravo_diag::{Diagnostic, Flag, SourceMap, Subcommand, codes, message};
use pravo_engine::{Consent, Departures, Plan, Refresh};
use pravo_model::Address;
use pravo_model::plan::PlanDocument;
use pravo_model::settings::RootRemoval;
use pravo_model::specification::Kind;
use pravo_model::state::{Intent, IntentAction, StateView, Status, TransactionId};
use pravo_modules::terraform::require_current;
use pravo_terraform::mount::INCOMPATIBLE;
use pravo_tfstate::TerraformAddresses;

use self::given_variables::GivenVariables;
use super::saved::codec;
use crate::root::policies::Policies;
use crate::root::{protected, published};
use crate::sync::Syncer;
use crate::{Error, Workspace, state_check};

/// What to plan. The fields correspond to the options of `pravo plan`, and the default plans the
/// whole specification.
#[derive(Clone, Debug, Default)]
pub struct PlanOptions {
    /// Which records to refresh. `None` follows `$settings`.
    pub refresh: Option<Refresh>,
    /// Include only these addresses and their dependencies (their dependents, when destroying).
    pub targets: Vec<Address>,
    /// Skip these addresses and their dependents (their dependencies, when destroying).
    pub excludes: Vec<Address>,
    /// Replace the resources at these addresses.
    pub replace: Vec<Address>,
    /// Treat these uncertain addresses as if their objects did not exist.
    pub retry: Vec<Address>,
    /// Treat every uncertain address as if its object did not exist.
    pub retry_all: bool,
    /// Confirm that the objects at these addresses are in their provider's current location.
    pub relocate: Vec<Address>,
    /// Confirm that these provider instances reach their recorded servers at their current
    /// addresses, and keep the earlier addresses valid.
    pub also_at: Vec<Address>,
    /// Import objects that already exist instead of failing to create them, if their provider can
    /// tell.
    pub adopt: bool,
    /// Take over fields that another manager has set.
    pub force_conflicts: bool,
    /// Run these provider actions and nothing else.
    pub invoke: Vec<Address>,
    /// Check the plan against these policies in addition to those in `$settings`. Relative paths
    /// start at the root.
    pub policies: Vec<PathBuf>,
    /// The address and the ID for `pravo import`.
    pub import: Option<(Address, String)>,
}

/// What happens to a plan once it is computed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PlanUse {
    /// It is shown or saved.
    Review,
    /// The same command applies it, under the lock that it already holds.
    Apply,
}

/// A plan that has been checked against the policies.
#[derive(Clone)]
pub struct CheckedPlan {
    pub(crate) plan: Plan,
    /// The policies are kept because the later rounds of the apply are checked against them too.
    pub(crate) policies: Policies,
}

impl CheckedPlan {
    pub(crate) fn new(mut plan: Plan, policies: Policies, state: Option<&dyn StateView>) -> Self {
        policies.check(&mut plan, state);
        Self { plan, policies }
    }

    /// The planned changes, the drift and the warnings. Sensitive values are marked, but they are
    /// not removed.
    pub fn document(&self) -> &PlanDocument {
        &self.plan.document
    }

    /// Whether an apply would change nothing. The infrastructure matches the specification only if
    /// nothing is [held back](Self::held_back) either.
    pub fn is_empty(&self) -> bool {
        self.plan.is_empty() && !self.plan.writes_earlier_results()
    }

    /// The addresses that an apply would have to skip, for example because their provider points to
    /// another location. The document's warnings say why.
    pub fn held_back(&self) -> &[Address] {
        &self.plan.document.held_back
    }

    /// Errors about addresses that could not be planned. The rest of the plan can still be applied.
    pub fn blocked(&self) -> &[Diagnostic] {
        &self.plan.blocked
    }

    /// The source files that the warnings and [`CheckedPlan::blocked`] refer to.
    pub fn sources(&self) -> &SourceMap {
        &self.plan.sources
    }

    /// Whether the plan violates a policy. Such a plan cannot be applied.
    pub fn is_refused(&self) -> bool {
        !self.plan.violations.is_empty()
    }

    /// Fails with the first violation of a policy.
    pub(crate) fn require_no_violation(&self) -> Result<(), Error> {
        match self.violations().next() {
            Some((violation, sources)) => Err(Error::new(vec![violation.clone()], sources.clone())),
            None => Ok(()),
        }
    }

    /// The violations, each with the source files of its policy.
    pub fn violations(&self) -> impl Iterator<Item = (&Diagnostic, &SourceMap)> {
        self.plan.violations.iter().filter_map(|violation| {
            Some((
                &violation.diagnostic,
                self.policies.sources(violation.policy)?,
            ))
        })
    }
}

impl CheckedPlan {
    /// Wraps a plan without checking any policies. This is used to show a saved plan.
    pub fn without_policies(plan: Plan) -> Self {
        Self::new(plan, Policies::default(), None)
    }

    pub fn inner(&self) -> &Plan {
        &self.plan
    }
}

impl Workspace {
    /// Computes a plan without locking or changing the state. To apply a plan, use
    /// [`Workspace::lock`] instead.
    ///
    /// # Errors
    /// If the specification, a policy file or a provider reports an error, if the providers do not
    /// match the lock file, or if the state is missing, has gone back in time or was replaced.
    pub async fn plan(&self, options: &PlanOptions) -> Result<CheckedPlan, Error> {
        self.plan_for(PlanUse::Review, options).await
    }

    /// Checks the state, has the engine compute a plan, and adds this crate's own checks and
    /// warnings to the plan.
    pub(crate) async fn plan_for(
        &self,
        intended_use: PlanUse,
        options: &PlanOptions,
    ) -> Result<CheckedPlan, Error> {
        let policies = Policies::load(
            &self.loader,
            &self.loaded,
            &self.protect_policies(&options.policies),
        )?;

        // A plan may do without providers if it refreshes nothing, or if another root has confirmed
        // their accounts.
        if options.refresh != Some(Refresh::Off) && self.loader.pattern.accounts.is_none() {
            self.warm_up(None);
        }
        let view = self.view()?;
        let _reused = self.store.reuse_last_read();
        let state_warnings = self
            .state_check()
            .importing(options.import.is_some())
            .check(&*view)?;
        state_check::note_absence(&self.loader, &self.settings().state, &self.store, &*view)?;
        let is_synced = Syncer::active(&self.store).is_some();
        if is_synced && let Some(project) = self.root().project() {
            require_current(project, self.loader.directory(), self.loader.environment())
                .map_err(Error::of)?;
        }
        let running_apply = self.running_apply(&*view)?;

        self.loaded.providers.remote_state_reads.begin_plan();
        let root_findings = self.loaded.findings_in_background();
        let front_end = self.loaded.front_end();
        let run = self
            .engine(&front_end)
            .plan(&*view, self.engine_options(options, &*view)?)
            .relocating(&options.relocate)
            .also_at(&options.also_at)
            .applied_at_once(intended_use == PlanUse::Apply);
        let run = run.with_consent(Consent {
            adopt: options.adopt,
            force_conflicts: options.force_conflicts,
        });
        let published = published::read(&*view)?;
        let plan = run
            .publishing(self.settings().publishes, published.as_ref())
            .run()
            .await;

        // A lock-file mismatch takes precedence over plan errors.
        self.loaded.verify_providers()?;

        // What Terraform refuses matters only while it shares the state, and is said once for each
        // place.
        let mut places = HashSet::new();
        let mut is_wanted = |one: &Diagnostic| {
            one.code != INCOMPATIBLE
                || (is_synced && places.insert(one.labels.first().map(|label| label.span)))
        };
        let mut plan = plan.map_err(|mut failure| {
            failure.diagnostics.retain(&mut is_wanted);
            self.explain_failure(failure)
        })?;

        // The engine has succeeded. These checks may still refuse the plan.
        let root_warnings = self.refuse_slips(root_findings())?;
        plan.document.warnings.retain(&mut is_wanted);
        self.spell_moved_blocks(&mut plan.document.warnings, &*view)?;
        unmounted::check(self.root(), &*view, &plan.document)?;
        omissions::check_deletions(self, &plan.document)?;
        moves_between_roots::check(self, &*view, &plan.document)?;
        let unchecked = self.state_check().check_predecessor(&*view, &plan)?;
        plan.document.warnings.extend(unchecked);
        if let Some(syncer) = Syncer::active(&self.store) {
            plan.set_writes_earlier_results(syncer.awaits_write(&*view)?);
        }
        let unlisted = super::request_lists::check_replacements(self, &plan)?;
        plan.document.warnings.extend(unlisted);
        let of_scripts = scripts::warning(self);
        plan.document.warnings.extend(of_scripts);
        if self.is_destroy && !self.roots.are_known() {
            roots::check_protection_is_known(self, &plan)?;
        }
        if !self.is_destroy && !self.loader.purpose.is_test() {
            roots::check_own_state(self, &plan, published.as_ref())?;
            plan.document
                .warnings
                .extend(roots::defaults_in_use(self, &*view).await?);
        }

        Box::pin(outdated_inputs::check(self, &*view, &plan)).await?;
        Box::pin(lost_inputs::check(self, &*view, &plan)).await?;

        // The remaining findings are only warnings.
        plan.document
            .warnings
            .extend(self.roots.warnings.iter().cloned());
        plan.document.warnings.extend(
            root_warnings
                .into_iter()
                .chain(state_warnings)
                .chain(running_apply),
        );
        if !self.is_destroy {
            plan.document
                .warnings
                .extend(self.loaded.mistakes_as_warnings(is_wanted));
        }
        let omissions = omissions::warnings(self, &plan.document);
        plan.document.warnings.extend(omissions);
        if let Some(memory) = self.root().memory() {
            let of_peer = peer::warnings(memory, &plan);
            plan.document.warnings.extend(of_peer);
        }
        advice::explain_denials(
            plan.document.warnings.iter_mut().chain(&mut plan.blocked),
            self.root(),
        );
        advice::offer_retry_all(&mut plan.blocked, &self.loader);

        if intended_use == PlanUse::Apply {
            plan.set_commit(self.commit());
        }
        plan.set_login_inputs(provenance::login_inputs(self, &plan));
        plan.set_provenance(provenance::of(self, &*view, &plan)?);
        let given = GivenVariables::of(self, &*view, &plan)?;
        plan.set_given_variables(serde_json::to_string(&given).ok());
        let refusals = self.refusals(plan.document.warnings.iter().chain(&plan.blocked));
        plan.document.warnings.extend(refusals);
        Ok(CheckedPlan::new(plan, policies, Some(&*view)))
    }

    /// Fails if the `findings` about the root's files include errors, and returns the warnings
    /// otherwise. A destroy does not depend on the values that such a slip loses.
    fn refuse_slips(&self, findings: Vec<Diagnostic>) -> Result<Vec<Diagnostic>, Error> {
        let (errors, warnings): (Vec<_>, Vec<_>) =
            findings.into_iter().partition(Diagnostic::is_error);
        if errors.is_empty() || self.is_destroy {
            return Ok(warnings);
        }
        Err(Error::new(errors, self.root().sources().clone()))
    }

    /// Adds the slips, warnings, refusals and advice that may explain why the engine could not plan.
    fn explain_failure(&self, mut failure: pravo_engine::Failure) -> Error {
        let unpassed = self.loaded.self_references_besides(&failure.diagnostics);
        let habits = self
            .root()
            .warnings_in_rejected_fields(&failure.diagnostics);
        failure.diagnostics.extend(habits);
        failure.diagnostics.extend(
            self.roots
                .warnings
                .iter()
                .chain(&self.loaded.variables.warnings)
                .cloned()
                .chain(unpassed)
                .chain(self.roots.outdated.values().map(|read| read.explanation()))
                .chain(self.loaded.providers.remote_state_reads.explanations()),
        );
        failure
            .diagnostics
            .extend(self.refusals(&failure.diagnostics));
        advice::offer_init(&mut failure.diagnostics, &self.loader);
        advice::explain_denials(&mut failure.diagnostics, self.root());
        advice::offer_retry_all(&mut failure.diagnostics, &self.loader);
        self.loaded.with_sources(failure)
    }

    /// Gives the `moved` blocks that the engine suggests Terraform's addresses.
    fn spell_moved_blocks(
        &self,
        warnings: &mut [Diagnostic],
        state: &dyn StateView,
    ) -> Result<(), Error> {
        if let Some(project) = self.root().project()
            && let Some(warning) = warnings
                .iter_mut()
                .find(|warning| warning.code == codes::PLAN_REGENERATED)
        {
            let addresses = TerraformAddresses::default();
            addresses.add_state(project, state)?;
            warning.help = warning.help.map_text(|text| addresses.in_text(text));
        }
        Ok(())
    }

    /// A warning if another run is in the middle of its changes.
    fn running_apply(&self, state: &dyn StateView) -> Result<Option<Diagnostic>, Error> {
        let Some(open) = state
            .last_transaction()?
            .filter(|last| last.ended.is_none())
        else {
            return Ok(None);
        };
        let Some(lock) = self.store.lock_status()?.filter(|lock| !lock.lapsed) else {
            return Ok(None);
        };
        // The transaction may be that of a killed run, and the lock this run's own.
        let origin = state.origin(TransactionId(open.id))?;
        if origin.is_none_or(|origin| origin.run != lock.holder.origin.run) {
            return Ok(None);
        }

        let mut queue = Subcommand::Apply
            .with_flag(Flag::Wait)
            .with_word("10m")
            .with_word("FILE");
        // The saved plan of several roots is not applied in one of them.
        if self.loader.pattern.selected_as.is_some() {
            queue = queue.as_written();
        }
        let warning = Diagnostic::warning(
            "plan.concurrent",
            "this plan was made while another run was changing the state",
        )
        .with_detail(format!(
            "That run is {}. The plan may repeat or revert its changes.",
            lock.holder
        ))
        .with_help(message!(
            "if the two concern different objects, a saved plan stays valid, and {} queues it\n\
             if that run has died, plan again once its lock has expired, to see what it has left \
             unfinished",
            queue
        ));
        Ok(Some(warning))
    }

    /// Whether the next plan will stop at a create that was interrupted, because pravo cannot look
    /// its object up.
    pub(crate) fn has_uncertain_create(&self) -> Result<bool, Error> {
        let view = self.view()?;
        let is_uncertain = |intent: &Intent| {
            let planned = intent.record.as_ref();
            intent.action == IntentAction::Create && planned.is_some_and(|one| one.object.is_none())
        };
        let mut heads = view.heads()?.into_iter();
        Ok(heads.any(|(_, head)| head.status == Status::Uncertain)
            || view.abandoned()?.iter().any(is_uncertain))
    }

    /// Converts the options to the engine's.
    fn engine_options(
        &self,
        options: &PlanOptions,
        state: &dyn StateView,
    ) -> Result<pravo_engine::PlanOptions, Error> {
        let mut departures = Departures::default();
        departures.forget.clone_from(&self.settings().forget);
        if self.settings().removal == Some(RootRemoval::Forget) {
            let heads = state.heads()?.into_iter();
            let resources = heads.filter(|(_, head)| head.kind == Kind::Resource);
            departures.forget = resources.map(|(address, _)| (address, None)).collect();
        }

        let refresh = match options.refresh {
            Some(refresh) => refresh,
            None if self.settings().refresh_all => Refresh::All,
            None => Refresh::Aged,
        };
        Ok(pravo_engine::PlanOptions {
            refresh,
            destroy: self.is_destroy,
            departures,
            targets: options.targets.clone(),
            excludes: options.excludes.clone(),
            replace: options.replace.clone(),
            retry: if options.retry_all {
                uncertain(state)?
            } else {
                options.retry.clone()
            },
            invoke: options.invoke.clone(),
            import: options.import.clone(),
            lock: self.lock_file_hash.clone(),
            tags: codec::encode(self.root().tags().arguments(), &self.loaded.variables.saved),
            ..pravo_engine::PlanOptions::default()
        })
    }

    /// Returns the policies in `$settings` followed by `extra`, without duplicates, and prevents
    /// components from changing them.
    pub(crate) fn protect_policies(&self, extra: &[PathBuf]) -> Vec<PathBuf> {
        let mut paths: Vec<PathBuf> = self
            .settings()
            .policies
            .iter()
            .map(PathBuf::from)
            .chain(extra.iter().cloned())
            .collect();
        let mut absolute = BTreeSet::new();
        paths.retain(|path| absolute.insert(self.loader.directory().join(path)));
        self.loaded
            .providers
            .protect(absolute.into_iter().map(protected::policy));
        paths
    }
}

/// The addresses whose creation was interrupted.
fn uncertain(state: &dyn StateView) -> Result<Vec<Address>, Error> {
    let recorded = state
        .heads()?
        .into_iter()
        .filter(|(_, head)| head.status == Status::Uncertain)
        .map(|(address, _)| address);
    let begun = state
        .abandoned()?
        .into_iter()
        .filter(|intent| intent.action == IntentAction::Create)
        .map(|intent| intent.address);
    Ok(recorded.chain(begun).collect())
}
