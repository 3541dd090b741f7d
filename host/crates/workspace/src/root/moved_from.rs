//! Resolves `$settings.moved_from`, and finds the roots that use that setting.

use std::path::{Path, PathBuf};

use pravo_diag::{Diagnostic, Span, codes};
use pravo_model::Address;
use pravo_model::settings::RootSettings;
use pravo_specification::load::{MAXIMUM_BYTES, has_package_file_name};
use pravo_specification::{MOVED_FROM, Root};
use pravo_terraform::address::Target;
use pravo_terraform::tree::is_project;

use crate::base::directories::{has_file, subdirectories, walk};
use crate::loader::git::working_tree;
use crate::{Error, Loader};

/// How many directories next to a root are searched outside a Git checkout.
const MOST_NEIGHBOURS: usize = 1_000;

/// A resource or a group that the code of a root takes over from another root.
#[derive(Clone, Debug)]
pub(crate) struct DeclaredMove {
    /// The other root as the setting spells it.
    pub(crate) source_name: String,
    /// The absolute path of the other root, without links. The directory need not exist.
    pub(crate) source: PathBuf,
    pub(crate) from: Address,
    pub(crate) to: Address,
    pub(crate) span: Option<Span>,
}

/// The moves that the root of `loader` declares.
///
/// # Errors
/// If an entry has an invalid address or names the root itself, or if the setting is not in the
/// root's own directory.
pub(crate) fn declared_moves(
    loader: &Loader,
    root: &Root,
    settings: &RootSettings,
) -> Result<Vec<DeclaredMove>, Error> {
    let directory = loader.directory();
    let mut moves = Vec::new();
    for entry in &settings.moved_from {
        let invalid = |why: String| {
            let summary = format!("$settings.{MOVED_FROM}: {why}");
            let error = Diagnostic::error(codes::SPECIFICATION_SETTINGS, summary);
            Error::new(vec![error.at_known(entry.span)], root.sources().clone())
        };

        let named = pravo_files::clean_path(&directory.join(&entry.root));
        let source = pravo_files::real_path(&named).unwrap_or(named);
        if source == directory {
            let why = "root names this root; within a root, use $from or a moved block";
            return Err(invalid(why.to_owned()));
        }
        if loader.guard().is_some_and(|guard| !guard.controls(&source)) {
            return Err(invalid("root is outside the checkout".to_owned()));
        }
        // The other root has to find this entry without evaluating every root.
        if moves.is_empty() && !has_text(loader, directory, MOVED_FROM) {
            let why = "write this setting in a file in the root's own directory";
            return Err(invalid(why.to_owned()));
        }

        moves.push(DeclaredMove {
            source_name: entry.root.clone(),
            from: address_in(&source, &entry.from).map_err(invalid)?,
            to: address_in(directory, &entry.to).map_err(invalid)?,
            source,
            span: entry.span,
        });
    }
    Ok(moves)
}

/// Parses an address. In a root with `.tf` files, Terraform's spelling takes precedence.
fn address_in(root: &Path, text: &str) -> Result<Address, String> {
    match text.parse::<Target>() {
        Ok(target) if is_project(root) || !root.exists() => {
            target.address(None).map_err(|error| error.to_string())
        }
        _ => text.parse::<Address>().map_err(|error| error.to_string()),
    }
}

/// The directories whose CUE files name the setting: in the Git checkout that has the root of
/// `loader`, or else next to that root.
pub(crate) fn directories_declaring_moves(loader: &Loader) -> Vec<PathBuf> {
    let directories: Vec<PathBuf> = match working_tree(loader.directory()) {
        Some(top) => walk(&top).flatten().collect(),
        None => {
            let parent = loader.directory().parent().unwrap_or(loader.directory());
            let mut neighbours = subdirectories(parent).unwrap_or_default();
            neighbours.truncate(MOST_NEIGHBOURS);
            neighbours
        }
    };
    directories
        .into_iter()
        .filter(|directory| has_text(loader, directory, MOVED_FROM))
        .collect()
}

/// Whether one of the CUE files in a directory contains `text`.
pub(crate) fn has_text(loader: &Loader, directory: &Path, text: &str) -> bool {
    has_file(directory, |file| {
        // Opening a pipe would block.
        has_package_file_name(file)
            && file.is_file()
            && loader
                .scope()
                .read_text(file, MAXIMUM_BYTES)
                .is_ok_and(|code| code.contains(text))
    })
}
