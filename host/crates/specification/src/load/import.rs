//! Finds imported packages: in the module, in a module that is replaced by a directory, or vendored under `cue.mod`.

use std::path::PathBuf;

use pravo_cue::syntax::LanguageVersion;
use pravo_cue::syntax::ast::File;
use pravo_diag::{Diagnostic, Span};

use super::{Package, Read, Reader, one_package, tool};

/// A directory with files of an imported package.
struct Location {
    directory: PathBuf,
    /// The highest directory whose files may belong to the package.
    top: PathBuf,
}

impl Reader {
    /// Loads an imported package.
    ///
    /// # Errors
    /// Fails if the package is not found, or cannot be read or parsed.
    pub fn import(&mut self, import_path: &str, at: Span) -> Read<Package> {
        let not_found = |why: &str| {
            let summary = format!("cannot find package {import_path:?}: {why}");
            let help = "a package must be in the module or under cue.mod/pkg; provider packages start with pravo.dev/providers/";
            vec![Diagnostic::error("cue.import", summary).at(at, "imported here").with_help(help)]
        };
        let package = |name: String, files: Vec<File>| Package { import_path: import_path.to_owned(), name, files: files.into() };
        let (path, qualifier) = import_path.split_once(':').map_or((import_path, None), |(path, name)| (path, Some(name)));
        let path = path.split_once('@').map_or(path, |(path, _)| path);
        let last = path.rsplit('/').next().unwrap_or(path);
        if path.starts_with("tool/") {
            let text = tool::source(path).ok_or_else(|| not_found("there is no such standard package"))?;
            return Ok(package(last.to_owned(), vec![self.parse(format!("{path}.cue").into(), text.to_owned())?]));
        }
        let (locations, version) = self.locate(path).map_err(|why| not_found(&why))?;
        let own_version = std::mem::replace(&mut self.options.version, version);
        let read = self.files_at(&locations, qualifier, last);
        self.options.version = own_version;
        let (name, files) = read?;
        if files.is_empty() { Err(not_found("its directory contains no files of that package")) } else { Ok(package(name, files)) }
    }

    /// The directories of an import path, and the language version of their files. Those in `gen`, `pkg` and `usr` are one package.
    fn locate(&self, path: &str) -> Result<(Vec<Location>, LanguageVersion), String> {
        let main = self.module.as_ref().ok_or("there is no cue.mod/module.cue in this directory or any parent")?;
        if path.split('/').any(|segment| matches!(segment, "" | "." | "..")) {
            return Err("an import path must start with a module name, and cannot contain . or .. segments".to_owned());
        }
        let candidates = self.replacements.iter().chain([main]).filter_map(|module| Some((module, module.package_directory(path)?)));
        if let Some((module, directory)) = candidates.filter(|(_, directory)| directory.is_dir()).max_by_key(|(module, _)| module.path.len()) {
            return Ok((vec![Location { directory, top: module.directory.clone() }], module.version()));
        }
        let tops = ["gen", "pkg", "usr"].into_iter().map(|kind| main.directory.join("cue.mod").join(kind));
        let vendored: Vec<_> = tops.map(|top| Location { directory: top.join(path), top }).collect();
        if !vendored.iter().any(|location| location.directory.is_dir()) {
            return Err(format!("it is neither in the module {:?} nor vendored", main.path));
        }
        Ok((vendored.into_iter().filter(|location| location.directory.is_dir()).collect(), main.version()))
    }

    /// The name and files of the package named by `qualifier`. Without a qualifier, uses the package named `last`, or else the
    /// only one.
    fn files_at(&mut self, locations: &[Location], qualifier: Option<&str>, last: &str) -> Read<(String, Vec<File>)> {
        let is_of = |file: &File, name: &str| file.package().is_some_and(|package| package.name == name);
        let mut files = Vec::new();
        for location in locations {
            files.extend(self.files(&location.directory)?);
        }
        files.retain(|file| self.injector.takes_part(file));
        let wanted = qualifier.or_else(|| files.iter().any(|file| is_of(file, last)).then_some(last));
        let name = one_package(&files, wanted)?.unwrap_or_default();
        files.retain(|file| is_of(file, &name));
        if !files.is_empty() {
            for Location { directory, top } in locations.iter().rev() {
                files.splice(..0, self.files_above(directory, top, &name)?);
            }
        }
        Ok((name, files))
    }
}
