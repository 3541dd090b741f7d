//! Terraform's `http` backend, in which GitLab keeps states.
//!
//! Its server stores one state, and perhaps a lock. So there are no workspaces, no owner file and
//! no copies, and a lock can be seen only by trying to take it.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use http_body_util::{BodyExt as _, Limited};
use md5::{Digest as _, Md5};
use object_store::client::{HttpRequestBody, HttpService as _};
use percent_encoding::percent_decode_str;
use pravo_files::Environment;
use pravo_net::login::network::Network;
use pravo_net::login::transport::Transport;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use url::Url;

use super::backend::{
    BackendReader, BackendSettings, BackendUpdater, LockClaim, TerraformBackend, lock_id,
    with_lock_id,
};
use super::names::without_credentials;
use super::{MAX_OBJECT, RemoteStore, StoreFault};

/// The settings that are only about retries.
const WITHOUT_EFFECT: [&str; 3] = ["retry_max", "retry_wait_min", "retry_wait_max"];

const CHECK_LOGIN: &str = "Check username and password, or TF_HTTP_USERNAME and TF_HTTP_PASSWORD. \
                           A job's token expires with its job, so do not pass it to init with \
                           -backend-config.";

pub(super) struct HttpBackend {
    transport: Transport,
    /// The login, and the setting `headers`.
    headers: HeaderMap,
    state: Endpoint,
    lock: Option<Endpoint>,
    unlock: Option<Endpoint>,
    is_default_workspace: bool,
    /// Whether this run has taken the lock, and not released it.
    has_lock: AtomicBool,
    /// The ID of this run's lock, which the server expects with each write.
    lock_id: OnceLock<String>,
}

/// An address, and the method with which it is written.
struct Endpoint {
    url: Url,
    method: Method,
}

struct Response {
    status: StatusCode,
    body: Vec<u8>,
}

pub(super) fn open(
    settings: &mut BackendSettings,
    workspace: &str,
    environment: &Environment,
) -> Result<HttpBackend, String> {
    settings.ignore(&WITHOUT_EFFECT);
    for name in ["client_certificate_pem", "client_private_key_pem"] {
        if setting(settings, name, environment)?.is_some() {
            return Err(format!("pravo does not support {name}"));
        }
    }

    let mut endpoint = |address, method, default| {
        Endpoint::read(settings, [address, method], default, environment)
    };
    let state = endpoint("address", "update_method", "POST")?;
    let lock = endpoint("lock_address", "lock_method", "LOCK")?;
    let unlock = endpoint("unlock_address", "unlock_method", "UNLOCK")?;
    Ok(HttpBackend {
        state: state.ok_or("neither address nor TF_HTTP_ADDRESS is set")?,
        transport: Transport::new(&network(settings, environment)?),
        headers: headers(settings, environment)?,
        lock,
        unlock,
        is_default_workspace: workspace == TerraformBackend::DEFAULT_WORKSPACE,
        has_lock: AtomicBool::default(),
        lock_id: OnceLock::new(),
    })
}

/// A setting, or else its variable `TF_HTTP_NAME`.
fn setting(
    settings: &mut BackendSettings,
    name: &str,
    environment: &Environment,
) -> Result<Option<String>, String> {
    let variable = format!("TF_HTTP_{}", name.to_uppercase());
    settings.text_or(name, environment, &[&variable])
}

fn network(settings: &mut BackendSettings, environment: &Environment) -> Result<Network, String> {
    let mut network = Network::without_options(environment);
    if settings.flag("skip_cert_verification")? {
        network.options = network.options.with_allow_invalid_certificates(true);
    }
    if let Some(text) = setting(settings, "client_ca_certificate_pem", environment)? {
        network.authorities = CertificateDer::pem_slice_iter(text.as_bytes())
            .flatten()
            .collect();
        if network.authorities.is_empty() {
            return Err("client_ca_certificate_pem has no certificate".to_owned());
        }
    }
    Ok(network)
}

fn headers(settings: &mut BackendSettings, environment: &Environment) -> Result<HeaderMap, String> {
    let mut headers = HeaderMap::new();
    for (name, value) in settings.map("headers")? {
        let invalid = || format!("the header {name:?} is not valid");
        let value = HeaderValue::try_from(value).map_err(|_| invalid())?;
        headers.insert(HeaderName::try_from(&name).map_err(|_| invalid())?, value);
    }

    let password = setting(settings, "password", environment)?;
    if let Some(user) = setting(settings, "username", environment)? {
        let login = basic_login(&user, &password.unwrap_or_default());
        headers.extend(login.map(|login| (AUTHORIZATION, login)));
    }
    Ok(headers)
}

fn basic_login(user: &str, password: &str) -> Option<HeaderValue> {
    let encoded = STANDARD.encode(format!("{user}:{password}"));
    let mut login = HeaderValue::try_from(format!("Basic {encoded}")).ok()?;
    login.set_sensitive(true);
    Some(login)
}

impl Endpoint {
    /// Reads the settings with these names. `None` if the address is not set.
    fn read(
        settings: &mut BackendSettings,
        [address_name, method_name]: [&str; 2],
        default_method: &str,
        environment: &Environment,
    ) -> Result<Option<Self>, String> {
        let method = setting(settings, method_name, environment)?;
        let method = method.as_deref().unwrap_or(default_method).parse();
        let method = method.map_err(|_| format!("{method_name} is not valid"))?;

        let Some(address) = setting(settings, address_name, environment)? else {
            return Ok(None);
        };
        match Url::parse(&address) {
            Ok(url) if matches!(url.scheme(), "http" | "https") => Ok(Some(Self { url, method })),
            _ => Err(format!("{address_name} must be an HTTP or HTTPS URL")),
        }
    }
}

impl HttpBackend {
    async fn send(&self, method: &Method, url: &Url, body: &[u8]) -> Result<Response, StoreFault> {
        if !self.is_default_workspace {
            return Err(StoreFault::explained(
                "the backend http has no workspaces",
                "Select the workspace default, and give each stage its own address.",
            ));
        }

        // As in Terraform, a login in the URL counts unless the settings have one.
        let mut headers = self.headers.clone();
        let mut url = url.clone();
        if !url.username().is_empty() && !headers.contains_key(AUTHORIZATION) {
            let decoded = |text| percent_decode_str(text).decode_utf8_lossy();
            let password = decoded(url.password().unwrap_or_default());
            let login = basic_login(&decoded(url.username()), &password);
            headers.extend(login.map(|login| (AUTHORIZATION, login)));
        }
        // Neither can fail, because the URL has a host.
        let _ = url.set_username("").and(url.set_password(None));

        let mut request = http::Request::builder().method(method).uri(url.as_str());
        if !body.is_empty() {
            request = request
                .header(CONTENT_TYPE, "application/json")
                .header("content-md5", STANDARD.encode(Md5::digest(body)));
        }
        let mut request = request
            .body(HttpRequestBody::from(body.to_vec()))
            .map_err(|error| StoreFault::Refused(error.to_string()))?;
        request.headers_mut().extend(headers);

        let (head, body) = self.transport.call(request).await?.into_parts();
        let body = Limited::new(body, MAX_OBJECT).collect().await;
        let body = body.map_err(|error| StoreFault::Unavailable(error.to_string()))?;
        Ok(Response {
            status: head.status,
            body: body.to_bytes().into(),
        })
    }
}

impl Response {
    fn is_conflict(&self) -> bool {
        matches!(self.status, StatusCode::CONFLICT | StatusCode::LOCKED)
    }

    /// The failure for a status that the request does not expect. The body is left out, because a
    /// server may repeat the state in it.
    fn fault(&self) -> StoreFault {
        let reason = format!("the server has answered {}", self.status);
        match self.status {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                StoreFault::explained(format!("access is denied: {reason}"), CHECK_LOGIN)
            }
            StatusCode::NOT_IMPLEMENTED => StoreFault::Refused(reason),
            status if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS => {
                StoreFault::Unavailable(reason)
            }
            _ => StoreFault::Refused(reason),
        }
    }
}

fn nothing_next_to_the_state() -> StoreFault {
    StoreFault::Refused("the backend http stores nothing but the state".to_owned())
}

#[async_trait]
impl BackendReader for HttpBackend {
    fn place(&self) -> String {
        without_credentials(self.state.url.as_str())
    }

    async fn state(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        let response = self.send(&Method::GET, &self.state.url, &[]).await?;
        match response.status {
            StatusCode::OK => Ok(Some(response.body)),
            StatusCode::NO_CONTENT | StatusCode::NOT_FOUND => Ok(None),
            _ => Err(response.fault()),
        }
    }

    async fn lock(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        Ok(None)
    }

    fn owner_name(&self) -> String {
        String::new()
    }

    async fn owner(&self) -> Result<Option<Vec<u8>>, StoreFault> {
        Ok(None)
    }

    async fn set_owner(&self, _: &str) -> Result<(), StoreFault> {
        Ok(())
    }

    async fn workspaces(&self) -> Result<Vec<String>, StoreFault> {
        Ok(Vec::new())
    }

    fn store(&self, _: &str) -> RemoteStore {
        RemoteStore::unusable(nothing_next_to_the_state().to_string())
    }

    fn updater(&self) -> &dyn BackendUpdater {
        self
    }
}

#[async_trait]
impl BackendUpdater for HttpBackend {
    async fn take_lock(&self, claim: &LockClaim) -> Result<Option<Vec<u8>>, StoreFault> {
        let Some(Endpoint { url, method }) = &self.lock else {
            return Ok(None);
        };
        // The server checks the lock's ID with each write, so the lock need not be confirmed.
        if self.has_lock.load(Ordering::Relaxed) {
            return Ok(None);
        }

        let description = claim.description.as_bytes();
        let id = lock_id(description);
        let response = self.send(method, url, description).await?;
        // A conflict with this very lock means that the response to an earlier attempt was lost.
        let is_own = response.is_conflict() && lock_id(&response.body) == id;
        if response.status == StatusCode::OK || is_own {
            self.lock_id.get_or_init(|| id);
            self.has_lock.store(true, Ordering::Relaxed);
            Ok(None)
        } else if response.is_conflict() {
            Ok(Some(response.body))
        } else {
            Err(response.fault())
        }
    }

    async fn release_lock(&self, claim: &LockClaim) -> Result<(), StoreFault> {
        // Some servers release any lock, whatever ID they are sent.
        let (Some(unlock), true) = (&self.unlock, self.has_lock.load(Ordering::Relaxed)) else {
            return Ok(());
        };
        let description = claim.description.as_bytes();
        let response = self.send(&unlock.method, &unlock.url, description).await?;
        if !response.status.is_success() && !response.is_conflict() {
            return Err(response.fault());
        }
        self.has_lock.store(false, Ordering::Relaxed);
        Ok(())
    }

    async fn release_unread_lock(&self, id: &str) -> Result<Option<bool>, StoreFault> {
        let Some(Endpoint { url, method }) = &self.unlock else {
            return Ok(Some(false));
        };
        let description = with_lock_id(&[], id);
        let response = self.send(method, url, description.as_bytes()).await?;
        if !response.status.is_success() && !response.is_conflict() {
            return Err(response.fault());
        }
        Ok(Some(response.status.is_success()))
    }

    async fn replace_state(&self, previous: Option<&str>, text: &str) -> Result<bool, StoreFault> {
        let found = self.state().await?.unwrap_or_default();
        // An earlier attempt has succeeded, and only its response was lost.
        if found == text.as_bytes() {
            return Ok(true);
        }
        if found != previous.unwrap_or_default().as_bytes() {
            return Ok(false);
        }

        let mut url = self.state.url.clone();
        if let Some(id) = self.lock_id.get() {
            url.query_pairs_mut().append_pair("ID", id);
        }
        let response = self.send(&self.state.method, &url, text.as_bytes()).await?;
        if response.status.is_success() {
            Ok(true)
        } else {
            Err(response.fault())
        }
    }

    async fn delete_state(&self) -> Result<(), StoreFault> {
        Err(StoreFault::Refused(
            "the backend http has no workspaces".to_owned(),
        ))
    }

    async fn keep_copy(&self, _: &str, _: &str) -> Result<String, StoreFault> {
        Err(nothing_next_to_the_state())
    }

    async fn copies(&self, _: &str) -> Result<Vec<(String, String)>, StoreFault> {
        Ok(Vec::new())
    }

    async fn replace_copy(&self, _: &str, _: &str) -> Result<(), StoreFault> {
        Err(nothing_next_to_the_state())
    }
}
