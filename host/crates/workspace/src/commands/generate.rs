//! Writes CUE for the objects that a root imports.

use pravo_diag::Diagnostic;
use pravo_model::{Address, Prefixes};
use pravo_specification::package::configuration;

use crate::root::UnlinkedRoot;
use crate::{Error, Loader, PlanOptions};

/// A file that completes the resources which have an `$import` but no record.
#[doc(hidden)]
pub struct GeneratedCode {
    /// It is not formatted yet.
    pub text: String,
    /// The resources that it adds to.
    pub addresses: Vec<Address>,
}

impl Loader {
    /// Reads the imported objects that the targets and exclusions of `options` select.
    #[doc(hidden)]
    pub async fn generate_code(&self, options: &PlanOptions) -> Result<GeneratedCode, Error> {
        let mut root = self.parse()?;
        root.allow_missing_attributes();
        let workspace = self.open_root(UnlinkedRoot::of(self, root)?, false)?;
        workspace.loaded.verify_providers()?;
        let [targets, excludes] = [&options.targets, &options.excludes].map(Prefixes::from_iter);
        let selected = |address: &Address| {
            (options.targets.is_empty() || targets.cover(address)) && !excludes.cover(address)
        };
        let front_end = workspace.loaded.front_end();
        let generated = workspace
            .quiet_engine(&front_end)
            .generate_configs(&*workspace.view()?, &selected)
            .await
            .map_err(|failure| workspace.loaded.with_sources(failure))?;
        self.reporter
            .warn(&generated.warnings, workspace.loaded.sources());
        let mut text = match workspace.root().package().name.as_str() {
            "" => String::new(),
            name => format!("package {name}\n"),
        };
        let mut addresses = Vec::new();
        for one in generated.configs {
            let schema = workspace.loaded.providers.schema(&one.package).ok();
            let declaration = schema.and_then(|schema| {
                let (address, config) = (&one.address, &one.config);
                configuration(
                    address,
                    &schema,
                    &one.type_name,
                    config,
                    &one.missing,
                    &one.ignored,
                )
            });
            let Some(declaration) = declaration else {
                let summary = format!(
                    "{} is hidden in another package, so no code can be added to it",
                    one.address
                );
                return Err(Error::of(
                    Diagnostic::error("import.generate", summary)
                        .with_help("leave it out with --exclude"),
                ));
            };
            text += &format!("\n{declaration}");
            addresses.push(one.address);
        }
        Ok(GeneratedCode { text, addresses })
    }
}
