//! `tls_cert_request`.

use pravo_sdk::schema::ResourceFeatures;
use pravo_sdk::{Attr, Resource, Result};

use crate::encoding::{REQUEST, failure, id_of, to_pem};
use crate::holder::KeyAndNames;
use crate::{Context, Settings};

/// A certificate signing request.
#[derive(Resource)]
#[pravo(name = "tls_cert_request", repeatable)]
pub struct CertRequest {
    #[pravo(flatten)]
    holder: KeyAndNames,
    /// The request in PEM format.
    #[pravo(computed, keep_prior)]
    cert_request_pem: Attr<String>,
    /// The SHA-1 hash of the request.
    #[pravo(computed, keep_prior)]
    id: Attr<String>,
}

impl Resource for CertRequest {
    type Configuration = Settings;

    fn features(features: &mut ResourceFeatures) {
        features.self_contained = true;
    }

    fn create(mut planned: Self, _: &Context<'_>) -> Result<Self> {
        const FAILED: &str = "Error creating certificate request";
        let (key, applicant) = planned.holder.read(FAILED)?;
        let der = applicant.into_request(&key).map_err(failure(FAILED))?;
        Ok(Self {
            cert_request_pem: to_pem(REQUEST, &der).into(),
            id: id_of(&der).into(),
            ..planned
        })
    }
}
