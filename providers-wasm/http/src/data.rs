//! The data source `http`.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use pravo_sdk::codec::normalized;
use pravo_sdk::http::{Identity, Request, Tls};
use pravo_sdk::validators::{at_least, conflicts_with, one_of, requires, titled};
use pravo_sdk::{Attr, Context, DataSource, Diagnostic, DiagnosticExt, Diagnostics, Result};

use crate::fetch::fetch;
use crate::headers;
use crate::retry::{Retry, milliseconds};
use crate::url::Url;

/// Sends an HTTP request and returns the response. The URL's host, and the host of every redirect,
/// must be granted with `$allow: net`.
#[derive(DataSource)]
#[pravo(name = "http")]
pub struct Http {
    /// An `http` or `https` URL.
    #[pravo(required)]
    url: Attr<String>,
    /// `GET` (the default), `HEAD` or `POST`. A `POST` must have no side effects, and must be
    /// granted with `$allow: reads`.
    #[pravo(optional, validate = titled("Invalid Attribute Value Match", one_of(&["GET", "POST", "HEAD"])))]
    method: Attr<String>,
    /// Headers to send.
    #[pravo(optional)]
    request_headers: Attr<BTreeMap<String, Attr<String>>>,
    /// The body to send.
    #[pravo(optional)]
    request_body: Attr<String>,
    /// The timeout of each request, in milliseconds.
    #[pravo(optional, validate = at_least(1))]
    request_timeout_ms: Attr<i64>,
    /// How to retry failed requests.
    #[pravo(block)]
    retry: Attr<Retry>,
    /// Certificate authorities to trust instead of the system's.
    #[pravo(optional)]
    ca_cert_pem: Attr<String>,
    /// A client certificate.
    #[pravo(optional)]
    client_cert_pem: Attr<String>,
    /// The client certificate's key.
    #[pravo(optional)]
    client_key_pem: Attr<String>,
    /// Whether to skip verification of the server's certificate.
    #[pravo(optional)]
    insecure: Attr<bool>,
    /// The status code of the response.
    #[pravo(computed)]
    status_code: Attr<i64>,
    /// The response headers, with names capitalized as in `Content-Type`. Repeated headers are
    /// joined with commas.
    #[pravo(computed)]
    response_headers: Attr<BTreeMap<String, String>>,
    /// The response body as a string, normalized to Unicode NFC.
    #[pravo(computed)]
    response_body: Attr<String>,
    /// The exact bytes of the body, in base64.
    #[pravo(computed)]
    response_body_base64: Attr<String>,
    /// The same as `response_body`.
    #[pravo(computed, deprecated = "Use response_body instead")]
    body: Attr<String>,
    /// The same as `url`.
    #[pravo(computed)]
    id: Attr<String>,
}

impl Http {
    fn request(&self, url: &Url) -> Result<Request> {
        let mut request = Request::new(
            self.method.known().map_or("GET", String::as_str),
            url.target(),
        )
        .retry(false)
        .tls(self.tls()?);
        request.body = self
            .request_body
            .known()
            .map(|body| body.clone().into_bytes());
        request.timeout = milliseconds(&self.request_timeout_ms);
        request.headers = headers::to_send(self.request_headers.known().into_iter().flatten())?;
        Ok(request)
    }

    fn tls(&self) -> Result<Tls> {
        let pem = |name, attribute: &Attr<String>, label: &str, summary| match attribute.known() {
            Some(text) if !text.contains(&format!("{}-----", label.to_uppercase())) => {
                let detail = format!(
                    "Failed to find any PEM data in {label} input. Only PEM encoded {label}s are \
                     supported."
                );
                Err(Diagnostic::error(summary, detail).at_attribute(name))
            }
            text => Ok(text.cloned()),
        };
        let roots = pem(
            "ca_cert_pem",
            &self.ca_cert_pem,
            "certificate",
            "Error configuring TLS client: can't add the CA certificate to certificate pool",
        )?;
        let certificate = pem(
            "client_cert_pem",
            &self.client_cert_pem,
            "certificate",
            "Error creating x509 key pair",
        )?;
        let key = pem(
            "client_key_pem",
            &self.client_key_pem,
            "key",
            "Error creating x509 key pair",
        )?;
        Ok(Tls {
            roots,
            insecure: self.insecure == Attr::Known(true),
            identity: certificate
                .zip(key)
                .map(|(certificate, key)| Identity { certificate, key }),
        })
    }
}

impl DataSource for Http {
    type Configuration = ();

    fn schema(schema: &mut pravo_sdk::schema::ResourceSchema) {
        // A changed `Date` header is not drift.
        schema.volatile = vec!["response_headers".into()];
    }

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        let certificate = ("client_cert_pem", &config.client_cert_pem);
        let key = ("client_key_pem", &config.client_key_pem);
        requires(certificate, key, diagnostics);
        requires(key, certificate, diagnostics);
        conflicts_with(
            ("ca_cert_pem", &config.ca_cert_pem),
            ("insecure", &config.insecure),
            diagnostics,
        );
        if let Some(retry) = config.retry.known() {
            retry.validate(diagnostics);
        }
    }

    fn read(config: Self, context: &Context<'_, ()>) -> Result<Self> {
        let url = Url::parse(config.url.known().map_or("", String::as_str));
        let url = url.map_err(|reason| {
            Diagnostic::error("Error creating request", reason).at_attribute("url")
        })?;
        let response = fetch(
            &config.request(&url)?,
            &url,
            &config.retry.known().cloned().unwrap_or_default(),
        )?;
        if str::from_utf8(&response.body).is_err() {
            context.warn(Diagnostic::warning(
                "Response body is not recognized as UTF-8",
                "response_body_base64 has the exact bytes.",
            ));
        }
        let body = Attr::Known(normalized(&text(&response.body)).into_owned());
        Ok(Self {
            status_code: i64::from(response.status).into(),
            response_body_base64: BASE64_STANDARD.encode(&response.body).into(),
            response_headers: headers::joined(response.headers).into(),
            response_body: body.clone(),
            body,
            id: config.url.clone(),
            ..config
        })
    }
}

/// Decodes bytes as UTF-8, with one U+FFFD for each invalid byte.
fn text(bytes: &[u8]) -> String {
    bytes
        .utf8_chunks()
        .flat_map(|chunk| {
            std::iter::once(chunk.valid()).chain(chunk.invalid().iter().map(|_| "\u{fffd}"))
        })
        .collect()
}
