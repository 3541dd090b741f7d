//! Looks at the changes together, and refuses or warns.
//!
//! A check gets the draft by shared reference and returns what it has found, so it cannot change
//! the plan. It relies only on declared facts.
//!
//! | Question | Module |
//! |---|---|
//! | Do the options name something that exists? | `options` |
//! | Do two resources ask for one object, or is an import deleted? | `identities` |
//! | Does a write hit the object of another resource? | `overwrites` |
//! | What does a deletion take with it? | `containers` for `contains` patterns, `losses` for all relations |
//! | What refers to an object that changes? | `referrers` |
//! | What else may a change affect? | `suspects` |
//! | Does a change hit another project's objects? | `other_projects` |

pub(super) mod containers;
pub(super) mod identities;
pub(super) mod losses;
pub(super) mod options;
pub(super) mod other_projects;
pub(super) mod overwrites;
pub(super) mod referrers;
pub(super) mod suspects;
