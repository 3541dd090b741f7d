//! Loads specifications from the file system: directories, the module file, imported packages and
//! tags.
//!
//! Every file that is read is recorded with its hash, so that stale saved plans can be detected.
//! Files are read in name order, and nothing outside the module, its replacements and its
//! dependencies is read.
//!
//! Nothing is downloaded here: the caller supplies the archives of dependencies. Standard packages
//! come from the evaluator, and provider packages are generated.

mod alternatives;
mod attribute;
mod condition;
mod data;
mod dependencies;
mod directory;
mod embed;
mod glob;
mod import;
mod injection;
mod json_schema;
mod language;
mod left_out;
mod module;
mod module_file;
mod module_name;
mod overlay;
mod packages;
mod policy;
mod read_paths;
mod sensitive;
mod source_files;
pub(crate) mod stages;
mod state_setting;
mod state_tags;
mod survey;
mod tag_types;
mod tags;
mod terraform;
#[cfg(test)]
mod tests;
mod tool;
mod tree;

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_cue::syntax::{LanguageVersion, Options};
use pravo_diag::{Diagnostic, SourceMap, reason};
use pravo_files::Scope;
use pravo_model::specification::Input;

use crate::Rejected;
use crate::kubernetes::EmbeddedText;
pub use data::Encoding;
pub(crate) use data::decode_error_span;
use dependencies::DependencyGraph;
pub use dependencies::{ModuleStore, release_of};
pub use directory::{has_package_file_name, is_policy};
pub use directory::{is_package_file, package_name};
pub use glob::matches_name;
pub use json_schema::is_json_schema;
pub use language::language_in;
pub use module::Module;
use module::Replacement;
pub use module_file::{Dependencies, Dependency, MODULE_FILE, ModuleFile, default_major};
pub use module_name::{ImportPath, ModuleId, Release};
pub use overlay::Overlay;
pub use packages::Package;
pub(crate) use sensitive::{has_marks, sensitive_mark};
pub use stages::{StageChoice, StageRequest, Stages};
pub use survey::Survey;
pub(crate) use tags::Request as TagRequest;
use tags::TagInjector;
pub use tags::{TagDefaults, TagUsage, Tags};
use tree::FileTree;
pub use tree::ModuleArchive;

pub use self::read_paths::ReadPaths;

/// The maximum size of a source file.
pub const MAXIMUM_BYTES: u64 = 64 << 20;

/// Reads packages.
#[derive(Clone, Debug)]
pub struct Reader {
    directory: PathBuf,
    sources: SourceMap,
    inputs: Vec<Input>,
    module: Option<Module>,
    /// The modules that `replaceWith` maps to local directories.
    replacements: Vec<Replacement>,
    graph: DependencyGraph,
    injector: TagInjector,
    /// The position of the tags in `inputs`.
    tag_inputs: Range<usize>,
    shares_tags: bool,
    stage_request: StageRequest,
    stages: Option<Stages>,
    is_for_cue_command: bool,
    options: Options,
    /// The language versions of the modules that have been read, by their directories.
    languages: BTreeMap<PathBuf, LanguageVersion>,
    /// Contents supplied with [`Reader::give`], which are used instead of reading those paths.
    given: Vec<(PathBuf, String)>,
    tree: FileTree,
    embedded: Vec<EmbeddedText>,
    empty_embeds: Vec<embed::EmptyEmbed>,
    /// The directories in which `@embed` has searched for files.
    searched_directories: Vec<PathBuf>,
    downloads: Option<Arc<dyn pravo_terraform::tree::Downloads>>,
    tree_options: Arc<pravo_terraform::tree::Options>,
}

type Read<T> = Result<T, Vec<Diagnostic>>;

impl Reader {
    /// Creates a reader for the root in a directory.
    ///
    /// # Errors
    /// Fails if the directory or the module file cannot be read.
    pub fn new(directory: &Path, tags: Tags) -> Result<Self, Rejected> {
        Self::within(directory, tags, Scope::default())
    }

    /// Creates a reader that refuses to read files outside `scope`.
    ///
    /// # Errors
    /// As [`Reader::new`].
    pub fn within(directory: &Path, tags: Tags, scope: Scope) -> Result<Self, Rejected> {
        let absolute = fs::canonicalize(directory).map_err(|error| {
            let help = "use -C to specify a directory that contains .cue files";
            Diagnostic::error(
                "specification.directory",
                format!("{}: {}", directory.display(), reason(&error)),
            )
            .with_help(help)
        })?;
        let mut reader = Self {
            directory: absolute,
            sources: SourceMap::new(),
            inputs: Vec::new(),
            module: None,
            replacements: Vec::new(),
            graph: DependencyGraph::default(),
            injector: TagInjector::new(tags),
            tag_inputs: 0..0,
            shares_tags: false,
            stage_request: StageRequest::default(),
            stages: None,
            is_for_cue_command: false,
            options: Options::default(),
            languages: BTreeMap::new(),
            given: Vec::new(),
            tree: FileTree::new(scope),
            embedded: Vec::new(),
            empty_embeds: Vec::new(),
            searched_directories: Vec::new(),
            downloads: None,
            tree_options: Arc::default(),
        };

        if let Some(home) = module::find(&reader.directory) {
            reader.enter_module(home).map_err(|diagnostics| Rejected {
                diagnostics,
                sources: reader.sources.clone(),
            })?;
        }
        reader.tag_inputs = reader.inputs.len()..reader.inputs.len();
        reader.note_tags();
        Ok(reader)
    }

    /// Reads these texts instead of, or in addition to, the files on disk.
    #[must_use]
    pub fn with_overlay(mut self, overlay: Overlay) -> Self {
        self.tree.overlay = overlay;
        self
    }

    /// Replaces the reader's scope.
    #[must_use]
    pub fn with_scope(mut self, scope: Scope) -> Self {
        self.tree.scope = scope;
        self
    }

    /// Adds a file or directory to the reader's scope.
    #[must_use]
    pub fn allowing(mut self, path: &Path) -> Self {
        self.tree.scope = self.tree.scope.with(path);
        self
    }

    /// Accepts what `cue` accepts, although it would make the resources of a specification vanish:
    /// files without a package clause, and an `@embed` that yields nothing.
    #[must_use]
    pub fn for_cue_command(mut self) -> Self {
        self.is_for_cue_command = true;
        self
    }

    /// The module that contains the directory.
    pub fn module(&self) -> Option<&Module> {
        self.module.as_ref()
    }

    /// The directories of that module and of its replacements.
    pub fn module_directories(&self) -> impl Iterator<Item = &Path> {
        self.module
            .iter()
            .chain(
                self.replacements
                    .iter()
                    .map(|replacement| &replacement.module),
            )
            .map(|module| module.directory.as_path())
    }

    /// The sources read so far.
    pub fn sources(&self) -> &SourceMap {
        &self.sources
    }

    /// The source map, for adding generated sources.
    pub fn sources_mut(&mut self) -> &mut SourceMap {
        &mut self.sources
    }

    /// The options that the main module's files are parsed with.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// The embedded files that may be decoded as YAML.
    pub(crate) fn embedded(&self) -> &[EmbeddedText] {
        &self.embedded
    }

    /// Everything that was read, and the tags.
    pub fn inputs(&self) -> &[Input] {
        &self.inputs
    }
}

fn input(name: String, bytes: &[u8]) -> Input {
    Input {
        name,
        hash: blake3::hash(bytes).to_hex().to_string(),
    }
}

fn unreadable(path: &Path, error: &std::io::Error) -> Vec<Diagnostic> {
    vec![Diagnostic::error(
        "specification.read",
        format!("{}: {}", path.display(), reason(error)),
    )]
}
