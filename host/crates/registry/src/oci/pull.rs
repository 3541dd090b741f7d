//! Reading a repository.

use std::collections::HashSet;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use pravo_net::download::exchange::{Method, Request, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use sha2::{Digest as _, Sha256};
use url::Url;

use super::error::successful;
use super::manifest::nullable;
use super::transport::{MAX_DOCUMENT, in_memory, resolve};
use super::{
    Descriptor, Error, FetchedManifest, IMAGE_INDEX, IMAGE_MANIFEST, Manifest, Repository, Result,
    is_tag,
};
use crate::ContentHash;

/// The maximum number of pages of one list.
const MAX_PAGES: usize = 1000;
/// The size limit of all pages of one list together.
const MAX_LIST: usize = 16 << 20;
/// Docker's own media types. They are accepted so that a container image is reported as such, and
/// not as missing.
const DOCKER_TYPES: &str = "application/vnd.docker.distribution.manifest.v2+json, \
                            application/vnd.docker.distribution.manifest.list.v2+json";

#[derive(Deserialize)]
struct Tags {
    #[serde(deserialize_with = "nullable")]
    tags: Vec<String>,
}

impl Repository<'_> {
    /// All tags. A repository that does not exist has none.
    ///
    /// # Errors
    /// If the registry fails, refuses or exceeds a limit. This holds for every method.
    pub fn tags(&self) -> Result<Vec<String>> {
        Ok(self
            .pages::<Tags>("tags/list", "application/json", &[StatusCode::NOT_FOUND])?
            .into_iter()
            .flat_map(|page| page.tags)
            .collect())
    }

    /// The manifest or index that a tag points to, or `None` if there is no such tag.
    pub fn manifest(&self, tag: &str) -> Result<Option<FetchedManifest>> {
        if is_tag(tag) {
            self.fetch_manifest(tag, None)
        } else {
            Ok(None)
        }
    }

    /// The manifest or index with a digest, or `None` if there is none.
    pub fn manifest_by_digest(&self, digest: ContentHash) -> Result<Option<FetchedManifest>> {
        self.fetch_manifest(&digest.to_string(), Some(digest))
    }

    /// Reads a blob of at most `max_bytes` into memory, and checks its size and digest.
    pub fn blob(&self, descriptor: &Descriptor, max_bytes: u64) -> Result<Vec<u8>> {
        self.fetch_blob(descriptor, max_bytes, in_memory)
    }

    /// Like [`Repository::blob`], but writes to an unnamed file in a directory. The file's position
    /// is at its end.
    pub fn download(
        &self,
        descriptor: &Descriptor,
        max_bytes: u64,
        directory: &Path,
    ) -> Result<File> {
        self.fetch_blob(descriptor, max_bytes, || tempfile::tempfile_in(directory))
    }

    /// The manifests whose subject is a digest. Their `artifact_type` is unreliable, because cosign
    /// writes a wrong one.
    pub fn referrers(&self, subject: ContentHash) -> Result<Vec<Descriptor>> {
        let unsupported = [
            StatusCode::NOT_FOUND,
            StatusCode::BAD_REQUEST,
            StatusCode::METHOD_NOT_ALLOWED,
            StatusCode::NOT_ACCEPTABLE,
        ];
        let pages = match self.pages::<Manifest>(
            &format!("referrers/{subject}"),
            IMAGE_INDEX,
            &unsupported,
        ) {
            // Harbor before 2.8 answers 401 for a path that it does not know.
            Err(Error::Unauthorized { .. }) => Vec::new(),
            pages => pages?,
        };
        let listed: Vec<_> = pages.into_iter().flat_map(|page| page.manifests).collect();
        if !listed.is_empty() {
            return Ok(listed);
        }
        // Clients keep the list under this tag if the registry has no API for it, or had none at
        // the time.
        Ok(self
            .manifest(&format!("sha256-{}", subject.hex()))?
            .map(|index| index.manifest.manifests)
            .unwrap_or_default())
    }

    /// Fetches all pages of a list by following its `Link` headers. There are no pages if the first
    /// response has a status in `absent`.
    fn pages<Page: DeserializeOwned>(
        &self,
        path: &str,
        media_type: &str,
        absent: &[StatusCode],
    ) -> Result<Vec<Page>> {
        let mut url = self.request(Method::GET, path)?.url;
        let mut pages = Vec::new();
        let mut seen = HashSet::new();
        let mut size = 0;
        while seen.insert(url.clone()) && pages.len() < MAX_PAGES && size < MAX_LIST {
            let reply = self.send(
                Request::new(Method::GET, url, MAX_DOCUMENT).with_header("accept", media_type),
            )?;
            if pages.is_empty() && absent.contains(&reply.status) {
                return Ok(pages);
            }
            let base = reply.url.clone();
            let next = reply.next_link();
            let body = successful(reply)?;
            size += body.len();
            pages.push(parse(&base, &body)?);

            let Some(next) = next else { return Ok(pages) };
            url = resolve(&base, &next)?;
            if url.origin() != base.origin() {
                return Err(Error::protocol(&base, "its list continues on another host"));
            }
        }
        Err(Error::protocol(
            &url,
            format!(
                "its list repeats itself, or has more than {MAX_PAGES} pages or {} MiB",
                MAX_LIST >> 20
            ),
        ))
    }

    /// Fetches a manifest by tag or digest, or returns `None` if there is none. Its hash must be
    /// `expected` or, without that, the digest that the registry's header claims.
    fn fetch_manifest(
        &self,
        reference: &str,
        expected: Option<ContentHash>,
    ) -> Result<Option<FetchedManifest>> {
        let request = self.request(Method::GET, &format!("manifests/{reference}"))?;
        let reply = self.send(request.with_header(
            "accept",
            &[IMAGE_MANIFEST, IMAGE_INDEX, DOCKER_TYPES].join(", "),
        ))?;
        if reply.status == StatusCode::NOT_FOUND {
            return Ok(None);
        }

        let expected = expected.or_else(|| {
            reply
                .header("docker-content-digest")
                .find_map(|digest| digest.parse().ok())
        });
        let url = reply.url.clone();
        let body = successful(reply)?;
        let digest = ContentHash::of(&body);
        if let Some(expected) = expected.filter(|expected| *expected != digest) {
            return Err(Error::Corrupt {
                what: format!("the manifest {}@{expected}", self.name),
                reason: format!("its hash is {digest}"),
            });
        }
        Ok(Some(FetchedManifest {
            digest,
            manifest: parse(&url, &body)?,
            bytes: body,
        }))
    }

    /// Downloads a blob into a writer from `new_body`, and checks its size and digest against the
    /// descriptor.
    fn fetch_blob<Body: Write>(
        &self,
        descriptor: &Descriptor,
        max_bytes: u64,
        new_body: impl Fn() -> io::Result<Body>,
    ) -> Result<Body> {
        let Descriptor { digest, size, .. } = *descriptor;
        let what = format!("the blob {}@{digest}", self.name);
        if size > max_bytes {
            return Err(Error::TooLarge {
                what: format!("{what} of {size} bytes"),
                limit: max_bytes,
            });
        }

        let mut request = self.request(Method::GET, &format!("blobs/{digest}"))?;
        request.max_bytes = size;
        let new_hashing_body = || {
            Ok(HashingWriter {
                body: new_body()?,
                hasher: Sha256::new(),
                size: 0,
            })
        };
        let received = match self.send_into(request, &new_hashing_body) {
            Err(Error::TooLarge { .. }) => {
                return Err(Error::Corrupt {
                    what,
                    reason: format!("it has more than the {size} bytes in the manifest"),
                });
            }
            reply => successful(reply?)?,
        };

        if received.size != size {
            return Err(Error::Corrupt {
                what,
                reason: format!("it has {} bytes, the manifest says {size}", received.size),
            });
        }
        let found = ContentHash(received.hasher.finalize().into());
        if found != digest {
            return Err(Error::Corrupt {
                what,
                reason: format!("its hash is {found}"),
            });
        }
        Ok(received.body)
    }
}

fn parse<T: DeserializeOwned>(url: &Url, body: &[u8]) -> Result<T> {
    serde_json::from_slice(body).map_err(|error| {
        Error::protocol(url, format!("its answer is not the expected JSON: {error}"))
    })
}

/// Hashes and counts what is written through it.
struct HashingWriter<Body> {
    body: Body,
    hasher: Sha256,
    size: u64,
}

impl<Body: Write> Write for HashingWriter<Body> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.body.write_all(bytes)?;
        self.hasher.update(bytes);
        self.size += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.body.flush()
    }
}
