//! Jobs that delete themselves, and Helm's hooks.
