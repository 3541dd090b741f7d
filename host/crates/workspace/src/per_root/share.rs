//! Divides the parameters of a command among its roots. Each root gets only the variables that it
//! declares, and gets the stage only if it has that stage.

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, Flag, message};
use pravo_specification::Root;
use pravo_specification::load::{StageChoice, TagUsage};
use pravo_terraform::tree::is_project;

use super::own_stage::{with_assumed_stage, with_unlisted_stage};
use crate::base::values::some_of;
use crate::loader::shared_tags::takes;
use crate::loader::stages::STAGE_TAGS;
use crate::parameters::stages::StageOption;
use crate::root::UnlinkedRoot;
use crate::root::policies::tag_usage_with_policies;
use crate::{Error, Loader, VariableOption};

/// A root's share of the command's variables and of its stage.
pub(crate) struct Share {
    pub(crate) loader: Loader,
    usage: TagUsage,
    /// The names that `-var` and `-var-file` may set in this root, if the command sets any variable.
    declared: BTreeSet<String>,
    /// Whether the command names a stage that this root has.
    pub(crate) has_stage: bool,
}

/// Narrows the variables and the stage of a loader to those that its root has.
pub(crate) fn share_of(loader: &Loader) -> Result<Share, Error> {
    share_with(loader, with_unlisted_stage)
}

/// Like [`share_of`], but opens no state. A root that does not list its stages gets any stage.
pub(crate) fn assumed_share_of(loader: &Loader) -> Result<Share, Error> {
    share_with(loader, with_assumed_stage)
}

fn share_with(
    loader: &Loader,
    with_stage: impl Fn(&Loader, &Root, &StageChoice) -> Result<Option<Loader>, Error>,
) -> Result<Share, Error> {
    if loader.parameters.variables.is_empty() || is_project(loader.directory()) {
        return share_of_stage(loader, with_stage);
    }

    // In a CUE root, `-var` and `-var-file` set tags.
    let root = parse_leniently(&loader.without_stage_variable()?.without_selection()?)?;
    let mut usage = root.tag_usage().clone();
    // Before `init`, the settings that name the policies may not be available.
    let without_variables = loader.clone().with_variables(Vec::new());
    if let Ok(with_policies) = UnlinkedRoot::of(&without_variables, root)
        .and_then(|read| tag_usage_with_policies(&without_variables, &read))
    {
        usage = with_policies;
    }
    let converted = loader
        .clone()
        .with_variables_as_tags(&|name| usage.is_known(name));
    require_same_stage(loader, &converted)?;

    let mut share = share_of_stage(&converted, with_stage)?;
    share.declared.extend(usage.known_tags().map(str::to_owned));
    Ok(share)
}

/// Fails if `-var` or `-var-file` has chosen a stage for one root that the other roots do not get.
fn require_same_stage(given: &Loader, converted: &Loader) -> Result<(), Error> {
    let chosen = given.command_stage_name()?;
    match converted.command_stage_name()? {
        Some(stage) if chosen.as_ref() != Some(&stage) => {
            let summary =
                format!("-var or -var-file chooses the stage {stage:?} for only some roots");
            let help = message!("choose the stage of all roots with {}", Flag::Stage);
            Err(Error::of(
                Diagnostic::error("terraform.variable", summary).with_help(help),
            ))
        }
        _ => Ok(()),
    }
}

/// `with_stage` puts a root that lists no stages into the command's stage, if the root has that stage.
fn share_of_stage(
    loader: &Loader,
    with_stage: impl Fn(&Loader, &Root, &StageChoice) -> Result<Option<Loader>, Error>,
) -> Result<Share, Error> {
    let chosen = loader.command_stage()?;
    if chosen.is_none() && loader.parameters.stage != StageOption::Ignored {
        return share_of_variables(loader.clone());
    }

    let unselected = loader.without_selection()?;
    let stageless = unselected.without_stage_variable()?;
    let listed = stageless.listed_stages()?;
    let mut share = match &chosen {
        Some(chosen) if listed.contains(&chosen.name) => {
            let mut share = share_of_variables(loader.clone().with_stage(&chosen.name))?;
            share.has_stage = true;
            return Ok(share);
        }
        _ if !listed.is_empty() => return share_of_variables(stageless),
        _ => share_of_variables(unselected)?,
    };

    // Looking for a workspace evaluates the settings, which refuse the variables of other roots.
    if let Some(chosen) = &chosen
        && let Some(staged) = with_stage(&share.loader, &parse_leniently(&share.loader)?, chosen)?
    {
        share.loader = staged;
        share.has_stage = true;
    }
    Ok(share)
}

/// Parses as much of a root as can be read before its modules are installed, whichever tags it has.
pub(crate) fn parse_leniently(loader: &Loader) -> Result<Root, Error> {
    loader.parse_sharing_tags().or_else(|error| {
        let without_tags = loader.retaining_tags(|_| false)?;
        without_tags.parse_for_settings().or(Err(error))
    })
}

/// Narrows the variables of a loader to those that its root, or a policy of that root, has.
fn share_of_variables(mut loader: Loader) -> Result<Share, Error> {
    let given = loader.parameters.given_tags(loader.environment())?;
    if given.values.is_empty() && loader.parameters.variables.is_empty() {
        let usage = TagUsage::default();
        return Ok(Share {
            loader,
            usage,
            declared: BTreeSet::new(),
            has_stage: false,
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
        has_stage: false,
    })
}

/// Fails if no root has one of the variables.
pub(crate) fn check_variables(base: &Loader, shares: &[&Share]) -> Result<(), Error> {
    check_tags(base, shares)?;
    check_project_variables(base, shares)
}

fn check_tags(base: &Loader, shares: &[&Share]) -> Result<(), Error> {
    let mut usage = TagUsage::default();
    let mut taken = BTreeSet::new();
    for share in shares {
        // A variable that has chosen the stage is used, even if no code reads it.
        if share.has_stage {
            taken.extend(STAGE_TAGS.map(str::to_owned));
        }
        usage.merge(&share.usage);
        let tags = share.loader.parameters.given_tags(base.environment())?;
        taken.extend(tags.values.into_iter().map(|(tag, _)| tag));
    }
    base.retaining_tags(|tag| !taken.contains(tag))?
        .check_tags(&usage)
}

/// Fails if no root declares the variable of a `-var`.
fn check_project_variables(base: &Loader, shares: &[&Share]) -> Result<(), Error> {
    let is_declared = |name: &String| shares.iter().any(|share| share.declared.contains(name));
    for option in &base.parameters.variables {
        if let VariableOption::Value { name, .. } = option
            && !is_declared(name)
        {
            // The value is left out, because it may be a secret.
            let summary = format!("no root has a variable for -var {}", name.escape_debug());
            return Err(Error::message("terraform.variable", summary));
        }
    }
    Ok(())
}

/// A warning for each `-var-file` that sets variables which no root has.
pub(crate) fn unused_file_variables(base: &Loader, shares: &[&Share]) -> Vec<Diagnostic> {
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
        warnings.push(warning.with_help("declare the variable, or remove the value"));
    }
    warnings
}
