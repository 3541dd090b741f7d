//! What pravo checks before it acts on the settings of a specification that nobody has reviewed.

use std::path::PathBuf;
use std::sync::Arc;

use pravo_model::Value;
use pravo_model::capability::Allow;
use pravo_model::schema::{Block, ProviderSchema};
use pravo_net::credential::CredentialFiles;

use super::grants::require_approval;
use crate::inputs::Inputs;
use crate::program::Program;

/// Checks that the variables and files that an instance names are approved. pravo reads them to find the provider's hosts and location,
/// which a plan shows. The error does not quote a path, because a variable in it may have been expanded.
pub(crate) fn check_settings(program: &Program, allow: &Allow, schema: &Block, config: &Value) -> Result<(), String> {
    let Some(options) = program.gateway.as_ref().filter(|options| !options.is_reviewed) else { return Ok(()) };
    require_approval(&allow.asked(), options)?;
    let (root, environment) = (&program.root, &program.environment);
    let inputs = Inputs::new(&program.name, root, Arc::new(ProviderSchema { provider: schema.clone(), ..ProviderSchema::default() }), environment);
    let of_logins: Vec<PathBuf> = CredentialFiles::of(&options.approved, root, environment).all().cloned().collect();
    let granted = options.approved.fs.iter().map(|grant| &grant.path).chain(&program.inputs).cloned().collect();
    inputs
        .naming_others(config, &of_logins, &granted)
        .first()
        .map_or(Ok(()), |attribute| Err(format!("{attribute} names a file that pravo.lock does not approve; review and merge that change first")))
}
