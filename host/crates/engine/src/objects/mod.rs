//! Tells whether two objects are the same, and whether one is inside another.
//!
//! Only some types declare what identifies their objects and what those contain. For the others,
//! names are the only evidence, so every answer has a [`Certainty`].
//!
//! | Question | Module |
//! |---|---|
//! | What is known about one object? | `description` |
//! | Which objects are the same as this one, or inside it? | `index` |
//! | Which attributes count as names? | `names` |
//! | Which objects mention this one? | `mentions` |

mod description;
mod index;
pub(crate) mod mentions;
pub(crate) mod names;

pub(crate) use self::description::{Description, ObjectName, Side};
pub(crate) use self::index::Index;

/// How strong the evidence for an answer is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Certainty {
    /// A name matches somewhere in the same provider. That is enough to prefer an order of steps.
    Possible,
    /// The name, the type and the provider instance match. That is enough for a warning.
    Likely,
    /// The provider says so. Only this moves a record.
    Certain,
}
