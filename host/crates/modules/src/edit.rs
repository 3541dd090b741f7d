//! Creates `cue.mod/module.cue`, and replaces its `deps`. The rest of the file keeps its fields and
//! comments.

use std::fs;
use std::path::Path;

use pravo_cue::syntax::ast::File;
use pravo_cue::syntax::{Format, LanguageVersion, Options, format_file, parse_file};
use pravo_diag::{Diagnostic, SourceMap};
use pravo_specification::load::{Dependencies, MODULE_FILE, ModuleFile, ModuleId, language_in};

use crate::archive::MAX_SPECIAL_FILE;
use crate::file_error;

/// The first version of the language whose module files have a `source`.
pub(crate) const OLDEST_LANGUAGE: LanguageVersion = LanguageVersion::new(0, 9, 0);

/// Which files of a module are published.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// Those in its directory.
    Directory,
    /// Those that are committed to Git.
    Git,
}

impl Source {
    fn kind(self) -> &'static str {
        match self {
            Self::Directory => "self",
            Self::Git => "git",
        }
    }
}

impl std::str::FromStr for Source {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        [Self::Directory, Self::Git]
            .into_iter()
            .find(|source| source.kind() == text)
            .ok_or_else(|| format!("{text:?} is neither self nor git"))
    }
}

/// Makes a directory a module by creating its module file. Without `language`, it gets the version
/// that already applies to its files, or the default if that is newer, so that the files keep their
/// meaning.
pub fn create(
    directory: &Path,
    id: &ModuleId,
    language: Option<&str>,
    source: Option<Source>,
) -> Result<(), Diagnostic> {
    let oldest = OLDEST_LANGUAGE;
    let newest = LanguageVersion::NEWEST;
    let default = language_in(directory).max(LanguageVersion::default());
    let language = language
        .map_or(Some(default), LanguageVersion::parse)
        .filter(|version| oldest <= *version && version.is_supported());
    let language = language.ok_or_else(|| {
        Diagnostic::error(
            "cue.module",
            format!(
                "the language version must be between {oldest} and v{}.{}.x",
                newest.major, newest.minor
            ),
        )
    })?;
    let source = source
        .map(|source| format!("source: kind: \"{}\"\n", source.kind()))
        .unwrap_or_default();
    let text = format!("module: \"{id}\"\nlanguage: version: \"{language}\"\n{source}");
    let path = directory.join(MODULE_FILE);
    let created = fs::create_dir_all(directory.join("cue.mod"))
        .and_then(|()| pravo_files::create_new(&path, text.as_bytes()));
    created.map_err(|error| file_error("create", &path, &error))
}

/// Rewrites the module file in a module's directory.
pub fn write_dependencies(directory: &Path, dependencies: &Dependencies) -> Result<(), Diagnostic> {
    let path = directory.join(MODULE_FILE);
    let text = pravo_files::read_text(&path, MAX_SPECIAL_FILE)
        .map_err(|error| file_error("read", &path, &error))?;
    let text = with_dependencies(&text, dependencies).ok_or_else(|| {
        let summary = format!("cannot rewrite deps in {}", path.display());
        Diagnostic::error("cue.module", summary)
            .with_help("write deps as a plain field at the top level of the file")
    })?;
    pravo_files::replace(&path, text.as_bytes()).map_err(|error| file_error("write", &path, &error))
}

/// Replaces the `deps` in the text of a module file, and formats the result. Returns `None` unless
/// the result reads back as `dependencies`.
fn with_dependencies(text: &str, dependencies: &Dependencies) -> Option<String> {
    let mut edited = String::new();
    let mut rest = 0;
    let mut field = if dependencies.is_empty() {
        None
    } else {
        Some(deps_field(dependencies))
    };

    // The new field replaces the first `deps`, and any further ones are removed.
    for (_, span) in ModuleFile::of(&parse(text)?)
        .ok()?
        .fields
        .into_iter()
        .filter(|(name, _)| name == "deps")
    {
        edited.push_str(text.get(rest..span.start as usize)?);
        rest = span.end as usize;
        match field.take() {
            Some(field) => edited.push_str(&field),
            None => rest = text.len() - without_separator(text.get(rest..)?).len(),
        }
    }
    edited.push_str(text.get(rest..)?);
    if let Some(field) = field {
        edited = format!("{}\n{field}\n", edited.trim_end());
    }

    let formatted = format_file(&parse(&edited)?, &edited, Format::default());
    (ModuleFile::of(&parse(&formatted)?).ok()?.dependencies == *dependencies).then_some(formatted)
}

/// Skips the comma and the line break after a field.
fn without_separator(text: &str) -> &str {
    let text = text.trim_start_matches([' ', '\t', ',', '\r']);
    text.strip_prefix('\n').unwrap_or(text)
}

/// The field as `cue mod tidy` writes it.
fn deps_field(dependencies: &Dependencies) -> String {
    let entries = dependencies.iter().map(|(id, dependency)| {
        let version = dependency
            .version
            .as_ref()
            .map(|version| format!("v: \"v{version}\"\n"));
        let default = dependency.is_default.then(|| "default: true\n".to_owned());
        let replacement = dependency
            .replacement
            .as_ref()
            .map(|text| format!("replaceWith: {}\n", serde_json::Value::from(text.as_str())));
        format!(
            "\"{id}\": {{\n{}}}\n",
            [version, default, replacement]
                .into_iter()
                .flatten()
                .collect::<String>()
        )
    });
    format!("deps: {{\n{}}}", entries.collect::<String>())
}

fn parse(text: &str) -> Option<File> {
    let mut sources = SourceMap::new();
    let id = sources.add(MODULE_FILE, text);
    let parsed = parse_file(&sources, id, &Options::default());
    (!parsed.diagnostics.iter().any(Diagnostic::is_error)).then_some(parsed.file)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEPS: &str =
        "deps: {\n\t\"b.test@v1\": {\n\t\tv:       \"v1.2.0\"\n\t\tdefault: true\n\t}\n}\n";

    fn rewritten(text: &str, deps: &str) -> String {
        with_dependencies(
            text,
            &ModuleFile::of(&parse(deps).unwrap()).unwrap().dependencies,
        )
        .unwrap()
    }

    #[test]
    fn everything_but_deps_is_kept() {
        let text = "// Ours.\nmodule: \"a.test\"\ndeps: \"c.test\": v: \"v0.1.0\"\ndeps: \
                    \"d.test\": v: \"v0.1.0\"\ncustom: \"x.test\": n: 1\n";
        assert_eq!(
            rewritten(text, DEPS),
            format!("// Ours.\nmodule: \"a.test\"\n{DEPS}custom: \"x.test\": n: 1\n")
        );
        assert_eq!(
            rewritten(text, ""),
            "// Ours.\nmodule: \"a.test\"\ncustom: \"x.test\": n: 1\n"
        );
        assert_eq!(
            rewritten("module: \"a.test\" // Ours.", DEPS),
            format!("module: \"a.test\" // Ours.\n{DEPS}")
        );
    }

    #[test]
    fn commas_braces_and_carriage_returns_do_not_matter() {
        for text in [
            "deps: {}, module: \"a.test\"",
            "{\r\n\tdeps: {},\r\n\tmodule: \"a.test\"\r\n}\r\n",
        ] {
            for deps in [DEPS, ""] {
                let result = rewritten(text, deps);
                assert!(
                    result.contains("module: \"a.test\"")
                        && result.contains("deps") != deps.is_empty(),
                    "{result}"
                );
            }
        }
    }
}
