//! Tags that are given for several roots at once, each of which takes those that it has.

use pravo_diag::SourceMap;
use pravo_specification::Root;
use pravo_specification::load::{Reader, TagUsage, Tags};

use crate::parameters::Parameters;
use crate::parameters::workspaces::TAG;
use crate::{Error, Loader};

impl Loader {
    /// Like [`Loader::parse`], but accepts tags that the root does not have.
    pub fn parse_sharing_tags(&self) -> Result<Root, Error> {
        self.parse_with(Reader::sharing_tags)
    }

    /// A loader with only the tags that a root has. In a CUE root, `-var` and `-var-file` set tags.
    pub fn with_tags_of(&self, root: &Root) -> Result<Self, Error> {
        let is_taken = |tag: &str| takes(root, tag);
        if root.project().is_some() {
            return self.retaining_tags(is_taken);
        }
        let converted = self.clone().with_variables_as_tags(&is_taken);
        converted.retaining_tags(is_taken)
    }

    /// A loader with only the tags that a root does not have.
    pub fn without_tags_of(&self, root: &Root) -> Result<Self, Error> {
        self.retaining_tags(|tag| !takes(root, tag))
    }

    /// Fails if one of this loader's tags is not used.
    pub fn check_tags(&self, usage: &TagUsage) -> Result<(), Error> {
        let unused = usage.unused(&self.parameters.given_tags(self.environment())?);
        if unused.is_empty() {
            Ok(())
        } else {
            Err(Error::new(unused, SourceMap::new()))
        }
    }

    pub(crate) fn retaining_tags(&self, is_kept: impl Fn(&str) -> bool) -> Result<Self, Error> {
        let mut tags = self.parameters.given_tags(self.environment())?;
        tags.values.retain(|(tag, _)| is_kept(tag));
        Ok(self.with_only_tags(&tags))
    }

    pub(super) fn with_only_tags(&self, tags: &Tags) -> Self {
        self.clone().with_parameters(Parameters {
            tags: tags.arguments(),
            tag_files: Vec::new(),
            merged_tag_files: self.parameters.all_tag_files().cloned().collect(),
            ..self.parameters.clone()
        })
    }
}

/// Whether the root accepts `tag`. Every Terraform project accepts the tag `workspace`.
pub(crate) fn takes(root: &Root, tag: &str) -> bool {
    root.tag_usage().is_known(tag) || tag == TAG && root.project().is_some()
}
