//! Bounds on what foreign code can make the parser and the evaluator do.
//!
//! Work and size are counted in *units*: one for each expression, each element of a value, and each
//! 16 bytes of a string. A part that a value shares counts as often as it occurs, so whatever walks
//! over a value does work in proportion to its size.

use std::cell::{Cell, RefCell};

use pravo_diag::{Diagnostic, Span, codes};

use crate::failure::{Result, fail};
use crate::value::Value;

/// The size of a source file, in bytes.
pub const SOURCE_BYTES: usize = 32 << 20;
/// A file that is only hashed may be larger than a string, because modules hash the archives that
/// they upload.
pub const HASHED_BYTES: usize = 512 << 20;
/// How deep blocks and expressions may be nested.
pub const SYNTAX_DEPTH: usize = 200;
/// How deep a value may be nested.
pub const VALUE_DEPTH: usize = 100;

pub(crate) const UNIT_BYTES: usize = 16;

/// The limits that a caller can choose, in units.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// For all that one evaluator does.
    pub work: usize,
    /// For any one value.
    pub size: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            work: 20_000_000,
            size: 2_000_000,
        }
    }
}

/// What is left of the limits.
#[derive(Debug)]
pub(crate) struct Budget {
    limits: Limits,
    spent: Cell<usize>,
    /// Why the evaluation was given up. Unlike other errors, this cannot be caught.
    stop: RefCell<Option<Diagnostic>>,
}

impl Budget {
    pub(crate) fn new(limits: Limits) -> Self {
        Self {
            limits,
            spent: Cell::new(0),
            stop: RefCell::new(None),
        }
    }

    pub(crate) fn after(self, spent: usize) -> Self {
        Self {
            spent: Cell::new(spent),
            ..self
        }
    }

    pub(crate) fn spent(&self) -> usize {
        self.spent.get()
    }

    /// Charges `units` of work, and stops the evaluation if the total exceeds the limit.
    pub(crate) fn spend(&self, units: usize) -> Result<()> {
        self.spent.set(self.spent.get().saturating_add(units));
        if self.spent.get() > self.limits.work {
            let message = format!("the evaluation takes more than {} steps", self.limits.work);
            return self.exceed_adjustable(message, "--eval-steps");
        }
        Ok(())
    }

    /// Pays for looking at all of a value, which is cheaper than building it.
    pub(crate) fn scan(&self, value: &Value) -> Result<()> {
        self.spend(1 + value.size() / 4)
    }

    /// Pays for comparing or copying a text.
    pub(crate) fn scan_text(&self, text: &str) -> Result<()> {
        self.spend(1 + text.len() / UNIT_BYTES)
    }

    /// The length of the longest string.
    pub(crate) fn text_bytes(&self) -> usize {
        self.limits.size.saturating_mul(UNIT_BYTES)
    }

    /// Checks the size of a value before it is built.
    pub(crate) fn fit(&self, units: usize) -> Result<()> {
        if units > self.limits.size {
            let message = format!(
                "a value is larger than {} elements or {} bytes",
                self.limits.size,
                self.text_bytes()
            );
            return self.exceed_adjustable(message, "--eval-memory");
        }
        Ok(())
    }

    pub(crate) fn fit_text(&self, bytes: usize) -> Result<()> {
        self.fit(bytes / UNIT_BYTES)
    }

    pub(crate) fn fit_depth(&self, depth: usize) -> Result<()> {
        if depth > VALUE_DEPTH {
            return self.exceed(format!(
                "a value is nested deeper than {VALUE_DEPTH} levels"
            ));
        }
        Ok(())
    }

    /// Checks the size and the depth of a value that has been built.
    pub(crate) fn admit(&self, value: &Value) -> Result<()> {
        self.fit(value.size())?;
        self.fit_depth(value.depth())
    }

    /// Stops the evaluation because a limit is exceeded.
    pub(crate) fn exceed<T>(&self, message: String) -> Result<T> {
        self.stop(codes::HCL_LIMIT, message)
    }

    /// Like [`Budget::exceed`], for a limit that `option` raises.
    fn exceed_adjustable<T>(&self, message: String, option: &str) -> Result<T> {
        self.stop.borrow_mut().get_or_insert_with(|| {
            let help = format!("simplify the code, or raise the limit with {option}");
            Diagnostic::error(codes::HCL_LIMIT, &message).with_help(help)
        });
        fail(message)
    }

    /// Stops the evaluation with an error that cannot be caught. The first reason is kept.
    pub(crate) fn stop<T>(&self, code: &'static str, message: String) -> Result<T> {
        self.stop
            .borrow_mut()
            .get_or_insert_with(|| Diagnostic::error(code, &message));
        fail(message)
    }

    /// Stops at something that Terraform may be able to evaluate.
    pub(crate) fn refuse(&self, message: String) {
        self.stop.borrow_mut().get_or_insert_with(|| {
            Diagnostic::error(codes::HCL_UNSUPPORTED, message).with_detail(
                "`try` and `can` do not catch this, because a fallback could destroy objects.",
            )
        });
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.borrow().is_some()
    }

    pub(crate) fn explain_stop(&self, span: Span) -> Diagnostic {
        self.stop
            .borrow()
            .clone()
            .unwrap_or_else(|| Diagnostic::error(codes::HCL_LIMIT, "the evaluation was stopped"))
            .at(span, "")
    }

    /// Clears the stop. The work that was spent still counts.
    pub(crate) fn resume(&self) {
        self.stop.take();
    }
}

/// Runs a step of a recursion over syntax, with enough stack left for any recursion over a value.
pub fn with_stack<T>(step: impl FnOnce() -> T) -> T {
    stacker::maybe_grow(1 << 20, 8 << 20, step)
}
