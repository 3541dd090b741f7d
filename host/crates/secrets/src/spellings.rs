//! The forms that a secret takes in JSON, URLs and messages.

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::FRAGMENT;

/// A longer secret is a document, whose encodings would take much more memory than it does.
pub const LONGEST_ENCODED: usize = 8 << 10;

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');
const IN_URL: &AsciiSet = &RESERVED.remove(b'~');
const IN_FORM: &AsciiSet = &RESERVED.remove(b'*');

/// A secret as it is, and as it may be escaped in JSON, in a URL or in a quotation.
pub fn spellings(secret: &str) -> Vec<String> {
    let quoted = serde_json::Value::from(secret).to_string();
    let in_json = quoted.get(1..quoted.len() - 1).unwrap_or_default();
    let in_url = utf8_percent_encode(secret, IN_URL).to_string();
    let mut distinct = Vec::new();
    for spelling in [
        secret.to_owned(),
        in_json.replace('/', r"\/"),
        in_json.to_owned(),
        // Go escapes these for the sake of HTML.
        in_json
            .replace('<', r"\u003c")
            .replace('>', r"\u003e")
            .replace('&', r"\u0026"),
        secret.escape_debug().to_string(),
        utf8_percent_encode(secret, IN_FORM)
            .to_string()
            .replace("%20", "+"),
        in_url.replace("%20", "+"),
        in_url,
    ] {
        if !distinct.contains(&spelling) {
            distinct.push(spelling);
        }
    }
    distinct
}

/// The secret in hexadecimal and Base64. Inside a longer string, its Base64 form depends on its
/// offset, and the adjacent bytes affect both ends.
pub fn encodings(secret: &[u8]) -> Vec<String> {
    let hexadecimal: String = secret.iter().map(|byte| format!("{byte:02x}")).collect();
    let mut forms = vec![hexadecimal.to_uppercase(), hexadecimal];
    for (engine, offset) in [STANDARD, URL_SAFE]
        .iter()
        .flat_map(|engine| (0..3).map(move |offset| (engine, offset)))
    {
        let text = engine.encode([vec![0; offset].as_slice(), secret].concat());
        forms.extend(
            text.get((offset * 4).div_ceil(3)..(offset + secret.len()) * 4 / 3)
                .map(str::to_owned),
        );
    }
    forms.retain(|form| form.len() >= FRAGMENT);
    forms
}

/// The spellings and the encodings.
pub fn all_forms(secret: &str) -> impl Iterator<Item = String> + use<> {
    let encoded = (secret.len() <= LONGEST_ENCODED).then(|| encodings(secret.as_bytes()));
    spellings(secret)
        .into_iter()
        .chain(encoded.into_iter().flatten())
}
