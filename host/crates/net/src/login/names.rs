//! Validates the settings that become part of a URL.

/// Validates an endpoint, because `object_store` panics if it is not a URL.
pub fn endpoint(text: &str) -> Result<&str, String> {
    let is_url = url::Url::parse(text).is_ok()
        && text
            .parse::<http::Uri>()
            .is_ok_and(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
    if is_url {
        Ok(text.trim_end_matches('/'))
    } else {
        Err(format!(
            "the endpoint {text:?} is not a URL that starts with https:// or http://"
        ))
    }
}

/// Validates a name that becomes part of a URL.
pub fn label<'t>(what: &str, text: &'t str) -> Result<&'t str, String> {
    let is_plain = text
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "-._:".contains(c));
    if is_plain {
        Ok(text)
    } else {
        Err(format!(
            "the {what} {text:?} may only contain letters, digits, dots and dashes"
        ))
    }
}

/// An endpoint in a form that is safe to store and show.
pub fn without_credentials(endpoint: &str) -> String {
    let Ok(url) = url::Url::parse(endpoint.trim()) else {
        return "an invalid endpoint".to_owned();
    };
    format!(
        "{}{}",
        url.origin().ascii_serialization(),
        url.path().trim_end_matches('/')
    )
}
