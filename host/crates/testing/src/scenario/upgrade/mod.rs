//! `--from`: an earlier release applies each scenario, and the current one takes over its state.

mod findings;
mod handover;
mod scalars;

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_model::specification::Kind;
use pravo_workspace::permissions::{self, LineStatus};

use self::handover::Handover;
use super::run::ScenarioRun;
use super::script::{Scenario, Script};
use super::{Release, ScenarioError, ScenarioSuite};
use crate::definition::StepCommand;

/// The directory of a scenario with the recordings and the code for each earlier version.
const FROM: &str = "from";

const CODE: &str = "provider.upgrade";

/// What has become of the upgrade of one script.
enum UpgradeOutcome {
    /// With the resource types of which the earlier release has created objects.
    Passed(Vec<String>),
    /// With the reason.
    Skipped(String),
}

/// Tests the upgrade from `earlier` with each scenario that the earlier release accepts. Fails if
/// that leaves the upgrade as a whole, or that of a removed type, untested.
pub(super) async fn test_all(
    suite: &ScenarioSuite<'_>,
    scenarios: &[Scenario],
    earlier: &Release,
) -> Result<(), Vec<ScenarioError>> {
    suite.host.line(&approvals(earlier, suite.current));

    let type_names = earlier.schema.type_names(Kind::Resource);
    let mut untested: BTreeSet<String> = type_names.into_iter().map(Into::into).collect();
    let mut skipped = 0;
    for scenario in scenarios {
        let mut has_passed = false;
        let mut reason = String::new();
        for script in &scenario.scripts {
            match Box::pin(test_script(suite, scenario, script, earlier)).await? {
                UpgradeOutcome::Passed(types) => {
                    untested.retain(|name| !types.contains(name));
                    has_passed = true;
                }
                UpgradeOutcome::Skipped(why) => reason = why,
            }
        }

        let result = if has_passed {
            suite.mode.success().to_owned()
        } else {
            skipped += 1;
            format!("skipped, because {reason}")
        };
        let name = scenario.name();
        let line = format!("scenario {name} from {}: {result}", earlier.version);
        suite.host.line(&line);
    }

    // A scenario that uses a type's new name looks like one for a new type.
    let version = &earlier.version;
    let is_gone = |name: &&String| suite.current.schema.get(Kind::Resource, name).is_none();
    let summary = match untested.iter().find(is_gone) {
        Some(name) if skipped > 0 => {
            format!("the type {name} of {version} is gone, and no scenario tests its upgrade")
        }
        _ if skipped == scenarios.len() => {
            format!("no scenario runs with {version}, so the upgrade was not tested")
        }
        _ => {
            if !untested.is_empty() {
                let names = untested.into_iter().collect::<Vec<_>>().join(", ");
                let note = format!("Note: no scenario tests the upgrade of {names}.");
                suite.host.note(&note);
            }
            return Ok(());
        }
    };
    let help = format!(
        "add a scenario that both releases accept, or put the earlier code of one into \
         scenarios/NAME/{FROM}/{version}"
    );
    Err(vec![
        Diagnostic::error(CODE, summary).with_help(help).into(),
    ])
}

/// Applies the first step with the earlier release, and the other steps with the current release.
async fn test_script(
    suite: &ScenarioSuite<'_>,
    scenario: &Scenario,
    script: &Script,
    earlier: &Release,
) -> Result<UpgradeOutcome, Vec<ScenarioError>> {
    let first_apply = script.steps.first().filter(|step| {
        step.definition.command == StepCommand::Apply
            && step.definition.error.is_none()
            && step.update.is_none()
    });
    let Some(first) = first_apply else {
        let reason = "its tests do not start by applying the scenario";
        return Ok(UpgradeOutcome::Skipped(reason.to_owned()));
    };

    let mut run = ScenarioRun::new(suite, scenario, script, Some(earlier))?;
    let directory = scenario.directory.join(FROM).join(&earlier.version);
    let mut handover = Handover::prepare(&mut run, first, directory)?;
    if let Some(reason) = handover.rejection().await? {
        let reason = format!("that release rejects it: {reason}");
        return Ok(UpgradeOutcome::Skipped(reason));
    }

    let mut types = Vec::new();
    let outcome = match handover.run().await {
        Ok(created) => {
            types = created;
            run.run_steps().await
        }
        Err(error) => Err(error),
    };
    run.finish(outcome).await?;
    Ok(UpgradeOutcome::Passed(types))
}

/// Describes what `init --upgrade` will ask of users who have approved all needs of the earlier
/// release.
fn approvals(earlier: &Release, current: &Release) -> String {
    let version = &earlier.version;
    let lines: String = permissions::of_manifest(&current.needs, &earlier.needs, false)
        .iter()
        .filter(|line| line.status == LineStatus::New)
        .map(|line| format!("\n  {}", line.text))
        .collect();
    if lines.is_empty() {
        format!("Users of {version} will have nothing new to approve.")
    } else {
        format!("Users of {version} will have to approve:{lines}")
    }
}
