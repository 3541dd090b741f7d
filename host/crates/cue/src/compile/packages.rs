//! Packages: from files to a [`Program`], imports included.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, Span, codes};

use super::lowering::{ImportTarget, Lowering};
use super::standalone::{PackageScope, embedding, fields};
use crate::Map;
use crate::builtin::Package as Standard;
use crate::intern::Label;
use crate::program::{Code, Expr, Imported, LoweredPackage, NOWHERE, PackageId, Program, StructId};
use crate::syntax::{ast, literal};

/// What a [`Loader`] found for an import path.
pub enum LoadedPackage {
    /// The files of a package, with its canonical import path (hidden fields belong to it) and
    /// name.
    Files {
        /// The canonical import path.
        path: String,
        /// The package's name.
        name: String,
        /// The files.
        files: Arc<Vec<ast::File>>,
    },
    /// A standard package.
    Standard(&'static Standard),
}

/// Finds packages. Does the input and output that this crate does not.
pub trait Loader {
    /// The package of an import path, as it stands in the import.
    fn package(
        &mut self,
        path: &str,
        sources: &mut SourceMap,
    ) -> Result<LoadedPackage, Box<Diagnostic>>;

    /// The host's own packages of functions, which [`Loader::package`] returns as
    /// [`LoadedPackage::Standard`]. Like the standard packages, they need no import in
    /// [`Main::expressions`].
    fn extensions(&self) -> &'static [&'static Standard] {
        &[]
    }
}

/// The main package of a program, with data and standalone expressions.
#[derive(Clone, Copy, Debug, Default)]
pub struct Main<'a> {
    /// The package's canonical import path, or empty; hidden fields belong to it.
    pub path: &'a str,
    /// Its files, which are one struct.
    pub files: &'a [ast::File],
    /// Data that is unified with the package, each file a struct of its own: what the package
    /// closes, it does not open.
    pub data: &'a [ast::File],
    /// Expressions in the scope of the package. Where there are some, data is unified with them,
    /// and not with the package.
    pub schemas: &'a [ast::Expression],
    /// Expressions whose names are the fields of the value; they find standard packages without an
    /// import.
    pub expressions: &'a [ast::Expression],
}

/// The package whose functions read comments.
const COMMENT_READING_PACKAGE: &str = "encoding/openapi";

/// Loads packages and lowers them into one program.
pub(super) struct Compiler<'l> {
    loader: &'l mut dyn Loader,
    sources: &'l mut SourceMap,
    pub code: Code,
    pub packages: Vec<LoweredPackage>,
    /// The target and the package name of each import path that has been loaded.
    found: HashMap<String, (ImportTarget, String)>,
    pub diagnostics: Vec<Diagnostic>,
    /// Packages that are being loaded, for cycles.
    loading: Vec<String>,
}

/// Builds a program from the files of the main package; `path` is its canonical import path, or
/// empty.
pub fn build(
    path: &str,
    files: &[ast::File],
    loader: &mut dyn Loader,
    sources: &mut SourceMap,
) -> Program {
    build_main(
        &Main {
            path,
            files,
            ..Main::default()
        },
        loader,
        sources,
    )
}

/// Builds a program from the main package, data and standalone expressions.
pub fn build_main(main: &Main<'_>, loader: &mut dyn Loader, sources: &mut SourceMap) -> Program {
    let mut compiler = Compiler {
        loader,
        sources,
        code: Code::default(),
        packages: Vec::new(),
        found: HashMap::new(),
        diagnostics: Vec::new(),
        loading: Vec::new(),
    };
    // This is `ExprId::NONE`.
    compiler.code.add(Expr::Bad, NOWHERE);
    compiler.code.add_null_by_default(NOWHERE);
    // An expression may ask for comments without an import.
    compiler.code.is_documented = !main.expressions.is_empty();
    compiler.main(main);
    let asked = (!main.expressions.is_empty()).then(|| compiler.expressions(main).0);
    compiler.code.pattern_labels.sort_unstable();
    compiler.code.pattern_labels.dedup();

    let files = compiler.sources.iter().map(|(file, _)| file);
    compiler.code.unquoted_sources = files
        .filter(|file| !compiler.sources.may_quote(*file))
        .collect();

    Program {
        code: compiler.code,
        packages: compiler.packages,
        asked,
        diagnostics: compiler.diagnostics,
    }
}

/// The names that the files with a package clause declare at the top, which all files of the
/// package may use.
fn package_names(code: &mut Code, path: &str, files: &[ast::File]) -> Map<String, Label> {
    let mut names = Map::default();
    // A file on its own has these names in its scope.
    if files.len() < 2 {
        return names;
    }
    for declaration in files
        .iter()
        .filter(|file| file.package().is_some())
        .flat_map(ast::File::body)
    {
        let ast::Declaration::Field(field) = declaration else {
            continue;
        };
        if let ast::Label::Identifier(identifier) = field.label.without_alias() {
            let label = code.interner.identifier(&identifier.name, path);
            names.insert(identifier.name.clone(), label);
        }
    }
    names
}

impl Compiler<'_> {
    /// Lowers the main package with its data and schemas. It always gets the id 0.
    fn main(&mut self, main: &Main<'_>) {
        if main.schemas.is_empty() {
            self.package(main.path, main.files);
        } else {
            // The main package consists of the schemas alone. Its files become another package, in
            // whose scope the schemas are evaluated.
            self.packages.push(LoweredPackage {
                path: Arc::from(main.path),
                files: Vec::new(),
                functions: &[],
                sensitive: Vec::new(),
            });
            let package = self.package(main.path, main.files);
            let scope = PackageScope::of(&mut self.code, main.path, package, main.files);
            let schema = embedding(main.schemas);
            let schema = self.lower_standalone(main.path, &schema, &scope);
            self.add_file(PackageId::MAIN, schema);
        }

        let none = Map::default();
        for (at, file) in main.data.iter().enumerate() {
            let mut lowering = Lowering::new(
                &mut self.code,
                &mut self.diagnostics,
                main.path,
                &none,
                Vec::new(),
                file.experiments,
            );
            let data = lowering.file(file, &[]);
            // Data goes first, as if the package were unified with it.
            if let Some(package) = self.packages.first_mut() {
                package.files.insert(at, data.0);
            }
        }
    }

    /// Adds the struct of a lowered file to a package.
    pub(super) fn add_file(&mut self, package: PackageId, file: StructId) {
        if let Some(package) = self.packages.get_mut(package.0 as usize) {
            package.files.push(file.0);
        }
    }

    /// Lowers the files of a package, and first the packages that each file imports.
    fn package(&mut self, path: &str, files: &[ast::File]) -> PackageId {
        let index = PackageId(self.packages.len() as u32);
        self.packages.push(LoweredPackage {
            path: Arc::from(path),
            files: Vec::new(),
            functions: &[],
            sensitive: Vec::new(),
        });

        let names = package_names(&mut self.code, path, files);
        let mut structs = Vec::new();
        let describes = |spec: &ast::ImportSpec| {
            literal::plain_string(&spec.path.text)
                .is_some_and(|path| path == COMMENT_READING_PACKAGE)
        };
        self.code.is_documented |= files.iter().flat_map(ast::File::imports).any(describes);

        for file in files {
            let mut imports = Vec::new();
            for spec in file.imports() {
                let (target, name) = self.import(spec);
                imports.push((target, name, spec.span));
            }
            let targets = imports.iter().map(|(target, ..)| *target).collect();
            let listed: Vec<(&str, Span)> = imports
                .iter()
                .map(|(_, name, span)| (name.as_str(), *span))
                .collect();

            let mut lowering = Lowering::new(
                &mut self.code,
                &mut self.diagnostics,
                path,
                &names,
                targets,
                file.experiments,
            );
            structs.push(lowering.file(file, &listed));
            if let Some(package) = self.packages.get_mut(index.0 as usize) {
                package.sensitive.append(&mut lowering.sensitive);
            }
        }

        // If any file embeds a value, all files count as one struct for closedness.
        let embeds = |id: &StructId| {
            self.code
                .struct_literal(*id)
                .is_some_and(|literal| literal.embeds)
        };
        if structs.iter().any(embeds) {
            for id in &structs {
                if let Some(literal) = self.code.structs.get_mut(id.0 as usize) {
                    literal.grouped = true;
                }
            }
        }
        if let Some(package) = self.packages.get_mut(index.0 as usize) {
            package.files = structs.into_iter().map(|id| id.0).collect();
        }
        index
    }

    /// Loads an imported package. Returns its target, and the name that it has in the importing
    /// file.
    fn import(&mut self, spec: &ast::ImportSpec) -> (ImportTarget, String) {
        let path = match literal::string(&spec.path.text) {
            Ok(literal::Text::String(path)) => path,
            _ => String::new(),
        };
        let (target, name) = self.target(&path, spec.path.span);
        let local = spec
            .name
            .as_ref()
            .map_or(name, |identifier| identifier.name.clone());
        (target, local)
    }

    /// Loads the package of an import path, unless it is loaded already. Returns its target and its
    /// name. A failure or an import cycle is reported at `span`, and gives a missing package.
    fn target(&mut self, path: &str, span: Span) -> (ImportTarget, String) {
        if let Some(found) = self.found.get(path) {
            return found.clone();
        }

        let last = path.rsplit(['/', ':']).next().unwrap_or(path).to_owned();
        let missing = (ImportTarget::Package(Imported::Missing), last.clone());
        if self.loading.iter().any(|other| other == path) || self.loading.len() > 200 {
            let cycle = self.loading.join(" imports ");
            self.diagnostics.push(
                Diagnostic::error(
                    codes::CUE_IMPORT,
                    format!("import cycle: {cycle} imports {path}"),
                )
                .at(span, "")
                .with_help("move what both need into a third package"),
            );
            return missing;
        }

        let found = match self.loader.package(path, self.sources) {
            Err(diagnostic) => {
                let diagnostic = if diagnostic.labels.is_empty() {
                    diagnostic.at(span, "")
                } else {
                    *diagnostic
                };
                self.diagnostics.push(diagnostic);
                missing
            }
            Ok(LoadedPackage::Files {
                path: canonical,
                name,
                files,
            }) => {
                self.loading.push(path.to_owned());
                let package = self.package(&canonical, &files);
                self.loading.pop();
                (ImportTarget::Package(Imported::Package(package.0)), name)
            }
            Ok(LoadedPackage::Standard(standard)) => (
                ImportTarget::Standard(standard, self.standard(standard)),
                last,
            ),
        };
        self.found.insert(path.to_owned(), found.clone());
        found
    }

    /// Lowers the part of a standard package that is written in CUE.
    fn standard(&mut self, standard: &'static Standard) -> Imported {
        let file = self
            .sources
            .add(format!("{}.cue", standard.path), standard.source);
        let parsed =
            crate::syntax::parse_file(self.sources, file, &crate::syntax::Options::default());
        let index = self.package(standard.path, &[parsed.file]);
        if let Some(package) = self.packages.get_mut(index.0 as usize) {
            package.functions = standard.functions;
        }
        Imported::Package(index.0)
    }

    /// The expressions that are asked of the main package, as a package of their own.
    pub(super) fn expressions(&mut self, main: &Main<'_>) -> PackageId {
        let mut scope = PackageScope::of(&mut self.code, main.path, PackageId::MAIN, main.data);
        if main.schemas.is_empty() {
            let own = PackageScope::of(&mut self.code, main.path, PackageId::MAIN, main.files);
            scope.names.extend(own.names);
            scope.outer.open |= own.outer.open;
        } else {
            scope.outer.open = true;
        }

        let index = PackageId(self.packages.len() as u32);
        self.packages.push(LoweredPackage {
            path: Arc::from(main.path),
            files: Vec::new(),
            functions: &[],
            sensitive: Vec::new(),
        });
        let id = self.lower_standalone(main.path, &fields(main.expressions), &scope);
        self.add_file(index, id);
        index
    }

    /// Lowers a file of standalone expressions. These may use standard packages without importing
    /// them, so the file is lowered again with the missing imports until none is left.
    pub(super) fn lower_standalone(
        &mut self,
        path: &str,
        file: &ast::File,
        scope: &PackageScope,
    ) -> StructId {
        let mut imports: Vec<(ImportTarget, String)> = Vec::new();
        let earlier_diagnostics = self.diagnostics.len();
        loop {
            let targets: Vec<ImportTarget> = imports.iter().map(|(target, _)| *target).collect();
            let names: Vec<(&str, Span)> = imports
                .iter()
                .map(|(_, name)| (name.as_str(), NOWHERE))
                .collect();
            let mut lowering = Lowering::new(
                &mut self.code,
                &mut self.diagnostics,
                path,
                &scope.names,
                targets,
                file.experiments,
            );
            lowering.outer = Some(scope.outer);
            lowering.extensions = self.loader.extensions();
            let id = lowering.file(file, &names);
            let missing_imports = std::mem::take(&mut lowering.missing_imports);
            if missing_imports.is_empty() {
                return id;
            }

            self.diagnostics.truncate(earlier_diagnostics);
            for path in missing_imports {
                let (target, name) = self.target(&path, NOWHERE);
                if !imports.iter().any(|(_, other)| *other == name) {
                    imports.push((target, name));
                }
            }
        }
    }
}
