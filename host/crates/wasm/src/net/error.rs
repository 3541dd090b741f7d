//! Why a request failed.

use std::error::Error as StdError;
use std::io;

use pravo_model::capability::Denial;
use rustls::CertificateError;
use rustls::pki_types::ServerName;

pub(super) use crate::bindings::http::{Error, ErrorCode};
use crate::files::FileError;
use crate::text::one_line;

impl ErrorCode {
    pub(super) fn because(self, reason: impl Into<String>) -> Error {
        Error { code: self, message: reason.into() }
    }
}

impl Error {
    /// The same error with the request named in front.
    pub(super) fn about(self, request: &str) -> Self {
        self.code.because(one_line(&format!("{request}: {}", self.message), 4_000))
    }
}

impl From<Denial> for Error {
    fn from(denial: Denial) -> Self {
        ErrorCode::Denied.because(denial.to_string())
    }
}

impl From<FileError> for Error {
    fn from(error: FileError) -> Self {
        ErrorCode::File.because(error.message)
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        ErrorCode::File.because(format!("the file of the body: {}", pravo_diag::reason(&error)))
    }
}

/// An error and its causes, those too that `io::Error::source` skips.
fn causes<'e>(error: &'e (dyn StdError + 'static)) -> impl Iterator<Item = &'e (dyn StdError + 'static)> {
    std::iter::successors(Some(error), |&error| match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        Some(inner) => Some(inner),
        None => error.source(),
    })
}

impl From<reqwest::Error> for Error {
    fn from(error: reqwest::Error) -> Self {
        let error = error.without_url();
        if let Some(own) = causes(&error).find_map(|cause| cause.downcast_ref::<Error>()) {
            return own.clone();
        }
        // In TLS 1.3 a server refuses a client's certificate after the client has connected. Other late errors may follow a request.
        let is_handshake = |tls: &&rustls::Error| error.is_connect() || matches!(tls, rustls::Error::AlertReceived(_));
        if let Some(tls) = causes(&error).find_map(|cause| cause.downcast_ref::<rustls::Error>()).filter(is_handshake) {
            return ErrorCode::Tls.because(explain_tls(tls));
        }
        let reason = |root: &(dyn StdError + 'static)| match root.downcast_ref::<io::Error>() {
            Some(error) if error.kind() == io::ErrorKind::UnexpectedEof => "the server closed the connection".to_owned(),
            other => other.map_or_else(|| root.to_string(), pravo_diag::reason),
        };
        let reason = causes(&error).last().map(reason).unwrap_or_default();
        if error.is_connect() {
            ErrorCode::Connect.because(format!("cannot connect: {reason}"))
        } else if error.is_body() || error.is_decode() {
            ErrorCode::Incomplete.because(format!("the response is cut off or damaged: {reason}"))
        } else if error.is_builder() {
            ErrorCode::Invalid.because(reason)
        } else {
            ErrorCode::Lost.because(format!("the connection ended without a usable response: {reason}"))
        }
    }
}

fn explain_tls(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            "certificate signed by unknown authority; check the authority of the grant or the kubeconfig".to_owned()
        }
        rustls::Error::InvalidCertificate(CertificateError::ExpiredContext { .. } | CertificateError::NotValidYetContext { .. }) => {
            "the server's certificate has expired or is not yet valid".to_owned()
        }
        rustls::Error::InvalidCertificate(reason @ CertificateError::NotValidForNameContext { expected: ServerName::IpAddress(_), .. }) => {
            format!("the server's certificate does not fit, it doesn't contain any IP SANs for this address: {reason}")
        }
        rustls::Error::AlertReceived(rustls::AlertDescription::CertificateRequired) => "the server says: client certificate required".to_owned(),
        rustls::Error::InvalidCertificate(reason) => format!("the server's certificate does not fit: {reason}"),
        rustls::Error::InvalidMessage(_) => "the server does not speak TLS on this port: its answer does not look like a TLS handshake".to_owned(),
        other => format!("the TLS handshake failed: {other}"),
    }
}
