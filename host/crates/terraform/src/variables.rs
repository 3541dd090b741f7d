//! The values of a project's variables, from files and from texts on the command line or in the
//! environment.
//!
//! The caller reads the sources and orders them. As in Terraform, the last one that sets a variable
//! wins, and only its value is evaluated. The source map gets copies in which secrets are masked,
//! so that no diagnostic can quote one.

mod literal;
mod masking;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, Span, nearest};
use pravo_hcl::syntax::{self, Attribute, Expression};
use pravo_hcl::value::{Name, Value};
use pravo_model::specification::Input;

pub use self::literal::literal;
use crate::config::{Module, Variable, constant};

const CODE: &str = "terraform.variable";

/// How many undeclared names a warning lists.
const MOST_LISTED: usize = 10;

/// Something that sets variables. It may hold secrets, so it has no `Debug`.
pub enum Source {
    /// A `.tfvars` file.
    File {
        path: String,
        text: Arc<str>,
        is_json: bool,
    },
    /// One value, which is a string or an expression depending on the variable's type. `origin`
    /// names it in messages: `-var region`.
    Text {
        origin: String,
        name: String,
        text: String,
    },
}

/// The value that a variable is set to, before it is converted to its type.
pub struct Setting {
    pub value: Value,
    pub span: Span,
    /// The position of its source in the list.
    pub source: usize,
}

#[derive(Default)]
pub struct Variables {
    pub values: BTreeMap<Name, Setting>,
    /// The hashes of the values, except for ephemeral ones.
    pub inputs: Vec<Input>,
    pub warnings: Vec<Diagnostic>,
}

impl Variable {
    /// Whether its value must not be shown.
    fn is_secret(&self) -> bool {
        self.sensitive || self.ephemeral
    }

    /// Whether a text is its value as it stands. With `any`, or with a type that has parts, the
    /// text is an expression.
    fn takes_text(&self) -> bool {
        self.constraint
            .as_ref()
            .is_none_or(|constraint| constraint.ty().is_primitive())
    }
}

/// The assignment that has won so far.
enum Assignment<'a> {
    Expression(Arc<Expression>),
    Text { origin: &'a str, text: &'a str },
}

impl Variables {
    /// Evaluates the last assignment to each variable of `module`. `given` starts with the source
    /// of the lowest precedence.
    pub fn read(
        module: &Module,
        given: &[Source],
        sources: &mut SourceMap,
    ) -> Result<Self, Vec<Diagnostic>> {
        let mut variables = Self::default();
        let mut errors = Vec::new();
        let mut last = BTreeMap::new();
        for (index, source) in given.iter().enumerate() {
            match source {
                Source::Text { origin, name, text } => match module.variables.get(name.as_str()) {
                    Some(variable) => {
                        _ = last.insert(
                            &variable.name,
                            (variable, index, Assignment::Text { origin, text }),
                        )
                    }
                    // It may be for another run of the test.
                    None if module.is_tested => {}
                    None => errors.push(undeclared(module, origin, name)),
                },
                Source::File {
                    path,
                    text,
                    is_json,
                } => {
                    let attributes = parse_file(module, path, text, *is_json, sources)
                        .map_err(|error| vec![error])?;
                    if !module.is_tested {
                        variables.warnings.extend(unused(module, path, &attributes));
                    }
                    for Attribute { name, value } in attributes {
                        if let Some(variable) = module.variables.get(&name.text) {
                            last.insert(
                                &variable.name,
                                (variable, index, Assignment::Expression(value)),
                            );
                        }
                    }
                }
            }
        }

        for (variable, source, written) in last.into_values() {
            match evaluate(variable, written, sources) {
                Ok((value, span)) => variables.add(
                    variable,
                    Setting {
                        value,
                        span,
                        source,
                    },
                ),
                Err(error) => errors.push(error),
            }
        }

        masking::conceal_defaults(module, sources);
        if errors.is_empty() {
            Ok(variables)
        } else {
            Err(errors)
        }
    }

    fn add(&mut self, variable: &Variable, setting: Setting) {
        if !variable.ephemeral {
            let hash = blake3::hash(literal(&setting.value).as_bytes())
                .to_hex()
                .to_string();
            self.inputs.push(Input {
                name: format!("var.{}", variable.name),
                hash,
            });
        }
        self.values.insert(variable.name.clone(), setting);
    }
}

/// Parses a `.tfvars` file, and adds a copy with masked secrets to `sources`.
fn parse_file(
    module: &Module,
    path: &str,
    text: &str,
    is_json: bool,
    sources: &mut SourceMap,
) -> Result<Vec<Attribute>, Diagnostic> {
    // The parser needs the file's ID before the masked text exists.
    let file = sources.next_id();
    let parsed = if is_json {
        syntax::parse_json(file, text)
    } else {
        syntax::parse(file, text)
    }
    .and_then(|body| body.attributes());
    sources.add(path, masking::file(module, text, parsed.as_deref().ok()));
    parsed
}

/// Evaluates an assignment to a value and its position. Errors about a secret variable do not quote
/// its value.
fn evaluate(
    variable: &Variable,
    written: Assignment<'_>,
    sources: &mut SourceMap,
) -> Result<(Value, Span), Diagnostic> {
    let (value, span, help) = match written {
        Assignment::Expression(expression) => (
            constant(&expression),
            expression.span,
            "a file of variables has only constants; a string is in double quotes",
        ),
        Assignment::Text { origin, text } => {
            let shown = if variable.is_secret() {
                pravo_secrets::SENSITIVE
            } else {
                text
            };
            let span = Span::new(
                sources.add(origin, shown),
                0,
                u32::try_from(shown.len()).unwrap_or(u32::MAX),
            );
            let parse = || {
                syntax::parse_expression(span.file, text)
                    .and_then(|expression| constant(&expression))
            };
            let help = r#"the variable's type makes this an HCL constant, such as ["a", "b"], {a = 1} or "text"; protect its quotes from the shell"#;
            (
                if variable.takes_text() {
                    Ok(Value::string(text))
                } else {
                    parse()
                },
                span,
                help,
            )
        }
    };

    value.map(|value| (value, span)).map_err(|error| {
        if variable.is_secret() {
            return Diagnostic::error(
                CODE,
                format!("the value of var.{} is not a valid constant", variable.name),
            )
            .at(span, "")
            .with_help(help);
        }
        Diagnostic {
            summary: pravo_diag::message!("var.{}: {}", variable.name, error.summary),
            ..error
        }
        .with_help(help)
    })
}

/// Suggests the declared variable that was probably meant.
fn suggestion(module: &Module, name: &str) -> Option<String> {
    nearest(name, module.variables.keys().map(|name| &**name))
        .map(|near| format!("did you mean `{near}`?"))
}

fn undeclared(module: &Module, origin: &str, name: &str) -> Diagnostic {
    let help = suggestion(module, name)
        .unwrap_or_else(|| "add a variable block, or remove the option".to_owned());
    Diagnostic::error(
        CODE,
        format!("{origin}: the root declares no variable `{name}`"),
    )
    .with_help(help)
}

/// One warning for the names in a file that are not declared. It is not an error, because projects
/// may share a file.
fn unused(module: &Module, path: &str, attributes: &[Attribute]) -> Option<Diagnostic> {
    let unused: Vec<_> = attributes
        .iter()
        .map(|attribute| &attribute.name)
        .filter(|name| !module.variables.contains_key(&name.text))
        .collect();
    let first = unused.first()?;
    let listed = || unused.iter().take(MOST_LISTED);
    let names: Vec<_> = listed().map(|name| format!("`{}`", name.text)).collect();
    let names = names.join(", ");
    let more = if unused.len() > MOST_LISTED {
        format!(" and {} more", unused.len() - MOST_LISTED)
    } else {
        String::new()
    };
    let help = listed()
        .find_map(|name| suggestion(module, &name.text))
        .unwrap_or_else(|| "add a variable block, or remove the value".to_owned());
    Some(
        Diagnostic::warning(
            CODE,
            format!("{path} sets {names}{more}, which the root does not declare"),
        )
        .at(first.span, "")
        .with_help(help),
    )
}
