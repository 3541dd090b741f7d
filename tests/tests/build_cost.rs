//! Nothing expensive is built twice, and no test is lost to keep the build short.

use std::collections::BTreeSet;
use std::path::Path;

use pravo_tests::support::cargo::{cargo, members};
use pravo_tests::support::sandbox::repository;

/// A crate that gains a feature from a dev-dependency is compiled again, with all that use it.
#[test]
fn the_tests_reuse_the_dependencies_of_the_demo() {
    let features = |edges: &str| -> BTreeSet<String> {
        let options = "--prefix none --format {p}:{f} --locked --offline";
        cargo(&format!("tree --workspace --edges {edges} {options}"))
            .lines()
            .map(|line| line.trim_end_matches(" (*)").to_owned())
            .collect()
    };
    let (demo, tests) = (features("normal,build"), features("normal,build,dev"));
    assert!(demo.iter().any(|package| package.starts_with("wasmtime ")));
    let changed: Vec<&String> = demo.difference(&tests).collect();
    assert!(
        changed.is_empty(),
        "a dev-dependency changes the features of {changed:?}; add it to the [dependencies] of \
         tests/Cargo.toml"
    );
}

/// `test = false` saves an executable, but cargo would not mention a test that is added later.
#[test]
fn targets_without_a_test_executable_have_no_tests() {
    let members = members();
    let targets = members
        .iter()
        .flat_map(|package| package["targets"].as_array().unwrap());
    for target in targets.filter(|target| target["test"] == false) {
        let root = Path::new(target["src_path"].as_str().unwrap());
        let has_own_directory = root.ends_with("lib.rs")
            || root.ends_with("main.rs") && !root.with_file_name("lib.rs").exists();
        let sources = if has_own_directory {
            root.parent().unwrap()
        } else {
            root
        };
        assert!(
            !any_source(sources, has_tests),
            "the tests in {} never run; set `test = true` for {}",
            sources.display(),
            target["name"]
        );
    }
}

/// Likewise, `doctest = false` saves a run of rustdoc.
#[test]
fn libraries_without_doctests_have_no_examples() {
    for package in members() {
        for target in package["targets"].as_array().unwrap() {
            let root = Path::new(target["src_path"].as_str().unwrap());
            if root.ends_with("lib.rs") && target["doctest"] == false {
                assert!(
                    !any_source(root.parent().unwrap(), has_examples),
                    "the examples in {} never run; set `doctest = true`",
                    target["name"]
                );
            }
        }
    }
}

fn any_source(path: &Path, matches: fn(&str) -> bool) -> bool {
    match path.read_dir() {
        Ok(mut entries) => entries.any(|entry| any_source(&entry.unwrap().path(), matches)),
        Err(_) => std::fs::read_to_string(path).is_ok_and(|code| matches(&code)),
    }
}

fn has_tests(code: &str) -> bool {
    code.contains("#[test]") || code.contains("#[tokio::test")
}

fn has_examples(code: &str) -> bool {
    let fences = code.lines().map(str::trim).filter_map(|line| {
        line.strip_prefix("/// ```")
            .or_else(|| line.strip_prefix("//! ```"))
    });
    fences
        .step_by(2)
        .any(|language| !["cue", "json", "sh", "text", "toml"].contains(&language))
}

/// A second copy for the build script of `pravo-bundled` would add minutes to every build. That
/// crate's manifest explains what to do.
#[test]
fn cranelift_is_built_once() {
    let compiler = cargo(
        "tree --package wasmtime-internal-cranelift --edges normal,no-proc-macro --prefix none \
         --locked --offline",
    );
    let needed: BTreeSet<&str> = compiler
        .lines()
        .map(|line| line.trim_end_matches(" (*)"))
        .collect();
    assert!(
        needed
            .iter()
            .any(|package| package.starts_with("cranelift-codegen ")),
        "{compiler}"
    );

    let duplicates = cargo(
        "tree --package pravo --edges normal,build --duplicates --depth 0 --locked --offline",
    );
    let mut seen = BTreeSet::new();
    let twice: Vec<&str> = duplicates
        .lines()
        .filter(|package| needed.contains(package) && !seen.insert(*package))
        .collect();
    assert!(
        twice.is_empty(),
        "these have other features in build scripts than in the binary: {twice:?}"
    );

    // Crates that no profile names are left unoptimised for build scripts.
    let manifest =
        std::fs::read_to_string(repository().join("Cargo.toml")).expect("the manifest can be read");
    let names = needed
        .iter()
        .filter_map(|package| package.split(' ').next());
    let unnamed: Vec<&str> = names
        .filter(|name| !manifest.contains(&format!("\n{name}.opt-level = ")))
        .collect();
    assert!(
        unnamed.is_empty(),
        "add these to [profile.release.package]: {unnamed:?}"
    );
}
