//! Which program a project is written for, where the two treat the same code differently.

use pravo_diag::FileId;
use pravo_hcl::limits::SOURCE_BYTES;
use pravo_hcl::syntax::parse;

use crate::mount::Setup;

const REGISTRY: &str = "registry.opentofu.org";
/// The first line of OpenTofu's lock file, which is the only sign if no provider is from there.
const LOCK_HEADER: &str = r#"# This file is maintained automatically by "tofu init"."#;

/// Whether the provider at `HOST/NAMESPACE/NAME` is from OpenTofu's registry.
pub fn is_from_opentofu(source: &str) -> bool {
    source
        .split_once('/')
        .is_some_and(|(host, _)| host.eq_ignore_ascii_case(REGISTRY))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    Terraform,
    OpenTofu,
}

impl Dialect {
    /// Terraform, unless there is a sign of OpenTofu. The files that this reads become inputs of the
    /// plan, so it is called only where the answer matters.
    pub(crate) fn of(setup: &Setup) -> Self {
        let lock = setup.files.read(None, ".terraform.lock.hcl", SOURCE_BYTES);
        let has_sign = setup.memory.is_from_opentofu()
            || lock.is_ok_and(|lock| may_be_opentofus(&String::from_utf8_lossy(&lock)))
            || setup.files.kind(None, ".opentofu-version").is_ok();
        if has_sign {
            Self::OpenTofu
        } else {
            Self::Terraform
        }
    }
}

/// A lock file that cannot be parsed may be anybody's.
fn may_be_opentofus(lock: &str) -> bool {
    let Ok(content) = parse(FileId(0), lock).and_then(|body| body.content(|_| None)) else {
        return true;
    };
    let mut sources = content
        .blocks
        .iter()
        .filter(|block| &*block.kind.text == "provider")
        .flat_map(|block| &block.labels);
    lock.lines().next() == Some(LOCK_HEADER) || sources.any(|source| is_from_opentofu(&source.text))
}
