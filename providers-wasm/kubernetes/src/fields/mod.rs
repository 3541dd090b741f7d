//! Who set which fields of an object, according to its `managedFields`.

pub mod added;
pub mod conflict;
pub mod defaults;
pub mod installed;
pub mod managers;
pub mod placeholders;
pub mod set;
pub mod step;
