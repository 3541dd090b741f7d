//! Finds the record of a resource at another address.
//!
//! | Question | Module |
//! |---|---|
//! | What do `$from` and `moved` blocks do? | `declared` |
//! | When does an identity move a record? | `implied` |
//! | When does a generated value follow the objects that use it? | `generated` |
//! | Which groups look renamed, for the advice in a warning? | `groups` |
//! | When does a record follow a move that an undo has reverted? | `undone` |

pub(super) mod declared;
pub(super) mod generated;
pub(super) mod groups;
pub(super) mod implied;
pub(super) mod undone;
