//! Tells whether two objects are the same, whether one is inside another, and whether they change
//! together.
//!
//! The answers rest on what their types declare, and on their locations. Nothing is inferred about
//! a type that declares nothing. The only exceptions are [`ObjectIndex::namesakes`] and
//! [`ObjectIndex::namesakes_in_provider`], which may order steps or suggest a move.
//!
//! | Question | Module |
//! |---|---|
//! | What is known about one object? | `description`, with its `keys` |
//! | Are two objects known to be the same? | `identity` |
//! | Which objects may be the same as this one, inside it, or overlap with it? | `index` |
//! | Do two resources want the same values for one object? | `values` |
//! | What do some deletions take with them? | `losses` |
//! | What else may an update or a deletion change? | `effects` |
//! | Are two objects on the same server? | `place` |
//! | Which configured values name an object before its provider has planned it? | `names` |
//! | Has another project adopted an object? | `owner` |
//! | How does a caller keep an apply from creating an object? | `guard` |

mod description;
pub(crate) mod effects;
pub(crate) mod guard;
mod identity;
mod index;
mod keys;
pub(crate) mod losses;
pub(crate) mod names;
pub(crate) mod owner;
mod place;
pub(crate) mod values;

pub(crate) use self::description::{ObjectDescription, ObjectName, ObjectSide};
pub(crate) use self::identity::is_same_object;
pub(crate) use self::index::{LossReason, ObjectIndex};
pub(crate) use self::keys::RelationKeys;
pub(crate) use self::place::ObjectPlace;
