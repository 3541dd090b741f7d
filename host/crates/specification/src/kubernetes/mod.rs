//! Kubernetes manifests in embedded files: bundles, and the checks on manifests that are read in
//! other ways.
//!
//! `@embed(type=kubernetes)` reads files as kubectl does ([`documents`]), finds their [`objects`],
//! filters Helm's [`hooks`] and builds a [`Bundle`]. The package `pravo.dev/bundle` applies the
//! user's patches to it, and the provider's `#Bundle` makes resources of the result. [`positions`]
//! leads from those back to the YAML, and [`errors`] explains their evaluation errors.
//!
//! Diagnostics quote a copy of each file in which Secrets are masked ([`masking`]), and [`secrets`]
//! keeps their values out of messages. [`differences`] warns if CUE's own YAML decoder reads a
//! manifest differently from kubectl, and [`decoded`] leads from such a manifest back to its file.

mod bundle;
mod decoded;
mod differences;
mod documents;
mod errors;
mod hooks;
mod masking;
mod objects;
mod positions;
pub(crate) mod secrets;

use std::ops::Range;

use pravo_diag::{FileId, Span};

pub(crate) use bundle::Bundle;
pub(crate) use decoded::DecodedManifests;
pub(crate) use differences::{EmbeddedText, differences, empty_files};
pub(crate) use errors::explain_if_in_bundle;
pub(crate) use hooks::Hooks;
pub(crate) use masking::without_secrets;
pub(crate) use positions::BundlePositions;

const CODE: &str = "specification.bundle";

fn span(file: FileId, bytes: Range<usize>) -> Span {
    let offset = |at: usize| u32::try_from(at).unwrap_or(u32::MAX);
    Span::new(file, offset(bytes.start), offset(bytes.end))
}
