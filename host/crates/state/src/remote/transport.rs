//! How a bucket and its login services are reached: proxies and certificate authorities.

use std::error::Error;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use object_store::client::{HttpClient, HttpConnector as _, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService, ReqwestConnector};
use object_store::{ClientConfigKey, ClientOptions};
use pravo_files::Environment;
use rustls::ClientConfig;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use super::variables::{Variables as _, is_true};
use super::verifier::{Check, Verifier};
use super::{Fault, root_cause};

pub(super) const UNKNOWN_AUTHORITY: &str =
    "Check the server's certificate. Name an authority of your own in SSL_CERT_FILE, or for S3 in AWS_CA_BUNDLE.";

/// The default of `object_store`.
const CONNECT_LIMIT: Duration = Duration::from_secs(5);

/// rustls's error is wrapped so that only its text can be reached.
pub(super) fn is_certificate_error(cause: &str) -> bool {
    cause.contains("invalid peer certificate")
}

/// Carries an error of ours through `object_store`.
pub(super) fn failed(error: impl Error + Send + Sync + 'static) -> HttpError {
    HttpError::new(HttpErrorKind::Unknown, error)
}

#[derive(Clone, Debug)]
pub(super) struct Network {
    pub(super) options: ClientOptions,
    /// They are trusted beside the system's.
    pub(super) authorities: Vec<CertificateDer<'static>>,
    pub(super) environment: Environment,
}

impl Network {
    /// With the options in variables such as `AWS_PROXY_URL`. Time limits are the [`Client`](super::Client)'s. Plain HTTP is used only if
    /// an endpoint says so.
    pub(super) fn new(prefix: &str, environment: &Environment) -> Self {
        let known = environment.prefixed(prefix).filter_map(|(name, value)| Some((name.get(prefix.len()..)?.parse().ok()?, value)));
        let options = known.fold(ClientOptions::new(), |options, (key, value): (ClientConfigKey, _)| options.with_config(key, value));
        Self { options: options.with_allow_http(true).with_timeout_disabled(), authorities: Vec::new(), environment: environment.clone() }
    }

    fn client(&self) -> Result<HttpClient, Box<dyn Error>> {
        let option = |key| self.options.get_config_value(&key);
        let is_on = |key| option(key).is_some_and(|value| is_true(&value));
        if self.authorities.is_empty() || is_on(ClientConfigKey::AllowInvalidCertificates) {
            return Ok(ReqwestConnector::default().connect(&self.options)?);
        }
        // `object_store` takes authorities, but then refuses a server that is its own, as `openssl req -x509` creates them.
        let mut own = self.authorities.clone();
        own.extend(CertificateDer::pem_slice_iter(option(ClientConfigKey::ProxyCaCertificate).unwrap_or_default().as_bytes()).flatten());
        let system = if is_on(ClientConfigKey::NoSystemCertificates) { Vec::new() } else { rustls_native_certs::load_native_certs().certs };
        let provider = Arc::new(aws_lc_rs::default_provider());
        let verifier = Arc::new(Verifier::new(Check::Full, own, system, &provider));
        let tls = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
        let tls = tls.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth();
        let mut builder = reqwest::Client::builder().tls_backend_preconfigured(tls).http1_only().no_gzip().connect_timeout(CONNECT_LIMIT);
        if let Some(url) = option(ClientConfigKey::ProxyUrl) {
            let excludes = option(ClientConfigKey::ProxyExcludes).and_then(|hosts| reqwest::NoProxy::from_string(&hosts));
            builder = builder.proxy(reqwest::Proxy::all(url)?.no_proxy(excludes));
        }
        Ok(HttpClient::new(builder.user_agent(option(ClientConfigKey::UserAgent).unwrap_or_else(|| "pravo".to_owned())).build()?))
    }
}

/// An HTTP client that is built for its first request, since loading the system's certificates takes time.
#[derive(Debug)]
pub(super) struct Transport {
    network: Network,
    client: OnceLock<Result<HttpClient, String>>,
}

impl Transport {
    pub(super) fn new(network: &Network) -> Self {
        Self { network: network.clone(), client: OnceLock::new() }
    }
}

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        match self.client.get_or_init(|| self.network.client().map_err(|error| root_cause(&*error))) {
            Ok(client) => client.execute(request).await,
            Err(why) => Err(failed(Fault::explained(format!("HTTP cannot be set up: {why}"), "Check the variables for proxies and certificates."))),
        }
    }
}
