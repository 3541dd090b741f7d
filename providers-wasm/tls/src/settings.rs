//! The provider's configuration.

use pravo_sdk::http::escape;
use pravo_sdk::validators::{each, length};
use pravo_sdk::{Attr, Configuration, Nested, Problem};

use crate::encoding::{Fallible, text};
use crate::{uri, validate};

/// The provider's configuration.
#[derive(Configuration)]
pub struct Settings {
    /// The proxy through which `tls_certificate` reads an `https` URL.
    #[pravo(block, validate = length(..=1), validate = each::<Vec<_>, Proxy>(Proxy::check))]
    proxy: Attr<Vec<Proxy>>,
}

#[derive(Nested)]
struct Proxy {
    /// The URL of a proxy that is granted with `$allow: proxies`.
    #[pravo(optional, validate = validate::url(&["http", "https", "socks5"]))]
    url: Attr<String>,
    /// The user name for the proxy.
    #[pravo(optional)]
    username: Attr<String>,
    /// The password for the proxy.
    #[pravo(optional, sensitive)]
    password: Attr<String>,
    /// Whether the proxy comes from the environment.
    #[pravo(optional)]
    from_env: Attr<bool>,
}

impl Proxy {
    fn check(&self) -> Result<(), Problem> {
        let detail = match self {
            Self {
                url: Attr::Known(_),
                from_env: Attr::Known(_),
                ..
            } => "url and from_env are mutually exclusive: remove one.",
            Self {
                username: Attr::Known(_),
                url: Attr::Null,
                ..
            } => "url must be set if username is set.",
            Self {
                password: Attr::Known(_),
                username: Attr::Null,
                ..
            } => "username must be set if password is set.",
            _ => return Ok(()),
        };
        Err(Problem::new("Invalid Attribute Combination", detail))
    }
}

impl Settings {
    /// The URL of the configured proxy, with its user name and password.
    pub(crate) fn proxy_url(&self) -> Fallible<Option<String>> {
        let Some(Proxy {
            url: Attr::Known(url),
            username,
            password,
            ..
        }) = self.proxy.known().and_then(|proxies| proxies.first())
        else {
            return Ok(None);
        };
        let Some(user) = username.known() else {
            return Ok(Some(url.clone()));
        };
        let url = uri::parse(url)?;
        Ok(Some(format!(
            "{}://{}:{}@{}",
            url.scheme().unwrap_or_default(),
            escape(user),
            escape(text(password)),
            uri::host(&url)
        )))
    }
}
