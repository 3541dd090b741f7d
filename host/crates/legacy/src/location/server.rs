//! Normalizes the address of a server and removes credentials from it.

use std::collections::BTreeSet;

use pravo_model::Location;
use url::{Position, Url};

/// A URL or a `host:port` as `scheme://host:port/path`, without user, query, default port and
/// trailing slash.
pub(super) fn url(text: &str, default_scheme: &str) -> String {
    let text = text.trim();
    let (scheme, rest) = text.split_once("://").unwrap_or((default_scheme, text));
    let scheme = scheme.to_ascii_lowercase();
    let parsed = Url::parse(&format!("{scheme}://{rest}"))
        .ok()
        .filter(Url::has_host);
    let Some(parsed) = parsed else {
        // An unescaped password can contain any character, so everything before the last `@` is
        // removed.
        let rest = rest.rsplit('@').next().unwrap_or(rest);
        return format!(
            "{scheme}://{}",
            rest.split(['?', '#', ';'])
                .next()
                .unwrap_or(rest)
                .trim_end_matches('/')
        );
    };
    let path = parsed
        .path()
        .split(';')
        .next()
        .unwrap_or_default()
        .trim_end_matches('/');
    format!(
        "{scheme}://{}{}{path}",
        host(parsed.host_str().unwrap_or_default()),
        &parsed[Position::AfterHost..Position::AfterPort]
    )
}

/// Normalises a host name: in lower case, without a final dot, and with `localhost` as its address.
pub(super) fn host(name: &str) -> String {
    let name = name.trim().trim_end_matches('.').to_lowercase();
    if name == "localhost" {
        "127.0.0.1".to_owned()
    } else {
        name
    }
}

/// The distinct servers of several URLs, without their paths.
pub(super) fn origins(urls: impl IntoIterator<Item = String>) -> String {
    let origin = |text: String| {
        url(&text, "https")
            .splitn(4, '/')
            .take(3)
            .collect::<Vec<_>>()
            .join("/")
    };
    let distinct: BTreeSet<_> = urls.into_iter().map(origin).collect();
    distinct.into_iter().collect::<Vec<_>>().join(", ")
}

/// Adds a server to a location under `key`. The path of a socket differs between machines, so it
/// goes into the login.
pub(super) fn add(location: &mut Location, key: &str, text: &str, default_scheme: &str) {
    let socket = ["unix://", "npipe://"]
        .iter()
        .find_map(|scheme| text.strip_prefix(scheme))
        .or(text.starts_with('/').then_some(text));
    if let Some(path) = socket {
        location.login.insert(
            "socket".to_owned(),
            path.trim_end_matches('/').replacen("/var/run/", "/run/", 1),
        );
    }
    location.address.insert(
        key.to_owned(),
        if socket.is_some() {
            "local socket".to_owned()
        } else {
            url(text, default_scheme)
        },
    );
}
