//! `encoding/toml`

use super::arguments as args;
use super::arguments::{ANY, BYTES, function, string};
use crate::builtin::{Function, Package};
use crate::data::Format;
use crate::encode::toml::encode;
use crate::{Kinds, data};

const FUNCTIONS: &[Function] = &[
    function("Marshal", &[ANY], Kinds::STRING, |arguments, _| {
        string(encode(args::value(arguments, 0)?)?)
    }),
    function("Unmarshal", &[BYTES], Kinds::TOP, |arguments, _| {
        args::decoded(data::decode(Format::Toml, args::bytes(arguments, 0)?))
    }),
];

pub(super) static TOML: Package = Package {
    path: "encoding/toml",
    functions: FUNCTIONS,
    source: "",
};
