//! Commands that run on the operator's machine after an object is created, or before it is
//! destroyed.

use std::collections::{BTreeMap, HashSet};
use std::fmt;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span};
use serde::{Deserialize, Serialize};

use crate::schema::ResourceSchema;
use crate::{Address, Path, Value};

/// The only kind of provisioner that runs. Its grants have the same name.
pub const LOCAL_EXEC: &str = "local-exec";

/// A `local-exec` block.
#[derive(Clone)]
pub struct Provisioner {
    /// What has to be approved.
    pub pin: Pin,
    /// Its header.
    pub span: Span,
    /// What a failure of its command means.
    pub on_failure: OnFailure,
    /// Produces its command.
    pub template: Arc<dyn Template>,
}

/// Identifies the code of a provisioner in the lock file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pin {
    /// The resource block that it belongs to.
    pub block: String,
    /// The hash of its code.
    pub hash: String,
}

/// What happens after a command has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnFailure {
    /// The step fails.
    Fail,
    /// The step goes on, with a warning.
    Continue,
}

/// A command that lacks only its object. It needs no conversation, so that a step can evaluate it
/// at the moment when it runs.
pub trait Template: Send + Sync {
    /// The command, or `None` if part of it is unknown.
    ///
    /// # Errors
    /// If one of its expressions fails.
    fn evaluate(&self, owner: &Owner<'_>, stage: Stage) -> Result<Option<Command>, Diagnostic>;

    /// The values that it refers to besides its object, each with its ephemeral paths.
    fn operands(&self) -> HashSet<(Value, Vec<Path>)> {
        HashSet::new()
    }
}

/// When a [`Template`] is evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// To find mistakes before anything changes.
    Plan,
    /// Just before the command runs.
    Apply,
}

/// The object that a provisioner runs for.
pub struct Owner<'a> {
    /// Its address.
    pub address: &'a Address,
    /// The schema of its type.
    pub schema: &'a ResourceSchema,
    /// It is unknown if the object does not exist yet.
    pub value: &'a Value,
    /// The sensitive paths, besides those in the schema.
    pub sensitive: &'a [Path],
}

/// A command that is ready to run. It may hold secrets.
#[derive(Clone, Default)]
pub struct Command {
    /// The program and its first arguments.
    pub interpreter: Vec<String>,
    /// The last argument.
    pub text: String,
    /// The working directory, relative to the root.
    pub directory: String,
    /// Variables besides the granted ones.
    pub environment: BTreeMap<String, String>,
    /// What may be shown.
    pub visibility: Visibility,
}

impl Command {
    /// The program and all its arguments.
    pub fn words(&self) -> impl Iterator<Item = &String> {
        self.interpreter.iter().chain([&self.text])
    }
}

/// How much of a [`Command`] may be shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Visibility {
    /// The command and its output.
    #[default]
    All,
    /// Only its output.
    Output,
    /// Neither, because it has a sensitive or an ephemeral value.
    Nothing,
}

impl fmt::Debug for Provisioner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Provisioner").field(&self.pin).finish()
    }
}

impl PartialEq for Provisioner {
    fn eq(&self, other: &Self) -> bool {
        self.pin == other.pin && Arc::ptr_eq(&self.template, &other.template)
    }
}
