//! Confinement: which variables, files and ports a process gets, based on its package's defaults
//! and its instance's `$allow`.

#![cfg_attr(
    not(target_os = "linux"),
    allow(dead_code, reason = "only Linux enforces files and ports")
)]

mod defaults;
mod files;
mod gateway;
mod helpers;
pub(crate) mod identities;
mod isolation;
#[cfg(target_os = "linux")]
mod landlock;
mod narrowed;
pub(crate) mod places;
mod policy;
mod ports;
mod scratch;
#[cfg(target_os = "linux")]
mod seccomp;
mod secrets;
#[cfg(test)]
mod tests;
mod unreviewed;
pub(crate) mod variables;
mod watch;

use std::collections::BTreeSet;
use std::path::Path;

use pravo_files::Environment;

pub use self::defaults::default_grants;
pub(crate) use self::defaults::{is_variable_of, variable_prefix};
pub use self::isolation::{Isolation, check_full_isolation, gateway_isolation, instance_isolation};
pub(crate) use self::isolation::{Link, VARIABLE as GATEWAY_VARIABLE};
#[cfg(target_os = "linux")]
use self::landlock::support;
pub(crate) use self::policy::Policy;
pub(crate) use self::scratch::writable;

/// A comma-separated list of the packages that the operator runs without confinement.
const UNCONFINED: &str = "PRAVO_UNCONFINED";

/// What the system can confine. Each level includes the previous ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Support {
    None,
    Files,
    Ports,
    Sockets,
}

#[cfg(not(target_os = "linux"))]
fn support() -> Support {
    Support::None
}

#[cfg(not(target_os = "linux"))]
fn restrict_thread(_: &Policy, _: &Path) -> Result<(), String> {
    Ok(())
}

/// Permanently restricts the calling thread and the processes that it starts.
#[cfg(target_os = "linux")]
fn restrict_thread(policy: &Policy, private: &Path) -> Result<(), String> {
    landlock::restrict_thread(policy, policy.ports.as_ref(), private)
        .map_err(|error| error.to_string())?;
    if policy.ports.is_some() && support() >= Support::Ports {
        seccomp::restrict_thread().map_err(|error| {
            format!("the system refuses a seccomp filter ({error}); {UNCONFINED} runs it without")
        })?;
    }
    Ok(())
}

/// Describes in one line how far this system can confine a binary provider.
#[doc(hidden)]
pub fn confinement_in(environment: &Environment) -> String {
    let (system, confined, open) = match support() {
        Support::Sockets => (
            "Linux with landlock",
            "environment, files, Unix sockets and TCP ports",
            "hosts or UDP",
        ),
        Support::Ports => (
            "Linux with landlock",
            "environment, files and TCP ports",
            "hosts, UDP or Unix sockets",
        ),
        Support::Files => (
            "Linux with landlock before 6.7",
            "environment and files",
            "ports or hosts",
        ),
        Support::None if cfg!(target_os = "linux") => (
            "Linux without landlock",
            "environment",
            "files, ports or hosts",
        ),
        Support::None => (std::env::consts::OS, "environment", "files, ports or hosts"),
    };
    let exempt = environment
        .text(UNCONFINED)
        .map(|names| format!(" {UNCONFINED} exempts {names}."))
        .unwrap_or_default();
    format!(
        "On this system ({system}) binary providers are confined in {confined}, but not in \
         {open}.{exempt}"
    )
}

/// Advice for a provider error that the confinement may have caused. The kernel reports a denial
/// only to the provider, so the provider's message is the only evidence.
pub(crate) fn hint(error: &str) -> Option<&'static str> {
    if !is_denial(error) || support() == Support::None {
        None
    } else if error.contains("dial tcp") {
        Some(
            "pravo confines this provider. To grant a port, write $allow: net: [\"HOST:PORT\"] on \
             its instance \
             (for .tf files, in $terraform: $allow: PROVIDER) and run pravo init.",
        )
    } else {
        Some(
            "pravo confines this provider. To grant a path, write $allow: fs: [{path: \
             \"DIRECTORY\", access: \"read\" or \"write\"}] on its instance \
             (for .tf files, in $terraform: $allow: PROVIDER) and run pravo init.",
        )
    }
}

/// Whether a text has the wording of Go, a shell or Python for a denied file or port. A service's own
/// "Permission denied on …" matches none of them.
pub(crate) fn is_denial(text: &str) -> bool {
    text.contains(": permission denied")
        || text
            .lines()
            .any(|line| line.ends_with(": Permission denied"))
        || text.contains("[Errno 13]")
}

/// An empty list in `$allow` removes the package's defaults of that kind.
pub(crate) fn is_revoked<T>(list: Option<&BTreeSet<T>>) -> bool {
    list.is_some_and(BTreeSet::is_empty)
}

pub(crate) fn is_unconfined(environment: &Environment, package: &str) -> bool {
    environment.text(UNCONFINED).is_some_and(|names| {
        names
            .split(',')
            .any(|name| name.trim().eq_ignore_ascii_case(package))
    })
}
