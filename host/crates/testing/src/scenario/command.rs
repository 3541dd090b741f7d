//! Runs one plan or apply of a scenario, as a step of a test.

use std::collections::BTreeMap;

use pravo_specification::test::StepResult;
use pravo_workspace::PlanOptions;
use pravo_workspace::scratch::Access;

use super::recordings::PLAN;
use super::working_copy::WorkingCopy;
use crate::definition::{StepDefinition, StepInputs};
use crate::execution::StepAttempt;
use crate::found;
use crate::report::Failure;
use crate::step::{StepRun, WrittenExpectations, check_second_plan};

/// Something that a scenario does, and that has a recording of its own.
#[derive(Clone)]
pub(super) enum ScenarioCommand<'a> {
    Step {
        definition: &'a StepDefinition,
        expectations: Option<WrittenExpectations<'a>>,
        options: Box<PlanOptions>,
    },
    /// A plan that refreshes everything, and has to be empty.
    SecondPlan(&'a StepInputs),
}

impl<'a> ScenarioCommand<'a> {
    /// A step that has no `expect`.
    pub(super) fn plain(definition: &'a StepDefinition, options: PlanOptions) -> Self {
        Self::Step {
            definition,
            expectations: None,
            options: Box::new(options),
        }
    }

    /// The command of pravo that does the same, which is also the name of the recording.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Step { options, .. } if options.import.is_some() => "import",
            Self::Step { definition, .. } => definition.command.name(),
            Self::SecondPlan(_) => PLAN,
        }
    }

    /// Runs the command in `copy`. `earlier` has the results of the script's steps so far.
    pub(super) async fn run(
        &self,
        copy: &WorkingCopy<'_>,
        access: Access,
        earlier: &[StepResult],
        attempt: &mut StepAttempt,
    ) -> Result<StepResult, Failure> {
        match self {
            Self::Step {
                definition,
                expectations,
                options,
            } => {
                let step = StepRun {
                    expectations: *expectations,
                    step: definition,
                    earlier,
                    uncertain: &BTreeMap::new(),
                    has_unique_names: true,
                    session: &copy.session()?,
                    durable: Some(&copy.durable),
                };
                Box::pin(step.run((**options).clone(), access, attempt)).await
            }
            Self::SecondPlan(inputs) => {
                let workspace = copy.open(inputs, access)?;
                Box::pin(check_second_plan(&workspace)).await?;
                Ok(found::nothing())
            }
        }
    }
}
