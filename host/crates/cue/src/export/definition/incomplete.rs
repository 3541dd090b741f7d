//! The source text that is printed for an incomplete value.

use super::file::embedded;
use super::writer::DefinitionWriter;
use crate::export::astutil::build;
use crate::export::astutil::names::ResolvedNames;
use crate::syntax::ast::*;
use crate::syntax::{Format, any_version, format_made};

/// The conjunction of source texts, as `cue` prints an incomplete value: without redundant
/// parentheses and braces, and with operands sorted by class. `depth` indents multi-line strings.
pub(crate) fn shown<T: AsRef<str>>(texts: &[T], depth: usize) -> String {
    let mut sources = pravo_diag::SourceMap::new();
    let mut declarations = Vec::new();
    for text in texts {
        if let Ok(expression) =
            any_version::read_expression(&mut sources, "expression", text.as_ref())
        {
            declarations.push(build::embedding(expression));
            continue;
        }
        // The struct of a file has no braces.
        let file = sources.add("file", text.as_ref());
        let parsed = any_version::parse_file(&sources, file);
        if !parsed.diagnostics.is_empty() {
            return texts
                .iter()
                .map(AsRef::as_ref)
                .collect::<Vec<_>>()
                .join(" & ");
        }
        declarations.push(build::embedding(build::structure(
            parsed.file.body().cloned().collect(),
        )));
    }

    let mut file = File {
        span: build::nowhere(),
        declarations,
        experiments: Default::default(),
        is_generated_data: false,
        comments: Comments::default(),
    };
    let mut writer = DefinitionWriter {
        names: ResolvedNames::of(std::slice::from_ref(&file)),
        shows_incomplete: true,
        depth: depth + 1,
        ..DefinitionWriter::default()
    };

    let mut operands: Vec<&Expression> = file.declarations.iter().filter_map(embedded).collect();
    operands.sort_by_key(|operand| writer.rank(operand));
    let written = operands
        .into_iter()
        .map(|operand| writer.copy_expression(operand))
        .collect();
    file.declarations = vec![build::embedding(build::chain(
        BinaryOperator::Unification,
        written,
    ))];
    format_made(&file, Format::default()).trim().to_owned()
}

/// A placeholder for `_|_` during formatting, since the parser would move its comment.
pub(super) const BOTTOM: &str = "_\u{a4d5}_";

/// Replaces each [`BOTTOM`] by `_|_` and its comment. Whatever follows on the line moves to the
/// next line.
pub(crate) fn with_bottoms(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let indent: String = line
            .chars()
            .take_while(|c| c.is_whitespace() && *c != '\n')
            .collect();
        let mut parts = line.split(BOTTOM);
        out.push_str(parts.next().unwrap_or(""));
        for part in parts {
            out.push_str("_|_ // explicit error (_|_ literal) in source\n");
            let rest = part.trim_start();
            if !rest.is_empty() {
                out.push_str(&indent);
                out.push_str(rest);
            }
        }
    }
    out
}
