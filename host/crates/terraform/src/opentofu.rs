//! Recognises a project that is written for OpenTofu.

use pravo_diag::FileId;
use pravo_hcl::limits::SOURCE_BYTES;
use pravo_hcl::syntax::parse;

use crate::mount::Setup;

const REGISTRY: &str = "registry.opentofu.org";
/// The first line of its lock file, which is the only sign if all providers are from elsewhere.
const LOCK_HEADER: &str = r#"# This file is maintained automatically by "tofu init"."#;

/// Whether the provider at `HOST/NAMESPACE/NAME` is from its registry.
pub fn hosts(source: &str) -> bool {
    source
        .split_once('/')
        .is_some_and(|(host, _)| host.eq_ignore_ascii_case(REGISTRY))
}

/// Whether there is any sign of it.
pub(crate) fn may_be_used(setup: &Setup) -> bool {
    let lock = setup.files.read(None, ".terraform.lock.hcl", SOURCE_BYTES);
    setup.memory.is_from_opentofu()
        || lock.is_ok_and(|lock| may_have_written(&String::from_utf8_lossy(&lock)))
        || setup.files.kind(None, ".opentofu-version").is_ok()
}

/// A lock file that cannot be parsed may be anybody's.
fn may_have_written(lock: &str) -> bool {
    let Ok(content) = parse(FileId(0), lock).and_then(|body| body.content(|_| None)) else {
        return true;
    };
    let mut sources = content
        .blocks
        .iter()
        .filter(|block| &*block.kind.text == "provider")
        .flat_map(|block| &block.labels);
    lock.lines().next() == Some(LOCK_HEADER) || sources.any(|source| hosts(&source.text))
}
