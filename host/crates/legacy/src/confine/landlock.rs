//! Enforcement on Linux.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use landlock::{
    ABI, Access as _, AccessFs, AccessNet, CompatLevel, Compatible, NetPort, Ruleset, RulesetAttr,
    RulesetCreatedAttr, RulesetError, Scope, path_beneath_rules,
};
use pravo_model::capability::Access;

use super::{LandlockSupport, ProcessPolicy};

/// The newest interface whose rights the policy accounts for. An older kernel enforces the part
/// that it knows.
const KNOWN: ABI = ABI::V9;

pub(super) fn support() -> LandlockSupport {
    static SUPPORT: LazyLock<LandlockSupport> = LazyLock::new(probe);
    *SUPPORT
}

/// Finds the newest Landlock feature that the kernel supports.
fn probe() -> LandlockSupport {
    let probe = || Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    if probe().handle_access(AccessFs::ResolveUnix).is_ok() {
        LandlockSupport::Sockets
    } else if probe().handle_access(AccessNet::ConnectTcp).is_ok() {
        LandlockSupport::Ports
    } else if probe().handle_access(AccessFs::Refer).is_ok() {
        LandlockSupport::Files
    } else if probe().handle_access(AccessFs::ReadFile).is_ok() {
        LandlockSupport::FilesWithoutMoves
    } else {
        LandlockSupport::None
    }
}

/// Permanently restricts the calling thread and the processes that it starts. Also sets
/// `no_new_privs`, even without Landlock. `ports` is `None` to leave all ports open.
///
/// An empty set of ports forbids every TCP connection. `private` is the process's own temporary
/// directory, which keeps the rights that are taken from the other writable grants, because the
/// plugin creates its socket there.
pub(super) fn restrict_thread(
    policy: &ProcessPolicy,
    ports: Option<&BTreeSet<u16>>,
    private: &Path,
) -> Result<(), RulesetError> {
    let mut ruleset = Ruleset::default()
        .handle_access(AccessFs::from_all(KNOWN))?
        .scope(Scope::from_all(KNOWN))?;
    if ports.is_some() {
        ruleset = ruleset.handle_access(AccessNet::ConnectTcp)?;
    }

    let paths = |wanted| {
        policy
            .files
            .iter()
            .filter(move |(_, access)| **access == wanted)
            .map(|(path, _)| path.as_path())
    };

    // A device node would open the whole disk to root.
    let write = AccessFs::from_all(KNOWN) & !(AccessFs::MakeBlock | AccessFs::MakeChar);
    let mut granted_write = write;
    if policy.gateway.is_some() {
        // A socket in a granted directory would be a way around the gateway.
        granted_write.remove(AccessFs::ResolveUnix);
    }
    if !policy.is_reviewed() {
        // pravo reads the scratch copy. A new or moved link could lead it to any file, and a pipe
        // would block it.
        granted_write
            .remove(AccessFs::MakeSym | AccessFs::Refer | AccessFs::MakeFifo | AccessFs::MakeSock);
    }

    ruleset
        .create()?
        .add_rules(path_beneath_rules(
            paths(Access::Read),
            AccessFs::from_read(KNOWN),
        ))?
        .add_rules(path_beneath_rules(paths(Access::Write), granted_write))?
        .add_rules(path_beneath_rules(&policy.listable, AccessFs::ReadDir))?
        .add_rules(path_beneath_rules([private], write))?
        .add_rules(
            ports
                .into_iter()
                .flatten()
                .map(|port| Ok::<_, RulesetError>(NetPort::new(*port, AccessNet::ConnectTcp))),
        )?
        .restrict_self()
        .map(drop)
}
