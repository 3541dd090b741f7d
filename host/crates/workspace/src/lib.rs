//! Opens a root with its providers and its state, as a library call.
