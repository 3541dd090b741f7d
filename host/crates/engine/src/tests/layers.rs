//! The engine's top-level modules depend on each other in one direction.

use std::fs;
use std::path::Path;

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src");

/// From the bottom up. Each may use only those before it.
const LAYERS: &[&str] = &[
    "behaviour",
    "hints",
    "secrets",
    "diagnostics",
    "run",
    "bodies",
    "records",
    "providers",
    "objects",
    "front_end",
    "engine",
    "plan",
    "apply",
    "inspect",
    "migrate",
    "undo",
    "compat",
];

/// The code at and below a path, without comments and tests.
fn code(path: &Path) -> String {
    if path.file_stem().is_some_and(|name| name == "tests") {
        return String::new();
    }
    if let Ok(entries) = path.read_dir() {
        return entries.map(|entry| code(&entry.unwrap().path())).collect();
    }
    let text = fs::read_to_string(path).unwrap();
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    lines
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect()
}

#[test]
fn no_module_uses_one_above_it() {
    let mut upward = Vec::new();
    for entry in fs::read_dir(SOURCES).unwrap() {
        let path = entry.unwrap().path();
        let module = path.file_stem().unwrap().to_str().unwrap();
        if ["lib", "tests"].contains(&module) {
            continue;
        }
        let rank = LAYERS
            .iter()
            .position(|layer| *layer == module)
            .unwrap_or_else(|| panic!("add {module} to the layers"));
        let code = code(&path);
        let used = LAYERS[rank + 1..]
            .iter()
            .filter(|above| code.contains(&format!("crate::{above}::")));
        upward.extend(used.map(|above| format!("{module} uses {above}")));
    }
    // The released function `migrate::migrate` is a re-export.
    assert_eq!(upward, ["migrate uses compat"]);
}

/// The names of services, which may not occur in any identifier or message.
const SERVICES: [&str; 9] = [
    "aws",
    "consul",
    "helm",
    "k8s",
    "kubectl",
    "kubernetes",
    "postgres",
    "postgresql",
    "vault",
];

/// Attributes of their providers, which may not occur as strings.
const ATTRIBUTES: [&str; 20] = [
    "annotations",
    "apiVersion",
    "arn",
    "backend",
    "bucket",
    "database",
    "datacenter",
    "latest_restorable_time",
    "lease_started",
    "manifest",
    "metadata",
    "mount",
    "name",
    "namespace",
    "parent",
    "path",
    "path_prefix",
    "resource_version",
    "subkeys",
    "uid",
];

#[test]
fn only_the_hints_name_anything_of_a_particular_service() {
    let mut named = Vec::new();
    for entry in fs::read_dir(SOURCES).unwrap() {
        let path = entry.unwrap().path();
        if path.ends_with("hints") {
            continue;
        }
        let code = code(&path);
        let lower_case = code.to_lowercase();
        let words = Vec::from_iter(lower_case.split(|c: char| !c.is_alphanumeric()));
        let services = SERVICES.iter().filter(|service| {
            words
                .iter()
                .any(|word| word == *service || service.len() > 6 && word.contains(*service))
        });
        let attributes = ATTRIBUTES
            .iter()
            .filter(|name| code.contains(&format!("\"{name}\"")));
        named.extend(
            services
                .chain(attributes)
                .map(|name| format!("{}: {name}", path.display())),
        );
    }
    assert_eq!(named, [""; 0]);
}

/// The directories of `plan`, from the bottom up.
const PLAN_LAYERS: [&str; 7] = [
    "data", "graph", "moves", "resource", "order", "checks", "run",
];

#[test]
fn the_directories_of_plan_depend_on_each_other_in_one_direction() {
    let plan = Path::new(SOURCES).join("plan");
    let entries = plan
        .read_dir()
        .unwrap()
        .map(|entry| entry.unwrap().file_name());
    let others =
        entries.filter(|name| name != "mod.rs" && PLAN_LAYERS.iter().all(|layer| name != layer));
    assert_eq!(others.count(), 0, "add the new module to a layer");
    for (rank, layer) in PLAN_LAYERS.iter().enumerate() {
        let code = code(&plan.join(layer));
        assert!(
            !code.contains("super::super::"),
            "{layer} hides what it uses"
        );
        for path in code.split("crate::plan::").skip(1) {
            let used = path.split(|c: char| !c.is_alphanumeric()).next().unwrap();
            assert!(
                PLAN_LAYERS[..=rank].contains(&used),
                "{layer} uses plan::{used}"
            );
        }
    }
}

#[test]
fn a_check_cannot_change_the_plan() {
    let code = code(&Path::new(SOURCES).join("plan/checks"));
    for part in [
        "Draft",
        "Graph",
        "Dispatcher",
        "Report",
        "Node",
        "Visited",
        "[PlannedAction",
    ] {
        assert!(
            !code.contains(&format!("mut {part}")),
            "a check can change a {part}"
        );
    }
    assert!(!code.contains("hints"), "a check relies on a guess");
}
