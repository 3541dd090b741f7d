//! Outbound HTTP, its policy, and credentials.
