//! The predeclared identifiers.

/// Whether a name, with or without a leading `__`, is one of CUE's predeclared identifiers.
pub(super) fn is_predeclared(name: &str) -> bool {
    const NAMES: &[&str] = &[
        "_",
        "and",
        "bool",
        "bytes",
        "close",
        "closeAll",
        "div",
        "error",
        "float",
        "float32",
        "float64",
        "int",
        "int8",
        "int16",
        "int32",
        "int64",
        "int128",
        "len",
        "matchIf",
        "matchN",
        "mod",
        "no_sharing",
        "number",
        "or",
        "quo",
        "reclose",
        "rem",
        "rune",
        "string",
        "uint",
        "uint8",
        "uint16",
        "uint32",
        "uint64",
        "uint128",
    ];
    NAMES.contains(&name.strip_prefix("__").unwrap_or(name))
}
