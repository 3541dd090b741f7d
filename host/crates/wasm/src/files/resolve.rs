//! Resolves a guest's path to a granted directory and a path inside it.
//!
//! Which grant covers a path is decided from the string alone, component by component. The file is
//! then opened relative to that directory's descriptor, by a sandbox that follows no link or `..`
//! out of it. A path is never checked and then opened by name. If a link leads out, its target is
//! treated as a new path, which needs a grant of its own.

use std::path::{Path, PathBuf};

use pravo_model::capability::{Access, FileGrant, GrantPath};

/// The longest path, in bytes.
pub(crate) const MAX_PATH: usize = 4096;

/// The components of a path, without empty ones and `.`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Steps(Vec<String>);

impl Steps {
    /// The components of an absolute path as written, including `..`.
    pub(crate) fn written(path: &str) -> Self {
        Self(
            path.split('/')
                .filter(|step| !step.is_empty() && *step != ".")
                .map(str::to_owned)
                .collect(),
        )
    }

    /// Removes each `..` together with the component before it.
    pub(crate) fn normal(&self) -> Self {
        let mut steps = Vec::with_capacity(self.0.len());
        for step in &self.0 {
            if step == ".." {
                steps.pop();
            } else {
                steps.push(step.clone());
            }
        }
        Self(steps)
    }

    /// The directory that contains it.
    pub(super) fn parent(&self) -> Self {
        let mut parent = self.normal();
        parent.0.pop();
        parent
    }

    /// The part of `self` that is below `above`.
    pub(super) fn below(&self, above: &Steps) -> Option<&[String]> {
        self.0.strip_prefix(above.0.as_slice())
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// The absolute path.
    pub(crate) fn absolute(&self) -> String {
        format!("/{}", self.0.join("/"))
    }
}

/// The path relative to a granted directory, or `.` for the directory itself. If the path as
/// written never leaves the directory, it is kept as it is, so that `..` means what it does to the
/// operating system (`missing/../file` does not exist). Otherwise it is normalized.
pub(crate) fn below(written: &Steps, above: &Steps) -> Option<PathBuf> {
    let normal = written.normal();
    let rest = match written.below(above) {
        Some(rest) if stays_below(rest) => rest,
        _ => normal.below(above)?,
    };
    Some(if rest.is_empty() {
        PathBuf::from(".")
    } else {
        rest.iter().collect()
    })
}

fn stays_below(rest: &[String]) -> bool {
    let mut depth = 0_usize;
    for step in rest {
        match (step.as_str(), depth) {
            ("..", 0) => return false,
            ("..", _) => depth -= 1,
            _ => depth += 1,
        }
    }
    true
}

/// The grant for a file or directory. It is relative, so that it also works in
/// another checkout, unless the guest gave an absolute path outside the root.
pub(crate) fn grant_for(path: &str, target: &Steps, root: &Steps, access: Access) -> FileGrant {
    let mut target = target.normal();
    let shared = target
        .0
        .iter()
        .zip(&root.0)
        .take_while(|(a, b)| a == b)
        .count();
    let text = if shared < root.len() && (shared == 0 || path.starts_with('/')) {
        target.absolute()
    } else {
        format!(
            "./{}{}",
            "../".repeat(root.len() - shared),
            target.0.split_off(shared).join("/")
        )
    };
    FileGrant {
        path: text.parse().unwrap_or_else(|_| GrantPath::root()),
        access,
    }
}

/// The absolute path of a directory, both as written and with links resolved.
pub(crate) fn spellings(directory: &Path) -> Vec<Steps> {
    let spelled = std::path::absolute(directory)
        .ok()
        .and_then(|path| path.to_str().map(|text| Steps::written(text).normal()));
    let real = pravo_files::real_path(directory).and_then(|path| path.to_str().map(Steps::written));
    let mut spellings: Vec<_> = spelled.into_iter().chain(real).collect();
    spellings.dedup();
    spellings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_lies_below_a_directory_by_its_steps() {
        for (path, directory, expected) in [
            ("/r/a/b", "/r", Some("a/b")),
            ("/r", "/r", Some(".")),
            ("/r//a/./b/", "/r", Some("a/b")),
            ("/r/a/../b", "/r", Some("a/../b")),
            ("/r/../r/a", "/r", Some("a")),
            ("/r/a/../../r/b", "/r", Some("b")),
            ("/x/../r/b", "/r", Some("b")),
            ("/r/../s", "/r", None),
            ("/ra/b", "/r", None),
            ("/../../etc", "/r", None),
            ("/r/..data/x", "/r", Some("..data/x")),
            ("/etc/x", "/", Some("etc/x")),
        ] {
            let found = below(&Steps::written(path), &Steps::written(directory));
            assert_eq!(found, expected.map(PathBuf::from), "{path} in {directory}");
        }
    }

    #[test]
    fn a_suggested_grant_is_relative_where_the_path_is() {
        for (path, target, expected) in [
            ("/etc/passwd", "/etc/passwd", "/etc"),
            ("link", "/etc/passwd", "/etc"),
            ("x", "/p/r/x", "."),
            ("/p/r/a/b/x", "/p/r/a/b/x", "a/b"),
            ("../out/x", "/p/r/../out/x", "../out"),
            ("/p/out/x", "/p/out/x", "/p/out"),
        ] {
            assert_eq!(
                grant_for(
                    path,
                    &Steps::written(target).parent(),
                    &Steps::written("/p/r"),
                    Access::Write
                )
                .path
                .as_str(),
                expected
            );
        }
    }
}
