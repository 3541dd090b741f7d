//! `-var` and `-var-file` in a root without `.tf` files, where they set the fields with `@tag`.

use pravo_specification::load::Tags;
use pravo_terraform::tree::is_project;

use crate::parameters::tags::{Wanted, overlay};
use crate::{Loader, TagFile, VariableOption};

impl Loader {
    /// A loader whose `-var` and `-var-file` have become tags, unless its root is a Terraform
    /// project. The result must stay in the same root.
    #[must_use]
    pub fn with_variables_for_root(self) -> Self {
        if self.parameters.variables.is_empty() || is_project(self.directory()) {
            return self;
        }
        self.with_variables_as_tags(&|_| true)
    }

    /// Replaces `-var` and `-var-file` with tags for the `wanted` names. As in Terraform, the later
    /// of these options wins. `-t` takes precedence over both.
    pub(crate) fn with_variables_as_tags(mut self, wanted: Wanted<'_>) -> Self {
        let mut values = Tags::default();
        for option in std::mem::take(&mut self.parameters.variables) {
            match option {
                VariableOption::Value { name, text } if wanted(&name) => {
                    values.values.retain(|(earlier, _)| *earlier != name);
                    values.values.insert((name, Some(text)));
                }
                VariableOption::Value { .. } => {}
                VariableOption::File(file) => {
                    let file = TagFile::of_text(file.path(), file.text(self.environment()), wanted);
                    // A file that cannot be read fails as soon as the root needs its tags.
                    let in_file = file.tags(self.environment()).unwrap_or_default();
                    for (name, _) in &in_file.values {
                        values.values.retain(|(earlier, _)| earlier != name);
                    }
                    self.parameters.tag_files.push(file);
                }
            }
        }

        self.parameters.tags = overlay(values, self.parameters.options().tags).arguments();
        self
    }
}
