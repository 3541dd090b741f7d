//! The modules of the largest crates are layers: each uses only those below it.

mod cue;
mod engine;
mod source;
mod workspace;
