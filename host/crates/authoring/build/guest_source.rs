//! Reduces Rust source to what a provider and its tests compile.
//!
//! The crates' own `cfg` attributes decide. Items that remain keep their comments and layout.

use std::error::Error;
use std::mem;
use std::path::{Path, PathBuf};

use syn::parse::{ParseStream, Parser};
use syn::{Attribute, Item};

use crate::Files;

/// The conditions that never hold in a dependency of a provider.
const DISABLED: [&str; 3] = ["test", "doctest", r#"feature = "host""#];

/// Removes the disabled top-level items of each Rust file, and the files of disabled modules.
pub fn select(mut files: Files) -> Result<Files, Box<dyn Error>> {
    let mut disabled_modules = Vec::new();
    for (path, contents) in &mut files {
        if path.extension().is_none_or(|extension| extension != "rs") {
            continue;
        }
        let mut kept = String::new();
        for text in sections(str::from_utf8(contents)?) {
            match attributed_item.parse_str(&text) {
                Ok((attributes, item)) if attributes.iter().any(disables) => {
                    if let Item::Mod(module) = item {
                        disabled_modules.push(submodules(path).join(module.ident.to_string()));
                    }
                }
                _ => kept += &text,
            }
        }
        *contents = format!("{}\n", kept.trim_end()).into_bytes();
    }
    files.retain(|path, _| {
        let path = path.with_extension("");
        !disabled_modules
            .iter()
            .any(|module| path.starts_with(module))
    });
    Ok(files)
}

/// Splits formatted source into its top-level items and inner attributes.
///
/// syn has no positions outside of a macro, unless a feature is on that slows down every macro in
/// the build. So a section ends before the first unindented line at which it can be parsed.
fn sections(source: &str) -> Vec<String> {
    let is_complete = |text: &str| {
        syn::parse_file(text).is_ok_and(|file| !(file.items.is_empty() && file.attrs.is_empty()))
    };
    let mut sections = Vec::new();
    let mut current = String::new();
    for line in source.split_inclusive('\n') {
        if !line.starts_with(char::is_whitespace) && is_complete(&current) {
            sections.push(mem::take(&mut current));
        }
        current += line;
    }
    sections.push(current);
    sections
}

fn attributed_item(input: ParseStream<'_>) -> syn::Result<(Vec<Attribute>, Item)> {
    Ok((input.call(Attribute::parse_outer)?, input.parse()?))
}

/// Whether `attribute` is a `cfg` with one of the [`DISABLED`] conditions.
fn disables(attribute: &Attribute) -> bool {
    attribute.meta.require_list().is_ok_and(|list| {
        list.path.is_ident("cfg") && DISABLED.contains(&list.tokens.to_string().as_str())
    })
}

/// The directory of the modules that a file declares.
fn submodules(file: &Path) -> PathBuf {
    if file.ends_with("lib.rs") || file.ends_with("mod.rs") {
        file.with_file_name("")
    } else {
        file.with_extension("")
    }
}
