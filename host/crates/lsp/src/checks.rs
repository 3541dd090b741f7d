//! Checks packages on a thread of their own, so that requests never wait for an evaluation.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};

use pravo_cue::syntax::{Options, Parsed, parse_file};
use pravo_diag::{Diagnostic, SourceMap};
use pravo_specification::load::language_in;
use pravo_workspace::Error;
use pravo_workspace::preview::{Checked, Preview};

use crate::diagnostics::{absolute, findings};
use crate::packages::{PackageId, Workspace};
use crate::server::spawn;

/// The most directories that are remembered from checks that failed.
const MOST_DIRECTORIES: usize = 1_000;

pub(crate) enum CheckJob {
    Evaluate(Box<Preview>),
    Parse(PathBuf, Arc<str>),
    Fail(Error),
}

/// Starts the thread, which calls `report` once for each job and ends when the sender is dropped.
pub(crate) fn start(
    report: impl Fn(PackageId, Checked) + Send + 'static,
) -> io::Result<Sender<(PackageId, CheckJob)>> {
    let (sender, jobs) = channel::<(PackageId, CheckJob)>();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build()?;
    spawn("checks", move || {
        for (id, job) in jobs {
            let checked = catch_unwind(AssertUnwindSafe(|| runtime.block_on(job.run())));
            report(id, checked.unwrap_or_else(|_| panicked()));
        }
    })?;
    Ok(sender)
}

fn panicked() -> Checked {
    let error = Diagnostic::error(
        "lsp.internal",
        "the check of this package failed unexpectedly",
    );
    Error::of(
        error.with_help("this is a bug in pravo; please report it with the language server's log"),
    )
    .into()
}

/// Parses a document in the language version of its module.
pub(crate) fn parse_document(path: &Path, text: Arc<str>) -> (Parsed, SourceMap) {
    let directory = path.parent().filter(|directory| directory.is_absolute());
    let version = directory.map(language_in).unwrap_or_default();
    let mut sources = SourceMap::new();
    let file = sources.add(path, text);
    (parse_file(&sources, file, &Options { version }), sources)
}

impl CheckJob {
    async fn run(self) -> Checked {
        match self {
            Self::Evaluate(preview) => preview.check().await,
            Self::Parse(path, text) => {
                let (parsed, sources) = parse_document(&path, text);
                Checked {
                    diagnostics: parsed.diagnostics,
                    sources,
                    values: None,
                }
            }
            Self::Fail(error) => error.into(),
        }
    }
}

impl Workspace {
    /// Takes the next package that has changed since its last check began.
    ///
    /// `needs_check` is cleared now and not when the check ends, so that `finish` can tell that the
    /// package was edited in the meantime.
    pub(crate) fn next_job(&mut self) -> Option<(PackageId, CheckJob)> {
        let (id, package) = self
            .packages
            .iter_mut()
            .find(|(_, package)| package.needs_check)?;
        package.needs_check = false;
        package.edited_elsewhere.clear();
        let id = id.clone();
        let job = match (&id, self.preview(&id)) {
            (PackageId::File(path), _) => CheckJob::Parse(
                path.clone(),
                self.documents.content(path).unwrap_or_default(),
            ),
            (_, Ok(preview)) => CheckJob::Evaluate(Box::new(preview?)),
            (_, Err(error)) => CheckJob::Fail(error),
        };
        Some((id, job))
    }

    /// Stores the result of a check, and returns the open files that the check covers. If the
    /// package has changed since the check began, drops the diagnostics and returns no files.
    ///
    /// `checked.values` is `None` unless the package has evaluated, and the earlier values are then
    /// kept for hover and completion. The directories of the check's sources are remembered, so
    /// that an edit in one of them triggers the next check.
    pub(crate) fn finish(&mut self, id: &PackageId, checked: Checked) -> Vec<PathBuf> {
        let open = self
            .documents
            .open
            .iter()
            .filter(|(path, document)| PackageId::of(path, document.text.content()) == *id);
        let open: Vec<_> = open.map(|(path, _)| path.clone()).collect();
        let (Some(package), Some(fallback)) = (self.packages.get_mut(id), open.first()) else {
            return Vec::new();
        };

        let base = if let PackageId::Directory(directory, _) = id {
            directory.clone()
        } else {
            PathBuf::new()
        };

        // A check that fails may stop before it has read all imports.
        if checked.values.is_some() || package.directories.len() > MOST_DIRECTORIES {
            package.directories.clear();
        }
        for (_, source) in checked.sources.iter() {
            package
                .directories
                .extend(absolute(&base, source.path()).parent().map(PathBuf::from));
            let import_path = source
                .path()
                .to_str()
                .and_then(|path| path.strip_suffix(".cue"))
                .unwrap_or_default();
            if import_path.starts_with("pravo.dev/modules/") || import_path == "pravo.dev/terraform"
            {
                package
                    .generated
                    .insert(import_path.to_owned(), source.text().clone());
            }
        }

        // An import that this check was the first to follow may have been edited while it ran.
        package.needs_check |= std::mem::take(&mut package.edited_elsewhere)
            .iter()
            .any(|edited| package.directories.contains(edited));
        if !package.needs_check {
            package.findings = findings(&checked, &base, fallback, &self.documents);
        }
        if let Some(values) = checked.values {
            package.values = values;
        }

        if package.needs_check {
            Vec::new()
        } else {
            open
        }
    }
}
