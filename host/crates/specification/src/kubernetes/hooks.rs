//! Helm's hooks: objects that `helm template` prints, but that Helm only creates at certain points
//! in the life of a release.

use pravo_diag::{Diagnostic, Span};

use super::CODE;

/// The annotation that lists the events of a hook. The names of a hook's other annotations start
/// with it.
pub(super) const ANNOTATION: &str = "helm.sh/hook";

const TESTS: [&str; 3] = ["test", "test-success", "test-failure"];
const INSTALLS: [&str; 4] = ["pre-install", "post-install", "pre-upgrade", "post-upgrade"];

/// How many hooks an error points to.
const MOST_SHOWN: usize = 5;

/// What a bundle does with hooks: the argument `hooks=` of `@embed`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Hooks {
    #[default]
    Refuse,
    Skip,
    /// Install and upgrade hooks become ordinary objects.
    Apply,
}

/// What happens to one hook.
pub(super) enum HookVerdict {
    Refuse,
    Skip,
    Apply,
}

impl Hooks {
    pub(crate) fn parse(argument: &str) -> Result<Self, String> {
        match argument {
            "skip" => Ok(Self::Skip),
            "apply" => Ok(Self::Apply),
            _ => Err(format!(
                "unknown value hooks={argument}; expected skip or apply"
            )),
        }
    }

    /// Decides about a hook, given the value of its annotation.
    pub(super) fn decide(self, events: &str) -> HookVerdict {
        let mut events = events
            .split(',')
            .map(|event| event.trim().to_ascii_lowercase());
        match self {
            Self::Refuse if !events.all(|event| TESTS.contains(&event.as_str())) => {
                HookVerdict::Refuse
            }
            Self::Apply if events.any(|event| INSTALLS.contains(&event.as_str())) => {
                HookVerdict::Apply
            }
            _ => HookVerdict::Skip,
        }
    }
}

/// The error for the hooks that were refused, each with its name and the position of its
/// annotation.
pub(super) fn refusal(hooks: &[(String, Span)]) -> Option<Diagnostic> {
    let summary = match hooks {
        [] => return None,
        [(name, _)] => format!("{name} is a Helm hook, which pravo does not run"),
        _ => format!(
            "{} objects are Helm hooks, which pravo does not run",
            hooks.len()
        ),
    };
    let help = "to leave hooks out, add hooks=skip to @embed or use `helm template --no-hooks`\n\
        to manage install and upgrade hooks as ordinary objects, add hooks=apply; other hooks are never applied";
    Some(hooks.iter().take(MOST_SHOWN).fold(
        Diagnostic::error(CODE, summary).with_help(help),
        |error, (name, at)| error.at(*at, name),
    ))
}
