//! Namespaces and kinds that do not exist yet.
