//! What the checks outside the engine need to know about a plan, beyond what is shown.

use pravo_model::Address;
use pravo_model::plan::Action;

use super::plan::Plan;

#[doc(hidden)]
impl Plan {
    /// The records that it removes without a change, such as those whose objects are gone.
    pub fn dropped_records(&self) -> &[Address] {
        &self.content.removes
    }

    /// The replacements that destroy first, each with the provider instance of its new object.
    pub fn destroyed_first(&self) -> impl Iterator<Item = (&Address, &Address)> {
        self.content
            .targets
            .iter()
            .filter(|target| target.action == Action::DeleteThenCreate)
            .map(|target| (&target.address, &target.instance))
    }
}
