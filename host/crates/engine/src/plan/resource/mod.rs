//! Plans one address whose dependencies are decided.
//!
//! 1. `dispatch` settles it at once if `decide` finds it unchanged. Otherwise it queues one of the
//!    `jobs`.
//! 2. `examine` calls the provider.
//! 3. `integrate` derives the change.
//!
//! | Question | Module |
//! |---|---|
//! | What is read although no edit reaches it, and when does a pass start over? | `reads` |
//! | Which unchanged resources supply values to a change? | `inputs` |
//! | When is a data source answered from its record? | `reuse` |
//! | When does its read wait for a deletion? | `late_reads` |
//! | Why is a resource replaced along with another? | `triggers` |
//! | What is sent again after an update that did not finish? | `resend` |
//! | What do the rules of a block forget, refuse or run? | `block_rules` |
//! | Which settings does a deletion use? | `deletion_settings` |
//! | What is imported, or adopted after a kill? | `imports`, `interrupted` |

pub(super) mod block_rules;
pub(super) mod decide;
pub(super) mod deletion_settings;
pub(super) mod dispatch;
pub(super) mod examine;
pub(super) mod imports;
pub(super) mod inputs;
pub(super) mod integrate;
pub(super) mod interrupted;
pub(super) mod jobs;
pub(super) mod late_reads;
pub(super) mod reads;
pub(super) mod resend;
pub(super) mod reuse;
pub(super) mod triggers;
