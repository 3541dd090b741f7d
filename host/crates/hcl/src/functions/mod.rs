//! The built-in functions, except `try`, `can` and `convert`, which are in `eval`. Each file has a
//! table of its own.

mod arguments;
mod conversions;
mod crypto;
mod encodings;
mod files;
mod format;
mod glob;
mod gzip;
mod json;
mod mappings;
mod network;
mod numbers;
mod patterns;
mod searches;
mod sequences;
mod sets;
mod signature;
mod strings;
mod templates;
mod time;
mod yaml_decode;
mod yaml_encode;

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::LazyLock;

use crate::syntax::Expression;
pub use patterns::PatternCache;
pub(crate) use signature::{Function, FunctionReach};

const TABLES: &[&[Function]] = &[
    conversions::FUNCTIONS,
    crypto::FUNCTIONS,
    encodings::FUNCTIONS,
    files::FUNCTIONS,
    format::FUNCTIONS,
    glob::FUNCTIONS,
    gzip::FUNCTIONS,
    json::FUNCTIONS,
    mappings::FUNCTIONS,
    network::FUNCTIONS,
    numbers::FUNCTIONS,
    patterns::FUNCTIONS,
    searches::FUNCTIONS,
    sequences::FUNCTIONS,
    sets::FUNCTIONS,
    strings::FUNCTIONS,
    templates::FUNCTIONS,
    time::FUNCTIONS,
    yaml_decode::FUNCTIONS,
    yaml_encode::FUNCTIONS,
];

static BY_NAME: LazyLock<HashMap<&str, &Function>> = LazyLock::new(|| {
    TABLES
        .iter()
        .copied()
        .flatten()
        .map(|function| (function.name, function))
        .collect()
});

pub(crate) fn named(name: &str) -> Option<&'static Function> {
    BY_NAME.get(name).copied()
}

pub(crate) fn names<'n>() -> impl Iterator<Item = &'n str> {
    BY_NAME.keys().map(|name| &**name)
}

/// What an evaluator has compiled, for the next call.
#[derive(Default)]
pub(crate) struct Caches {
    pub(crate) patterns: PatternCache,
    /// By path.
    templates: RefCell<HashMap<String, Rc<Expression>>>,
}
