//! Turns the messages and failures of providers into diagnostics.

use pravo_diag::{Diagnostic, Label, Message, Severity, Subcommand, codes, message};
use pravo_model::front_end::Locator;
use pravo_model::provider::{
    Called, FailureKind, ProviderDiagnostic, ProviderFailure, message_from_provider,
};
use pravo_model::schema::Block;
use pravo_model::{Address, Path, Value};
use pravo_secrets::Secrets;

use crate::secrets::marks;
use crate::validity::Problem;

/// The code of the error for a deferred reply. A plan holds the address back instead of failing.
pub(crate) const DEFERRED: &str = "provider.deferred";

/// The code of the error for a call that lacked a grant.
pub const DENIED: &str = "provider.denied";

/// The code of the error for a call that has failed.
fn failure_code(kind: FailureKind) -> &'static str {
    match kind {
        FailureKind::Unavailable => "provider.unavailable",
        FailureKind::Crashed => "provider.crashed",
        FailureKind::TimedOut => "provider.timed_out",
        FailureKind::Limit => "provider.limit",
        FailureKind::Denied => DENIED,
        FailureKind::Invalid => "provider.invalid",
        FailureKind::Cancelled => "provider.cancelled",
    }
}

/// Whether a diagnostic passes on text that a provider has written: a message of its own, or what
/// it printed before it failed.
pub fn quotes_provider(diagnostic: &Diagnostic) -> bool {
    const WITH_OUTPUT: [FailureKind; 6] = [
        FailureKind::Unavailable,
        FailureKind::Crashed,
        FailureKind::TimedOut,
        FailureKind::Limit,
        FailureKind::Invalid,
        FailureKind::Cancelled,
    ];
    let code = diagnostic.code.as_str();
    code.ends_with(codes::REJECTED_SUFFIX)
        || code.ends_with(codes::WARNING_SUFFIX)
        || [codes::PLAN_DEPRECATED, DEFERRED].contains(&code)
        || WITH_OUTPUT.map(failure_code).contains(&code)
}

/// Builds the diagnostics for one address, with its secrets removed. They have a path, which
/// [`locate`] later turns into a position.
#[derive(Clone)]
pub(crate) struct DiagnosticReporter {
    pub(crate) address: Address,
    secrets: Secrets,
    sensitive: Vec<Path>,
}

/// The operation that a provider is asked for. It is the first part of the codes of its
/// diagnostics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallPhase {
    Configure,
    Validate,
    Upgrade,
    Read,
    Import,
    Plan,
    Apply,
    Ephemeral,
    Move,
    Action,
}

impl CallPhase {
    fn name(self) -> &'static str {
        match self {
            CallPhase::Configure => "configure",
            CallPhase::Validate => "validate",
            CallPhase::Upgrade => "upgrade",
            CallPhase::Read => "read",
            CallPhase::Import => "import",
            CallPhase::Plan => "plan",
            CallPhase::Apply => "apply",
            CallPhase::Ephemeral => "ephemeral",
            CallPhase::Move => "move",
            CallPhase::Action => "action",
        }
    }
}

/// Something failed, and the reason has been added to the caller's diagnostics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Failed;

/// Adds a source position to each diagnostic that has a path but no position.
pub(crate) fn locate(diagnostics: &mut [Diagnostic], locator: &dyn Locator) {
    for diagnostic in diagnostics
        .iter_mut()
        .filter(|diagnostic| diagnostic.labels.is_empty() && !diagnostic.path.is_empty())
    {
        if let Some(written) = locator.written_path(&diagnostic.path) {
            diagnostic.path = written;
        }
        let place = locator.locate(&diagnostic.path).map(|span| Label {
            span,
            message: String::new(),
        });
        diagnostic.labels.extend(place);
    }
}

/// Lists the first few addresses for a message, as in `a, b, c, d, e and 3 more`.
pub(crate) fn some_of(addresses: &[Address]) -> String {
    const MOST_NAMED: usize = 5;
    let named: Vec<&str> = addresses
        .iter()
        .take(MOST_NAMED)
        .map(Address::as_str)
        .collect();
    let named = named.join(", ");
    if addresses.len() > MOST_NAMED {
        format!("{named} and {} more", addresses.len() - MOST_NAMED)
    } else {
        named
    }
}

/// Removes secrets from a message, and from the arguments of its commands.
pub(crate) fn redact_message(secrets: &Secrets, message: &Message) -> Message {
    let as_whole = secrets.redact(message);
    let by_parts = message.map_text(|text| secrets.redact(text));

    // A secret that overlaps a command is found only in the whole text. Hiding the secret matters
    // more than keeping the command typed.
    if by_parts == as_whole {
        by_parts
    } else {
        as_whole.into()
    }
}

/// Joins messages with line breaks, and drops the white space at the end.
pub(crate) fn join_lines<'m>(lines: impl IntoIterator<Item = &'m Message>) -> Message {
    let joined = Message::join(lines, "\n");
    let length = joined.trim_end().len();

    let mut trimmed = Message::default();
    for part in joined.parts() {
        let room = length.saturating_sub(trimmed.len());
        match part.mention {
            Some(mention) => trimmed.push(mention.clone()),
            None => trimmed.push_str(part.text.get(..room).unwrap_or(part.text)),
        }
    }
    trimmed
}

impl DiagnosticReporter {
    pub(crate) fn new(address: &Address) -> Self {
        Self {
            address: address.clone(),
            secrets: Secrets::default(),
            sensitive: Vec::new(),
        }
    }

    /// Keeps parts of a value out of all messages, except for the names that `schemas` declare.
    pub(crate) fn hide(&mut self, value: &Value, sensitive: &[Path], schemas: &[&Block]) {
        self.secrets.add_parts(value, sensitive, schemas);
        self.sensitive.extend_from_slice(sensitive);
    }

    /// The secrets that it keeps out of messages.
    pub(crate) fn secrets(&self) -> &Secrets {
        &self.secrets
    }

    /// Whether showing an object's id would reveal a secret.
    pub(crate) fn is_secret_id(&self, id: &str) -> bool {
        marks::touch(&self.sensitive, &Path::attribute("id"))
            || self.secrets.occur_in(id)
            || self.secrets.have_checksum(id)
    }

    /// Removes the secrets from a provider's message.
    pub(crate) fn redact(&self, text: &str) -> String {
        self.secrets.redact(text)
    }

    /// The error for a provider that cannot respond until other changes are applied.
    pub(crate) fn deferred(&self, reason: &str) -> Diagnostic {
        let diagnostic = Diagnostic::error(
            DEFERRED,
            format!("{} is deferred by its provider", self.address),
        )
        .with_detail(message_from_provider(&self.redact(reason)));
        self.locate(
            diagnostic.with_help(message!(
                "{} plans it again once the other changes are applied",
                Subcommand::Apply
            )),
            &Path::root(),
        )
    }

    /// The CUE path of an attribute.
    pub(crate) fn path(&self, path: &Path) -> String {
        match path.steps().first() {
            None => self.address.to_string(),
            Some(pravo_model::PathStep::Attribute(_) | pravo_model::PathStep::Key(_)) => {
                format!("{}.{path}", self.address)
            }
            Some(_) => format!("{}{path}", self.address),
        }
    }

    fn locate(&self, diagnostic: Diagnostic, path: &Path) -> Diagnostic {
        diagnostic.with_path(self.path(path))
    }

    /// Converts a diagnostic from the provider.
    pub(crate) fn convert(&self, phase: CallPhase, reported: ProviderDiagnostic) -> Diagnostic {
        // The cause names a server, so it too comes from the text without secrets.
        let reported = ProviderDiagnostic {
            summary: self.redact(&reported.summary),
            detail: self.redact(&reported.detail),
            ..reported
        };
        let cause = reported.cause();

        let summary = if reported.summary.is_empty() {
            "the provider gave no reason".into()
        } else {
            message_from_provider(&reported.summary)
        };
        let diagnostic = if reported.error {
            Diagnostic::error(
                format!("{}{}", phase.name(), codes::REJECTED_SUFFIX),
                summary,
            )
        } else {
            Diagnostic::warning(
                format!("{}{}", phase.name(), codes::WARNING_SUFFIX),
                summary,
            )
        };
        let about_import = phase == CallPhase::Import && reported.path.steps().is_empty();
        let path = if about_import {
            Path::attribute("$import")
        } else {
            reported.path
        };
        let diagnostic = Diagnostic {
            cause,
            detail: message_from_provider(&reported.detail),
            ..diagnostic
        };
        self.locate(diagnostic, &path)
    }

    /// The error for a failed call.
    pub(crate) fn failed(&self, failure: &ProviderFailure) -> Diagnostic {
        let failure = ProviderFailure {
            kind: failure.kind,
            message: redact_message(&self.secrets, &failure.message),
            detail: redact_message(&self.secrets, &failure.detail),
        };
        let summary = message!("{}: {}", self.address, failure.message);
        let diagnostic = Diagnostic {
            cause: failure.cause(),
            detail: failure.detail,
            ..Diagnostic::error(failure_code(failure.kind), summary)
        };
        self.locate(diagnostic, &Path::root())
    }

    /// The warning for using something that is deprecated.
    pub(crate) fn deprecated(&self, path: &Path, what: &str, reason: &str) -> Diagnostic {
        self.locate(
            Diagnostic::warning(codes::PLAN_DEPRECATED, format!("{}: {what}", self.address))
                .with_detail(reason),
            path,
        )
    }

    /// The error for a body that does not match its schema.
    pub(crate) fn misconfigured(&self, problem: &Problem) -> Diagnostic {
        self.locate(
            Diagnostic::error(
                "validate.invalid",
                format!("{}: {}", self.address, problem.message),
            ),
            &problem.path,
        )
    }

    /// The error for a provider that violated the protocol.
    pub(crate) fn bug(&self, package: &str, what: &str, problems: &[Problem]) -> Diagnostic {
        let line = |Problem { path, message }: &Problem| match path.steps() {
            [] => self.redact(message),
            _ if marks::touch(&self.sensitive, path) => {
                format!("{path}: (details are hidden because the value is sensitive)")
            }
            _ => format!("{path}: {}", self.redact(message)),
        };
        let lines: Vec<String> = problems.iter().map(line).collect();
        let path = problems
            .first()
            .map_or_else(Path::root, |problem| problem.path.clone());
        let diagnostic = Diagnostic::error(
            "provider.contradiction",
            format!("{}: {what}", self.address),
        )
        .with_detail(lines.join("\n"))
        .with_help(format!(
            "this is a bug in the provider {package}; please report it to its authors"
        ));
        self.locate(diagnostic, &path)
    }

    /// Adds the diagnostics of a reply to `diagnostics` and returns its value. Fails if any of them
    /// is an error.
    pub(crate) fn optional<T>(
        &self,
        phase: CallPhase,
        called: Called<T>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<Option<T>, Failed> {
        match called {
            Err(failure) => {
                diagnostics.push(self.failed(&failure));
                Err(Failed)
            }
            Ok(reply) => {
                let failed = reply.has_errors();
                diagnostics.extend(
                    reply
                        .diagnostics
                        .into_iter()
                        .map(|reported| self.convert(phase, reported)),
                );
                if failed { Err(Failed) } else { Ok(reply.value) }
            }
        }
    }

    /// Like [`DiagnosticReporter::optional`], for a reply that must have a value. `what` says what
    /// the provider has done, as in "read an object", for the error about a missing value.
    pub(crate) fn required<T>(
        &self,
        package: &str,
        phase: CallPhase,
        what: &str,
        called: Called<T>,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Result<T, Failed> {
        match self.optional(phase, called, diagnostics)? {
            Some(value) => Ok(value),
            None => {
                diagnostics.push(self.bug(
                    package,
                    &format!("the provider {what} without a result"),
                    &[],
                ));
                Err(Failed)
            }
        }
    }
}

/// Turns the errors of a read that may fail into warnings.
pub(crate) fn tolerate(diagnostics: &mut [Diagnostic]) {
    for diagnostic in diagnostics {
        diagnostic.severity = Severity::Warning;
    }
}
