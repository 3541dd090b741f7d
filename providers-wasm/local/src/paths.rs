//! Path manipulation, and messages for file errors.

use pravo_sdk::files::{Error, ErrorCode};

/// Removes `.`, `name/..`, and doubled or trailing slashes from a path. Returns `.` if nothing is
/// left.
pub fn clean(path: &str) -> String {
    let absolute = path.starts_with('/');
    let mut parts: Vec<&str> = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|last| *last != "..") => {
                parts.pop();
            }
            ".." if absolute => {}
            part => parts.push(part),
        }
    }
    let text = parts.join("/");
    match (absolute, text.is_empty()) {
        (true, _) => format!("/{text}"),
        (false, true) => ".".to_owned(),
        (false, false) => text,
    }
}

/// The parent directory of a path.
pub fn parent(path: &str) -> String {
    clean(path.rsplit_once('/').map_or(
        "",
        |(parent, _)| if parent.is_empty() { "/" } else { parent },
    ))
}

/// The conventional system message for an error, plus any detail that the host adds, such as a
/// missing grant.
pub fn error_message(error: &Error) -> String {
    let known = match error.code {
        ErrorCode::NotFound => "no such file or directory",
        ErrorCode::Denied => "permission denied",
        ErrorCode::AlreadyExists => "file exists",
        ErrorCode::NotADirectory => "not a directory",
        ErrorCode::IsADirectory => "is a directory",
        ErrorCode::NotEmpty => "directory not empty",
        ErrorCode::InvalidPath => "invalid argument",
        ErrorCode::TooLarge => "file too large",
        ErrorCode::Quota => "quota exceeded",
        ErrorCode::Busy => "busy",
        ErrorCode::Other => "failed",
    };
    match error.message.split_once(known) {
        Some((_, more)) => format!("{known}{more}"),
        None => format!("{known} ({})", error.message),
    }
}

/// The error for an empty path.
pub fn empty_path_error() -> Error {
    Error {
        code: ErrorCode::NotFound,
        message: "the path is empty".to_owned(),
    }
}
