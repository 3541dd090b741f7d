//! Loads the policies that a plan is checked against.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_diag::SourceMap;
use pravo_engine::{Plan, PublishedChange};
use pravo_model::Value;
use pravo_model::plan::PlanDocument;
use pravo_model::policy::{Circumstances, Policy, Verdict};
use pravo_model::specification::Output;
use pravo_model::state::StateView;
use pravo_modules::Installed;
use pravo_secrets::classifier::{is_switch, may_be_secret};
use pravo_specification::Root;
use pravo_specification::load::Release;
use pravo_specification::load::{ReadPaths, Stages, TagUsage};
use pravo_specification::policy::CuePolicy;

use super::UnlinkedRoot;
use crate::base::values::marks_below;
use crate::loader::context::RootContext;
use crate::parameters::workspaces;
use crate::{Error, LoadedRoot, Loader};

/// The policies that a plan is checked against.
#[derive(Clone, Default)]
pub(crate) struct Policies(Vec<Arc<NamedPolicy>>);

/// A policy whose files have paths that start with its own, as the user wrote it.
struct NamedPolicy {
    policy: CuePolicy,
    sources: SourceMap,
}

impl Policy for NamedPolicy {
    fn sources(&self) -> &SourceMap {
        &self.sources
    }

    fn check(&self, plan: &PlanDocument, circumstances: &Circumstances<'_>) -> Verdict {
        self.policy.check(plan, circumstances)
    }

    fn relates_changes(&self) -> bool {
        self.policy.relates_changes()
    }
}

/// Whether each tag that a root does not use belongs to a policy.
pub(crate) fn take_other_tags(loader: &Loader, read: &UnlinkedRoot) -> Result<bool, Error> {
    let usage = tag_usage_with_policies(loader, read)?;
    let mut tags = read.root.tags().clone();
    tags.values
        .retain(|tag| !loader.parameters.saved_tags.values.contains(tag));
    Ok(usage.unused(&tags).is_empty())
}

/// The tags that a root and its policies have.
pub(crate) fn tag_usage_with_policies(
    loader: &Loader,
    read: &UnlinkedRoot,
) -> Result<TagUsage, Error> {
    let own = read.root_settings.policies.iter().map(PathBuf::from);
    let paths: Vec<_> = own
        .chain(loader.parameters.policies.iter().cloned())
        .collect();
    let mut usage = read.root.tag_usage().clone();
    for named in Policies::read(loader, &read.root, read.sensitive_tags(), &paths)?.0 {
        usage.merge(named.policy.tag_usage());
    }
    Ok(usage)
}

impl Policies {
    /// Reads the policies with the tags of a root, and reports their warnings.
    pub(crate) fn load(
        loader: &Loader,
        loaded: &LoadedRoot,
        paths: &[PathBuf],
    ) -> Result<Self, Error> {
        if paths.is_empty() {
            return Ok(Self::default());
        }
        let policies = Self::read(loader, loaded.root(), loaded.sensitive_tags(), paths)?;
        for named in policies
            .0
            .iter()
            .filter(|one| !one.policy.warnings().is_empty())
        {
            loader
                .services
                .reporter
                .warn(named.policy.warnings(), &named.sources);
        }
        policies.check_types(loaded)?;
        Ok(policies)
    }

    /// Fails if a policy has misspelt a type of the root's providers.
    fn check_types(&self, loaded: &LoadedRoot) -> Result<(), Error> {
        if !self.0.iter().any(|named| named.policy.names_types()) {
            return Ok(());
        }

        // The plan reports a provider whose schema is not available.
        let requirements = loaded.root().requirements().iter();
        let schemas: Vec<_> = requirements
            .filter_map(|provider| loaded.providers().schema(&provider.package).ok())
            .collect();
        let known: BTreeSet<&str> = schemas
            .iter()
            .flat_map(|schema| {
                [
                    &schema.resources,
                    &schema.data_sources,
                    &schema.ephemerals,
                    &schema.actions,
                ]
            })
            .flat_map(|types| types.keys().map(String::as_str))
            .collect();

        for named in &self.0 {
            let errors = named.policy.misspelt_types(&known);
            if !errors.is_empty() {
                return Err(Error::new(errors, named.sources.clone()));
            }
        }
        Ok(())
    }

    /// The paths on disk that the policies at `paths` depend on.
    pub(crate) fn read_paths(
        loader: &Loader,
        root: &Root,
        paths: &[PathBuf],
    ) -> Result<ReadPaths, Error> {
        let mut read = ReadPaths::default();
        for named in Self::read(loader, root, BTreeSet::new(), paths)?.0 {
            read.merge(named.policy.read_paths().clone());
        }
        Ok(read)
    }

    /// Loads the policies at `paths` with the root's tags. `sensitive` has the tags that are
    /// already known to be sensitive.
    fn read(
        loader: &Loader,
        root: &Root,
        mut sensitive: BTreeSet<String>,
        paths: &[PathBuf],
    ) -> Result<Self, Error> {
        let mut defaults = loader
            .parameters
            .tag_defaults(loader.source(), loader.environment())?;
        if root.project().is_some() {
            defaults
                .by_name
                .insert(workspaces::TAG.to_owned(), root.workspace().to_owned());
        }

        // A listed stage is among the root's tags, but a workspace is only if the code reads it.
        let stage = loader.stage_of(root);
        if let Some(stage) = stage {
            let tag = Stages::TAG.to_owned();
            defaults.by_name.insert(tag, stage.to_owned());
        }

        for (name, value) in &root.tags().values {
            // A provider's credentials are hidden without a mark.
            let is_credential = value
                .as_ref()
                .is_some_and(|value| may_be_secret(name, value) && !is_switch(value));
            if is_credential || root.tag_usage().may_be_sensitive(name) {
                sensitive.insert(name.clone());
            }
        }

        let mut policies = Vec::new();
        for path in paths {
            let file = loader.directory().join(path);
            let shown = if file.is_dir() {
                path
            } else {
                path.parent().unwrap_or(Path::new(""))
            };
            let scope = loader
                .guard()
                .map(|guard| guard.scope_of_policy(&file))
                .unwrap_or_default();
            match pravo_specification::policy::load(&file, scope, |reader| {
                let reader = reader.with_store(Arc::new(modules_of_policy(&loader.context, &file)));
                let reader = root.pass_tags(reader, defaults.clone(), sensitive.clone());
                match stage {
                    Some(stage) => reader.in_unlisted_stage(stage),
                    None => reader,
                }
            }) {
                Ok(policy) => {
                    let sources = prefix_paths(shown, policy.sources());
                    policies.push(Arc::new(NamedPolicy { policy, sources }));
                }
                Err(rejected) => {
                    let sources = prefix_paths(shown, &rejected.sources);
                    return Err(Error::new(rejected.diagnostics, sources));
                }
            }
        }
        Ok(Self(policies))
    }

    /// Adds the violations to a plan. See [`Plan::check`] for `state`.
    pub(crate) fn check(&self, plan: &mut Plan, state: Option<&dyn StateView>) {
        plan.check(
            &self.for_engine(),
            published_value(plan.published()).as_ref(),
            state,
        );
    }

    pub(crate) fn sources(&self, policy: usize) -> Option<&SourceMap> {
        self.0.get(policy).map(|policy| policy.sources())
    }

    pub(crate) fn for_engine(&self) -> Vec<Arc<dyn Policy>> {
        self.0
            .iter()
            .map(|policy| Arc::clone(policy) as Arc<dyn Policy>)
            .collect()
    }
}

/// Prefixes the paths of source files with a directory. Tags, generated files and those from
/// registries keep their paths.
fn prefix_paths(directory: &Path, sources: &SourceMap) -> SourceMap {
    let mut renamed = SourceMap::new();
    for (_, source) in sources.iter() {
        let is_generated = source.path().starts_with("pravo.dev")
            || source.path().to_string_lossy().starts_with("-t ");
        let is_fetched = source
            .path()
            .ancestors()
            .any(|top| top.to_str().and_then(Release::parse).is_some());
        renamed.add(
            if is_generated || is_fetched {
                source.path().to_owned()
            } else {
                directory.join(source.path())
            },
            source.text().clone(),
        );
    }
    renamed
}

/// The value that a policy sees as `plan.published`, or `None` if nothing changes.
fn published_value(changes: &[PublishedChange]) -> Option<Output> {
    let entry = |change: &PublishedChange| {
        let fields = [
            ("action", change.action.name().into()),
            ("before", change.before.clone()),
            ("after", change.after.clone()),
        ];
        (change.name.clone(), Value::object(fields))
    };
    let marks = |change: &PublishedChange| {
        ["before", "after"]
            .map(|side| marks_below(&[&change.name, side], &change.sensitive))
            .concat()
    };
    (!changes.is_empty()).then(|| Output {
        value: Value::object(changes.iter().map(entry)),
        sensitive: changes.iter().flat_map(marks).collect(),
    })
}

/// The CUE modules that a policy may import: those of the root, or those in a lock file of its own.
/// For a policy outside a pull request's checkout, the target branch's pins are used instead of the
/// root's.
fn modules_of_policy(context: &RootContext, policy: &Path) -> Installed {
    let of_root = context
        .guard()
        .filter(|guard| !guard.controls(policy))
        .map_or_else(
            || Installed::of(context.directory()),
            |guard| guard.modules_of_target(),
        );
    of_root.or_of(policy)
}
