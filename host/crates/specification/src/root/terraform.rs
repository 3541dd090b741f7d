//! What a root offers about its Terraform code, and what can be set for that after loading.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use pravo_cue::session::Want;
use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_model::capability::Allow;
use pravo_model::specification::Input;
use pravo_terraform::hcl::value::{Name, Value};
use pravo_terraform::memory::Memory;
use pravo_terraform::mount::mistakes;
use pravo_terraform::mount::test_variables;
use pravo_terraform::pins::{self, Code};
use pravo_terraform::test_run::TestRun;
use pravo_terraform::tree::{NamedFiles, Tree};

use super::{Root, Schemas};
use crate::evaluator::RootEvaluator;
use crate::literals;
use crate::load::ReadPaths;
use crate::nodes::{self, HostKind};
use crate::terraform::PROJECT;
use crate::terraform::trees;

impl Root {
    /// The root's own `.tf` files and all that they call, if it mounts them.
    pub fn project(&self) -> Option<&Arc<Tree>> {
        self.terraform.as_ref()?.tree(None)
    }

    /// Whether it mounts a project or calls a module.
    pub fn has_terraform(&self) -> bool {
        self.terraform.is_some()
    }

    /// Whether `.tofu` files count, even if there are none.
    pub fn reads_tofu_files(&self) -> bool {
        self.reader.tree_options().reads_tofu_files
    }

    /// Whether the project or a called module has `.tofu` files, even if they do not count.
    pub fn has_tofu_files(&self) -> bool {
        self.terraform_trees().any(|tree| tree.has_tofu_files())
    }

    /// The provider packages that the project and the called modules require.
    pub fn terraform_providers(&self) -> BTreeSet<&str> {
        self.terraform_trees()
            .flat_map(|tree| tree.required_providers())
            .map(|required| required.package.as_str())
            .collect()
    }

    /// The `local-exec` provisioners of the project and the called modules.
    pub fn commands(&self) -> Result<Vec<Code>, Diagnostic> {
        let mut commands = Vec::new();
        let mut seen = BTreeSet::new();
        for tree in self.terraform_trees() {
            commands.extend(pins::all(tree, self.sources())?);
        }
        commands.retain(|code| seen.insert(code.pin.clone()));
        Ok(commands)
    }

    /// The capabilities that `$terraform.$allow` requests for `local-exec` provisioners.
    pub fn command_allow(&self) -> Allow {
        let project = self
            .terraform
            .as_ref()
            .and_then(|terraform| terraform.project.as_ref());
        project
            .map(|project| project.command_allow.clone())
            .unwrap_or_default()
    }

    /// The headers of the destroy-time provisioners other than `local-exec`.
    pub fn unsupported_destroy_provisioners(&self) -> impl Iterator<Item = Span> {
        self.terraform_trees()
            .flat_map(|tree| tree.unsupported_destroy_provisioners())
    }

    /// Whether its directory has `.tf` files that it does not mount.
    pub fn ignores_project(&self) -> bool {
        self.project().is_none() && self.has_tf_files
    }

    /// The variables that `$terraform.$inputs` sets directly. Comprehensions and references may set
    /// more.
    pub fn project_inputs(&self) -> BTreeSet<String> {
        let written = self
            .root
            .files
            .iter()
            .flat_map(|file| literals::lookup(&file.declarations, &[PROJECT, "$inputs"]));
        written
            .flat_map(literals::members)
            .map(|(name, _)| name)
            .collect()
    }

    /// Sets the project's variables, each with the place where its value is written. One that is
    /// also in `$inputs` is an error.
    pub fn set_variables(&mut self, variables: BTreeMap<Name, (Value, Option<Span>)>) {
        if let Some(terraform) = self.terraform.as_mut() {
            terraform.variables = variables;
        }
    }

    /// The run of a `.tftest.hcl` file that the root is loaded for.
    pub fn test_run(&self) -> Option<&Arc<TestRun>> {
        self.project()?.test.as_ref()
    }

    /// Replaces the variables that are set with those of the test's run, if there is one.
    pub fn evaluate_test_variables(&mut self) -> Result<(), Diagnostic> {
        let Some((test, terraform)) = self.test_run().cloned().zip(self.terraform.as_mut()) else {
            return Ok(());
        };
        self.started = Mutex::default();
        terraform.variables = test_variables(
            &test,
            &terraform.variables,
            (&terraform.files, &terraform.memory),
            terraform.limits,
            self.reader.sources_mut(),
        )?;
        Ok(())
    }

    /// `terraform.workspace`. In a root that lists stages, that is the stage.
    pub fn workspace(&self) -> &str {
        if let Some(stage) = self.stage() {
            return stage;
        }
        self.terraform
            .as_ref()
            .map_or("default", |terraform| &terraform.workspace)
    }

    /// Sets `terraform.workspace`, which starts as `default`.
    pub fn set_workspace(&mut self, name: &str) {
        if let Some(terraform) = self.terraform.as_mut() {
            name.clone_into(&mut terraform.workspace);
        }
    }

    /// Sets the home directory for functions such as `pathexpand`, and the files that no module may
    /// read.
    pub fn set_paths(&mut self, home: Option<&Path>, secret: Vec<PathBuf>) {
        if let Some(terraform) = self.terraform.as_mut() {
            terraform.set_paths(&self.reader, home, secret);
        }
    }

    /// Sets `path.cwd`, which starts as the root.
    pub fn set_starting_directory(&mut self, directory: &Path) {
        if let Some(terraform) = self.terraform.as_mut() {
            terraform.started_in = Some(directory.display().to_string());
        }
    }

    /// What its Terraform code, if it has any, needs to know of the state.
    pub fn memory(&self) -> Option<&Memory> {
        Some(&self.terraform.as_ref()?.memory)
    }

    /// The paths on disk that its code depends on, with those that Terraform's functions read.
    pub fn read_paths(&self) -> ReadPaths {
        let directory = self.reader.directory();
        let mut read = self.reader.read_paths();
        for tree in self.terraform_trees() {
            let modules = tree.local_directories();
            read.code_directories
                .extend(modules.map(|module| directory.join(module)));

            let named = NamedFiles::of(tree, directory, self.reader.scope(), self.workspace());
            read.paths.extend(named.paths);
            read.is_incomplete |= named.is_incomplete;
        }

        let project = self.terraform.as_ref().and_then(|all| all.project.as_ref());
        let granted = project.iter().flat_map(|project| &project.readable);
        read.paths.extend(granted.map(|path| directory.join(path)));
        read
    }

    /// Whether its Terraform code may call a function.
    pub fn may_call(&self, function: &str) -> bool {
        self.terraform
            .as_ref()
            .is_some_and(|terraform| terraform.may_call(function))
    }

    /// Shares the memory and `path.cwd` of the same root with other tags.
    pub fn evaluate_like(&mut self, original: &Self) {
        if let (Some(own), Some(original)) = (self.terraform.as_mut(), original.terraform.as_ref())
        {
            own.memory = original.memory.clone();
            own.started_in.clone_from(&original.started_in);
        }
    }

    /// Makes Terraform's functions treat a file as unknown from now on. The path is absolute and
    /// has no links.
    pub fn set_pending_file(&self, real: PathBuf) {
        if let Some(terraform) = self.terraform.as_ref() {
            terraform.files.set_pending(real);
        }
    }

    /// Adds to what makes a saved plan stale.
    pub fn add_inputs(&mut self, inputs: impl IntoIterator<Item = Input>) {
        self.reader.add_inputs(inputs);
    }

    /// The source map, for adding files such as `terraform.tfvars`.
    pub fn sources_mut(&mut self) -> &mut SourceMap {
        self.started = Mutex::default();
        self.reader.sources_mut()
    }
}

impl Root {
    /// The project, the modules that CUE calls and, during `init`, those that tests run.
    pub(super) fn terraform_trees(&self) -> impl Iterator<Item = &Arc<Tree>> {
        let called = self
            .terraform
            .iter()
            .flat_map(|terraform| &terraform.called)
            .map(|called| &called.tree);
        let project = self
            .terraform
            .iter()
            .flat_map(|terraform| &terraform.project);
        let helpers = project.flat_map(|project| &project.helpers);
        self.project().into_iter().chain(called).chain(helpers)
    }

    /// The warnings from reading the Terraform code. Also warns if a root without providers ignores
    /// the `.tf` files next to it: it manages nothing, so it was probably meant to accompany them.
    pub(super) fn terraform_warnings(&self) -> Vec<Diagnostic> {
        let is_forgotten =
            self.terraform.is_none() && self.requirements().is_empty() && self.ignores_project();
        let forgotten = is_forgotten.then(|| {
            Diagnostic::warning(
                "specification.terraform",
                "the .tf files in this directory are not used, because it has a specification in \
                 CUE",
            )
            .with_help(format!("to use them, add {PROJECT}: {{}} to a .cue file"))
        });
        self.terraform
            .iter()
            .flat_map(|terraform| terraform.warnings.clone())
            .chain(forgotten)
            .collect()
    }

    /// Refuses a `$terraform` that only the evaluation has produced. The files that it is meant to
    /// mount have not been read.
    pub(super) fn check_project_field(
        &self,
        evaluator: &mut RootEvaluator,
    ) -> Result<(), Vec<Diagnostic>> {
        let field = nodes::field(&evaluator.session, evaluator.session.root(), PROJECT);
        let field = match field {
            Some(field) if self.ignores_project() => field,
            _ => return Ok(()),
        };
        evaluator.evaluate([field], Want::Value)?;
        if HostKind::of(&evaluator.session, field).is_some() {
            return Ok(());
        }
        let error = Diagnostic::error(
            "specification.terraform",
            format!("{PROJECT} is declared indirectly, so the .tf files were not read"),
        );
        Err(vec![error.at_known(evaluator.span(field)).with_help(
            format!("write {PROJECT}: {{}} at the top level, outside any condition"),
        )])
    }
}

impl Root {
    /// The mistakes that `terraform validate` would find in the project and in the modules that CUE
    /// calls, as far as their schemas show them.
    pub fn terraform_mistakes(&self, schemas: Schemas<'_>) -> Vec<Diagnostic> {
        let all = self
            .terraform
            .iter()
            .flat_map(|one| trees(one.project.as_ref(), &one.called));
        self.mistakes_in(all, schemas)
    }

    /// Like [`Root::terraform_mistakes`], for the helper modules of the tests, if they were read.
    pub fn helper_mistakes(&self, schemas: Schemas<'_>) -> Vec<Diagnostic> {
        let projects = self.terraform.iter().flat_map(|one| &one.project);
        self.mistakes_in(projects.flat_map(|project| &project.helpers), schemas)
    }

    fn mistakes_in<'t>(
        &self,
        trees: impl Iterator<Item = &'t Arc<Tree>>,
        schemas: Schemas<'_>,
    ) -> Vec<Diagnostic> {
        let Some(terraform) = &self.terraform else {
            return Vec::new();
        };
        let schemas = Arc::new(self.available_schemas(schemas));
        let mut sources = self.sources().clone();
        let mut paths = BTreeSet::new();
        trees
            .filter(|tree| paths.insert(&tree.path))
            .flat_map(|tree| {
                mistakes(
                    tree,
                    &schemas,
                    &terraform.files,
                    terraform.limits,
                    &mut sources,
                )
            })
            .collect()
    }
}
