//! Decides when the planned changes happen: in which round, and in which order of steps.
//!
//! | Question | Module |
//! |---|---|
//! | Why is a change left out of this round? | `holds`, `locations`, `untargeted` |
//! | Does a replacement create or delete first? | `replacements` |
//! | What does the apply do, and with which provider configuration? | `actions`, `deleters`, `provisioners` |
//! | Why does one step wait for another? | `steps`, `stages`, `prerequisites`, `contents`, `deposed` |
//! | Which deletions and creations look like a rename? | `renames`, `generated` |

pub(super) mod actions;
pub(super) mod contents;
pub(super) mod deleters;
pub(super) mod deposed;
pub(super) mod generated;
pub(super) mod holds;
pub(super) mod locations;
pub(super) mod named_account;
pub(super) mod prerequisites;
pub(super) mod provisioners;
pub(super) mod renames;
pub(super) mod replacements;
pub(super) mod stages;
pub(super) mod steps;
pub(super) mod untargeted;
