//! The selected profile, region and endpoints. `$settings.state` takes precedence over variables, and variables over the profile.

use pravo_files::Environment;
use pravo_model::settings::Bucket;
use pravo_net::aws::{Files, PROFILE_VARIABLES, Profile, Section};

use crate::remote::names::{endpoint, label};
use crate::remote::variables::{Variables as _, is_true};

/// The domain of each partition, by the prefix of its region names.
const DOMAINS: [(&str, &str); 6] = [
    ("cn-", "amazonaws.com.cn"),
    ("eusc-", "amazonaws.eu"),
    ("us-iso-", "c2s.ic.gov"),
    ("us-isob-", "sc2s.sgov.gov"),
    ("us-isof-", "csp.hci.ic.gov"),
    ("eu-isoe-", "cloud.adc-e.uk"),
];

pub(super) struct Config {
    pub(super) environment: Environment,
    pub(super) files: Files,
    pub(super) profile: Profile,
    pub(super) region: String,
    services: Section,
}

impl Config {
    pub(super) fn read(bucket: &Bucket, environment: &Environment) -> Result<Self, String> {
        let files = Files::read(environment)?;
        let chosen = bucket.profile.clone().map(|name| ("$settings.state", name)).or_else(|| environment.first(&PROFILE_VARIABLES));
        let profile = match chosen {
            Some((by, name)) => {
                files.profile(&name)?.ok_or_else(|| format!("AWS's configuration files have no profile {name:?}, which {by} names"))?
            }
            None => files.profile("default")?.unwrap_or_else(|| Profile::empty("default")),
        };
        let region = bucket.region.clone().or_else(|| environment.value(&["AWS_REGION", "AWS_DEFAULT_REGION"])).or_else(|| profile.all.get("region"));
        let region = label("region", region.as_deref().unwrap_or("us-east-1"))?.to_owned();
        let services = files.referenced(&profile, "services", "services")?.unwrap_or_default();
        Ok(Self { environment: environment.clone(), services, files, profile, region })
    }

    /// A setting of the profile, unless the variable of the same name overrides it.
    pub(super) fn get(&self, key: &str) -> Option<String> {
        self.environment.value(&[&format!("AWS_{}", key.to_uppercase())]).or_else(|| self.profile.all.get(key))
    }

    pub(super) fn flag(&self, key: &str) -> bool {
        self.get(key).is_some_and(|value| is_true(&value))
    }

    /// The configured endpoint of a service such as `s3` or `sso_oidc`.
    pub(super) fn endpoint(&self, service: &str) -> Result<Option<String>, String> {
        let url = self
            .environment
            .value(&[&format!("AWS_ENDPOINT_URL_{}", service.to_uppercase()), "AWS_ENDPOINT_URL"])
            .or_else(|| self.services.get(&format!("{service}.endpoint_url")))
            .or_else(|| self.profile.all.get("endpoint_url"));
        url.filter(|_| !self.flag("ignore_configured_endpoint_urls")).map(|url| Ok(endpoint(&url)?.to_owned())).transpose()
    }

    /// The bucket's endpoint, or `None` for the default one at AWS.
    pub(super) fn s3_endpoint(&self, bucket: &Bucket) -> Result<Option<String>, String> {
        let url = match &bucket.endpoint {
            Some(url) => Some(url.clone()),
            None => self.endpoint("s3")?.or_else(|| self.environment.value(&["AWS_ENDPOINT"])),
        };
        url.map(|url| Ok(endpoint(&url)?.to_owned())).transpose()
    }

    /// The host name of S3 in the region.
    pub(super) fn s3_host(&self) -> String {
        let is_dual_stack = self.profile.all.get("s3.use_dualstack_endpoint").map_or_else(|| self.flag("use_dualstack_endpoint"), |on| is_true(&on));
        let fips = if self.flag("use_fips_endpoint") { "-fips" } else { "" };
        let dual_stack = if is_dual_stack { ".dualstack" } else { "" };
        let domain = DOMAINS.iter().find(|(start, _)| self.region.starts_with(start)).map_or("amazonaws.com", |(_, domain)| domain);
        format!("s3{fips}{dual_stack}.{}.{domain}", self.region)
    }
}
