//! Confinement: the variables, files and ports of a process, from its package's defaults and its instance's `$allow`.

#![cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "only Linux enforces files and ports"))]

pub(crate) mod environment;
mod files;
#[cfg(target_os = "linux")]
mod landlock;
mod ports;
mod profile;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_model::Value;
use pravo_model::capability::{Access, Allow};

use self::environment::{Environment, Variables, read_settings};
use self::files::Files;
#[cfg(target_os = "linux")]
use self::landlock::{restrict_thread, support};
pub use self::profile::default_grants;
pub(crate) use self::profile::variable_prefix;
use crate::error::Result;
use crate::program::Program;

/// Names the packages, separated by commas, that the operator runs without confinement.
const UNCONFINED: &str = "PRAVO_UNCONFINED";

const DNS: u16 = 53;

/// What the system can confine; each includes the one before.
#[derive(PartialEq, Eq)]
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
fn restrict_thread(_: &Policy, _: &Path) -> Result<(), std::convert::Infallible> {
    Ok(())
}

/// One line on what this system confines of a binary provider, and what it cannot.
pub fn confinement() -> String {
    let (system, confined, open) = match support() {
        Support::Sockets => ("Linux with landlock", "environment, files, Unix sockets and TCP ports", "hosts or UDP"),
        Support::Ports => ("Linux with landlock", "environment, files and TCP ports", "hosts, UDP or Unix sockets"),
        Support::Files => ("Linux with landlock before 6.7", "environment and files", "ports or hosts"),
        Support::None if cfg!(target_os = "linux") => ("Linux without landlock", "environment", "files, ports or hosts"),
        Support::None => (std::env::consts::OS, "environment", "files, ports or hosts"),
    };
    let exempt = Environment::current().text(UNCONFINED).map(|names| format!(" {UNCONFINED} exempts {names}.")).unwrap_or_default();
    format!("On this system ({system}) binary providers are confined in {confined}, but not in {open}.{exempt}")
}

/// Advice for a provider's error that the confinement may have caused. The kernel tells only the provider, so its text is all there is.
pub(crate) fn hint(error: &str) -> Option<&'static str> {
    if !error.contains(": permission denied") || support() == Support::None {
        None
    } else if error.contains("dial tcp") {
        Some("pravo confines this provider. To grant a port, write $allow: net: [\"HOST:PORT\"] on its instance and run pravo init.")
    } else {
        Some(
            "pravo confines this provider. To grant a path, write $allow: fs: [{path: \"DIRECTORY\", access: \"read\" or \"write\"}] on its instance and run pravo init.",
        )
    }
}

/// An empty list in `$allow` takes the package's defaults of that kind away.
fn is_revoked<T>(list: Option<&BTreeSet<T>>) -> bool {
    list.is_some_and(BTreeSet::is_empty)
}

/// What one process may do.
pub(crate) struct Policy {
    pub(crate) environment: Variables,
    files: Vec<(PathBuf, Access)>,
    /// The TCP ports that it may connect to; `None` for all.
    ports: Option<BTreeSet<u16>>,
    is_exempt: bool,
}

impl Policy {
    pub(crate) fn new(program: &Program, allow: &Allow, config: &Value) -> Result<Self> {
        Self::within(&Environment::current(), program, allow, config)
    }

    fn within(outer: &Environment, program: &Program, allow: &Allow, config: &Value) -> Result<Self> {
        if outer.text(UNCONFINED).is_some_and(|names| names.split(',').any(|name| name.trim().eq_ignore_ascii_case(&program.name))) {
            return Ok(Self { environment: outer.0.clone(), files: Vec::new(), ports: None, is_exempt: true });
        }
        let mut environment = outer.granted(&program.name, allow);
        let proxies = outer.matching(profile::PROXY_VARIABLES);

        let mut files = Files::new(program, outer);
        let settings = settings(&program.name, &environment, &files);
        if !is_revoked(allow.fs.as_ref()) {
            files.add_credentials(&settings);
            files.add_named_by(&environment);
        }
        allow.fs.iter().flatten().try_for_each(|grant| files.add_allowed(grant))?;

        let mut ports: Option<BTreeSet<u16>> = match &allow.net {
            Some(hosts) => hosts.iter().map(|host| host.port()).collect(),
            None => profile::ports(&program.name).map(|usual| {
                usual.into_iter().chain(ports::in_value("", config)).chain(named_ports(&environment)).chain(ports::in_text(&settings)).collect()
            }),
        };
        if let Some(ports) = ports.as_mut().filter(|ports| !ports.is_empty()) {
            ports.extend(named_ports(&proxies).chain([DNS]));
        }

        environment
            .extend([proxies, outer.matching(profile::SYSTEM_VARIABLES), outer.matching(profile::CERTIFICATE_VARIABLES)].into_iter().flatten());
        tracing::debug!(provider = program.name, variables = ?environment.keys(), ?ports, files = ?files.grants, "confining a provider");
        Ok(Self { environment, files: files.grants, ports, is_exempt: false })
    }

    /// Runs `spawn` on a thread of its own that is confined, with write access to `private`. A child inherits that, and pravo does not.
    pub(crate) fn confined<T: Send>(&self, private: &Path, spawn: impl FnOnce() -> T + Send) -> Result<T, String> {
        if self.is_exempt {
            return Ok(spawn());
        }
        let restricted = || restrict_thread(self, private).map(|()| spawn()).map_err(|error| format!("it cannot be confined: {error}"));
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, restricted).map_err(|error| pravo_diag::reason(&error))?;
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }
}

/// The text of the package's files of settings, in their usual places and where its variables move them.
fn settings(package: &str, granted: &Variables, files: &Files<'_>) -> String {
    let moved = ["AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "KUBECONFIG", "KUBE_CONFIG_PATH", "KUBE_CONFIG_PATHS"];
    let mut lists: Vec<&str> = profile::words(package, |profile| profile.settings).collect();
    lists.extend(moved.into_iter().filter_map(|name| granted.get(name)?.to_str()));
    lists.into_iter().flat_map(|list| files.paths_in(list)).map(|path| read_settings(&path) + "\n").collect()
}

fn named_ports(variables: &Variables) -> impl Iterator<Item = u16> {
    variables.iter().flat_map(|(name, value)| ports::in_setting(name, &value.to_string_lossy()))
}
