//! The context that is passed to every operation.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use pravo_model::Value;
use pravo_model::provider::Reply;
use pravo_model::schema::timeouts;

use crate::diagnostics::{Diagnostic, Result};
use crate::object::Object;

/// Sends a partial object and its private data to the host.
pub(crate) type SaveCheckpoint<'a> = &'a dyn Fn(Value, &[u8]);

/// Gives an operation access to the provider's configured state and the object's private data, and
/// collects warnings and partial results.
pub struct Context<'a, C> {
    /// The state that the function passed to [`crate::Provider::configured`] built from the
    /// provider's configuration.
    pub configuration: &'a C,
    warnings: RefCell<Vec<Diagnostic>>,
    partial: RefCell<Option<Value>>,
    private: RefCell<Vec<u8>>,
    /// Set during a create or an update.
    pub(crate) save_checkpoint: Option<SaveCheckpoint<'a>>,
    pub(crate) timeout: Duration,
    /// Set by the default implementations of `plan_delete`, `update`, `delete` and `import`.
    pub(crate) ran_default: Cell<bool>,
}

impl<'a, C> Context<'a, C> {
    /// Creates a context with no warnings or private data.
    pub fn new(configuration: &'a C) -> Self {
        Self::with_private(configuration, &[])
    }

    pub(crate) fn with_private(configuration: &'a C, private: &[u8]) -> Self {
        Self {
            configuration,
            warnings: RefCell::default(),
            partial: RefCell::default(),
            private: RefCell::new(private.to_vec()),
            save_checkpoint: None,
            timeout: timeouts::by_default(None),
            ran_default: Cell::default(),
        }
    }

    /// Reports a warning along with the result.
    pub fn warn(&self, diagnostic: Diagnostic) {
        self.warnings.borrow_mut().push(diagnostic);
    }

    /// Saves what has been created or updated so far. If the operation then fails, panics or
    /// reaches a limit, pravo records this object in the state.
    pub fn partial(&self, object: &impl Object) {
        let value = object.to_value();
        if let Some(save) = self.save_checkpoint {
            save(value.clone(), &self.private.borrow());
        }
        *self.partial.borrow_mut() = Some(value);
    }

    /// How long the current create, update or delete may take, for [`crate::wait::Wait`]. That is
    /// the user's limit if the type has `user_timeouts`, or else its `timeout`, or two minutes.
    pub fn timeout(&self) -> Duration {
        self.timeout
    }

    /// A resource's private data, such as an ETag. It passes from the record to the plan, to the
    /// apply, and into the next record.
    pub fn private(&self) -> Vec<u8> {
        self.private.borrow().clone()
    }

    /// Replaces a resource's private data. It is never displayed, but it is stored in states and
    /// plan files.
    pub fn set_private(&self, bytes: impl Into<Vec<u8>>) {
        *self.private.borrow_mut() = bytes.into();
    }

    pub(crate) fn into_warnings(self) -> Vec<Diagnostic> {
        self.warnings.into_inner()
    }

    /// The reply to an operation, with its warnings and, after an error, its partial result.
    pub(crate) fn finish<V>(self, result: Result<V>, partial: impl FnOnce(Value) -> V) -> Reply<V> {
        let mut diagnostics = self.warnings.into_inner();
        let value = match result {
            Ok(value) => Some(value),
            Err(problems) => {
                diagnostics.extend(problems.0);
                self.partial.into_inner().map(partial)
            }
        };
        Reply { value, diagnostics }
    }
}
