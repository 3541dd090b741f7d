//! Says where a grant goes in a Terraform project, whose `.tf` files have no place for one.

use pravo_diag::Diagnostic;
use pravo_specification::Root;

const WHERE_TO_GRANT: &str = "for a provider of the .tf files, write the grant in a .cue file \
                              next to them, as $terraform: $allow: PROVIDER: {…}";

pub(crate) fn explain_denials<'a>(
    diagnostics: impl IntoIterator<Item = &'a mut Diagnostic>,
    root: &Root,
) {
    for diagnostic in diagnostics.into_iter().filter(|_| root.project().is_some()) {
        if diagnostic.code == pravo_engine::DENIED && diagnostic.help.is_empty() {
            diagnostic.help = WHERE_TO_GRANT.to_owned();
        }
    }
}
