//! Builds the request body for a manifest.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use pravo_sdk::{Json as _, Value};
use serde_json::Value as Json;

use crate::error::{Error, Result};
use crate::manifest::{OWNER, SERVER_ANNOTATIONS, SERVER_METADATA, is_core, remove};
use crate::validate::validate;

/// The manifest without the fields that the server maintains, and with the owner's mark added.
pub fn body(manifest: &Value, mark: &str) -> Result<Json> {
    validate(manifest).map_err(|problem| Error::Other(problem.summary))?;
    let mut body = manifest.to_json()?;
    // For namespaced kinds, the namespace is in the URL.
    for field in SERVER_METADATA.into_iter().chain(["namespace"]) {
        remove(&mut body["metadata"], field);
    }
    for name in SERVER_ANNOTATIONS {
        remove(&mut body["metadata"]["annotations"], name);
    }
    body["metadata"]["annotations"][OWNER] = mark.into();
    // The server does not track ownership of keys that it moves from `stringData` to `data`, so a
    // removed key would never be deleted.
    if is_core(manifest, "Secret")
        && let Some(Json::Object(texts)) = remove(&mut body, "stringData")
    {
        for (key, text) in texts {
            body["data"][key] = BASE64_STANDARD
                .encode(text.as_str().unwrap_or_default())
                .into();
        }
    }
    Ok(body)
}
