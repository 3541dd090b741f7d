//! What the engine stores in the state, and how it reads that back.
//!
//! | Question | Module |
//! |---|---|
//! | Does a record have to be read again, and has it changed since a plan? | `record` |
//! | How does a plan know that a body is unchanged without asking a provider? | `fingerprint` |
//! | Where does an object live, and may this provider touch it? | `location` |
//! | Which types become due as time passes? | `renewal` |
//! | Which attributes has an upgrade of a provider added? | `attributes` |

pub(crate) mod attributes;
pub(crate) mod fingerprint;
pub(crate) mod location;
pub(crate) mod record;
pub(crate) mod renewal;
