//! The optional forms of answers that an editor has announced.

use gen_lsp_types::{MarkupContent, MarkupKind};
use serde_json::Value;

use crate::analysis::markdown;

#[derive(Clone, Copy, Default)]
pub(crate) struct ClientCapabilities {
    pub(crate) hover: Markup,
    pub(crate) completion: Markup,
    pub(crate) has_nested_symbols: bool,
}

#[derive(Clone, Copy, Default)]
pub(crate) enum Markup {
    #[default]
    Plain,
    Markdown,
}

impl ClientCapabilities {
    /// Reads the parameters of `initialize`.
    pub(crate) fn announced_in(params: &Value) -> Self {
        let capability = |path: &str| params.pointer(&format!("/capabilities/textDocument/{path}"));
        let markup = |path| match capability(path).and_then(Value::as_array) {
            Some(kinds) if kinds.iter().any(|kind| kind == "markdown") => Markup::Markdown,
            _ => Markup::Plain,
        };
        Self {
            hover: markup("hover/contentFormat"),
            completion: markup("completion/completionItem/documentationFormat"),
            has_nested_symbols: capability("documentSymbol/hierarchicalDocumentSymbolSupport")
                == Some(&Value::Bool(true)),
        }
    }
}

impl Markup {
    /// Converts Markdown to this form.
    pub(crate) fn content(self, text: String) -> MarkupContent {
        let (kind, value) = match self {
            Self::Plain => (MarkupKind::PlainText, markdown::plain(&text)),
            Self::Markdown => (MarkupKind::Markdown, text),
        };
        MarkupContent { kind, value }
    }
}
