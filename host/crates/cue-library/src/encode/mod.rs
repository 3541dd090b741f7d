//! Encoders for concrete values. The decoders are in [`crate::data`].

pub mod cue;
pub mod json;
pub mod toml;
pub mod yaml;
