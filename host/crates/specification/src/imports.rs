//! Loads the packages that a package imports, directly or transitively.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_cue::syntax::ast::File;
use pravo_cue::syntax::{Options as ParseOptions, Parsed, parse_file};
use pravo_diag::{Diagnostic, SourceMap, Span, codes};

use crate::evaluator::NO_SPAN;
use crate::literals;
use crate::load::{Package, Reader};
use crate::names::nearest;
use crate::package::{POLICY, builtin, native, package_name};
use crate::requirements::PROVIDERS;
use crate::terraform::MODULES;

#[derive(Default)]
pub(crate) struct Imports {
    /// By import path, without the standard and the generated packages.
    pub(crate) packages: BTreeMap<String, Package>,
    /// Every import path that is used, with the position of its first import.
    pub(crate) paths: BTreeMap<String, Span>,
}

impl Imports {
    /// Reads everything that a package imports.
    pub(crate) fn read(reader: &mut Reader, root: &Package) -> Result<Self, Vec<Diagnostic>> {
        let mut imports = Self::default();
        let mut open = imports_of(&root.files);
        let mut errors = Vec::new();
        while let Some((path, at)) = open.pop() {
            if imports.paths.insert(path.clone(), at).is_some() {
                continue;
            }
            if is_built_in(&path) {
                errors.extend(unknown_standard(&path, at));
                continue;
            }
            match reader.import(&path, at) {
                Ok(package) => {
                    open.extend(imports_of(&package.files));
                    imports.packages.insert(path, package);
                }
                Err(more) => errors.extend(more),
            }
        }
        if errors.is_empty() {
            Ok(imports)
        } else {
            Err(errors)
        }
    }

    /// The packages that were read, and the built-in ones that are imported.
    pub(crate) fn with_builtins(
        self,
        sources: &mut SourceMap,
    ) -> Result<Vec<Package>, Vec<Diagnostic>> {
        let mut packages: Vec<Package> = self.packages.into_values().collect();
        for path in self.paths.keys() {
            if let Some(text) = builtin(without_qualifier(path)) {
                packages.push(parse_generated(sources, path, text.to_owned())?);
            }
        }
        Ok(packages)
    }
}

/// The error for a path that has the form of a standard package's, but names none.
fn unknown_standard(path: &str, at: Span) -> Option<Diagnostic> {
    if !is_standard(path) || native(without_qualifier(path)).is_some() {
        return None;
    }
    let standard = pravo_cue::packages::paths;
    let meant = standard()
        .find(|other| other.rsplit('/').next() == Some(path))
        .or_else(|| nearest(path, standard().collect::<Vec<_>>()));
    let help = match meant {
        Some(meant) => format!("did you mean {meant:?}?"),
        None => format!(
            "a provider is imported as \"{PROVIDERS}{}{path}\", and your own packages by a path \
             that starts with the module's name",
            if path.contains('/') { "" } else { "NAMESPACE/" }
        ),
    };
    let error = Diagnostic::error(
        codes::CUE_IMPORT,
        format!("there is no standard package {path:?}"),
    );
    Some(error.at(at, "imported here").with_help(help))
}

/// Strips the `:name` qualifier from an import path.
pub(crate) fn without_qualifier(path: &str) -> &str {
    path.split_once(':').map_or(path, |(path, _)| path)
}

/// Loads a policy's imports, except for provider packages. The result always includes
/// `pravo.dev/policy`.
pub(crate) fn policy_imports(
    reader: &mut Reader,
    package: &Package,
) -> Result<Vec<Package>, Vec<Diagnostic>> {
    let mut imports = Imports::read(reader, package)?;
    imports.paths.entry(POLICY.to_owned()).or_insert(NO_SPAN);
    imports.with_builtins(reader.sources_mut())
}

/// Parses CUE that pravo has generated as the package `path`, and adds it to `sources`.
pub(crate) fn parse_generated(
    sources: &mut SourceMap,
    path: &str,
    text: String,
) -> Result<Package, Vec<Diagnostic>> {
    let id = sources.add(format!("{}.cue", without_qualifier(path)), text);
    let Parsed { file, diagnostics } = parse_file(sources, id, &ParseOptions::default());
    if diagnostics.iter().any(Diagnostic::is_error) {
        return Err(diagnostics);
    }
    Ok(Package {
        import_path: path.to_owned(),
        name: package_name(without_qualifier(path)),
        files: vec![file].into(),
    })
}

/// Like [`parse_generated`], for a file that holds values, some of which may be marked as secrets.
pub(crate) fn parse_generated_data(
    sources: &mut SourceMap,
    path: &str,
    text: String,
) -> Result<Package, Vec<Diagnostic>> {
    let mut package = parse_generated(sources, path, text)?;
    for file in Arc::make_mut(&mut package.files) {
        file.is_generated_data = true;
    }
    Ok(package)
}

/// Every import path of the files, with its position.
pub(crate) fn imports_of(files: &[File]) -> Vec<(String, Span)> {
    let specs = files.iter().flat_map(File::imports);
    specs
        .filter_map(|spec| Some((literals::decode(&spec.path.text)?, spec.path.span)))
        .collect()
}

/// Whether the evaluator, pravo, a provider or a Terraform module supplies a package, so that it
/// has no files.
pub(crate) fn is_built_in(path: &str) -> bool {
    is_standard(path)
        || native(path).is_some()
        || path.starts_with(PROVIDERS)
        || path.starts_with(MODULES)
        || builtin(without_qualifier(path)).is_some()
}

/// Whether a package is built into the evaluator. Module paths have a dot in their first segment,
/// and `tool` packages come from the reader.
fn is_standard(path: &str) -> bool {
    !path.split('/').next().unwrap_or(path).contains('.') && !path.starts_with("tool/")
}
