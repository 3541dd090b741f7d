//! What the engine stores in the state, and how it reads that back.
//!
//! | Question | Module |
//! |---|---|
//! | How are objects encoded and decoded? | `record` |
//! | How does a plan know that a body is unchanged without asking a provider? | `fingerprint` |
//! | Where does an object live, and may this provider touch it? | `location` |
//! | Which types become due as time passes? | `renewal` |
//! | Which attributes has an upgrade of a provider added? | `attributes` |
//! | Was a record created or imported, and destroyed or forgotten? | `ledger` |
//! | What was an object like before the apply that imported it? | `imports` |

pub(crate) mod attributes;
pub(crate) mod fingerprint;
pub(crate) mod imports;
pub(crate) mod ledger;
pub(crate) mod location;
pub(crate) mod record;
pub(crate) mod renewal;
