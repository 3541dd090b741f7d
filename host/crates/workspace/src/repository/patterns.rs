//! The arguments that choose roots: `DIR`, `DIR/...`, and either of those after `!`.

use std::path::{Path, PathBuf};

use super::objects::quoted;
use crate::base::directories::is_skipped;

pub(super) const WILDCARD: &str = "...";
const EXCLUSION: char = '!';

/// Whether an argument stands for a directory and all below it, or excludes roots.
pub fn is_pattern(argument: &str) -> bool {
    is_recursive(argument) || argument.starts_with(EXCLUSION)
}

fn is_recursive(argument: &str) -> bool {
    argument.rsplit('/').next() == Some(WILDCARD)
}

/// The arguments that select the roots of `patterns` in an advised command.
pub fn pattern_arguments(patterns: &[String]) -> String {
    let argument = |pattern: &String| {
        if pattern.starts_with(EXCLUSION) {
            quoted(pattern)
        } else if is_pattern(pattern) {
            pattern.clone()
        } else {
            format!("--roots {pattern}")
        }
    };
    let arguments: Vec<String> = patterns.iter().map(argument).collect();
    arguments.join(" ")
}

/// The patterns of one command.
#[derive(Default)]
pub(super) struct RootPatterns {
    pub(super) included: Vec<RootPattern>,
    pub(super) excluded: Vec<RootPattern>,
    /// The same patterns for an advised command.
    pub(super) arguments: String,
}

pub(super) struct RootPattern {
    pub(super) text: String,
    /// An absolute path, as the pattern spells it.
    pub(super) directory: PathBuf,
    /// Whether the directories below count too.
    pub(super) is_recursive: bool,
}

impl RootPatterns {
    /// Relative paths start at `start`.
    pub(super) fn parse(start: &Path, texts: &[String]) -> Self {
        let mut patterns = Self {
            arguments: pattern_arguments(texts),
            ..Self::default()
        };
        for text in texts {
            let (path, list) = match text.strip_prefix(EXCLUSION) {
                Some(path) => (path, &mut patterns.excluded),
                None => (text.as_str(), &mut patterns.included),
            };
            let top = match path.strip_suffix(WILDCARD) {
                Some(top) if is_recursive(path) => top,
                _ => path,
            };
            list.push(RootPattern {
                text: text.clone(),
                directory: start.join(top),
                is_recursive: is_recursive(path),
            });
        }
        patterns
    }

    pub(super) fn excludes(&self, directory: &Path) -> bool {
        self.excluded.iter().any(|one| one.matches(directory))
    }

    /// Whether a root in `directory` would be in the run. The directory need not exist.
    pub(super) fn matches(&self, directory: &Path) -> bool {
        self.included.iter().any(|one| one.matches(directory)) && !self.excludes(directory)
    }
}

impl RootPattern {
    /// `directory` is absolute, and has no links.
    pub(super) fn matches(&self, directory: &Path) -> bool {
        let top = pravo_files::real_path(&self.directory)
            .unwrap_or_else(|| pravo_files::clean_path(&self.directory));
        let Ok(below) = directory.strip_prefix(top) else {
            return false;
        };
        let mut names = below.iter();
        names.all(|name| self.is_recursive && !is_skipped(&name.to_string_lossy()))
    }
}
