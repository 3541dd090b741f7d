//! A saved plan is applied with the tags and variables that it was planned with, except that
//! credentials may differ.
//!
//! A parameter supplies credentials if its new value changes how pravo logs in to a store or a
//! provider, and nothing else. To find that out, the specification is evaluated with both values.

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_engine::{Difference, Known, Outline, PUBLISH, Plan, Wanted};
use pravo_model::settings::StateSettings;
use pravo_specification::load::Tags;

use super::{carried_state, codec};
use crate::parameters::saved::SavedVariables;
use crate::parameters::tags;
use crate::parameters::workspaces::{DEFAULT, WorkspaceSelection};
use crate::workspace::variant::VariantInputs;
use crate::{Error, LoadedRoot, Loader, Workspace};

impl Loader {
    /// Opens the root with the tags of a saved plan. The loader's own tags may differ from those
    /// only if they supply credentials.
    pub async fn open_for_plan(&self, plan: &mut Plan) -> Result<Workspace, Error> {
        let (tags, variables) = codec::decode(plan.tags())?;
        let loader = with_saved_selection(self, plan, variables)?;
        if plan.provenance().is_some() {
            if plan.carried_state().is_some() {
                carried_state::adopt(&with_saved_tags(&loader, &tags)?, plan)?;
            }
            open(&loader, plan, &tags).await
        } else {
            with_saved_tags(&loader, &tags)?.open_with(plan.is_destroy())
        }
    }
}

impl Loader {
    /// A loader with the tags and variables of a saved plan, which selects the same states as the
    /// plan. Unlike [`Loader::open_for_plan`], this does not check the ones that are given now.
    pub(crate) fn with_parameters_of(&self, plan: &Plan) -> Result<Self, Error> {
        let (tags, variables) = codec::decode(plan.tags())?;
        with_saved_tags(&with_saved_selection(self, plan, variables)?, &tags)
    }
}

/// A loader with the stage of a saved plan, or with its workspace and its Terraform variables.
fn with_saved_selection(
    loader: &Loader,
    plan: &Plan,
    saved: SavedVariables,
) -> Result<Loader, Error> {
    match plan.provenance().and_then(|origin| origin.stage.as_deref()) {
        Some(stage) if saved.workspace.is_none() => with_saved_stage(loader, stage),
        // Unlike any other workspace, `default` is a stage only if it is chosen as one.
        Some(DEFAULT) => Ok(with_saved_variables(loader, saved)?.with_stage(DEFAULT)),
        _ => with_saved_variables(loader, saved),
    }
}

/// The plan chooses its stage, unless the operator has chosen another.
fn with_saved_stage(loader: &Loader, planned: &str) -> Result<Loader, Error> {
    match loader.read_stages()?.and_then(|stages| stages.chosen) {
        Some(chosen) if chosen != planned => {
            let error = Diagnostic::error(
                "plan.state",
                format!(
                    "the plan is for the stage {}, but the stage {chosen} is chosen",
                    planned.escape_debug()
                ),
            );
            Err(Error::of(error.with_help(
                "a saved plan names its own stage: check --stage and PRAVO_STAGE, or create a new plan",
            )))
        }
        _ => Ok(loader.clone().with_stage(planned)),
    }
}

/// The plan selects its workspace, unless the operator has selected another.
fn with_saved_variables(loader: &Loader, saved: SavedVariables) -> Result<Loader, Error> {
    let Some(planned) = &saved.workspace else {
        return Ok(loader.clone());
    };
    if let Some(WorkspaceSelection { name, by, .. }) = loader
        .selected_workspace()?
        .filter(|selected| selected.name != *planned)
    {
        let error = Diagnostic::error(
            "plan.state",
            format!(
                "the plan is for the workspace {}, but {by} selects {name}",
                planned.escape_debug()
            ),
        );
        return Err(Error::of(error.with_help(
            "select the workspace of the plan, or create a new plan",
        )));
    }
    let mut loader = loader.in_workspace(Some(planned))?;
    loader.parameters.saved_variables = saved;
    Ok(loader)
}

fn with_saved_tags(loader: &Loader, saved: &[String]) -> Result<Loader, Error> {
    Ok(loader.clone().with_parameters(
        loader
            .parameters
            .with_saved_tags(saved, loader.environment())?,
    ))
}

/// A loader with the `saved` tags, in which the values of this run take precedence, whether they
/// come from options or from the environment.
fn with_current_values(loader: &Loader, saved: &Tags) -> Result<Loader, Error> {
    let variables = tags::from_environment(loader.environment())?;
    let current = |(name, value): &(String, Option<String>)| {
        (
            name.clone(),
            value
                .as_ref()
                .map(|value| variables.named(name).unwrap_or(value).clone()),
        )
    };
    let tags = Tags {
        values: saved.values.iter().map(current).collect(),
    };
    with_saved_tags(loader, &tags.arguments())
}

/// Two loaders for the state of a saved plan. In the first, the tags of this run take precedence,
/// and in the second, those of the plan.
pub(super) fn loaders_for_state(loader: &Loader, plan: &Plan) -> Result<[Loader; 2], Error> {
    let (tags, variables) = codec::decode(plan.tags())?;
    let saved = Tags::parse(tags.iter().map(String::as_str));
    let as_given = with_current_values(&with_saved_selection(loader, plan, variables)?, &saved)?;

    let mut as_planned = as_given.clone();
    let given = as_given.parameters.options().tags;
    as_planned.parameters.tags = tags::overlay(given, saved).arguments();
    Ok([as_given, as_planned])
}

/// Opens the root for a saved plan that has a provenance. If tags or variables differ from the
/// saved values, this checks that they only supply credentials, and lets `plan` accept them.
async fn open(loader: &Loader, plan: &mut Plan, tags: &[String]) -> Result<Workspace, Error> {
    let mut saved = Tags::parse(tags.iter().map(String::as_str));
    let mut workspace = with_current_values(loader, &saved)?.open_with(plan.is_destroy())?;

    // A tag without a value, such as `-t prod`, may set the same field as a variable.
    let given = loader.parameters.given_tags(loader.environment())?;
    if let Some(tag) = workspace
        .root()
        .tag_usage()
        .overriding()
        .find(|tag| given.values.iter().all(|(name, _)| name != tag))
    {
        return Err(Parameter::Tag(tag.to_string())
            .refusal("A PRAVO_TAG_ variable gives its field another value."));
    }

    // The plan stores only a hash of a withheld tag, and the apply checks that hash.
    let now = workspace.root().tags().clone();
    let is_withheld = |name: &str| {
        saved.values.iter().all(|(saved, _)| saved != name)
            && plan
                .inputs()
                .iter()
                .any(|input| input.name == format!("tag:{name}"))
    };
    let withheld: Vec<_> = now
        .values
        .iter()
        .filter(|(name, _)| is_withheld(name))
        .cloned()
        .collect();
    saved.values.extend(withheld);

    let changed: BTreeSet<Parameter> = saved
        .values
        .symmetric_difference(&now.values)
        .map(|(name, _)| Parameter::Tag(name.clone()))
        .chain(
            loader
                .parameters
                .saved_variables
                .changed_in(&workspace.loaded.variables.saved)
                .into_iter()
                .map(Parameter::Variable),
        )
        .collect();
    if changed.is_empty() {
        return Ok(workspace);
    }

    let changed: Vec<_> = changed.into_iter().collect();
    let comparison = CredentialCheck {
        workspace: &workspace,
        plan,
        changed: &changed,
    };
    comparison.check(&saved, &now).await?;
    // The parameters stay marked as ephemeral, because some parts can only be evaluated during the
    // apply, once their unknown values are known.
    workspace.loaded.root = comparison.load(&now, &changed)?.root;
    plan.allow_other_credentials(changed.iter().map(Parameter::input).collect());
    Ok(workspace)
}

/// A tag or a Terraform variable, by name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Parameter {
    Tag(String),
    Variable(String),
}

impl Parameter {
    fn tag(&self) -> Option<&String> {
        match self {
            Self::Tag(name) => Some(name),
            Self::Variable(_) => None,
        }
    }

    fn variable(&self) -> Option<&String> {
        match self {
            Self::Tag(_) => None,
            Self::Variable(name) => Some(name),
        }
    }

    /// Its name among the inputs of a plan.
    fn input(&self) -> String {
        match self {
            Self::Tag(name) => format!("tag:{name}"),
            Self::Variable(name) => format!("var.{name}"),
        }
    }

    fn refusal(&self, detail: &str) -> Error {
        let (why, help) = match self {
            Self::Tag(name) => (
                format!("the variable {name} has another value"),
                "only variables that supply credentials may differ; check -t, --tag-file and the \
                 PRAVO_TAG_ environment variables, or create a new plan",
            ),
            Self::Variable(name) => (
                format!("var.{name} changed"),
                "only variables that supply credentials may differ; check -var, the .tfvars files \
                 and the TF_VAR_ variables, or create a new plan",
            ),
        };
        Error::of(
            Diagnostic::error("plan.stale", format!("the plan is stale: {why}"))
                .with_detail(detail)
                .with_help(help),
        )
    }
}

/// Finds out whether the parameters that have changed since a plan was saved only supply
/// credentials.
struct CredentialCheck<'a> {
    workspace: &'a Workspace,
    plan: &'a Plan,
    changed: &'a [Parameter],
}

impl CredentialCheck<'_> {
    /// Fails unless every changed parameter changes credentials and nothing else. Each is checked
    /// on its own, so that a credential cannot mask a change in another parameter.
    ///
    /// `saved` has the tags of the plan, and `now` those of this run. Each variant is the planned
    /// root with one parameter changed. All outlines have to be evaluated with the same `Known`, or
    /// they would differ for that reason alone. A variant that cannot be evaluated counts as a
    /// difference.
    async fn check(&self, saved: &Tags, now: &Tags) -> Result<(), Error> {
        let planned = self.load(saved, &[])?;
        // Old records may break a constraint that the planned values will satisfy.
        let (known, outline) = match self.outline(&planned, Known::Records).await {
            Ok(outline) => (Known::Records, outline),
            Err(_) => (
                Known::Nothing,
                self.outline(&planned, Known::Nothing).await?,
            ),
        };

        for parameter in self.changed {
            let value = Tags {
                values: now
                    .values
                    .iter()
                    .filter(|(name, _)| Some(name) == parameter.tag())
                    .cloned()
                    .collect(),
            };
            let variant = self.load(
                &tags::overlay(saved.clone(), value),
                std::slice::from_ref(parameter),
            )?;

            let of_settings = self.compare_settings(&planned, &variant)?;
            let of_providers = match self.outline(&variant, known).await {
                Ok(other) => outline.compare(&other, self.plan, &*self.workspace.providers()),
                Err(failure) => {
                    let path = failure
                        .diagnostics
                        .into_iter()
                        .map(|error| error.path)
                        .find(|path| !path.is_empty());
                    Difference::At(
                        path.unwrap_or_else(|| "the resources or the outputs".to_owned()),
                    )
                }
            };

            match (of_settings, of_providers) {
                (Difference::At(path), _) | (_, Difference::At(path)) => {
                    return Err(parameter.refusal(&format!("It affects {path}.")));
                }
                (Difference::None, Difference::None) => {
                    return Err(parameter.refusal("It supplies no credentials."));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Loads the root with exactly these tags, and marks some parameters as ephemeral. The other
    /// variables get their saved values.
    fn load(&self, tags: &Tags, marked: &[Parameter]) -> Result<LoadedRoot, Error> {
        let loader = &self.workspace.loader;
        let marked_tags: Vec<_> = marked.iter().filter_map(Parameter::tag).cloned().collect();
        let marked_variables: Vec<_> = marked
            .iter()
            .filter_map(Parameter::variable)
            .cloned()
            .collect();
        let unmarked = self.changed.iter().filter(|one| !marked.contains(one));
        let restored: Vec<_> = unmarked.filter_map(Parameter::variable).collect();

        let saved = &loader.parameters.saved_variables;
        self.workspace.load_variant(VariantInputs {
            tags,
            overriding: (!restored.is_empty()).then(|| saved.restoring(&restored)),
            ephemeral_tags: &marked_tags,
            ephemeral_variables: &marked_variables,
            roots: &self.workspace.roots,
        })
    }

    /// Evaluates one variant of the root to the outline by which variants are compared.
    async fn outline(&self, variant: &LoadedRoot, known: Known) -> Result<Outline, Error> {
        let front_end = variant.front_end();
        let state = self.workspace.view()?;
        let publishes = variant.root_settings.publishes
            && self.plan.publication().is_some()
            && !self.plan.is_destroy();
        let wanted = if publishes {
            Wanted::Path(PUBLISH.to_owned())
        } else {
            Wanted::Nothing
        };
        Ok(self
            .workspace
            .quiet_engine(&front_end)
            .evaluation(&*state, known, wanted)
            .outline()
            .await?)
    }

    /// Compares the `$settings` of two variants. Another URL or key for a state in the same place
    /// counts as a difference in credentials.
    fn compare_settings(
        &self,
        planned: &LoadedRoot,
        variant: &LoadedRoot,
    ) -> Result<Difference, Error> {
        let then = &planned.root_settings;
        let now = &variant.root_settings;
        let mut rest = now.clone();
        rest.state = then.state.clone();
        rest.roots = then.roots.clone();
        if rest != *then || !then.roots.keys().eq(now.roots.keys()) {
            return Ok(Difference::At("$settings".to_owned()));
        }
        let place = |state: &StateSettings| {
            self.workspace
                .loader
                .store(state)
                .map(|state| state.place())
        };
        let roots = then
            .roots
            .iter()
            .zip(now.roots.values())
            .map(|((name, then), now)| (format!("$settings.roots.{name}"), then, now));
        let mut difference = Difference::None;
        for (path, then, now) in
            roots.chain([("$settings.state".to_owned(), &then.state, &now.state)])
        {
            if place(then)? != place(now)? {
                return Ok(Difference::At(format!("the location of {path}")));
            }
            if (&then.location, &then.keys) != (&now.location, &now.keys) {
                difference = Difference::Credentials;
            }
        }
        Ok(difference)
    }
}
