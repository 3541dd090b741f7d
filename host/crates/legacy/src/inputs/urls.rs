//! The hosts that the bundled providers' data sources are told to read from.

use pravo_model::capability::Host;
use pravo_model::specification::Body;
use serde_json::json;
use url::Url;

/// The types that fetch the URL in their [`ATTRIBUTE`].
const TYPES: [&str; 2] = ["http", "tls_certificate"];
pub(super) const ATTRIBUTE: &str = "url";
/// The names under which clouds offer their metadata services.
const METADATA_NAMES: [&str; 5] = [
    "metadata",
    "metadata.goog",
    "metadata.google.internal",
    "instance-data",
    "instance-data.ec2.internal",
];

/// The host of a body's URL, if that is known and valid.
pub(super) fn host_of(body: &Body) -> Option<Host> {
    if !TYPES.contains(&&*body.type_name) {
        return None;
    }
    let text = body.config.attribute(ATTRIBUTE).as_str()?;
    // The parser normalises IP addresses only for the schemes that it knows.
    let text = text
        .strip_prefix("tls://")
        .map_or_else(|| text.to_owned(), |rest| format!("https://{rest}"));
    let url = Url::parse(&text)
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"))?;
    let port = url
        .port()
        .map(|port| format!(":{port}"))
        .unwrap_or_default();
    format!("{}{port}", url.host_str()?)
        .parse()
        .ok()
        .filter(|host: &Host| !host.is_wildcard())
}

/// The grant for a host, unless it is a link-local address or a metadata service. It allows private
/// addresses only if the host is written as one.
pub(super) fn grant_for(host: &Host) -> Option<Host> {
    let is_refused = |private| {
        host.address()
            .is_some_and(|address| host.check_address(address, private).is_err())
    };
    if is_refused(true) || METADATA_NAMES.contains(&host.name()) {
        return None;
    }
    let private = host.is_loopback() || is_refused(false);
    json!({"host": host.to_string(), "private": private})
        .try_into()
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metadata_services_are_never_proposed() {
        for (host, private) in [
            ("example.com", Some(false)),
            ("localhost:8080", Some(true)),
            ("10.0.0.1", Some(true)),
            ("169.254.0.1", None),
            ("[fe80::1]", None),
            ("[::ffff:a9fe:1]", None),
            ("metadata.google.internal", None),
        ] {
            let grant = grant_for(&host.parse().unwrap());
            assert_eq!(grant.map(|grant| grant.terms().private), private, "{host}");
        }
    }
}
