//! A host and a scope like those in which the conformance data was recorded.

use std::cell::RefCell;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use pravo_diag::{Diagnostic, FileId, SourceMap};
use pravo_hcl::eval::{Evaluator, Scope};
use pravo_hcl::host::{FileError, FileKind, FileView, Host, Moment, Revision};
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::{self, Reference};
use pravo_hcl::types::Type;
use pravo_hcl::value::{Marks, Value};

pub fn data() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/conformance")
}

/// Reads only below the conformance data.
#[derive(Default)]
pub struct World {
    pub sources: RefCell<SourceMap>,
    pub is_applying: bool,
    /// Where the state's version differs from Terraform 1.15.
    pub differences: Vec<Revision>,
    pub view: Option<FileView>,
}

impl World {
    pub fn evaluate(&self, text: &str) -> Result<Value, Diagnostic> {
        self.evaluate_within(text, Limits::default())
    }

    pub fn evaluate_within(&self, text: &str, limits: Limits) -> Result<Value, Diagnostic> {
        let expression = syntax::parse_expression(self.add_source("main.tf", text.into()), text)?;
        Evaluator::new(self, limits).evaluate(&expression, self)
    }

    fn access<T>(
        &self,
        path: &str,
        action: impl FnOnce(PathBuf) -> std::io::Result<T>,
    ) -> Result<T, FileError> {
        if path.starts_with('/') || path.starts_with("..") {
            return Err(FileError::Refused("it is outside the module".into()));
        }
        action(data().join(path)).map_err(|error| {
            if error.kind() == ErrorKind::NotFound {
                FileError::Missing
            } else {
                FileError::Failed(error.to_string())
            }
        })
    }
}

fn kind(path: PathBuf) -> std::io::Result<FileKind> {
    Ok(if path.metadata()?.is_dir() {
        FileKind::Directory
    } else {
        FileKind::File
    })
}

impl Host for World {
    fn read(&self, _: Moment, path: &str, _limit: usize) -> Result<Vec<u8>, FileError> {
        self.access(path, std::fs::read)
    }

    fn kind(&self, _: Moment, path: &str) -> Result<FileKind, FileError> {
        self.access(path, kind)
    }

    fn view(&self) -> Option<FileView> {
        self.view.clone()
    }

    fn list(&self, _: Moment, path: &str) -> Result<Vec<(String, FileKind)>, FileError> {
        let describe = |entry: std::fs::DirEntry| {
            Ok((
                entry.file_name().to_string_lossy().into_owned(),
                kind(entry.path())?,
            ))
        };
        self.access(path, |path| {
            path.read_dir()?.map(|entry| describe(entry?)).collect()
        })
    }

    fn working_directory(&self) -> Result<String, FileError> {
        Ok("/project".into())
    }

    fn home_directory(&self) -> Result<String, FileError> {
        Ok("/home/user".into())
    }

    fn add_source(&self, path: &str, text: Arc<str>) -> FileId {
        self.sources.borrow_mut().add(path, text)
    }

    fn has(&self, revision: Revision, _: bool) -> bool {
        (revision == Revision::ShortCircuits) != self.differences.contains(&revision)
    }

    fn plan_time(&self) -> Option<SystemTime> {
        Some(SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000))
    }

    fn now(&self) -> Option<SystemTime> {
        self.plan_time().filter(|_| self.is_applying)
    }

    fn random(&self) -> Option<[u8; 16]> {
        self.is_applying.then_some([0xff; 16])
    }
}

fn unknown_type(name: &str) -> Option<Type> {
    let object = Type::object([("a".into(), Type::String), ("n".into(), Type::Number)]);
    Some(match name.strip_prefix("u_")? {
        "any" => Type::Dynamic,
        "string" => Type::String,
        "number" => Type::Number,
        "bool" => Type::Bool,
        "list" => Type::list(Type::String),
        "set" => Type::set(Type::String),
        "map" => Type::map(Type::String),
        "object" => object,
        "objects" => Type::list(object),
        "tuple" => Type::Tuple([Type::String, Type::Number].into()),
        _ => return None,
    })
}

impl Scope for World {
    fn resolve(&self, reference: &Reference<'_>) -> Result<(Value, usize), Diagnostic> {
        let value = match (reference.root, reference.name(0)) {
            ("local", Some(name)) => unknown_type(name).map(Value::unknown),
            ("var", Some("ephemeral")) => Some(Value::string("e").marked(Marks::EPHEMERAL)),
            ("path", Some("module" | "root")) => Some(Value::string(".")),
            ("path", Some("cwd")) => Some(Value::string("/project")),
            ("terraform", Some("workspace")) => Some(Value::string("default")),
            _ => None,
        };
        value.map(|value| (value, 1)).ok_or_else(|| {
            Diagnostic::error("test.reference", "this is not declared").at(reference.span, "")
        })
    }

    fn call(&self, name: &str, arguments: &[Value]) -> Option<Result<Value, String>> {
        (name == "provider::test::first").then(|| {
            arguments
                .first()
                .cloned()
                .ok_or_else(|| "there is none".to_owned())
        })
    }
}
