//! Reads messages. `lsp-server` would allocate whatever length a header announces, and give up at
//! the first body that is not valid.

use std::io::{self, BufRead, ErrorKind, Read as _};

use lsp_server::Message;

/// Twice the size of the largest source file, which leaves room for JSON's escapes.
const MAXIMUM_BODY: u64 = 2 * pravo_specification::load::MAXIMUM_BYTES;
const MAXIMUM_HEADER: u64 = 4096;

/// Returns the next valid message, or `None` at the end of the input.
pub(crate) fn read(input: &mut impl BufRead) -> io::Result<Option<Message>> {
    while let Some(length) = content_length(input)? {
        let body = pravo_files::read_stream(input.by_ref().take(length), MAXIMUM_BODY)?;

        match serde_json::from_str(&String::from_utf8_lossy(&body)) {
            Ok(message) => return Ok(Some(message)),
            Err(error) => tracing::warn!(
                "skipped a message that is not valid at column {}",
                error.column()
            ),
        }
    }
    Ok(None)
}

fn content_length(input: &mut impl BufRead) -> io::Result<Option<u64>> {
    let invalid = |why: String| io::Error::new(ErrorKind::InvalidData, why);
    let (mut header, mut length) = (input.take(MAXIMUM_HEADER), None);
    loop {
        let mut line = String::new();
        if header.read_line(&mut line)? == 0 {
            return if header.limit() == 0 {
                Err(invalid(format!(
                    "a header is longer than {MAXIMUM_HEADER} bytes"
                )))
            } else {
                Ok(None)
            };
        }
        match line.trim_end().split_once(':') {
            Some((name, value)) if name.eq_ignore_ascii_case("Content-Length") => {
                length = value.trim().parse::<u64>().ok()
            }
            None if line.trim_end().is_empty() => break,
            _ => {}
        }
    }
    match length {
        Some(length) if length <= MAXIMUM_BODY => Ok(Some(length)),
        Some(_) => Err(invalid(format!(
            "a message is larger than {} MiB",
            MAXIMUM_BODY >> 20
        ))),
        None => Err(invalid("a message has no valid Content-Length".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_body_is_skipped() {
        let input = "Content-Length: 2\r\n\r\n{]content-length: 17\r\nContent-Type: \
                     x\r\n\r\n{\"method\":\"exit\"}";
        let mut input = input.as_bytes();
        assert!(
            matches!(read(&mut input), Ok(Some(Message::Notification(exit))) if exit.method == "exit")
        );
        assert!(matches!(read(&mut input), Ok(None)));
    }

    #[test]
    fn sizes_are_bounded() {
        let error = |input: &str| read(&mut input.as_bytes()).unwrap_err().to_string();
        assert_eq!(
            error("Content-Length: 99999999999\r\n\r\n"),
            "a message is larger than 128 MiB"
        );
        assert_eq!(
            error(&"x".repeat(5000)),
            "a header is longer than 4096 bytes"
        );
        assert_eq!(
            error("Content-Length: -1\r\n\r\n"),
            "a message has no valid Content-Length"
        );
    }
}
