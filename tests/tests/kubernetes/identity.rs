//! An object keeps its record when its address changes.
