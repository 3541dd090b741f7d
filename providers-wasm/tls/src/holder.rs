//! The key and names that go into a certificate request or a self-signed certificate.

use std::net::IpAddr;

use pravo_sdk::validators::{length, titled};
use pravo_sdk::{Attr, Attributes, DiagnosticExt, Problem, Result};
use x509_cert::der::asn1::Ia5String;
use x509_cert::ext::pkix::name::GeneralName;

use crate::encoding::{Fallible, failure, text};
use crate::key::Key;
use crate::uri;
use crate::validate::was_pem;
use crate::x509::Applicant;
use crate::x509::name::Subject;

pub type Texts = Attr<Vec<Attr<String>>>;

#[derive(Attributes)]
pub struct KeyAndNames {
    /// The private key in PEM format.
    #[pravo(required, sensitive, replace = was_pem)]
    private_key_pem: Attr<String>,
    /// The distinguished name. At most one is allowed.
    #[pravo(block, replace, validate = length(..=1))]
    subject: Attr<Vec<Subject>>,
    /// DNS names that the certificate is valid for.
    #[pravo(optional, replace)]
    dns_names: Texts,
    /// IP addresses that the certificate is valid for.
    #[pravo(optional, replace, validate = none_empty())]
    ip_addresses: Texts,
    /// URIs that the certificate is valid for.
    #[pravo(optional, replace, validate = none_empty())]
    uris: Texts,
    /// The algorithm of the private key.
    #[pravo(computed, keep_prior)]
    key_algorithm: Attr<String>,
}

fn none_empty() -> impl Fn(&Vec<Attr<String>>) -> std::result::Result<(), Problem> {
    |names| {
        names
            .iter()
            .filter_map(Attr::known)
            .try_for_each(titled("Invalid Attribute Value Length", length(1..)))
    }
}

pub fn elements(texts: &Texts) -> impl Iterator<Item = &str> {
    texts
        .known()
        .into_iter()
        .flatten()
        .filter_map(Attr::known)
        .map(String::as_str)
}

impl KeyAndNames {
    /// Reads the inputs and sets `key_algorithm`. `summary` is used for errors about values that
    /// X.509 cannot represent.
    pub fn read(&mut self, summary: &str) -> Result<(Key, Applicant)> {
        let key = Key::from_pem(text(&self.private_key_pem));
        let key = key.map_err(|error| {
            failure("Failed to parse private key PEM")(error).at_attribute("private_key_pem")
        })?;
        self.key_algorithm = key.algorithm().into();

        let subject = self
            .subject
            .known()
            .and_then(|subjects| subjects.first())
            .map(Subject::to_name)
            .transpose()
            .map_err(failure(summary))?;

        for (name, texts) in [("ip_addresses", &self.ip_addresses), ("uris", &self.uris)] {
            if texts
                .known()
                .is_some_and(|texts| texts.contains(&Attr::Null))
            {
                return Err(
                    failure("Value Conversion Error")("An element is null; leave it out.")
                        .at_attribute(name)
                        .into(),
                );
            }
        }
        let names = [
            names("dns_names", &self.dns_names, summary, dns_name)?,
            names(
                "ip_addresses",
                &self.ip_addresses,
                "Invalid IP address",
                |text| Ok(text.parse::<IpAddr>()?.to_canonical().into()),
            )?,
            names("uris", &self.uris, "Invalid URI", uri_name)?,
        ];

        let public_key = key.public().map_err(failure(summary))?;
        Ok((
            key,
            Applicant {
                subject: subject.unwrap_or_default(),
                names: names.concat(),
                public_key,
            },
        ))
    }
}

/// Parses the `texts` of an attribute as subject alternative names. Errors get this `summary`.
fn names(
    attribute: &str,
    texts: &Texts,
    summary: &str,
    parse: fn(&str) -> Fallible<GeneralName>,
) -> Result<Vec<GeneralName>> {
    elements(texts)
        .map(|text| {
            parse(text).map_err(|error| {
                failure(summary)(format!("{text:?}: {error}"))
                    .at_attribute(attribute)
                    .into()
            })
        })
        .collect()
}

fn dns_name(text: &str) -> Fallible<GeneralName> {
    Ok(GeneralName::DnsName(Ia5String::new(text).map_err(
        |_| "a DNS name must be ASCII; write it in Punycode (xn--…)",
    )?))
}

fn uri_name(text: &str) -> Fallible<GeneralName> {
    Ok(GeneralName::UniformResourceIdentifier(Ia5String::new(
        uri::parse(text)?.as_str(),
    )?))
}
