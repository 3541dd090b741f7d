//! Finds results that a provider has derived from a placeholder, such as a presigned URL. They look valid, but no service accepts them.

use std::sync::LazyLock;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use memchr::memmem::Finder;

/// Every placeholder contains this, unless its provider demands another alphabet.
pub(crate) const MARK: &str = pravo_net::egress::PLACEHOLDER_MARK;

/// Whether these bytes contain the mark, as it is or in Base64.
pub(crate) fn is_in(bytes: &[u8]) -> bool {
    static SPELLINGS: LazyLock<Vec<Finder<'static>>> = LazyLock::new(|| {
        // Base64 encodes groups of three bytes, and the mark can start anywhere in one.
        let groups = (0..3).filter_map(|skipped| MARK.as_bytes().get(skipped..skipped + 12));
        groups.map(|group| BASE64_STANDARD_NO_PAD.encode(group)).chain([MARK.to_owned()]).map(|text| Finder::new(&text).into_owned()).collect()
    });
    SPELLINGS.iter().any(|spelling| spelling.find(bytes).is_some())
}

#[cfg(test)]
mod tests {
    use base64::prelude::BASE64_URL_SAFE_NO_PAD;

    use super::*;

    #[test]
    fn the_mark_is_found_at_every_offset_of_base64() {
        for prefix in ["", "a", "ab", "abc"] {
            let url = format!("{prefix}X-Amz-Credential=AKIA{MARK}%2F20260101");
            assert!(is_in(url.as_bytes()), "{url}");
            assert!(is_in(format!("k8s-aws-v1.{}", BASE64_URL_SAFE_NO_PAD.encode(&url)).as_bytes()), "{url}");
        }
        assert!(!is_in(b"a placeholder of pravo"));
    }
}
