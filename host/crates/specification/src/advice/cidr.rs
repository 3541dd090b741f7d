//! Advice for calls to the package `pravo.dev/cidr`.

use pravo_diag::{Diagnostic, Span, codes};

use super::outline::SourceIndex;

const FUNCTIONS: [&str; 4] = ["Host", "Netmask", "Subnet", "Subnets"];

const HIDDEN: &str = "a field or variable named cidr hides the package; rename it, or import the \
                      package under another name: import ip \"pravo.dev/cidr\"";

/// Advice for a failed call to `pravo.dev/cidr`. Recognises a missing import, a field that hides
/// the package, and the variadic arguments of Terraform's `cidrsubnets`.
pub(super) fn call(error: &Diagnostic, at: Span, outline: &SourceIndex<'_>) -> Option<String> {
    if outline.text(at) == "\"pravo.dev/cidr\"" {
        let calls = |function: &&str| outline.file(at).contains(&format!("cidr.{function}("));
        return (error.code != codes::CUE_IMPORT && FUNCTIONS.iter().any(calls))
            .then(|| HIDDEN.to_owned());
    }

    let (function, arguments) = outline.rest(at).strip_prefix("cidr.")?.split_once('(')?;
    let is_variadic = || {
        arguments.split(',').nth(1).is_some_and(|second| {
            second
                .trim_start()
                .starts_with(|first: char| first.is_ascii_digit())
        })
    };

    let help = match function {
        _ if !FUNCTIONS.contains(&function) => return None,
        _ if error.code == codes::CUE_REFERENCE => "add import \"pravo.dev/cidr\"",
        // The errors of the functions themselves point to the whole call or to an argument.
        _ if outline.text(at).ends_with(function) => HIDDEN,
        "Subnets" if is_variadic() => {
            "pass the numbers of new bits as a list: cidr.Subnets(prefix, [4, 4, 8])"
        }
        _ => return None,
    };
    Some(help.to_owned())
}
