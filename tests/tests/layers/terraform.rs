//! The layers of `terraform`.

use super::source::{sources, upward_uses};

/// From the bottom up.
const LAYERS: &[&str] = &[
    "address",
    "archives",
    "peer",
    "values",
    "dialect",
    "files",
    "encryption",
    "config",
    "variables",
    "generate",
    "moves",
    "dynamic memory",
    "certificates",
    "inventory",
    "remote_state",
    "mount pins rules test_run tree",
];

#[test]
fn no_layer_uses_a_higher_one() {
    assert_eq!(
        upward_uses(&sources("terraform"), "crate::", LAYERS),
        [""; 0]
    );
}
