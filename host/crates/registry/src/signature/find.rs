//! Fetching the signatures of a manifest, in both of cosign's forms. Nothing is verified here.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ContentHash;
use crate::oci::{Descriptor, Error, Repository};

/// The media type of a bundle, without its version.
const BUNDLE: &str = "application/vnd.dev.sigstore.bundle";
const SIMPLE_SIGNING: &str = "application/vnd.dev.cosign.simplesigning.v1+json";
/// How many referrers, and how many signatures, are examined.
const MAX_SIGNATURES: usize = 100;
/// The size limit of a signature. A larger bundle is an attestation, such as a bill of materials.
const MAX_BYTES: u64 = 256 << 10;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Signature {
    /// A Sigstore bundle that refers to the manifest, which is the default since cosign 3.
    Bundle(Vec<u8>),
    /// The older form, usually under the tag `sha256-HEX.sig`. The signature itself is among the
    /// annotations.
    Simple {
        payload: Vec<u8>,
        annotations: BTreeMap<String, String>,
    },
}

/// Fetches the signatures of the manifest `subject`, from its referrers and from the tag
/// `sha256-HEX.sig`. Some registries answer 403 for a tag that does not exist. So a refusal of one
/// form is an error only if there is no signature in the other.
pub(super) fn signatures(
    repository: &Repository<'_>,
    subject: ContentHash,
) -> Result<Vec<Signature>, Error> {
    let mut refusal = None;
    let mut referrers = unless_refused(repository.referrers(subject), &mut refusal)?;
    let tagged = repository.manifest(&format!("sha256-{}.sig", subject.hex()));

    // Bundles come first, because only a limited number of referrers is examined.
    referrers.sort_by_key(|referrer| {
        !referrer
            .artifact_type
            .as_ref()
            .is_some_and(|kind| kind.starts_with(BUNDLE))
    });
    let manifests = referrers
        .iter()
        .take(MAX_SIGNATURES)
        .map(|referrer| repository.manifest_by_digest(referrer.digest));
    let mut layers = Vec::new();
    for manifest in manifests.chain([unless_refused(tagged, &mut refusal)]) {
        let room = MAX_SIGNATURES - layers.len();
        layers.extend(
            manifest?
                .into_iter()
                .flat_map(|fetched| fetched.manifest.layers)
                .filter(is_signature)
                .take(room),
        );
    }
    if layers.is_empty()
        && let Some(refusal) = refusal
    {
        return Err(refusal);
    }

    let fetch = |layer: Descriptor| {
        let bytes = repository.blob(&layer, MAX_BYTES)?;
        Ok(if layer.media_type == SIMPLE_SIGNING {
            Signature::Simple {
                payload: bytes,
                annotations: layer.annotations,
            }
        } else {
            Signature::Bundle(bytes)
        })
    };
    layers.into_iter().map(fetch).collect()
}

/// Whether the registry has answered, but with an error or a web page.
pub(super) fn is_refusal(error: &Error) -> bool {
    matches!(
        error,
        Error::Unauthorized { .. } | Error::Status { .. } | Error::Protocol { .. }
    )
}

/// Sets a refusal aside, and returns an empty result in its place.
fn unless_refused<T: Default>(
    result: Result<T, Error>,
    refusal: &mut Option<Error>,
) -> Result<T, Error> {
    match result {
        Err(error) if is_refusal(&error) => {
            *refusal = Some(error);
            Ok(T::default())
        }
        other => other,
    }
}

fn is_signature(layer: &Descriptor) -> bool {
    (layer.media_type.starts_with(BUNDLE) || layer.media_type == SIMPLE_SIGNING)
        && layer.size <= MAX_BYTES
}
