//! The provider's configuration.

use pravo_sdk::validators::{each, length};
use pravo_sdk::{Attr, Configuration, Nested, Problem};

use crate::validate;

/// The provider's configuration.
#[derive(Configuration)]
pub struct Settings {
    /// Only `from_env` works: in the sandbox the operator chooses the proxy, with `HTTPS_PROXY`.
    #[pravo(block, validate = length(..=1), validate = each::<Vec<_>, Proxy>(Proxy::check))]
    proxy: Attr<Vec<Proxy>>,
}

#[derive(Nested)]
struct Proxy {
    /// The URL of a proxy.
    #[pravo(optional, validate = validate::url(&["http", "https", "socks5"]))]
    url: Attr<String>,
    /// The user name at the proxy.
    #[pravo(optional)]
    username: Attr<String>,
    /// The password at the proxy.
    #[pravo(optional, sensitive)]
    password: Attr<String>,
    /// Whether the proxy comes from the environment.
    #[pravo(optional)]
    from_env: Attr<bool>,
}

impl Proxy {
    fn check(&self) -> Result<(), Problem> {
        let detail = match self {
            Self { url: Attr::Known(_), from_env: Attr::Known(_), .. } => "url and from_env exclude each other: remove one.",
            Self { username: Attr::Known(_), url: Attr::Null, .. } => "url must be set beside username.",
            Self { password: Attr::Known(_), username: Attr::Null, .. } => "username must be set beside password.",
            _ => return Ok(()),
        };
        Err(Problem::new("Invalid Attribute Combination", detail))
    }
}

impl Settings {
    pub(crate) fn names_a_proxy(&self) -> bool {
        self.proxy.known().into_iter().flatten().any(|proxy| !proxy.url.is_null())
    }
}
