//! Looks again at the files that a plan has read, to find out whether it is stale.

use pravo_diag::FileId;
use pravo_hcl::eval::Evaluator;
use pravo_hcl::host::{FileError, FileKind, Host, Moment};
use pravo_hcl::limits::{HASHED_BYTES, Limits};
use pravo_hcl::syntax::parse_expression;
use pravo_hcl::value::{Entries, Value};
use pravo_model::specification::Input;

use super::{CONTENTS, FileCalls, Files, Listing, MATCHES, PRESENCE};

impl Files {
    /// Reads the files behind a plan's inputs again, and returns those inputs as they are now. An
    /// input that cannot be read is left out. From then on, modules see what was found here.
    pub fn reread(&self, planned: &[Input]) -> Vec<Input> {
        let fresh = self.afresh();
        for input in planned {
            _ = fresh.look_at(&input.name);
        }
        let has_read = !fresh.seen().inputs.is_empty();
        fresh.seen().calls = match FileCalls::of_plan(planned) {
            None if has_read => FileCalls::Unrecorded,
            calls => calls.unwrap_or_default(),
        };
        let inputs = fresh.inputs();
        std::mem::swap(&mut *self.seen(), &mut *fresh.seen());
        inputs
    }

    /// Repeats the access behind the input `name`, which records that input anew.
    fn look_at(&self, name: &str) -> Option<()> {
        if let Some(path) = name.strip_prefix(PRESENCE) {
            self.kind(None, path).ok().map(drop)
        } else if let Some(path) = name.strip_prefix(CONTENTS) {
            self.read(None, path, HASHED_BYTES).ok().map(drop)
        } else {
            let (directory, pattern) = name.strip_prefix(MATCHES)?.split_once('\n')?;
            let scope = Entries::from_iter([
                ("directory".into(), Value::string(directory)),
                ("pattern".into(), Value::string(pattern)),
            ]);
            let call = parse_expression(FileId(0), "fileset(directory, pattern)").ok()?;
            Evaluator::new(self, Limits::default())
                .evaluate(&call, &scope)
                .ok()
                .map(drop)
        }
    }
}

/// The files as the user's own code sees them. That includes all that a download may read outside
/// itself.
impl Host for Files {
    fn read(&self, _: Moment, path: &str, limit: usize) -> Result<Vec<u8>, FileError> {
        self.read(None, path, limit)
    }

    fn kind(&self, _: Moment, path: &str) -> Result<FileKind, FileError> {
        self.kind(None, path)
    }

    fn list(&self, _: Moment, path: &str) -> Result<Listing, FileError> {
        self.list(None, path)
    }

    fn note_matches(&self, _: Moment, directory: &str, pattern: &str, matches: &[Value]) {
        self.note_matches(None, directory, pattern, matches);
    }

    fn working_directory(&self) -> Result<String, FileError> {
        self.working_directory()
    }

    fn home_directory(&self) -> Result<String, FileError> {
        self.home_directory()
    }
}
