//! Finds the values that a schema marks as sensitive.

use pravo_model::schema::Block;
use pravo_model::{Path, Value};

/// Returns the paths in an object that its schema marks as sensitive or write-only.
pub fn marked(block: &Block, object: &Value) -> Vec<Path> {
    pravo_workspace::records::marked(block, object)
}
