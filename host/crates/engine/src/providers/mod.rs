//! Talking to providers.
//!
//! | Question | Module |
//! |---|---|
//! | Which provider instances exist, and which configuration does a deletion use? | `instances` |
//! | May two instances get the same credential? | `instances::logins` |
//! | When is a provider started and configured? | `pool` |
//! | What does the schema say about one resource, and how is its object stored? | `subject` |
//! | Which calls are made about one resource, and how are the responses checked? | `calls` |
//! | Which changes need `--adopt` or `--force-conflicts`? | `consent` |
//! | Which differences between a record and its object are drift? | `drift` |
//! | Which attributes may a read miss after an update that did not finish? | `unconfirmed` |
//! | Is a body still what the plan knew? | `known_config` |
//! | When do several reads or plans share one call? | `batching` |
//! | How many reads of an apply run at once? | `concurrent_reads` |
//! | How are provider functions called and cached? | `functions` |
//! | When are ephemerals opened, renewed and closed? | `ephemerals` |
//! | What do the conversations of one run share? | `services` |
//! | Which quirks of Terraform's old SDK are tolerated? | `old_sdk` |

pub(crate) mod batching;
pub(crate) mod calls;
pub(crate) mod concurrent_reads;
pub(crate) mod consent;
pub(crate) mod drift;
pub(crate) mod ephemerals;
pub(crate) mod functions;
pub(crate) mod instances;
pub(crate) mod known_config;
pub(crate) mod old_sdk;
pub(crate) mod pool;
mod repeats;
pub(crate) mod resemblance;
pub(crate) mod services;
pub(crate) mod subject;
pub(crate) mod unconfirmed;
