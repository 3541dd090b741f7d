//! A Terraform provider, protocol 6, that misbehaves as `FAULTY_START` and an object's `fault` tell
//! it to.

mod service;

use std::convert::Infallible;
use std::error::Error;
use std::sync::Arc;

use base64::Engine as _;
use http_body_util::{BodyExt as _, Full};
use hyper::body::{Body, Bytes, Incoming};
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::{TokioExecutor, TokioIo};
use rustls::pki_types::PrivateKeyDer;
use tokio::net::UnixListener;
use tokio_rustls::TlsAcceptor;

fn start_fault() -> String {
    std::env::var("FAULTY_START").unwrap_or_default()
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let socket = format!("{}/socket", std::env::var("PLUGIN_UNIX_SOCKET_DIR")?);
    let listener = UnixListener::bind(&socket)?;
    let (acceptor, certificate) = identity()?;
    match start_fault().as_str() {
        "magic" => return Err("the magic cookie is wrong".into()),
        "slow" => {}
        "chatter" => println!("\x1b[31mWelcome!"),
        "endless-line" => print!("{}", "x".repeat(1 << 20)),
        "protocol-4" => println!("1|4|unix|{socket}|netrpc"),
        "no-socket" => println!("1|6|unix|{socket}-gone|grpc|{certificate}"),
        "no-certificate" => println!("1|6|unix|{socket}|grpc|"),
        "other-certificate" => println!("1|6|unix|{socket}|grpc|{}", identity()?.1),
        _ => println!("1|6|unix|{socket}|grpc|{certificate}"),
    }
    loop {
        let Ok(stream) = acceptor.accept(listener.accept().await?.0).await else {
            continue;
        };
        let server = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
        tokio::spawn(
            server.serve_connection(TokioIo::new(stream), hyper::service::service_fn(respond)),
        );
    }
}

/// A TLS server, and its certificate in the form that the handshake uses.
fn identity() -> Result<(TlsAcceptor, String), Box<dyn Error>> {
    let own = rcgen::generate_simple_self_signed(["localhost".to_owned()])?;
    let config = rustls::ServerConfig::builder_with_provider(Arc::new(
        rustls::crypto::aws_lc_rs::default_provider(),
    ))
    .with_safe_default_protocol_versions()?
    .with_no_client_auth()
    .with_single_cert(
        vec![own.cert.der().clone()],
        PrivateKeyDer::Pkcs8(own.signing_key.serialize_der().into()),
    )?;
    Ok((
        Arc::new(config).into(),
        base64::engine::general_purpose::STANDARD_NO_PAD.encode(own.cert.der()),
    ))
}

/// gRPC by hand, so that its framing can be wrong too.
async fn respond(
    request: Request<Incoming>,
) -> Result<Response<impl Body<Data = Bytes, Error = Infallible>>, hyper::Error> {
    const UNIMPLEMENTED: u16 = 12;
    let method = request
        .uri()
        .path()
        .rsplit('/')
        .next()
        .unwrap_or_default()
        .to_owned();
    let frame = request.collect().await?.to_bytes();
    let answer = service::answer(&method, &frame[5..]);
    let mut trailers = HeaderMap::new();
    trailers.insert(
        "grpc-status",
        if answer.is_some() { 0 } else { UNIMPLEMENTED }.into(),
    );
    Ok(Response::new(
        Full::new(Bytes::from(answer.unwrap_or_default()))
            .with_trailers(async { Some(Ok(trailers)) }),
    ))
}
