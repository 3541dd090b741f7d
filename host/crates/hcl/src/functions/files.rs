//! Functions on paths and files.

use pravo_cue_library::packages::{base_name, clean_path, directory_name};

use super::arguments::{Arguments, invalid};
use super::encodings::to_base64;
use super::signature::{Function, Kind, Reach, STRING, function};
use crate::failure::{Result, quoted};
use crate::host::{FileCall, FileError, FileKind, Moment};
use crate::value::Value;

/// The work that a request to the host counts as.
const REQUEST: usize = 100;

pub(super) const FUNCTIONS: &[Function] = &[
    function("abspath", &[STRING], Kind::String, absolute),
    function("basename", &[STRING], Kind::String, |a| {
        Ok(Value::string(base_name(a.text(0)?)))
    }),
    function("dirname", &[STRING], Kind::String, |a| {
        Ok(Value::string(directory_name(a.text(0)?)))
    }),
    function("file", &[STRING], Kind::String, |a| {
        text(a).map(Value::string)
    })
    .reaching(Reach::Files),
    function("filebase64", &[STRING], Kind::String, |a| {
        Ok(to_base64(&contents(a, a.budget().text_bytes())?))
    })
    .reaching(Reach::Files),
    function("fileexists", &[STRING], Kind::Bool, exists).reaching(Reach::Files),
    function("pathexpand", &[STRING], Kind::String, |a| {
        expanded(a).map(Value::string)
    }),
];

/// What the host answered about the first argument. A refusal stops the evaluation, and does not
/// quote the path, which may be secret.
pub(super) fn answer<T>(a: &Arguments<'_>, result: std::result::Result<T, FileError>) -> Result<T> {
    a.budget().spend(REQUEST)?;
    result.or_else(|error| match error {
        FileError::Missing => Err(invalid(
            0,
            format!("there is no file {}", quoted(a.text(0)?)),
        )),
        FileError::Failed(reason) => Err(invalid(
            0,
            format!("cannot read {}: {reason}", quoted(a.text(0)?)),
        )),
        FileError::Refused(reason) => a
            .budget()
            .stop("hcl.refused", format!("this path cannot be used: {reason}")),
    })
}

fn expanded(a: &Arguments<'_>) -> Result<String> {
    match a.text(0)?.strip_prefix('~') {
        None => Ok(a.text(0)?.to_owned()),
        Some(rest) if rest.is_empty() || rest.starts_with('/') => {
            Ok(clean_path(&(answer(a, a.files().home_directory())? + rest)))
        }
        Some(_) => Err(invalid(0, "`~` cannot stand for the home of another user")),
    }
}

/// The first argument, in the form that the host takes.
pub(super) fn path(a: &Arguments<'_>) -> Result<String> {
    expanded(a).map(|path| clean_path(&path))
}

/// Asks the host which files a call with known arguments sees.
/// `given` has them with their marks.
pub(super) fn moment(a: &Arguments<'_>, given: &[Value]) -> Result<Moment> {
    // A plan stores the paths and patterns that it has used, which an ephemeral one must not be.
    if given
        .iter()
        .any(|value| value.ty().is_primitive() && value.marks().ephemeral)
    {
        return Ok(Moment::Now);
    }
    Ok(a.files().moment_of(&FileCall {
        span: a.span,
        path: a.text(0)?,
        pattern: a.values.get(1).and_then(Value::as_str).unwrap_or_default(),
        is_tentative: a.evaluator.is_tentative.get(),
    }))
}

/// Whether the first argument names a file that has yet to be written.
pub(super) fn is_pending(a: &Arguments<'_>) -> bool {
    path(a).is_ok_and(|path| a.files().is_pending(&path))
}

fn absolute(a: &Arguments<'_>) -> Result<Value> {
    let path = a.text(0)?;
    let base = if path.starts_with('/') {
        String::new()
    } else {
        answer(a, a.files().working_directory())?
    };
    Ok(Value::string(clean_path(&format!("{base}/{path}"))))
}

pub(super) fn contents(a: &Arguments<'_>, limit: usize) -> Result<Vec<u8>> {
    let bytes = answer(a, a.files().read(a.moment, &path(a)?, limit))?;
    a.budget().spend(bytes.len() / 256).map(|()| bytes)
}

pub(super) fn text(a: &Arguments<'_>) -> Result<String> {
    String::from_utf8(contents(a, a.budget().text_bytes())?).map_err(|_| {
        invalid(
            0,
            "the file is not valid UTF-8; `filebase64` reads any file",
        )
    })
}

/// `None` if nothing is there.
pub(super) fn kind(a: &Arguments<'_>, path: &str) -> Result<Option<FileKind>> {
    match a.files().kind(a.moment, path) {
        Err(FileError::Missing) => answer(a, Ok(None)),
        result => answer(a, result.map(Some)),
    }
}

fn exists(a: &Arguments<'_>) -> Result<Value> {
    match kind(a, &path(a)?)? {
        Some(FileKind::Directory | FileKind::Other) => {
            Err(invalid(0, "it exists, but is not a regular file"))
        }
        kind => Ok(kind.is_some().into()),
    }
}
