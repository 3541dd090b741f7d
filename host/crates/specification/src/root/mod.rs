//! A root: the package of a directory with all that it imports, read and parsed but not evaluated.

mod gateway;
mod generated;
mod preview;
mod published;
mod sensitive_tags;
mod settings_only;
mod stages;
mod terraform;
mod unknowns;

use std::cell::LazyCell;
use std::collections::{BTreeSet, HashMap};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use pravo_cue::session::Limits;
use pravo_cue::syntax::any_version;
use pravo_diag::{Diagnostic, SourceMap, Span, codes};
use pravo_model::capability::Allow;
use pravo_model::front_end::{Conversation, Purpose};
use pravo_model::provider::ProviderFailure;
use pravo_model::schema::ProviderSchema;
use pravo_model::settings::{RootSettings, StateSettings};
use pravo_model::specification::Output;
use pravo_terraform::config::BUILTIN_PROVIDER;
use pravo_terraform::inventory::SharedInventory;
use pravo_terraform::mount::console::Entry;

use self::published::Published;
use crate::Rejected;
use crate::conversation::{CueConversation, RootInfo};
use crate::evaluator::{NO_SPAN, RootEvaluator};
use crate::gateway::{Gateway, refuse_root_allow};
use crate::imports::{Imports, parse_generated, without_qualifier};
use crate::literals;
use crate::load::{Package, Reader, TagDefaults, TagUsage, Tags};
use crate::package::{
    POLICY, Selection, builtin, module_package, project_package, provider_package_with,
};
use crate::protection::protection_in;
use crate::requirements::{PROVIDERS, ProviderRequirement, Requirements, requirements};
use crate::settings::settings;
use crate::terraform::{MODULES, PROJECT_PACKAGE, Terraform};

/// How a root is read and evaluated.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Values and names of tags.
    pub tags: Tags,
    /// Bounds on the evaluation.
    pub limits: Limits,
}

/// Looks up the schema of a provider package.
pub type Schemas<'a> = &'a dyn Fn(&str) -> Result<Arc<ProviderSchema>, ProviderFailure>;

/// A root that has been loaded. Its requirements are known, but nothing has been evaluated.
pub struct Root {
    reader: Reader,
    root: Package,
    imports: Imports,
    requirements: Requirements,
    limits: Limits,
    /// The root and its imports, without generated packages.
    own: Arc<Vec<Package>>,
    published: Published,
    terraform: Option<Terraform>,
    /// Whether its directory had `.tf` files when it was read.
    has_tf_files: bool,
    allows_missing_attributes: bool,
    /// The code whose mistakes do not keep an evaluation from starting.
    ignored_code: Vec<pravo_diag::Span>,
    /// Takes the place of `$settings.parallelism`.
    parallelism: Option<usize>,
    /// The evaluation that produced the settings. The first conversation continues it.
    started: Mutex<Option<StartedEvaluation>>,
}

/// An evaluation that has progressed as far as the settings.
struct StartedEvaluation {
    evaluator: RootEvaluator,
    sources: SourceMap,
    settings: RootSettings,
}

impl Root {
    /// Reads the root in a directory, and everything that it imports.
    ///
    /// # Errors
    /// Fails if a file cannot be read or parsed, an import is unknown, or a provider instance's
    /// `$version`, `$source` or `$allow` is not a literal.
    pub fn load(directory: &Path, options: &Options) -> Result<Self, Rejected> {
        Self::load_with(Reader::new(directory, options.tags.clone())?, options)
    }

    /// Reads the root in the directory of a reader, with the reader's tags.
    ///
    /// # Errors
    /// As [`Root::load`].
    pub fn load_with(mut reader: Reader, options: &Options) -> Result<Self, Rejected> {
        match reader.root() {
            Ok(package) => Self::of(reader, package, options),
            Err(diagnostics) => Err(Rejected {
                diagnostics,
                sources: reader.sources().clone(),
            }),
        }
    }

    /// Creates a root from any package, and loads everything that it imports.
    ///
    /// # Errors
    /// As [`Root::load`].
    pub fn of(mut reader: Reader, mut root: Package, options: &Options) -> Result<Self, Rejected> {
        match Self::read(&mut reader, &mut root, options) {
            Ok((imports, requirements, terraform)) => {
                let own = Arc::new(
                    std::iter::once(&root)
                        .chain(imports.packages.values())
                        .cloned()
                        .collect(),
                );
                Ok(Self {
                    has_tf_files: pravo_terraform::tree::is_project(reader.directory()),
                    reader,
                    root,
                    imports,
                    requirements,
                    limits: options.limits,
                    own,
                    published: Default::default(),
                    terraform,
                    parallelism: None,
                    allows_missing_attributes: false,
                    ignored_code: Vec::new(),
                    started: Mutex::default(),
                })
            }
            Err(diagnostics) => Err(Rejected {
                diagnostics,
                sources: reader.sources().clone(),
            }),
        }
    }

    /// Reads what a root package imports and mounts, and finds the providers that all of it needs.
    fn read(
        reader: &mut Reader,
        root: &mut Package,
        options: &Options,
    ) -> Result<(Imports, Requirements, Option<Terraform>), Vec<Diagnostic>> {
        refuse_root_allow(&root.files)?;
        let mut imports = Imports::read(reader, root)?;
        reader.refuse_empty_embeds(std::iter::once(&*root).chain(imports.packages.values()))?;
        let mut requirements = requirements(
            std::iter::once(&*root)
                .chain(imports.packages.values())
                .map(|package| package.files.as_slice()),
            Gateway::of_root(&root.files),
        )?;
        let terraform = Terraform::read(
            reader,
            root,
            &mut imports,
            &mut requirements,
            &options.limits,
        )?;
        requirements.cover_remaining();
        Ok((imports, requirements, terraform))
    }

    /// Unifies `$roots.NAME` with the values that the named root publishes, and records them as an
    /// input of plans. Individual values, or all of them, may be unknown. The declarations in
    /// `$roots` for unknown values are then ignored, including their defaults.
    ///
    /// # Errors
    /// Fails if the values are nested more deeply than CUE allows.
    pub fn read_root(&mut self, name: &str, published: &Output) -> Result<(), Rejected> {
        self.started = Mutex::default();
        if !published.value.is_wholly_known() {
            self.imports
                .paths
                .entry(POLICY.to_owned())
                .or_insert(NO_SPAN);
        }
        let added = self
            .published
            .add(&mut self.root, self.reader.sources_mut(), name, published);
        added.map_err(|diagnostics| Rejected {
            diagnostics,
            sources: self.sources().clone(),
        })
    }

    /// Says that the unknown values for [`Root::read_root`] are those of another root's plan.
    pub fn expect_planned_outputs(&mut self) {
        self.published.are_planned = true;
    }

    /// The name of the input of a plan that stands for the outputs of the root `name`.
    pub fn input_of_root(name: &str) -> String {
        published::input_name(name)
    }

    /// Overrides `$settings.parallelism`.
    pub fn set_parallelism(&mut self, parallelism: Option<usize>) {
        self.parallelism = parallelism;
    }

    /// Parses a string that has the form of `$settings.state`.
    ///
    /// # Errors
    /// Fails if it is not valid CUE, or not a valid state setting.
    pub fn state_settings(directory: &Path, text: &str) -> Result<StateSettings, Rejected> {
        let mut reader = Reader::new(directory, Tags::default())?;
        let package = parse_generated(
            reader.sources_mut(),
            "argument",
            format!("$settings: state: {{{text}\n}}"),
        );
        let package = package.map_err(|diagnostics| Rejected {
            diagnostics,
            sources: reader.sources().clone(),
        })?;
        Ok(Self::of(reader, package, &Options::default())?
            .root_settings(&|_| Ok(Arc::default()))?
            .state)
    }

    /// The provider packages that it needs, sorted.
    pub fn requirements(&self) -> &[ProviderRequirement] {
        &self.requirements.packages
    }

    /// Every `$allow` of a provider package, with `gateway`. There is an empty one for each
    /// `#Provider` that may be left to the default, and for a package without an instance.
    pub fn allows(&self, package: &str) -> &[Allow] {
        self.requirements.allows(package)
    }

    /// The whole `$allow` of each instance of a provider package, under any tags, as far as the
    /// syntax shows it.
    pub fn instance_allows(&self, package: &str) -> &[Allow] {
        self.requirements.instances(package)
    }

    /// The sources read so far.
    pub fn sources(&self) -> &SourceMap {
        self.reader.sources()
    }

    /// The tags that it was loaded with, including the defaults that were used.
    pub fn tags(&self) -> &Tags {
        self.reader.tags()
    }

    /// The tags that `$settings.state` may depend on, regardless of their values. Each set is one
    /// choice, and setting any tag in it makes that choice.
    pub fn state_tags(&self) -> BTreeSet<BTreeSet<String>> {
        self.reader.state_tags(&self.root)
    }

    /// Warnings about valid CUE that is probably not what the author meant.
    pub fn warnings(&self) -> Vec<Diagnostic> {
        let files = self.own.iter().flat_map(|package| package.files.iter());
        let differences =
            crate::kubernetes::differences(self.reader.embedded(), files, self.sources());
        [
            crate::advice::warnings(&self.root.files, self.sources()),
            differences,
            self.terraform_warnings(),
        ]
        .concat()
    }

    /// The warnings about the fields at which one of the `errors` points. Such a warning is the
    /// likely cause, as when a provider rejects the text `${name}`.
    pub fn warnings_in_rejected_fields(&self, errors: &[Diagnostic]) -> Vec<Diagnostic> {
        crate::advice::warnings_in_rejected_fields(&self.root.files, self.sources(), errors)
    }

    /// Warnings about embedded YAML files that are empty, so that a loop over them yields nothing.
    pub fn empty_yaml_files(&self) -> Vec<Diagnostic> {
        let files = self.own.iter().flat_map(|package| package.files.iter());
        crate::kubernetes::empty_files(self.reader.embedded(), files, self.sources())
    }

    /// The fields that refer only to themselves. Except in other modules, these are errors.
    pub fn self_references(&self) -> Vec<Diagnostic> {
        let module = self.reader.module().map(|module| module.path.as_str());
        crate::advice::self_references(&self.own, module)
    }

    /// Checks that every `@sensitive()` hides something. Any later message could show a secret whose
    /// mark has no effect.
    ///
    /// # Errors
    /// Fails if a mark is misplaced or misspelt.
    pub fn check_marks(&self) -> Result<(), Rejected> {
        let mut sources = self.sources().clone();
        let diagnostics = crate::advice::ineffective_marks(self.own.iter(), &mut sources);
        if diagnostics.is_empty() {
            return Ok(());
        }
        Err(Rejected {
            diagnostics,
            sources,
        })
    }

    /// Checks for the slips that no command may pass over, because they would show a secret or
    /// select the wrong state.
    ///
    /// # Errors
    /// Fails if `$settings` is misspelt, and as [`Root::check_marks`].
    pub fn check_marks_and_settings(&self) -> Result<(), Rejected> {
        self.check_marks()?;
        match crate::advice::misspelt_settings(&self.root.files) {
            Some(error) => Err(Rejected {
                diagnostics: vec![error],
                sources: self.sources().clone(),
            }),
            None => Ok(()),
        }
    }

    /// Treats required attributes like computed ones, so that a resource with nothing but `$import`
    /// or an `import` block can be evaluated.
    pub fn allow_missing_attributes(&mut self) {
        self.allows_missing_attributes = true;
        if let Some(terraform) = self.terraform.as_mut() {
            terraform.generates_blocks = true;
        }
        self.started = Mutex::default();
    }

    /// Files next to or just below it that have its package clause, but are not part of it.
    pub fn files_left_out(&self) -> Vec<std::path::PathBuf> {
        self.reader.files_left_out(&self.root.name)
    }

    /// A place in the root, its imports or its Terraform modules that may set `prevent_destroy`.
    pub fn possible_protection(&self) -> Option<Span> {
        protection_in(&self.own).or_else(|| {
            self.terraform_trees()
                .find_map(|tree| tree.protected_resource())
        })
    }

    /// The names of the top-level fields in its files.
    pub fn field_names(&self) -> BTreeSet<String> {
        self.root
            .files
            .iter()
            .flat_map(|file| literals::fields(&file.declarations))
            .map(|(name, _)| name)
            .filter(|name| name != unknowns::STAND_INS)
            .collect()
    }

    /// The names of the outputs that are written out in `$publish`. Computed names are missing.
    pub fn published_names(&self) -> BTreeSet<String> {
        let files = self.root.files.iter();
        files
            .flat_map(|file| literals::lookup(&file.declarations, &["$publish"]))
            .flat_map(literals::members)
            .map(|(name, _)| name)
            .filter(|name| !name.starts_with(['#', '_']))
            .collect()
    }

    /// Whether a tag set a sensitive field.
    pub fn has_sensitive_tag(&self) -> bool {
        self.reader.tag_usage().has_secret
    }

    /// How its files use the tags.
    pub fn tag_usage(&self) -> &TagUsage {
        self.reader.tag_usage()
    }

    /// Gives its tags to the reader of a policy, and marks the fields of the `sensitive` ones.
    /// `defaults` are for the tags that the root does not have.
    #[must_use]
    pub fn pass_tags(
        &self,
        reader: Reader,
        defaults: TagDefaults,
        sensitive: BTreeSet<String>,
    ) -> Reader {
        reader.with_tags_of(&self.reader, defaults, sensitive)
    }

    /// The package of the directory.
    pub fn package(&self) -> &Package {
        &self.root
    }

    /// All imported packages, including generated ones.
    ///
    /// # Errors
    /// Fails if a provider package has no schema.
    pub fn packages(
        &self,
        sources: &mut SourceMap,
        schemas: Schemas<'_>,
    ) -> Result<Vec<Package>, Vec<Diagnostic>> {
        let mut packages: Vec<Package> = self.imports.packages.values().cloned().collect();
        // This scans all sources, so it is skipped if no provider is imported.
        let selection = LazyCell::new(|| self.selection());

        let mut errors = Vec::new();
        for (path, at) in &self.imports.paths {
            let text = match builtin(without_qualifier(path)) {
                Some(text) => text.to_owned(),
                None if path.starts_with(PROVIDERS) => match schemas(without_qualifier(path)) {
                    Ok(schema) => provider_package_with(
                        without_qualifier(path),
                        &schema,
                        &selection,
                        self.allows_missing_attributes,
                    ),
                    Err(failure) => {
                        errors.push(
                            Diagnostic::error(codes::SPECIFICATION_PROVIDER, failure.message)
                                .at(*at, "")
                                .with_detail(failure.detail),
                        );
                        continue;
                    }
                },
                None => match self.terraform.as_ref() {
                    Some(terraform) if path.starts_with(MODULES) => {
                        module_package(without_qualifier(path), &terraform.called)
                    }
                    Some(Terraform {
                        project: Some(project),
                        ..
                    }) if path == PROJECT_PACKAGE => project_package(project),
                    _ => continue,
                },
            };

            match parse_generated(sources, path, text) {
                Ok(package) => packages.push(package),
                Err(more) => errors.extend(more),
            }
        }
        if errors.is_empty() {
            Ok(packages)
        } else {
            Err(errors)
        }
    }

    /// Evaluates the settings. They cannot depend on a provider, but their sibling fields can
    /// (`if pet.id == "x" {…}` at the top level). If no schemas are available yet, empty ones work
    /// for most specifications.
    ///
    /// # Errors
    /// Fails if the settings cannot be evaluated.
    pub fn root_settings(&self, schemas: Schemas<'_>) -> Result<RootSettings, Rejected> {
        let evaluated = self.evaluate(schemas, None)?;
        let settings = evaluated.settings.clone();
        *self.started.lock().unwrap_or_else(PoisonError::into_inner) = Some(evaluated);
        Ok(settings)
    }

    /// Starts a conversation. Each is a separate evaluation of the same files, and must use the
    /// schemas that the settings were read with.
    ///
    /// If there is an `expression`, its value is the output without a path. It can refer to the
    /// root's fields and the standard packages.
    ///
    /// # Errors
    /// Fails if a provider package has no schema, the expression or the path of an output is
    /// malformed, or the settings are invalid.
    pub fn converse(
        &self,
        schemas: Schemas<'_>,
        purpose: &Purpose,
        expression: Option<&str>,
    ) -> Result<Box<dyn Conversation>, Rejected> {
        with_purpose(self.new_conversation(schemas, expression)?.0, purpose)
    }

    /// Like [`Root::converse`]. The conversation also fills in the inventory of the project.
    pub fn converse_with_inventory(
        &self,
        schemas: Schemas<'_>,
        purpose: &Purpose,
        inventory: &SharedInventory,
    ) -> Result<Box<dyn Conversation>, Rejected> {
        let terraform = self.terraform.clone().map(|terraform| Terraform {
            inventory: Some(inventory.clone()),
            ..terraform
        });
        with_purpose(self.conversation_of(terraform, schemas, None)?.0, purpose)
    }

    /// Like [`Root::converse`]. Terraform's code is checked for any values of the variables that
    /// are not set.
    pub fn converse_to_validate(
        &self,
        schemas: Schemas<'_>,
        purpose: &Purpose,
    ) -> Result<Box<dyn Conversation>, Rejected> {
        let terraform = self.terraform.clone().map(|terraform| Terraform {
            is_validation: true,
            ..terraform
        });
        let (mut conversation, _) = self.conversation_of(terraform, schemas, None)?;
        conversation.set_validation();
        with_purpose(conversation, purpose)
    }

    /// Like [`Root::converse`]. Of the project, only an entry of the console is evaluated.
    pub fn converse_for_console(
        &self,
        schemas: Schemas<'_>,
        purpose: &Purpose,
        entry: &Arc<Entry>,
    ) -> Result<Box<dyn Conversation>, Rejected> {
        let terraform = self.terraform.clone().map(|terraform| Terraform {
            console: Some(entry.clone()),
            ..terraform
        });
        with_purpose(self.conversation_of(terraform, schemas, None)?.0, purpose)
    }

    /// A conversation with the default purpose, and the settings that it was evaluated with.
    pub(crate) fn new_conversation(
        &self,
        schemas: Schemas<'_>,
        expression: Option<&str>,
    ) -> Result<(CueConversation, RootSettings), Rejected> {
        self.conversation_of(self.terraform.clone(), schemas, expression)
    }

    /// Like [`Root::new_conversation`], with `terraform` in place of the root's own Terraform code.
    ///
    /// The evaluation that `root_settings` has left in `started` is taken, so at most one
    /// conversation continues it. Any later one evaluates the settings again.
    fn conversation_of(
        &self,
        terraform: Option<Terraform>,
        schemas: Schemas<'_>,
        expression: Option<&str>,
    ) -> Result<(CueConversation, RootSettings), Rejected> {
        // The evaluation of the settings can be continued, unless an expression has to be compiled.
        let started = self
            .started
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        let StartedEvaluation {
            evaluator,
            sources,
            settings,
        } = match started {
            Some(started) if expression.is_none() => started,
            unusable => {
                drop(unusable);
                self.evaluate(schemas, expression)?
            }
        };

        let mut engine = settings.engine;
        engine.parallelism = self.parallelism.unwrap_or(engine.parallelism);
        let root = RootInfo {
            inputs: [self.reader.inputs(), &self.published.inputs].concat(),
            settings: engine,
            requirements: self.requirements.clone(),
            packages: Arc::clone(&self.own),
            module: self.reader.module().map(|module| module.path.clone()),
            publishes: settings.publishes,
            embedded: self.reader.embedded().to_vec(),
            terraform: terraform.map(Arc::new),
        };
        Ok((
            CueConversation::new(evaluator, sources, self.available_schemas(schemas), root),
            settings,
        ))
    }

    /// The schemas of the required providers by package. Those that cannot be loaded are left out.
    fn available_schemas(&self, schemas: Schemas<'_>) -> HashMap<String, Arc<ProviderSchema>> {
        let packages = self
            .requirements()
            .iter()
            .map(|requirement| requirement.package.as_str());
        packages
            .chain(self.has_terraform().then_some(BUILTIN_PROVIDER))
            .filter_map(|package| Some((package.to_owned(), schemas(package).ok()?)))
            .collect()
    }

    /// Compiles the root and evaluates its settings. Also checks that the evaluation agrees with
    /// what was read from the syntax, and with what other roots publish.
    fn evaluate(
        &self,
        schemas: Schemas<'_>,
        expression: Option<&str>,
    ) -> Result<StartedEvaluation, Rejected> {
        let mut sources = self.reader.sources().clone();
        let result = self.packages(&mut sources, schemas).and_then(|packages| {
            let expression = expression
                .map(|text| any_version::read_expression(&mut sources, "expression", text))
                .transpose()?;
            let mut evaluator = RootEvaluator::ignoring_mistakes_in(
                &self.ignored_code,
                &self.root,
                expression,
                packages,
                &mut sources,
                &self.limits,
            )?;
            let unset_tags = self.tag_usage().unset_fields.clone();
            evaluator.session.track_missing_inputs(unset_tags);
            evaluator.session.track_skipped_code();

            let mut settings = settings(&mut evaluator)?;
            settings.stage = self.stage().map(str::to_owned);
            evaluator.check()?;
            self.check_gateway(&evaluator)?;
            self.check_stages(&evaluator)?;
            self.check_project_field(&mut evaluator)?;
            self.published
                .check(&mut evaluator)
                .map(|()| (settings, evaluator))
        });
        match result {
            Ok((settings, evaluator)) => Ok(StartedEvaluation {
                evaluator,
                sources,
                settings,
            }),
            Err(diagnostics) => Err(Rejected {
                diagnostics,
                sources,
            }),
        }
    }

    /// The types that the sources may use.
    fn selection(&self) -> Selection {
        let files = self.root.files.iter().chain(
            self.imports
                .packages
                .values()
                .flat_map(|package| package.files.iter()),
        );
        let ids: BTreeSet<_> = files.map(|file| file.span.file).collect();
        Selection::of_sources(
            ids.into_iter()
                .filter_map(|id| self.reader.sources().get(id))
                .map(|source| &**source.text()),
        )
    }
}

fn with_purpose(
    mut conversation: CueConversation,
    purpose: &Purpose,
) -> Result<Box<dyn Conversation>, Rejected> {
    conversation
        .set_purpose(purpose)
        .map_err(|diagnostics| Rejected {
            diagnostics,
            sources: conversation.sources().clone(),
        })?;
    Ok(Box::new(conversation))
}
