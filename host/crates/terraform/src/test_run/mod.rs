//! One `run` block of a test file, attached to the module that it tests.
//!
//! The run replaces the module's provider configurations, sets its variables and marks objects as
//! mocked. The module is then planned and applied like any project. A last evaluation, against the
//! resulting objects, judges the assertions.
//!
//! | Question | Module |
//! |---|---|
//! | Which files are tests, and which module does a run test? | `files` |
//! | Which value does a variable get? | `variables` |
//! | Which objects are mocked, and with which values? | `mocks` |

mod files;
mod mocks;
mod variables;

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_diag::{Diagnostic, Span, codes};
use pravo_hcl::syntax::Site;
use pravo_hcl::value::{Entries, Name, Value};
use pravo_model::Address;

pub use self::files::{DEFAULT_DIRECTORY, find, parse};
pub use self::mocks::{MOCK_BINDING, MockedObject, RealUse};
pub use self::variables::Settings;
use crate::config::test_file::{Checkable, ExpectedFailure, Run, TestFile};
use crate::config::{Condition, Module, ProviderName};
use crate::mount::Slot;

/// The code of a condition that is false.
pub const FAILED_CONDITION: &str = "terraform.condition";

/// Which run is to be loaded.
#[derive(Clone, Debug)]
pub struct Selection {
    /// The test file, relative to the root.
    pub path: String,
    pub text: Arc<str>,
    /// The position of the run in the file.
    pub index: usize,
    /// The outputs of the earlier runs, by their names.
    pub earlier: Entries,
    /// The positions of the entries of `expect_failures` whose conditions are not checked.
    pub unchecked: Vec<usize>,
}

#[derive(Debug)]
pub struct TestRun {
    pub block: Run,
    /// Without its runs.
    file: TestFile,
    selection: Arc<Selection>,
    /// The configurations of the top module that are mocks, each with its name in the file.
    mocks: BTreeMap<Slot, ProviderName>,
    /// The conditions of each entry of `expect_failures`.
    expected: Vec<Vec<Span>>,
    /// The variables that the module and the assertions and providers of the test read.
    needed: Vec<Name>,
    /// In OpenTofu, the plan already has the values of a mock.
    is_opentofu: bool,
    progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
struct Progress {
    /// The values of overrides and defaults. A value that cannot be evaluated is an error only if
    /// it is used.
    values: HashMap<Site, Result<Value, Diagnostic>>,
    objects: HashMap<Address, MockedObject>,
    /// Set while the assertions are judged.
    verdict: Option<Verdict>,
}

/// What the last evaluation of a run has found.
#[derive(Debug, Default)]
pub struct Verdict {
    /// The assertions that are false or cannot be evaluated.
    pub failures: Vec<Diagnostic>,
    pub outputs: Entries,
}

impl TestRun {
    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The value of `run`.
    pub(crate) fn earlier_outputs(&self) -> Value {
        Value::object(self.selection.earlier.clone())
    }

    /// The position of the entry of `expect_failures` that a diagnostic meets.
    pub fn expects(&self, diagnostic: &Diagnostic) -> Option<usize> {
        if diagnostic.code != FAILED_CONDITION {
            return None;
        }
        let label = diagnostic.labels.first()?;
        self.expected
            .iter()
            .position(|conditions| conditions.contains(&label.span))
    }

    /// Whether a condition is known to fail as expected, and must not stop this evaluation.
    pub(crate) fn skips(&self, condition: Span) -> bool {
        let mut entries = self.expected.iter().enumerate();
        entries.any(|(index, conditions)| {
            conditions.contains(&condition)
                && (self.is_judged() || self.selection.unchecked.contains(&index))
        })
    }

    /// Makes the evaluations from now on judge the assertions.
    pub fn start_judging(&self) {
        self.progress().verdict = Some(Verdict::default());
    }

    pub fn take_verdict(&self) -> Verdict {
        self.progress().verdict.take().unwrap_or_default()
    }

    pub(crate) fn is_judged(&self) -> bool {
        self.progress().verdict.is_some()
    }

    pub(crate) fn add_to_verdict(&self, add: impl FnOnce(&mut Verdict)) {
        if let Some(verdict) = &mut self.progress().verdict {
            add(verdict);
        }
    }
}

impl ExpectedFailure {
    /// The positions of the conditions of the variable, output, check or resource that this entry
    /// names.
    fn conditions(&self, module: &Module) -> Result<Vec<Span>, Diagnostic> {
        let spans =
            |all: &[Condition]| -> Vec<Span> { all.iter().map(|one| one.condition.span).collect() };
        let found = match &self.subject {
            Checkable::Variable(name) => module
                .variables
                .get(name)
                .map(|one| spans(&one.validations)),
            Checkable::Output(name) => module
                .outputs
                .get(name)
                .map(|one| spans(&one.preconditions)),
            Checkable::Check(name) => module.checks.get(name).map(|one| spans(&one.assertions)),
            Checkable::Resource(name) => module.resources.get(name).map(|one| {
                [
                    spans(&one.lifecycle.preconditions),
                    spans(&one.lifecycle.postconditions),
                ]
                .concat()
            }),
        };
        found.ok_or_else(|| {
            Diagnostic::error(
                codes::TERRAFORM_REFERENCE,
                "the tested module does not declare this",
            )
            .at(self.span, "")
        })
    }
}
