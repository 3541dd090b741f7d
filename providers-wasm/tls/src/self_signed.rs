//! `tls_self_signed_cert`.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Plan, Resource, Result};

use crate::encoding::failure;
use crate::holder::KeyAndNames;
use crate::terms::{CertificateTerms, FAILED};
use crate::x509::Issuer;
use crate::{Context, Settings};

/// A certificate that is signed with its own key.
#[derive(Resource)]
#[pravo(name = "tls_self_signed_cert", repeatable, expires)]
pub struct SelfSigned {
    #[pravo(flatten)]
    holder: KeyAndNames,
    #[pravo(flatten)]
    terms: CertificateTerms,
    /// Whether to set the authority key identifier to the certificate's own subject key identifier.
    #[pravo(optional, default = false, replace)]
    set_authority_key_id: Attr<bool>,
}

impl Resource for SelfSigned {
    type Configuration = Settings;

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn plan(plan: &mut Plan<Self>) {
        plan.replace.extend(plan.planned.terms.plan());
    }

    fn read(mut recorded: Self, _: &Context<'_>) -> Result<Option<Self>> {
        recorded.terms.refresh();
        Ok(Some(recorded))
    }

    fn create(mut planned: Self, _: &Context<'_>) -> Result<Self> {
        let (key, applicant) = planned.holder.read(FAILED)?;
        let names_authority = planned.set_authority_key_id == Attr::Known(true);
        if names_authority && !planned.terms.has_key_id() {
            let detail = "set_authority_key_id needs set_subject_key_id or is_ca_certificate.";
            return Err(Diagnostic::error("Invalid Certificate Authority", detail)
                .at_attribute("set_authority_key_id")
                .into());
        }
        let key_id = names_authority
            .then(|| applicant.key_id())
            .transpose()
            .map_err(failure(FAILED))?;
        let issuer = Issuer {
            name: applicant.subject.clone(),
            key,
            key_id,
        };
        planned.terms.issue(applicant, issuer)?;
        Ok(planned)
    }
}
