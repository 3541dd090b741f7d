//! What the functions in one module may see of the world.

use std::cell::RefCell;
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use pravo_diag::{FileId, SourceMap, Span};
use pravo_hcl::host::{FileError, FileKind, FileView, Host};
use pravo_hcl::value::Value;
use pravo_model::front_end::Purpose;

use crate::files::Files;
use crate::memory::Memory;

pub(super) struct ModuleHost<'a> {
    pub(super) files: &'a Files,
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
    /// Names a call in the same way in every process that has the same code.
    fn name_of(&self, call: Span) -> String {
        let sources = self.sources.borrow();
        let path = sources
            .get(call.file)
            .map_or(Path::new(""), |source| source.path());
        format!("{}:{}", path.display(), call.start)
    }

    /// Runs `look` on the files as a call sees them.
    fn with_files<T>(&self, call: Span, look: impl FnOnce(&Files) -> T) -> T {
        if self.files.is_live(&self.name_of(call)) {
            look(&self.files.afresh())
        } else {
            look(self.files)
        }
    }
}

impl Host for ModuleHost<'_> {
    fn note_call(&self, call: Span, is_known: bool) {
        self.files
            .note_call(&self.name_of(call), self.purpose, is_known);
    }

    fn read(&self, call: Span, path: &str, limit: usize) -> Result<Vec<u8>, FileError> {
        self.with_files(call, |files| files.read(self.download, path, limit))
    }

    fn kind(&self, call: Span, path: &str) -> Result<FileKind, FileError> {
        self.with_files(call, |files| files.kind(self.download, path))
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

    fn list(&self, call: Span, path: &str) -> Result<Vec<(String, FileKind)>, FileError> {
        self.with_files(call, |files| files.list(self.download, path))
    }

    fn note_matches(&self, call: Span, directory: &str, pattern: &str, matches: &[Value]) {
        self.with_files(call, |files| {
            files.note_matches(self.download, directory, pattern, matches)
        });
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
