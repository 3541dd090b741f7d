//! Suggestions for misspelt names take bounded work, however many errors and names there are.

use pravo_cue::program::build;
use pravo_diag::Diagnostic;

use crate::shapes;

const SIZE: usize = 2_000;

fn lines(line: impl Fn(usize) -> String) -> String {
    (0..SIZE).map(|at| line(at) + "\n").collect()
}

/// Each suggestion compares all names, so their number is the work.
fn assert_only_the_first_have_suggestions(errors: &[Diagnostic]) {
    assert_eq!(errors.len(), SIZE);
    assert_eq!(errors[0].help, "did you mean \"field0\"?");
    let suggestions = errors.iter().filter(|error| !error.help.is_empty()).count();
    assert!(
        (20..=60).contains(&suggestions),
        "{suggestions} suggestions"
    );
}

#[test]
fn for_references() {
    let (mut sources, file) = shapes::parsed(&lines(|at| format!("field{at}: feild{at}")));
    assert_only_the_first_have_suggestions(
        &build("", &[file], &mut shapes::Standard, &mut sources).diagnostics,
    );
}

#[test]
fn for_undefined_fields() {
    let text = format!(
        "a: {{{}}}\n{}",
        lines(|at| format!("field{at}: 1")),
        lines(|at| format!("x{at}: a.feild{at}"))
    );
    let (mut sources, file) = shapes::parsed(&text);
    let session = shapes::evaluated(&shapes::lowered(&mut sources, &file));
    let errors: Vec<Diagnostic> = session
        .errors(session.root())
        .into_iter()
        .filter_map(|(node, _)| session.error(node))
        .collect();
    assert_only_the_first_have_suggestions(&errors);
}
