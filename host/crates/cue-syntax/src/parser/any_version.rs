//! Parses the syntax of all language versions at once.
//!
//! The version decides which syntax is allowed and what an embedding means, but not the shape of
//! the tree. So these functions serve callers that only inspect or print code, and text that
//! combines several modules. A file that is evaluated must be parsed in the version of its module.

use std::path::PathBuf;

use pravo_diag::{Diagnostic, FileId, SourceMap};

use super::{Options, Parsed, Parser};
use crate::ast::Expression;

/// Like [`crate::parse_file`].
pub fn parse_file(sources: &SourceMap, file: FileId) -> Parsed {
    parser(sources.get(file).map_or("", |source| source.text()), file).file()
}

/// Like [`crate::read_expression`].
///
/// # Errors
/// The syntax errors, if there are any.
pub fn read_expression(
    sources: &mut SourceMap,
    name: impl Into<PathBuf>,
    text: &str,
) -> Result<Expression, Vec<Diagnostic>> {
    let file = sources.add(name, text);
    parser(text, file).whole_expression().into_result()
}

fn parser(text: &str, file: FileId) -> Parser<'_> {
    Parser {
        accepts_any_version: true,
        ..Parser::new(text, file, Options::default())
    }
}
