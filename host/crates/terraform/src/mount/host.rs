//! What the functions in one module may see of the world.

use std::cell::{OnceCell, RefCell};
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use pravo_diag::{FileId, SourceMap, Span};
use pravo_hcl::host::{FileCall, FileError, FileKind, FileView, Host, Moment, Revision};
use pravo_hcl::value::Value;
use pravo_model::front_end::Purpose;

use crate::files::Files;
use crate::memory::Memory;

pub(super) struct ModuleHost<'a> {
    pub(super) files: &'a Files,
    /// The files as this evaluation finds them.
    pub(super) current: OnceCell<Files>,
    pub(super) memory: &'a Memory,
    pub(super) purpose: &'a Purpose,
    /// The download that the module is in, if any.
    pub(super) download: Option<&'a Path>,
    /// See [`FileView::generation`].
    pub(super) generation: usize,
    pub(super) sources: RefCell<&'a mut SourceMap>,
    pub(super) templates: RefCell<HashMap<String, FileId>>,
}

impl ModuleHost<'_> {
    fn files_at(&self, moment: Moment) -> &Files {
        match moment {
            Moment::Plan => self.files,
            Moment::Now => self.current.get_or_init(|| self.files.afresh()),
        }
    }
}

impl Host for ModuleHost<'_> {
    fn moment_of(&self, call: &FileCall<'_>) -> Moment {
        let sources = self.sources.borrow();
        let source = sources
            .get(call.span.file)
            .map_or(Path::new(""), |source| source.path());
        self.files.moment_of(source, call, self.purpose)
    }

    fn read(&self, moment: Moment, path: &str, limit: usize) -> Result<Vec<u8>, FileError> {
        self.files_at(moment).read(self.download, path, limit)
    }

    fn kind(&self, moment: Moment, path: &str) -> Result<FileKind, FileError> {
        self.files_at(moment).kind(self.download, path)
    }

    fn is_pending(&self, path: &str) -> bool {
        self.files.is_pending(self.download, path)
    }

    fn view(&self) -> Option<FileView> {
        Some(FileView {
            generation: self.generation,
            download: self.download.map(Path::to_owned),
        })
    }

    fn list(&self, moment: Moment, path: &str) -> Result<Vec<(String, FileKind)>, FileError> {
        self.files_at(moment).list(self.download, path)
    }

    fn note_matches(&self, moment: Moment, directory: &str, pattern: &str, matches: &[Value]) {
        self.files_at(moment)
            .note_matches(self.download, directory, pattern, matches);
    }

    fn working_directory(&self) -> Result<String, FileError> {
        self.files.working_directory()
    }

    fn home_directory(&self) -> Result<String, FileError> {
        self.files.home_directory()
    }

    fn add_source(&self, path: &str, text: Arc<str>) -> FileId {
        *self
            .templates
            .borrow_mut()
            .entry(path.to_owned())
            .or_insert_with(|| self.sources.borrow_mut().add(path, text))
    }

    fn keeps_earlier(&self, earlier: &str, corrected: &str) -> bool {
        self.memory.keeps_earlier(earlier, corrected)
    }

    fn archive(&self, text: &str, own: String, call: Span) -> String {
        self.memory.archive(text, own, || {
            let sources = self.sources.borrow();
            let (source, position) = sources.locate(call)?;
            Some(format!("{}:{}", source.path().display(), position.line))
        })
    }

    fn has(&self, revision: Revision, is_caught: bool) -> bool {
        self.memory.has(revision, is_caught)
    }

    fn plan_time(&self) -> Option<SystemTime> {
        self.purpose.planned_at
    }

    fn now(&self) -> Option<SystemTime> {
        self.purpose.is_apply.then(SystemTime::now)
    }

    fn random(&self) -> Option<[u8; 16]> {
        let mut bytes = [0; 16];
        (self.purpose.is_apply && getrandom::fill(&mut bytes).is_ok()).then_some(bytes)
    }
}
