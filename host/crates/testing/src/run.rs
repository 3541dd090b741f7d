//! Runs one test: its steps, and then the clean-up.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use pravo_diag::{Flag, Subcommand, message};
use pravo_specification::test::{TestFile, WrittenTest};
use pravo_state::MemoryStore;
use pravo_workspace::scratch::{Access, ScratchState};
use pravo_workspace::{Error, Loader, PlanOptions};

use crate::clean_up;
use crate::definition::{ProviderKind, TestDefinition};
use crate::durable::{TestDirectory, TestManifest};
use crate::execution::StepAttempt;
use crate::ownership::Ownership;
use crate::recordings::{self, Recordings};
use crate::report::{Failure, Outcome, TestReport, locate};
use crate::session::{Installation, TestSession, deployed_objects};
use crate::step::{StepRun, WrittenExpectations};
use crate::suite::Options;

pub(crate) struct TestRun<'a> {
    pub(crate) root: &'a Loader,
    pub(crate) options: &'a Options,
    /// The file's path, relative to the root.
    pub(crate) path: &'a str,
    pub(crate) file: &'a TestFile,
    pub(crate) written: &'a WrittenTest,
    pub(crate) test: &'a TestDefinition,
    /// Set when a clean-up fails.
    pub(crate) has_leftovers: &'a AtomicBool,
}

impl TestRun<'_> {
    /// Runs the test and reports its outcome. An `installation` that could not be loaded fails the
    /// test.
    pub(crate) async fn run(&self, installation: Result<Installation, Error>) -> TestReport {
        let begun = Instant::now();
        let mut report = TestReport::new(self.path, &self.written.name, Outcome::Passed);
        if let Err(error) = async { self.run_with(installation?, &mut report).await }.await {
            report.fail(Failure {
                location: locate(self.file.sources(), self.written.span),
                ..error.into()
            });
        }
        TestReport {
            elapsed: begun.elapsed(),
            ..report
        }
    }

    /// Sets up the test's state, runs the steps, cleans up, and saves new recordings. Failures of
    /// steps go into `report`; an error means that the setup or the saving has failed.
    async fn run_with(
        &self,
        installation: Installation,
        report: &mut TestReport,
    ) -> Result<(), Error> {
        let unmocked = installation.unmocked(self.test)?;
        let name = &self.written.name;
        let root = self.root.directory();
        let is_recorded = self.test.providers == ProviderKind::Recorded;
        let recordings =
            is_recorded.then(|| Recordings::new(&root.join(self.path), name, self.options.record));
        // Providers may send the project ID, so a replay needs the one that was recorded.
        let project = is_recorded.then(|| {
            format!(
                "{:.16}",
                blake3::hash(format!("{}\n{name}", self.path).as_bytes()).to_hex()
            )
        });

        // A test with real objects keeps its state on the disk, so that it can be cleaned up after
        // a kill.
        let directory = installation.loader.directory();
        let manifest = || {
            TestManifest::new(
                self.path,
                name,
                directory.strip_prefix(root).unwrap_or(directory),
                unmocked.clone(),
                project.clone(),
                self.test.unique_names,
            )
        };
        let creates_objects = self.options.creates_objects(self.test);
        let ownership = creates_objects.then(|| self.ownership()).transpose()?;
        let durable = creates_objects
            .then(|| TestDirectory::create(self.root, manifest()))
            .transpose()?;
        let state = match &durable {
            Some(durable) => ScratchState::Directory(durable.directory.clone()),
            None => ScratchState::Memory(MemoryStore::new()?),
        };
        let session = TestSession {
            project,
            ownership,
            ..TestSession::new(self.root, installation, unmocked, state)
        };

        self.steps(&session, durable.as_ref(), recordings.as_ref(), report)
            .await;
        if let Some(durable) = &durable {
            clean_up::after_test(&session, durable, self.has_leftovers, report).await;
        }
        if let Some(recordings) = recordings
            && self.options.record
            && report.outcome == Outcome::Passed
        {
            recordings.save(self.test.steps.len())?;
            report.recorded_in = Some(Path::new(self.path).with_file_name(recordings::DIRECTORY));
        }
        Ok(())
    }

    /// Reads the objects of the root's real states, which the test must not take over.
    fn ownership(&self) -> Result<Arc<Ownership>, Error> {
        let help = "make it readable, or set unique_names: true if none of its objects can have a \
                    name that the test uses";
        let steps = self.test.steps.iter().map(|step| &step.inputs);
        let mut ownership = deployed_objects(self.root, steps, self.test.unique_names, help)?;
        // A recording must have only the requests that its replay sends.
        ownership.asks_providers = self.test.providers == ProviderKind::Real;
        Ok(Arc::new(ownership))
    }

    /// Runs the steps in order, until one fails. If all pass, fails the test for unused overrides.
    async fn steps(
        &self,
        session: &TestSession,
        durable: Option<&TestDirectory>,
        recordings: Option<&Recordings>,
        report: &mut TestReport,
    ) {
        let mut results = Vec::new();
        let mut uncertain = BTreeMap::new();
        for (index, (step, written)) in self.test.steps.iter().zip(&self.written.steps).enumerate()
        {
            let run = StepRun {
                expectations: Some(WrittenExpectations {
                    file: self.file,
                    test: self.written,
                }),
                step,
                earlier: &results,
                uncertain: &uncertain,
                has_unique_names: self.test.unique_names,
                session,
                durable,
            };
            let mut attempt = StepAttempt::default();
            let result = self.step(&run, recordings, &mut attempt).await;
            uncertain.extend(attempt.take_uncertain());
            if let Some(plan) = attempt.plan
                && self.options.keeps_plans
            {
                report.plans.push((step.label(index), plan));
            }

            match result {
                Ok(result) => results.push(result),
                Err(failure) => {
                    let summary = message!("{}: {}", step.label(index), failure.summary);
                    return report.fail(Failure {
                        summary,
                        location: locate(self.file.sources(), written.span),
                        ..failure
                    });
                }
            }
        }

        if let unused @ [_, ..] = &*session.mocks.unused_overrides() {
            let failure = Failure::new("an override has no effect")
                .with_errors(unused.iter().cloned().map(Error::of));
            report.fail(Failure {
                location: locate(self.file.sources(), self.written.span),
                ..failure
            });
        }
    }

    /// Runs one step, and compares its requests with its recording if it has one.
    ///
    /// The number of earlier results is the step's index. The second check for an interrupt comes
    /// before the step's result is used, so that an error caused by the interrupt is reported as
    /// one.
    async fn step(
        &self,
        run: &StepRun<'_>,
        recordings: Option<&Recordings>,
        attempt: &mut StepAttempt,
    ) -> Result<pravo_specification::test::StepResult, Failure> {
        let check_interrupt = || {
            if self.options.interrupt.level() > 0 {
                Err(Failure::new("it was interrupted"))
            } else {
                Ok(())
            }
        };
        check_interrupt()?;
        let open = recordings
            .map(|recordings| recordings.open(run.earlier.len()))
            .transpose()?;
        let access = match &open {
            Some(open) => Access::Cassette(open.cassette.clone()),
            None if run.durable.is_some() => Access::Real,
            None => Access::Nothing,
        };
        let result = run.run(PlanOptions::default(), access, attempt).await;
        check_interrupt()?;
        let result = result?;

        if let Some((recordings, open)) = recordings.zip(open) {
            let record = Subcommand::Test.with_flag(Flag::Record);
            open.check_writes(message!("if that is intended, run {}", record))?;
            if !attempt.errors.is_empty() {
                recordings.note_failure();
            }
        }
        Ok(result)
    }
}
