//! How a bucket and its login services are reached: proxies, certificate authorities and connection
//! options.
//!
//! `object_store` can build a client from the same options, but that client takes proxies and
//! authorities from the process's environment, and its redirects cannot be restricted.

use std::error::Error;
use std::str::FromStr;

use humantime::Duration;
use object_store::{ClientConfigKey as Key, ClientOptions, RetryConfig};
use pravo_files::Environment;
use reqwest::{ClientBuilder, NoProxy, Proxy};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use super::variables::{Variables as _, is_false, is_true};
use crate::connection::tls::{CRYPTO, HTTP1, HTTP2, verified_by};
use crate::system;
use crate::verifier::{Check, Verifier};

#[derive(Clone, Debug)]
pub struct Network {
    pub options: ClientOptions,
    /// These are trusted in addition to the system's.
    pub authorities: Vec<CertificateDer<'static>>,
    pub environment: Environment,
}

impl Network {
    /// Takes the options from variables with a prefix, such as `AWS_PROXY_URL`.
    ///
    /// The caller enforces the overall timeout. Plain HTTP is used only if an
    /// endpoint asks for it.
    pub fn new(prefix: &str, environment: &Environment) -> Self {
        let known = environment
            .prefixed(prefix)
            .filter_map(|(name, value)| Some((name.get(prefix.len()..)?.parse().ok()?, value)));
        let options = known.fold(ClientOptions::new(), |options, (key, value): (Key, _)| {
            options.with_config(key, value)
        });
        Self {
            options: options.with_allow_http(true).with_timeout_disabled(),
            authorities: Vec::new(),
            environment: environment.clone(),
        }
    }

    /// Like [`Self::new`], for a service that has no variables for the options.
    pub fn without_options(environment: &Environment) -> Self {
        Self {
            environment: environment.clone(),
            ..Self::new("", &Environment::default())
        }
    }

    pub(super) fn client_builder(&self) -> Result<ClientBuilder, Box<dyn Error>> {
        // Compression would hide the size of an object.
        let builder = reqwest::Client::builder().no_gzip().user_agent(
            self.option(Key::UserAgent)
                .unwrap_or_else(|| "pravo".to_owned()),
        );
        let builder = builder.no_proxy().proxy(self.proxy()?);
        self.with_tls(self.with_connection_options(builder)?)
    }

    fn proxy(&self) -> reqwest::Result<Proxy> {
        let Some(url) = self.option(Key::ProxyUrl) else {
            return Ok(system::proxy(&self.environment));
        };
        let exceptions = self.option(Key::ProxyExcludes);
        Ok(Proxy::all(url)?.no_proxy(exceptions.and_then(|hosts| NoProxy::from_string(&hosts))))
    }

    fn with_connection_options(&self, mut builder: ClientBuilder) -> Result<ClientBuilder, String> {
        let timeouts = [
            (
                Key::Timeout,
                ClientBuilder::timeout as fn(_, std::time::Duration) -> _,
            ),
            (Key::ConnectTimeout, ClientBuilder::connect_timeout),
            (Key::ReadTimeout, ClientBuilder::read_timeout),
            (Key::PoolIdleTimeout, ClientBuilder::pool_idle_timeout),
            (
                Key::Http2KeepAliveInterval,
                ClientBuilder::http2_keep_alive_interval,
            ),
            (
                Key::Http2KeepAliveTimeout,
                ClientBuilder::http2_keep_alive_timeout,
            ),
        ];
        for (key, set) in timeouts {
            if let Some(timeout) = self.parsed::<Duration>(key)? {
                builder = set(builder, *timeout);
            }
        }
        if let Some(count) = self.parsed(Key::PoolMaxIdlePerHost)? {
            builder = builder.pool_max_idle_per_host(count);
        }
        if self.is_on(Key::Http2Only)? {
            builder = builder.http2_prior_knowledge();
        } else if self.is_on(Key::Http1Only)? {
            builder = builder.http1_only();
        }
        Ok(builder
            .http2_max_frame_size(self.parsed::<u32>(Key::Http2MaxFrameSize)?)
            .http2_keep_alive_while_idle(self.is_on(Key::Http2KeepAliveWhileIdle)?))
    }

    fn with_tls(&self, builder: ClientBuilder) -> Result<ClientBuilder, Box<dyn Error>> {
        if self.is_on(Key::AllowInvalidCertificates)? {
            return Ok(builder.tls_danger_accept_invalid_certs(true));
        }
        let of_proxy = self
            .option(Key::ProxyUrl)
            .and(self.option(Key::ProxyCaCertificate))
            .unwrap_or_default();
        let own: Vec<_> = self
            .authorities
            .iter()
            .cloned()
            .chain(CertificateDer::pem_slice_iter(of_proxy.as_bytes()).flatten())
            .collect();
        let trusts_system = !self.is_on(Key::NoSystemCertificates)?;
        if own.is_empty() && trusts_system && !system::names_authorities(&self.environment) {
            // reqwest asks the operating system to verify the server.
            return Ok(builder);
        }
        // reqwest's verifier would reject a server whose certificate is its own authority, which is
        // what `openssl req -x509` creates.
        let system = if trusts_system {
            system::authorities(&self.environment)
        } else {
            Vec::new()
        };
        let verifier = Verifier::new(Check::Full, own, system, &CRYPTO);
        let mut tls = verified_by(verifier)?.with_no_client_auth();
        tls.alpn_protocols = match (self.is_on(Key::Http2Only)?, self.is_on(Key::Http1Only)?) {
            (true, _) => vec![HTTP2.into()],
            (false, true) => vec![HTTP1.into()],
            (false, false) => vec![HTTP2.into(), HTTP1.into()],
        };
        Ok(builder.tls_backend_preconfigured(tls))
    }

    fn option(&self, key: Key) -> Option<String> {
        self.options.get_config_value(&key)
    }

    fn parsed<T: FromStr>(&self, key: Key) -> Result<Option<T>, String> {
        self.option(key)
            .map(|value| value.parse().map_err(|_| invalid(key, &value)))
            .transpose()
    }

    fn is_on(&self, key: Key) -> Result<bool, String> {
        match self.option(key) {
            None => Ok(false),
            Some(value) if is_false(&value) => Ok(false),
            Some(value) if is_true(&value) => Ok(true),
            Some(value) => Err(invalid(key, &value)),
        }
    }
}

/// Retries are left to the caller.
pub fn no_retries() -> RetryConfig {
    RetryConfig {
        max_retries: 0,
        ..RetryConfig::default()
    }
}

fn invalid(key: Key, value: &str) -> String {
    format!(
        "{value:?} is not a valid value for the option {}",
        key.as_ref()
    )
}
