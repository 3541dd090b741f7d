//! Shows the outputs of a Terraform project, and the values that a root has published.
//!
//! They are read from the state. The project is evaluated only if the state has none stored, or if
//! the command is given variables.

use std::collections::BTreeSet;

use pravo_cue::session::quote;
use pravo_diag::{Diagnostic, codes};
use pravo_engine::{PUBLISH, StoredOutputs};
use pravo_model::specification::Output;
use pravo_model::state::{StateCommand, StateView};
use pravo_model::{Address, Path, PathStep, Segment, Value};
use pravo_specification::{Root, missing_tags};
use pravo_terraform::tree::{Tree, is_project};

use super::suggestions::suggest_path;
use crate::base::values::some_of;
use crate::root::published;
use crate::state_check::check_backend;
use crate::{Error, Loader, Workspace};

/// The field that has the outputs.
const PROJECT: &str = "$terraform";

/// The commands that store outputs.
const STORING: [&str; 3] = ["apply", "destroy", StateCommand::ImportTfstate.name()];

impl Loader {
    /// What `pravo output` shows, if the state alone can tell. This needs no variables and no
    /// providers. `None` if the root has to be evaluated, by [`Workspace::output`].
    ///
    /// That is the case unless the root is a Terraform project with stored outputs, no variables
    /// were given, and the path involves no field in CUE. A project with errors still shows its
    /// outputs if its directory has no CUE files.
    #[doc(hidden)]
    pub fn stored_output(&self, path: Option<&str>) -> Result<Option<Output>, Error> {
        if !is_project(self.directory()) || !self.parameters.variables.is_empty() {
            return Ok(None);
        }
        let root = match self.parse() {
            Ok(root) if root.project().is_none() => return Ok(None),
            Ok(root) => Some(root),
            // A field in CUE could take the place of an output.
            Err(error) if may_have_cue(self.directory()) => return Err(error),
            Err(_) => None,
        };
        let state = self.open_state()?;
        let view = crate::sync::current_view(state.store())?;
        if let Some(root) = &root {
            check_backend(self, root, state.store(), &*view)?;
        }
        let Some(shown) = OutputView::read(&*view, root.as_ref())? else {
            return Ok(None);
        };
        let Some(mut output) = shown.at(path)? else {
            return Ok(None);
        };
        note_outdated_outputs(self, &*view)?;

        if path.is_none()
            && shown.fields.contains(PUBLISH)
            && let Some(published) = published::read(&*view)?
        {
            self.add_published(&mut output, published);
        }
        Ok(Some(output))
    }

    /// Adds the values in `$publish` to a `listing` of fields or outputs. Tells the user about each
    /// value that cannot be added.
    fn add_published(&self, listing: &mut Output, published: Output) {
        let leave_out = |what: &str, reason: &str| {
            self.reporter.note(&format!(
                "Note: {what} is not listed, because {reason}; see pravo output '{PUBLISH}'."
            ));
        };
        let Value::Map(listed) = &mut listing.value else {
            return;
        };
        let Value::Map(values) = published.value else {
            return leave_out(PUBLISH, "it is only known after an apply");
        };
        // If the whole struct is sensitive, so are its names.
        if published.sensitive.contains(&Path::root()) {
            return leave_out(PUBLISH, "it is sensitive as a whole");
        }

        for (name, value) in values {
            let what = format!("the output {}", quote(&name));
            match listed.get(&name) {
                Some(existing) if *existing == value => {}
                Some(_) => leave_out(&what, "another value has the same name"),
                // JSON has no unknown values, so one would make the whole listing fail.
                None if !value.is_wholly_known() => {
                    leave_out(&what, "it is only known after an apply")
                }
                None => {
                    let step = PathStep::Attribute(name.clone());
                    let marks = published
                        .sensitive
                        .iter()
                        .filter(|mark| mark.steps().first() == Some(&step));
                    listing.sensitive.extend(marks.cloned());
                    listed.insert(name, value);
                }
            }
        }
    }

    /// What the last apply has published at `path`, for a root whose evaluation has failed with
    /// `error`. This needs nothing but the state. The path starts with `$publish`, or with a name
    /// that is not a field of the root.
    #[doc(hidden)]
    pub fn published_output(&self, path: &str, error: &Error) -> Option<Output> {
        let cause = error
            .diagnostics
            .first()
            .filter(|first| first.code != codes::SPECIFICATION_OUTPUT)?;
        let segments = path.parse::<Address>().ok()?.segments();
        let below = match segments.as_slice() {
            [Segment::Field(first), rest @ ..] if first == PUBLISH => rest,
            all @ [Segment::Field(first), ..]
                if !self.parse().ok()?.field_names().contains(first) =>
            {
                all
            }
            _ => return None,
        };
        let state = self.open_state().ok()?;
        state.check_backend().ok()?;
        let published = published::read(&*state.records().ok()?).ok()??;
        let output = select(&published, below, Some(path)).ok()?;
        let unset = missing_tags(&error.diagnostics, &error.sources);
        // A script that reads a value has no use for the tags.
        if unset.is_empty() {
            self.reporter.note(&format!(
                "Note: these are the outputs of the last apply, because the root cannot be \
                 evaluated ({}).",
                cause.code
            ));
        }
        Some(output)
    }
}

impl Workspace {
    /// The values in `$publish`, with the outputs of a Terraform project. For a root without
    /// `$publish`, this is what [`Workspace::output`] returns without a path.
    #[doc(hidden)]
    pub async fn outputs(&self) -> Result<Output, Error> {
        if !self.settings().publishes {
            return self.output(None).await;
        }
        let published = match self.output(Some(PUBLISH)).await {
            Err(error) if is_missing_field(&error) => return self.output(None).await,
            published => published?,
        };

        let Some(mut outputs) = self.read_project_outputs()? else {
            return Ok(published);
        };
        self.loader.add_published(&mut outputs, published);
        Ok(outputs)
    }

    /// All fields of the specification, with the values in `$publish` next to them.
    #[doc(hidden)]
    pub async fn fields_and_outputs(&self) -> Result<Output, Error> {
        let mut listing = self.output(None).await?;
        if !self.settings().publishes {
            return Ok(listing);
        }

        // The evaluation of the fields has warned about edits that are not applied yet.
        let view = self.view()?;
        let front_end = self.loaded.front_end();
        match self
            .evaluate_quietly(&*view, &front_end, Some(PUBLISH))
            .await
        {
            Ok((published, _)) => self.loader.add_published(&mut listing, published),
            Err(error) if is_missing_field(&error) => {}
            Err(_) => self.loader.reporter.note(&format!(
                "Note: {PUBLISH} is not listed, because it cannot be evaluated; see pravo output \
                 '{PUBLISH}'."
            )),
        }
        Ok(listing)
    }

    /// The stored outputs of the project, if there are any.
    #[doc(hidden)]
    pub fn project_outputs(&self) -> Result<Option<Output>, Error> {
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

    fn read_project_outputs(&self) -> Result<Option<Output>, Error> {
        if self.root().project().is_none() {
            return Ok(None);
        }
        let shown = OutputView::read(&*self.view()?, Some(self.root()))?;
        let shown = shown.filter(|shown| !shown.stored.0.is_empty());
        Ok(shown.map(|shown| shown.stored.to_struct()))
    }

    /// What `pravo output` shows in a project.
    pub(crate) async fn output_of_project(
        &self,
        state: &dyn StateView,
        path: Option<&str>,
    ) -> Result<Output, Error> {
        let Some(shown) = OutputView::read(state, Some(self.root()))? else {
            return self.evaluated_output(state, path).await;
        };
        if !self.loader.parameters.variables.is_empty() {
            self.loader.reporter.note(
                "Note: the outputs are evaluated with the given variables, so they may not be \
                 those of the last apply.",
            );
            return self.evaluated_output(state, path).await;
        }
        let output = match (shown.at(path)?, path) {
            (Some(output), _) => output,
            (None, None) => shown.overlay(self.field_in(state, None).await?),
            (None, Some(_)) => return self.evaluated_output(state, path).await,
        };
        note_outdated_outputs(&self.loader, state)?;
        Ok(output)
    }

    /// Evaluates an output or a field, instead of reading the stored value.
    async fn evaluated_output(
        &self,
        state: &dyn StateView,
        path: Option<&str>,
    ) -> Result<Output, Error> {
        let project = self.root().project();
        // The name of an output need not be an identifier in CUE.
        let quoted = path
            .filter(|path| project.is_some_and(|tree| tree.module.outputs.contains_key(*path)))
            .filter(|path| !is_field(path))
            .map(quote);
        self.note_unset_variables();
        self.field_in(state, quoted.as_deref().or(path)).await
    }

    fn note_unset_variables(&self) {
        let unset = &self.loaded.variables.unset;
        if !unset.is_empty() {
            let names = some_of(unset.iter().map(|name| format!("var.{name}")), 10);
            self.loader.reporter.note(&format!(
                "Note: no value is given for {names}, so whatever depends on that is unknown."
            ));
        }
    }

    /// The values that the root has published.
    #[doc(hidden)]
    pub fn published_values(&self) -> Result<Option<Output>, Error> {
        published::read(&*self.view()?)
    }
}

/// The stored outputs. Those that the project has marked since are sensitive too.
pub(crate) fn marked_outputs(
    state: &dyn StateView,
    project: Option<&Tree>,
) -> Result<Option<StoredOutputs>, Error> {
    let mut stored = StoredOutputs::read(state)?;
    for (name, output) in stored.iter_mut().flat_map(|stored| &mut stored.0) {
        let block = project.and_then(|tree| tree.module.outputs.get(name.as_str()));
        output.sensitive |= block.is_some_and(|block| block.sensitive);
    }
    Ok(stored)
}

/// Whether an evaluation has failed because the requested field does not exist. That happens to
/// `$publish` if it is declared under a condition.
fn is_missing_field(error: &Error) -> bool {
    error
        .diagnostics
        .first()
        .is_some_and(|first| first.code == codes::SPECIFICATION_OUTPUT)
}

/// Whether `name` is a CUE path that consists of a single field.
fn is_field(name: &str) -> bool {
    name.parse::<Address>()
        .is_ok_and(|address| matches!(address.segments().as_slice(), [Segment::Field(_)]))
}

fn may_have_cue(directory: &std::path::Path) -> bool {
    directory.read_dir().map_or(true, |entries| {
        entries
            .flatten()
            .any(|entry| entry.path().extension().is_some_and(|end| end == "cue"))
    })
}

/// The stored outputs, and what the root's syntax says about them.
struct OutputView {
    stored: StoredOutputs,
    /// The outputs that the project declares now.
    declared: BTreeSet<String>,
    /// The root's own fields in CUE, which hide outputs of the same name.
    fields: BTreeSet<String>,
}

impl OutputView {
    /// `root` is `None` if it has errors.
    fn read(state: &dyn StateView, root: Option<&Root>) -> Result<Option<Self>, Error> {
        let project = root.and_then(|root| root.project()).map(|tree| &**tree);
        let Some(stored) = marked_outputs(state, project)? else {
            return Ok(None);
        };
        let names = project.iter().flat_map(|tree| tree.module.outputs.keys());
        let declared = names.map(ToString::to_string).collect();
        let fields = root.map(Root::field_names).unwrap_or_default();
        Ok(Some(Self {
            stored,
            declared,
            fields,
        }))
    }

    fn is_output(&self, name: &str) -> bool {
        (self.stored.0.contains_key(name) || self.declared.contains(name))
            && !self.fields.contains(name)
    }

    /// The value at a path. `None` if that involves fields in CUE.
    ///
    /// Without a path, this is all outputs, provided that the root has no regular fields. An output
    /// that is declared but has not been applied yet is unknown, and not an error. A path may start
    /// with `$terraform`, which reaches an output even if a field hides it.
    fn at(&self, path: Option<&str>) -> Result<Option<Output>, Error> {
        let segments = match path {
            None if self.fields.iter().all(|name| name.starts_with('$')) => {
                return Ok(Some(self.stored.to_struct()));
            }
            None => return Ok(None),
            Some(name) if self.is_output(name) => vec![Segment::Field(name.into())],
            Some(path) => path
                .parse()
                .as_ref()
                .map(Address::segments)
                .unwrap_or_default(),
        };
        let below = match segments.as_slice() {
            [Segment::Field(first), rest @ ..] if first == PROJECT => rest,
            all @ [Segment::Field(first), ..] if self.is_output(first) => all,
            _ => return Ok(None),
        };
        if let [Segment::Field(name), ..] = below
            && self.declared.contains(name.as_str())
            && !self.stored.0.contains_key(name.as_str())
        {
            return Ok(Some(Output {
                value: Value::Unknown,
                sensitive: Vec::new(),
            }));
        }
        select(&self.stored.to_struct(), below, path).map(Some)
    }

    /// Replaces the evaluated outputs among the fields of the whole specification.
    fn overlay(&self, mut all: Output) -> Output {
        let stored = self.stored.to_struct();
        if let (Value::Map(fields), Value::Map(outputs)) = (&mut all.value, stored.value) {
            fields.retain(|name, _| !self.is_output(name));
            fields.extend(outputs.into_iter().filter(|(name, _)| self.is_output(name)));
        }
        all.sensitive.extend(stored.sensitive);
        all
    }
}

/// The part of the outputs at `segments`, which were read from `written`.
fn select(outputs: &Output, segments: &[Segment], written: Option<&str>) -> Result<Output, Error> {
    let step = |segment: &Segment| match segment {
        Segment::Field(name) => Some(PathStep::Attribute(name.into())),
        Segment::Index(index) => Some(PathStep::Index(*index)),
        Segment::Hidden(..) => None,
    };
    let path = segments
        .iter()
        .map(step)
        .collect::<Option<Vec<_>>>()
        .map(Path);
    let Some((path, value)) = path
        .as_ref()
        .and_then(|path| Some((path, outputs.value.get(path)?)))
    else {
        let written = written.unwrap_or_default();
        let error = Diagnostic::error(
            codes::SPECIFICATION_OUTPUT,
            format!("there is no field {written}"),
        );
        let help = suggest_path(written, outputs).unwrap_or_default();
        return Err(Error::of(error.with_help(help)));
    };
    let rebased = |mark: &Path| match mark.steps().strip_prefix(path.steps()) {
        Some(below) => Some(Path(below.to_vec())),
        None => path.steps().starts_with(mark.steps()).then(Path::root),
    };
    Ok(Output {
        value: value.clone(),
        sensitive: outputs.sensitive.iter().filter_map(rebased).collect(),
    })
}

/// Tells the user if the state's last command has not updated the stored outputs, or has not
/// completed.
fn note_outdated_outputs(loader: &Loader, state: &dyn StateView) -> Result<(), Error> {
    let Some(last) = crate::sync::last_command(state)? else {
        return Ok(());
    };
    let run = format!("pravo {} [txn {}]", last.command, last.id);
    if !STORING.contains(&last.command.as_str()) {
        loader.reporter.note(&format!(
            "Note: the outputs are those of the last apply, and may not reflect {run}."
        ));
    } else if last.failed > 0 || last.ended.is_none() {
        loader.reporter.note(&format!(
            "Note: {run} has not completed, so some outputs may be from before it."
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_its_marks_follow_a_selection() {
        let outputs = published::decode(include_bytes!(
            "../../../../../tests/fixtures/format-1.project-outputs"
        ))
        .unwrap();
        let at = |path: &str| {
            select(
                &outputs,
                &path.parse::<Address>().unwrap().segments(),
                Some(path),
            )
            .map(|found| (found.value, found.sensitive))
        };
        assert_eq!(at("zones[0]").unwrap(), (Value::from("a"), vec![]));
        assert_eq!(
            at("login.user").unwrap(),
            (Value::from("admin"), vec![Path::root()])
        );
        assert!(at("zones[1]").is_err());
    }
}
