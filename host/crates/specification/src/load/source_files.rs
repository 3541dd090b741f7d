//! Reads and parses single files of CUE or data, and records them as inputs.

use std::fs;
use std::path::{Path, PathBuf};

use pravo_cue::syntax::ast::File;
use pravo_cue::syntax::{self, Options};
use pravo_diag::Diagnostic;

use super::{Encoding, Read, Reader, data, embed, input, sensitive, unreadable};
use crate::kubernetes;

impl Reader {
    /// Supplies the content for a path that is not a real file, such as standard input.
    pub fn give(&mut self, path: PathBuf, text: String) {
        self.given.push((path, text));
    }

    /// Loads a data file, and returns one CUE file for each value in it.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is not valid in that encoding.
    pub fn data(&mut self, path: &Path, encoding: Encoding) -> Read<Vec<File>> {
        let absolute = fs::canonicalize(path).map_err(|error| unreadable(path, &error))?;
        let shown = self.shown(&absolute);
        let bytes = self
            .tree
            .bytes(&absolute)
            .map_err(|error| unreadable(&shown, &error))?;
        self.note(&shown, &bytes);
        self.data_text(&shown, encoding, bytes)
    }

    /// Like [`Reader::data`], for content that has already been read.
    ///
    /// # Errors
    /// Fails if the content is not valid in that encoding.
    pub fn data_text(
        &mut self,
        shown: &Path,
        encoding: Encoding,
        bytes: Vec<u8>,
    ) -> Read<Vec<File>> {
        Ok(
            data::expressions(shown, encoding, bytes, &mut self.sources)?
                .into_iter()
                .map(data::file)
                .collect(),
        )
    }

    /// The display form of a path. Paths within the module are relative to the root directory, so
    /// that they are the same in every checkout.
    pub(super) fn shown(&self, path: &Path) -> PathBuf {
        let top = self
            .module
            .as_ref()
            .map_or(&self.directory, |module| &module.directory);
        let mut bases = self
            .directory
            .ancestors()
            .take_while(|base| base.starts_with(top))
            .enumerate();
        bases
            .find_map(|(up, base)| {
                Some(Path::new(&"../".repeat(up)).join(path.strip_prefix(base).ok()?))
            })
            .unwrap_or_else(|| path.to_owned())
    }

    /// Records a file as an input.
    pub(super) fn note(&mut self, shown: &Path, bytes: &[u8]) {
        self.inputs.push(input(shown.display().to_string(), bytes));
    }

    /// Parses an explicitly listed file, or the content that was supplied for it.
    pub(super) fn read_listed_file(&mut self, path: &Path) -> Read<File> {
        if let Some((shown, text)) = self.given.iter().find(|(given, _)| given == path).cloned() {
            self.note(&shown, text.as_bytes());
            return self.parse(shown, text);
        }
        let absolute = fs::canonicalize(path).map_err(|error| unreadable(path, &error))?;
        self.file(&absolute)
    }

    /// Parses the files in a directory, in name order.
    pub(super) fn files(&mut self, directory: &Path) -> Read<Vec<File>> {
        let mut files = Vec::new();
        let mut errors = Vec::new();
        // An error in the module file is reported once, and not for each file.
        self.language_in(directory)?;
        for path in self.cue_files(directory)? {
            match self.file(&path) {
                Ok(file) => files.push(file),
                Err(more) => errors.extend(more),
            }
        }
        if errors.is_empty() {
            Ok(files)
        } else {
            Err(errors)
        }
    }

    /// Reads and parses one file.
    ///
    /// # Errors
    /// Fails if the file cannot be read, is too large, is not text, or has syntax errors.
    pub fn file(&mut self, path: &Path) -> Read<File> {
        let shown = self.shown(path);
        let text = self
            .tree
            .text(path)
            .map_err(|error| unreadable(&shown, &error))?;
        self.note(&shown, text.as_bytes());

        // These searches of the text spare most files the passes over their syntax.
        let may_have_secrets = text.contains("sensitive");
        let may_have_kubernetes_secrets =
            text.contains("stringData") || text.contains("\"Secret\"");
        let embeds = embed::WrittenEmbed::find_all(&text);

        let mut file = self.parse_at(path, text)?;
        if may_have_kubernetes_secrets {
            kubernetes::secrets::conceal_literals(&mut file, &mut self.sources);
        }
        if may_have_secrets && sensitive::is_in_file(&mut file) {
            self.sources.note_sensitive_field();
        }
        embed::resolve(self, path, &mut file, &embeds)?;
        if may_have_secrets {
            self.injector
                .usage
                .sensitive_labels
                .extend(sensitive::mark(&mut file));
        }
        Ok(file)
    }

    /// Parses source code in the language version of the main module.
    ///
    /// # Errors
    /// Fails on syntax errors.
    pub fn parse(&mut self, shown: PathBuf, text: String) -> Read<File> {
        self.parse_with(shown, text, self.options)
    }

    /// Parses the text of a file in the language version of its own module.
    pub(super) fn parse_at(&mut self, path: &Path, text: String) -> Read<File> {
        let version = self.language_of(path)?;
        self.parse_with(self.shown(path), text, Options { version })
    }

    fn parse_with(&mut self, shown: PathBuf, text: String, options: Options) -> Read<File> {
        let id = self.sources.add(shown, text);
        let parsed = syntax::parse_file(&self.sources, id, &options);
        if parsed.diagnostics.iter().any(Diagnostic::is_error) {
            Err(parsed.diagnostics)
        } else {
            Ok(parsed.file)
        }
    }
}
