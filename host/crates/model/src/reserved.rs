//! The names of pravo's own files, which no provider may write.

use std::ffi::OsStr;

use crate::codec::normalized;

/// The prefix of the state file and its companion files.
pub const STATE_PREFIX: &str = "pravo.state";
/// The lock file and the caches.
pub const IN_ROOT: [&str; 2] = ["pravo.lock", ".pravo"];
/// The directory that marks a CUE module.
pub const MODULE: &str = "cue.mod";
/// The suffix of the specification's files.
pub const SOURCE_SUFFIX: &str = ".cue";

/// The error for writing a reserved name.
pub const DENIAL: &str = "permission denied: it belongs to pravo (pravo.state*, pravo.lock, \
                          .pravo, cue.mod, the specification and sources of credentials), and no \
                          provider may write it";

/// Whether a name in the root directory is reserved.
pub fn in_root(name: &OsStr) -> bool {
    let name = fold(name);
    name.starts_with(STATE_PREFIX)
        || IN_ROOT.contains(&name.as_str())
        || name == MODULE
        || name.ends_with(SOURCE_SUFFIX)
}

/// Maps all names that some file system treats as equal to one spelling. It folds case and Unicode
/// form (APFS, ext4), and removes invisible characters (HFS+) as well as trailing dots, spaces and
/// stream names (FAT, NTFS, SMB).
pub fn fold(name: &OsStr) -> String {
    let is_invisible = |c: char| matches!(c, '\u{ad}' | '\u{34f}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}');
    let name = name
        .to_string_lossy()
        .replace(is_invisible, "")
        .to_uppercase()
        .to_lowercase();
    normalized(
        name.trim_end_matches("::$data")
            .trim_end_matches(['.', ' ']),
    )
    .into_owned()
}
