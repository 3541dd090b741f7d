//! Finds the tests of a root, and runs them on several threads.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::{io, thread};

use pravo_diag::Diagnostic;
use pravo_specification::load::{Reader, Tags, has_package_file_name};
use pravo_specification::test::TestFile;
use pravo_workspace::scratch::terraform_tests;
use pravo_workspace::{Error, Interrupt, Loader, Observer};
use regex::Regex;
use tokio::runtime::Handle;

use crate::definition::{ProviderKind, TestDefinition};
use crate::report::{Failure, Outcome, TestReport};
use crate::run::TestRun;
use crate::session::Installation;
use crate::tftest::{self, FileRun};

const SUFFIX: &str = "_test.cue";
const DIRECTORY: &str = "tests";
/// The stack size of a thread that runs tests. It matches that of the main thread.
const STACK: usize = 8 << 20;

/// The options of `pravo test`.
#[derive(Default)]
pub struct Options {
    pub files: Vec<PathBuf>,
    /// Runs Terraform's tests, which are in the root and in this directory, instead of the tests in
    /// CUE.
    pub terraform_directory: Option<PathBuf>,
    /// A regular expression for the names of tests.
    pub pattern: Option<String>,
    pub real: bool,
    pub record: bool,
    pub parallelism: Option<NonZeroUsize>,
    pub keeps_plans: bool,
    pub interrupt: Interrupt,
    pub observers: Option<Box<Observers>>,
}

impl Options {
    pub(crate) fn creates_objects(&self, test: &TestDefinition) -> bool {
        match test.providers {
            ProviderKind::Mock => false,
            ProviderKind::Recorded => self.record,
            ProviderKind::Real => self.real,
        }
    }
}

/// Provides the observer for a test that is starting, given its number and the number of all tests.
type Observers = dyn Fn(usize, usize) -> Arc<dyn Observer> + Send + Sync;

/// The selected tests of a root.
pub struct Suite {
    root: Loader,
    options: Options,
    entries: Vec<SuiteEntry>,
    /// By directory, so that each schema is read once.
    installations: Mutex<BTreeMap<PathBuf, Result<Installation, Error>>>,
    /// Whether a clean-up has failed. New objects could collide with those that it has left.
    has_leftovers: AtomicBool,
    started: AtomicUsize,
    real_objects: tokio::sync::Mutex<()>,
}

/// A test, or a file that cannot be read.
struct SuiteEntry {
    path: String,
    test: Result<TestKind, Error>,
}

enum TestKind {
    Cue(Box<SelectedCueTest>),
    /// A whole file, whose runs depend on each other.
    Terraform(tftest::TfTestFile),
}

pub(crate) struct SelectedCueTest {
    pub(crate) file: Arc<TestFile>,
    /// Its position in the file.
    pub(crate) index: usize,
    pub(crate) test: TestDefinition,
}

impl Suite {
    /// Whether a root has any test file.
    pub fn exists_in(root: &Loader) -> bool {
        selected_files(root, &[]).is_ok()
    }

    /// Reads the test files. One that has errors counts as a failed test.
    pub fn load(root: &Loader, options: Options) -> Result<Self, Error> {
        let pattern = Regex::new(options.pattern.as_deref().unwrap_or_default());
        let pattern = pattern.map_err(|error| {
            Error::message(
                "test.filter",
                format!("--run is not a regular expression: {error}"),
            )
        })?;
        let entries = match &options.terraform_directory {
            Some(directory) => terraform_entries(root, directory, &options.files)?,
            None => cue_entries(root, &options.files, &pattern)?,
        };
        Ok(Self {
            root: root.clone(),
            options,
            entries,
            installations: Mutex::default(),
            started: AtomicUsize::new(0),
            has_leftovers: AtomicBool::new(!crate::Leftover::all(root)?.is_empty()),
            real_objects: tokio::sync::Mutex::default(),
        })
    }

    /// Terraform's test files, each with the names of its runs. Fails with the error of the first
    /// file that has one.
    pub fn terraform_files(&self) -> Result<Vec<(&str, Vec<&str>)>, Error> {
        let mut files = Vec::new();
        for SuiteEntry { path, test } in &self.entries {
            if let TestKind::Terraform(file) = test.as_ref().map_err(Error::clone)? {
                files.push((
                    path.as_str(),
                    file.runs.iter().map(|run| &*run.name).collect(),
                ));
            }
        }
        Ok(files)
    }

    /// A warning for each test file that is too far below `tests` to be run. A directory with a
    /// specification is a root with its own tests.
    pub fn misplaced_files(&self) -> Vec<Diagnostic> {
        let root = self.root.directory();
        let mut misplaced = BTreeSet::new();
        let mut open = vec![PathBuf::from(DIRECTORY)];
        while let Some(directory) = open.pop() {
            let entries: Vec<_> = root
                .join(&directory)
                .read_dir()
                .into_iter()
                .flatten()
                .flatten()
                .collect();
            let is_top = directory == Path::new(DIRECTORY);
            let is_source = |path: PathBuf| {
                has_package_file_name(&path)
                    || path.extension().is_some_and(|extension| extension == "tf")
            };
            if !is_top && entries.iter().any(|entry| is_source(entry.path())) {
                continue;
            }

            for entry in entries {
                let name = entry.file_name();
                if entry.file_type().is_ok_and(|kind| kind.is_dir())
                    && !name.to_string_lossy().starts_with(['.', '_'])
                {
                    open.push(directory.join(name));
                } else if !is_top && is_test(&name.to_string_lossy()) {
                    misplaced.insert(directory.join(name));
                }
            }
        }

        let warning = |path: PathBuf| {
            Diagnostic::warning("test.misplaced", format!("{} is not run", path.display()))
        };
        misplaced
            .into_iter()
            .map(|path| warning(path).with_help(format!("move it to {DIRECTORY}/")))
            .collect()
    }

    /// Runs the tests, and reports them in order, with those that create real objects last. This
    /// blocks, and needs Tokio's multi-threaded runtime.
    pub fn run(&self, mut report: impl FnMut(TestReport)) {
        pravo_workspace::init::forget_test_needs(&self.root);
        let creates_objects = |entry: &&SuiteEntry| matches!(&entry.test, Ok(TestKind::Cue(selected)) if self.options.creates_objects(&selected.test));
        let (real, others): (Vec<&SuiteEntry>, Vec<&SuiteEntry>) =
            self.entries.iter().partition(creates_objects);
        let threads = self.options.parallelism;
        self.run_all(
            &others,
            threads.or_else(|| thread::available_parallelism().ok()),
            &mut report,
        );
        self.run_all(&real, threads, &mut report);
    }

    /// Runs `entries` on up to `threads` threads, or on one by default. Passes their reports to
    /// `report` in the order of the entries.
    fn run_all(
        &self,
        entries: &[&SuiteEntry],
        threads: Option<NonZeroUsize>,
        report: &mut impl FnMut(TestReport),
    ) {
        let next = &AtomicUsize::new(0);
        let runtime = &Handle::current();
        let (sender, receiver) = mpsc::channel();

        // Each worker claims the next entry until none is left.
        let work = move |sender: mpsc::Sender<_>| {
            let claimed = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed))
                .map_while(|index| Some((index, entries.get(index)?)));
            claimed.for_each(|(index, entry)| {
                let mut send = |report| _ = sender.send((index, Some(report)));
                runtime.block_on(self.run_entry(entry, &mut send));
                _ = sender.send((index, None));
            });
        };

        thread::scope(|scope| {
            let spawn = |sender| {
                thread::Builder::new()
                    .stack_size(STACK)
                    .spawn_scoped(scope, move || work(sender))
                    .ok()
            };
            let started = (0..threads.map_or(1, NonZeroUsize::get).min(entries.len()))
                .filter_map(|_| spawn(sender.clone()))
                .count();

            // If no thread could be started, this one does the work. Either way, this thread's
            // sender must be gone before the loop below, which ends with the last sender.
            if started == 0 {
                work(sender)
            } else {
                drop(sender)
            }

            // The reports of an entry end with `None`, and wait for those of the entries before it.
            let mut waiting = BTreeMap::<usize, VecDeque<_>>::new();
            let mut current = 0;
            for (index, result) in receiver {
                waiting.entry(index).or_default().push_back(result);
                while let Some(result) = waiting.get_mut(&current).and_then(VecDeque::pop_front) {
                    match result {
                        Some(result) => report(result),
                        None => current += 1,
                    }
                }
            }
        });
    }

    /// Runs one test in CUE, or all the runs of one `.tftest.hcl` file.
    async fn run_entry(
        &self,
        SuiteEntry { path, test }: &SuiteEntry,
        report: &mut dyn FnMut(TestReport),
    ) {
        let number = self.started.fetch_add(1, Ordering::Relaxed) + 1;
        let failed = |summary: &str, error: Option<&Error>| {
            let mut report = TestReport::new(path, "", Outcome::Failed);
            report.fail(Failure::new(summary).with_errors(error.cloned()));
            TestReport {
                has_error: true,
                ..report
            }
        };
        match test {
            Err(error) => report(failed("the file has errors", Some(error))),
            Ok(TestKind::Cue(selected)) => {
                let result = self.run_cue(path, selected, number).await;
                report(result.unwrap_or_else(|| failed("the file has errors", None)));
            }
            Ok(TestKind::Terraform(file)) => {
                match self.installation_in(self.root.directory().to_owned()) {
                    Ok(installation) => {
                        let run = FileRun {
                            root: &self.root,
                            options: &self.options,
                            file,
                            installation: self.observed(installation, number),
                            real_objects: &self.real_objects,
                            has_leftovers: &self.has_leftovers,
                        };
                        run.run(report).await;
                    }
                    Err(error) => report(failed("it cannot be run", Some(&error))),
                }
            }
        }
    }

    /// Runs or skips one test in CUE. Returns `None` if the file has no test at the selected index.
    async fn run_cue(
        &self,
        path: &str,
        SelectedCueTest { file, index, test }: &SelectedCueTest,
        number: usize,
    ) -> Option<TestReport> {
        let written = file.tests.get(*index)?;
        if let Some(reason) = self.reason_to_skip(test) {
            return Some(TestReport::new(
                path,
                &written.name,
                Outcome::Skipped(reason),
            ));
        }
        let run = TestRun {
            root: &self.root,
            options: &self.options,
            path,
            file,
            written,
            test,
            has_leftovers: &self.has_leftovers,
        };
        let installation = Installation::directory_of(&self.root, test)
            .and_then(|directory| self.installation_in(directory))
            .map(|installation| self.observed(installation, number));
        Some(run.run(installation).await)
    }

    /// Attaches the progress observer for the test with this `number`.
    fn observed(&self, mut installation: Installation, number: usize) -> Installation {
        if let Some(observers) = &self.options.observers {
            let observer = observers(number, self.entries.len());
            installation.loader = installation.loader.with_observer(observer);
        }
        installation
    }

    fn reason_to_skip(&self, test: &TestDefinition) -> Option<&'static str> {
        let uses_only_mocks = test.providers == ProviderKind::Mock && test.real.is_empty();
        if self.options.interrupt.level() > 0 {
            Some("interrupted")
        } else if !self.root.is_reviewed() && !uses_only_mocks {
            Some("a pull request may run only mocks")
        } else if test.providers == ProviderKind::Real && !self.options.real {
            Some("needs --real")
        } else if self.options.creates_objects(test) && self.has_leftovers.load(Ordering::Relaxed) {
            Some("an earlier clean-up has failed")
        } else {
            None
        }
    }

    fn installation_in(&self, directory: PathBuf) -> Result<Installation, Error> {
        let mut installations = self
            .installations
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let entry = installations.entry(directory);
        entry
            .or_insert_with_key(|directory| Installation::load(&self.root, directory))
            .clone()
    }
}

/// All tests in CUE that a root has, each with the path of its file relative to the root.
pub(crate) fn cue_tests(root: &Loader) -> Result<Vec<(PathBuf, SelectedCueTest)>, Error> {
    let mut tests = Vec::new();
    for path in test_files(root)? {
        for test in read(root, &path, |_| true)? {
            tests.push((path.clone(), test));
        }
    }
    Ok(tests)
}

fn cue_entries(
    root: &Loader,
    named: &[PathBuf],
    pattern: &Regex,
) -> Result<Vec<SuiteEntry>, Error> {
    let mut entries = Vec::new();
    for path in selected_files(root, named)? {
        let tests = match read(root, &path, |name| pattern.is_match(name)) {
            Ok(tests) => tests
                .into_iter()
                .map(|test| Ok(TestKind::Cue(Box::new(test))))
                .collect(),
            Err(error) => vec![Err(error)],
        };
        entries.extend(tests.into_iter().map(|test| SuiteEntry {
            path: path.display().to_string(),
            test,
        }));
    }
    if entries.is_empty() {
        return Err(Error::message(
            "test.filter",
            format!("no test has a name that matches {:?}", pattern.as_str()),
        ));
    }
    Ok(entries)
}

/// Reads Terraform's test files in the root and in `directory`. If any files are `named`, reads
/// only those.
fn terraform_entries(
    root: &Loader,
    directory: &Path,
    named: &[PathBuf],
) -> Result<Vec<SuiteEntry>, Error> {
    let real = |path: &PathBuf| root.directory().join(path).canonicalize().ok();
    let mut paths = terraform_tests(root, directory)?;
    if let Some(name) = named
        .iter()
        .find(|name| paths.iter().all(|path| real(path) != real(name)))
    {
        let error = Diagnostic::error(
            "test.filter",
            format!("{} is not a test file of this root", name.display()),
        );
        let help = format!(
            "tests are in the root's directory and in {}/",
            directory.display()
        );
        return Err(Error::of(error.with_help(help)));
    }

    paths.retain(|path| named.is_empty() || named.iter().any(|name| real(name) == real(path)));
    let entry = |path: PathBuf| SuiteEntry {
        test: tftest::TfTestFile::read(root, &path).map(TestKind::Terraform),
        path: path.display().to_string(),
    };
    Ok(paths.into_iter().map(entry).collect())
}

fn is_test(name: &str) -> bool {
    name.ends_with(SUFFIX) && !name.starts_with(['.', '_'])
}

/// The test files relative to the root, sorted.
fn test_files(root: &Loader) -> Result<BTreeSet<PathBuf>, Error> {
    let mut all = BTreeSet::new();
    for directory in ["", DIRECTORY]
        .map(Path::new)
        .into_iter()
        .filter(|directory| root.directory().join(directory).is_dir())
    {
        let names = root
            .directory()
            .join(directory)
            .read_dir()
            .and_then(|entries| {
                entries
                    .map(|entry| Ok(entry?.file_name()))
                    .collect::<io::Result<Vec<_>>>()
            });
        let names = names
            .map_err(|error| Error::file("read", &root.directory().join(directory), &error))?;
        all.extend(
            names
                .into_iter()
                .filter(|name| is_test(&name.to_string_lossy()))
                .map(|name| directory.join(name)),
        );
    }
    Ok(all)
}

/// Like `test_files`, but fails if there are none. If any are named, returns only those.
fn selected_files(root: &Loader, named: &[PathBuf]) -> Result<BTreeSet<PathBuf>, Error> {
    let all = test_files(root)?;
    let help =
        format!("tests are in files named *{SUFFIX}, in the root's directory or in {DIRECTORY}/");
    let missing =
        |summary: String| Error::of(Diagnostic::error("test.filter", summary).with_help(&help));
    if all.is_empty() {
        return Err(missing(format!(
            "there are no tests in {}",
            root.directory().display()
        )));
    }

    let real = |path: &Path| root.directory().join(path).canonicalize().ok();
    let find = |name: &PathBuf| {
        let found = real(name)
            .and_then(|wanted| all.iter().find(|path| real(path).as_ref() == Some(&wanted)));
        found.cloned().ok_or_else(|| {
            missing(format!(
                "{} is not a test file of this root",
                name.display()
            ))
        })
    };
    if named.is_empty() {
        Ok(all.clone())
    } else {
        named.iter().map(find).collect()
    }
}

/// Loads a test file in CUE, and decodes the tests whose names pass `is_selected`.
fn read(
    root: &Loader,
    path: &Path,
    is_selected: impl Fn(&str) -> bool,
) -> Result<Vec<SelectedCueTest>, Error> {
    let reader =
        Reader::within(root.directory(), Tags::default(), root.scope())?.with_store(root.modules());
    let file = Arc::new(TestFile::load(
        reader,
        &root.directory().join(path),
        root.parameters().options().limits,
    )?);
    let matching = file
        .tests
        .iter()
        .enumerate()
        .filter(|(_, written)| is_selected(&written.name));
    matching
        .map(|(index, written)| {
            Ok(SelectedCueTest {
                file: file.clone(),
                index,
                test: TestDefinition::of(&file, written)?,
            })
        })
        .collect()
}
