//! Evaluates the arguments that may use neither references nor functions.

use pravo_hcl::eval::Evaluator;
use pravo_hcl::host::{FileError, FileKind, Host, Moment};
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::Expression;
use pravo_hcl::types::Type;
use pravo_hcl::value::Value;

use super::blocks::{BlockFields, Decoded, invalid};

/// Evaluates constant arguments. All constants of a tree share one limit on work.
pub struct Constants {
    pub(crate) evaluator: Evaluator<'static>,
}

impl Default for Constants {
    fn default() -> Self {
        Self {
            evaluator: Evaluator::new(&NoHost, Limits::default()),
        }
    }
}

impl Constants {
    pub fn value(&self, expression: &Expression) -> Result<Value, pravo_diag::Diagnostic> {
        self.evaluator.constant(expression)
    }

    fn typed(&self, expression: &Expression, ty: &Type) -> Decoded<Value> {
        self.evaluator
            .convert(&self.value(expression)?, ty, expression.span)
    }

    pub(super) fn string(&self, expression: &Expression) -> Decoded<String> {
        self.typed(expression, &Type::String)?
            .as_str()
            .map(str::to_owned)
            .ok_or_else(|| invalid(expression.span, "this must be a string, not null"))
    }

    pub(super) fn text(&self, fields: &BlockFields, name: &str) -> Decoded<Option<String>> {
        fields
            .get(name)
            .map(|expression| self.string(expression))
            .transpose()
    }

    pub(super) fn flag(&self, fields: &BlockFields, name: &str, default: bool) -> Decoded<bool> {
        let Some(expression) = fields.get(name) else {
            return Ok(default);
        };
        self.typed(expression, &Type::Bool)?
            .as_bool()
            .ok_or_else(|| {
                invalid(
                    expression.span,
                    format!("`{name}` must be true or false, not null"),
                )
            })
    }
}

/// The value of an expression that refers to nothing and calls no function.
pub fn constant(expression: &Expression) -> Result<Value, pravo_diag::Diagnostic> {
    Constants::default().value(expression)
}

/// A host that refuses all access to files. Only the functions in the arguments that are evaluated
/// before a plan can reach it, such as the `source` of a module.
struct NoHost;

fn refusal() -> FileError {
    FileError::Refused(
        "a value that is needed before the plan cannot depend on files; use a variable".into(),
    )
}

impl Host for NoHost {
    fn read(&self, _: Moment, _: &str, _: usize) -> Result<Vec<u8>, FileError> {
        Err(refusal())
    }

    fn kind(&self, _: Moment, _: &str) -> Result<FileKind, FileError> {
        Err(refusal())
    }

    fn list(&self, _: Moment, _: &str) -> Result<Vec<(String, FileKind)>, FileError> {
        Err(refusal())
    }

    fn working_directory(&self) -> Result<String, FileError> {
        Err(refusal())
    }

    fn home_directory(&self) -> Result<String, FileError> {
        Err(refusal())
    }
}
