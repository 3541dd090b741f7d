//! Completes labels, references, values and import paths.
//!
//! Outside strings, a made-up ending is added to the word at the cursor before the file is parsed.
//! That turns an empty place or a keyword into an identifier, whose role in the tree says what can
//! be written there.

use std::ops::Range;
use std::path::Path;

use pravo_cue::Set;
use pravo_cue::syntax::ast::LiteralKind;
use pravo_cue::syntax::literal;
use pravo_cue::syntax::token::TokenKind;
use pravo_model::Type;
use pravo_model::json::plain;

use super::describe::{PREDECLARED_TYPES, is_shorthand};
use super::graph::{Graph, Part, Vertex};
use super::packages::PackageArena;
use super::repair::{is_terminated, tokens};
use super::shape::{NameFacts, Presence, Shape};
use super::tree::{Binding, Key, Kind, Node};
use super::{Completion, Completions, Context, NameKind, Snapshot};

/// The suffix that turns whatever is at the cursor into an identifier. See the module's guide.
const ENDING: &str = "atCursor";

/// The most types of a provider that are decoded for their documentation.
const DESCRIBED_TYPES: usize = 64;

const PREDECLARED_FUNCTIONS: [&str; 11] = [
    "and", "close", "div", "error", "len", "matchIf", "matchN", "mod", "or", "quo", "rem",
];

impl Snapshot {
    /// What can be written at `offset`, and the range of text that it would replace.
    pub(crate) fn completions(
        &self,
        context: &dyn Context,
        file: &Path,
        offset: usize,
    ) -> Completions {
        self.find_completions(context, file, offset)
            .unwrap_or(Completions {
                range: offset..offset,
                items: Vec::new(),
            })
    }

    /// Returns `None` if nothing can be completed at `offset`, as in a comment.
    fn find_completions(
        &self,
        context: &dyn Context,
        file: &Path,
        offset: usize,
    ) -> Option<Completions> {
        let text = self.text(file)?;
        if !text.is_char_boundary(offset) {
            return None;
        }

        match completion_site(text, offset)? {
            CompletionSite::Word(range) => Some(Completions {
                items: self.complete_word(context, file, &range)?,
                range,
            }),
            CompletionSite::String(range) => Some(Completions {
                items: self.complete_string(context, file, range.start - 1)?,
                range,
            }),
        }
    }

    /// The completions for the identifier at `word`, which may be empty. Parses a copy of the file
    /// with [`ENDING`] added to the word, to find out what role the word has.
    ///
    /// If another field follows on the line, a comma is added too, so that the word and that
    /// field's label parse as two declarations.
    fn complete_word(
        &self,
        context: &dyn Context,
        file: &Path,
        word: &Range<usize>,
    ) -> Option<Vec<Completion>> {
        let (before, after) = self.text(file)?.split_at_checked(word.end)?;
        let next = after.trim_start_matches([' ', '\t']);
        let starts_field = next
            .split_once(':')
            .is_some_and(|(label, _)| !label.is_empty() && label.chars().all(is_in_word));
        let edited = self.edited(
            file,
            [before, ENDING, if starts_field { "," } else { "" }, after].concat(),
            word.start,
        );
        let node = edited.tree(file)?.name_at(word.end + 1)?;
        let packages = PackageArena::new();
        let mut list = CompletionList {
            graph: Graph::new(&edited, context, &packages),
            cursor: node,
            items: Vec::new(),
        };
        match node.kind() {
            Kind::Select { operand, .. } => list.members(node.at(*operand)),
            Kind::Field(_) => list.labels(node.parent()?, ""),
            Kind::Reference { scope, .. } => list.offer_identifiers(*scope),
            _ => {}
        }
        Some(list.items)
    }

    /// The completions inside the string whose opening quotation mark is at `start`: a quoted
    /// selector, an import path or a value.
    fn complete_string(
        &self,
        context: &dyn Context,
        file: &Path,
        start: usize,
    ) -> Option<Vec<Completion>> {
        let node = self.tree(file)?.all().rfind(|node| match node.kind() {
            Kind::Literal(_) => node.range.start == start,
            Kind::Select { name, .. } => name.start == start,
            Kind::Variable(variable) => {
                matches!(variable.binding, Binding::Import(_)) && node.range.contains(&start)
            }
            _ => false,
        })?;
        let packages = PackageArena::new();
        let mut list = CompletionList {
            graph: Graph::new(self, context, &packages),
            cursor: node,
            items: Vec::new(),
        };
        match node.kind() {
            Kind::Select { operand, .. } => list.members(node.at(*operand)),
            Kind::Variable(_) => list.import_paths(),
            _ => list.values(),
        }
        Some(list.items.into_iter().filter_map(inside_quotes).collect())
    }
}

/// The text around the cursor that a completion replaces.
enum CompletionSite {
    /// An identifier, which may be empty.
    Word(Range<usize>),
    /// The content of a string on one line without interpolations.
    String(Range<usize>),
}

pub(crate) fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '$' | '#')
}

/// Finds the word or string at `offset`. Returns `None` in a comment, an attribute, a number, or a
/// string that is not a plain double-quoted one.
fn completion_site(text: &str, offset: usize) -> Option<CompletionSite> {
    if let Some(token) = tokens(text)
        .take_while(|token| token.range.start < offset)
        .last()
        .filter(|token| offset <= token.range.end)
    {
        let written = text.get(token.range.clone())?;
        let is_inside = offset < token.range.end;
        match token.kind {
            TokenKind::Comment | TokenKind::Attribute | TokenKind::Integer | TokenKind::Float => {
                return None;
            }
            TokenKind::Interpolation if is_inside => return None,
            TokenKind::String => {
                let end = if is_terminated(written) || written.ends_with('\r') {
                    token.range.end - 1
                } else {
                    token.range.end
                };
                let is_simple = written.starts_with('"') && !written.starts_with("\"\"\"");
                return (is_simple && offset <= end)
                    .then_some(CompletionSite::String(token.range.start + 1..end));
            }
            _ => {}
        }
    }
    let (before, after) = text.split_at_checked(offset)?;
    Some(CompletionSite::Word(
        before.trim_end_matches(is_in_word).len()
            ..text.len() - after.trim_start_matches(is_in_word).len(),
    ))
}

/// Adapts an item to a place between quotation marks, if it can be written there.
fn inside_quotes(item: Completion) -> Option<Completion> {
    if let Some(inner) = item
        .text
        .strip_prefix('"')
        .and_then(|text| text.strip_suffix('"'))
    {
        return Some(Completion {
            label: inner.to_owned(),
            text: inner.to_owned(),
            ..item
        });
    }
    (item.kind != NameKind::Value && literal::is_plain_label(&item.text)).then_some(item)
}

fn item(label: &str, text: String, facts: &NameFacts) -> Completion {
    let kind = facts.kind();
    let detail = facts.detail();
    let documentation = facts.markdown();
    Completion {
        label: label.to_owned(),
        text,
        kind,
        detail,
        documentation,
        is_deprecated: facts.deprecation.is_some(),
    }
}

fn plain_item(text: &str, kind: NameKind) -> Completion {
    item(
        text,
        text.to_owned(),
        &NameFacts {
            kind: Some(kind),
            ..NameFacts::default()
        },
    )
}

/// The order in which labels are offered. Fields are compared from the top, and `false` is first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LabelRank {
    is_written: bool,
    presence: Presence,
    is_deprecated: bool,
    is_meta: bool,
}

/// Collects the completions for one cursor position.
struct CompletionList<'a> {
    graph: Graph<'a>,
    cursor: Node<'a>,
    items: Vec<Completion>,
}

impl<'a> CompletionList<'a> {
    /// Offers what can stand in place of a bare identifier: labels, values, the names visible in
    /// `scope`, and predeclared names, depending on where the identifier is.
    fn offer_identifiers(&mut self, scope: usize) {
        match self.cursor.parent().map(|parent| (parent, parent.kind())) {
            // A label without its colon, or an embedding.
            Some((parent, Kind::Struct(_))) => {
                self.labels(parent, ": ");
                let vertex = self.graph.home(parent);
                if self.graph.shapes(vertex).is_empty() {
                    let is_element = parent
                        .parent()
                        .is_some_and(|around| matches!(around.kind(), Kind::Comprehension(_)));
                    self.names_in_scope(scope, |kind| {
                        is_element || !matches!(kind, NameKind::Field | NameKind::Resource)
                    });
                }
                return;
            }
            // A value, or the next label of `a: b: 1`.
            Some((_, Kind::Field(_))) => {
                self.values();
                self.labels(self.cursor, ": ");
            }
            _ => self.values(),
        }
        self.names_in_scope(scope, |_| true);
        self.items
            .extend(PREDECLARED_TYPES.map(|name| plain_item(name, NameKind::Type)));
        self.items
            .extend(PREDECLARED_FUNCTIONS.map(|name| plain_item(name, NameKind::Function)));
    }

    /// Offers the fields that can still be set in the struct that `node` is unified into. `colon`
    /// is appended to the text of each item.
    ///
    /// Left out are the fields that are already written here, the made-up label at the cursor,
    /// definitions, other packages' hidden fields, and attributes that only the provider sets.
    fn labels(&mut self, node: Node<'a>, colon: &str) {
        let vertex = self.graph.home(node);

        let mut found = Vec::new();
        let mut is_group = false;
        for key in self.graph.keys(vertex) {
            let field = self.graph.child(vertex, key.clone());
            let declarations = self.graph.declarations(field);
            let written: Vec<Node<'a>> = declarations
                .iter()
                .copied()
                .filter(|node| self.graph.home(*node) == field)
                .collect();
            is_group = is_group
                || vertex != self.graph.root
                    && self
                        .graph
                        .shapes(field)
                        .iter()
                        .any(|shape| shape.body().is_some());

            // `a: b: 1` leaves room for `a: c: 2`.
            let is_set = written
                .iter()
                .any(|node| *node == self.cursor || !is_shorthand(*node));
            let is_own = declarations.iter().any(|node| self.graph.is_own(*node));
            if is_set
                || key.name.ends_with(ENDING)
                || key.is_definition()
                || key.is_hidden() && !is_own
            {
                continue;
            }

            let facts = self.graph.describe(field);
            if facts.presence != Presence::ReadOnly {
                let rank = LabelRank {
                    is_written: !written.is_empty(),
                    presence: facts.presence,
                    is_deprecated: facts.deprecation.is_some(),
                    is_meta: key.name.starts_with('$'),
                };
                found.push((rank, item(&key.name, key.written() + colon, &facts)));
            }
        }
        found.sort_by_key(|(rank, _)| *rank);
        self.items.extend(found.into_iter().map(|(_, item)| item));

        // A struct below the root that holds resources is a group, which may have a `$from`.
        let from = Key::regular("$from");
        if is_group && !self.graph.keys(vertex).contains(&from) {
            let group = self.graph.meta("#Group");
            let field = self.graph.child(group, from.clone());
            self.items.push(item(
                &from.name,
                from.written() + colon,
                &self.graph.describe(field),
            ));
        }
    }

    /// Offers the fields that can be selected from `operand`.
    fn members(&mut self, operand: Node<'a>) {
        let Some(vertex) = self.graph.meaning(operand) else {
            return;
        };
        let vertex = self.graph.canonical(vertex);
        let keys = self.graph.keys(vertex);

        // Describing a type decodes its schema, so a long list of types gets no documentation.
        let holder = self.graph.shapes(vertex).into_iter().find_map(|shape| {
            if let Shape::TypeHolder(_, holder) = shape {
                Some(holder)
            } else {
                None
            }
        });
        if let Some(holder) = holder
            && keys.len() > DESCRIBED_TYPES
        {
            let facts = NameFacts {
                kind: Some(NameKind::Type),
                type_name: holder.noun().to_owned(),
                ..NameFacts::default()
            };
            return self.items.extend(
                keys.iter()
                    .map(|key| item(&key.name, key.written(), &facts)),
            );
        }

        let mut found = Vec::new();
        for key in &keys {
            let field = self.graph.child(vertex, key.clone());
            if self.can_select(key, field) {
                let facts = self.graph.describe(field);
                found.push((
                    (facts.deprecation.is_some(), key.name.starts_with('$')),
                    item(&key.name, key.written(), &facts),
                ));
            }
        }

        // The last evaluation also knows the fields that the syntax does not reveal.
        let evaluated = match self.graph.path(vertex) {
            Ok(path) if !self.graph.is_sensitive(vertex) => self.graph.context.fields(&path),
            _ => Vec::new(),
        };
        for field in evaluated {
            let key = Key::regular(&field.name);
            if keys.binary_search(&key).is_err() {
                found.push((
                    (false, false),
                    item(
                        &key.name,
                        key.written(),
                        &NameFacts {
                            type_name: field.kind,
                            ..NameFacts::default()
                        },
                    ),
                ));
            }
        }
        found.sort_by_key(|(rank, _)| *rank);
        self.items.extend(found.into_iter().map(|(_, item)| item));
    }

    /// Whether a field is offered as a selector. Hidden fields of other packages, and meta fields
    /// that are not set, are left out.
    fn can_select(&mut self, key: &Key, field: Vertex) -> bool {
        let declarations = self.graph.declarations(field);
        let is_optional =
            |node: &Node<'a>| node.field().is_some_and(|field| field.constraint.is_some());
        let is_unset_meta = key.name.starts_with('$')
            && !declarations.is_empty()
            && declarations.iter().all(is_optional);
        declarations.iter().any(|node| self.graph.is_own(*node))
            || !(key.is_hidden() || is_unset_meta)
    }

    /// Offers the fields and variables that are visible in `scope`, innermost first, followed by
    /// the top-level fields of the package's files. A field is not offered as its own value.
    fn names_in_scope(&mut self, scope: usize, is_wanted: impl Fn(NameKind) -> bool) {
        let tree = self.cursor.tree;
        let local = tree.scopes_from(scope).map(|scope| (tree, scope, true));
        let package = self
            .graph
            .siblings(tree)
            .filter_map(|tree| Some((tree, tree.scopes.first()?, false)));
        let mut seen = Set::default();
        for (tree, scope, is_local) in local.chain(package) {
            let mut names: Vec<_> = scope
                .names
                .iter()
                .map(|(name, id)| (name, tree.node(*id)))
                .collect();
            names.sort_by_key(|(name, _)| *name);
            for (name, node) in names {
                if (is_local || node.field().is_some())
                    && seen.insert(name)
                    && self.cursor.parent() != Some(node)
                {
                    let facts = self
                        .graph
                        .describe_name(node)
                        .filter(|facts| is_wanted(facts.kind()));
                    self.items
                        .extend(facts.map(|facts| item(name, name.to_string(), &facts)));
                }
            }
        }
    }

    /// The members of an enumeration, `true` and `false`, or the attributes that `ignore_changes`
    /// can name.
    ///
    /// Nothing is offered from a sensitive field, because its alternatives may be secrets.
    fn values(&mut self) {
        let vertex = self.graph.home(self.cursor);
        let mut values = self.ignorable(vertex).unwrap_or_default();
        let parts = if self.graph.is_sensitive(vertex) {
            Vec::new()
        } else {
            self.graph.parts(vertex)
        };
        for part in parts {
            match part {
                Part::Shape(Shape::Type(Type::Bool)) => {
                    values.extend(["true", "false"].map(str::to_owned))
                }
                Part::Shape(Shape::Choice(kind @ (Type::String | Type::Number), docs)) => {
                    values.extend(docs.allowed(kind).choices.iter().map(plain::to_text))
                }
                Part::Leaf(leaf) if leaf.text() == "bool" => {
                    values.extend(["true", "false"].map(str::to_owned))
                }
                Part::Leaf(leaf)
                    if leaf != self.cursor
                        && leaf.is_alternative()
                        && !leaf.is_sensitive()
                        && !leaf.text().contains('\n') =>
                {
                    values.extend(
                        matches!(leaf.kind(), Kind::Literal(kind) if *kind != LiteralKind::Null)
                            .then(|| leaf.text().to_owned()),
                    );
                }
                _ => {}
            }
        }
        let mut seen = Set::default();
        self.items.extend(
            values
                .iter()
                .filter(|value| seen.insert(*value))
                .map(|value| plain_item(value, NameKind::Value)),
        );
    }

    /// The quoted names of the resource's arguments, if `element` is in
    /// `$lifecycle.ignore_changes`.
    fn ignorable(&mut self, element: Vertex) -> Option<Vec<String>> {
        let (mut vertex, _) = self.graph.parent(element)?;
        for name in ["ignore_changes", "$lifecycle"] {
            (vertex, _) = self
                .graph
                .parent(vertex)
                .filter(|(_, key)| *key == Some(Key::regular(name)))?;
        }
        let body = self
            .graph
            .shapes(vertex)
            .into_iter()
            .find(|shape| shape.body().is_some())?;
        let is_argument = |key: &Key| {
            body.member(key)
                .is_some_and(|member| member.facts.presence != Presence::ReadOnly)
        };
        Some(
            body.keys()
                .into_iter()
                .filter(is_argument)
                .map(|key| literal::Form::STRING.quote(&key.name))
                .collect(),
        )
    }

    /// Offers the paths of all packages that can be imported.
    fn import_paths(&mut self) {
        let native = pravo_specification::package::NATIVE
            .iter()
            .map(|package| package.path)
            .chain(pravo_cue::packages::paths());
        let mut seen = Set::default();
        let paths = self
            .graph
            .context
            .import_paths()
            .into_iter()
            .chain(native.map(str::to_owned))
            .filter(|path| seen.insert(path.clone()));
        self.items.extend(
            paths.map(|path| plain_item(&literal::Form::STRING.quote(&path), NameKind::Module)),
        );
    }
}
