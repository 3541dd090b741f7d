//! Where a bucket is reached.

use pravo_model::capability::AwsScope;
use pravo_model::settings::Bucket;
use pravo_net::aws::Config;

use crate::remote::names::endpoint;
use crate::remote::variables::{Variables as _, is_true};

/// The bucket's endpoint, or `None` for the default one at AWS.
pub(super) fn s3_endpoint(config: &Config, bucket: &Bucket) -> Result<Option<String>, String> {
    let url = match &bucket.endpoint {
        Some(url) => Some(url.clone()),
        None => config
            .endpoint("s3")?
            .or_else(|| config.environment.value(&["AWS_ENDPOINT"])),
    };
    url.map(|url| Ok(endpoint(&url)?.to_owned())).transpose()
}

/// The host name of S3 in the region.
pub(super) fn s3_host(config: &Config) -> String {
    let in_profile = config.profile.all.get("s3.use_dualstack_endpoint");
    let is_dual_stack =
        in_profile.map_or_else(|| config.flag("use_dualstack_endpoint"), |on| is_true(&on));
    let fips = if config.flag("use_fips_endpoint") {
        "-fips"
    } else {
        ""
    };
    let dual_stack = if is_dual_stack { ".dualstack" } else { "" };
    let [domain, _] = AwsScope::domains(&config.region);
    format!("s3{fips}{dual_stack}.{}.{domain}", config.region)
}
