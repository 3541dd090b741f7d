//! Finds out from a crate's formatted source which of its modules use which.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use pravo_tests::support::sandbox::repository;

/// The `src` directory of one of the host's crates.
pub(super) fn sources(name: &str) -> PathBuf {
    repository().join("host/crates").join(name).join("src")
}

/// The files at and below a path, without tests.
fn files(path: &Path) -> Vec<PathBuf> {
    match path.read_dir() {
        _ if path.file_stem().is_some_and(|name| name == "tests") => Vec::new(),
        Ok(entries) => entries
            .flat_map(|entry| files(&entry.unwrap().path()))
            .collect(),
        Err(_) => vec![path.to_owned()],
    }
}

/// The code at and below a path, without comments and tests, and with each call chain on one line.
pub(super) fn code(path: &Path) -> String {
    let mut code = String::new();
    for file in files(path) {
        let text = fs::read_to_string(file).unwrap();
        let lines = text.lines().take_while(|line| *line != "mod tests {");
        code.extend(lines.flat_map(|line| match line.trim_start() {
            comment if comment.starts_with("//") => ["", ""],
            call if call.starts_with('.') => ["", call],
            _ => ["\n", line],
        }));
    }
    code
}

pub(super) fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c: char| !c.is_alphanumeric() && c != '_')
        .filter(|word| !word.is_empty())
}

pub(super) fn words_after<'a>(code: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    code.split(prefix)
        .skip(1)
        .filter_map(|rest| words(rest).next())
}

/// The names that follow a prefix such as `crate::`, also in braces.
fn imports<'a>(code: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    let groups = code
        .split(prefix)
        .skip(1)
        .filter_map(|rest| rest.strip_prefix('{')?.split(';').next());
    let grouped = groups
        .flat_map(|group| group.split(','))
        .filter_map(|path| words(path).next());
    grouped.chain(words_after(code, prefix))
}

/// The names that the parent of a layer re-exports from it.
fn exports<'a>(parent: &'a str, layer: &str) -> Vec<&'a str> {
    let prefix = format!("{layer}::");
    let paths = parent.split(&prefix).skip(1).filter_map(|rest| {
        let is_group = rest.split([',', ';']).next()?.contains('{');
        rest.split([if is_group { '}' } else { ',' }, ';']).next()
    });
    let names = paths.flat_map(|paths| paths.split(','));
    names.filter_map(|path| words(path).last()).collect()
}

/// Each use of a higher layer, as `FILE uses MODULE`. `layers` are all modules in the directory, from
/// the bottom up, and `prefix` is how the code refers to that directory. Modules that depend on each
/// other share a layer, which names them with spaces in between.
pub(super) fn upward_uses(directory: &Path, prefix: &str, layers: &[&str]) -> Vec<String> {
    let is_parent = |file: &PathBuf| {
        ["lib.rs", "mod.rs"]
            .iter()
            .any(|name| *file == directory.join(name))
    };
    let (parent, members): (Vec<_>, Vec<_>) = files(directory).into_iter().partition(is_parent);
    let (parent, mut upward) = (code(&parent[0]), BTreeSet::new());
    let rank = |module: &str| {
        layers
            .iter()
            .position(|layer| words(layer).any(|one| one == module))
    };
    let modules = layers.iter().flat_map(|layer| words(layer));
    let exported = Vec::from_iter(modules.map(|module| (module, exports(&parent, module))));
    for file in members {
        let name = file.strip_prefix(directory).unwrap().to_str().unwrap();
        let own = words(name).next().and_then(rank);
        let own = own.unwrap_or_else(|| panic!("add {name} to a layer"));
        let relative = "super::".repeat(name.trim_end_matches("/mod.rs").split('/').count());
        let code = code(&file);
        for used in imports(&code, prefix).chain(imports(&code, &relative)) {
            let origin = exported
                .iter()
                .find(|(module, _)| *module == used)
                .or_else(|| exported.iter().find(|(_, names)| names.contains(&used)));
            if let Some((above, _)) = origin.filter(|(module, _)| rank(module) > Some(own)) {
                upward.insert(format!("{name} uses {above}"));
            }
        }
    }
    Vec::from_iter(upward)
}

#[test]
fn every_spelling_of_an_upward_use_is_found() {
    let sandbox = pravo_tests::support::sandbox::Sandbox::new();
    for (file, code) in [
        ("lib.rs", "pub use high::{Exported, Other};"),
        ("high.rs", "use crate::low::Item;"),
        ("low/a.rs", "use crate::high::Item;"),
        ("low/b.rs", "use crate::{low, high::Item};"),
        ("low/c.rs", "use crate::Exported;"),
        ("low/d.rs", "use super::super::high::Item;"),
        ("low/mod.rs", "// crate::high::Item"),
    ] {
        sandbox.write(&format!("src/{file}"), code);
    }
    assert_eq!(
        upward_uses(&sandbox.path().join("src"), "crate::", &["low", "high"]),
        ["a", "b", "c", "d"].map(|name| format!("low/{name}.rs uses high"))
    );
}

#[test]
fn modules_of_one_layer_may_use_each_other() {
    let sandbox = pravo_tests::support::sandbox::Sandbox::new();
    for (file, code) in [
        ("lib.rs", ""),
        ("low.rs", "use crate::right::Item;"),
        ("left.rs", "use crate::right::Item;"),
        ("right.rs", "use crate::left::Item;"),
    ] {
        sandbox.write(&format!("src/{file}"), code);
    }
    assert_eq!(
        upward_uses(
            &sandbox.path().join("src"),
            "crate::",
            &["low", "left right"]
        ),
        ["low.rs uses right"]
    );
}
