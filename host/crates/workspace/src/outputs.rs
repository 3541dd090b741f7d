//! The outputs of a Terraform project.
//!
//! Outputs are evaluated when they are read. If an apply was given variables, a later command would
//! lack them and get other values. Such an apply stores the outputs instead. It cannot store the
//! variables, because they may be a provider's credentials.

use std::collections::BTreeSet;

use pravo_cue::session::quote;
use pravo_diag::Diagnostic;
use pravo_model::specification::Output;
use pravo_model::state::{Annotation, AnnotationKey, StateView};
use pravo_model::{Address, Path, PathStep, Segment, Value};

use crate::project::is_plain_project;
use crate::values::some_of;
use crate::{Error, Workspace, published};

/// The field that has the outputs.
const PROJECT: &str = "$terraform";

impl Workspace {
    /// The outputs of the project, if it has any.
    #[doc(hidden)]
    pub async fn project_outputs(&self) -> Result<Option<Output>, Error> {
        if self
            .root()
            .project()
            .is_none_or(|tree| tree.module.outputs.is_empty())
        {
            return Ok(None);
        }
        self.field(PROJECT).await.map(Some)
    }

    /// The change that an apply has to make to the stored outputs. `remain` is false after
    /// everything has been destroyed.
    pub(crate) async fn outputs_to_store(&self, remain: bool) -> Result<Option<Annotation>, Error> {
        if self.root().project().is_none() {
            return Ok(None);
        }
        let bytes = if remain && self.loaded.variables.are_given {
            Some(published::encode(&self.known_outputs().await)?)
        } else {
            None
        };
        Ok(AnnotationKey::ProjectOutputs.update(&*self.view()?, bytes)?)
    }

    /// Outputs that cannot be evaluated count as unknown, because they must not fail the apply.
    async fn known_outputs(&self) -> Output {
        let Ok(Some(Output {
            value: Value::Map(mut values),
            sensitive,
        })) = self.project_outputs().await
        else {
            return Output {
                value: Value::Map(Default::default()),
                sensitive: Vec::new(),
            };
        };
        values.retain(|_, value| value.is_wholly_known());
        Output {
            value: Value::Map(values),
            sensitive,
        }
    }

    /// What `pravo output` shows in a project.
    pub(crate) async fn output_of_project(
        &self,
        state: &dyn StateView,
        path: Option<&str>,
    ) -> Result<Output, Error> {
        let (root, fields) = (self.root(), self.root().field_names());
        let declared: BTreeSet<&str> = root
            .project()
            .iter()
            .flat_map(|tree| tree.module.outputs.keys())
            .map(|name| &**name)
            .collect();
        // The name of an output need not be an identifier in CUE.
        let path = path.map(|path| {
            if declared.contains(path) && !fields.contains(path) && !is_field(path) {
                quote(path)
            } else {
                path.to_owned()
            }
        });
        let path = path.as_deref();
        let Some(stored) = self.stored_outputs(state, &declared)? else {
            self.note_unset_variables();
            return self.field_in(state, path).await;
        };
        let is_output = |name: &str| declared.contains(name) && !fields.contains(name);
        match path
            .map(|path| {
                path.parse::<Address>()
                    .map(|address| address.segments())
                    .unwrap_or_default()
            })
            .as_deref()
        {
            None if is_plain_project(root) => Ok(stored),
            None => Ok(overlay(
                self.field_in(state, None).await?,
                stored,
                is_output,
            )),
            Some([Segment::Field(first), rest @ ..]) if first == PROJECT => {
                select(&stored, rest, path)
            }
            Some(all @ [Segment::Field(first), ..]) if is_output(first) => {
                select(&stored, all, path)
            }
            Some(_) => self.field_in(state, path).await,
        }
    }

    /// The declared outputs as they were stored, unless this command has options for variables. One
    /// that is new is unknown.
    fn stored_outputs(
        &self,
        state: &dyn StateView,
        declared: &BTreeSet<&str>,
    ) -> Result<Option<Output>, Error> {
        let Some(bytes) = AnnotationKey::ProjectOutputs
            .read(state)?
            .filter(|_| self.loader.parameters.variables.is_empty())
        else {
            return Ok(None);
        };
        let Output {
            value,
            mut sensitive,
        } = published::decode(&bytes)?;
        // An output may have been marked since.
        let marked = self
            .root()
            .project()
            .into_iter()
            .flat_map(|tree| tree.module.outputs.values())
            .filter(|output| output.sensitive);
        sensitive.extend(marked.map(|output| Path::attribute(&*output.name)));
        if let Some(last) = state
            .last_transaction()?
            .filter(|last| !["apply", "destroy", "import"].contains(&last.command.as_str()))
        {
            let note = format!(
                "Note: the outputs are those of the last apply, and do not reflect pravo {} [txn \
                 {}].",
                last.command, last.id
            );
            self.loader.reporter.note(&note);
        }
        let stored = |name: &str| {
            value
                .as_map()
                .and_then(|values| values.get(name))
                .cloned()
                .unwrap_or(Value::Unknown)
        };
        Ok(Some(Output {
            value: Value::Map(
                declared
                    .iter()
                    .map(|name| ((*name).into(), stored(name)))
                    .collect(),
            ),
            sensitive,
        }))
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
}

fn is_field(name: &str) -> bool {
    name.parse::<Address>()
        .is_ok_and(|address| matches!(address.segments().as_slice(), [Segment::Field(_)]))
}

/// Replaces the project's outputs among the fields of the whole specification.
fn overlay(mut all: Output, stored: Output, is_output: impl Fn(&str) -> bool) -> Output {
    if let (Value::Map(fields), Value::Map(outputs)) = (&mut all.value, stored.value) {
        fields.extend(outputs.into_iter().filter(|(name, _)| is_output(name)));
    }
    all.sensitive.extend(stored.sensitive);
    all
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
        return Err(Error::of(Diagnostic::error(
            "specification.output",
            format!("there is no field {}", written.unwrap_or_default()),
        )));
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_its_marks_follow_a_selection() {
        let outputs = published::decode(include_bytes!(
            "../../../../tests/fixtures/format-1.project-outputs"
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
