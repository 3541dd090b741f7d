//! Functions on paths and files.

use pravo_cue_library::packages::{base_name, clean_path, directory_name};

use super::arguments::{Arguments, invalid};
use super::encodings::to_base64;
use super::signature::{Function, FunctionReach, STRING, StaticType, function};
use crate::failure::{Result, quoted};
use crate::host::{FileCall, FileError, FileKind, Moment};
use crate::value::Value;

/// The work that a request to the host counts as.
const REQUEST: usize = 100;

pub(super) const FUNCTIONS: &[Function] = &[
    function("abspath", &[STRING], StaticType::String, absolute),
    function("basename", &[STRING], StaticType::String, |args| {
        Ok(Value::string(base_name(args.text(0)?)))
    }),
    function("dirname", &[STRING], StaticType::String, |args| {
        Ok(Value::string(directory_name(args.text(0)?)))
    }),
    function("file", &[STRING], StaticType::String, |args| {
        text(args).map(Value::string)
    })
    .reaching(FunctionReach::Files),
    function("filebase64", &[STRING], StaticType::String, |args| {
        Ok(to_base64(&contents(args, args.budget().text_bytes())?))
    })
    .reaching(FunctionReach::Files),
    function("fileexists", &[STRING], StaticType::Bool, exists).reaching(FunctionReach::Files),
    function("pathexpand", &[STRING], StaticType::String, |args| {
        expanded(args).map(Value::string)
    }),
];

/// Pays for a request to the host about the first argument, and turns its error into a failure. A
/// refusal stops the evaluation, and does not quote the path, which may be secret.
pub(super) fn host_result<T>(
    args: &Arguments<'_>,
    result: std::result::Result<T, FileError>,
) -> Result<T> {
    args.budget().spend(REQUEST)?;
    result.or_else(|error| match error {
        FileError::Missing => Err(invalid(
            0,
            format!("there is no file {}", quoted(args.text(0)?)),
        )),
        FileError::Failed(reason) => Err(invalid(
            0,
            format!("cannot read {}: {reason}", quoted(args.text(0)?)),
        )),
        FileError::Refused(reason) => args
            .budget()
            .stop("hcl.refused", format!("this path cannot be used: {reason}")),
    })
}

/// The first argument, with a leading `~` replaced by the home directory.
fn expanded(args: &Arguments<'_>) -> Result<String> {
    match args.text(0)?.strip_prefix('~') {
        None => Ok(args.text(0)?.to_owned()),
        Some(rest) if rest.is_empty() || rest.starts_with('/') => Ok(clean_path(
            &(host_result(args, args.files().home_directory())? + rest),
        )),
        Some(_) => Err(invalid(0, "`~` cannot stand for the home of another user")),
    }
}

/// The first argument, in the form that the host takes.
pub(super) fn path(args: &Arguments<'_>) -> Result<String> {
    expanded(args).map(|path| clean_path(&path))
}

/// Asks the host which state of the files a call sees. The arguments must be known, and `given`
/// holds them with their marks.
pub(super) fn moment(args: &Arguments<'_>, given: &[Value]) -> Result<Moment> {
    // A plan stores the paths and patterns that it has used, which an ephemeral one must not be.
    if given
        .iter()
        .any(|value| value.ty().is_primitive() && value.marks().ephemeral)
    {
        return Ok(Moment::Now);
    }
    Ok(args.files().moment_of(&FileCall {
        span: args.span,
        path: args.text(0)?,
        pattern: args
            .values
            .get(1)
            .and_then(Value::as_str)
            .unwrap_or_default(),
        is_tentative: args.evaluator.is_tentative.get(),
    }))
}

/// Whether the first argument names a file that has yet to be written.
pub(super) fn is_pending(args: &Arguments<'_>) -> bool {
    path(args).is_ok_and(|path| args.files().is_pending(&path))
}

fn absolute(args: &Arguments<'_>) -> Result<Value> {
    let path = args.text(0)?;
    let base = if path.starts_with('/') {
        String::new()
    } else {
        host_result(args, args.files().working_directory())?
    };
    Ok(Value::string(clean_path(&format!("{base}/{path}"))))
}

/// Reads the file that the first argument names. A file above `limit` bytes is refused.
pub(super) fn contents(args: &Arguments<'_>, limit: usize) -> Result<Vec<u8>> {
    let bytes = host_result(args, args.files().read(args.moment, &path(args)?, limit))?;
    args.budget().spend(bytes.len() / 256).map(|()| bytes)
}

/// Reads the file that the first argument names, as UTF-8.
pub(super) fn text(args: &Arguments<'_>) -> Result<String> {
    String::from_utf8(contents(args, args.budget().text_bytes())?).map_err(|_| {
        invalid(
            0,
            "the file is not valid UTF-8; `filebase64` reads any file",
        )
    })
}

/// Asks the host what is at `path`. Returns `None` if nothing is there.
pub(super) fn kind(args: &Arguments<'_>, path: &str) -> Result<Option<FileKind>> {
    match args.files().kind(args.moment, path) {
        Err(FileError::Missing) => host_result(args, Ok(None)),
        result => host_result(args, result.map(Some)),
    }
}

fn exists(args: &Arguments<'_>) -> Result<Value> {
    match kind(args, &path(args)?)? {
        Some(FileKind::Directory | FileKind::Other) => {
            Err(invalid(0, "it exists, but is not a regular file"))
        }
        kind => Ok(kind.is_some().into()),
    }
}
