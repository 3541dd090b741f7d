//! Calls of a plugin, and what it means when one fails.

use std::error::Error as _;

use pravo_model::provider::FailureKind;
use prost::Message;
use tokio::time::timeout;
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};
use tonic_prost::ProstCodec;

use super::Plugin;
use super::transport::root_cause;
use crate::error::{Error, Result};
use crate::rpc::{MAX_MESSAGE, Method};
use crate::supervisor::GRACE;

/// The responses of a streaming call. Dropping this cancels it.
pub(crate) struct EventStream<'a, A> {
    plugin: &'a Plugin,
    method: &'static str,
    stream: Streaming<A>,
}

impl<A> EventStream<'_, A> {
    /// The next response, or `None` at the end. Fails as soon as the gateway refuses a request.
    pub(crate) async fn next(&mut self) -> Result<Option<A>> {
        let plugin = self.plugin;
        plugin.unless_refused(self.next_even_if_refused()).await
    }

    /// Like [`Self::next`], for a call that must not be abandoned.
    pub(crate) async fn next_even_if_refused(&mut self) -> Result<Option<A>> {
        match self.stream.message().await {
            Ok(event) => Ok(event),
            Err(status) => Err(self.plugin.failure(self.method, status).await),
        }
    }
}

impl Plugin {
    /// Makes a call that changes nothing. It fails as soon as the gateway refuses a request.
    pub(crate) async fn call<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        method: Method<Q, A>,
        request: Q,
    ) -> Result<A> {
        self.unless_refused(self.call_to_end(method, request)).await
    }

    /// Like [`Plugin::call`], but returns `None` if the plugin is older than the method.
    pub(crate) async fn call_optional<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        method: Method<Q, A>,
        request: Q,
    ) -> Result<Option<A>> {
        self.unless_refused(self.exchange(method, request)).await
    }

    /// Makes a call that must not be abandoned. The caller has to look at [`Plugin::refusal`]
    /// afterwards.
    pub(crate) async fn call_to_end<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        method: Method<Q, A>,
        request: Q,
    ) -> Result<A> {
        let name = method.name;
        self.exchange(method, request)
            .await?
            .ok_or_else(|| Error::invalid(format!("does not implement {name}")))
    }

    /// Sends one request and waits for its response. Returns `None` if the plugin does not
    /// implement the method.
    async fn exchange<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        method: Method<Q, A>,
        request: Q,
    ) -> Result<Option<A>> {
        match self
            .client(method.name)
            .await?
            .unary(
                Request::new(request),
                method.path(self.protocol),
                ProstCodec::default(),
            )
            .await
        {
            Ok(response) => Ok(Some(response.into_inner())),
            Err(status) if status.code() == Code::Unimplemented => Ok(None),
            Err(status) => Err(self.failure(method.name, status).await),
        }
    }

    /// Starts a call that has several responses.
    pub(crate) async fn stream<Q: Message + 'static, A: Message + Default + 'static>(
        &self,
        method: Method<Q, A>,
        request: Q,
    ) -> Result<EventStream<'_, A>> {
        match self
            .client(method.name)
            .await?
            .server_streaming(
                Request::new(request),
                method.path(self.protocol),
                ProstCodec::default(),
            )
            .await
        {
            Ok(response) => Ok(EventStream {
                plugin: self,
                method: method.name,
                stream: response.into_inner(),
            }),
            Err(status) => Err(self.failure(method.name, status).await),
        }
    }

    async fn client(&self, method: &str) -> Result<Grpc<Channel>> {
        tracing::trace!(method, "calling a provider");
        let mut client = Grpc::new(self.channel.clone()).max_decoding_message_size(MAX_MESSAGE);
        client.ready().await.map_err(|error| {
            Error::unavailable(format!("cannot be reached: {}", root_cause(&error)))
        })?;
        Ok(client)
    }

    /// Converts the status of a failed call to an error. If the connection broke, this waits
    /// briefly for the process to end, so that a crash is reported with its output.
    async fn failure(&self, method: &str, status: Status) -> Error {
        if status.code() == Code::OutOfRange {
            let message = format!(
                "answered {method} with more than the limit of {} MiB",
                MAX_MESSAGE >> 20
            );
            return Error::new(FailureKind::Limit, message).with_detail(status.message());
        }
        // A status that comes from the server or from decoding has no source.
        let Some(cause) = status.source().map(root_cause) else {
            return Error::invalid(format!(
                "returned an invalid response to {method}: {}",
                status.message()
            ));
        };
        if let Some(process) = &self.process
            && let Ok(ended) = timeout(5 * GRACE, process.ended()).await
        {
            return Error::new(
                FailureKind::Crashed,
                format!("crashed in {method} ({ended})"),
            )
            .with_detail(process.output.kept());
        }
        Error::new(
            FailureKind::Crashed,
            format!("broke the connection in {method}: {cause}"),
        )
    }
}
