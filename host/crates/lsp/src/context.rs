//! What a request sees: one document, its package, and the surroundings of that package.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use gen_lsp_types::{self as lsp, Uri};
use pravo_model::Segment;
use pravo_model::schema::ProviderSchema;
use pravo_specification::load::is_package_file;
use pravo_specification::package::{META, NATIVE, POLICY, SETTINGS, builtin};
use pravo_specification::test::TEST;
use pravo_workspace::preview::Preview;

use crate::analysis::{Context, EvaluatedField, Location, Snapshot};
use crate::diagnostics::absolute;
use crate::documents::Documents;
use crate::packages::{Package, PackageId, Workspace};
use crate::roots::directories_of;
use crate::text::Text;

/// An open document. It is also the [`Context`] for its package's snapshot.
pub(crate) struct DocumentView<'w> {
    pub(crate) path: PathBuf,
    pub(crate) text: Text,
    pub(crate) documents: &'w Documents,
    /// Its snapshot is up to date.
    pub(crate) package: &'w Package,
    /// Has the package's loader, with the open documents as its overlay. A file that is in no
    /// package has none.
    pub(crate) preview: Option<Preview>,
}

impl Workspace {
    /// Returns `None` if the document is not open.
    pub(crate) fn view(&mut self, uri: &Uri) -> Option<DocumentView<'_>> {
        let path = self.documents.path(uri);
        let text = self.documents.open.get(&path)?.text.clone();
        let id = PackageId::of(&path, text.content());
        self.refresh(&id);
        let preview = self.preview(&id).ok().flatten();
        Some(DocumentView {
            path,
            text,
            documents: &self.documents,
            package: self.packages.get(&id)?,
            preview,
        })
    }
}

impl DocumentView<'_> {
    pub(crate) fn snapshot(&self) -> &Snapshot {
        &self.package.snapshot
    }

    /// Converts locations. A file is read once for each run of locations in it.
    pub(crate) fn locations(&self, locations: &[Location]) -> Vec<lsp::Location> {
        let convert = |run: &[Location]| {
            let path = &run.first()?.path;
            let uri = self.documents.uri(path)?;
            let text = self.documents.text(path)?;
            Some(
                run.iter()
                    .map(|location| lsp::Location {
                        uri: uri.clone(),
                        range: text.range(location.range.clone()),
                    })
                    .collect::<Vec<_>>(),
            )
        };
        locations
            .chunk_by(|one, other| one.path == other.path)
            .filter_map(convert)
            .flatten()
            .collect()
    }

    /// Loads the files of an imported package. A file that does not exist on disk or in the editor
    /// keeps the path that the loader shows for it.
    fn read_import(&self, import_path: &str) -> Option<Snapshot> {
        let preview = self.preview.as_ref()?;
        let mut reader = preview.reader().ok()?;
        // A package with syntax errors is not returned, and then the position of the import does
        // not matter.
        let package = reader
            .import(
                import_path,
                pravo_diag::Span::new(pravo_diag::FileId(0), 0, 0),
            )
            .ok()?;
        let sources = package
            .files
            .iter()
            .filter_map(|file| reader.sources().get(file.span.file));
        let path = |shown: &Path| {
            Some(absolute(preview.loader.directory(), shown))
                .filter(|path| self.documents.exists(path))
        };
        Some(Snapshot::new(sources.map(|source| {
            (
                path(source.path()).unwrap_or_else(|| source.path().to_owned()),
                source.text().clone(),
            )
        })))
    }

    /// The packages of the module, and the modules that it depends on.
    fn module_paths(&self) -> Option<Vec<String>> {
        let preview = self.preview.as_ref()?;
        let reader = preview.reader().ok()?;
        let module = reader.module()?.clone();
        let has_files = |directory: &PathBuf| {
            directory
                .read_dir()
                .into_iter()
                .flatten()
                .flatten()
                .any(|entry| is_package_file(&entry.path()))
        };
        let directories = directories_of(&module.directory)
            .into_iter()
            .filter(|other| other != preview.loader.directory() && has_files(other));
        let mut paths: Vec<_> = directories
            .filter_map(|directory| module.import_path(&directory))
            .collect();
        paths.extend(
            reader
                .module_file()
                .iter()
                .flat_map(|file| file.dependencies.keys())
                .map(|id| id.path.clone()),
        );
        Some(paths)
    }
}

impl Context for DocumentView<'_> {
    fn schema(&self, import_path: &str) -> Option<Arc<ProviderSchema>> {
        self.preview
            .as_ref()?
            .installation
            .schemas()?
            .schema(import_path)
            .ok()
    }

    fn import_paths(&self) -> Vec<String> {
        let providers = self
            .preview
            .iter()
            .filter_map(|preview| preview.installation.schemas())
            .flat_map(|schemas| schemas.packages());
        let built_in = [META, POLICY, SETTINGS, TEST]
            .into_iter()
            .chain(NATIVE.iter().map(|package| package.path));
        providers
            .chain(built_in)
            .map(str::to_owned)
            .chain(self.module_paths().unwrap_or_default())
            .collect()
    }

    /// Built-in packages, and those that the last check has generated for Terraform code, come from
    /// memory. Any other is read once and cached, also as `None` if it could not be read.
    fn package(&self, import_path: &str) -> Option<Snapshot> {
        let unqualified = import_path.split(':').next().unwrap_or(import_path);
        if let Some(text) = builtin(unqualified)
            .map(Arc::from)
            .or_else(|| self.package.generated.get(unqualified).cloned())
        {
            return Some(Snapshot::new([(
                PathBuf::from(format!("{unqualified}.cue")),
                text,
            )]));
        }
        self.package
            .imports
            .borrow_mut()
            .entry(import_path.to_owned())
            .or_insert_with(|| self.read_import(import_path))
            .clone()
    }

    fn fields(&self, path: &[Segment]) -> Vec<EvaluatedField> {
        self.package
            .values
            .fields(path)
            .into_iter()
            .map(|(name, kind)| EvaluatedField { name, kind })
            .collect()
    }

    fn value(&self, path: &[Segment]) -> Option<String> {
        self.package.values.text(path)
    }
}
