//! The programs that a provider starts, and what they need to run: their installation, their
//! interpreter, their version manager.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use pravo_files::Environment;

use super::variables::{expand_tilde, find_programs, search_path};

/// The parts of an installation that a program in its `bin` directory needs.
const INSTALLATION: [&str; 5] = ["lib", "lib64", "libexec", "platform", "pyvenv.cfg"];

/// The files in which version managers look up the version, in the working directory and its
/// ancestors.
const VERSION_FILES: &str = ".tool-versions .python-version .ruby-version .node-version .nvmrc \
                             .go-version .java-version mise.toml .mise.toml";
const MANAGER_SETTINGS: &str = "~/.asdfrc ~/.config/mise ~/.local/state/mise";

/// The variables that tell version managers where they are and which version to run.
const MANAGER_PREFIXES: [&str; 8] = [
    "PYENV_", "RBENV_", "NODENV_", "GOENV_", "JENV_", "ASDF_", "MISE_", "VOLTA_",
];
const MANAGER_SUFFIXES: [&str; 4] = ["_ROOT", "_DIR", "_HOME", "_VERSION"];

const SYSTEM_PROGRAMS: [&str; 4] = ["/bin", "/sbin", "/usr/bin", "/usr/sbin"];

/// Limits on the entries examined per directory, the commands looked up, and the length of a `#!`
/// line.
const MAX_PROGRAMS: usize = 4096;
const MAX_COMMANDS: usize = 256;
const MAX_SHEBANG: u64 = 256;

/// Collects the paths that programs need to read.
pub(super) struct HelperPrograms<'a> {
    environment: &'a Environment,
    seen: BTreeSet<String>,
    paths: BTreeSet<PathBuf>,
    pub(super) has_shims: bool,
}

impl<'a> HelperPrograms<'a> {
    pub(super) fn new(environment: &'a Environment) -> Self {
        Self {
            environment,
            seen: BTreeSet::new(),
            paths: BTreeSet::new(),
            has_shims: false,
        }
    }

    /// Adds a program or script, by name or path, with everything that it needs to run.
    pub(super) fn add(&mut self, command: &str) {
        if self.seen.len() >= MAX_COMMANDS || !self.seen.insert(command.to_owned()) {
            return;
        }
        for file in find_programs(self.environment, command) {
            let is_shim = file
                .parent()
                .is_some_and(|directory| self.add_manager(directory));
            if let Ok(real) = file.canonicalize() {
                self.add_file(real);
            }
            // A shim may delegate to the next program with the same name.
            if !is_shim {
                break;
            }
        }
    }

    /// Adds every directory in `PATH`, and the targets of links in those that are not system
    /// directories. Links in the checkout grant nothing.
    pub(super) fn add_search_path(&mut self, root: &Path) {
        for directory in search_path(self.environment)
            .filter(|directory| directory.is_absolute() && !directory.starts_with(root))
        {
            self.add_manager(&directory);
            self.add_directory(&directory);
            if !SYSTEM_PROGRAMS
                .iter()
                .any(|system| directory == Path::new(system))
            {
                let entries = std::fs::read_dir(&directory)
                    .into_iter()
                    .flatten()
                    .flatten()
                    .take(MAX_PROGRAMS);
                let links =
                    entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_symlink()));
                links
                    .filter_map(|link| link.path().canonicalize().ok())
                    .filter(|file| is_program(file))
                    .for_each(|file| self.add_file(file));
            }
        }
    }

    /// Returns the collected paths. If a version manager is in use, they include its settings, and
    /// the files in and above `root` that select a version.
    pub(super) fn into_paths(mut self, root: &Path) -> BTreeSet<PathBuf> {
        if self.has_shims {
            let home = expand_tilde(self.environment, "~/");
            let directories = root.ancestors().chain(home.as_deref());
            let files = directories.flat_map(|directory| {
                VERSION_FILES
                    .split_whitespace()
                    .map(|name| directory.join(name))
            });
            // A checkout must not be able to turn one of these into a grant for another file.
            let is_operators = |file: &Path| file.parent() == home.as_deref();
            self.paths.extend(
                files.filter(|file| file.is_file() && (!file.is_symlink() || is_operators(file))),
            );
            self.paths.extend(
                MANAGER_SETTINGS
                    .split_whitespace()
                    .filter_map(|path| expand_tilde(self.environment, path)),
            );
        }
        self.paths
    }

    /// Adds a real path. For a program, also adds its installation and its interpreter.
    fn add_file(&mut self, file: PathBuf) {
        if is_program(&file) {
            if let Some(directory) = file.parent() {
                self.add_directory(directory);
            }
            if let Some(interpreter) = interpreter(&file) {
                self.add(&interpreter);
            }
        }
        self.paths.insert(file);
    }

    /// Adds a directory of programs and, if it is named `bin`, the libraries next to it.
    fn add_directory(&mut self, directory: &Path) {
        self.paths.insert(directory.to_owned());
        if directory.ends_with("bin") {
            self.paths
                .extend(INSTALLATION.map(|part| directory.with_file_name(part)));
        }
    }

    /// If `directory` holds a version manager's shims, adds the manager with all that it has
    /// installed, and returns `true`.
    fn add_manager(&mut self, directory: &Path) -> bool {
        let has_shims = directory.ends_with("shims") || directory.ends_with(".volta/bin");
        if !has_shims {
            return false;
        }
        let Some(manager) = directory.parent() else {
            return false;
        };
        self.has_shims = true;
        self.paths
            .extend([directory.to_owned(), manager.to_owned()]);
        if let Some(name) = manager.file_name().and_then(|name| name.to_str()) {
            self.add(name.trim_start_matches('.'));
        }
        true
    }
}

/// Whether a variable configures a version manager, as `PYENV_ROOT` does.
pub(super) fn is_manager_variable(name: &str) -> bool {
    MANAGER_PREFIXES
        .iter()
        .any(|prefix| name.starts_with(prefix))
        && MANAGER_SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
}

fn is_program(file: &Path) -> bool {
    file.metadata()
        .is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & 0o111 != 0)
}

/// The command in a script's `#!` line.
fn interpreter(script: &Path) -> Option<String> {
    let mut head = Vec::new();
    std::fs::File::open(script)
        .ok()?
        .take(MAX_SHEBANG)
        .read_to_end(&mut head)
        .ok()?;
    let line = String::from_utf8_lossy(head.strip_prefix(b"#!")?);
    let mut words = line.lines().next()?.split_whitespace();
    words
        .find(|word| !word.ends_with("/env") && !word.starts_with('-') && !word.contains('='))
        .map(str::to_owned)
}
