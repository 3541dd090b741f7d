//! The local directories that a source file takes more code from.

use std::path::{Path, PathBuf};

use pravo_diag::{FileId, SourceMap};
use pravo_hcl::syntax::{self, Body};

use crate::{contents, names};

/// The directories that a file refers to, which need not exist. Relative ones start at `base`.
pub(crate) fn of_file(file: &Path, base: &Path) -> Vec<PathBuf> {
    let Some(text) = contents::text(file) else {
        return Vec::new();
    };
    if names::is_cue(file.as_os_str()) {
        return imported_packages(&text, base).unwrap_or_default();
    }
    let parsed = match pravo_files::extension(file).as_deref() {
        Some("json") => syntax::parse_json(FileId(0), &text),
        _ => syntax::parse(FileId(0), &text),
    };
    let sources = parsed.map(|body| sources(&body, &text)).unwrap_or_default();
    sources
        .into_iter()
        .flat_map(|source| resolve(source, base))
        .collect()
}

/// The `source` of each module call, also in a test, and of a Terragrunt unit, as it is written.
fn sources<'t>(file: &Body, text: &'t str) -> Vec<&'t str> {
    let blocks = |body: &Body, kind: &str, labels: usize| {
        let content = body.content(|name| (name == kind).then_some(labels));
        let all = content.iter().flat_map(|content| &content.blocks);
        let wanted = all.filter(|block| &*block.kind.text == kind);
        wanted.map(|block| block.body.clone()).collect::<Vec<_>>()
    };
    let source = |body: Body| {
        let content = body.content(|_| None).ok()?;
        let mut attributes = content.attributes.iter();
        let span = attributes
            .find(|attribute| &*attribute.name.text == "source")?
            .value
            .span;
        Some(
            text.get(span.start as usize..span.end as usize)?
                .trim_matches('"'),
        )
    };
    blocks(file, "run", 1)
        .iter()
        .flat_map(|run| blocks(run, "module", 0))
        .chain(blocks(file, "module", 1))
        .chain(blocks(file, "terraform", 0))
        .filter_map(source)
        .collect()
}

/// The local directories that the `source` of a module may refer to. A remote source has none.
fn resolve(source: &str, base: &Path) -> Vec<PathBuf> {
    match source.rsplit_once("}/") {
        // Terragrunt's functions, such as `get_repo_root()`, return a directory at or above the
        // unit.
        Some((_, rest)) if source.starts_with("${") => {
            let rest = rest.trim_start_matches('/');
            base.ancestors().map(|above| above.join(rest)).collect()
        }
        None if source.starts_with(['.', '/']) => vec![base.join(source)],
        _ => Vec::new(),
    }
}

/// The directory of the CUE module that a directory is in.
pub(crate) fn cue_module(directory: &Path) -> Option<&Path> {
    directory
        .ancestors()
        .find(|above| above.join("cue.mod/module.cue").is_file())
}

/// The packages of its own module that a CUE file imports.
fn imported_packages(text: &str, directory: &Path) -> Option<Vec<PathBuf>> {
    let module = cue_module(directory)?;
    let declaration = contents::text(&module.join("cue.mod/module.cue"))?;
    let name = declaration
        .lines()
        .find_map(|line| unqualified(line.trim_start().strip_prefix("module:")?))?;
    let mut sources = SourceMap::new();
    let file = sources.add("", text);
    let parsed = pravo_cue_syntax::parse_file(&sources, file, &Default::default());
    let packages = parsed.file.imports().filter_map(|import| {
        let path = Path::new(unqualified(&import.path.text)?);
        Some(module.join(path.strip_prefix(name).ok()?))
    });
    Some(packages.collect())
}

/// Takes `example.com/a` from `"example.com/a@v0:b"`.
fn unqualified(literal: &str) -> Option<&str> {
    literal.split(['"', '@', ':']).nth(1)
}
