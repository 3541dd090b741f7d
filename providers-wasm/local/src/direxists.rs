//! The function `direxists`.

use pravo_sdk::files::{self, ErrorCode, FileType};
use pravo_sdk::function::Result;
use pravo_sdk::{FunctionError, function};

use crate::paths::{clean, error_message};

/// Returns whether a directory exists at a path. Relative paths start at the root directory of the
/// specification. Fails if the path exists but is not a directory.
#[function]
pub fn direxists(path: String) -> Result<bool> {
    match files::stat(&clean(&path), true) {
        Ok(found) if found.file_type == FileType::Directory => Ok(true),
        Ok(_) => Err(FunctionError::argument(
            0,
            format!("Invalid file mode detected: {path:?} was found, but is not a directory."),
        )),
        Err(error) if error.code == ErrorCode::NotFound => Ok(false),
        Err(error) => Err(FunctionError::argument(
            0,
            format!(
                "Error checking for directory: stat {path}: {}.",
                error_message(&error)
            ),
        )),
    }
}
