//! The modules of the largest crates are layers: each uses only those below it.

mod cue;
mod engine;
mod registry;
mod source;
mod specification;
mod terraform;
mod workspace;
