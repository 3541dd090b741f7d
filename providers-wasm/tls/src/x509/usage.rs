//! `allowed_uses`: key usages and extended key usages by name.

use pravo_sdk::Problem;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::{ExtendedKeyUsage, KeyUsage, KeyUsages};

use super::extension;
use crate::encoding::Fallible;
use crate::validate::MISMATCH;

const BASIC: [(&str, KeyUsages); 9] = [
    ("digital_signature", KeyUsages::DigitalSignature),
    ("content_commitment", KeyUsages::NonRepudiation),
    ("key_encipherment", KeyUsages::KeyEncipherment),
    ("data_encipherment", KeyUsages::DataEncipherment),
    ("key_agreement", KeyUsages::KeyAgreement),
    ("cert_signing", KeyUsages::KeyCertSign),
    ("crl_signing", KeyUsages::CRLSign),
    ("encipher_only", KeyUsages::EncipherOnly),
    ("decipher_only", KeyUsages::DecipherOnly),
];

const EXTENDED: [(&str, &str); 14] = [
    ("any_extended", "2.5.29.37.0"),
    ("server_auth", "1.3.6.1.5.5.7.3.1"),
    ("client_auth", "1.3.6.1.5.5.7.3.2"),
    ("code_signing", "1.3.6.1.5.5.7.3.3"),
    ("email_protection", "1.3.6.1.5.5.7.3.4"),
    ("ipsec_end_system", "1.3.6.1.5.5.7.3.5"),
    ("ipsec_tunnel", "1.3.6.1.5.5.7.3.6"),
    ("ipsec_user", "1.3.6.1.5.5.7.3.7"),
    ("timestamping", "1.3.6.1.5.5.7.3.8"),
    ("ocsp_signing", "1.3.6.1.5.5.7.3.9"),
    ("microsoft_server_gated_crypto", "1.3.6.1.4.1.311.10.3.3"),
    ("netscape_server_gated_crypto", "2.16.840.1.113730.4.1"),
    (
        "microsoft_commercial_code_signing",
        "1.3.6.1.4.1.311.2.1.22",
    ),
    ("microsoft_kernel_code_signing", "1.3.6.1.4.1.311.61.1.1"),
];

pub fn check(name: &String) -> Result<(), Problem> {
    let names: Vec<_> = BASIC
        .iter()
        .map(|(name, _)| *name)
        .chain(EXTENDED.map(|(name, _)| name))
        .collect();
    if names.contains(&name.as_str()) {
        return Ok(());
    }
    Err(Problem::new(
        MISMATCH,
        format!(
            "The value must be one of {}, got: {name:?}.",
            names.join(", ")
        ),
    ))
}

pub fn extensions(uses: &[&str]) -> Fallible<Vec<Extension>> {
    let mut extensions = Vec::new();
    let basic = BASIC
        .iter()
        .filter(|(name, _)| uses.contains(name))
        .map(|(_, usage)| KeyUsage((*usage).into()));
    if let Some(basic) = basic.reduce(|one, other| KeyUsage(one.0 | other.0)) {
        extensions.push(extension(&basic, true)?);
    }
    let extended = uses
        .iter()
        .filter_map(|wanted| EXTENDED.iter().find(|(name, _)| name == wanted));
    let extended = extended
        .map(|(_, oid)| ObjectIdentifier::new(oid))
        .collect::<Result<Vec<_>, _>>()?;
    if !extended.is_empty() {
        extensions.push(extension(&ExtendedKeyUsage(extended), false)?);
    }
    Ok(extensions)
}
