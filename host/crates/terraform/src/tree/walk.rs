//! Follows the calls from one module down, within limits.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span, reason};
use pravo_files::{clean_path, relative_path};
use pravo_model::specification::Input;

use super::directory::{self, ModuleLocation, unreadable};
use super::sources::{
    ConstantArguments, ConstantScope, EarlyInputs, SharedScope, constant_variables,
};
use super::{Request, Tree, TreeReader, calls, deprecations, refactoring, references};
use crate::config::newer::{LATER, unsupported};
use crate::config::{self, Call, Constants, Module};
use crate::variables::Variables;

/// How deep calls may be nested.
const MAXIMUM_DEPTH: usize = 50;
/// How many calls and how many blocks a tree may have. Those of a module count once for each chain
/// of calls that leads to it.
const MAXIMUM_CALLS: usize = 50_000;
const MAXIMUM_BLOCKS: usize = 5_000_000;
/// How many bytes the files of a tree may have.
pub(super) const MAXIMUM_BYTES: usize = 256 << 20;
/// Reading stops at this many errors.
pub(super) const MAXIMUM_ERRORS: usize = 50;

const VERSION: &str = "terraform.version";

pub(super) struct TreeWalk<'r, 'a> {
    pub(super) reader: &'r mut TreeReader<'a>,
    /// Without links.
    root: PathBuf,
    pub(super) constants: Constants,
    /// The project's variables and local values, unless the walk has started at a module.
    pub(super) project: Option<Arc<Module>>,
    /// The values that the operator has given to the project's variables, once they are needed.
    pub(super) operator_values: Rc<OnceCell<ConstantArguments>>,
    /// By directory and download. `None` if it has errors, which have been reported.
    modules: HashMap<(PathBuf, Option<PathBuf>), Option<Arc<Module>>>,
    /// The directories of the modules whose calls are being followed.
    callers: Vec<PathBuf>,
    calls: usize,
    blocks: usize,
    bytes_left: usize,
    errors: Vec<Diagnostic>,
    is_stopped: bool,
}

/// What gives values to the constant variables of a module.
enum Caller<'c> {
    /// Whoever runs the project.
    Operator,
    /// CUE, whose inputs are not known yet.
    Specification,
    Module {
        constants: &'c mut ConstantScope,
        early: &'c SharedScope,
        call: &'c Arc<Call>,
    },
}

fn invalid_source(request: &Request<'_>, summary: String) -> Diagnostic {
    Diagnostic::error("terraform.source", summary).at(request.span, "")
}

impl<'r, 'a> TreeWalk<'r, 'a> {
    /// Returns a walk, and the place of the root.
    fn start(reader: &'r mut TreeReader<'a>) -> Result<(Self, ModuleLocation), Vec<Diagnostic>> {
        let root = reader
            .root
            .canonicalize()
            .map_err(|error| vec![unreadable(reader.root, &error)])?;
        let top = ModuleLocation {
            directory: root.clone(),
            path: PathBuf::from("."),
            download: None,
        };
        let walk = Self {
            reader,
            root,
            constants: Constants::default(),
            project: None,
            operator_values: Rc::default(),
            modules: HashMap::new(),
            callers: Vec::new(),
            calls: 0,
            blocks: 0,
            bytes_left: MAXIMUM_BYTES,
            errors: Vec::new(),
            is_stopped: false,
        };
        Ok((walk, top))
    }

    /// Reads the project without the modules that it calls, and returns it with the walk.
    pub(super) fn read_top(
        reader: &'r mut TreeReader<'a>,
    ) -> Result<(Self, Module), Vec<Diagnostic>> {
        let (mut walk, top) = Self::start(reader)?;
        match walk.decode(&top) {
            Some(project) => Ok((walk, project)),
            None => Err(walk.errors),
        }
    }

    /// Reads the module that a request names, or else the project.
    pub(super) fn read(
        reader: &'r mut TreeReader<'a>,
        request: Option<&Request<'_>>,
    ) -> Result<Arc<Tree>, Vec<Diagnostic>> {
        let (mut walk, top) = Self::start(reader)?;
        let tree = match request {
            Some(request) => walk.follow(&top, request, Caller::Specification),
            None => walk.tree(&top, "", Caller::Operator),
        };
        if let Some(tree) = &tree {
            walk.report(calls::check_top(tree));
            walk.reader.warnings.extend(deprecations::warnings(tree));
        }
        // An earlier tree of the same root may have read some of the files.
        let mut seen = HashSet::new();
        walk.reader
            .inputs
            .retain(|input| seen.insert((input.name.clone(), input.hash.clone())));
        match tree {
            Some(tree) if walk.errors.is_empty() || walk.reader.options.skips_unreadable => {
                Ok(tree)
            }
            _ => Err(walk.errors),
        }
    }

    /// Adds the errors that are new, and stops the walk once there are too many. A module that is
    /// called several times would repeat its errors.
    pub(super) fn report(&mut self, errors: impl IntoIterator<Item = Diagnostic>) {
        for error in errors {
            if !self.is_stopped && !self.errors.contains(&error) {
                self.errors.push(error);
                self.is_stopped = self.errors.len() >= MAXIMUM_ERRORS;
            }
        }
    }

    /// Reports an exceeded limit, and stops the walk. Always returns `None`.
    fn exceed<T>(&mut self, what: String, span: Option<Span>) -> Option<T> {
        self.report([Diagnostic::error("terraform.limit", what)
            .at_known(span)
            .with_help("split the code into several roots")]);
        self.is_stopped = true;
        None
    }

    /// Reads the module that a call in `from` names, with all below it. Returns `None` after an
    /// error, which has been reported.
    fn follow(
        &mut self,
        from: &ModuleLocation,
        request: &Request<'_>,
        caller: Caller<'_>,
    ) -> Option<Arc<Tree>> {
        self.calls += 1;
        if self.is_stopped {
            return None;
        } else if self.callers.len() > MAXIMUM_DEPTH {
            return self.exceed(
                format!("modules are nested deeper than {MAXIMUM_DEPTH} levels"),
                Some(request.span),
            );
        } else if self.calls > MAXIMUM_CALLS || self.blocks > MAXIMUM_BLOCKS {
            return self.exceed(
                format!(
                    "the modules have more than {MAXIMUM_CALLS} calls or {MAXIMUM_BLOCKS} blocks \
                     in all"
                ),
                Some(request.span),
            );
        }

        let place = self
            .locate(from, request)
            .map_err(|error| self.report([error]))
            .ok()?;
        let tree = self.tree(&place, request.key, caller)?;
        let imports =
            tree.module.imports.iter().map(|import| {
                unsupported("an `import` block in a called module", LATER, import.span)
            });
        self.report(imports);
        Some(tree)
    }

    /// Finds the directory that a call leads to. Refuses a source that leaves its download, and a
    /// module that calls itself.
    fn locate(
        &self,
        caller: &ModuleLocation,
        request: &Request<'_>,
    ) -> Result<ModuleLocation, Diagnostic> {
        let source = request.source.replace('\\', "/");
        let is_local = matches!(source.split('/').next(), Some("." | ".."));
        let place = if is_local {
            self.local(caller, &source, request)?
        } else {
            self.downloaded(request)?
        };
        if place
            .download
            .as_ref()
            .is_some_and(|top| !place.directory.starts_with(top))
        {
            return Err(invalid_source(
                request,
                format!(
                    "the source {:?} leads out of the downloaded module",
                    request.source
                ),
            ));
        }
        if self.callers.contains(&place.directory) {
            return Err(invalid_source(
                request,
                format!(
                    "the module in {} calls itself, directly or through others",
                    place.path.display()
                ),
            ));
        }
        Ok(place)
    }

    /// Finds the module at a local `source`, which is relative to its caller. The module belongs to
    /// the same download as the caller, if any. [`Self::locate`] checks that it stays inside that
    /// download, so the reader's scope is checked only for the user's own code.
    fn local(
        &self,
        caller: &ModuleLocation,
        source: &str,
        request: &Request<'_>,
    ) -> Result<ModuleLocation, Diagnostic> {
        if request.version.is_some() {
            return Err(invalid_source(
                request,
                "a module at a local path cannot have a version".to_owned(),
            ));
        }
        let written = clean_path(&caller.path.join(source));
        let expected = clean_path(&self.root.join(&written));
        let failed = |error: std::io::Error| {
            invalid_source(
                request,
                format!(
                    "cannot read the module in {}: {}",
                    written.display(),
                    reason(&error)
                ),
            )
        };

        if caller.download.is_none() {
            self.reader.scope.check(&expected).map_err(failed)?;
        }
        let directory = expected.canonicalize().map_err(failed)?;
        // Terraform resolves links, but otherwise keeps the path as it is written.
        let path = if directory == expected {
            written
        } else {
            clean_path(&relative_path(&self.root, &directory))
        };
        Ok(ModuleLocation {
            directory,
            path,
            download: caller.download.clone(),
        })
    }

    fn downloaded(&self, request: &Request<'_>) -> Result<ModuleLocation, Diagnostic> {
        let Some(downloads) = self.reader.downloads else {
            let error = invalid_source(
                request,
                "this module has to be downloaded, which is not possible here".to_owned(),
            );
            return Err(error.with_help("a local path starts with ./ or ../"));
        };
        let download = downloads.find(request)?;
        let real = |path: &Path| {
            path.canonicalize()
                .map_err(|error| unreadable(path, &error).at(request.span, ""))
        };
        Ok(ModuleLocation {
            path: clean_path(&download.path),
            directory: real(&download.directory)?,
            download: Some(real(&download.top)?),
        })
    }

    /// The values that `caller` gives to the constant variables of `module`.
    ///
    /// The result is empty if nothing can be given yet, as for a module that CUE calls. The
    /// variables then have their defaults.
    fn given(
        &mut self,
        module: &Module,
        caller: Caller<'_>,
    ) -> Result<ConstantArguments, Vec<Diagnostic>> {
        if self.reader.options.skips_variable_calls || constant_variables(module).next().is_none() {
            return Ok(ConstantArguments::new());
        }
        match caller {
            Caller::Module {
                constants, call, ..
            } => constants
                .arguments(call, module, &self.constants.evaluator)
                .map_err(|error| vec![error]),
            Caller::Operator => self.read_operator_values(module),
            Caller::Specification => Ok(ConstantArguments::new()),
        }
    }

    /// Reads the values of the project's variables from the command line, the environment and the
    /// variable files.
    pub(super) fn read_operator_values(
        &mut self,
        project: &Module,
    ) -> Result<ConstantArguments, Vec<Diagnostic>> {
        let reader = &mut *self.reader;
        let Some(variables) = &reader.options.variables else {
            return Ok(ConstantArguments::new());
        };
        let sources = variables.sources(project, reader.root, reader.scope)?;
        let values = Variables::read(project, &sources, reader.sources)?.values;
        Ok(values
            .into_iter()
            .map(|(name, setting)| (name, (setting.value, setting.span)))
            .collect())
    }

    /// The scope in which one call of `module` can use all of its variables.
    fn early_scope(
        &mut self,
        module: &Arc<Module>,
        path: &str,
        caller: &Caller<'_>,
    ) -> SharedScope {
        let inputs = match caller {
            Caller::Operator => return self.project_scope(module),
            Caller::Specification => EarlyInputs::Unknown,
            Caller::Module { early, call, .. } => {
                EarlyInputs::Call(Rc::clone(early), Arc::clone(call))
            }
        };
        let scope = ConstantScope::early(module.clone(), path, inputs);
        Rc::new(RefCell::new(scope))
    }

    /// Reads the module at `place`, and follows its calls. `key` holds the names of the calls that
    /// lead to it. Returns `None` after an error, which has been reported.
    fn tree(&mut self, place: &ModuleLocation, key: &str, caller: Caller<'_>) -> Option<Arc<Tree>> {
        let module = self.module(place, matches!(caller, Caller::Operator))?;
        let path = place.path.to_string_lossy().into_owned();
        let early = self.early_scope(&module, &path, &caller);
        let given = self
            .given(&module, caller)
            .map_err(|errors| self.report(errors))
            .ok()?;
        let mut known = ConstantScope::new(module.clone(), &path, given, &self.constants.evaluator)
            .map_err(|error| self.report([error]))
            .ok()?;

        // Count the module's blocks against the limit for the whole tree.
        let arguments: usize = module
            .calls
            .values()
            .map(|call| call.arguments.len() + call.providers.len())
            .sum();
        let providers = module
            .required_providers
            .values()
            .map(|required| 1 + required.aliases.len())
            .sum::<usize>()
            + module.providers.len();
        self.blocks += module.variables.len()
            + module.resources.len()
            + module.moves.len()
            + module.removals.len()
            + arguments
            + providers;

        let mut children = BTreeMap::new();
        let mut origins = BTreeMap::new();
        self.callers.push(place.directory.clone());
        for (name, call) in &module.calls {
            let key = if key.is_empty() {
                name.to_string()
            } else {
                format!("{key}.{name}")
            };
            // Terraform allows only constant variables here, and OpenTofu allows any.
            let origin = known.origin(call, &self.constants.evaluator).or_else(|_| {
                self.evaluate_early(&early, |scope, evaluator| scope.origin(call, evaluator))
            });
            let Ok(origin) = origin.map_err(|error| self.report([error])) else {
                continue;
            };
            let request = Request {
                key: &key,
                source: &origin.source,
                version: origin.version.as_deref(),
                span: call.source.span,
            };
            let caller = Caller::Module {
                constants: &mut known,
                early: &early,
                call,
            };
            if let Some(child) = self.follow(place, &request, caller) {
                if !self.reader.options.skips_checks {
                    let errors = calls::check(&module, call, &child);
                    self.report(errors.into_iter().take(MAXIMUM_ERRORS));
                }
                children.insert(name.clone(), child);
                origins.insert(name.clone(), origin);
            }
        }
        self.callers.pop();

        let is_complete = children.len() == module.calls.len();
        if !is_complete && !self.reader.options.skips_unreadable {
            return None;
        }
        let protections = self.evaluate_protections(&module, &early);
        let mut chosen_by = known.used();
        chosen_by.extend(early.borrow().used());
        let tree = Tree {
            module,
            path,
            download: place.download.clone(),
            children,
            origins,
            chosen_by,
            protections,
            test: None,
        };
        self.report(refactoring::check(&tree).take(MAXIMUM_ERRORS));
        Some(tree.into())
    }

    fn module(&mut self, place: &ModuleLocation, is_project: bool) -> Option<Arc<Module>> {
        let key = (place.directory.clone(), place.download.clone());
        if let Some(known) = self.modules.get(&key) {
            return known.clone();
        }
        let mut module = self.decode(place);
        if is_project && let Some(project) = &mut module {
            self.evaluate_backend(project);
        }
        let module = module.map(Arc::new);
        self.modules.insert(key, module.clone());
        module
    }

    /// Reads, decodes and checks the files of the module at `place`. Returns `None` if they cannot
    /// be read or decoded, which has been reported.
    fn decode(&mut self, place: &ModuleLocation) -> Option<Module> {
        let all = directory::names(&place.directory)
            .map_err(|error| self.report([unreadable(&place.path, &error)]))
            .ok()?;
        let options = self.reader.options;
        let names = directory::without_twins(&all, options.reads_tofu_files);
        let mut files = Vec::new();
        for name in &names {
            match self.reader.file(place, name, &mut self.bytes_left) {
                _ if self.bytes_left == 0 => {
                    return self.exceed(
                        format!(
                            "the modules have more than {} MiB of code",
                            MAXIMUM_BYTES >> 20
                        ),
                        None,
                    );
                }
                Ok(file) => files.push(file),
                Err(error) => self.report([error]),
            }
        }
        if files.len() < names.len() {
            return None;
        }

        let mut module = config::decode(files, &self.constants, options.skips_unreadable)
            .map_err(|errors| self.report(errors))
            .ok()?;
        if !options.skips_checks {
            self.report(references::undeclared(&module));
        }
        if options.skips_variable_calls && module.calls.values().any(|call| call.is_variable()) {
            module.calls.retain(|_, call| !call.is_variable());
            module.imports.clear();
        }

        module.has_tofu_files = all.iter().any(|name| directory::is_tofu_name(name));
        // The files of a download are no inputs, so a saved plan would not notice the other choice.
        if module.has_tofu_files {
            self.reader.inputs.push(Input {
                name: "the choice of .tofu files".to_owned(),
                hash: options.reads_tofu_files.to_string(),
            });
        }

        self.warn(&module, place, names.is_empty());
        Some(module)
    }

    fn warn(&mut self, module: &Module, place: &ModuleLocation, is_empty: bool) {
        let warnings = &mut *self.reader.warnings;
        if is_empty {
            warnings.push(Diagnostic::warning(
                "terraform.source",
                format!("the module in {} has no .tf files", place.path.display()),
            ));
        }
        if let Some(span) = module.other_version
            && warnings.iter().all(|warning| warning.code != VERSION)
        {
            warnings.push(
                Diagnostic::warning(
                    VERSION,
                    "`required_version` excludes Terraform 1.11 to 1.17, whose rules pravo knows",
                )
                .at(span, ""),
            );
        }
        if let Some(backend) = &module.backend
            && place.directory != self.root
        {
            warnings.push(
                Diagnostic::warning(
                    "terraform.backend",
                    "the backend of a module that is called has no effect",
                )
                .at(backend.span, ""),
            );
        }
    }
}
