//! Access to files in the directories that the operator has granted.
//!
//! In a component, every call goes to the host, which enforces the grants. In native tests, calls
//! operate on the directory passed to [`crate::testing::with_root`]. Relative paths start at the
//! root directory of the specification.

#[cfg(not(target_arch = "wasm32"))]
pub(crate) mod native;
#[cfg(target_arch = "wasm32")]
mod wit;

#[cfg(not(target_arch = "wasm32"))]
use native as backend;
#[cfg(target_arch = "wasm32")]
use wit as backend;

/// The kind of an [`Error`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorCode {
    /// The path does not exist.
    NotFound,
    /// Access was not granted, or the operating system denied it.
    Denied,
    /// The path already exists.
    AlreadyExists,
    /// A directory was expected.
    NotADirectory,
    /// The path is a directory.
    IsADirectory,
    /// The directory is not empty.
    NotEmpty,
    /// The path is invalid.
    InvalidPath,
    /// A size limit was exceeded.
    TooLarge,
    /// A quota was exceeded.
    Quota,
    /// The file is in use.
    Busy,
    /// Anything else.
    Other,
}

/// A failed file operation. The message includes the path.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    /// The kind.
    pub code: ErrorCode,
    /// A human-readable description.
    pub message: String,
}

/// The type of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileType {
    /// A regular file.
    Regular,
    /// A directory.
    Directory,
    /// A symbolic link.
    SymbolicLink,
    /// Anything else, such as a device or a socket.
    Other,
}

/// Information about a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// The type of the file.
    pub file_type: FileType,
    /// The size in bytes.
    pub size: u64,
    /// Permission bits.
    pub mode: u32,
}

/// How a file is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteMode {
    /// Creates the file, or truncates it and keeps its mode.
    Truncate,
    /// Writes a temporary file in the same directory, and renames it.
    Atomic,
    /// Creates the file, or appends to it in a single write.
    Append,
    /// Fails if the path already exists.
    CreateNew,
}

/// The result of a file operation.
pub type Result<T> = std::result::Result<T, Error>;

/// The absolute path of the root directory.
pub fn root() -> String {
    backend::root()
}

/// Reads the contents of a file.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn read(path: &str) -> Result<Vec<u8>> {
    backend::read(path)
}

/// Writes a file. If the file is created, `mode` sets its permission bits, before the umask is
/// applied.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write(path: &str, contents: &[u8], how: WriteMode, mode: u32) -> Result<()> {
    backend::write(path, contents, how, mode)
}

/// Returns the metadata of a path. If `follow` is set, symbolic links are followed.
///
/// # Errors
/// Fails if the path does not exist or cannot be accessed.
pub fn stat(path: &str, follow: bool) -> Result<Metadata> {
    backend::stat(path, follow)
}

/// Creates a directory. If `recursive` is set, also creates missing parent directories.
///
/// # Errors
/// Fails if the directory cannot be created.
pub fn create_directory(path: &str, mode: u32, recursive: bool) -> Result<()> {
    backend::create_directory(path, mode, recursive)
}

/// Removes a file or a link.
///
/// # Errors
/// Fails if the file cannot be removed.
pub fn remove_file(path: &str) -> Result<()> {
    backend::remove_file(path)
}

/// Removes an empty directory.
///
/// # Errors
/// Fails if the directory cannot be removed.
pub fn remove_directory(path: &str) -> Result<()> {
    backend::remove_directory(path)
}

/// Renames a file.
///
/// # Errors
/// Fails if the file cannot be renamed.
pub fn rename(old: &str, new: &str) -> Result<()> {
    backend::rename(old, new)
}

/// Lists the names of a directory's entries.
///
/// # Errors
/// Fails if the directory cannot be read.
pub fn list_directory(path: &str) -> Result<Vec<String>> {
    backend::list_directory(path)
}
