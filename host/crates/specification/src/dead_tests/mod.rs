//! Warns about a test against `_|_` for a field that a closed struct can never have.
//!
//! One evaluation cannot tell that, since other tags or answers may select other variants. So this
//! looks at the compiled code, and takes every branch, condition and element as possible.
//!
//! | Question | Module |
//! |---|---|
//! | Which struct literals can make up a value? | `places` |
//! | What do they say about a name? | `shapes` |
//! | Where are the tests, and where is the code around them used? | `search` |
//!
//! Whatever cannot be told counts as allowing the name.

mod places;
mod search;
mod shapes;

use pravo_cue::Set;
use pravo_cue::program::{Expr, Operator, Program};
use pravo_diag::{Diagnostic, FileId, SourceMap, nearest};

use self::search::DeadTest;
use crate::advice::misspelt_guards;
use crate::load::Package;

/// Any more warnings would drown out the plan.
const MOST: usize = 10;

/// Warns about the tests against `_|_` whose field can never exist. `packages` starts with the
/// root. Of the other packages, only those in the root's `module` are examined.
pub(crate) fn warnings(
    program: &Program,
    packages: &[Package],
    module: Option<&str>,
    sources: &SourceMap,
) -> Vec<Diagnostic> {
    let Some((root, imported)) = packages.split_first() else {
        return Vec::new();
    };
    let is_in_module = |package: &&Package| package.is_in_module(module);
    let own = files(imported.iter().filter(is_in_module).chain([root]));
    let written = files(packages);
    let mut found = search::dead_tests(program, &files([root]), &own, &written);
    if found.is_empty() {
        return Vec::new();
    }

    // Leave out the names that other tags may declare, and the tests that already have a warning.
    let left_out = words_under_other_tags(sources, &written);
    let guards = misspelt_guards(&root.files);
    let reported: Vec<_> = guards.iter().flat_map(|guard| &guard.labels).collect();
    found.retain(|dead| {
        let at = program.code.span(dead.selection);
        !left_out.contains(dead.name) && reported.iter().all(|label| label.span != at)
    });
    found.truncate(MOST);
    found.iter().map(|dead| warning(program, dead)).collect()
}

fn files<'a>(packages: impl IntoIterator<Item = &'a Package>) -> Set<FileId> {
    let files = packages.into_iter().flat_map(|one| one.files.iter());
    files.map(|file| file.span.file).collect()
}

/// The words in the files that `@if` leaves out. Such a file may declare any name that it mentions.
fn words_under_other_tags<'s>(sources: &'s SourceMap, included: &Set<FileId>) -> Set<&'s str> {
    let is_separator = |c: char| !c.is_alphanumeric() && !matches!(c, '_' | '-');
    sources
        .iter()
        .filter(|(id, source)| !included.contains(id) && source.text().contains("@if("))
        .flat_map(|(_, source)| {
            let text = source.text();
            text.split(is_separator).chain(text.split('"'))
        })
        .collect()
}

fn warning(program: &Program, dead: &DeadTest<'_>) -> Diagnostic {
    let name = dead.name;
    let outcome = matches!(
        program.code.expr(dead.test),
        Expr::Binary {
            operator: Operator::Equal,
            ..
        }
    );
    let help = match nearest(name, dead.fields.iter().copied()) {
        Some(meant) => format!("did you mean \"{meant}\"?"),
        None => "if the field was renamed, use its new name; otherwise declare it as optional, or \
                 remove the test"
            .to_owned(),
    };
    Diagnostic::warning(
        "specification.dead_test",
        format!("this test is always {outcome}, because the field {name} cannot exist"),
    )
    .at(program.code.span(dead.selection), "")
    .with_detail(format!(
        "The struct is closed, and none of its variants or uses declares {name}."
    ))
    .with_help(help)
}
