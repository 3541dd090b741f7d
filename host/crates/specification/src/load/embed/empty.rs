//! Finds the `@embed` attributes that yield nothing.
//!
//! `cue` ignores a misplaced attribute, and lets an empty file stand for any value. A field with a
//! type such as `[string]: #Team` is then valid and empty, and a plan would delete the resources
//! that are made from it. So a specification refuses these attributes, while the commands that
//! stand in for `cue` accept them.

use std::collections::BTreeSet;

use pravo_cue::syntax::ast::File;
use pravo_cue::syntax::token::TokenKind;
use pravo_diag::{Diagnostic, FileId, Span, nearest};

use crate::load::state_setting::tokens;
use crate::load::{Package, Read, Reader};

/// An attribute counts as a misspelt `@embed` only if it has one of these arguments.
const PATH_ARGUMENTS: [&str; 3] = ["file=", "glob=", "dir="];

/// An attribute in the text of a file that is, or is meant to be, an `@embed`.
pub(in crate::load) struct WrittenEmbed {
    name: String,
    start: u32,
    end: u32,
}

impl WrittenEmbed {
    /// Searches the tokens, so that it finds attributes wherever the grammar allows them.
    pub(in crate::load) fn find_all(text: &str) -> Vec<Self> {
        let names_path = |text: &str| PATH_ARGUMENTS.iter().any(|key| text.contains(key));
        if !text.contains("@embed") && !names_path(text) {
            return Vec::new();
        }

        let tokens = tokens(text).unwrap_or_default();
        tokens
            .iter()
            .filter(|token| token.kind == TokenKind::Attribute)
            .filter_map(|token| {
                let (name, arguments) = token.text.strip_prefix('@')?.split_once('(')?;
                let is_misspelt = names_path(arguments) && nearest(name, ["embed"]).is_some();
                (name == "embed" || is_misspelt).then(|| Self {
                    name: name.to_owned(),
                    start: token.start,
                    end: token.end,
                })
            })
            .collect()
    }
}

/// The error for an attribute that yields nothing. It is reported only if its file turns out to
/// belong to the specification.
#[derive(Clone, Debug)]
pub(in crate::load) struct EmptyEmbed {
    source: FileId,
    error: Diagnostic,
}

impl EmptyEmbed {
    fn new(summary: String, at: Span, help: String) -> Self {
        Self {
            source: at.file,
            error: Diagnostic::error("cue.embed", summary)
                .at(at, "")
                .with_help(help),
        }
    }

    /// The attribute names an empty data file. `placeholder` is how its format says "no entries".
    pub(super) fn file(name: &str, at: Span, placeholder: &str) -> Self {
        let help = format!(
            "check that the command that wrote it succeeded; if it is meant to have no entries, \
             put {placeholder} in it"
        );
        Self::new(format!("{name:?} contains no value"), at, help)
    }
}

/// The errors for the attributes that embed nothing because of their spelling or their place.
/// `is_enabled` tells whether the file starts with `@extern(embed)`.
pub(super) fn ignored_attributes(
    file: &mut File,
    written: &[WrittenEmbed],
    is_enabled: bool,
) -> Vec<EmptyEmbed> {
    if written.is_empty() {
        return Vec::new();
    }
    let mut on_fields = BTreeSet::new();
    file.visit_fields(&mut |field, _| {
        on_fields.extend(
            field
                .attributes
                .iter()
                .map(|attribute| attribute.span.start),
        );
    });

    let mut errors = Vec::new();
    for WrittenEmbed { name, start, end } in written {
        let (why, help) = if name != "embed" {
            ("there is no such attribute", "did you mean @embed?")
        } else if !is_enabled {
            (
                "its file does not start with @extern(embed)",
                "add @extern(embed) at the top of this file, before the package clause",
            )
        } else if !on_fields.contains(start) {
            (
                "it does not follow the value of an ordinary field",
                "put it on the line where that value ends, as in `teams: _ @embed(file=teams.yaml)`",
            )
        } else {
            continue;
        };
        errors.push(EmptyEmbed::new(
            format!("@{name} has no effect, because {why}"),
            Span::new(file.span.file, *start, *end),
            help.to_owned(),
        ));
    }
    errors
}

impl Reader {
    /// Fails if an `@embed` in one of these packages yields nothing.
    pub(crate) fn refuse_empty_embeds<'p>(
        &self,
        packages: impl Iterator<Item = &'p Package>,
    ) -> Read<()> {
        if self.is_for_cue_command || self.empty_embeds.is_empty() {
            return Ok(());
        }
        let sources: BTreeSet<FileId> = packages
            .flat_map(|package| package.files.iter())
            .map(|file| file.span.file)
            .collect();
        let errors: Vec<Diagnostic> = self
            .empty_embeds
            .iter()
            .filter(|embed| sources.contains(&embed.source))
            .map(|embed| embed.error.clone())
            .collect();
        if errors.is_empty() {
            Ok(())
        } else {
            Err(errors)
        }
    }
}
