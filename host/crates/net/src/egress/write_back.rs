//! Keeps a provider from sending a masked credential to a service, where it would replace the real
//! one. A mask is recognised by its text, so it may come from an earlier run or another provider.

use std::io::{BufRead, BufReader};
use std::sync::Arc;

use percent_encoding::percent_decode_str;

use super::files::{blocking, file_error};
use super::placeholder::{Mark, Scanner};
use super::policy::CheckedRequest;
use super::{Body, BodyFiles, CHUNK};
use crate::error::{Cause, Error};

/// Checks that there is no mark in the URL of any request, and no mask in the headers of a write.
/// Reads are checked too, because the server would answer that an object with a mark in its URL
/// does not exist.
pub(super) fn check_head(request: &CheckedRequest) -> Result<(), Error> {
    let url: Vec<u8> = percent_decode_str(request.url.as_str()).collect();
    refuse(Mark::find(&url), "the URL")?;
    if request.is_read {
        return Ok(());
    }

    for (name, value) in &request.headers {
        // A placeholder in a header stands for the credential that pravo adds.
        let mask = Mark::find(value.as_bytes()).filter(|mark| *mark == Mark::Mask);
        refuse(mask, &format!("the header {name}"))?;
    }
    Ok(())
}

/// Checks all of a request whose body is in memory or in a file.
pub(super) async fn check(
    request: &CheckedRequest,
    files: &Arc<dyn BodyFiles>,
) -> Result<(), Error> {
    check_head(request)?;
    if request.is_read {
        return Ok(());
    }

    let mark = match &request.body {
        Body::Bytes(bytes) => Mark::find(bytes),
        Body::File(path) => {
            let path = path.clone();
            let files = Arc::clone(files);
            blocking(move || mark_in_file(&*files, &path)).await?
        }
    };
    refuse(mark, "the body")
}

/// Fails if a mark was found in this part of a request.
pub(super) fn refuse(mark: Option<Mark>, part: &str) -> Result<(), Error> {
    match mark {
        Some(mark) => Err(mark.refusal(part).caused_by(Cause::WriteBack)),
        None => Ok(()),
    }
}

fn mark_in_file(files: &dyn BodyFiles, path: &str) -> Result<Option<Mark>, Error> {
    let mut file = BufReader::with_capacity(CHUNK, files.open(path).map_err(file_error)?);
    let mut scanner = Scanner::default();
    loop {
        let chunk = file.fill_buf()?;
        let length = chunk.len();
        let mark = scanner.push(chunk);
        if length == 0 || mark.is_some() {
            return Ok(mark);
        }
        file.consume(length);
    }
}
