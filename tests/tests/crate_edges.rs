//! The crates depend on each other only as ARCHITECTURE.md describes, and some third-party
//! libraries are confined to one crate.

use std::collections::{BTreeMap, BTreeSet};

use pravo_tests::support::cargo::{cargo, members};
use serde_json::Value;

/// Each crate with the workspace crates that it may depend on.
const ALLOWED: &[(&str, &[&str])] = &[
    ("pravo-diag", &[]),
    ("pravo-files", &[]),
    ("pravo-model", &["pravo-diag"]),
    ("pravo-secrets", &["pravo-model"]),
    ("pravo-cue-syntax", &["pravo-diag"]),
    ("pravo-cue-library", &["pravo-diag", "pravo-cue-syntax"]),
    (
        "pravo-cue",
        &["pravo-diag", "pravo-cue-syntax", "pravo-cue-library"],
    ),
    ("pravo-hcl", &["pravo-diag", "pravo-cue-library"]),
    (
        "pravo-terraform",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-secrets",
            "pravo-hcl",
        ],
    ),
    (
        "pravo-specification",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-secrets",
            "pravo-cue",
            "pravo-terraform",
        ],
    ),
    (
        "pravo-engine",
        &["pravo-diag", "pravo-model", "pravo-secrets"],
    ),
    (
        "pravo-net",
        &["pravo-diag", "pravo-files", "pravo-model", "pravo-secrets"],
    ),
    (
        "pravo-state",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-secrets",
            "pravo-net",
        ],
    ),
    ("pravo-manifest", &["pravo-model"]),
    ("pravo-components", &[]),
    ("pravo-bundled", &["pravo-components"]),
    (
        "pravo-protected",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-cue-syntax",
            "pravo-hcl",
        ],
    ),
    (
        "pravo-wasm",
        &[
            "pravo-secrets",
            "pravo-protected",
            "pravo-manifest",
            "pravo-bundled",
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-net",
        ],
    ),
    (
        "pravo-legacy",
        &[
            "pravo-protected",
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-secrets",
            "pravo-net",
        ],
    ),
    (
        "pravo-registry",
        &[
            "pravo-protected",
            "pravo-manifest",
            "pravo-bundled",
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-net",
        ],
    ),
    (
        "pravo-modules",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-secrets",
            "pravo-cue",
            "pravo-specification",
            "pravo-terraform",
            "pravo-net",
            "pravo-registry",
        ],
    ),
    (
        "pravo-tfstate",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-secrets",
            "pravo-terraform",
            "pravo-specification",
            "pravo-engine",
            "pravo-state",
        ],
    ),
    (
        "pravo-workspace",
        &[
            "pravo-tfstate",
            "pravo-protected",
            "pravo-modules",
            "pravo-terraform",
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-secrets",
            "pravo-cue",
            "pravo-specification",
            "pravo-engine",
            "pravo-net",
            "pravo-state",
            "pravo-wasm",
            "pravo-legacy",
            "pravo-registry",
        ],
    ),
    (
        "pravo-authoring",
        &["pravo-diag", "pravo-files", "pravo-model", "pravo-registry"],
    ),
    (
        "pravo-lsp",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-cue",
            "pravo-specification",
            "pravo-workspace",
        ],
    ),
    (
        "pravo-testing",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-cue",
            "pravo-specification",
            "pravo-terraform",
            "pravo-engine",
            "pravo-state",
            "pravo-workspace",
        ],
    ),
    ("pravo-sdk-macros", &[]),
    (
        "pravo-sdk",
        &["pravo-sdk-macros", "pravo-model", "pravo-diag"],
    ),
    ("provider-random", &["pravo-sdk"]),
    ("provider-local", &["pravo-sdk"]),
    (
        "pravo",
        &[
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-secrets",
            "pravo-net",
            "pravo-cue",
            "pravo-specification",
            "pravo-engine",
            "pravo-state",
            "pravo-wasm",
            "pravo-legacy",
            "pravo-registry",
            "pravo-tfstate",
            "pravo-workspace",
            "pravo-authoring",
            "pravo-lsp",
            "pravo-terraform",
            "pravo-testing",
        ],
    ),
    (
        "pravo-tests",
        &[
            "pravo",
            "pravo-diag",
            "pravo-files",
            "pravo-model",
            "pravo-cue",
            "pravo-specification",
            "pravo-engine",
            "pravo-state",
            "pravo-wasm",
            "pravo-legacy",
            "pravo-registry",
            "pravo-workspace",
            "pravo-sdk",
        ],
    ),
];

/// Libraries that only one crate may use.
const OWNED: [(&str, &str); 5] = [
    ("wasmtime", "pravo-wasm"),
    ("wasmtime-wasi", "pravo-wasm"),
    ("tonic", "pravo-legacy"),
    ("redb", "pravo-state"),
    ("clap", "pravo"),
];

/// Libraries for parsing command lines or talking to a terminal. Crates whose names start with one
/// of these and `_` or `-` count too. `termcolor` is not listed, because wasmtime always depends on
/// it for its disassembler.
const TERMINAL: &[&str] = &[
    "anstream",
    "clap",
    "colored",
    "console",
    "crossterm",
    "dialoguer",
    "indicatif",
    "inquire",
    "is-terminal",
    "ratatui",
    "reedline",
    "rpassword",
    "rustyline",
    "terminal",
    "termion",
];

/// Each crate of the workspace with its direct dependencies.
fn packages() -> BTreeMap<String, BTreeSet<String>> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    members()
        .iter()
        .map(|package| {
            let dependencies = package["dependencies"].as_array().into_iter().flatten();
            // The rules do not apply to a crate's tests or its build script.
            let ordinary = dependencies.filter(|dependency| dependency["kind"].is_null());
            (
                text(&package["name"]),
                ordinary
                    .map(|dependency| text(&dependency["name"]))
                    .collect(),
            )
        })
        .collect()
}

#[test]
fn crates_have_only_the_allowed_dependencies() {
    let packages = packages();
    let own: BTreeSet<&String> = packages.keys().collect();
    let mut wrong = Vec::new();
    for (package, dependencies) in &packages {
        let allowed = ALLOWED
            .iter()
            .find(|(name, _)| name == package)
            .map(|(_, allowed)| *allowed);
        // All other providers depend only on the SDK, as third-party providers do.
        let allowed = allowed.unwrap_or(&["pravo-sdk"]);
        let edges = dependencies
            .iter()
            .filter(|name| own.contains(name) && !allowed.contains(&name.as_str()));
        wrong.extend(edges.map(|edge| format!("{package} -> {edge}")));
    }
    assert!(
        wrong.is_empty(),
        "dependencies that ARCHITECTURE.md does not allow: {}",
        wrong.join(", ")
    );
    for &(package, _) in ALLOWED {
        assert!(
            packages.contains_key(package),
            "{package} no longer exists; remove it from the list"
        );
    }
}

#[test]
fn libraries_stay_in_their_crate() {
    let packages = packages();
    for (library, owner) in OWNED {
        let users: Vec<&String> = packages
            .iter()
            .filter(|(name, dependencies)| *name != owner && dependencies.contains(library))
            .map(|(name, _)| name)
            .collect();
        assert!(
            users.is_empty(),
            "{library} may only be used by {owner}, but is used by {users:?}"
        );
    }
}

/// This includes indirect dependencies.
#[test]
fn the_workspace_crate_needs_no_terminal() {
    let tree =
        cargo("tree --package pravo-workspace --edges normal --prefix none --locked --offline");
    let names: BTreeSet<&str> = tree
        .lines()
        .filter_map(|line| line.split(' ').next())
        .collect();
    assert!(names.contains("pravo-workspace"), "{tree}");
    let is_part_of = |name: &str, library: &str| {
        name.strip_prefix(library)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(['-', '_']))
    };
    let found: Vec<&str> = names
        .into_iter()
        .filter(|name| TERMINAL.iter().any(|library| is_part_of(name, library)))
        .collect();
    assert!(
        found.is_empty(),
        "pravo-workspace must work without a terminal, but depends on {found:?}"
    );
}
