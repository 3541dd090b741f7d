//! Path syntax per operating system.
//!
//! Separators, drive letters and dots are ASCII, so slicing at them always hits a UTF-8 boundary.

use super::super::arguments::Result;
use crate::builtin::Failure;

/// An operating system family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OperatingSystem {
    Unix,
    Windows,
    Plan9,
}

/// Systems that write paths as Unix does.
const LIKE_UNIX: &[&str] = &[
    "unix",
    "aix",
    "android",
    "darwin",
    "dragonfly",
    "freebsd",
    "hurd",
    "illumos",
    "ios",
    "js",
    "linux",
    "nacl",
    "netbsd",
    "openbsd",
    "solaris",
    "zos",
];

/// Reserved device names on Windows.
const DEVICES: &[&str] = &[
    "CON", "PRN", "AUX", "NUL", "COM1", "COM2", "COM3", "COM4", "COM5", "COM6", "COM7", "COM8",
    "COM9", "LPT1", "LPT2", "LPT3", "LPT4", "LPT5", "LPT6", "LPT7", "LPT8", "LPT9",
];

impl OperatingSystem {
    pub(super) fn named(name: &str) -> Result<Self> {
        match name {
            "windows" => Ok(Self::Windows),
            "plan9" => Ok(Self::Plan9),
            name if LIKE_UNIX.contains(&name) => Ok(Self::Unix),
            _ => Err(Failure::eval(format!("unknown operating system {name:?}"))),
        }
    }
}

/// Path operations for one operating system.
#[derive(Clone, Copy, Debug)]
pub(super) struct PathSyntax(pub(super) OperatingSystem);

impl PathSyntax {
    fn is_windows(self) -> bool {
        self.0 == OperatingSystem::Windows
    }

    pub(super) fn separator(self) -> char {
        if self.is_windows() { '\\' } else { '/' }
    }

    fn is_separator(self, c: char) -> bool {
        c == '/' || c == '\\' && self.is_windows()
    }

    /// The length of the leading volume name: `C:` or `\\host\share`.
    fn volume_length(self, path: &str) -> usize {
        if !self.is_windows() {
            return 0;
        }
        let bytes = path.as_bytes();
        if let [letter, b':', ..] = bytes
            && letter.is_ascii_alphabetic()
        {
            return 2;
        }

        // What remains is a UNC path, which needs both a host and a share.
        let slash = |at: usize| matches!(bytes.get(at), Some(b'/' | b'\\'));
        let named = |at: usize| {
            bytes
                .get(at)
                .is_some_and(|byte| !matches!(byte, b'/' | b'\\' | b'.'))
        };
        if bytes.len() < 5 || !slash(0) || !slash(1) || !named(2) {
            return 0;
        }
        let Some(host_end) = (3..bytes.len() - 1).find(|at| slash(*at)) else {
            return 0;
        };
        if !named(host_end + 1) {
            return 0;
        }
        (host_end + 1..bytes.len())
            .find(|at| slash(*at))
            .unwrap_or(bytes.len())
    }

    /// The volume and the rest.
    fn cut_volume(self, path: &str) -> (&str, &str) {
        path.split_at_checked(self.volume_length(path))
            .unwrap_or(("", path))
    }

    pub(super) fn volume(self, path: &str) -> &str {
        self.cut_volume(path).0
    }

    #[expect(clippy::wrong_self_convention, reason = "it is called so in CUE")]
    pub(super) fn from_slash(self, path: &str) -> String {
        if self.is_windows() {
            path.replace('/', "\\")
        } else {
            path.to_owned()
        }
    }

    pub(super) fn to_slash(self, path: &str) -> String {
        if self.is_windows() {
            path.replace('\\', "/")
        } else {
            path.to_owned()
        }
    }

    pub(super) fn is_absolute(self, path: &str) -> bool {
        match self.0 {
            OperatingSystem::Unix => path.starts_with('/'),
            OperatingSystem::Plan9 => path.starts_with(['/', '#']),
            OperatingSystem::Windows => {
                let (volume, rest) = self.cut_volume(path);
                DEVICES
                    .iter()
                    .any(|device| device.eq_ignore_ascii_case(path))
                    || !volume.is_empty() && rest.starts_with(['/', '\\'])
            }
        }
    }

    /// The shortest lexically equivalent path.
    pub(super) fn clean(self, path: &str) -> String {
        let (volume, rest) = self.cut_volume(path);
        if rest.is_empty() {
            let share = volume.len() > 1 && !volume.ends_with(':');
            return if share {
                self.from_slash(path)
            } else {
                format!("{path}.")
            };
        }

        let rooted = rest.starts_with(|c| self.is_separator(c));
        let mut parts: Vec<&str> = Vec::new();
        for part in rest.split(|c| self.is_separator(c)) {
            match part {
                "" | "." => {}
                ".." if parts.last().is_some_and(|last| *last != "..") => drop(parts.pop()),
                ".." if rooted => {}
                part => parts.push(part),
            }
        }
        let separator = self.separator().to_string();
        let joined = parts.join(&separator);
        let root = if rooted { separator.as_str() } else { "" };
        let clean = format!("{volume}{root}{joined}");
        self.from_slash(
            if rooted || !parts.is_empty() {
                clean
            } else {
                format!("{volume}.")
            }
            .as_str(),
        )
    }

    /// The length up to and including the last separator, and at least that of the volume name.
    fn directory_length(self, path: &str) -> usize {
        let (volume, rest) = self.cut_volume(path);
        volume.len() + rest.rfind(|c| self.is_separator(c)).map_or(0, |at| at + 1)
    }

    /// Splits a path after its last separator, into a directory and a file name.
    pub(super) fn split(self, path: &str) -> (&str, &str) {
        path.split_at_checked(self.directory_length(path))
            .unwrap_or((path, ""))
    }

    pub(super) fn extension(self, path: &str) -> &str {
        let file = path.rsplit(|c| self.is_separator(c)).next().unwrap_or("");
        file.rfind('.').and_then(|at| file.get(at..)).unwrap_or("")
    }

    /// The last element of a path, ignoring trailing separators, like Go's `filepath.Base`.
    pub(super) fn base(self, path: &str) -> String {
        if path.is_empty() {
            return ".".to_owned();
        }
        let stripped = path.trim_end_matches(|c| self.is_separator(c));
        let (_, rest) = self.cut_volume(stripped);
        match rest.rsplit(|c| self.is_separator(c)).next() {
            Some(file) if !file.is_empty() => file.to_owned(),
            _ => self.separator().to_string(),
        }
    }

    /// All but the last element of a path, cleaned, like Go's `filepath.Dir`.
    pub(super) fn directory(self, path: &str) -> String {
        let (directory, _) = self.split(path);
        let (volume, rest) = self.cut_volume(path);
        let rest = rest
            .get(..directory.len().saturating_sub(volume.len()))
            .unwrap_or("");
        let directory = self.clean(rest);
        if directory == "." && volume.len() > 2 {
            volume.to_owned()
        } else {
            format!("{volume}{directory}")
        }
    }

    /// Splits a list of paths, such as the value of `PATH`.
    pub(super) fn split_list(self, path: &str) -> Vec<String> {
        if path.is_empty() {
            return Vec::new();
        }
        match self.0 {
            OperatingSystem::Unix => path.split(':').map(str::to_owned).collect(),
            OperatingSystem::Plan9 => path.split('\0').map(str::to_owned).collect(),
            OperatingSystem::Windows => {
                // A quoted semicolon is not a separator.
                let mut quoted = false;
                let separates = |c: char| {
                    quoted ^= c == '"';
                    c == ';' && !quoted
                };
                path.split(separates)
                    .map(|part| part.replace('"', ""))
                    .collect()
            }
        }
    }

    /// Joins and cleans path elements, and ignores empty ones, like Go's `filepath.Join`.
    pub(super) fn join(self, parts: &[&str]) -> String {
        let Some(first) = parts.iter().position(|part| !part.is_empty()) else {
            return String::new();
        };
        let parts = parts.get(first..).unwrap_or(&[]);
        let separator = self.separator().to_string();
        let Some((head, tail)) = parts.split_first() else {
            return String::new();
        };
        if !self.is_windows() {
            return self.clean(&parts.join(&separator));
        }

        if head.len() == 2 && head.ends_with(':') {
            // A bare drive such as `C:` gets no separator: the path stays relative to that drive's
            // current directory.
            let next = tail
                .iter()
                .position(|part| !part.is_empty())
                .unwrap_or(tail.len());
            return self.clean(&format!(
                "{head}{}",
                tail.get(next..).unwrap_or(&[]).join(&separator)
            ));
        }

        let joined = self.clean(&parts.join(&separator));
        let share = |path: &str| self.volume_length(path) > 2;
        let head = self.clean(head);
        if !share(&joined) || share(&head) {
            return joined;
        }
        // The result must not be a UNC path unless the first element is one.
        let tail = self.clean(&tail.join(&separator));
        if head.ends_with('\\') {
            format!("{head}{tail}")
        } else {
            format!("{head}\\{tail}")
        }
    }

    /// The clean path of `below`, which is taken relative to `directory` unless it is absolute.
    pub(super) fn resolve(self, directory: &str, below: &str) -> String {
        if self.is_absolute(below) {
            return self.clean(below);
        }
        self.join(&[&self.clean(directory), below])
    }

    /// Whether two paths are equal, ignoring case on Windows.
    fn is_same_path(self, a: &str, b: &str) -> bool {
        if !self.is_windows() {
            return a == b;
        }
        a.chars()
            .flat_map(char::to_lowercase)
            .eq(b.chars().flat_map(char::to_lowercase))
    }

    /// The path of `to` relative to `from`.
    pub(super) fn relative(self, from: &str, to: &str) -> Result<String> {
        let impossible = || Failure::eval(format!("Rel: can't make {to} relative to {from}"));
        let base = self.clean(from);
        let target = self.clean(to);
        if self.is_same_path(&base, &target) {
            return Ok(".".to_owned());
        }

        let base_volume = self.volume(from);
        let target_volume = self.volume(to);
        let base = base.get(base_volume.len()..).unwrap_or("");
        let target = target.get(target_volume.len()..).unwrap_or("");
        let base = if base == "." { "" } else { base };
        let separator = self.separator();
        if base.starts_with(separator) != target.starts_with(separator)
            || !self.is_same_path(base_volume, target_volume)
        {
            return Err(impossible());
        }

        // Go up from the base to the common prefix, and then down to the target.
        let parts = |path: &'_ str| -> Vec<String> {
            if path.is_empty() {
                Vec::new()
            } else {
                path.split(separator).map(str::to_owned).collect()
            }
        };
        let base = parts(base);
        let target = parts(target);
        let common = base
            .iter()
            .zip(&target)
            .take_while(|(a, b)| self.is_same_path(a, b))
            .count();
        let up: Vec<&String> = base
            .iter()
            .skip(common)
            .filter(|part| !part.is_empty())
            .collect();
        if up.first().is_some_and(|part| *part == "..") {
            return Err(impossible());
        }
        let down = target.iter().skip(common).filter(|part| !part.is_empty());
        let way: Vec<&str> = up
            .iter()
            .map(|_| "..")
            .chain(down.map(String::as_str))
            .collect();
        Ok(way.join(&separator.to_string()))
    }
}
