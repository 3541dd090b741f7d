//! Finds the record of a resource at another address.
//!
//! | Question | Module |
//! |---|---|
//! | What do `$from` and `moved` blocks do? | `declared` |
//! | How are the moves found that the code does not state? | `implied` |
//! | When does an identity move a record? | `identities` |
//! | Where does a record go that is in the way? | `displaced` |
//! | What if `--target` leaves out the new address of an object? | `left_out` |
//! | When does a generated value follow the objects that use it? | `generated` |
//! | Which groups look renamed, for the advice in a warning? | `groups` |
//! | When does a record follow a move that an undo has reverted? | `undone` |

pub(super) mod declared;
pub(super) mod displaced;
pub(super) mod generated;
pub(super) mod groups;
mod identities;
pub(super) mod implied;
pub(super) mod left_out;
pub(super) mod positions;
pub(super) mod undone;
