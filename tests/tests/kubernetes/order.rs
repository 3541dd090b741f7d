//! The order of kinds in an apply and in a teardown.
