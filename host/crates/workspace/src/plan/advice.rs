//! The engine's advice names CUE's meta fields. In a Terraform project, this adds what a `.tf` file
//! has for them.

use pravo_diag::Diagnostic;
use pravo_specification::Root;

const EQUIVALENTS: [(&str, &str); 3] = [
    ("$from", "a moved block"),
    ("$import", "an import block"),
    (
        "$forget",
        "a removed block with lifecycle { destroy = false }",
    ),
];

const ALLOW: &str = "for a provider of the .tf files, write the grant in a .cue file next to \
                     them, as $terraform: $allow: PROVIDER: {…}";

pub(crate) fn add_equivalents<'a>(
    diagnostics: impl IntoIterator<Item = &'a mut Diagnostic>,
    root: &Root,
) {
    for diagnostic in diagnostics.into_iter().filter(|_| root.project().is_some()) {
        for (field, block) in EQUIVALENTS {
            if diagnostic.help.contains(field) && !diagnostic.help.contains(block) {
                diagnostic.help = format!(
                    "{}\nin a .tf file, {block} takes the place of {field}",
                    diagnostic.help
                );
            }
        }
        if [&diagnostic.detail, &diagnostic.help]
            .iter()
            .any(|text| text.contains("$allow"))
        {
            diagnostic.help = format!("{}\n{ALLOW}", diagnostic.help)
                .trim_start()
                .to_owned();
        }
    }
}
