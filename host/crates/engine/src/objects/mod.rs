//! Tells whether two objects are the same, and whether one is inside another.
//!
//! Only some types declare what identifies their objects and what those contain. For the others,
//! names are the only evidence, so every answer has a [`Certainty`].
//!
//! The index has the objects that a plan visits. `cascade` and `mentions` need all records, so they
//! run only if something is deleted. The first is strict, because it warns and refuses. The second
//! only chooses what to read, so it follows every hint.
//!
//! | Question | Module |
//! |---|---|
//! | What is known about one object? | `description` |
//! | Which objects are the same as this one, or inside it? | `index` |
//! | What does a deletion take with it? | `cascade` |
//! | Are two objects on the same server? | `place` |
//! | Which attributes count as names? | `names` |
//! | What identifies an object that has no such name? | `kubernetes`, `link` |
//! | Which objects mention this one? | `mentions` |
//! | Would a test take over an object that it has not created? | `ownership`, `likeness`, `lookup` |

pub(crate) mod cascade;
mod description;
mod index;
mod kubernetes;
mod likeness;
mod link;
mod lookup;
pub(crate) mod mentions;
pub(crate) mod names;
pub(crate) mod ownership;
mod place;

pub(crate) use self::description::{Description, ObjectName, Side};
pub(crate) use self::index::Index;
pub(crate) use self::kubernetes::KubernetesObject;
pub(crate) use self::place::Place;

/// How strong the evidence for an answer is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Certainty {
    /// Something connects the objects. That is enough to prefer an order of steps, or to warn.
    Possible,
    /// Their names and types agree. That is enough for `prevent_destroy`.
    Likely,
    /// The provider says so. That is enough to move a record.
    Certain,
}
