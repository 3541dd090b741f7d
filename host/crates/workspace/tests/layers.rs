//! The crate's directories depend on each other in one direction.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src");

/// From the bottom up. Each may use only those before it.
const LAYERS: &[&str] = &[
    "base",
    "tfstate",
    "parameters",
    "trust",
    "loader",
    "providers",
    "sync",
    "state_check",
    "root",
    "workspace",
    "init",
    "run",
    "migration",
    "commands",
];

/// Methods whose names other types have too. A call counts only if its receiver is named after the
/// type, or is `self` in one of the type's `impl` blocks.
const COMMON_NAMES: &[&str] = &["load", "lock", "open", "open_with", "validate"];

/// The code at and below a path, without comments and tests, and with each call chain on one line.
fn code(path: &Path) -> String {
    if path.ends_with("tests.rs") {
        return String::new();
    }
    if let Ok(entries) = path.read_dir() {
        return entries.map(|entry| code(&entry.unwrap().path())).collect();
    }
    let text = fs::read_to_string(path).unwrap();
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    lines
        .flat_map(|line| match line.trim_start() {
            comment if comment.starts_with("//") => ["", ""],
            call if call.starts_with('.') => ["", call],
            _ => ["\n", line],
        })
        .collect()
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c: char| !c.is_alphanumeric() && c != '_')
        .filter(|word| !word.is_empty())
}

fn words_after<'a>(code: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    code.split(prefix)
        .skip(1)
        .filter_map(|rest| words(rest).next())
}

/// The type and the body of each `impl` block.
fn impl_blocks(code: &str) -> impl Iterator<Item = (&str, &str)> {
    code.split("\nimpl").skip(1).filter_map(|block| {
        let (head, body) = block.split("\n}").next()?.split_once(" {")?;
        Some((words(head.rsplit(' ').next()?).next()?, body))
    })
}

/// The modules and re-exports that code takes from the top of the crate.
fn imports(code: &str) -> impl Iterator<Item = &str> {
    let groups = code
        .split("crate::{")
        .skip(1)
        .filter_map(|rest| rest.split(';').next());
    groups.flat_map(words).chain(words_after(code, "crate::"))
}

fn declares(code: &str, ty: &str) -> bool {
    words_after(code, "struct ")
        .chain(words_after(code, "enum "))
        .any(|name| name == ty)
}

fn calls(code: &str, ty: &str, method: &str) -> bool {
    let is_called_on = |code: &str, receiver: &str| code.contains(&format!("{receiver}.{method}("));
    let has_path = |code, ty| words_after(code, &format!("{ty}::")).any(|name| name == method);
    let receiver = if COMMON_NAMES.contains(&method) {
        ty
    } else {
        ""
    };
    is_called_on(code, &receiver.to_lowercase())
        || has_path(code, ty)
        || impl_blocks(code)
            .any(|(own, body)| own == ty && (is_called_on(body, "self") || has_path(body, "Self")))
}

/// The name and the code of each layer.
fn layers() -> Vec<(&'static str, String)> {
    LAYERS
        .iter()
        .map(|layer| (*layer, code(&Path::new(SOURCES).join(layer))))
        .collect()
}

#[test]
fn every_module_is_in_a_layer() {
    for entry in fs::read_dir(SOURCES).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        assert!(
            name == "lib.rs" || LAYERS.contains(&&*name),
            "add {name} to a layer"
        );
    }
}

#[test]
fn no_layer_imports_from_one_above_it() {
    let (layers, top) = (layers(), code(&Path::new(SOURCES).join("lib.rs")));
    let mut upward = BTreeSet::new();
    for (rank, (layer, text)) in layers.iter().enumerate() {
        let head = code(&Path::new(SOURCES).join(layer).join("mod.rs"));
        assert!(
            !head.contains("super::") && !text.contains("super::super::"),
            "{layer} hides what it uses"
        );
        for (above, _) in &layers[rank + 1..] {
            let prefix = format!("{above}::");
            let exports = top.split(&prefix).skip(1).filter_map(|rest| {
                let is_group = rest.split([',', ';']).next()?.contains('{');
                rest.split([if is_group { '}' } else { ',' }, ';']).next()
            });
            let names = Vec::from_iter(exports.flat_map(words).chain([*above]));
            let used = imports(text).filter(|name| names.contains(name));
            upward.extend(used.map(|name| format!("{layer} uses {name} of {above}")));
        }
    }
    assert_eq!(upward, BTreeSet::new());
}

/// A method needs no import, so an `impl Loader` in a higher layer could hide a cycle.
#[test]
fn no_layer_calls_a_method_that_one_above_it_adds() {
    let (layers, mut upward) = (layers(), BTreeSet::new());
    for (rank, (above, text)) in layers.iter().enumerate() {
        for (ty, body) in impl_blocks(text).filter(|(ty, _)| !declares(text, ty)) {
            let visible = body.lines().filter(|line| line.starts_with("    pub"));
            for method in visible.flat_map(|line| words_after(line, "fn ")) {
                let callers = layers[..rank]
                    .iter()
                    .skip_while(|(_, code)| !declares(code, ty))
                    .filter(|(_, code)| calls(code, ty, method));
                upward.extend(
                    callers.map(|(layer, _)| format!("{layer} calls {ty}::{method} of {above}")),
                );
            }
        }
    }
    assert_eq!(upward, BTreeSet::new());
}
