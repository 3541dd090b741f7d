//! Formats the native syntax as `terraform fmt` does.
//!
//! The formatter works on tokens, and never joins or breaks lines. It keeps line ends, blank lines
//! and the text of comments and templates, and drops a byte order mark.
//!
//! Terraform damages a few valid files: it drops a label such as `"a$b"` and the index in
//! `a[true]`, and unwraps some interpolations that cannot stand alone. Those places keep their
//! meaning here. Everywhere else the bytes are Terraform's, even where they look accidental,
//! because a team may check its files with both programs.
//!
//! The style is HashiCorp's. The rules in `spacing`, `layout` and `rewrite` were worked out from
//! what `terraform fmt` (1.11.4 and 1.15.5) makes of sample files. Each comes with an example, in
//! which `⏎` is a line break. `tests/conformance/terraform_fmt.py` compares the results with
//! Terraform's.
//!
//! | Question | Module |
//! |---|---|
//! | What are the tokens of a file? | `tokens` |
//! | Which labels, types and interpolations are written differently? | `rewrite` |
//! | Is there a space between two tokens? | `spacing` |
//! | How are lines indented and aligned? | `layout` |
//! | Does the result mean the same? | `meaning` |

mod layout;
mod meaning;
mod rewrite;
mod spacing;
mod tokens;

use pravo_diag::{Diagnostic, FileId, Span, codes};

use crate::limits::SOURCE_BYTES;
use crate::syntax;

/// Formats a file in the native syntax. The result has been parsed again, and has the same meaning.
///
/// # Errors
/// Fails if the text has a syntax error, or the result would be too large to be parsed.
pub fn format(file: FileId, text: &str) -> Result<String, Diagnostic> {
    let whole_file = Span::new(file, 0, 0);
    let body = syntax::parse(file, text)?;
    let tokens = tokens::split(text);
    let formatted = layout::write(&rewrite::apply(&body, &tokens)).ok_or_else(|| {
        let limit = SOURCE_BYTES >> 20;
        Diagnostic::error(
            codes::HCL_LIMIT,
            format!("the formatted file would be larger than {limit} MiB"),
        )
        .at(whole_file, "")
        .with_help("split the file, or put blank lines around very long names")
    })?;
    if formatted == text
        || syntax::parse(file, &formatted).is_ok_and(|result| meaning::is_same(&body, &result))
    {
        return Ok(formatted);
    }
    Err(Diagnostic::error(
        "hcl.format",
        "this file was not formatted, because that would change its meaning",
    )
    .at(whole_file, "")
    .with_help("this is a bug in pravo; please report it with the file"))
}
