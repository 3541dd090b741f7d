//! What has happened in a history, as text: a summary for people, or a transcript for comparisons.

pub mod describe;
pub mod transcript;

/// How much is logged.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub enum Detail {
    None,
    Summary,
    Transcript,
}
