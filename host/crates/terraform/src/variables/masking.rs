//! Keeps secrets out of the source lines that diagnostics quote.

use pravo_diag::SourceMap;
use pravo_hcl::syntax::Attribute;
use pravo_hcl::value::Value;
use pravo_secrets::masker::blank;

use crate::config::Module;

/// A copy of a file with the same lines and columns. An undeclared name counts as secret, since it
/// may be a misspelt one or belong to another project. Without `attributes`, the file has a syntax
/// error, and any part of it may be a secret.
pub(super) fn file(module: &Module, text: &str, attributes: Option<&[Attribute]>) -> String {
    let Some(attributes) = attributes else {
        return if module
            .variables
            .values()
            .any(|variable| variable.is_secret())
        {
            blank(text, |_, _| true)
        } else {
            text.to_owned()
        };
    };
    let mut copy = String::with_capacity(text.len());
    let mut copied = 0;
    let part = |start: usize, end: usize| text.get(start..end).unwrap_or_default();
    for (index, Attribute { name, value }) in attributes.iter().enumerate() {
        if module
            .variables
            .get(&name.text)
            .is_none_or(|variable| variable.is_secret())
        {
            // A comment after a secret may hold an earlier secret, so blank everything up to the
            // next attribute.
            let start = value.span.start as usize;
            let end = attributes
                .get(index + 1)
                .map_or(text.len(), |next| next.name.span.start as usize);
            copy.extend([part(copied, start), &blank(part(start, end), |_, _| true)]);
            copied = end;
        }
    }
    copy + part(copied, text.len())
}

/// Conceals the defaults of secret variables in `sources`. They are in the module's own files, so
/// they are concealed by their values.
pub(super) fn conceal_defaults(module: &Module, sources: &mut SourceMap) {
    let secret = module
        .variables
        .values()
        .filter(|variable| variable.is_secret());
    let mut open: Vec<&Value> = secret
        .filter_map(|variable| variable.default.as_ref())
        .collect();
    while let Some(value) = open.pop() {
        if let Some(text) = value.as_str() {
            sources.conceal(text);
        }
        open.extend(value.items().map(|(_, part)| part));
    }
}
