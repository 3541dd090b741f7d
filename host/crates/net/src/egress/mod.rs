//! Sends HTTP requests on behalf of a provider, within its grants.
//!
//! A run has one [`Network`]. Each provider gets an [`Egress`] on it, and a [`Sender`] for each
//! batch of requests. A [`Request`] goes through these steps:
//!
//! 1. `policy` checks it against the grants and the [`Phase`], before any name is resolved. Only
//!    `policy` can create the `CheckedRequest` request that the later steps require.
//! 2. `send` waits for the host's `throttle`, obtains the credential, and asks `retry` whether to
//!    try again.
//! 3. `request` adds the credential, or the secrets that `substitute` has put in the place of
//!    placeholders. A client of `connection` sends the result to a permitted address.
//! 4. `response` enforces the size limits and masks the credential. `write_back` refuses a later
//!    request that contains the mask. `unsafe_responses` recognises a body that cannot be masked,
//!    and a redirect from HTTPS to HTTP.
//! 5. `event` adds the outcome to the record of the provider's activity.
//!
//! A TCP connection also has to pass `policy`, and is then handled by `tcp`. The gateway's requests
//! take the same steps in `relay`, with bodies that are streamed, and `adaptive` finds out how many
//! of them each service can take.

mod adaptive;
mod cassette;
mod eks;
mod event;
mod files;
pub mod fuzzing;
mod message;
mod missing;
mod named_hosts;
mod placeholder;
mod policy;
mod relay;
mod request;
mod response;
mod retry;
mod route;
mod send;
mod substitute;
mod tcp;
#[cfg(test)]
pub(crate) mod tests;
mod throttle;
mod unsafe_responses;
mod write_back;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use pravo_files::{Environment, Scope};
use pravo_model::Value;
pub use pravo_model::capability::Phase;
use pravo_model::capability::{ClusterSelector, Denial, Grants, Host, SecretSource, SettingError};
use pravo_model::limits::Limits;
use pravo_model::opaque_arc::OpaqueArc;
use pravo_model::provider::CallKind;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

pub use self::adaptive::MAX_ADAPTIVE_LIMIT;
pub use self::cassette::{
    Cassette, Exchange, RecordedRequest, Recording, RecordingSession, SaveError,
};
pub use self::files::{BodyFiles, PendingFile};
pub use self::message::{Body, Headers, Request, Response, TlsOptions};
pub use self::missing::ApprovalRules;

pub use self::placeholder::{Mark, PLACEHOLDER_MARK, is_placeholder};

pub(crate) use self::policy::describe;
pub(crate) use self::relay::{ApplyCalls, BodyBuffers, DisclosedSecrets, Download, RelayedRequest};
pub use self::retry::Effect;
use self::route::Route;
pub use self::send::{Sender, Usage};
pub use self::substitute::Placeholders;
pub use self::tcp::TcpConnection;
pub(crate) use self::tcp::TunnelPath;
use crate::activity::{Caller, Recorder};
use crate::connection::client::Clients;
pub use crate::connection::proxy::Proxies;
pub use crate::connection::tls::Identity;
use crate::connection::tls::SystemRoots;
use crate::credential::Login;
use crate::credential::source::SecretSources;
pub use crate::error::{Error, ErrorCode};
use crate::kubeconfig::{KubeContext, KubeconfigError};
use crate::lock;
pub use crate::waits::WaitObserver;

/// How many bytes of a body are read at a time.
const CHUNK: usize = 64 << 10;

/// Routes by the grants whose credentials they send.
type Routes = Mutex<HashMap<Vec<Host>, Arc<Route>>>;

/// What all providers of a run share: connections, credentials and the rate limits of hosts.
pub struct Network {
    sources: SecretSources,
    proxies: Proxies,
    roots: Arc<SystemRoots>,
    clients: Clients,
    throttles: throttle::Throttles,
    service_limits: adaptive::ServiceLimits,
    routes: Routes,
    clusters: Mutex<HashMap<ClusterSelector, Arc<Route>>>,
    cassette: OnceLock<Cassette>,
    scope: OnceLock<Scope>,
    refuses_tcp: AtomicBool,
}

impl Network {
    /// Relative paths in grants are resolved against `root`. Nothing is read yet.
    pub fn new(root: &Path, environment: &Environment) -> Self {
        Self {
            sources: SecretSources::new(root, environment),
            proxies: Proxies::new(environment),
            roots: Arc::new(SystemRoots::new(environment)),
            clients: Clients::default(),
            throttles: throttle::Throttles::default(),
            service_limits: adaptive::ServiceLimits::default(),
            routes: Mutex::default(),
            clusters: Mutex::default(),
            cassette: OnceLock::new(),
            scope: OnceLock::new(),
            refuses_tcp: AtomicBool::new(false),
        }
    }

    /// Runs credential commands in this directory instead of the root. Only the first call has an
    /// effect.
    pub fn set_command_directory(&self, directory: PathBuf) {
        self.sources.command_directory.get_or_init(|| directory);
    }

    /// Reports waits to this observer. Only the first call has an effect.
    pub fn set_wait_observer(&self, observer: Arc<dyn WaitObserver>) {
        self.sources.waits.set_observer(observer);
    }

    /// Refuses to read a kubeconfig outside this scope unless it is approved. Only the first call
    /// has an effect.
    pub fn set_scope(&self, scope: Scope) {
        self.scope.get_or_init(|| scope);
    }

    /// Refuses all TCP connections, even granted ones, because the specification has not been
    /// reviewed.
    pub fn refuse_tcp(&self) {
        self.refuses_tcp.store(true, Ordering::Relaxed);
    }

    /// Sets whether the number of concurrent requests through a gateway adapts to each service. At
    /// first, it does not.
    pub fn set_adaptive(&self, is_adaptive: bool) {
        self.service_limits.set_enabled(is_adaptive);
    }

    /// The scope that was set, or else one that includes all files.
    pub fn scope(&self) -> Scope {
        self.scope.get().cloned().unwrap_or_default()
    }

    /// Records or plays back all requests. Only the first call has an effect.
    pub fn set_cassette(&self, cassette: Cassette) {
        self.cassette.get_or_init(|| cassette);
    }

    /// The cassette that was set.
    pub fn cassette(&self) -> Option<&Cassette> {
        self.cassette.get()
    }

    /// Awaits a future for at most `limit`. Waiting for a login does not count, because that may
    /// involve a person, and has its own limit and its own error.
    pub async fn timeout_excluding_logins<T>(
        &self,
        limit: Duration,
        future: impl Future<Output = T>,
    ) -> Option<T> {
        self.sources.logins.timeout(limit, future).await
    }
}

/// One provider's access to the network.
pub struct Egress {
    network: OpaqueArc<Network>,
    /// The provider's name in logs.
    name: String,
    grants: Grants,
    /// The same grants, with the hosts that the provider's configuration names.
    configured: Mutex<Arc<Grants>>,
    /// The approvals that only count once [`Egress::grant_on_demand`] asks for them.
    on_demand: Grants,
    connections: Arc<Semaphore>,
    limits: Limits,
    interrupt: CancellationToken,
    recorder: OnceLock<Arc<Recorder>>,
    cluster: Mutex<Option<Arc<Route>>>,
    login: Option<Login>,
    /// The routes that use the login, which other providers must not share.
    login_routes: Routes,
    is_behind_gateway: bool,
    approval_rules: ApprovalRules,
    placeholders: Placeholders,
    /// The names of the operator's variables that the provider sees.
    visible_variables: Vec<String>,
    used_services: adaptive::UsedServices,
}

impl fmt::Debug for Egress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Egress").finish_non_exhaustive()
    }
}

impl Egress {
    /// Access to the hosts in `grants`. `name` identifies the provider in logs.
    pub fn new(network: Arc<Network>, name: &str, grants: Grants, limits: Limits) -> Self {
        let configured = Mutex::new(Arc::new(grants.clone()));
        let connections = Arc::new(Semaphore::new(tcp::MAX_CONNECTIONS));
        Self {
            network: network.into(),
            name: name.to_owned(),
            placeholders: Placeholders::new(&grants, []),
            visible_variables: grants.env.iter().map(ToString::to_string).collect(),
            grants,
            configured,
            on_demand: Grants::default(),
            connections,
            limits,
            interrupt: CancellationToken::new(),
            recorder: OnceLock::new(),
            cluster: Mutex::default(),
            login: None,
            login_routes: Routes::default(),
            is_behind_gateway: false,
            approval_rules: ApprovalRules::default(),
            used_services: adaptive::UsedServices::default(),
        }
    }

    /// Sets what is sent to the hosts that are granted with the credential `provider`.
    #[must_use]
    pub fn with_login(self, login: Login) -> Self {
        Self {
            login: Some(login),
            ..self
        }
    }

    /// Sets the approvals that the provider does not get at once, but may be granted later.
    #[must_use]
    pub fn with_approvals_on_demand(self, on_demand: Grants) -> Self {
        Self { on_demand, ..self }
    }

    /// Grants those of `needs` that are approved on demand.
    pub(crate) fn grant_on_demand(&self, needs: &Grants) {
        let approved = needs.iter().filter(|need| self.on_demand.covers(need));
        self.grant(&approved.collect());
    }

    /// Adds to the grants.
    pub(crate) fn grant(&self, approved: &Grants) {
        let mut configured = lock(&self.configured);
        let added = approved.beyond(&configured);
        if added.is_empty() {
            return;
        }
        *configured = Arc::new(configured.union(&added));
        if let Some(recorder) = self.recorder() {
            recorder.set_grants(Arc::clone(&configured));
        }
    }

    /// Uses the placeholders that a process has already been given.
    #[must_use]
    pub fn with_placeholders(self, placeholders: Placeholders) -> Self {
        Self {
            placeholders,
            ..self
        }
    }

    /// Names the variables of a process, which has more than those in its grants.
    #[must_use]
    pub fn with_visible_variables(self, visible_variables: Vec<String>) -> Self {
        Self {
            visible_variables,
            ..self
        }
    }

    /// Sets what the user can be asked to approve after a refusal.
    #[must_use]
    pub fn with_approval_rules(self, approval_rules: ApprovalRules) -> Self {
        Self {
            approval_rules,
            ..self
        }
    }

    /// The message for a denial. Unless the user can be asked to approve the request, it has the
    /// grants that would allow it.
    pub(crate) fn explain(&self, denial: &Denial) -> String {
        if let Some(reason) = self.approvable_reason(denial) {
            return reason;
        }
        let environment = &self.network.sources.environment;
        let variables: Vec<_> = self
            .visible_variables
            .iter()
            .filter_map(|name| Some((name.as_str(), environment.text(name)?)))
            .collect();
        denial.explain(&self.configured(), &variables)
    }

    /// The environment variables that a component sees: those that are granted to it, and a
    /// placeholder for each variable that holds one of its credentials.
    pub fn variables(&self, environment: &Environment) -> BTreeMap<String, String> {
        let mut variables = BTreeMap::new();
        for source in self
            .grants
            .net
            .iter()
            .flat_map(|host| host.terms().credential_sources())
        {
            if let SecretSource::Env(name) = source
                && (environment.text(name.as_str()).is_some() || self.is_played())
            {
                variables.insert(name.to_string(), PLACEHOLDER_MARK.to_owned());
            }
        }
        for name in &self.grants.env {
            let value = environment
                .get(name.as_str())
                .and_then(|value| value.to_str());
            if let Some(value) = value {
                variables.insert(name.to_string(), value.to_owned());
            }
        }
        variables.extend(self.placeholders.variables(environment));
        variables
    }

    /// The configuration that a component gets, with placeholders in place of its secrets.
    pub fn concealed(&self, config: &Value) -> Value {
        let mut concealed = config.clone();
        self.placeholders.conceal_settings(config, &mut concealed);
        concealed
    }

    /// Says whether the provider's services may block a client that has exceeded their rate limit.
    /// If so, they never get more concurrent requests than usual.
    #[must_use]
    pub fn with_risk_of_lockout(mut self, may_lock_out: bool) -> Self {
        self.used_services.may_lock_out = may_lock_out;
        self
    }

    /// How many concurrent calls the provider's services can take at the moment, if that is known.
    pub(crate) fn concurrency(&self, kind: CallKind) -> Option<usize> {
        self.used_services.concurrency(kind)
    }

    /// Whether responses come from a recording.
    pub(crate) fn is_played(&self) -> bool {
        self.network.cassette().is_some_and(Cassette::is_playing)
    }

    /// Makes errors give the advice that suits a Terraform provider.
    pub(crate) fn behind_gateway(self) -> Self {
        Self {
            is_behind_gateway: true,
            ..self
        }
    }

    /// Records the provider's activity from now on. Only the first call has an effect.
    pub fn record_to(&self, recorder: Arc<Recorder>) {
        self.recorder
            .get_or_init(|| recorder)
            .set_grants(self.configured());
    }

    /// Where the provider's activity is recorded.
    pub fn recorder(&self) -> Option<&Arc<Recorder>> {
        self.recorder.get()
    }

    /// The call in which a binary is sending a request right now.
    pub(crate) fn current_caller(&self, phase: Phase) -> Caller {
        Caller {
            phase,
            resource: self
                .recorder()
                .and_then(|recorder| recorder.only_resource()),
        }
    }

    /// Once this token is cancelled, requests no longer wait for their turn or for a retry. Those
    /// in flight are completed.
    #[must_use]
    pub fn with_interrupt(self, interrupt: CancellationToken) -> Self {
        Self { interrupt, ..self }
    }

    /// Allows the hosts that a provider's configuration names, instead of those of its previous
    /// configuration.
    ///
    /// # Errors
    /// If a setting does not name a host, or the host is not approved. None of these hosts is
    /// allowed afterwards.
    pub fn select_hosts(&self, config: &Value) -> Result<(), SettingError> {
        let environment = &self.network.sources.environment;
        let selected = self
            .grants
            .configured(config, &|name| environment.text(name).map(str::to_owned));
        *lock(&self.configured) = Arc::new(selected.as_ref().unwrap_or(&self.grants).clone());
        if let Some(recorder) = self.recorder() {
            recorder.set_grants(self.configured());
        }
        selected.map(drop)
    }

    /// The grants, with the hosts that the provider's configuration names.
    pub(crate) fn configured(&self) -> Arc<Grants> {
        lock(&self.configured).clone()
    }

    /// Allows requests to the cluster that a provider's configuration selects. No exec plugin runs
    /// before this has succeeded.
    ///
    /// # Errors
    /// If the kubeconfig cannot be read, or the cluster differs from the approved one. No cluster
    /// is selected afterwards.
    pub fn select_cluster(&self, selector: Option<ClusterSelector>) -> Result<(), KubeconfigError> {
        *lock(&self.cluster) = None;
        let Some(selector) = selector else {
            return Ok(());
        };

        let sources = &self.network.sources;
        let context = KubeContext::load_within(
            &selector,
            &sources.root,
            &self.grants,
            &self.network.scope(),
            &sources.environment,
        )?;
        context.check(&self.grants)?;

        // Providers share a route, and so its credential, as long as the context is unchanged.
        let mut clusters = lock(&self.network.clusters);
        let known = clusters
            .get(&selector)
            .filter(|route| route.cluster.as_ref() == Some(&context))
            .cloned();
        let route = known.unwrap_or_else(|| Arc::new(Route::cluster(context)));
        clusters.insert(selector, route.clone());
        *lock(&self.cluster) = Some(route);
        Ok(())
    }

    /// The kubeconfig context of the selected cluster.
    pub fn cluster(&self) -> Option<KubeContext> {
        lock(&self.cluster).as_ref()?.cluster.clone()
    }

    /// The ports of the hosts that are granted or may be granted later, and of the selected cluster.
    pub(crate) fn ports(&self) -> BTreeSet<u16> {
        let grants = self.configured();
        let cluster = self.cluster().map(|cluster| cluster.host);
        grants
            .net
            .iter()
            .chain(&self.on_demand.net)
            .chain(&cluster)
            .flat_map(|host| host.port().map_or(vec![80, 443], |port| vec![port]))
            .collect()
    }

    /// Checks that a host is granted, without sending anything to it.
    pub(crate) fn permits(&self, host: &Host) -> Result<(), Denial> {
        self.route(&self.configured(), host).map(drop)
    }

    /// Whether a host is granted even if it has a private address.
    pub(crate) fn permits_private(&self, host: &Host) -> bool {
        self.route(&self.configured(), host)
            .is_ok_and(|route| route.allows_private())
    }

    pub(crate) fn log_refusal(&self, shown: &str, reason: &str) {
        tracing::info!(target: "http", provider = %self.name, refused = %reason, "{shown}");
    }

    /// Logs why a response or a connection has broken off.
    pub(crate) fn log_failure(&self, shown: &str, error: &Error) {
        tracing::info!(target: "http", provider = %self.name, error = error.message, "{shown}");
    }

    /// The route to a host. The selected cluster takes precedence over the host's grant.
    fn route(&self, grants: &Grants, host: &Host) -> Result<Arc<Route>, Denial> {
        if let Some(route) = lock(&self.cluster)
            .as_ref()
            .filter(|route| !host.terms().tcp && route.host.includes(host))
        {
            if let Some(address) = host.address() {
                host.check_address(address, true)?;
            }
            return Ok(route.clone());
        }

        let grant = grants.grant_for(host)?;
        let all: Vec<_> = grants.grants_for(host)?.into_iter().cloned().collect();

        // A route that uses the provider's login must not be shared with other providers.
        let needs_login = all
            .iter()
            .any(|grant| grant.terms().provider_login().is_some());
        let login = if needs_login {
            self.login.as_ref()
        } else {
            None
        };
        let routes = if login.is_some() {
            &self.login_routes
        } else {
            &self.network.routes
        };
        Ok(lock(routes)
            .entry(all)
            .or_insert_with_key(|all| Arc::new(Route::granted(grant, all).with_login(login)))
            .clone())
    }
}
