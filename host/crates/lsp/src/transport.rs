//! Reads messages. `lsp-server` would allocate whatever length a header announces, and give up at
//! the first body that is not valid.

use std::io::{self, BufRead, ErrorKind, Read as _, Write};

use lsp_server::{ErrorCode, Message};
use serde_json::json;

/// Twice the size of the largest source file, which leaves room for JSON's escapes.
const MAXIMUM_BODY: u64 = 2 * pravo_specification::load::MAXIMUM_BYTES;
const MAXIMUM_HEADER: u64 = 4096;

/// The body of one frame.
pub(crate) enum Received {
    Message(Message),
    /// It had bytes that are not UTF-8, so columns in its text may differ from the editor's.
    Garbled(Message),
    Unreadable(serde_json::Error),
}

/// Reads one framed message. Returns `None` at the end of the input.
pub(crate) fn read(input: &mut impl BufRead) -> io::Result<Option<Received>> {
    let Some(length) = content_length(input)? else {
        return Ok(None);
    };
    let mut body = pravo_files::read_stream(input.by_ref().take(length), MAXIMUM_BODY)?;
    replace_lone_surrogates(&mut body);
    let text = String::from_utf8_lossy(&body);
    Ok(Some(match serde_json::from_str(&text) {
        Ok(message) if text.as_bytes() == body => Received::Message(message),
        Ok(message) => Received::Garbled(message),
        Err(error) => Received::Unreadable(error),
    }))
}

/// Answers an unreadable message. The response has a null ID, which `lsp-server` cannot express.
pub(crate) fn reject(output: &mut impl Write, error: &serde_json::Error) -> io::Result<()> {
    let (code, message) = if error.is_data() {
        (
            ErrorCode::InvalidRequest,
            "the message is not JSON-RPC".to_owned(),
        )
    } else {
        (
            ErrorCode::ParseError,
            format!("the message is not JSON: {error}"),
        )
    };
    let error = json!({"code": code as i32, "message": message});
    let body = json!({"jsonrpc": "2.0", "id": null, "error": error}).to_string();
    write!(output, "Content-Length: {}\r\n\r\n{body}", body.len())?;
    output.flush()
}

/// Replaces escapes of unpaired surrogates, which JSON allows and a `String` does not. U+FFFD takes
/// as many columns.
fn replace_lone_surrogates(json: &mut [u8]) {
    const REPLACEMENT: &[u8] = br"\ufffd";
    const ESCAPE: usize = REPLACEMENT.len();
    let unit = |json: &[u8], at: usize| {
        let digits = json.get(at..at + ESCAPE)?.strip_prefix(br"\u")?;
        u16::from_str_radix(str::from_utf8(digits).ok()?, 16).ok()
    };
    let mut at = 0;
    while let Some(distance) = json.iter().skip(at).position(|byte| *byte == b'\\') {
        at += distance;
        at += match (unit(json, at), unit(json, at + ESCAPE)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 2 * ESCAPE,
            (Some(0xd800..=0xdfff), _) => {
                if let Some(escape) = json.get_mut(at..at + ESCAPE) {
                    escape.copy_from_slice(REPLACEMENT);
                }
                ESCAPE
            }
            _ => 2,
        };
    }
}

/// Reads a frame's header, and returns the length of its body, or `None` at the end of the input.
fn content_length(input: &mut impl BufRead) -> io::Result<Option<u64>> {
    let invalid = |why: String| io::Error::new(ErrorKind::InvalidData, why);
    let mut header = input.take(MAXIMUM_HEADER);
    let mut length = None;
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
    fn reading_goes_on_after_an_invalid_body() {
        let input = "Content-Length: 2\r\n\r\n{]content-length: 17\r\nContent-Type: \
                     x\r\n\r\n{\"method\":\"exit\"}";
        let mut input = input.as_bytes();
        assert!(matches!(
            read(&mut input),
            Ok(Some(Received::Unreadable(_)))
        ));
        assert!(
            matches!(read(&mut input), Ok(Some(Received::Message(Message::Notification(exit)))) if exit.method == "exit")
        );
        assert!(matches!(read(&mut input), Ok(None)));
    }

    #[test]
    fn sizes_are_bounded() {
        let error = |input: &str| read(&mut input.as_bytes()).err().unwrap().to_string();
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
