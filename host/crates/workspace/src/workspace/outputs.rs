//! Finds what `pravo output` prints.
//!
//! A declared output comes from the state. Any other field is evaluated, and is refused if it
//! depends on a resource whose change has not been applied.

use pravo_diag::{Diagnostic, Flag, Subcommand, message};
use pravo_engine::{CheckedOutput, Known, PUBLISH, StoredOutputs, Wanted};
use pravo_model::specification::Output;
use pravo_model::state::StateView;
use pravo_model::{Address, Segment, Value};

use super::declared_outputs::{
    DeclaredOutputs, FoundOutput, PROJECT, UNAPPLIED, add_members, marked_outputs,
    not_stored_error, note_left_out,
};
use crate::base::values::some_of;
use crate::root::published;
use crate::state_check::{self, check_backend};
use crate::{Error, Loader, Workspace};

/// How many resources or variables a message names.
const MOST_NAMED: usize = 10;

/// What `pravo output` is asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum OutputRequest<'a> {
    /// An output, a field, or a part of either.
    Path(&'a str),
    /// The outputs. A root without `$publish` also lists its fields, if they can be evaluated.
    Outputs,
    /// The outputs, and the fields if they can be evaluated.
    OutputsWithFields,
    /// The outputs and the fields.
    All,
}

impl OutputRequest<'_> {
    /// Whether this is a listing that has more than the declared outputs.
    fn lists_fields(self, declared: &DeclaredOutputs<'_>) -> bool {
        match self {
            Self::Path(_) => false,
            Self::Outputs => declared.may_have_fields && !declared.has_publish(),
            Self::OutputsWithFields | Self::All => declared.may_have_fields,
        }
    }

    /// The answer, if the state alone has it.
    fn stored_answer(self, declared: &DeclaredOutputs<'_>) -> Result<Option<FoundOutput>, Error> {
        match self {
            Self::Path(path) => declared.stored_at(path),
            _ if declared.are_stored() && !self.lists_fields(declared) => {
                Ok(Some(as_listing(declared.stored_listing())))
            }
            _ => Ok(None),
        }
    }
}

/// Answers `pravo output`. The root is only opened if the state does not have the answer.
pub async fn requested_output(
    loader: &Loader,
    request: OutputRequest<'_>,
) -> Result<FoundOutput, Error> {
    let declared = declared_outputs(loader)?;
    if let Some(found) = request.stored_answer(&declared)? {
        return Ok(found);
    }

    let evaluated = match loader.open() {
        Ok(workspace) => workspace.answer_output(request).await,
        Err(error) => Err(error),
    };
    let needs_fields = matches!(request, OutputRequest::Path(_) | OutputRequest::All);
    match evaluated {
        Err(_) if declared.are_stored() && !needs_fields => {
            loader.services.reporter.advise(&message!(
                "Note: only the outputs are listed, because the other fields cannot be \
                 evaluated; {} shows why.",
                Subcommand::Output.with_flag(Flag::All)
            ));
            Ok(as_listing(declared.stored_listing()))
        }
        evaluated => evaluated,
    }
}

/// Reads the outputs from the state. Of the code, this needs only the state's settings.
fn declared_outputs(loader: &Loader) -> Result<DeclaredOutputs<'_>, Error> {
    let parsed = loader.parse_for_settings().map(|mut root| {
        root.ignore_mistakes_outside_settings();
        root
    });
    let state = loader.open_selected_state(loader.state_settings_of(parsed)?)?;
    let view = crate::sync::current_view(state.store())?;
    let root = loader.parse().ok();
    if let Some(root) = &root {
        check_backend(&loader.context, root, state.store(), &*view)?;
    }
    DeclaredOutputs::read(loader, &*view, root.as_ref())
}

impl Workspace {
    /// Like [`requested_output`], for a root that is open.
    pub(super) async fn answer_output(
        &self,
        request: OutputRequest<'_>,
    ) -> Result<FoundOutput, Error> {
        let view = self.view()?;
        let state = &*view;
        check_backend(&self.loader.context, self.root(), &self.store, state)?;
        state_check::note_absence(&self.loader, &self.settings().state, &self.store, state)?;
        let is_project = self.root().project().is_some();
        if is_project {
            self.state_check().require_imported(state)?;
        }

        let declared = DeclaredOutputs::read(&self.loader, state, Some(self.root()))?;
        // Early releases have stored a project's objects without its outputs.
        let evaluates_blocks =
            is_project && declared.project.is_none() && !state.heads()?.is_empty();
        let fields = FieldReader {
            workspace: self,
            state,
            declared,
            evaluates_blocks,
        };

        if let Some(found) = request.stored_answer(&fields.declared)? {
            return Ok(found);
        }
        match request {
            OutputRequest::Path(path) => fields.field_at(path).await,
            _ => fields.list_fields(request).await.map(as_listing),
        }
    }

    /// The stored outputs of the project, if there are any.
    pub fn project_outputs(&self) -> Result<Option<Output>, Error> {
        let stored = self.typed_project_outputs()?;
        Ok(stored.map(|stored| stored.to_struct()))
    }

    /// Like [`Self::project_outputs`], with the type of each output.
    pub fn typed_project_outputs(&self) -> Result<Option<StoredOutputs>, Error> {
        let kept = self
            .applied_outputs
            .lock()
            .ok()
            .and_then(|mut kept| kept.take());
        kept.map_or_else(|| self.read_project_outputs(), Ok)
    }

    /// Keeps the outputs of an apply before another one can change them.
    pub(crate) fn keep_project_outputs(&self) {
        if let Ok(mut kept) = self.applied_outputs.lock() {
            *kept = self.read_project_outputs().ok();
        }
    }

    fn read_project_outputs(&self) -> Result<Option<StoredOutputs>, Error> {
        let Some(project) = self.root().project() else {
            return Ok(None);
        };
        let stored = marked_outputs(&*self.view()?, Some(&**project))?;
        Ok(stored.filter(|stored| !stored.0.is_empty()))
    }

    /// The values that the root has published.
    pub fn published_values(&self) -> Result<Option<Output>, Error> {
        published::read(&*self.view()?)
    }
}

/// Evaluates the fields that are not among the stored outputs.
struct FieldReader<'a> {
    workspace: &'a Workspace,
    state: &'a dyn StateView,
    declared: DeclaredOutputs<'a>,
    /// Whether `output` blocks count as fields, because the state cannot have their values.
    evaluates_blocks: bool,
}

impl FieldReader<'_> {
    async fn field_at(&self, path: &str) -> Result<FoundOutput, Error> {
        let segments = self.declared.segments_of(path);
        if let Some(Segment::Field(first)) = segments.first()
            && self.is_declared_output(first).await
        {
            return Err(not_stored_error(path));
        }

        let address = Address::from_segments(&segments).ok();
        let field = address.as_ref().map_or(path, Address::as_str);
        let checked = match self.evaluate_checked(Some(field)).await {
            Ok(checked) => checked,
            Err(error) => return Err(self.workspace.suggest_output(path, error).await),
        };
        if !checked.unapplied.is_empty() {
            return Err(unapplied_error(path, &checked.unapplied));
        }
        Ok(FoundOutput {
            is_listing: checked.output.value.as_map().is_some(),
            output: checked.output,
        })
    }

    /// Whether the first label of a path names an output in the code, or all of them.
    async fn is_declared_output(&self, name: &str) -> bool {
        let workspace = self.workspace;
        if name == PUBLISH {
            return workspace.settings().publishes;
        }
        if name == PROJECT {
            return workspace.root().project().is_some() && !self.evaluates_blocks;
        }
        if self.declared.fields.contains(name) {
            return false;
        }
        if self.declared.blocks.contains(name) {
            return !self.evaluates_blocks;
        }

        // A loop may declare the names in `$publish`, so only an evaluation can tell.
        let published = format!("{PUBLISH}.{}", pravo_cue::session::quote(name));
        workspace.settings().publishes && workspace.field(&published).await.is_ok()
    }

    /// The stored outputs, and next to them the fields that the `request` includes.
    async fn list_fields(&self, request: OutputRequest<'_>) -> Result<Output, Error> {
        let loader = &self.workspace.loader;
        let declared = &self.declared;
        let declares_outputs =
            declared.has_publish() || !declared.blocks.is_empty() && !self.evaluates_blocks;
        if declares_outputs && !declared.are_stored() {
            let note = "Note: there are no outputs yet; an apply stores them.";
            loader.services.reporter.note(note);
        }
        if !request.lists_fields(declared) && !self.evaluates_blocks {
            return Ok(declared.stored_listing());
        }

        let CheckedOutput {
            output: mut fields,
            unapplied_fields,
            ..
        } = self.evaluate_checked(None).await?;
        if let Value::Map(values) = &mut fields.value {
            // The evaluation shows a project's outputs as fields.
            if !self.evaluates_blocks {
                let is_block = |name: &str| declared.blocks.contains(name);
                values.retain(|name, _| !is_block(name) || declared.fields.contains(name.as_str()));
            }

            let unapplied = unapplied_fields.keys();
            let left_out: Vec<_> = unapplied
                .filter(|name| values.remove(name.as_str()).is_some())
                .collect();
            if !left_out.is_empty() {
                loader.services.reporter.note(&format!(
                    "Note: these fields are not listed, because they depend on changes that have \
                     not been applied: {}.",
                    some_of(left_out, MOST_NAMED)
                ));
            }
        }

        let mut listing = declared.stored_listing();
        for name in add_members(&mut listing, fields) {
            let what = format!("the field {name}");
            note_left_out(&loader.services, &what, "an output has the same name");
        }
        Ok(listing)
    }

    /// Evaluates one field, or all of them.
    async fn evaluate_checked(&self, path: Option<&str>) -> Result<CheckedOutput, Error> {
        let workspace = self.workspace;
        let unset = &workspace.loaded.variables.unset;
        if !unset.is_empty() {
            let names = some_of(unset.iter().map(|name| format!("var.{name}")), MOST_NAMED);
            workspace.loader.services.reporter.note(&format!(
                "Note: no value is given for {names}, so whatever depends on that is unknown."
            ));
        }

        let wanted = path.map_or(Wanted::All, |path| Wanted::Path(path.to_owned()));
        let front_end = workspace.loaded.front_end();
        workspace
            .quiet_engine(&front_end)
            .evaluation(self.state, Known::Records, wanted)
            .checked_output(path)
            .await
            .map_err(|failure| workspace.loaded.with_sources(failure))
    }
}

fn as_listing(output: Output) -> FoundOutput {
    FoundOutput {
        output,
        is_listing: true,
    }
}

fn unapplied_error(path: &str, resources: &[Address]) -> Error {
    let summary = format!(
        "{path} is not known yet, because a change of {} has not been applied",
        some_of(resources, MOST_NAMED)
    );
    let error = Diagnostic::error(UNAPPLIED, summary)
        .with_detail(
            "The code, with these variables, differs from the state. So the value may not describe \
             a real object.",
        )
        .with_help(message!(
            "run {} first, or pass the variables of the last apply; {} prints the recorded values",
            Subcommand::Apply,
            Subcommand::Show
        ));
    Error::of(error)
}
