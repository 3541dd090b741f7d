//! Where secrets appear, and where they must not.

mod marks;
mod matrix;
mod planted;
