//! What both kinds of certificates share: their terms, how they are issued, and when they are
//! renewed.

use chrono::{DateTime, Datelike, SecondsFormat, TimeDelta, Utc};
use pravo_sdk::validators::{at_least, between, each};
use pravo_sdk::{Attr, Attributes, Diagnostic, DiagnosticExt, Path, Result};
use x509_cert::ext::Extension;
use x509_cert::ext::pkix::{AuthorityKeyIdentifier, BasicConstraints, SubjectKeyIdentifier};

use crate::encoding::{CERTIFICATE, Fallible, failure, text, to_pem};
use crate::holder::{Texts, elements};
use crate::key::random;
use crate::x509::{Applicant, Issuer, extension, usage};

pub const FAILED: &str = "Failed to create certificate";

#[derive(Attributes)]
pub struct CertificateTerms {
    /// How long the certificate is valid, in hours.
    #[pravo(required, replace, validate = at_least(0))]
    validity_period_hours: Attr<i64>,
    /// Key usages and extended key usages, such as `digital_signature`, `cert_signing`,
    /// `server_auth` and `client_auth`.
    #[pravo(required, replace, validate = each::<_, Attr<String>>(usage::check))]
    allowed_uses: Texts,
    /// How many hours before the certificate expires a plan should replace it.
    #[pravo(optional, default = 0, validate = at_least(0))]
    early_renewal_hours: Attr<i64>,
    /// Whether the certificate belongs to a certificate authority.
    #[pravo(optional, default = false, replace)]
    is_ca_certificate: Attr<bool>,
    /// The maximum number of intermediate authorities below this one. Unlimited if it is -1 or not
    /// set.
    #[pravo(optional, computed, keep_prior, replace, validate = between(-1, 255))]
    max_path_length: Attr<i64>,
    /// Whether to include a subject key identifier. A certificate authority always has one.
    #[pravo(optional, default = false, replace)]
    set_subject_key_id: Attr<bool>,
    /// The certificate in PEM format.
    #[pravo(computed, keep_prior)]
    cert_pem: Attr<String>,
    /// When the certificate becomes valid.
    #[pravo(computed, keep_prior)]
    validity_start_time: Attr<String>,
    /// When the certificate expires.
    #[pravo(computed, keep_prior)]
    validity_end_time: Attr<String>,
    /// Whether the certificate has expired, or will expire within `early_renewal_hours`.
    #[pravo(computed, default = false)]
    ready_for_renewal: Attr<bool>,
    /// The serial number.
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

impl CertificateTerms {
    fn is_authority(&self) -> bool {
        self.is_ca_certificate == Attr::Known(true)
    }

    pub fn has_key_id(&self) -> bool {
        self.is_authority() || self.set_subject_key_id == Attr::Known(true)
    }

    /// Whether the certificate has expired, or will within `early_renewal_hours`.
    fn is_due(&self) -> bool {
        let early = self
            .early_renewal_hours
            .known()
            .map_or(0, |hours| hours.saturating_mul(3600));
        DateTime::parse_from_rfc3339(text(&self.validity_end_time))
            .is_ok_and(|end| end.timestamp().saturating_sub(early) <= Utc::now().timestamp())
    }

    pub fn refresh(&mut self) {
        if self.is_due() {
            self.ready_for_renewal = true.into();
        }
    }

    /// Plans `ready_for_renewal`, and returns its path if the certificate must be replaced.
    pub fn plan(&mut self) -> Option<Path> {
        let is_due = self.is_due();
        self.ready_for_renewal = match (
            self.early_renewal_hours.known(),
            self.validity_period_hours.known(),
        ) {
            (Some(early), Some(validity)) if !is_due => (early >= validity).into(),
            _ => Attr::Unknown,
        };
        is_due.then(|| Path::attribute("ready_for_renewal"))
    }

    /// Issues the certificate, valid from now, and fills in the computed attributes.
    pub fn issue(&mut self, applicant: Applicant, issuer: Issuer) -> Result<()> {
        if self.is_authority() && applicant.subject.is_empty() {
            return Err(Diagnostic::error(
                "Invalid Certificate Subject",
                "A certificate authority needs a subject, such as a common_name.",
            )
            .into());
        }
        Ok(self.sign(applicant, issuer).map_err(failure(FAILED))?)
    }

    fn sign(&mut self, applicant: Applicant, issuer: Issuer) -> Fallible<()> {
        let start = Utc::now();
        let end = self
            .validity_period_hours
            .known()
            .and_then(|hours| start.checked_add_signed(TimeDelta::try_hours(*hours)?));
        let period = [
            start,
            end.filter(|end| end.year() <= 9999)
                .ok_or("validity_period_hours extends beyond the year 9999")?,
        ];
        let serial = random()?;
        let extensions = self.extensions(&applicant, &issuer)?;
        self.id = u128::from_be_bytes(serial).to_string().into();
        self.cert_pem = to_pem(
            CERTIFICATE,
            &issuer.certify(applicant, &serial, period.map(Into::into), extensions)?,
        )
        .into();
        [self.validity_start_time, self.validity_end_time] =
            period.map(|time| time.to_rfc3339_opts(SecondsFormat::Secs, true).into());
        self.max_path_length = self.max_path_length.known().copied().into();
        Ok(())
    }

    /// The extensions for key usages, basic constraints and key identifiers.
    fn extensions(&self, applicant: &Applicant, issuer: &Issuer) -> Fallible<Vec<Extension>> {
        let ca = self.is_authority();
        let length = self
            .max_path_length
            .known()
            .and_then(|length| u8::try_from(*length).ok());
        if !ca && length > Some(0) {
            return Err(
                "only a certificate authority can have a max_path_length; remove it, or set \
                 is_ca_certificate"
                    .into(),
            );
        }
        let mut extensions = usage::extensions(&elements(&self.allowed_uses).collect::<Vec<_>>())?;
        extensions.push(extension(
            &BasicConstraints {
                ca,
                path_len_constraint: if ca { length } else { None },
            },
            true,
        )?);
        if self.has_key_id() {
            extensions.push(extension(
                &SubjectKeyIdentifier(applicant.key_id()?),
                false,
            )?);
        }
        if issuer.key_id.is_some() {
            extensions.push(extension(
                &AuthorityKeyIdentifier {
                    key_identifier: issuer.key_id.clone(),
                    ..Default::default()
                },
                false,
            )?);
        }
        Ok(extensions)
    }
}
