//! The files of a module that are published.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use chrono::{DateTime, SecondsFormat};
use pravo_diag::{Diagnostic, reason};
use pravo_files::Environment;
use pravo_model::reserved::STATE_PREFIX;
use pravo_model::text::one_line;
use pravo_registry::cache;

use crate::archive::{LICENSE, LOCAL_MODULE_FILE, MAX_BYTES};
use crate::{Source, file_error, secrets};

/// The names that are left out at any depth.
const PRIVATE: [&str; 5] = [".git", ".hg", ".svn", ".bzr", cache::DIRECTORY];

pub(crate) struct ModuleContents {
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// The commit, as `cue` records it in a manifest.
    pub(crate) annotations: BTreeMap<String, String>,
}

impl ModuleContents {
    /// Reads the files to publish from a module's directory. Fails if any may contain a secret.
    pub(crate) fn read(
        directory: &Path,
        source: Source,
        environment: &Environment,
    ) -> Result<Self, Diagnostic> {
        let git = Git {
            directory,
            environment,
        };
        let (names, annotations) = match source {
            Source::Directory => (files_below(directory)?, BTreeMap::new()),
            Source::Git => (git.committed_files(".")?, git.annotations()?),
        };
        let mut paths: BTreeMap<PathBuf, PathBuf> = names
            .into_iter()
            .map(|name| (name.clone(), directory.join(name)))
            .collect();
        paths.retain(|name, path| is_regular(path) && !is_left_out(directory, name));

        // A module without a licence of its own gets the one at the top of its repository.
        if source == Source::Git && !paths.contains_key(Path::new(LICENSE)) {
            paths.extend(
                git.committed_files(":/LICENSE")?
                    .iter()
                    .map(|name| (LICENSE.into(), directory.join(name)))
                    .filter(|(_, path)| is_regular(path)),
            );
        }

        let files = read_all(paths)?;
        secrets::check(&files, source)?;
        Ok(Self { files, annotations })
    }
}

/// Reads files, given as a map from each name in the module to its path on disk.
fn read_all(paths: BTreeMap<PathBuf, PathBuf>) -> Result<BTreeMap<String, Vec<u8>>, Diagnostic> {
    let mut files = BTreeMap::new();
    let mut size = 0;
    for (name, path) in paths {
        let bytes = pravo_files::read_bytes(&path, MAX_BYTES)
            .map_err(|error| file_error("read", &path, &error))?;
        size += bytes.len() as u64;
        if size > MAX_BYTES {
            return Err(Diagnostic::error(
                "module.limit",
                format!("the module is larger than {} MiB", MAX_BYTES >> 20),
            ));
        }
        files.insert(name.to_string_lossy().into_owned(), bytes);
    }
    Ok(files)
}

fn is_regular(path: &Path) -> bool {
    path.is_file() && !path.is_symlink()
}

/// Whether a file or directory belongs to a tool, to a state or to another module.
fn is_left_out(top: &Path, name: &Path) -> bool {
    let is_private = |part: &str| PRIVATE.contains(&part) || part.starts_with(STATE_PREFIX);
    let is_module = |directory: &Path| {
        !directory.as_os_str().is_empty() && top.join(directory).join("cue.mod").exists()
    };
    name.iter().any(|part| is_private(&part.to_string_lossy()))
        || [LOCAL_MODULE_FILE, "cue.mod/vendor", ".hg_archival.txt"]
            .iter()
            .any(|path| name.starts_with(path))
        || name.ancestors().any(is_module)
}

/// Lists the files below `top` by relative path, without entering directories that are left out.
fn files_below(top: &Path) -> Result<Vec<PathBuf>, Diagnostic> {
    let mut files = Vec::new();
    let mut directories = vec![PathBuf::new()];
    while let Some(directory) = directories.pop() {
        let unreadable = |error| file_error("list", &top.join(&directory), &error);
        for entry in top.join(&directory).read_dir().map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let name = directory.join(entry.file_name());
            if !entry.file_type().map_err(unreadable)?.is_dir() {
                files.push(name);
            } else if !is_left_out(top, &name) {
                directories.push(name);
            }
        }
    }
    Ok(files)
}

struct Git<'a> {
    directory: &'a Path,
    environment: &'a Environment,
}

impl Git<'_> {
    /// The files that match a pathspec, relative to the module. Fails if any of them has changes
    /// that are not committed.
    fn committed_files(&self, pathspec: &str) -> Result<Vec<PathBuf>, Diagnostic> {
        let changes = self.run(&["status", "--porcelain", "--", pathspec])?;
        if !changes.is_empty() {
            let detail = changes.lines().take(10).collect::<Vec<_>>().join("\n");
            let error = Diagnostic::error(
                "module.publish",
                "the module has changes that are not committed",
            )
            .with_detail(detail);
            return Err(error.with_help("commit them, or list them in .gitignore"));
        }
        Ok(self
            .run(&["ls-files", "-z", "--", pathspec])?
            .split_terminator('\0')
            .map(PathBuf::from)
            .collect())
    }

    /// The manifest annotations that record the current commit and its time.
    fn annotations(&self) -> Result<BTreeMap<String, String>, Diagnostic> {
        let line = self.run(&[
            "-c",
            "log.showsignature=false",
            "log",
            "-1",
            "--format=%H %ct",
        ])?;
        let parsed = line.trim().split_once(' ').and_then(|(commit, seconds)| {
            Some((commit, DateTime::from_timestamp(seconds.parse().ok()?, 0)?))
        });
        let (commit, time) = parsed.ok_or_else(|| Self::failed("it shows no commit"))?;
        let fields = [
            ("type", "git".to_owned()),
            ("commit", commit.to_owned()),
            (
                "commit-time",
                time.to_rfc3339_opts(SecondsFormat::Secs, true),
            ),
        ];
        Ok(fields
            .into_iter()
            .map(|(name, value)| (format!("org.cuelang.vcs-{name}"), value))
            .collect())
    }

    fn run(&self, arguments: &[&str]) -> Result<String, Diagnostic> {
        let output = self
            .environment
            .command("git")
            .args(arguments)
            .current_dir(self.directory)
            .stdin(Stdio::null())
            .output();
        let output = output.map_err(|error| Self::failed(&reason(&error)))?;
        if !output.status.success() {
            return Err(Self::failed(&one_line(
                &String::from_utf8_lossy(&output.stderr),
                500,
            )));
        }
        String::from_utf8(output.stdout).map_err(|_| Self::failed("a file name is not Unicode"))
    }

    fn failed(problem: &str) -> Diagnostic {
        let help = "commit the module to a Git repository, or set source: kind: \"self\" to \
                    publish its directory";
        Diagnostic::error(
            "module.publish",
            format!("cannot get the module's files from git: {problem}"),
        )
        .with_help(help)
    }
}
