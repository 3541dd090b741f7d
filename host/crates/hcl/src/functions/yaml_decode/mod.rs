//! `yamldecode`. Terraform reads a dialect of YAML 1.1 that no crate has: it accepts texts that the
//! standard forbids, and reads a few others differently.

mod cursor;
mod document;
mod scalars;
mod tokens;

use self::document::YamlError;
use super::arguments::Arguments;
use super::signature::{Function, STRING, StaticType, function};
use crate::failure::{Failure, Result};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] =
    &[function("yamldecode", &[STRING], StaticType::Any, decode).nullable()];

fn decode(args: &Arguments<'_>) -> Result<Value> {
    let text = args.text(0)?;
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let result = tokens::tokens(text, args.budget())
        .map_err(YamlError::Form)
        .and_then(|tokens| document::read(&tokens, args));
    result.map_err(|error| {
        match error {
            // Other versions of Terraform and of pravo may have made objects from such a text.
            YamlError::Form(failure) if is_standard(args, text) => Failure::unsupported(format!(
                "{} (YAML 1.2 allows this, but Terraform does not)",
                failure.message
            )),
            YamlError::Form(failure) | YamlError::Meaning(failure) => failure,
        }
        .in_argument(0)
    })
}

/// Whether `text` is valid YAML 1.2, as far as the budget allows checking.
fn is_standard(args: &Arguments<'_>, text: &str) -> bool {
    !args.budget().is_stopped()
        && granit_parser::Parser::new_from_str(text)
            .all(|event| event.is_ok() && args.budget().spend(4).is_ok())
}
