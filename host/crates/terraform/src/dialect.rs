//! The signs of OpenTofu in a lock file and in the address of a provider.

use pravo_diag::FileId;
use pravo_hcl::syntax::parse;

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

/// Whether OpenTofu has written the lock file with this text. Returns `None` if it cannot be
/// parsed.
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
