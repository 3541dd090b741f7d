//! Types that fail after `partial` if they are asked to.

use pravo_sdk::validators::between;
use pravo_sdk::{Diagnostic, DiagnosticExt, Enum, Resource, Result};

use crate::{Account, Context};

#[derive(Enum, Clone, Copy)]
enum Fault {
    Error,
    Panic,
}

fn fail(fault: Option<Fault>) -> Result<()> {
    match fault {
        Some(Fault::Error) => Err(Diagnostic::error("Failed as requested", "").into()),
        Some(Fault::Panic) => panic!("as requested"),
        None => Ok(()),
    }
}

/// A key, whose secret every update rotates.
#[derive(Resource)]
#[pravo(
    name = "hooks_key",
    confirms_create,
    user_timeouts,
    import_id = "keys/{name}"
)]
pub struct Key {
    #[pravo(required, replace, identity, example = "deploy")]
    name: String,
    #[pravo(optional)]
    fault: Option<Fault>,
    /// If it is not set, it is zero, which the user may not write.
    #[pravo(optional, validate = between(1, 9))]
    uses: i64,
    #[pravo(computed, sensitive)]
    secret: String,
    #[pravo(computed)]
    seconds: u64,
}

impl Resource for Key {
    type Configuration = Account;

    fn create(mut planned: Self, context: &Context<'_>) -> Result<Self> {
        planned.secret = "issued".to_owned();
        planned.seconds = context.timeout().as_secs();
        context.partial(&planned);
        fail(planned.fault)?;
        Ok(planned)
    }

    fn update(_: Self, mut planned: Self, context: &Context<'_>) -> Result<Self> {
        planned.secret.push_str(" and rotated");
        context.partial(&planned);
        fail(planned.fault)?;
        Ok(planned)
    }
}

/// A job that is saved before its ID is known.
#[derive(Resource)]
#[pravo(name = "hooks_job", confirms_create)]
pub struct Job {
    #[pravo(optional)]
    fault: Option<Fault>,
    #[pravo(computed, keep_prior, identity)]
    id: u64,
}

impl Resource for Job {
    type Configuration = Account;

    fn create(planned: Self, context: &Context<'_>) -> Result<Self> {
        context.partial(&planned);
        fail(planned.fault)?;
        Ok(Self { id: 1, ..planned })
    }
}
