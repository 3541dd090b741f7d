//! The requests that `analysis` answers.

use std::collections::{BTreeMap, BTreeSet};

use gen_lsp_types::{
    self as lsp, BaseSymbolInformation, CompletionItem, CompletionItemKind, CompletionItemTag,
    CompletionParams, CompletionResponse, DefinitionParams, DefinitionResponse, DocumentSymbol,
    DocumentSymbolParams, DocumentSymbolResponse, HoverParams, SymbolInformation, SymbolKind,
    TextDocumentPositionParams, TextEdit, Uri, WorkspaceSymbolParams, WorkspaceSymbolResponse,
};

use super::Answer;
use crate::analysis::{Completion, NameKind, Symbol};
use crate::context::DocumentView;
use crate::packages::{PackageId, Workspace};
use crate::text::Text;

/// The most symbols that a search returns.
const MOST_SYMBOLS: usize = 1_000;

/// The document and the offset that a request is about.
pub(super) fn cursor<'w>(
    workspace: &'w mut Workspace,
    at: &TextDocumentPositionParams,
) -> Option<(DocumentView<'w>, usize)> {
    let view = workspace.view(&at.text_document.uri)?;
    let offset = view.text.offset(at.position);
    Some((view, offset))
}

pub(super) fn completion(
    workspace: &mut Workspace,
    params: CompletionParams,
) -> Answer<Option<CompletionResponse>> {
    let markup = workspace.forms.completion;
    let Some((view, offset)) = cursor(workspace, &params.text_document_position_params) else {
        return Ok(None);
    };
    let completions = view.snapshot().completions(&view, &view.path, offset);
    let range = view.text.range(completions.range);
    let item = |(index, completion): (usize, Completion)| CompletionItem {
        label: completion.label,
        kind: Some(kinds(completion.kind).0),
        tags: completion
            .is_deprecated
            .then(|| vec![CompletionItemTag::Deprecated]),
        detail: Some(completion.detail).filter(|detail| !detail.is_empty()),
        documentation: Some(completion.documentation)
            .filter(|text| !text.is_empty())
            .map(|text| markup.content(text).into()),
        sort_text: Some(format!("{index:05}")),
        text_edit: Some(
            TextEdit {
                range,
                new_text: completion.text,
            }
            .into(),
        ),
        ..CompletionItem::default()
    };
    Ok(Some(CompletionResponse::CompletionItemList(
        completions
            .items
            .into_iter()
            .enumerate()
            .map(item)
            .collect(),
    )))
}

pub(super) fn hover(workspace: &mut Workspace, params: HoverParams) -> Answer<Option<lsp::Hover>> {
    let markup = workspace.forms.hover;
    let Some((view, offset)) = cursor(workspace, &params.text_document_position_params) else {
        return Ok(None);
    };
    let hover = view.snapshot().hover(&view, &view.path, offset);
    Ok(hover.map(|hover| lsp::Hover {
        contents: markup.content(hover.markdown).into(),
        range: Some(view.text.range(hover.range)),
    }))
}

pub(super) fn definition(
    workspace: &mut Workspace,
    params: DefinitionParams,
) -> Answer<Option<DefinitionResponse>> {
    let Some((view, offset)) = cursor(workspace, &params.text_document_position_params) else {
        return Ok(None);
    };
    let locations = view.locations(&view.snapshot().definition(&view, &view.path, offset));
    Ok(Some(lsp::Definition::LocationList(locations).into()))
}

pub(super) fn document_symbols(
    workspace: &mut Workspace,
    params: DocumentSymbolParams,
) -> Answer<Option<DocumentSymbolResponse>> {
    let is_nested = workspace.forms.has_nested_symbols;
    let Some(view) = workspace.view(&params.text_document.uri) else {
        return Ok(None);
    };
    let symbols = view.snapshot().document_symbols(&view, &view.path);
    if is_nested {
        return Ok(Some(DocumentSymbolResponse::DocumentSymbolList(outline(
            symbols, &view.text,
        ))));
    }
    let mut all = SymbolSearch {
        query: String::new(),
        limit: usize::MAX,
        found: Vec::new(),
    };
    all.add(symbols, "", &params.text_document.uri, &view.text);
    Ok(Some(DocumentSymbolResponse::SymbolInformationList(
        all.found,
    )))
}

#[expect(
    deprecated,
    reason = "the struct has no default, so its deprecated field has to be named"
)]
fn outline(symbols: Vec<Symbol>, text: &Text) -> Vec<DocumentSymbol> {
    let convert = |symbol: Symbol| DocumentSymbol {
        name: symbol.name,
        detail: Some(symbol.detail).filter(|detail| !detail.is_empty()),
        kind: kinds(symbol.kind).1,
        tags: None,
        deprecated: None,
        range: text.range(symbol.range),
        selection_range: text.range(symbol.label),
        children: Some(outline(symbol.children, text)),
    };
    symbols.into_iter().map(convert).collect()
}

/// Searches the packages that have open files.
pub(super) fn workspace_symbols(
    workspace: &mut Workspace,
    params: WorkspaceSymbolParams,
) -> Answer<Option<WorkspaceSymbolResponse>> {
    let open = workspace.documents.open.iter().map(|(path, document)| {
        (
            PackageId::of(path, document.text.content()),
            document.uri.clone(),
        )
    });
    let mut search = SymbolSearch {
        query: params.query.to_lowercase(),
        limit: MOST_SYMBOLS,
        found: Vec::new(),
    };
    let mut seen = BTreeSet::new();
    for uri in open.collect::<BTreeMap<_, _>>().into_values() {
        let Some(view) = workspace.view(&uri) else {
            continue;
        };
        for (path, _) in view
            .snapshot()
            .files()
            .filter(|(path, _)| seen.insert((*path).clone()))
        {
            if let Some((uri, text)) = view.documents.uri(path).zip(view.documents.text(path)) {
                search.add(
                    view.snapshot().document_symbols(&view, path),
                    "",
                    &uri,
                    &text,
                );
            }
        }
    }
    Ok(Some(WorkspaceSymbolResponse::SymbolInformationList(
        search.found,
    )))
}

struct SymbolSearch {
    /// In lower case. A name matches if it has these characters in this order.
    query: String,
    limit: usize,
    found: Vec<SymbolInformation>,
}

impl SymbolSearch {
    #[expect(
        deprecated,
        reason = "the struct has no default, so its deprecated field has to be named"
    )]
    /// Collects the matching symbols of one file, at any depth. `container` names their parent.
    fn add(&mut self, symbols: Vec<Symbol>, container: &str, uri: &Uri, text: &Text) {
        for Symbol {
            name,
            kind,
            label,
            children,
            ..
        } in symbols
        {
            let mut letters = name.chars().flat_map(char::to_lowercase);
            if self.found.len() < self.limit
                && self
                    .query
                    .chars()
                    .all(|wanted| letters.any(|letter| letter == wanted))
            {
                let container_name = (!container.is_empty()).then(|| container.to_owned());
                self.found.push(SymbolInformation {
                    deprecated: None,
                    location: lsp::Location {
                        uri: uri.clone(),
                        range: text.range(label),
                    },
                    base_symbol_information: BaseSymbolInformation {
                        name: name.clone(),
                        kind: kinds(kind).1,
                        tags: None,
                        container_name,
                    },
                });
            }
            // The attributes of resources would crowd out everything else.
            if kind != NameKind::Resource {
                self.add(children, &name, uri, text);
            }
        }
    }
}

fn kinds(kind: NameKind) -> (CompletionItemKind, SymbolKind) {
    match kind {
        NameKind::Field => (CompletionItemKind::Field, SymbolKind::Field),
        NameKind::Type => (CompletionItemKind::Class, SymbolKind::Class),
        NameKind::Resource => (CompletionItemKind::Struct, SymbolKind::Object),
        NameKind::Provider => (CompletionItemKind::Interface, SymbolKind::Namespace),
        NameKind::Module => (CompletionItemKind::Module, SymbolKind::Module),
        NameKind::Function => (CompletionItemKind::Function, SymbolKind::Function),
        NameKind::Variable => (CompletionItemKind::Variable, SymbolKind::Variable),
        NameKind::Value => (CompletionItemKind::Value, SymbolKind::Constant),
    }
}
