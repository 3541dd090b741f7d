//! Decodes gRPC requests, and passes each one to its method of the [`PluginService`].

use std::sync::Arc;

use hyper::body::Incoming;
use prost::Message;
use tonic::Status;
use tonic::body::Body;
use tonic::server::Grpc;
use tonic_prost::ProstCodec;

use super::service::PluginService;
use crate::rpc::{self, MAX_MESSAGE, Method, Protocol};

const SHUTDOWN: &str = "/plugin.GRPCController/Shutdown";

type Request = http::Request<Incoming>;
type Response = http::Response<Body>;

/// Passes a request to the method of `service` that its path names.
pub(super) async fn route(service: Arc<PluginService>, request: Request) -> Response {
    let path = request.uri().path().to_owned();
    macro_rules! routes {
        ($($method:ident => $handler:ident,)*) => {$(
            if rpc::$method.path(Protocol::V6).path() == path {
                let handler = move |message| {
                    let service = Arc::clone(&service);
                    async move { service.$handler(message).await }
                };
                return unary(&rpc::$method, request, handler).await;
            }
        )*};
    }

    routes! {
        PLAN => plan,
        APPLY => apply,
        READ => read,
        UPGRADE => upgrade,
        MOVE => move_state,
        VALIDATE_RESOURCE => validate_resource,
        IMPORT => import,
        VALIDATE_DATA => validate_data,
        READ_DATA => read_data,
        VALIDATE_EPHEMERAL => validate_ephemeral,
        OPEN => open,
        RENEW => renew,
        CLOSE => close,
        FUNCTIONS => functions,
        CALL_FUNCTION => call_function,
        SCHEMA => describe,
        VALIDATE_PROVIDER => validate_provider,
        CONFIGURE => configure,
        STOP => stop,
    }

    if path == SHUTDOWN {
        service.shutdown.notify_one();
        return answer(request, |()| std::future::ready(())).await;
    }
    // Clients do without identities and without the plugin's output if they get this status.
    Status::unimplemented(path).into_http()
}

/// Like [`answer`], with the message types of a method.
async fn unary<Q, A, F>(
    _: &Method<Q, A>,
    request: Request,
    handler: impl Fn(Q) -> F + Send + 'static,
) -> Response
where
    Q: Message + Default + 'static,
    A: Message + 'static,
    F: Future<Output = A> + Send + 'static,
{
    answer(request, handler).await
}

/// Decodes a request, calls `handler`, and encodes its response. The handler gets a task of its
/// own, so that a change is not abandoned halfway if the client cancels its call.
async fn answer<Q, A, F>(request: Request, handler: impl Fn(Q) -> F + Send + 'static) -> Response
where
    Q: Message + Default + 'static,
    A: Message + 'static,
    F: Future<Output = A> + Send + 'static,
{
    let method = tower::service_fn(move |request: tonic::Request<Q>| {
        let task = tokio::spawn(handler(request.into_inner()));
        async {
            task.await
                .map(tonic::Response::new)
                .map_err(|error| Status::internal(error.to_string()))
        }
    });
    Grpc::new(ProstCodec::default())
        .max_decoding_message_size(MAX_MESSAGE)
        .unary(method, request)
        .await
}
