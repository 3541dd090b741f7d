//! Gives the functions of the library the signature of this crate.
//!
//! [`Code`] takes a host that also offers the session, which the library cannot name. It is a plain
//! function pointer, so an adapter cannot capture the function that it calls: there is one instance
//! of [`adapter`] for each.

use pravo_cue_library::builtin as library;
use pravo_cue_library::packages::PACKAGES;

use crate::Value;
use crate::builtin::{Code, Failure, Function, Host, Package};

/// The adapters form a square table with this many rows and columns.
const ROW: usize = 20;

macro_rules! adapters {
    ($($n:literal)*) => { adapters!([$($n)*] $($n)*) };
    ($columns:tt $($row:literal)*) => { [$(adapters!(@$row $columns)),*] };
    (@$row:literal [$($column:literal)*]) => { [$(adapter::<$row, $column>),*] };
}

static ADAPTERS: [[Code; ROW]; ROW] = adapters!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19);

const _: () = assert!(
    nth_function(ROW * ROW).is_none(),
    "the library has more functions than there are adapters"
);

/// The packages of the library, with adapted functions.
pub(super) fn library_packages() -> Vec<Package> {
    let mut adapters = ADAPTERS.iter().flatten().copied();
    let function = |(
        &library::Function {
            name,
            parameters,
            result,
            validator,
            ..
        },
        code,
    )| Function {
        name,
        parameters,
        result,
        validator,
        code,
    };
    let package = |&&library::Package {
                       path,
                       functions,
                       source,
                   }| {
        let functions: Vec<Function> = functions.iter().zip(&mut adapters).map(function).collect();
        Package {
            path,
            source,
            functions: functions.leak(),
        }
    };
    PACKAGES.iter().map(package).collect()
}

/// Calls the library's function number `R * ROW + C`.
fn adapter<const R: usize, const C: usize>(
    arguments: &[Value],
    host: &mut dyn Host,
) -> Result<Value, Failure> {
    call(const { nth_function(R * ROW + C) }, arguments, host)
}

fn call(
    code: Option<library::Code>,
    arguments: &[Value],
    mut host: &mut dyn Host,
) -> Result<Value, Failure> {
    code.ok_or_else(|| Failure::eval("the library has no such function"))?(arguments, &mut host)
}

/// A function of the library, counted through all packages.
const fn nth_function(mut index: usize) -> Option<library::Code> {
    let mut packages = PACKAGES;
    while let [package, rest @ ..] = packages {
        if index < package.functions.len() {
            return Some(package.functions[index].code);
        }
        index -= package.functions.len();
        packages = rest;
    }
    None
}
