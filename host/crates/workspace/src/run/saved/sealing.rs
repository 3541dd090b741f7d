//! Seals a saved plan with a key that its state holds, and opens it again.
//!
//! The plan's tags say which state that is. So the public part has the tags that select the state,
//! except for secrets such as the store's password, which the apply has to be given again.

use std::collections::BTreeSet;
use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_engine::{Plan, SealedPlanFile};
use pravo_model::settings::Location;
use pravo_model::state::StateStore as _;
use pravo_secrets::classifier::has_password;
use pravo_state::AssumedChanges;
use pravo_state::PlanKey;

use super::{carried_state, codec, into_bytes, tags};
use crate::base::advice::save_new_plan;
use crate::parameters::saved::SavedVariables;
use crate::run::plan::provenance;
use crate::sync::Syncer;
use crate::{Error, Loader, Workspace};

impl Workspace {
    /// Encodes a plan as a sealed file.
    pub(super) fn seal_plan(&self, plan: Plan, key: &PlanKey) -> Result<Vec<u8>, Error> {
        let public = into_bytes(plan.public_part(self.public_tags(&plan)?))?;
        let sealed = key.seal(&public, &into_bytes(plan)?)?;
        let file = SealedPlanFile {
            public: &public,
            sealed: &sealed,
        };
        Ok(file.to_bytes())
    }

    /// Fails if a plan that cannot be sealed holds a secret that only the readers of a remote state
    /// should see, because pipelines upload such files.
    pub(super) fn refuse_unsealed_secrets(&self, plan: &Plan) -> Result<(), Error> {
        // The apply writes the same secrets, in plain text, to another file on this machine.
        if matches!(self.settings().state.location, Location::File(_)) {
            return Ok(());
        }
        // Terraform's own plans are never sealed, so a pipeline that was built for them guards its
        // files. It also has no step in which it could create a state.
        if Syncer::active(&self.store).is_some() || self.loader.followed_backend()?.is_some() {
            return Ok(());
        }

        let secret = match self.first_secret_variable(plan)? {
            Some(name) => format!("the variable {name}"),
            None => match plan.first_with_known_secret() {
                Some(address) => format!("a sensitive value of {address}"),
                None => return Ok(()),
            },
        };

        let error = Diagnostic::error(
            "plan.file",
            format!("the plan was not saved, because its file would reveal {secret}"),
        )
        .with_detail(
            "A saved plan is sealed with a key from its state, and this root has no state yet.",
        )
        .with_help(pravo_diag::message!(
            "run {} once, and then plan again",
            pravo_diag::Subcommand::StateCreate.command()
        ));
        Err(Error::of(error))
    }

    /// The name of a variable that the plan saves, and that is sensitive or supplies a secret.
    fn first_secret_variable(&self, plan: &Plan) -> Result<Option<String>, Error> {
        let (tags, variables) = codec::decode(plan.tags())?;
        let sensitive = self.loaded.sensitive_tags();
        for tag in &tags {
            if let Some((name, _)) = tag.split_once('=')
                && (sensitive.contains(name) || plan.secret_tags().contains(tag))
            {
                return Ok(Some(name.to_owned()));
            }
        }

        let Some(project) = self.root().project() else {
            return Ok(None);
        };
        let mut saved = variables
            .sources
            .iter()
            .flat_map(|source| &source.variables);
        let secret = saved.find(|variable| {
            let declared = project.module.variables.get(variable.name.as_str());
            variable.value.is_some() && declared.is_some_and(|declared| declared.sensitive)
        });
        Ok(secret.map(|variable| variable.name.clone()))
    }

    /// The tags for the public part of a plan: its workspace, the tags that it prints, and those
    /// that select its state.
    fn public_tags(&self, plan: &Plan) -> Result<Vec<String>, Error> {
        let (tags, variables) = codec::decode(plan.tags())?;
        let printed = plan.provenance().map_or(&[][..], |origin| &origin.tags);
        let selecting: BTreeSet<String> = self.root().state_tags().into_iter().flatten().collect();
        let sensitive = self.loaded.sensitive_tags();

        let mut public = Vec::new();
        for tag in tags {
            let (name, value) = tag.split_once('=').unwrap_or((&tag, ""));
            if printed.contains(&tag) {
                public.push(tag);
            } else if selecting.contains(name) {
                let is_secret = self.root().tag_usage().may_be_sensitive(name)
                    || sensitive.contains(name)
                    || plan.secret_tags().contains(&tag)
                    || is_password_of_state(self, value);
                if is_secret {
                    self.loader.services.reporter.note(&format!(
                        "\nNote: the variable {name} is sealed, but is needed to open the state; \
                         pass it again when you apply."
                    ));
                } else {
                    public.push(tag);
                }
            }
        }

        let only_workspace = SavedVariables {
            workspace: variables.workspace,
            ..SavedVariables::default()
        };
        Ok(codec::encode(public, &only_workspace))
    }
}

/// Whether the value of a tag is a URL with a password, or is the part of a state's URL that logs
/// in.
fn is_password_of_state(workspace: &Workspace, value: &str) -> bool {
    if value.contains("://") {
        has_password(value)
    } else {
        provenance::is_state_credential(workspace, value)
    }
}

/// Decrypts the plan in a sealed `file` from `path`, whose decoded public part is `public`.
pub(super) fn unseal_plan(
    loader: &Loader,
    file: SealedPlanFile<'_>,
    public: &Plan,
    path: &Path,
) -> Result<Vec<u8>, Error> {
    // If this run's tags select another state than the plan's, the plan is opened with its own
    // tags. The caller then finds out which tag differs, and names it.
    let [as_given, as_planned] = tags::loaders_for_state(loader, public)?;
    let has_other_tags = as_given.parameters.tags != as_planned.parameters.tags;
    match open_with_state_of(&as_given, file, public, path) {
        Err(error) if has_other_tags => {
            open_with_state_of(&as_planned, file, public, path).or(Err(error))
        }
        opened => opened,
    }
}

/// Decrypts a plan with the key of the state that `loader` selects.
fn open_with_state_of(
    loader: &Loader,
    file: SealedPlanFile<'_>,
    public: &Plan,
    path: &Path,
) -> Result<Vec<u8>, Error> {
    // The plan may be needed to finish a move between roots, for which the state is frozen.
    let state = loader.open_state()?.assuming(AssumedChanges::default());
    let store = state.store();
    let _reused = store.reuse_last_read();
    let key = carried_state::plan_key(store)?;
    if let Some(plan) = key.and_then(|key| key.open(file.public, file.sealed)) {
        return Ok(plan);
    }

    // The usual cause is another state, for which the provenance has the better message.
    if let Some(origin) = public.provenance() {
        let place = provenance::place_of(&loader.context, state.settings(), store);
        origin.check_state(&*store.view()?, &place)?;
    }
    let summary = format!(
        "{}: the plan file was modified after it was sealed",
        path.display()
    );
    Err(Error::of(
        Diagnostic::error("plan.file", summary)
            .with_detail("What it shows may not be what it would do.")
            .with_help(save_new_plan()),
    ))
}
