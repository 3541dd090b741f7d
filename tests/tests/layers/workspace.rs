//! The directories of `workspace` depend on each other in one direction.

use std::collections::BTreeSet;

use super::source::{code, sources, upward_uses, words, words_after};

/// From the bottom up. Each may use only those before it.
const LAYERS: &[&str] = &[
    "base",
    "parameters",
    "trust",
    "loader",
    "providers",
    "sync",
    "state_check",
    "root",
    "per_root",
    "workspace",
    "init",
    "run",
    "migration",
    "repository",
    "commands",
];

/// Methods whose names other types have too. A call counts only if its receiver is named after the
/// type, or is `self` in one of the type's `impl` blocks.
const COMMON_NAMES: &[&str] = &[
    "load",
    "lock",
    "open",
    "open_with",
    "syncs_tfstate",
    "validate",
];

/// The type and the body of each `impl` block.
fn impl_blocks(code: &str) -> impl Iterator<Item = (&str, &str)> {
    code.split("\nimpl").skip(1).filter_map(|block| {
        let (head, body) = block.split("\n}").next()?.split_once(" {")?;
        Some((words(head.rsplit(' ').next()?).next()?, body))
    })
}

fn declares(code: &str, ty: &str) -> bool {
    words_after(code, "struct ")
        .chain(words_after(code, "enum "))
        .any(|name| name == ty)
}

fn calls(code: &str, ty: &str, method: &str) -> bool {
    let is_called_on = |code: &str, receiver: &str| code.contains(&format!("{receiver}.{method}("));
    let has_path = |code, ty| words_after(code, &format!("{ty}::")).any(|name| name == method);
    let receiver = if COMMON_NAMES.contains(&method) {
        ty
    } else {
        ""
    };
    is_called_on(code, &receiver.to_lowercase())
        || has_path(code, ty)
        || impl_blocks(code)
            .any(|(own, body)| own == ty && (is_called_on(body, "self") || has_path(body, "Self")))
}

/// The name and the code of each layer.
fn layers() -> Vec<(&'static str, String)> {
    LAYERS
        .iter()
        .map(|layer| (*layer, code(&sources("workspace").join(layer))))
        .collect()
}

#[test]
fn no_layer_uses_a_higher_one() {
    assert_eq!(
        upward_uses(&sources("workspace"), "crate::", LAYERS),
        [""; 0]
    );
}

/// A method needs no import, so an `impl Loader` in a higher layer could hide a cycle.
#[test]
fn no_layer_calls_a_method_that_one_above_it_adds() {
    let (layers, mut upward) = (layers(), BTreeSet::new());
    for (rank, (above, text)) in layers.iter().enumerate() {
        for (ty, body) in impl_blocks(text).filter(|(ty, _)| !declares(text, ty)) {
            let visible = body.lines().filter(|line| line.starts_with("    pub"));
            for method in visible.flat_map(|line| words_after(line, "fn ")) {
                let callers = layers[..rank]
                    .iter()
                    .skip_while(|(_, code)| !declares(code, ty))
                    .filter(|(_, code)| calls(code, ty, method));
                upward.extend(
                    callers.map(|(layer, _)| format!("{layer} calls {ty}::{method} of {above}")),
                );
            }
        }
    }
    assert_eq!(upward, BTreeSet::new());
}
