//! Interprets the API server's errors. If Kubernetes has no code for a condition, this is the only
//! module that matches on its wording.

use std::fmt;

use serde::Deserialize;

use crate::fields::conflict::FieldConflict;

/// `meta/v1.Status`.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Status {
    pub code: u16,
    pub message: String,
    #[serde(default)]
    pub details: Details,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Details {
    kind: String,
    name: String,
    causes: Vec<Cause>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Cause {
    reason: String,
    pub message: String,
    pub field: String,
}

/// A field that a kind does not have, or that has the wrong type.
pub struct SchemaMismatch<'s> {
    pub field: &'s str,
    problem: &'s str,
}

impl SchemaMismatch<'_> {
    pub fn is_undeclared(&self) -> bool {
        self.problem.starts_with("field not declared")
    }

    /// The type that the field needs: `numeric`, `boolean`, `map`, `list` or `string`.
    pub fn expected(&self) -> Option<&str> {
        self.problem
            .strip_prefix("expected ")?
            .split([' ', ','])
            .next()
    }
}

/// The phrases that validation uses for an immutable field.
const IMMUTABLE: [&str; 10] = [
    "immutable",
    "may not change",
    "may not be changed",
    "cannot change",
    "cannot be changed",
    "can not be modified",
    "forbidden: updates to ",
    "pod updates may not",
    "failed rule: self == oldself",
    "failed rule: oldself == self",
];

/// The phrases that admission control uses if a Pod refers to something that does not exist.
const MISSING_FOR_A_POD: [(&str, &str); 3] = [
    ("error looking up service account", "its ServiceAccount"),
    ("no PriorityClass with name", "its PriorityClass"),
    ("pod rejected: RuntimeClass", "its RuntimeClass"),
];

/// The phrases that validation uses for a value that is wrong whatever the other fields are.
const MALFORMED: [&str; 6] = [
    "regex used for validation",
    "must be between",
    "must be greater than or equal to 0",
    "must be no more than",
    "must contain",
    " in body should ",
];

const CAUSES_SHOWN: usize = 10;

impl Cause {
    /// Whether the field's own value is wrong, whatever the other fields are.
    pub fn is_self_contained(&self) -> bool {
        matches!(
            &*self.reason,
            "FieldValueNotSupported" | "FieldValueTooLong"
        ) || self.message == "Required value" && self.field.ends_with(".image")
            || MALFORMED.iter().any(|words| self.message.contains(words))
    }

    /// Whether the cause says that its field cannot be changed.
    pub fn is_immutable(&self) -> bool {
        // Values may contain any phrase. They are quoted before the explanation, or in a diff on
        // the following lines.
        let line = self.message.lines().next().unwrap_or_default();
        let explanation = match self.reason.as_str() {
            "FieldValueForbidden" => line,
            "FieldValueInvalid" => {
                let value_endings = ["\": ", "}: ", "]: "];
                let end_of_value = value_endings.iter().filter_map(|end| line.rfind(end)).max();
                &line[end_of_value.unwrap_or(0)..]
            }
            _ => return false,
        };
        IMMUTABLE
            .iter()
            .any(|words| explanation.to_lowercase().contains(words))
    }

    /// Parses `conflict with "MANAGER"[ with subresource "NAME"][ using VERSION[ at TIME]]`.
    fn conflict(&self) -> FieldConflict {
        let party = self.message.trim_start_matches("conflict with ");
        let (manager, rest) = quoted(party).unwrap_or((party.to_owned(), ""));
        let (subresource, rest) = rest
            .strip_prefix(" with subresource ")
            .and_then(quoted)
            .unwrap_or((String::new(), rest));
        let using = rest
            .strip_prefix(" using ")
            .and_then(|rest| rest.split(' ').next())
            .map(str::to_owned);
        FieldConflict {
            manager,
            subresource,
            using,
            field: self.field.clone(),
        }
    }
}

/// The quoted string at the start of a text, and the rest.
fn quoted(text: &str) -> Option<(String, &str)> {
    let mut strings = serde_json::Deserializer::from_str(text).into_iter();
    Some((strings.next()?.ok()?, text.get(strings.byte_offset()..)?))
}

impl Status {
    /// Whether this is a validation error, and `wanted` accepts all of its causes.
    fn has_only(&self, wanted: impl Fn(&Cause) -> bool) -> bool {
        self.code == 422
            && !self.details.causes.is_empty()
            && self.details.causes.iter().all(wanted)
    }

    /// The immutable fields, if nothing else is wrong. A replacement must not be used to get around
    /// an admission webhook.
    pub fn immutable_fields(&self) -> Option<Vec<&str>> {
        let is_immutable =
            self.has_only(Cause::is_immutable) && !self.message.starts_with("admission webhook");
        is_immutable.then(|| {
            self.details
                .causes
                .iter()
                .map(|cause| &*cause.field)
                .collect()
        })
    }

    /// The refusal reduced to its immutable fields, if it has any.
    pub fn only_immutable(&self) -> Option<Self> {
        let mut reduced = self.clone();
        reduced.details.causes.retain(Cause::is_immutable);
        reduced.immutable_fields().is_some().then_some(reduced)
    }

    /// The fields that validation refused for a reason other than being immutable.
    pub fn invalid_fields(&self) -> Vec<&str> {
        if self.code != 422 || self.message.starts_with("admission webhook") {
            return Vec::new();
        }
        self.details
            .causes
            .iter()
            .filter(|cause| !cause.field.is_empty() && !cause.is_immutable())
            .map(|cause| &*cause.field)
            .collect()
    }

    /// The first field that the refusal is about, in the server's notation.
    pub fn field(&self) -> Option<&str> {
        if self.is_schema_mismatch() {
            return self
                .schema_mismatches()
                .next()
                .map(|mismatch| mismatch.field);
        }
        self.details
            .causes
            .iter()
            .map(|cause| &*cause.field)
            .find(|field| !field.is_empty())
    }

    /// Parses `failed to create typed patch object (…): .spec.replica: field not declared in
    /// schema`, or `…): errors:` and a line for each.
    pub fn schema_mismatches(&self) -> impl Iterator<Item = SchemaMismatch<'_>> {
        let errors = match self.message.split_once("): ") {
            Some((_, errors)) if self.is_schema_mismatch() => errors,
            _ => "",
        };
        errors.lines().filter_map(|line| {
            let (field, problem) = line.trim_start().split_once(": ")?;
            field
                .starts_with('.')
                .then_some(SchemaMismatch { field, problem })
        })
    }

    /// Whether validation has refused the object, and says for which fields.
    pub fn names_fields(&self) -> bool {
        self.has_only(|cause| !cause.field.is_empty())
    }

    /// The refusal with only the schema mismatches that `wanted` accepts, or `None` if none are
    /// left. The new message must stay in a form that `schema_mismatches` can parse.
    pub fn with_schema_mismatches(&self, wanted: impl Fn(&SchemaMismatch) -> bool) -> Option<Self> {
        let lines: Vec<_> = self
            .schema_mismatches()
            .filter(wanted)
            .map(|SchemaMismatch { field, problem }| format!("{field}: {problem}"))
            .collect();
        let (start, _) = self.message.split_once("): ")?;
        (!lines.is_empty()).then(|| Self {
            message: format!("{start}): {}", lines.join("\n")),
            ..self.clone()
        })
    }

    /// The refusal with only some of its causes, unless there are none.
    pub fn with_causes(&self, wanted: impl Fn(&Cause) -> bool) -> Option<Self> {
        let mut reduced = self.clone();
        reduced.details.causes.retain(wanted);
        let first = reduced.details.causes.first()?;
        if reduced.details.causes.len() < self.details.causes.len() {
            // What precedes the causes tells a webhook from the server's own validation.
            let (start, _) = self.message.split_once(": ").unwrap_or_default();
            reduced.message = format!("{start}: {}: {}", first.field, first.message);
        }
        Some(reduced)
    }

    /// Whether the user may not write such objects at all.
    pub fn is_write_denied(&self) -> bool {
        self.code == 403
            && ["cannot patch resource", "cannot create resource"]
                .iter()
                .any(|words| self.message.contains(words))
    }

    pub fn conflicts(&self) -> Vec<FieldConflict> {
        self.details
            .causes
            .iter()
            .filter(|cause| cause.reason == "FieldManagerConflict")
            .map(Cause::conflict)
            .collect()
    }

    pub fn missing_namespace(&self) -> Option<&str> {
        (self.code == 404 && self.details.kind == "namespaces").then_some(&self.details.name)
    }

    /// The object that has to exist first.
    pub fn missing(&self) -> Option<String> {
        match (self.code, &self.details) {
            (404, Details { name, .. }) if name.is_empty() => Some("its kind".to_owned()),
            (404, Details { kind, name, .. }) if kind == "namespaces" => {
                Some(format!("the namespace {name}"))
            }
            (404, Details { kind, name, .. }) => Some(format!("{kind}/{name}")),
            (403, _) => MISSING_FOR_A_POD
                .iter()
                .find(|(words, _)| self.message.contains(words))
                .map(|(_, what)| (*what).to_owned()),
            _ => None,
        }
    }

    /// Whether the manifest does not fit the schema of its kind.
    pub fn is_about_schema(&self) -> bool {
        self.is_schema_mismatch() || self.has_only(|cause| !cause.reason.is_empty())
    }

    /// Whether the manifest has an unknown field or a wrong type. The server reports those with
    /// status 500.
    pub fn is_schema_mismatch(&self) -> bool {
        self.code == 500
            && [
                "failed to create typed patch object",
                "failed to convert new object",
            ]
            .iter()
            .any(|words| self.message.starts_with(words))
    }

    pub fn is_webhook_down(&self) -> bool {
        self.code == 500 && self.message.contains("failed calling webhook")
    }

    /// Whether the same request may succeed later.
    pub fn is_transient(&self) -> bool {
        matches!(self.code, 429 | 500..) && !self.is_schema_mismatch()
    }

    /// Whether the copy of an object was refused only for its name.
    pub fn is_about_being_a_copy(&self) -> bool {
        self.code == 409 || self.has_only(|cause| cause.field == "metadata.name")
    }

    /// Whether the copy of an object lacks quota, an address or a port, which the original may be
    /// holding.
    pub fn is_about_allocation(&self) -> bool {
        self.code == 403 && self.message.contains("exceeded quota")
            || self.has_only(|cause| cause.message.ends_with("already allocated"))
    }

    pub fn advice(&self) -> &'static str {
        match self.code {
            401 => "The kubeconfig's credential is wrong or has expired; log in again.",
            _ if self.is_write_denied() => "Apply with a user that has this permission.",
            429 => {
                "The server stayed busy; try again later, or with a lower PRAVO_LIMIT_REQUEST_RATE."
            }
            _ if self.is_webhook_down() => {
                "If this change repairs the webhook, apply that part first with --target."
            }
            _ if self.is_schema_mismatch() => {
                "The manifest does not fit its kind; kubectl explain lists the fields and their \
                 types."
            }
            _ => "",
        }
    }
}

/// Prints the first few causes on separate lines if there are several, and otherwise the server's
/// message.
impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let causes = &self.details.causes;
        if causes.len() < 2 || !self.has_only(|cause| !cause.field.is_empty()) {
            return f.write_str(self.message.trim_end());
        }
        write!(
            f,
            "{} fields are invalid{}",
            causes.len(),
            if causes.len() > CAUSES_SHOWN {
                ", among them"
            } else {
                ""
            }
        )?;
        causes
            .iter()
            .take(CAUSES_SHOWN)
            .try_for_each(|cause| write!(f, "\n  {}: {}", cause.field, cause.message.trim_end()))
    }
}
