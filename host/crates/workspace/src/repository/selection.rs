//! Gives each root those of the command's variables that it has.

use std::collections::BTreeSet;

use pravo_specification::load::TagUsage;

use super::discovery::{FoundRoots, parse_leniently};
use super::schedule::in_parallel;
use super::{RepositoryRoot, RepositoryTask};
use crate::loader::shared_tags::takes;
use crate::root::UnlinkedRoot;
use crate::root::policies::tag_usage_with_policies;
use crate::{Error, Loader, VariableOption};

/// A root's share of the command's variables.
pub(super) struct Share {
    pub(super) loader: Loader,
    usage: TagUsage,
}

/// Gives the roots their variables.
///
/// # Errors
/// If no root has one of the variables.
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
    }

    let mut selected = FoundRoots::default();
    for (mut root, share) in roots.into_iter().zip(shares) {
        match share {
            Ok(share) => root.loader = share.loader,
            // `init` may install what the root lacks, and needs no variables for that.
            Err(_) if task == RepositoryTask::Init => {
                root.loader = root.loader.retaining_tags(|_| false)?;
            }
            Err(error) => root.problem = Some(error),
        }
        selected.roots.push(root);
    }
    Ok(selected)
}

/// Narrows the variables of a loader to those that its root, or a policy of that root, has.
pub(super) fn share_of(loader: &Loader) -> Result<Share, Error> {
    let mut loader = loader.clone();
    let given = loader.parameters.given_tags(loader.environment())?;
    if given.values.is_empty() && loader.parameters.variables.is_empty() {
        let usage = TagUsage::default();
        return Ok(Share { loader, usage });
    }

    let root = parse_leniently(&loader)?;
    let declared = root.project().map(|tree| &tree.module.variables);
    loader.parameters.variables.retain(|option| match option {
        VariableOption::Value { name, .. } => {
            declared.is_some_and(|declared| declared.contains_key(name.as_str()))
        }
        VariableOption::File(_) => declared.is_some(),
    });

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
    Ok(Share { loader, usage })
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

/// An option without its value, which may be a secret.
fn describe(option: &VariableOption) -> String {
    match option {
        VariableOption::Value { name, .. } => format!("-var {}", name.escape_debug()),
        VariableOption::File(_) => "-var-file".to_owned(),
    }
}
