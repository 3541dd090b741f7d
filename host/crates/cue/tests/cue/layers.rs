//! The modules of the crate are layers: each uses only those below it.

use std::fs;
use std::path::{Path, PathBuf};

/// From the bottom up.
const LAYERS: &[&str] = &[
    "map", "intern", "suggest", "builtin", "program", "graph", "check", "limits", "order",
    "hosting", "schedule", "rules", "report", "eval", "inspect", "session", "packages", "compile",
    "export", "compat",
];

/// The upward uses that the public API requires.
const EXCEPTIONS: &[&str] = &[
    // `Host::session` returns a session.
    "builtin.rs uses session",
    "eval/caller.rs uses session",
    // `program::build` is a re-export.
    "program/mod.rs uses compile",
    // `session::AskSet` is a re-export.
    "session/mod.rs uses compat",
];

fn rank(module: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| *layer == module)
}

/// The source files at and below a path, without tests.
fn sources(path: PathBuf) -> Vec<PathBuf> {
    match fs::read_dir(&path) {
        _ if path
            .file_stem()
            .is_some_and(|name| name == "tests" || name == "lib") =>
        {
            Vec::new()
        }
        Ok(entries) => entries
            .flat_map(|entry| sources(entry.unwrap().path()))
            .collect(),
        Err(_) => vec![path],
    }
}

/// The names after `crate::`, also in braces.
fn used_modules(source: &str) -> Vec<String> {
    let code: String = source
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect();
    let paths = code
        .split("crate::")
        .skip(1)
        .flat_map(|rest| match rest.strip_prefix('{') {
            Some(group) => group.split(';').next().unwrap().split(',').collect(),
            None => vec![rest],
        });
    paths
        .map(|path| {
            path.trim_start()
                .chars()
                .take_while(|c| c.is_alphanumeric() || *c == '_')
                .collect()
        })
        .collect()
}

#[test]
fn no_layer_uses_a_higher_one() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut upward = Vec::new();
    for path in sources(root.clone()) {
        let name = path
            .strip_prefix(&root)
            .unwrap()
            .to_string_lossy()
            .replace('\\', "/");
        let own = name.split(['/', '.']).next().and_then(rank);
        assert!(own.is_some(), "{name} is in no layer");
        let used = used_modules(&fs::read_to_string(&path).unwrap());
        upward.extend(
            used.iter()
                .filter(|module| rank(module) > own)
                .map(|module| format!("{name} uses {module}")),
        );
    }
    upward.sort();
    upward.dedup();
    assert_eq!(upward, EXCEPTIONS);
}
