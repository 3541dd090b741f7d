//! How a login reaches services and runs programs. A bucket and the gateway each have their own
//! rules for that.

use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, SharedHttpClient, SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::HttpRequest;
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_types::body::SdkBody;
use futures::future::BoxFuture;
use tokio::sync::{mpsc, oneshot};
use tracing::instrument::WithSubscriber as _;
use tracing::subscriber::NoSubscriber;

use crate::login::LoginError;

/// A request to a login service.
pub type Message = http::Request<Vec<u8>>;

/// What a login may do outside the process. Each method returns the body of a successful response,
/// or what a program has printed.
pub trait Access: Sync {
    /// Sends a request to STS, to single sign-on, or to a container's agent.
    fn send(&self, request: Message) -> BoxFuture<'_, Result<Vec<u8>, LoginError>>;

    /// Sends a request to the metadata service of this machine.
    fn send_to_metadata(&self, request: Message) -> BoxFuture<'_, Result<Vec<u8>, LoginError>>;

    /// Runs a program on the `PATH`.
    fn run<'a>(
        &'a self,
        program: &'a str,
        arguments: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<u8>, LoginError>>;
}

/// Lends `access` to the SDK, whose clients cannot borrow. Their requests are passed through a
/// channel.
pub(super) async fn with_sdk_client<F: Future>(
    access: &dyn Access,
    work: impl FnOnce(SharedHttpClient) -> F,
) -> F::Output {
    let (sender, mut requests) = mpsc::unbounded_channel();
    let connector = SharedHttpConnector::new(Channel(sender));
    // The AWS crates log entire requests and responses, including tokens.
    let mut work = Box::pin(
        work(http_client_fn(move |_, _| connector.clone())).with_subscriber(NoSubscriber::new()),
    );
    loop {
        tokio::select! {
            output = &mut work => return output,
            Some((request, reply)) = requests.recv() => drop(reply.send(access.send(request).await)),
        }
    }
}

type Reply = oneshot::Sender<Result<Vec<u8>, LoginError>>;

#[derive(Debug)]
struct Channel(mpsc::UnboundedSender<(Message, Reply)>);

/// An error response is passed to the SDK as a connection error, which preserves the service's
/// reason.
impl HttpConnector for Channel {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let channel = self.0.clone();
        HttpConnectorFuture::new(async move {
            let request = request
                .try_into_http1x()
                .map_err(|error| ConnectorError::user(error.into()))?;
            let (reply, answer) = oneshot::channel();
            // If the receiver is gone, `reply` is dropped, and waiting for the answer fails.
            let _ = channel.send((
                request.map(|body| body.bytes().unwrap_or_default().to_vec()),
                reply,
            ));
            let answer = answer
                .await
                .map_err(|error| ConnectorError::other(error.into(), None))?;
            let body = answer.map_err(|failure| ConnectorError::other(failure.into(), None))?;
            http::Response::new(SdkBody::from(body))
                .try_into()
                .map_err(|error| ConnectorError::other(Box::new(error), None))
        })
    }
}
