//! The names of pravo's own files, which no provider may write.

use std::ffi::OsStr;

use crate::codec::normalized;

/// What the state and the files beside it begin with.
pub const STATE_PREFIX: &str = "pravo.state";
/// The lock file and the caches.
pub const IN_ROOT: [&str; 2] = ["pravo.lock", ".pravo"];
/// The directory that makes a module.
pub const MODULE: &str = "cue.mod";
/// What the files of the specification end with.
pub const SOURCE_SUFFIX: &str = ".cue";

/// Why a write is refused.
pub const DENIAL: &str = "permission denied: it belongs to pravo (pravo.state*, pravo.lock, .pravo, cue.mod, the specification and sources of credentials), and no provider may write it";

/// Whether a name in the root directory is reserved.
pub fn in_root(name: &OsStr) -> bool {
    let name = fold(name);
    name.starts_with(STATE_PREFIX) || IN_ROOT.contains(&name.as_str()) || name == MODULE || name.ends_with(SOURCE_SUFFIX)
}

/// One spelling for all names that some file system takes for the same: by case and Unicode form (APFS, ext4), without invisible
/// characters (HFS+), without trailing dots, spaces and stream names (FAT, NTFS, SMB).
pub fn fold(name: &OsStr) -> String {
    let is_invisible = |c: char| matches!(c, '\u{ad}' | '\u{34f}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}');
    let name = name.to_string_lossy().replace(is_invisible, "").to_uppercase().to_lowercase();
    normalized(name.trim_end_matches("::$data").trim_end_matches(['.', ' '])).into_owned()
}
