//! The diagnostics of a call, and their paths in the protocol's form.

use pravo_model::provider::{Called, ProviderDiagnostic, ProviderFailure};
use pravo_model::schema::Block;
use pravo_model::text::escape_runner_commands;
use pravo_model::{Path, PathStep, Type, Value};
use pravo_secrets::Secrets;

use super::control_characters::AcceptedStrings;
use crate::proto::diagnostic::Severity;
use crate::proto::step::Selector;
use crate::proto::{AttributePath, Diagnostic, Step};

/// Says that a call has failed, and that its [`CallReport`] has the error.
pub(super) struct Failed;

pub(super) type Outcome<T> = Result<T, Failed>;

/// Collects the diagnostics of one call.
#[derive(Default)]
pub(super) struct CallReport {
    pub(super) diagnostics: Vec<ProviderDiagnostic>,
    /// The type of the object that their paths lead into.
    pub(super) subject: Option<Type>,
    /// The sensitive values of the call and of the provider's settings.
    pub(super) secrets: Secrets,
    /// The strings whose control characters do not come from the provider, or are never printed.
    pub(super) accepted_strings: AcceptedStrings,
}

impl CallReport {
    /// Keeps parts of a value out of this call's diagnostics, and out of all refusals and the log.
    pub(super) fn hide(&mut self, value: &Value, paths: &[Path], schema: &Block) {
        self.secrets.add_parts(value, paths, &[schema]);
        for secret in paths.iter().filter_map(|path| value.get(path)) {
            self.accepted_strings.accept(secret);
        }
    }

    /// Removes the known secrets from the diagnostics that have been collected so far.
    pub(super) fn redact(&mut self) {
        for diagnostic in &mut self.diagnostics {
            for text in [&mut diagnostic.summary, &mut diagnostic.detail] {
                *text = self.secrets.redact(text);
            }
        }
    }

    pub(super) fn error(
        &mut self,
        summary: impl Into<String>,
        detail: impl Into<String>,
    ) -> Failed {
        self.error_at(Path::root(), summary, detail)
    }

    pub(super) fn error_at(
        &mut self,
        path: Path,
        summary: impl Into<String>,
        detail: impl Into<String>,
    ) -> Failed {
        self.diagnostics.push(ProviderDiagnostic {
            error: true,
            summary: summary.into(),
            detail: detail.into(),
            path,
        });
        Failed
    }

    /// Adds a failure to the report as an error.
    pub(super) fn check<T>(&mut self, result: Result<T, ProviderFailure>) -> Outcome<T> {
        result.map_err(|failure| self.error(failure.message.as_str(), failure.detail.as_str()))
    }

    /// Adds the diagnostics of a reply, and returns its value unless one of them is an error.
    pub(super) fn value<T>(&mut self, called: Called<T>) -> Outcome<T> {
        let reply = self.check(called)?;
        let has_errors = reply.has_errors();
        self.diagnostics.extend(reply.diagnostics);
        match reply.value {
            _ if has_errors => Err(Failed),
            Some(value) => Ok(value),
            None => Err(self.bug("it answered with neither a result nor an error")),
        }
    }

    /// Adds an error that blames the provider for an invalid answer.
    pub(super) fn bug(&mut self, what: &str) -> Failed {
        self.error(
            format!("the provider's answer is not valid: {what}"),
            "This is a bug in the provider.",
        )
    }

    pub(super) fn has_errors(&self) -> bool {
        self.diagnostics.iter().any(|diagnostic| diagnostic.error)
    }

    /// Converts the diagnostics to the protocol's form.
    pub(super) fn into_messages(self) -> Vec<Diagnostic> {
        let subject = self.subject.unwrap_or(Type::Dynamic);
        let convert = |diagnostic: ProviderDiagnostic| {
            let severity = if diagnostic.error {
                Severity::Error
            } else {
                Severity::Warning
            };
            Diagnostic {
                severity: severity.into(),
                summary: escape_runner_commands(&diagnostic.summary).into_owned(),
                detail: escape_runner_commands(&diagnostic.detail).into_owned(),
                attribute: Some(path(&diagnostic.path, &subject))
                    .filter(|path| !path.steps.is_empty()),
            }
        };
        self.diagnostics.into_iter().map(convert).collect()
    }
}

/// Converts as much of a path into a value of the type `kind` as Terraform can follow. The result
/// ends at a set, whose elements have no positions, and at a dynamic value, in which objects and
/// maps cannot be told apart.
pub(super) fn path(path: &Path, mut kind: &Type) -> AttributePath {
    let step = |step: &PathStep| {
        let (selector, inner) = match (kind, step) {
            (Type::Object(attributes), PathStep::Attribute(name) | PathStep::Key(name)) => (
                Selector::AttributeName(name.to_string()),
                attributes.get(name)?,
            ),
            (Type::Map(element), PathStep::Attribute(key) | PathStep::Key(key)) => {
                (Selector::ElementKeyString(key.to_string()), &**element)
            }
            (Type::List(element), PathStep::Index(index)) => (
                Selector::ElementKeyInt((*index).try_into().ok()?),
                &**element,
            ),
            _ => return None,
        };
        kind = inner;
        Some(Step {
            selector: Some(selector),
        })
    };
    AttributePath {
        steps: path.steps().iter().map_while(step).collect(),
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::json;

    use super::*;

    #[test]
    fn a_path_ends_where_terraform_cannot_follow_it() {
        let kind = json::decode_type_bytes(
            br#"["object",{"any":"dynamic","map":["map",["list",["set","string"]]]}]"#,
        )
        .unwrap();
        let steps = |steps: Vec<PathStep>| {
            let steps = path(&Path(steps), &kind).steps;
            Vec::from_iter(steps.into_iter().filter_map(|step| step.selector))
        };
        let name = |name: &str| PathStep::Attribute(name.into());
        assert_eq!(
            steps(vec![
                name("map"),
                name("key"),
                PathStep::Index(1),
                PathStep::Index(0)
            ]),
            [
                Selector::AttributeName("map".to_owned()),
                Selector::ElementKeyString("key".to_owned()),
                Selector::ElementKeyInt(1)
            ]
        );
        assert_eq!(
            steps(vec![name("any"), name("inner")]),
            [Selector::AttributeName("any".to_owned())]
        );
    }
}
