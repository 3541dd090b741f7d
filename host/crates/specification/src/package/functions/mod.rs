//! The package `pravo.dev/fn`: those of Terraform's pure functions that CUE lacks.
//!
//! Arguments arrive as handles, so that one unknown or sensitive part need not affect the whole
//! result. `collections` rearranges members without reading them, and `shared` calls the `hcl`
//! crate. `arranged` does so for the functions that only move elements.

mod arranged;
mod collections;
mod shared;

use pravo_cue::builtin::{Failure, Host, Package, Parameter};
use pravo_cue::{Kinds, Value};
use pravo_terraform::hcl::limits::VALUE_DEPTH;

use self::arranged::Types;
use super::cidr::function;

/// The most arguments of a variadic function.
const MANY: usize = 32;

/// The parameters of a function that takes from `least` to `MOST` arguments.
const fn parameters<const MOST: usize>(least: usize) -> [Parameter; MOST] {
    let mut all = [Parameter::constraint().optional(); MOST];
    let (mut required, _) = all.split_at_mut(least);
    while let [first, rest @ ..] = required {
        first.optional = false;
        required = rest;
    }
    all
}

macro_rules! shared {
    ($name:literal, $least:literal..=$most:tt, $result:ident) => {
        function(
            $name,
            &parameters::<$most>($least),
            Kinds::$result,
            |arguments, host| shared::call($name, arguments, host),
        )
    };
    ($name:literal, $least:literal..=$most:tt, $result:ident, moves $lists:expr, $types:ident) => {
        function(
            $name,
            &parameters::<$most>($least),
            Kinds::$result,
            |arguments, host| arranged::call($name, $lists, Types::$types, arguments, host),
        )
    };
}

pub(super) static FUNCTIONS: Package = Package {
    path: "pravo.dev/fn",
    functions: &[
        function(
            "Concat",
            &parameters::<MANY>(1),
            Kinds::LIST,
            collections::concat,
        ),
        function(
            "Element",
            &parameters::<2>(2),
            Kinds::TOP,
            collections::element,
        ),
        function("Keys", &parameters::<1>(1), Kinds::LIST, collections::keys),
        function(
            "Lookup",
            &parameters::<3>(3),
            Kinds::TOP,
            collections::lookup,
        ),
        function(
            "Merge",
            &parameters::<MANY>(1),
            Kinds::STRUCT,
            collections::merge,
        ),
        function(
            "Nonsensitive",
            &parameters::<1>(1),
            Kinds::TOP,
            nonsensitive,
        ),
        function(
            "Values",
            &parameters::<1>(1),
            Kinds::LIST,
            collections::values,
        ),
        shared!("AllTrue", 1..=1, BOOL),
        shared!("AnyTrue", 1..=1, BOOL),
        shared!("Base64Gzip", 1..=1, STRING),
        shared!("Base64Sha256", 1..=1, STRING),
        shared!("Base64Sha512", 1..=1, STRING),
        shared!("Chomp", 1..=1, STRING),
        shared!("ChunkList", 2..=2, LIST, moves 0..1, Unified),
        shared!("Coalesce", 1..=MANY, TOP),
        shared!("CoalesceList", 1..=MANY, LIST, moves 0..MANY, Kept),
        shared!("Compact", 1..=1, LIST),
        shared!("CsvDecode", 1..=1, LIST),
        shared!("Distinct", 1..=1, LIST),
        shared!("Format", 1..=MANY, STRING),
        shared!("FormatDate", 2..=2, STRING),
        shared!("FormatList", 1..=MANY, LIST),
        shared!("Indent", 2..=2, STRING),
        shared!("Index", 2..=2, INT),
        shared!("JsonEncode", 1..=1, STRING),
        shared!("MatchKeys", 3..=3, LIST, moves 0..1, Unified),
        shared!("One", 1..=1, TOP, moves 0..1, Kept),
        shared!("RsaDecrypt", 2..=2, STRING),
        shared!("SetIntersection", 1..=MANY, LIST),
        shared!("SetProduct", 2..=MANY, LIST, moves 0..MANY, Unified),
        shared!("SetSubtract", 2..=2, LIST),
        shared!("SetUnion", 1..=MANY, LIST),
        shared!("Signum", 1..=1, INT),
        shared!("StrRev", 1..=1, STRING),
        shared!("Substr", 3..=3, STRING),
        shared!("TemplateString", 2..=2, STRING),
        shared!("TextDecodeBase64", 2..=2, STRING),
        shared!("TextEncodeBase64", 2..=2, STRING),
        shared!("TimeAdd", 2..=2, STRING),
        shared!("TimeCmp", 2..=2, INT),
        shared!("Transpose", 1..=1, STRUCT),
        shared!("YamlEncode", 1..=1, STRING),
        shared!("ZipMap", 2..=2, STRUCT, moves 1..2, Kept),
    ],
    source: "",
};

fn unknown(kinds: Kinds) -> Value {
    Value::Partial {
        kinds,
        unknown: true,
    }
}

/// The top level of a value. Its members stay handles.
fn read(value: &Value, host: &mut dyn Host) -> Result<Value, Failure> {
    match value {
        Value::Handle(node) => host.read(*node),
        other => Ok(other.clone()),
    }
}

/// A whole value, parts of which may be unknown.
fn read_all(value: &Value, host: &mut dyn Host, depth: usize) -> Result<Value, Failure> {
    if depth > VALUE_DEPTH {
        return Err(Failure::eval(format!(
            "a value is nested deeper than {VALUE_DEPTH} levels"
        )));
    }
    let mut value = read(value, host)?;
    host.work(value.size())?;
    let members: Vec<&mut Value> = match &mut value {
        Value::List(elements) => elements.iter_mut().collect(),
        Value::Struct(fields) => fields.iter_mut().map(|(_, field)| field).collect(),
        _ => Vec::new(),
    };
    // Going on after a member that has to wait raises all questions at once.
    let mut result = Ok(());
    for member in members {
        match read_all(member, host, depth + 1) {
            Ok(whole) => *member = whole,
            Err(waits @ Failure::Incomplete(_)) => result = result.and(Err(waits)),
            Err(failure) => return Err(failure),
        }
    }
    result.map(|()| value)
}

fn nonsensitive(arguments: &[Value], host: &mut dyn Host) -> Result<Value, Failure> {
    let value = read_all(arguments.first().unwrap_or(&Value::Null), host, 0)?;
    host.reveal();
    Ok(value)
}
