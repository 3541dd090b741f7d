//! Copies declarations verbatim when their interior comments cannot be placed safely.
//!
//! A comment forces a line break, and after most operands a line break terminates the declaration.
//! Kept true here: if formatting a declaration with interior comments would drop one, change the
//! meaning or not be idempotent, the declaration is copied from the source and only its
//! surroundings are formatted.

use pravo_diag::{SourceMap, Span};

use super::printer::Whitespace;
use super::{Format, Formatter, declaration_comments};
use crate::any_version;
use crate::ast::{CommentGroup, Comments, Declaration, File};

/// The maximum number of passes to reach a fixed point.
const ROUNDS: usize = 3;

/// The byte range of a declaration, including its last comment.
type Extent = (u32, u32);

/// Tracks which declarations have interior comments and which to copy verbatim.
#[derive(Debug, Default)]
pub(super) struct Verbatim {
    /// The declarations to copy, in source order.
    kept: Vec<Extent>,
    /// The declarations found to have interior comments.
    found: Vec<Extent>,
    around: EnclosingDeclaration,
}

/// The innermost declaration being formatted.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct EnclosingDeclaration {
    start: u32,
    end: u32,
    last_comment: u32,
    has_comment_inside: bool,
}

impl Verbatim {
    /// Starts the declaration at `span`. Returns the enclosing one, to pass to [`Self::leave`].
    pub(super) fn enter(&mut self, span: Span) -> EnclosingDeclaration {
        std::mem::replace(
            &mut self.around,
            EnclosingDeclaration {
                start: span.start,
                end: span.end,
                ..EnclosingDeclaration::default()
            },
        )
    }

    /// Ends the current declaration. `ends_in_comment` is true if the last thing printed was a
    /// comment.
    ///
    /// `around` is what `enter` has returned. The declaration is added to `found` if a comment lies
    /// inside it, or if one that follows it in the source was printed before its last token.
    pub(super) fn leave(&mut self, around: EnclosingDeclaration, ends_in_comment: bool) {
        let left = std::mem::replace(&mut self.around, around);
        self.around.last_comment = self.around.last_comment.max(left.last_comment);
        if left.has_comment_inside || left.last_comment > left.end && !ends_in_comment {
            self.found
                .push((left.start, left.end.max(left.last_comment)));
        }
    }

    /// Records that `group` was printed as part of the current declaration.
    pub(super) fn note(&mut self, group: &CommentGroup) {
        let (Some(first), Some(last)) = (group.comments.first(), group.comments.last()) else {
            return;
        };
        let around = &mut self.around;
        around.has_comment_inside |= (around.start..around.end).contains(&first.span.start);
        around.last_comment = around.last_comment.max(last.span.end);
    }

    /// The end offset of the declaration at `span`, if it is to be copied verbatim.
    pub(super) fn end_of(&self, span: Span) -> Option<u32> {
        let at = self
            .kept
            .binary_search_by_key(&span.start, |(start, _)| *start)
            .ok()?;
        self.kept.get(at).map(|(_, end)| *end)
    }
}

/// Formats a file parsed from `text`.
pub(super) fn format_source(file: &File, text: &str, format: Format) -> String {
    let (mut out, mut is_final) = format_once(file, text, format);
    // The neighbours of a verbatim declaration may need further passes to stabilise.
    for _ in 0..ROUNDS {
        if is_final {
            break;
        }
        let Some(again) = parse_without_errors(&out) else {
            break;
        };
        let (next, needed_no_fallback) = format_once(&again, &out, format);
        is_final = needed_no_fallback || next == out;
        out = next;
    }
    out
}

/// Returns the formatted text, and true if no verbatim fallback was needed.
fn format_once(file: &File, text: &str, format: Format) -> (String, bool) {
    let (out, Verbatim { mut found, .. }) = Formatter::new(text, format).finish(file);
    if found.is_empty() || text.is_empty() {
        return (out, true);
    }
    found.sort_unstable();
    match fixed_point(out, file, format) {
        Some(out) => (out, true),
        None => (format_with_verbatim(found, file, text, format), false),
    }
}

/// Formats the file, copying the unstable declarations in `found` verbatim. Copies all of `found`
/// if the result still does not parse to the same content.
fn format_with_verbatim(found: Vec<Extent>, file: &File, text: &str, format: Format) -> String {
    let part = |(start, end): &Extent| text.get(*start as usize..*end as usize).unwrap_or_default();
    let unsettled = found
        .iter()
        .copied()
        .filter(|extent| !is_stable(part(extent), format))
        .collect();
    let keeping = |kept: Vec<Extent>| {
        let mut formatter = Formatter::new(text, format);
        formatter.verbatim.kept = kept;
        formatter.finish(file).0
    };
    let out = keeping(unsettled);
    let is_sound = parse_without_errors(&out)
        .is_some_and(|again| FileContent::of(&again, format) == FileContent::of(file, format));
    if is_sound { out } else { keeping(found) }
}

/// Whether a declaration, formatted in isolation, reaches a fixed point in one pass.
fn is_stable(declaration: &str, format: Format) -> bool {
    let Some(file) = parse_without_errors(declaration) else {
        return false;
    };
    let out = Formatter::new(declaration, format).finish(&file).0;
    fixed_point(out.clone(), &file, format) == Some(out)
}

/// Reformats `out` until it stops changing. `None` if it does not parse, does not converge, or
/// differs from `file` in content.
fn fixed_point(mut out: String, file: &File, format: Format) -> Option<String> {
    for _ in 0..ROUNDS {
        let again = parse_without_errors(&out)?;
        let next = Formatter::new(&out, format).finish(&again).0;
        if next == out {
            return (FileContent::of(&again, format) == FileContent::of(file, format))
                .then_some(out);
        }
        out = next;
    }
    None
}

fn parse_without_errors(text: &str) -> Option<File> {
    let mut sources = SourceMap::new();
    let file = sources.add("", text);
    let parsed = any_version::parse_file(&sources, file);
    parsed.diagnostics.is_empty().then_some(parsed.file)
}

/// A file's tokens and comments, for comparison regardless of layout.
#[derive(PartialEq)]
struct FileContent {
    tokens: String,
    comments: Vec<String>,
}

impl FileContent {
    fn of(file: &File, format: Format) -> Self {
        let mut file = file.clone();
        let mut comments = Vec::new();
        let mut take = |of: &mut Comments| {
            comments.extend(
                of.take()
                    .into_iter()
                    .flat_map(|group| group.comments)
                    .map(|comment| comment.text),
            )
        };
        take(&mut file.comments);
        file.declarations
            .iter_mut()
            .for_each(|declaration| declaration.visit_comments(&mut take));
        comments.sort_unstable();
        let mut formatter = Formatter::new("", format);
        formatter.printer.tokens_only = true;
        Self {
            tokens: formatter.finish(&file).0,
            comments,
        }
    }
}

impl<'a> Formatter<'a> {
    /// Formats a declaration's leading comments, then copies `start..end` from the source.
    pub(super) fn copy_verbatim(&mut self, declaration: &'a Declaration, start: u32, end: u32) {
        self.push_frame();
        let above = |group: &&CommentGroup| {
            group
                .comments
                .first()
                .is_some_and(|comment| comment.span.start < start)
        };
        let comments = declaration_comments(declaration);
        let count = comments.iter().take_while(above).count();
        self.current.comments = comments.get(..count).unwrap_or_default();
        self.visit_comments(0);
        self.printer.space(self.declaration_space(declaration));
        let text = self
            .text
            .get(start as usize..end as usize)
            .unwrap_or_default();
        self.printer.word(text);
        self.request(Whitespace::FORM_FEED);
        self.leave();
    }
}
