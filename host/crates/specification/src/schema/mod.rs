//! Translates between what CUE writes and what a provider's schema describes: configurations one
//! way, answers the other.

pub(crate) mod answer;
pub(crate) mod conventions;
pub(crate) mod ignored;
pub(crate) mod path;
pub(crate) mod typing;
