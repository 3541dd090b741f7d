//! The data source `tls_certificate`.

use pravo_sdk::validators::conflicts_with;
use pravo_sdk::{Attr, DataSource, Diagnostic, DiagnosticExt, Diagnostics, Result, http};

use crate::encoding::{CERTIFICATE, failure, first_block, sha1_hex, text};
use crate::x509::summary::CertificateSummary;
use crate::{Context, Settings, uri, validate};

/// Parses a certificate, or fetches the certificates that a server presents.
#[derive(DataSource)]
#[pravo(name = "tls_certificate")]
pub struct Certificates {
    /// A certificate in PEM format.
    #[pravo(optional)]
    content: Attr<String>,
    /// `https://host` or `tls://host:port`. The host must be granted with `$allow: net`.
    #[pravo(optional, validate = validate::url(&["https", "tls"]))]
    url: Attr<String>,
    /// Whether the server's certificate chain must be trusted. Defaults to true.
    #[pravo(optional)]
    verify_chain: Attr<bool>,
    /// The certificates, with the server's own certificate last.
    #[pravo(computed)]
    certificates: Attr<Vec<CertificateSummary>>,
    /// The SHA-1 hash of all certificates.
    #[pravo(computed)]
    id: Attr<String>,
}

impl DataSource for Certificates {
    type Configuration = Settings;

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        validate::either(
            [("content", &config.content), ("url", &config.url)],
            diagnostics,
        );
        conflicts_with(
            ("verify_chain", &config.verify_chain),
            ("content", &config.content),
            diagnostics,
        );
    }

    fn read(config: Self, context: &Context<'_>) -> Result<Self> {
        let verify = config.verify_chain != Attr::Known(false);
        let chain = match config.content.known() {
            Some(content) => vec![decode(content)?],
            None => fetch(text(&config.url), verify, context.configuration)?,
        };
        let summaries = chain.iter().rev().map(|der| {
            Ok(CertificateSummary::of(der).map_err(failure("Unable to parse certificate"))?)
        });
        Ok(Self {
            certificates: Attr::Known(summaries.collect::<Result<_>>()?),
            id: sha1_hex(&chain.concat()).into(),
            verify_chain: verify.into(),
            ..config
        })
    }
}

fn decode(content: &str) -> Result<Vec<u8>> {
    let block = first_block(content)
        .map_err(|error| failure("Failed to decoded PEM")(error).at_attribute("content"))?;
    if block.tag() != CERTIFICATE {
        let detail = format!(
            "Expected a PEM block {CERTIFICATE}, got {:.40}.",
            block.tag()
        );
        return Err(Diagnostic::error("Unexpected PEM preamble", detail)
            .at_attribute("content")
            .into());
    }
    Ok(block.into_contents())
}

/// The DER certificates that the server at `url` presents. Only `https` URLs use the proxy.
fn fetch(url: &str, verify: bool, settings: &Settings) -> Result<Vec<Vec<u8>>> {
    let url = uri::parse(url).map_err(failure("Invalid URL"))?;
    let host = uri::host(&url);
    let is_https = url.scheme() == Some("https");
    if !is_https
        && host
            .rsplit_once(':')
            .is_none_or(|(_, port)| port.parse::<u16>().is_err())
    {
        return Err(Diagnostic::error(
            "URL malformed",
            format!("Port missing from URL: write tls://{host}:443."),
        )
        .at_attribute("url")
        .into());
    }
    let url = format!("https://{host}");
    let proxy = settings
        .proxy_url()
        .map_err(failure("Unable to parse proxy URL"))?;
    let chain = match proxy {
        Some(proxy) if is_https => http::peer_certificates_via(&proxy, &url, verify),
        _ => http::peer_certificates(&url, verify),
    };
    Ok(chain.map_err(failure("Failed to identify fetch peer certificates"))?)
}
