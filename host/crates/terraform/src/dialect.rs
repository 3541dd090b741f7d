//! Which program a project is written for, where the two treat the same code differently.

use pravo_diag::FileId;
use pravo_hcl::limits::SOURCE_BYTES;
use pravo_hcl::syntax::parse;

use crate::mount::Setup;
use crate::peer::Program;

pub const LOCK_FILE: &str = ".terraform.lock.hcl";
const REGISTRY: &str = "registry.opentofu.org";
/// The first line of OpenTofu's lock file, which is the only sign if no provider is from there.
const LOCK_HEADER: &str = r#"# This file is maintained automatically by "tofu init"."#;

/// Whether the provider at `HOST/NAMESPACE/NAME` is from OpenTofu's registry.
pub fn is_from_opentofu(source: &str) -> bool {
    source
        .split_once('/')
        .is_some_and(|(host, _)| host.eq_ignore_ascii_case(REGISTRY))
}

/// Terraform, unless there is any sign of OpenTofu, whose rules keep more objects. The files that
/// this reads become inputs of the plan, so it is called only where the answer matters.
pub(crate) fn of(setup: &Setup) -> Program {
    let lock = setup.files.read(None, LOCK_FILE, SOURCE_BYTES);
    // A lock file that cannot be parsed may be anybody's.
    let has_sign = setup.memory.peer().program == Program::OpenTofu
        || lock.is_ok_and(|lock| is_opentofus_lock(&String::from_utf8_lossy(&lock)) != Some(false))
        || setup.files.kind(None, ".opentofu-version").is_ok()
        || setup.tree.uses_enabled();
    if has_sign {
        Program::OpenTofu
    } else {
        Program::Terraform
    }
}

/// `None` if it cannot be parsed.
pub fn is_opentofus_lock(lock: &str) -> Option<bool> {
    let content = parse(FileId(0), lock)
        .and_then(|body| body.content(|_| None))
        .ok()?;
    let mut sources = content
        .blocks
        .iter()
        .filter(|block| &*block.kind.text == "provider")
        .flat_map(|block| &block.labels);
    Some(
        lock.lines().next() == Some(LOCK_HEADER)
            || sources.any(|source| is_from_opentofu(&source.text)),
    )
}
