//! Starts a plugin, connects to it, and stops it.

mod calls;
mod handshake;
mod output;
mod platform;
mod process;
mod reattach;
mod refusals;
mod transport;

#[allow(unreachable_pub, reason = "generated")]
mod goplugin {
    tonic::include_proto!("plugin");
}

use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use pravo_model::text::one_line;
use pravo_net::gateway::Gate;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tonic::transport::Channel;

use self::goplugin::grpc_controller_client::GrpcControllerClient;
use self::goplugin::grpc_stdio_client::GrpcStdioClient;
use self::handshake::Handshake;
pub(crate) use self::output::read_line;
pub(crate) use self::process::MAGIC_COOKIE;
use self::process::PluginProcess;
pub use self::reattach::is_reattached;
pub(crate) use self::transport::{Stream, TlsIdentity};
use crate::confine::{ProcessPolicy, is_denial};
use crate::error::{Error, Result};
use crate::lock;
use crate::program::ProviderProgram;
use crate::rpc::{self, Protocol};
use crate::supervisor::GRACE;

const MAX_DENIALS: usize = 3;
/// A longer line of output is split.
const MAX_PENDING: usize = 64 << 10;
const START_TIMEOUT: Duration = Duration::from_secs(60);
pub(crate) const START_TIMEOUT_VARIABLE: &str = "PRAVO_PLUGIN_START_TIMEOUT";

/// Every plugin that this process has started.
static STARTED: Mutex<Vec<Weak<Plugin>>> = Mutex::new(Vec::new());

/// The tasks that are starting a plugin for which nobody waits yet.
static STARTING: Mutex<Vec<tokio::task::JoinHandle<()>>> = Mutex::new(Vec::new());

/// Runs the start of a plugin as a task, which [`shutdown`] cancels.
pub(crate) fn start_in_background(start: impl Future<Output = ()> + Send + 'static) {
    let mut starting = lock(&STARTING);
    starting.retain(|task| !task.is_finished());
    starting.push(tokio::spawn(start));
}

/// Stops the processes of all binaries gracefully. Any that are still running when the program
/// exits are killed.
pub async fn shutdown() {
    // A cancelled start kills its process and removes its directory.
    let starting = std::mem::take(&mut *lock(&STARTING));
    for task in starting {
        task.abort();
        let _ = task.await;
    }

    let running: Vec<Arc<Plugin>> = lock(&STARTED)
        .drain(..)
        .filter_map(|plugin| plugin.upgrade())
        .collect();
    futures::future::join_all(running.iter().map(|plugin| plugin.shutdown())).await;
}

/// A gRPC connection to a provider's process.
pub(crate) struct Plugin {
    pub(crate) protocol: Protocol,
    channel: Channel,
    /// `None` if the plugin is reattached.
    process: Option<PluginProcess>,
    /// Set if the process runs behind the gateway.
    gate: Option<Arc<Gate>>,
    /// The first lines in which its own programs have reported a denied file.
    denials: Arc<Mutex<Vec<String>>>,
}

impl Plugin {
    /// Starts the provider's process with this `policy` and connects to it. If
    /// `TF_REATTACH_PROVIDERS` names the provider, connects to that process instead.
    pub(crate) async fn start(
        program: &ProviderProgram,
        policy: &ProcessPolicy,
    ) -> Result<Arc<Self>> {
        let not_reattached = |reason| {
            Error::unavailable(format!(
                "cannot be reached through {}: {reason}",
                reattach::VARIABLE
            ))
        };
        let plugin = Arc::new(
            match reattach::find(&program.name, &program.environment).map_err(not_reattached)? {
                Some(_) if policy.gateway.is_some() => {
                    let reason = format!(
                        "cannot run behind the gateway, because {} names a process that pravo has \
                         not confined",
                        reattach::VARIABLE
                    );
                    return Err(Error::unavailable(reason));
                }
                Some(Handshake {
                    protocol, address, ..
                }) => Self {
                    protocol,
                    channel: transport::connect(address, None)
                        .await
                        .map_err(not_reattached)?,
                    process: None,
                    gate: None,
                    denials: Arc::default(),
                },
                None => Self::launch(program, policy).await?,
            },
        );

        tokio::spawn(drain_stdio(
            plugin.channel.clone(),
            program.name.clone(),
            Arc::clone(&plugin.denials),
        ));

        let mut started = lock(&STARTED);
        started.retain(|plugin| plugin.strong_count() > 0);
        started.push(Arc::downgrade(&plugin));
        Ok(plugin)
    }

    /// Starts a process and completes the handshake. If that fails, the process is killed, and the
    /// error has its output.
    async fn launch(program: &ProviderProgram, policy: &ProcessPolicy) -> Result<Self> {
        let wants_tls = program
            .environment
            .get("TF_DISABLE_PLUGIN_TLS")
            .is_none_or(|value| value.is_empty());
        let identity = wants_tls
            .then(TlsIdentity::generate)
            .transpose()
            .map_err(|reason| program.cannot_start(&reason))?;
        let (process, first_line) =
            PluginProcess::spawn(program, policy, identity.as_ref().map(TlsIdentity::pem))
                .map_err(|reason| program.cannot_start(&reason))?;
        let gate = policy
            .gateway
            .as_ref()
            .map(|setup| Arc::clone(setup.gateway.gate()));
        match while_starting(program, connect(program, &process, first_line, identity))
            .await
            .flatten()
        {
            Ok((protocol, channel)) => Ok(Self {
                protocol,
                channel,
                process: Some(process),
                gate,
                denials: Arc::default(),
            }),
            Err(reason) => {
                process.kill().await;
                Err(program
                    .cannot_start(&reason)
                    .with_detail(process.output.kept()))
            }
        }
    }

    pub(crate) fn is_reattached(&self) -> bool {
        self.process.is_none()
    }

    pub(crate) fn denials(&self) -> Vec<String> {
        lock(&self.denials).clone()
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.process.as_ref().is_some_and(PluginProcess::has_ended)
    }

    /// Asks the plugin to cancel the calls that are running.
    pub(crate) async fn stop(&self) {
        let answer = timeout(GRACE, self.call_to_end(rpc::STOP, ())).await;
        tracing::debug!(?answer, "asked a provider to stop");
    }

    /// Asks the process to exit, and kills it if it has not done so after a grace period.
    pub(crate) async fn shutdown(&self) {
        let Some(process) = self.process.as_ref().filter(|process| !process.has_ended()) else {
            return;
        };
        let graceful = async {
            // The server ends before it answers.
            let _ = GrpcControllerClient::new(self.channel.clone())
                .shutdown(goplugin::Empty {})
                .await;
            process.ended().await
        };
        if timeout(GRACE, graceful).await.is_err() {
            process.kill().await;
        }
    }
}

/// Limits the time that a step of the startup may take. Later calls have no limit, because the
/// provider has its own timeouts.
pub(crate) async fn while_starting<T>(
    program: &ProviderProgram,
    step: impl Future<Output = T>,
) -> Result<T, String> {
    let limit = match program.environment.text(START_TIMEOUT_VARIABLE) {
        Some(text) => humantime::parse_duration(text).map_err(|_| {
            format!("{START_TIMEOUT_VARIABLE} is {text:?}, not a duration such as 90s")
        })?,
        None => START_TIMEOUT,
    };
    let late = |_| {
        format!(
            "it did not answer within {}; {START_TIMEOUT_VARIABLE} sets the limit",
            humantime::format_duration(limit)
        )
    };
    timeout(limit, step).await.map_err(late)
}

/// Waits for the handshake in the first line of the process's output, and connects to the address
/// in it. With an `identity`, the connection uses mutual TLS.
async fn connect(
    program: &ProviderProgram,
    process: &PluginProcess,
    first_line: oneshot::Receiver<String>,
    identity: Option<TlsIdentity>,
) -> Result<(Protocol, Channel), String> {
    let Ok(line) = first_line.await else {
        if let Some(reason) = platform::explain_early_end(&program.executable) {
            return Err(reason);
        }
        return Err(format!(
            "it ended without a handshake ({}): it is not a Terraform provider, or it cannot run \
             here",
            process.ended().await
        ));
    };
    let handshake = Handshake::parse(&line)?;
    process.check_address(&handshake.address)?;
    let tls = match (identity, handshake.certificate) {
        (Some(identity), Some(certificate)) => Some(
            identity
                .connector(certificate)
                .map_err(|error| error.to_string())?,
        ),
        (Some(_), None) => {
            return Err(
                "its handshake has no certificate; TF_DISABLE_PLUGIN_TLS=1 runs providers without \
                 TLS"
                .to_owned(),
            );
        }
        (None, _) => None,
    };
    Ok((
        handshake.protocol,
        transport::connect(handshake.address, tls).await?,
    ))
}

/// Logs the standard streams of a plugin, and keeps the first lines that report a denied file in
/// `denials`. After the handshake those streams come through gRPC, and the plugin blocks if nobody
/// reads them.
async fn drain_stdio(channel: Channel, provider: String, denials: Arc<Mutex<Vec<String>>>) {
    let Ok(response) = GrpcStdioClient::new(channel).stream_stdio(()).await else {
        return;
    };
    let mut chunks = response.into_inner();
    let mut pending = Vec::new();
    while let Ok(Some(chunk)) = chunks.message().await {
        // A program may write one line in several parts.
        pending.extend(chunk.data);
        let end = match pending.iter().rposition(|byte| *byte == b'\n') {
            Some(line_feed) => line_feed + 1,
            None if pending.len() > MAX_PENDING => pending.len(),
            None => 0,
        };
        for line in String::from_utf8_lossy(pending.drain(..end).as_slice()).lines() {
            output::log(&provider, tracing::Level::DEBUG, line);
            let mut denials = lock(&denials);
            if denials.len() < MAX_DENIALS && is_denial(line) {
                let line = one_line(line, 500);
                if !denials.contains(&line) {
                    denials.push(line);
                }
            }
        }
    }
}
