//! Which program a project is written for, where the two treat the same code differently.

use pravo_hcl::limits::SOURCE_BYTES;

use super::Setup;
use crate::dialect::{LOCK_FILE, is_opentofus_lock};
use crate::peer::Program;

impl Setup {
    /// The program whose rules apply: Terraform, unless there is any sign of OpenTofu, whose rules
    /// keep more objects. The files that this reads become inputs of the plan, so it is called only
    /// where the answer matters.
    pub(crate) fn dialect(&self) -> Program {
        let lock = self.files.read(None, LOCK_FILE, SOURCE_BYTES);
        // A lock file that cannot be parsed may be anybody's.
        let has_sign = self.memory.peer().program == Program::OpenTofu
            || lock.is_ok_and(|lock| {
                is_opentofus_lock(&String::from_utf8_lossy(&lock)) != Some(false)
            })
            || self.files.kind(None, ".opentofu-version").is_ok()
            || self.tree.uses_enabled();
        if has_sign {
            Program::OpenTofu
        } else {
            Program::Terraform
        }
    }
}
