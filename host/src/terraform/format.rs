//! What `pravo fmt` and `terraform fmt` share: which files are formatted, and how.

use std::path::Path;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_terraform::hcl;

use crate::exit::Failure;

pub(crate) const MAXIMUM_BYTES: u64 = hcl::limits::SOURCE_BYTES as u64;

/// How the names of the files end that Terraform formats.
pub(crate) const TERRAFORM_SUFFIXES: &[&str] = &[
    ".tf",
    ".tfvars",
    ".tftest.hcl",
    ".tfmock.hcl",
    ".tfquery.hcl",
];

/// How the names of the files end that OpenTofu formats.
pub(crate) const OPENTOFU_SUFFIXES: &[&str] =
    &[".tf", ".tofu", ".tfvars", ".tftest.hcl", ".tofutest.hcl"];

pub(crate) fn has_suffix(file: &Path, suffixes: &[&str]) -> bool {
    let name = file.as_os_str().as_encoded_bytes();
    suffixes
        .iter()
        .any(|suffix| name.ends_with(suffix.as_bytes()))
}

/// Formats the contents of a file. `shown` is its name in errors.
pub(crate) fn formatted(shown: &Path, bytes: &[u8]) -> Result<String, Failure> {
    let text = std::str::from_utf8(bytes).map_err(|error| {
        let valid = bytes.iter().take(error.valid_up_to());
        let line = valid.filter(|byte| **byte == b'\n').count() + 1;
        let summary = format!(
            "cannot format {}: line {line} is not UTF-8",
            shown.display()
        );
        Failure::of(Diagnostic::error("terraform.read", summary).with_help("save it as UTF-8"))
    })?;
    let mut sources = SourceMap::new();
    let file = sources.add(shown, text);
    hcl::format::format(file, text).map_err(|error| Failure::new(vec![error], sources))
}
