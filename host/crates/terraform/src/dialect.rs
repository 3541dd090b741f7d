//! Which program a project is written for, where the two treat the same code differently.

use pravo_hcl::limits::SOURCE_BYTES;

use crate::mount::Setup;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    Terraform,
    OpenTofu,
}

impl Dialect {
    /// Terraform, unless there is a sign of OpenTofu. The files that this reads become inputs of the
    /// plan, so it is called only where the answer matters.
    pub(crate) fn of(setup: &Setup) -> Self {
        let lock = setup
            .files
            .read(None, ".terraform.lock.hcl", SOURCE_BYTES)
            .unwrap_or_default();
        let has_sign = setup.memory.is_from_opentofu()
            || ["\"tofu init\"", "\"registry.opentofu.org/"]
                .iter()
                .any(|sign| String::from_utf8_lossy(&lock).contains(sign))
            || setup.files.kind(None, ".opentofu-version").is_ok();
        if has_sign {
            Self::OpenTofu
        } else {
            Self::Terraform
        }
    }
}
