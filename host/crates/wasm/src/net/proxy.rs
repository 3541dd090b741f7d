//! Proxies. One looks names up itself, so no address can be checked behind it: the operator approves the proxy instead.

use http::{HeaderValue, Uri};
use hyper_util::client::proxy::matcher::Matcher;
use pravo_model::capability::{Grants, Host};
use url::Url;

use super::error::{Error, ErrorCode};
use super::policy::Checked;
use super::route::host_of;

/// Which proxy leads to which host.
#[derive(Debug)]
pub struct Proxies(pub(super) Matcher);

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Proxy {
    pub(super) url: Url,
    pub(super) authorization: Option<HeaderValue>,
}

fn intercept(matcher: &Matcher, scheme: &str, host: &Host) -> Option<Proxy> {
    let uri: Uri = format!("{scheme}://{host}").replace('*', "any").parse().ok()?;
    let found = matcher.intercept(&uri)?;
    Some(Proxy { url: found.uri().to_string().parse().ok()?, authorization: found.basic_auth().cloned() })
}

impl Proxies {
    /// As `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY` say.
    pub fn from_environment() -> Self {
        Self(Matcher::from_env())
    }

    /// The proxies that requests to a host would pass.
    pub fn before(&self, host: &Host) -> Vec<Host> {
        ["https", "http"].into_iter().filter_map(|scheme| host_of(&self.find(scheme, host)?.url)).collect()
    }

    fn find(&self, scheme: &str, host: &Host) -> Option<Proxy> {
        let is_local = host.name() == "localhost" || host.address().is_some_and(|address| address.is_loopback() || address.is_unspecified());
        intercept(&self.0, scheme, host).filter(|_| !is_local)
    }

    /// The proxy of a request: its cluster's, which was approved with the cluster, or an approved one of the environment.
    pub(super) fn approved(&self, request: &Checked, grants: &Grants) -> Result<Option<Proxy>, Error> {
        let scheme = request.url.scheme();
        if let Some(own) = request.route.cluster.as_ref().and_then(|cluster| cluster.proxy.as_ref()) {
            return Ok(intercept(&Matcher::builder().all(own.as_str()).build(), scheme, &request.host));
        }
        let Some(proxy) = self.find(scheme, &request.host) else { return Ok(None) };
        let host = host_of(&proxy.url).filter(|_| matches!(proxy.url.scheme(), "http" | "https"));
        let host = host.ok_or_else(|| ErrorCode::Invalid.because(format!("the environment's proxy {} is no HTTP proxy", proxy.url)))?;
        if !grants.proxies.iter().any(|approved| approved.includes(&host)) {
            let reason = format!("the environment's proxy {host} is not approved; run pravo init, or add {} to NO_PROXY", request.host.name());
            return Err(ErrorCode::Denied.because(reason));
        }
        Ok(Some(proxy))
    }
}
