//! Passes the command's variables and its stage on to the roots. Each root gets only the variables
//! that it declares, and gets the stage only if it has a stage of that name.

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, codes};
use pravo_specification::load::{Stages, TagUsage};
use pravo_terraform::tree::is_project;

use super::discovery::{FoundRoots, parse_leniently};
use super::schedule::in_parallel;
use super::{RepositoryRoot, RepositoryTask, shared_roots};
use crate::base::values::some_of;
use crate::loader::shared_tags::takes;
use crate::parameters::workspaces::DEFAULT;
use crate::root::UnlinkedRoot;
use crate::root::policies::tag_usage_with_policies;
use crate::root::stages::require_selection;
use crate::{Error, Loader, VariableOption};

/// A root's share of the command's variables.
pub(super) struct Share {
    pub(super) loader: Loader,
    usage: TagUsage,
    /// The variables of its Terraform project, if the command sets any variable.
    declared: BTreeSet<String>,
    stage: StageMatch,
}

/// How a root relates to the stage that the command has chosen.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StageMatch {
    NoneChosen,
    HasIt,
    HasOnlyOthers,
    /// The root serves all stages.
    HasNone,
}

/// Gives the roots their variables and their stage, and leaves out those of other stages.
///
/// # Errors
/// If no root has one of the variables or the stage, or if a destroy would mix stages.
pub(super) fn select(
    base: &Loader,
    roots: Vec<RepositoryRoot>,
    task: RepositoryTask,
    parallelism: usize,
) -> Result<FoundRoots, Error> {
    let shares = in_parallel(&roots, parallelism, |root| share_of(&root.loader))?;

    // A root that cannot be read may be the one that has a variable.
    let readable: Option<Vec<&Share>> = shares.iter().map(|share| share.as_ref().ok()).collect();
    if let Some(shares) = readable {
        check_tags(base, &shares)?;
        check_project_variables(base, &shares)?;
        check_stage(base, &shares)?;
        if task != RepositoryTask::Init {
            base.warn(&unused_file_variables(base, &shares));
        }
    }

    let is_one_stage = base.requested_stage().is_some() || has_stage_tag(base)?;
    let mut selected = FoundRoots::default();
    for (mut root, share) in roots.into_iter().zip(shares) {
        match share {
            Ok(share) if share.stage == StageMatch::HasOnlyOthers => {
                let sentence = format!("{} is left out, because it has other stages.", root.name);
                selected.left_out.push(sentence);
                continue;
            }
            Ok(share) => {
                let has_stage = share.stage == StageMatch::HasIt || has_stage_tag(&share.loader)?;
                if task == RepositoryTask::Destroy && is_one_stage && !has_stage {
                    let sentence = shared_roots::explanation(&root.name);
                    selected.left_out.push(sentence);
                    continue;
                }
                root.loader = share.loader;
            }
            // `init` may install what the root lacks, and needs no variables for that.
            Err(_) if task == RepositoryTask::Init => {
                root.loader = root.loader.retaining_tags(|_| false)?.without_stage();
            }
            Err(error) => root.problem = Some(error),
        }
        selected.roots.push(root);
    }

    if task == RepositoryTask::Destroy {
        shared_roots::leave_out(&mut selected, parallelism)?;
    }
    Ok(selected)
}

/// Whether a loader chooses a stage with `-t stage=NAME`.
fn has_stage_tag(loader: &Loader) -> Result<bool, Error> {
    let tags = loader.parameters.given_tags(loader.environment())?;
    Ok(tags.values.iter().any(|(tag, _)| tag == Stages::TAG))
}

/// Narrows the variables and the stage of a loader to those that its root has.
pub(super) fn share_of(loader: &Loader) -> Result<Share, Error> {
    let Some(stage) = loader.requested_stage() else {
        return share_of_variables(loader.clone(), StageMatch::NoneChosen);
    };
    let listed = loader.listed_stages()?;
    if listed.contains(&stage) {
        return share_of_variables(loader.clone(), StageMatch::HasIt);
    }

    // Looking for a workspace evaluates the settings, which refuse the variables of other roots.
    let mut share = share_of_variables(loader.clone().without_stage(), StageMatch::HasNone)?;
    if !listed.is_empty() {
        share.stage = StageMatch::HasOnlyOthers;
    } else if share.loader.has_stage(&stage)? {
        share.stage = StageMatch::HasIt;
    } else if uses_workspaces(&share.loader)? {
        share.stage = StageMatch::HasOnlyOthers;
    }
    if share.stage != StageMatch::HasNone {
        share.loader.parameters.stage = loader.parameters.stage.clone();
    }
    Ok(share)
}

/// Whether a root is a Terraform project that uses or selects a workspace besides `default`. Without
/// the command's stage, such a root would run in one of its own stages.
fn uses_workspaces(loader: &Loader) -> Result<bool, Error> {
    // A pull request may not look at the states of other workspaces.
    if !is_project(loader.directory()) || !loader.trust().is_reviewed() {
        return Ok(false);
    }
    if loader.current_workspace()? != DEFAULT {
        return Ok(true);
    }
    let named = loader.named_workspaces()?;
    if named.is_empty() {
        return Ok(false);
    }

    // A single `terraform plan` with the wrong `TF_WORKSPACE` leaves an empty workspace behind. That
    // must not take a shared root, whose objects are all in `default`, out of every stage.
    for name in &named {
        // The login for one stage is often not allowed to read another, so a workspace counts as a
        // stage unless it is known to be empty.
        if loader.workspace_has_records(name).unwrap_or(true) {
            return Ok(true);
        }
    }
    Ok(!loader.workspace_has_records(DEFAULT)?)
}

/// Fails if a root lists stages, and the command chooses none of them. The operator has then
/// forgotten the stage, so the projects with workspaces would be applied in `default`.
pub(super) fn require_chosen_stage(roots: &[RepositoryRoot]) -> Result<(), Error> {
    let is_unknown = |one: &Diagnostic| one.code == codes::STAGE_UNKNOWN;
    for root in roots {
        let chosen = match root.loader.read_stages() {
            Ok(Some(stages)) => require_selection(&stages),
            Err(error) if error.diagnostics.iter().any(is_unknown) => Err(error),
            // The root reports any other error in its turn.
            Ok(None) | Err(_) => Ok(()),
        };
        if let Err(mut error) = chosen {
            for diagnostic in &mut error.diagnostics {
                diagnostic.summary = format!("{}: {}", root.name, diagnostic.summary);
            }
            return Err(error);
        }
    }
    Ok(())
}

/// Narrows the variables of a loader to those that its root, or a policy of that root, has.
fn share_of_variables(mut loader: Loader, stage: StageMatch) -> Result<Share, Error> {
    let given = loader.parameters.given_tags(loader.environment())?;
    if given.values.is_empty() && loader.parameters.variables.is_empty() {
        let usage = TagUsage::default();
        return Ok(Share {
            loader,
            usage,
            declared: BTreeSet::new(),
            stage,
        });
    }

    let root = parse_leniently(&loader)?;
    let declared = root.project().map(|tree| &tree.module.variables);
    loader.parameters.variables.retain(|option| match option {
        VariableOption::Value { name, .. } => {
            declared.is_some_and(|declared| declared.contains_key(name.as_str()))
        }
        VariableOption::File(_) => declared.is_some(),
    });

    let names = declared.into_iter().flat_map(|declared| declared.keys());
    let declared: BTreeSet<String> = names.map(|name| name.to_string()).collect();

    let tags = given.values.iter().map(|(tag, _)| tag.as_str());
    let own: BTreeSet<&str> = tags.clone().filter(|tag| takes(&root, tag)).collect();
    let mut usage = root.tag_usage().clone();
    if tags.clone().any(|tag| !own.contains(tag)) {
        // Before `init`, the settings that name the policies may not be available.
        let with_policies = UnlinkedRoot::of(&loader, root)
            .and_then(|read| tag_usage_with_policies(&loader, &read));
        usage = with_policies.unwrap_or(usage);
    }

    let loader = loader.retaining_tags(|tag| own.contains(tag) || usage.is_known(tag))?;
    Ok(Share {
        loader,
        usage,
        declared,
        stage,
    })
}

fn check_stage(base: &Loader, shares: &[&Share]) -> Result<(), Error> {
    let is_taken = shares.iter().any(|share| share.stage == StageMatch::HasIt);
    match base.requested_stage() {
        Some(stage) if !is_taken => {
            let summary = format!("no root has the stage {}", stage.escape_debug());
            let error = Diagnostic::error(codes::STAGE_UNKNOWN, summary);
            Err(Error::of(error.with_help(
                "check --stage and PRAVO_STAGE; pravo -C DIR stages lists the stages of a root",
            )))
        }
        _ => Ok(()),
    }
}

fn check_tags(base: &Loader, shares: &[&Share]) -> Result<(), Error> {
    let mut usage = TagUsage::default();
    let mut taken = BTreeSet::new();
    for share in shares {
        usage.merge(&share.usage);
        let tags = share.loader.parameters.given_tags(base.environment())?;
        taken.extend(tags.values.into_iter().map(|(tag, _)| tag));
    }
    base.retaining_tags(|tag| !taken.contains(tag))?
        .check_tags(&usage)
}

/// Fails if no root has taken one of the `-var` and `-var-file` options.
fn check_project_variables(base: &Loader, shares: &[&Share]) -> Result<(), Error> {
    let taken: BTreeSet<String> = shares
        .iter()
        .flat_map(|share| &share.loader.parameters.variables)
        .map(describe)
        .collect();
    let mut given = base.parameters.variables.iter().map(describe);
    match given.find(|option| !taken.contains(option)) {
        Some(option) => Err(Error::message(
            "terraform.variable",
            format!("no root has a Terraform variable for {option}"),
        )),
        None => Ok(()),
    }
}

/// A warning for each `-var-file` that sets variables which no root has.
fn unused_file_variables(base: &Loader, shares: &[&Share]) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for option in &base.parameters.variables {
        let VariableOption::File(file) = option else {
            continue;
        };

        // The roots report a file that cannot be read.
        let mut unused = file.names(base.environment()).unwrap_or_default();
        unused.retain(|name| !shares.iter().any(|share| share.declared.contains(name)));
        if unused.is_empty() {
            continue;
        }

        let names = unused
            .iter()
            .map(|name| format!("`{}`", name.escape_debug()));
        let summary = format!(
            "{} sets {}, which no root declares",
            file.path().display(),
            some_of(names, 10)
        );
        let warning = Diagnostic::warning("terraform.variable", summary);
        warnings.push(warning.with_help("add a variable block, or remove the value"));
    }
    warnings
}

/// An option without its value, which may be a secret.
fn describe(option: &VariableOption) -> String {
    match option {
        VariableOption::Value { name, .. } => format!("-var {}", name.escape_debug()),
        VariableOption::File(_) => "-var-file".to_owned(),
    }
}
