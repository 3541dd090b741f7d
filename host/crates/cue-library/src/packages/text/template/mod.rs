//! `text/template`: Go's templates over values.
//!
//! A template is parsed ([`lex`], [`parse`]) and then executed ([`execute`]); [`mod@print`] formats
//! values. Nesting depth, execution steps and output size are limited. Deliberately absent: methods
//! and function values, which CUE data lacks.

mod escape;
mod execute;
mod functions;
mod lex;
mod literals;
mod parse;
mod print;
mod tree;

use crate::builtin::{Function, Host, Package};
use crate::packages::arguments as args;
use crate::packages::arguments::{ANY, Result, STRING, function, string};
use crate::{Kinds, Value};
use escape::{escape_html, escape_js};

const FUNCTIONS: &[Function] = &[
    function(
        "Execute",
        &[STRING, ANY],
        Kinds::STRING,
        |arguments, host| {
            let templates = parse::parse(args::text(arguments, 0)?)?;
            let budget = host.budget();
            let mut steps = 0;
            let written =
                execute::execute(&templates, args::value(arguments, 1)?, budget, &mut steps);
            host.work(steps.saturating_mul(64))?;
            string(written?)
        },
    ),
    function("HTMLEscape", &[STRING], Kinds::STRING, |arguments, host| {
        escaped(arguments, host, escape_html)
    }),
    function("JSEscape", &[STRING], Kinds::STRING, |arguments, host| {
        escaped(arguments, host, escape_js)
    }),
];

pub(in super::super) static TEMPLATE: Package = Package {
    path: "text/template",
    functions: FUNCTIONS,
    source: "",
};

fn escaped(arguments: &[Value], host: &mut dyn Host, escape: fn(&str) -> String) -> Result {
    let text = args::text(arguments, 0)?;
    args::check_size(host, text.len().saturating_mul(6))?;
    string(escape(text))
}
