//! Loads a root again with other inputs, to find out what depends on them.

use std::sync::Arc;

use pravo_specification::load::{TagDefaults, Tags};

use crate::root::roots::OtherRoots;
use crate::root::{protected, settings};
use crate::{Error, LoadedRoot, Parameters, VariableOption, Workspace};

/// What a variant of a root is evaluated with.
pub(crate) struct VariantInputs<'a> {
    /// All of its tags. The environment adds none.
    pub(crate) tags: &'a Tags,
    /// An option that takes precedence over all other sources of a project's variables.
    pub(crate) overriding: Option<VariableOption>,
    pub(crate) ephemeral_tags: &'a [String],
    pub(crate) ephemeral_variables: &'a [String],
    pub(crate) roots: &'a OtherRoots,
}

impl Workspace {
    /// Loads the root with other inputs, and with the providers that are already loaded.
    pub(crate) fn load_variant(&self, inputs: VariantInputs<'_>) -> Result<LoadedRoot, Error> {
        let providers = self.loaded.providers.clone();
        let mut options = self.loader.parameters.variables.clone();
        options.extend(inputs.overriding);

        let loader = self.loader.clone().with_parameters(Parameters {
            variables: options,
            tags: inputs.tags.arguments(),
            tag_files: Vec::new(),
            ..self.loader.parameters.clone()
        });
        let loader = if self.root().project().is_some() {
            loader.in_workspace(Some(self.root().workspace()))?
        } else {
            loader
        };

        let mut root = loader.parse_with(|reader| {
            reader
                .sharing_tags()
                .with_defaults(TagDefaults::default())
                .with_ephemeral_tags(inputs.ephemeral_tags)
        })?;
        let variables = loader.set_variables(&mut root, inputs.ephemeral_variables)?;
        let root_settings = settings::in_workspace(
            root.root_settings(&|package| providers.schema(package))?,
            &root,
        );
        inputs.roots.fill_in(&mut root)?;
        root.evaluate_like(self.root());
        protected::hide_from_modules(&loader, &mut root, &root_settings);

        Ok(LoadedRoot {
            root: Arc::new(root),
            providers,
            root_settings,
            variables,
            hides_resources: false,
        })
    }
}
