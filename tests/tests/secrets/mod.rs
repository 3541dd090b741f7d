//! Where secrets appear, and where they must not.

mod declared;
mod marks;
mod matrix;
mod planted;
mod purged;
mod sealed;
