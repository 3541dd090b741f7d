//! Rules for the attributes that may hold paths, and the files that they find in a configuration.

use std::path::{Path as FilePath, PathBuf};

use pravo_model::{Name, Path, PathStep, Value};

use super::Inputs;
use crate::confine::path_resolver::resolve_links;

/// The longest path, in bytes.
const MAX_PATH: usize = 4096;

/// A step of a rule that matches every key of a map.
pub(super) const ANY_KEY: &str = "*";

/// The attribute that says where a command runs.
pub(super) const WORKING_DIRECTORY: &str = "working_dir";

/// What the provider does with a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PathRole {
    /// The provider reads the file, and the result depends on its contents.
    Input,
    /// The provider reads the file to log in.
    Credential,
    /// The provider writes this file.
    Output,
    /// The provider writes into this directory.
    Cache,
    /// The attribute is a command line, whose words may be files to read.
    Command,
}

/// The condition under which the value of an attribute counts as a local path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PathEvidence {
    /// The value is always a local path.
    Always,
    /// It exists, or begins with `./` or `../`.
    ExistsOrDotted,
    /// It exists.
    Exists,
    /// It is a regular file.
    IsFile,
    /// Like `Exists`, but outside the root and home directories it could just as well be a path on
    /// another machine.
    Nested,
    /// The attribute seldom holds a local path, so even an existing file is only a hint.
    Weak,
    /// The value is always a glob, which counts as the directory before its first wildcard.
    Glob,
    /// Nothing says that the attribute holds a path. Only a value that is written like one, or like
    /// a glob, is a hint.
    Spelling,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Certainty {
    /// It is a local path.
    Sure,
    /// It may only look like one, and is never refused.
    Unsure,
    /// The path does not exist. It is a local path only if something writes to it.
    Missing,
}

/// An attribute that may hold paths.
#[derive(Clone, Debug)]
pub(super) struct PathRule {
    /// The names that lead to it, through any lists.
    pub(super) steps: Vec<Name>,
    pub(super) role: PathRole,
    pub(super) evidence: PathEvidence,
}

/// A file or directory that a configuration names.
#[derive(Debug)]
pub(super) struct NamedPath {
    pub(super) attribute: Path,
    pub(super) text: String,
    /// The absolute path, without following links.
    pub(super) path: PathBuf,
    pub(super) real: PathBuf,
    pub(super) role: PathRole,
    pub(super) certainty: Certainty,
}

impl NamedPath {
    /// Whether the provider reads the file for its contents, rather than to log in.
    pub(super) fn is_input(&self) -> bool {
        matches!(self.role, PathRole::Input | PathRole::Command)
    }

    pub(super) fn is_written(&self) -> bool {
        matches!(self.role, PathRole::Output | PathRole::Cache)
    }
}

impl PathRule {
    /// The files that the attribute of this rule names in a configuration.
    pub(super) fn find(&self, config: &Value, inputs: &Inputs) -> Vec<NamedPath> {
        let mut texts = Vec::new();
        self.collect_strings(&self.steps, config, &Path::root(), &mut texts);
        let directory = match working_directory(config) {
            Some(directory) if self.role == PathRole::Command => FilePath::new(directory),
            _ => FilePath::new(""),
        };
        texts
            .into_iter()
            .enumerate()
            .filter_map(|(index, (attribute, text))| {
                self.interpret(text, attribute, index, directory, inputs)
            })
            .collect()
    }

    /// Interprets one string of a configuration as a path. Returns `None` if it is no local path.
    ///
    /// For a command, `index` is the position of the word, and `directory` is where the command
    /// runs.
    fn interpret(
        &self,
        text: &str,
        attribute: Path,
        index: usize,
        directory: &FilePath,
        inputs: &Inputs,
    ) -> Option<NamedPath> {
        if text.is_empty()
            || text.len() > MAX_PATH
            || text.contains(char::is_control)
            || text.contains("://")
        {
            return None;
        }

        let (text, evidence) = match self.role {
            PathRole::Credential => (expand_variables(text, inputs), self.evidence),
            // After the interpreter and its script come arguments, which may mean anything.
            PathRole::Command => (
                directory.join(text).to_str()?.to_owned(),
                if index < 2 {
                    PathEvidence::IsFile
                } else {
                    PathEvidence::Weak
                },
            ),
            _ if matches!(self.evidence, PathEvidence::Glob | PathEvidence::Spelling) => {
                (self.evidence.fixed_part(text)?.to_owned(), self.evidence)
            }
            // Any attribute that may hold a path may hold a glob.
            PathRole::Input if self.evidence != PathEvidence::Always && text.contains('*') => (
                PathEvidence::Spelling.fixed_part(text)?.to_owned(),
                PathEvidence::Spelling,
            ),
            _ => (text.to_owned(), self.evidence),
        };

        let path = inputs.resolver.resolve(&text)?;
        let certainty = evidence.certainty(&text, &path, inputs)?;
        Some(NamedPath {
            attribute,
            text,
            real: resolve_links(&path),
            path,
            role: self.role,
            certainty,
        })
    }

    /// Follows `steps` from `value`, through any lists, and adds the strings at the end to `texts`.
    /// `at` is the path of `value`.
    fn collect_strings<'v>(
        &self,
        steps: &[Name],
        value: &'v Value,
        at: &Path,
        texts: &mut Vec<(Path, &'v str)>,
    ) {
        match (value, steps.split_first()) {
            (Value::String(text), None) => texts.push((at.clone(), text)),
            (Value::List(elements), _) => {
                (0..).zip(elements).for_each(|(index, element)| {
                    self.collect_strings(steps, element, &at.then(PathStep::Index(index)), texts)
                });
            }
            (Value::Map(entries), Some((step, rest))) if step == ANY_KEY => {
                entries.iter().for_each(|(key, entry)| {
                    self.collect_strings(rest, entry, &at.then(PathStep::Key(key.clone())), texts)
                });
            }
            (Value::Map(_), Some((step, rest))) => {
                let inner = value.attribute(step);
                let is_destination = || rest.is_empty() && self.names_destination(step, value);
                if !inner.is_null() && !is_destination() {
                    self.collect_strings(
                        rest,
                        inner,
                        &at.then(PathStep::Attribute(step.clone())),
                        texts,
                    );
                }
            }
            _ => {}
        }
    }

    /// Whether the attribute `name` of `object` is a destination rather than an input. If the
    /// content is given too, a `filename` is where that content is written.
    fn names_destination(&self, name: &str, object: &Value) -> bool {
        self.evidence != PathEvidence::Always
            && ["file", "filename", "file_name", "file_path", "path"].contains(&name)
            && ["content", "contents", "content_base64"]
                .iter()
                .any(|content| !object.attribute(content).is_null())
    }
}

fn is_dotted(text: &str) -> bool {
    text.starts_with("./") || text.starts_with("../")
}

impl PathEvidence {
    /// The part of `text` without wildcards: the whole path, or the directory that a glob searches.
    /// Returns `None` unless the attribute is known to hold globs or the text is written like a
    /// path.
    ///
    /// A glob without a directory before its first wildcard, such as `*.yaml`, counts only if the
    /// attribute is known to hold globs.
    fn fixed_part(self, text: &str) -> Option<&str> {
        let directory = text.split_once(['*', '?', '[']).map(|(fixed, _)| {
            fixed
                .rsplit_once('/')
                .map_or("", |(directory, _)| directory)
        });
        match directory {
            Some("") => {
                (self == Self::Glob).then_some(if text.starts_with('/') { "/" } else { "." })
            }
            Some(directory) => Some(directory),
            None => (self == Self::Glob || is_dotted(text) && text != "./").then_some(text),
        }
    }

    /// Judges whether `text`, which resolves to `path`, is a local path. Returns `None` if it is
    /// not.
    ///
    /// `Sure` is a local path, `Unsure` may only look like one, and `Missing` does not exist. A
    /// path is near if it is relative, or lies in the root or the home directory. The order of the
    /// arms matters, because those before the test for existence also accept files that are yet to
    /// be created.
    fn certainty(self, text: &str, path: &FilePath, inputs: &Inputs) -> Option<Certainty> {
        let is_dotted = is_dotted(text);
        let is_near =
            || FilePath::new(text).is_relative() || inputs.resolver.is_in_root_or_home(path);
        let in_copy = inputs
            .scope
            .scratch_copy()
            .map(|_| inputs.scope.current(&resolve_links(path)));
        let path = in_copy.as_deref().unwrap_or(path);
        match self {
            Self::Always | Self::Glob => Some(Certainty::Sure),
            Self::ExistsOrDotted if is_dotted => Some(Certainty::Sure),
            _ if !path.exists() => Some(Certainty::Missing),
            Self::ExistsOrDotted | Self::Exists => Some(Certainty::Sure),
            Self::IsFile => path.is_file().then_some(Certainty::Sure),
            Self::Nested if is_near() => Some(Certainty::Sure),
            Self::Nested => path.is_file().then_some(Certainty::Unsure),
            Self::Spelling => is_near().then_some(Certainty::Unsure),
            Self::Weak => ((path.is_file() || (is_dotted && text != "./")) && is_near())
                .then_some(Certainty::Unsure),
        }
    }
}

/// Where a command runs, if not in the root directory.
pub(super) fn working_directory(config: &Value) -> Option<&str> {
    config.attribute(WORKING_DIRECTORY).as_str()
}

/// Expands `$NAME` and `${NAME}`, as providers do in the paths of their credentials. A variable
/// that is not set stays as it is.
fn expand_variables(text: &str, inputs: &Inputs) -> String {
    let mut parts = text.split('$');
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = split_variable(part);
        match inputs.environment.text(name) {
            Some(value) => expanded.extend([value, rest]),
            None => expanded.extend(["$", part]),
        }
    }
    expanded
}

/// Splits the text after a `$` into the name of the variable and the rest.
pub(super) fn split_variable(text: &str) -> (&str, &str) {
    let braced = text
        .strip_prefix('{')
        .and_then(|inner| inner.split_once('}'));
    braced.unwrap_or_else(|| {
        text.split_at(
            text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_')
                .unwrap_or(text.len()),
        )
    })
}
