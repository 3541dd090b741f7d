//! Talking to the front end, which evaluates the specification.
//!
//! | Question | Module |
//! |---|---|
//! | How do batches and answers go back and forth, and what runs on a second thread? | `conversation` |
//! | Where does the answer to a question come from? | `answers` |
//! | How is a specification evaluated without a plan? | `survey` |
//! | How do `destroy`, `drift` and `undo` get provider configurations with current credentials? | `provider_configs` |

pub(crate) mod answers;
pub(crate) mod conversation;
pub(crate) mod provider_configs;
pub(crate) mod survey;
