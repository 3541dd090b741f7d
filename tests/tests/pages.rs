//! The examples on every page work as shown, every link has a target, and the site includes every
//! page.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_tests::support::links::{Document, broken};
use pravo_tests::support::page::{Page, pages_below};
use pravo_tests::support::sandbox::{Sandbox, environment, repository};

/// Defines a module for each directory and a test for each page. The test `quick_start` runs
/// `quick-start.md`.
///
/// A build script could generate this list, but every edit of a page would then rebuild and link
/// all test programs.
macro_rules! pages {
    ($($module:ident in $directory:literal: [$($page:ident,)*],)*) => {
        const LISTED: &[(&str, &str)] = &[$($(($directory, stringify!($page)),)*)*];

        $(mod $module {
            $(#[test]
            fn $page() {
                super::run(&super::listed_page($directory, stringify!($page)), &super::environment());
            })*
        })*
    };
}

pages! {
    manual in "docs": [
        cue,
        hcl_to_cue,
        quick_start,
    ],
    guides in "docs/guides": [
        backups,
        modules,
        policies,
        providers,
        refactoring,
        repository,
        roots,
        secrets,
        stages,
        terraform,
        testing,
        variables_and_outputs,
    ],
    concepts in "docs/concepts": [
        plans,
    ],
    reference in "docs/reference": [
        spec_evaluation,
        spec_resources,
        terraform,
    ],
    details in "tests/pages": [
        encryption,
        cue_versions,
        dead_tests,
        decoded_secrets,
        deletion_reasons,
        final_values,
        forgotten_variables,
        incomplete_code,
        files,
        fn_package,
        functions,
        generated_code,
        habits,
        history,
        migrating,
        missing_inputs,
        missing_states,
        module_inputs,
        modules,
        moves,
        network,
        organising,
        parts,
        pipelines,
        plans,
        policies,
        protection,
        providers,
        pull_requests,
        reading_plans,
        remote_state,
        renames,
        replacing_terraform,
        roots,
        sandbox,
        secrets,
        secrets_in_data,
        spellings,
        state_history,
        syncing,
        tags,
        testing,
        unmatched_addresses,
        without_secrets,
    ],
    reference_details in "tests/pages/reference": [
        apply,
        authentication,
        bundled_providers,
        completions,
        console,
        cue_diagnostics,
        cue_packages,
        destroy,
        drift,
        eval,
        exit_codes,
        fmt,
        graph,
        import,
        init,
        json,
        manual,
        output,
        plan,
        policies_writing,
        provider,
        show,
        spec_data_sources,
        spec_meta_fields,
        spec_moves_and_imports,
        spec_providers,
        spec_references,
        spec_resources,
        spec_settings,
        state,
        undo,
        validate,
        version,
        why,
    ],
    acceptance in "tests/acceptance": [
        data_flow,
        identity,
        meta_fields,
        moves_and_drift,
    ],
}

/// The documents outside the manual whose links are checked.
const OTHER_DOCUMENTS: [&str; 32] = [
    "README.md",
    "ARCHITECTURE.md",
    "CONTRIBUTING.md",
    "CHANGELOG.md",
    "SECURITY.md",
    "host/LIMITS.md",
    "host/crates/bundled/DIFFERENCES.md",
    "host/crates/cue/DIFFERENCES.md",
    "host/crates/cue/README.md",
    "host/crates/engine/PLANNING.md",
    "host/crates/engine/RELATIONS.md",
    "host/crates/legacy/LOCATIONS.md",
    "host/crates/legacy/PERMISSIONS.md",
    "host/crates/registry/TERRAFORM_PROVIDERS.md",
    "host/crates/specification/EVALUATION.md",
    "host/crates/state/COMPATIBILITY.md",
    "host/crates/terraform/DIFFERENCES.md",
    "host/crates/terraform/VERSIONS.md",
    "host/crates/testing/README.md",
    "host/crates/workspace/SERVING.md",
    "host/crates/workspace/SEVERAL_ROOTS.md",
    "host/crates/workspace/SYNCING.md",
    "providers-wasm/kubernetes/README.md",
    "sdk/README.md",
    "sdk/go/README.md",
    "sdk/typescript/README.md",
    "tests/README.md",
    "tests/conformance/README.md",
    "tests/fixtures/README.md",
    "tests/guests/python/README.md",
    "tests/simulation/README.md",
    "wit/README.md",
];

fn listed_page(directory: &str, test: &str) -> PathBuf {
    repository()
        .join(directory)
        .join(test.replace('_', "-"))
        .with_extension("md")
}

fn pages(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let directory = repository().join(directory);
    pages_below(&directory).unwrap_or_else(|error| panic!("{}: {error}", directory.display()))
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn load(path: &Path) -> Page {
    Page::load(path).unwrap_or_else(|failure| panic!("{failure}"))
}

/// Runs the examples of a page in an empty directory.
pub fn run(path: &Path, environment: &[(String, String)]) {
    let page = load(path);
    assert!(
        !page.blocks.is_empty(),
        "{} has no examples to run",
        path.display()
    );
    page.run(Sandbox::new().path(), environment)
        .unwrap_or_else(|failure| panic!("{failure}"));
}

/// Pages outside the repository: those in the directories of `PRAVO_PAGES`, and those in
/// `../shared/acceptance`, if it exists, of which `tests/acceptance` has no identical copy.
fn external_pages() -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> = std::env::var_os("PRAVO_PAGES")
        .iter()
        .flat_map(std::env::split_paths)
        .flat_map(pages)
        .collect();
    let originals = repository().join("../shared/acceptance");
    if originals.is_dir() {
        let copies: BTreeSet<String> = pages("tests/acceptance")
            .iter()
            .map(|path| read(path))
            .collect();
        found.extend(
            pages(originals)
                .into_iter()
                .filter(|path| !copies.contains(&read(path))),
        );
    }
    found
}

fn has_examples(path: &Path) -> bool {
    !load(path).blocks.is_empty()
}

/// A page in the repository must have a test of its own. External pages cannot, so they are run
/// here.
#[test]
fn every_page_is_run() {
    let mut tested: BTreeSet<PathBuf> = LISTED
        .iter()
        .map(|(directory, test)| listed_page(directory, test))
        .collect();
    tested.extend(crate::kubernetes::PAGES.map(|page| repository().join(page)));
    tested.extend(crate::registries::PAGES.map(|page| repository().join(page)));
    tested.extend(crate::modules::PAGES.map(|page| repository().join(page)));
    tested.insert(repository().join(crate::services::COOKBOOK));
    tested.insert(repository().join(crate::services::SECRET_STORES));
    // `gateway::tutorial` runs it.
    tested.insert(repository().join("docs/tutorial.md"));
    let all = ["docs", "tests/pages", "tests/acceptance"]
        .into_iter()
        .flat_map(pages);
    let untested: Vec<PathBuf> = all
        .filter(|path| has_examples(path) && !tested.contains(path))
        .collect();
    assert!(
        untested.is_empty(),
        "add these pages to the list in {}: {untested:#?}",
        file!()
    );
    for path in external_pages().iter().filter(|path| has_examples(path)) {
        run(path, &environment());
    }
}

#[test]
fn component_protocol() {
    run(&repository().join("wit/README.md"), &environment());
}

fn document(path: &Path) -> Document {
    Document {
        text: read(path),
        path: path
            .strip_prefix(repository())
            .expect("the page is in the repository")
            .to_owned(),
    }
}

fn manual_documents() -> Vec<Document> {
    pages("docs").iter().map(|path| document(path)).collect()
}

#[test]
fn links_have_targets() {
    let mut documents = manual_documents();
    documents.extend(OTHER_DOCUMENTS.map(|name| document(&repository().join(name))));
    // These pages link to others as if they were part of the reference. They must not be edited,
    // so their link to a command is redirected here.
    for page in pages("tests/acceptance")
        .into_iter()
        .chain(external_pages())
    {
        let path = Path::new("docs/reference").join(page.file_name().expect("a page has a name"));
        if documents.iter().all(|document| document.path != path) {
            documents.push(Document {
                text: read(&page).replace("](destroy.md)", "](commands.md#pravo-destroy)"),
                path,
            });
        }
    }
    let broken = broken(&documents, &|path| repository().join(path).exists());
    assert!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
}

/// A reader may paste a block into a real project, so none hides output, deletes files or answers
/// pravo's questions. Only the two introductions apply unasked, in a directory that they start.
#[test]
fn visible_commands_are_safe_to_paste() {
    let pattern = |text| regex::Regex::new(text).unwrap();
    let (comment, script) = (
        pattern(r"(?s)<!--\n.*?\n-->"),
        // A block with `file=` is a script for a pipeline, and not for the reader's terminal.
        pattern(r"(?s)```sh(\n| run\b).*?```"),
    );
    let risky = pattern(
        r"(?m)/dev/null|\| *grep|^ *rm |-approve|APPROVE=|-force-copy|plan --out.*\n.*apply",
    );
    let mut documents = manual_documents();
    documents.push(document(&repository().join("README.md")));
    for Document { path, text } in documents {
        let mut visible = comment.replace_all(&text, "").into_owned();
        if ["README.md", "docs/quick-start.md"]
            .map(Path::new)
            .contains(&&*path)
        {
            visible = visible.replace(" --auto-approve", "");
        }
        for block in script.find_iter(&visible).map(|found| found.as_str()) {
            assert!(
                !risky.is_match(block),
                "{} has a block that is not safe to paste:\n{block}",
                path.display()
            );
        }
    }
}

#[test]
fn the_site_has_every_page() {
    let docs = repository().join("docs");
    let summary = read(&docs.join("SUMMARY.md"));
    let mut missing = pages("docs");
    missing.retain(|path| {
        !path.ends_with("SUMMARY.md")
            && !summary.contains(&format!(
                "]({})",
                path.strip_prefix(&docs).unwrap().display()
            ))
    });
    assert!(
        missing.is_empty(),
        "add these pages to docs/SUMMARY.md: {missing:#?}"
    );
}

/// The site has nothing but the pages and images in `docs/`, and mdBook renames `README.md` without
/// changing the links to it.
#[test]
fn links_work_on_the_site() {
    let mut documents = manual_documents();
    documents.retain(|document| !document.path.ends_with("SUMMARY.md"));
    for readme in documents
        .iter_mut()
        .filter(|document| document.path.ends_with("README.md"))
    {
        readme.path.set_file_name("index.md");
    }
    let broken = broken(&documents, &|path| {
        path.starts_with("docs/images") && repository().join(path).exists()
    });
    assert!(
        broken.is_empty(),
        "the site does not have these files; name them without a link:\n{}",
        broken.join("\n")
    );
}
