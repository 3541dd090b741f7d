//! The ways in which pravo keeps a provider behind the gateway.
//! [`Root::behind_gateway`](super::root::Root::behind_gateway) selects one.

use std::process::{Command, Stdio};

use super::landlock::Restriction;
use super::parts::program;
use super::skip::skip;
use super::user::drop_privileges;

/// A value of `PRAVO_GATEWAY`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// A network namespace.
    Namespace,
    /// Seccomp notification.
    Seccomp,
    /// Landlock's port rule and a proxy.
    Landlock,
}

impl Mode {
    /// The modes that confine hosts, and that can reach a server on the loopback interface.
    pub const CONFINING: [Self; 2] = [Self::Namespace, Self::Seccomp];

    /// The value that selects it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Namespace => "namespace",
            Self::Seccomp => "seccomp",
            Self::Landlock => "landlock",
        }
    }

    /// Skips the test unless an ordinary user can have this mode on this machine.
    pub fn require(self) -> Option<()> {
        Restriction::Ports.require()?;
        if self != Self::Namespace {
            return Some(());
        }
        let mut unshare = Command::new(program("unshare")?);
        drop_privileges(
            unshare
                .args(["--map-root-user", "--net", "true"])
                .current_dir("/")
                .stderr(Stdio::null()),
        );
        if unshare.status().is_ok_and(|status| status.success()) {
            Some(())
        } else {
            skip("ordinary users cannot create network namespaces")
        }
    }
}
