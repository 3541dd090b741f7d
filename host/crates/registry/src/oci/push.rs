//! Writing to a repository.

use pravo_net::download::exchange::{Method, Request};

use super::error::successful;
use super::transport::{MAX_DOCUMENT, resolve};
use super::{Descriptor, Error, Manifest, Repository, Result, is_tag};
use crate::ContentHash;

impl Repository<'_> {
    /// Uploads a blob, unless the repository has it already.
    pub fn push_blob(&self, media_type: &str, bytes: &[u8]) -> Result<Descriptor> {
        let descriptor = Descriptor::of(media_type, bytes);
        let is_present = self
            .send(self.request(Method::HEAD, &format!("blobs/{}", descriptor.digest))?)?
            .status
            .is_success();
        if is_present {
            return Ok(descriptor);
        }

        // The registry answers the POST with the URL that the contents are then PUT to.
        let reply = self.send(self.request(Method::POST, "blobs/uploads/")?)?;
        let base = reply.url.clone();
        let location = reply.header("location").next().map(str::to_owned);
        successful(reply)?;
        let mut url = resolve(
            &base,
            &location.ok_or_else(|| Error::protocol(&base, "it does not say where to upload"))?,
        )?;
        url.query_pairs_mut()
            .append_pair("digest", &descriptor.digest.to_string());
        successful(
            self.send(
                Request::new(Method::PUT, url, MAX_DOCUMENT)
                    .with_body("application/octet-stream", bytes.to_vec()),
            )?,
        )?;
        Ok(descriptor)
    }

    /// Uploads a manifest under a tag, and returns its digest. Most registries move a tag that
    /// exists, so the caller should check first.
    pub fn push_manifest(&self, tag: &str, manifest: &Manifest) -> Result<ContentHash> {
        let request = self.request(Method::PUT, &format!("manifests/{tag}"))?;
        if !is_tag(tag) {
            return Err(Error::protocol(
                &request.url,
                format!("{tag:?} is not a valid tag"),
            ));
        }
        let bytes =
            serde_json::to_vec(manifest).map_err(|error| Error::protocol(&request.url, error))?;
        let digest = ContentHash::of(&bytes);
        successful(self.send(request.with_body(&manifest.media_type, bytes))?)?;
        Ok(digest)
    }
}
