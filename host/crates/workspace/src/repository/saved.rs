//! The file in which `plan --out` saves the plans of several roots.
//!
//! The first line names the format, and the second is a [`Header`] in JSON. The plans of the roots
//! follow, each as an ordinary plan file that is sealed or encrypted for its own root.

use std::path::{Path, PathBuf};

use pravo_diag::Diagnostic;
use pravo_engine::{Plan, Refresh, SealedPlanFile};
use pravo_state::Keys;
use serde::{Deserialize, Serialize};

use super::schedule::in_parallel;
use super::selection::share_of;
use super::{Repository, RepositoryPlan, RepositoryRoot, RepositoryTask, RootReview, RunScope};
use crate::base::advice::save_new_plan;
use crate::loader::gitignore::RulePlacement;
use crate::run::saved::{EncodedPlan, decode_plan, read_plan_file, start_of_file, write_plan_file};
use crate::{Error, Loader, PlanOptions, PlanParts};

/// The first line of the file. It starts like the plan file of a single root, so that `--out` may
/// overwrite either kind of file with the other.
const MAGIC: &[u8] = b"pravo plan of roots 1\n";

#[derive(Serialize, Deserialize)]
struct Header {
    destroy: bool,
    /// Missing in a plan from 0.7.0.
    #[serde(default)]
    scope: RunScope,
    /// The options with which the apply plans each root again.
    refresh: Option<SavedRefresh>,
    retry_all: bool,
    adopt: bool,
    force_conflicts: bool,
    roots: Vec<RootReview>,
    /// The size of each root's plan in bytes, which is 0 if it has none.
    sizes: Vec<usize>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum SavedRefresh {
    Aged,
    Expired,
    All,
    Off,
}

impl RepositoryPlan {
    /// Writes a plan that was made with [`PlanKeeping::File`](super::PlanKeeping::File).
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn save(mut self, base: &Loader, file: &Path) -> Result<(), Error> {
        let plans: Vec<_> = self.roots.iter_mut().map(|root| root.plan.take()).collect();
        let size = |plan: &Option<EncodedPlan>| plan.as_ref().map_or(0, |plan| plan.bytes.len());
        let header = Header {
            destroy: self.is_destroy,
            scope: self.scope,
            refresh: self.options.refresh.map(|refresh| match refresh {
                Refresh::Aged => SavedRefresh::Aged,
                Refresh::Expired => SavedRefresh::Expired,
                Refresh::All => SavedRefresh::All,
                Refresh::Off => SavedRefresh::Off,
            }),
            retry_all: self.options.retry_all,
            adopt: self.options.adopt,
            force_conflicts: self.options.force_conflicts,
            roots: self.roots,
            sizes: plans.iter().map(size).collect(),
        };
        let header = serde_json::to_vec(&header)
            .map_err(|error| Error::message("plan.file", error.to_string()))?;

        let mut whole = EncodedPlan {
            bytes: [MAGIC, &header, b"\n"].concat(),
            git_rule: None,
        };
        for plan in plans.into_iter().flatten() {
            whole.bytes.extend(plan.bytes);
            // A new `.gitignore` must not change the files that any of the plans has read.
            if whole.git_rule != Some(RulePlacement::Private) {
                whole.git_rule = plan.git_rule.or(whole.git_rule);
            }
        }
        write_plan_file(base, file, &whole)
    }

    /// Reads a saved plan of several roots. Returns `None` for any other file.
    ///
    /// # Errors
    /// If it is such a plan, but is damaged.
    pub fn read(base: &Loader, file: &Path) -> Result<Option<Self>, Error> {
        // The start of a pipe could not be read a second time.
        if !base.resolve(file).is_file() || !start_of_file(&base.context, file)?.starts_with(MAGIC)
        {
            return Ok(None);
        }
        let plan = Self::parse(&read_plan_file(base, file)?, file).ok_or_else(|| {
            let summary = format!("{}: the plan file is damaged", file.display());
            let error = Diagnostic::error("plan.file", summary);
            Error::of(error.with_help(save_new_plan()))
        })?;
        Ok(Some(plan))
    }

    fn parse(bytes: &[u8], file: &Path) -> Option<Self> {
        let mut lines = bytes.strip_prefix(MAGIC)?.splitn(2, |byte| *byte == b'\n');
        let mut header: Header = serde_json::from_slice(lines.next()?).ok()?;
        let mut rest = lines.next()?;
        for (root, size) in header.roots.iter_mut().zip(&header.sizes) {
            let (plan, after) = rest.split_at_checked(*size)?;
            root.plan = (!plan.is_empty()).then(|| EncodedPlan {
                bytes: plan.to_vec(),
                git_rule: None,
            });
            rest = after;
        }
        if !rest.is_empty() || header.roots.len() != header.sizes.len() {
            return None;
        }

        let options = PlanOptions {
            refresh: header.refresh.map(|refresh| match refresh {
                SavedRefresh::Aged => Refresh::Aged,
                SavedRefresh::Expired => Refresh::Expired,
                SavedRefresh::All => Refresh::All,
                SavedRefresh::Off => Refresh::Off,
            }),
            retry_all: header.retry_all,
            adopt: header.adopt,
            force_conflicts: header.force_conflicts,
            ..PlanOptions::default()
        };
        Some(Self {
            roots: header.roots,
            is_destroy: header.destroy,
            scope: header.scope,
            options,
            file: Some(file.to_owned()),
        })
    }

    /// Checks the apply against these policies too, which a file does not keep.
    pub fn set_policies(&mut self, policies: Vec<PathBuf>) {
        self.options.policies = policies;
    }

    /// The plan that was kept for one of the roots, if any. `base` is the command's own loader.
    ///
    /// # Errors
    /// If the plan is damaged, or `parts` needs a key that is not available.
    pub fn plan_of(
        &self,
        review: &RootReview,
        base: &Loader,
        parts: PlanParts,
    ) -> Result<Option<Plan>, Error> {
        let needs_key = |plan: &EncodedPlan| {
            Keys::is_encrypted(&plan.bytes)
                || parts == PlanParts::All && SealedPlanFile::is_file(&plan.bytes)
        };
        // Any other plan can be shown without its code.
        if review.plan.as_ref().is_some_and(needs_key) {
            let loader = base.for_root_at(Path::new(&review.name))?;
            self.decode(review, &share_of(&loader)?.loader, parts)
        } else {
            self.decode(review, base, parts)
        }
    }

    /// Like [`Self::plan_of`], with the `loader` of the root itself.
    pub(super) fn decode(
        &self,
        review: &RootReview,
        loader: &Loader,
        parts: PlanParts,
    ) -> Result<Option<Plan>, Error> {
        let file = self.file.as_deref().unwrap_or(Path::new(&review.name));
        let plan = review.plan.as_ref();
        plan.map(|plan| decode_plan(loader, plan.bytes.clone(), file, parts))
            .transpose()
    }
}

impl Repository {
    /// The roots for which a saved plan has plans, with the variables that they were planned with.
    ///
    /// # Errors
    /// If a root is not in its place below `base`, or its plan cannot be read.
    pub fn of_saved_plan(
        base: &Loader,
        plan: &RepositoryPlan,
        parallelism: usize,
    ) -> Result<Self, Error> {
        if let Some(branch) = &plan.scope.since {
            let reference = branch.reference.escape_debug();
            let summary = format!("this plan covers only what has changed since {reference}");
            return Err(Error::of(Diagnostic::error("roots.since", summary).with_help(
                "--since is for a review; plan all roots for the apply, so that nothing pending is \
                 missed",
            )));
        }

        // The plan's stage counts like `--stage`, and so takes precedence over the workspace that a
        // root's directory remembers. A stage that the operator names is compared further down.
        let staged = match (&plan.scope.stage, base.command_stage()?) {
            (Some(planned), None) => base.clone().with_stage(&planned.name),
            _ => base.clone(),
        };
        let roots = in_parallel(&plan.roots, parallelism, |review| {
            let loader = staged.for_root_at(Path::new(&review.name))?;
            let loader = share_of(&loader)?.loader;
            let Some(saved) = plan.decode(review, &loader, PlanParts::All)? else {
                return Ok(None);
            };
            let loader = loader.with_parameters_of(&saved)?;
            Ok(Some(RepositoryRoot::new(review.name.clone(), loader)))
        })?;
        let roots: Vec<Option<RepositoryRoot>> = roots.into_iter().collect::<Result<_, Error>>()?;
        let roots = roots.into_iter().flatten().collect();

        let task = if plan.is_destroy {
            RepositoryTask::Destroy
        } else {
            RepositoryTask::Change
        };
        let mut repository = Self::of(base, roots, task, parallelism)?;
        repository.set_saved_scope(base, plan)?;

        // The plan knows the links that only planning has revealed.
        for review in &plan.roots {
            if let Some(reader) = repository.index_of(&review.name) {
                let names = review.publishers.iter();
                let publishers = names.filter_map(|name| repository.index_of(name));
                repository.links.add(reader, publishers);
            }
        }
        repository.links.order()?;
        Ok(repository)
    }
}
