//! TLS for PostgreSQL, with the three levels of verification that `sslmode` offers.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_files::Environment;
use pravo_model::state::StateErrorKind;
use pravo_net::verifier::{Check, Verifier};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{CertificateError, ClientConfig, SupportedProtocolVersion};
use tokio_postgres::config::SslMode;
use tokio_postgres_rustls::MakeRustlsConnect;

use super::parameters::Parameters;
use crate::error::{printable, state_error};
use crate::remote::{StoreFault, causes};
use crate::system::MAX_SECRET;

/// Consumes the TLS parameters, and returns the transports to try, in order. Unix sockets never use
/// TLS.
pub(super) fn configure(
    parameters: &mut Parameters,
    only_sockets: bool,
) -> Result<(&'static [SslMode], MakeRustlsConnect), String> {
    let authority = file(parameters, "sslrootcert", "root.crt");
    let is_system = authority
        .as_ref()
        .is_some_and(|path| path.as_os_str() == "system");

    let is_required = parameters
        .take("requiressl")
        .is_some_and(|value| value == "1");
    let default = if is_system {
        "verify-full"
    } else if is_required {
        "require"
    } else {
        "prefer"
    };
    let (modes, check): (&[SslMode], _) =
        match parameters.take("sslmode").as_deref().unwrap_or(default) {
            "disable" => (&[SslMode::Disable], Check::Nothing),
            "allow" => (&[SslMode::Disable, SslMode::Require], Check::Nothing),
            "prefer" => (&[SslMode::Prefer, SslMode::Disable], Check::Nothing),
            "require" if authority.is_none() => (&[SslMode::Require], Check::Nothing),
            "require" | "verify-ca" => (&[SslMode::Require], Check::Authority),
            "verify-full" => (&[SslMode::Require], Check::Full),
            other => return Err(format!("{other:?} is not a value of sslmode")),
        };

    let check = if only_sockets { Check::Nothing } else { check };
    let authority = if is_system { None } else { authority };
    let connector = connector(parameters, check, authority)
        .map_err(|error| format!("cannot set up TLS: {error}"))?;
    Ok((modes, connector))
}

/// The file that a parameter names, or else the one in `~/.postgresql` if it exists.
fn file(parameters: &mut Parameters, key: &str, default: &str) -> Option<PathBuf> {
    let named = parameters.take(key);
    let environment = &parameters.environment;
    let in_home = || {
        Some(environment.home()?.join(".postgresql").join(default))
            .filter(|path| environment.working_directory().join(path).exists())
    };
    named.map(PathBuf::from).or_else(in_home)
}

/// Builds the TLS connector. If no authority is given, the system's authorities are trusted.
fn connector(
    parameters: &mut Parameters,
    check: Check,
    authority: Option<PathBuf>,
) -> Result<MakeRustlsConnect, Box<dyn Error>> {
    let (own, system) = match (check, authority) {
        (Check::Nothing, _) => (Vec::new(), Vec::new()),
        (_, Some(path)) => (certificates(&path, &parameters.environment)?, Vec::new()),
        (Check::Full, None) => (
            Vec::new(),
            pravo_net::system::authorities(&parameters.environment),
        ),
        (Check::Authority, None) => {
            return Err("without sslmode=verify-full, sslrootcert must name a file".into());
        }
    };

    let provider = Arc::new(aws_lc_rs::default_provider());
    let verifier = Arc::new(Verifier::new(check, own, system, &provider));
    let identity = identity(parameters, &provider)?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions(parameters))?;
    let builder = builder
        .dangerous()
        .with_custom_certificate_verifier(verifier);
    let mut config = match identity {
        Some(identity) => {
            builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity)))
        }
        None => builder.with_no_client_auth(),
    };
    config.enable_sni = parameters.take("sslsni").is_none_or(|value| value == "1");
    config.alpn_protocols = vec![b"postgresql".to_vec()];
    Ok(MakeRustlsConnect::new(config))
}

fn versions(parameters: &mut Parameters) -> Vec<&'static SupportedProtocolVersion> {
    let [least, most] = ["ssl_min_protocol_version", "ssl_max_protocol_version"]
        .map(|key| parameters.take(key).map(|name| name.to_lowercase()));
    let is_allowed = |name: &str| {
        least.as_deref().is_none_or(|least| least <= name)
            && most.as_deref().is_none_or(|most| name <= most)
    };
    [("tlsv1.3", &TLS13), ("tlsv1.2", &TLS12)]
        .into_iter()
        .filter(|(name, _)| is_allowed(name))
        .map(|(_, version)| version)
        .collect()
}

/// Loads the client certificate without parsing it, because servers accept X.509 version 1 and
/// rustls would reject it.
fn identity(
    parameters: &mut Parameters,
    provider: &CryptoProvider,
) -> Result<Option<CertifiedKey>, Box<dyn Error>> {
    let chain = file(parameters, "sslcert", "postgresql.crt");
    let key = file(parameters, "sslkey", "postgresql.key");
    let mode = parameters.take("sslcertmode");
    // Encrypted keys are not supported, so the password is only consumed.
    parameters.take("sslpassword");

    let (chain, key) = match (mode.as_deref().unwrap_or("allow"), chain.zip(key)) {
        ("disable", _) | ("allow", None) => return Ok(None),
        ("allow", Some(files)) => files,
        (other, _) => {
            return Err(format!(
                "pravo does not support sslcertmode={}",
                other.escape_debug()
            )
            .into());
        }
    };

    let unusable = || format!("{} is not an unencrypted PEM private key", key.display());
    let key = PrivateKeyDer::from_pem_slice(&pem(&key, &parameters.environment)?)
        .map_err(|_| unusable())?;
    Ok(Some(CertifiedKey::new(
        certificates(&chain, &parameters.environment)?,
        provider.key_provider.load_private_key(key)?,
    )))
}

fn pem(path: &Path, environment: &Environment) -> Result<Vec<u8>, String> {
    pravo_files::read_text(&environment.working_directory().join(path), MAX_SECRET)
        .map(String::into_bytes)
        .map_err(|error| format!("{}: {error}", path.display()))
}

fn certificates(
    path: &Path,
    environment: &Environment,
) -> Result<Vec<CertificateDer<'static>>, String> {
    let found = CertificateDer::pem_slice_iter(&pem(path, environment)?)
        .collect::<Result<Vec<_>, _>>()
        .ok()
        .filter(|found| !found.is_empty());
    found.ok_or_else(|| format!("{} contains no PEM certificate", path.display()))
}

/// Explains a failed handshake. Retrying would not help.
pub(super) fn fault(error: &tokio_postgres::Error) -> Option<StoreFault> {
    let error = causes(error).find_map(|cause| {
        cause
            .downcast_ref::<io::Error>()?
            .get_ref()?
            .downcast_ref::<rustls::Error>()
    })?;
    let help = match error {
        rustls::Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => "Connect using a host name that is in the certificate, or use sslmode=verify-ca.",
        rustls::Error::InvalidCertificate(_) => {
            "Check the server's certificate, and that sslrootcert names the authority that signed \
             it."
        }
        _ => {
            "Check sslmode, and the client's certificate if the server asks for one. pravo \
             supports TLS 1.2 and 1.3."
        }
    };
    Some(
        state_error(
            StateErrorKind::System,
            printable(&format!(
                "cannot connect to the state's database with TLS: {error}"
            )),
            help,
        )
        .into(),
    )
}
