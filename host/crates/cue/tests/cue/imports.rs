//! Which imports count as used.

use pravo_cue::program::build;

use crate::shapes;

#[test]
fn an_import_that_is_named_like_the_package_need_not_be_used() {
    for (text, errors) in [
        ("package list\nimport \"list\"", 0),
        ("package own\nimport own \"list\"", 0),
        ("package list\nimport other \"list\"", 1),
    ] {
        let (mut sources, file) = shapes::parsed(text);
        let program = build("", &[file], &mut shapes::Standard, &mut sources);
        assert_eq!(program.diagnostics.len(), errors, "{text}");
    }
}
