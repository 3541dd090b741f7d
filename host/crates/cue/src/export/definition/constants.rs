//! Folds expressions without references.

use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, codes};

use super::writer::DefinitionWriter;
use crate::compile::{LoadedPackage, Loader, build};
use crate::export::astutil::build;
use crate::export::tree::Content;
use crate::export::{cue, tree_of};
use crate::session::{Limits, Session, Turn, Want};
use crate::syntax::ast::*;
use crate::syntax::{Format, Options, format_expression, parse_file, read_expression};

/// A loader that refuses every import.
struct NoImports;

impl Loader for NoImports {
    fn package(&mut self, path: &str, _: &mut SourceMap) -> Result<LoadedPackage, Box<Diagnostic>> {
        Err(Box::new(Diagnostic::error(
            codes::CUE_IMPORT,
            format!("there is no package {path:?}"),
        )))
    }
}

impl DefinitionWriter {
    /// The unification of constant expressions. A literal that equals the result keeps its
    /// spelling.
    pub(super) fn fold_constants(&mut self, parts: &[&Expression]) -> Expression {
        if let [Expression::Identifier(name)] = parts
            && name.name != "rune"
        {
            return build::name(name.name.strip_prefix("__").unwrap_or(&name.name));
        }
        let literal = parts.iter().find_map(|part| match part {
            Expression::Literal(literal) => Some(literal),
            _ => None,
        });
        if let ([_], Some(literal)) = (parts, literal) {
            return Expression::Literal(Box::new(build::literal(literal.kind, &literal.text)));
        }
        let text: Vec<String> = parts
            .iter()
            .map(|part| format!("({})", format_expression(part, "", Format::default())))
            .collect();
        match (evaluate_constant(&text.join(" & ")), literal) {
            (Some(constant), Some(literal)) if constant.is_scalar => {
                Expression::Literal(Box::new(build::literal(literal.kind, &literal.text)))
            }
            (Some(constant), _) => constant.value,
            (None, _) => {
                let written = parts
                    .iter()
                    .map(|part| self.copy_expression(part))
                    .collect();
                build::chain(BinaryOperator::Unification, written)
            }
        }
    }
}

/// The result of evaluating an expression without references.
struct FoldedConstant {
    value: Expression,
    is_scalar: bool,
}

/// Evaluates the text of an expression in a small session of its own. Returns `None` if the text
/// does not compile, exceeds the limits, or gives an incomplete error.
fn evaluate_constant(text: &str) -> Option<FoldedConstant> {
    let mut sources = SourceMap::new();
    let file = sources.add("value", format!("value: {text}\n"));
    let parsed = parse_file(&sources, file, &Options::default());
    let program = build("", &[parsed.file], &mut NoImports, &mut sources);
    if program.diagnostics.iter().any(Diagnostic::is_error) {
        return None;
    }

    let mut session = Session::new(
        Arc::new(program),
        Limits {
            steps: 1_000_000,
            nodes: 100_000,
            bytes: 64 << 20,
            ..Limits::default()
        },
    );
    let root = session.root();
    session.want(root, Want::Final);
    if !matches!(session.run().ok()?, Turn::Done) {
        return None;
    }

    let tree = tree_of(&mut session, root, &sources).ok()?;
    let value = &tree.field("value")?.value;
    if let Content::Bottom(problem) = &value.content {
        if problem.code.is_incomplete() {
            return None;
        }
        return Some(FoldedConstant {
            value: build::bottom(&problem.message),
            is_scalar: false,
        });
    }
    let written = read_expression(&mut SourceMap::new(), "value", &cue::value(value)).ok()?;
    Some(FoldedConstant {
        value: written,
        is_scalar: matches!(value.content, Content::Scalar(_)),
    })
}
