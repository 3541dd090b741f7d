//! What the caller passes to a run, and what it gets back.
//!
//! | Question | Module |
//! |---|---|
//! | Which command-line options affect a plan? | `options` |
//! | Which events does a run report? | `observer` |
//! | How does Ctrl-C reach a run? | `interrupt` |
//! | Who runs the commands of provisioners? | `shell` |
//! | When do the plans of several roots share an account? | `confirmed_accounts` |
//! | How does a run fail as a whole? | `failure` |

pub(crate) mod confirmed_accounts;
pub(crate) mod failure;
pub(crate) mod interrupt;
pub(crate) mod observer;
pub(crate) mod options;
pub(crate) mod shell;
