//! The programs that are mutated: the examples, the manual's programs and generated ones.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use pravo_tests::support::page::{Action, Page};
use pravo_tests::support::sandbox::repository;

use super::super::generator;
use super::super::project::Form;
use super::teams;

pub const MODULE_FILE: &str = "cue.mod/module.cue";

/// For the programs that have no module. `cue` needs one to find the providers' packages.
const DEFAULT_MODULE: &str = "module: \"example.com/infra\"\nlanguage: version: \"v0.17.0\"\n";

/// The programs in `docs` that can be applied without a server. Each has the directory of an
/// example or a page, the names of its files, and its tags.
const DOCUMENTED: [(&str, &str, &str); 12] = [
    ("examples/local-files", "main.cue", "-t stage=dev"),
    (
        "examples/shared-module",
        "main.cue certificate/certificate.cue cue.mod/module.cue",
        "",
    ),
    ("guides/stages.md", "main.cue", "-t stage=prod"),
    ("guides/modules.md", "main.cue notes.cue site/site.cue", ""),
    ("hcl-to-cue.md", "shop/main.cue", ""),
    ("reference/spec-evaluation.md", "main.cue rows.cue", ""),
    ("reference/spec-resources.md", "main.cue", ""),
    ("quick-start.md", "main.cue", ""),
    ("concepts/plans.md", "main.cue", ""),
    ("guides/variables-and-outputs.md", "main.cue", "-t team=web"),
    ("guides/secrets.md", "main.cue", "-t token=t0ps3cret"),
    ("guides/refactoring.md", "main.cue", ""),
];

/// A valid root.
pub struct Program {
    /// Where it comes from, for messages.
    pub name: String,
    /// The text of each file, by its path.
    pub files: BTreeMap<String, String>,
    /// The options that set its tags, for both pravo and `cue`.
    pub tags: &'static str,
}

/// Half of the numbers give a team's project, since those have the most ways to lose a resource.
pub fn program(number: u64) -> Program {
    let mut program = match number % 4 {
        0 => documented(number / 4),
        2 => Program {
            name: format!("generated project {number}"),
            files: generated_files(number),
            tags: "",
        },
        _ => Program {
            name: format!("team project {number}"),
            files: teams::generate(number),
            tags: "",
        },
    };

    let module = program.files.entry(MODULE_FILE.to_owned());
    module.or_insert_with(|| DEFAULT_MODULE.to_owned());
    program
}

fn generated_files(seed: u64) -> BTreeMap<String, String> {
    let mut files = generator::generate(seed).in_order().files(Form::Literal);

    // Literal inputs need only this provider, and `mod gen` does not write the built-in one.
    let providers = "package p
import \"pravo.dev/providers/hashicorp/local\"
$local: local.#Provider
";
    files.insert("providers.cue".to_owned(), providers.to_owned());
    files
}

fn documented(number: u64) -> Program {
    let (source, names, tags) = DOCUMENTED[number as usize % DOCUMENTED.len()];
    let path = repository().join("docs").join(source);

    // The root is the directory of the first file.
    let (root, _) = names.split_once("main.cue").unwrap();
    let mut files = BTreeMap::new();
    for name in names.split(' ') {
        let text = if path.is_dir() {
            std::fs::read_to_string(path.join(name)).ok()
        } else {
            first_version(Page::load(&path).unwrap(), name)
        };
        let text = text.unwrap_or_else(|| panic!("docs/{source} has no file {name}"));
        files.insert(name.strip_prefix(root).unwrap().to_owned(), text);
    }

    Program {
        name: format!("docs/{source}"),
        files,
        tags,
    }
}

fn first_version(page: Page, name: &str) -> Option<String> {
    let writes_file = Action::File(name.to_owned());
    let mut blocks = page.blocks.into_iter();
    let block = blocks.find(|block| block.action == writes_file)?;
    Some(block.text)
}

impl Program {
    /// The files with their line numbers, for the message of a failed test.
    pub fn listing(&self) -> String {
        let mut listing = String::new();
        for (name, text) in self.files.iter().filter(|(name, _)| *name != MODULE_FILE) {
            for (number, line) in (1..).zip(text.lines()) {
                writeln!(listing, "  | {name}:{number}: {line}").unwrap();
            }
        }
        listing
    }
}
