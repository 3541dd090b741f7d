//! The line in which a plugin announces where it listens:
//! `CORE|PROTOCOL|NETWORK|ADDRESS|TRANSPORT|CERTIFICATE`.

use std::net::SocketAddr;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use pravo_model::text::one_line;

use crate::rpc::Protocol;

/// Old plugins put other, shorter data where the certificate goes.
const MIN_CERTIFICATE: usize = 50;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PluginAddress {
    Unix(PathBuf),
    Tcp(SocketAddr),
}

impl PluginAddress {
    /// Parses the address of a plugin, which must be a Unix socket or a loopback address.
    pub(super) fn parse(network: &str, address: &str) -> Result<Self, String> {
        match (network, address.parse::<SocketAddr>()) {
            ("unix", _) => Ok(Self::Unix(address.into())),
            ("tcp", Ok(address)) if address.ip().is_loopback() => Ok(Self::Tcp(address)),
            _ => Err(format!(
                "it listens on {network} {address}, which is neither a Unix socket nor a loopback \
                 address"
            )),
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Handshake {
    pub(super) protocol: Protocol,
    pub(super) address: PluginAddress,
    /// The server's certificate as DER.
    pub(super) certificate: Option<Vec<u8>>,
}

impl Handshake {
    pub(super) fn parse(line: &str) -> Result<Self, String> {
        let fields: Vec<&str> = line.trim().split('|').collect();
        let ["1", version, network, address, rest @ ..] = fields.as_slice() else {
            return Err(format!(
                "it is not a Terraform provider: it printed \"{}\" instead of a handshake",
                one_line(line, 200)
            ));
        };
        let protocol = protocol(version, rest.first().unwrap_or(&"netrpc"))?;
        let certificate = rest
            .get(1)
            .filter(|text| text.len() > MIN_CERTIFICATE)
            .map(|text| STANDARD_NO_PAD.decode(text.trim_end_matches('=')));
        let certificate = certificate
            .transpose()
            .map_err(|_| "the certificate in its handshake is not base64")?;
        Ok(Self {
            protocol,
            address: PluginAddress::parse(network, address)?,
            certificate,
        })
    }
}

/// The protocol for the `version` and the `transport` in a handshake, if pravo speaks it.
pub(super) fn protocol(version: &str, transport: &str) -> Result<Protocol, String> {
    match (version, transport) {
        ("5", "grpc") => Ok(Protocol::V5),
        ("6", "grpc") => Ok(Protocol::V6),
        ("5" | "6", _) => Err(format!("it speaks {transport}, and pravo speaks gRPC")),
        _ => Err(format!(
            "it speaks plugin protocol {version}, and pravo speaks 5 and 6: choose another \
             version of it with $version"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn optional_fields_and_line_ends_do_not_matter() {
        for line in [
            "1|5|unix|/s|grpc",
            "1|5|unix|/s|grpc|\r\n",
            "1|5|unix|/s|grpc||true\n",
            "1|5|unix|/s|grpc|other",
        ] {
            assert_eq!(
                Handshake::parse(line),
                Ok(Handshake {
                    protocol: Protocol::V5,
                    address: PluginAddress::Unix("/s".into()),
                    certificate: None
                })
            );
        }
    }

    #[test]
    fn refusals_name_their_cause() {
        for (line, cause) in [
            ("usage: tool", "printed \"usage: tool\""),
            ("2|6|unix|/s|grpc", "not a Terraform provider"),
            ("1|4|unix|/s|netrpc", "protocol 4"),
            ("1|5|unix|/s", "netrpc"),
            ("1|6|tcp|192.0.2.1:80|grpc", "loopback"),
            (&format!("1|6|unix|/s|grpc|{}", "?".repeat(60)), "base64"),
        ] {
            assert!(
                Handshake::parse(line).unwrap_err().contains(cause),
                "{line}"
            );
        }
    }
}
