//! `yamldecode`. Terraform reads a dialect of YAML 1.1 that no crate has: it accepts texts that the
//! standard forbids, and reads a few others differently.

mod cursor;
mod document;
mod scalars;
mod tokens;

use self::document::Error;
use super::arguments::Arguments;
use super::signature::{Function, Kind, STRING, function};
use crate::failure::{Failure, Result};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] =
    &[function("yamldecode", &[STRING], Kind::Any, decode).nullable()];

fn decode(a: &Arguments<'_>) -> Result<Value> {
    let text = a.text(0)?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let result = tokens::tokens(text, a.budget())
        .map_err(Error::Form)
        .and_then(|tokens| document::read(&tokens, a));
    result.map_err(|error| {
        match error {
            // Other versions of Terraform and of pravo may have made objects from such a text.
            Error::Form(failure) if is_standard(a, text) => Failure::unsupported(format!(
                "{} (YAML 1.2 allows this, but Terraform does not)",
                failure.message
            )),
            Error::Form(failure) | Error::Meaning(failure) => failure,
        }
        .in_argument(0)
    })
}

fn is_standard(a: &Arguments<'_>, text: &str) -> bool {
    !a.budget().is_stopped()
        && granit_parser::Parser::new_from_str(text)
            .all(|event| event.is_ok() && a.budget().spend(4).is_ok())
}
