//! The data sources of Terraform's providers that a plan may answer from the state, because reading
//! them again would give the same result.
//!
//! Providers do not declare this, so each entry in a profile was checked against the provider's
//! source code or documentation. A data source qualifies only if it sends no request and uses no
//! file, variable, clock, randomness or credential. These do not, although they may look like it:
//!
//! - `aws_caller_identity`, `aws_availability_zones`, `aws_regions` and `aws_ip_ranges` send
//!   requests.
//! - `aws_default_tags` includes the `TF_AWS_DEFAULT_TAGS_*` variables.
//! - `archive_file` and `helm_template` use files.
//! - `google_client_config` and `azurerm_client_config` describe the caller.
//!
//! `docs/reference/spec-resources.md` lists those that do.

use pravo_model::Location;

use crate::profile;

/// What a result depends on, in addition to the provider's version.
#[derive(Clone, Copy)]
pub(crate) enum DependsOn {
    Arguments,
    ArgumentsAndRegion,
}

/// Whether a data source is pure. `source` is the provider's full address, such as
/// `registry.terraform.io/hashicorp/aws`.
pub fn is_pure(
    source: &str,
    data_source: &str,
    location: impl FnOnce() -> Option<Location>,
) -> bool {
    // A name without a registry does not say where the code came from.
    if profile::in_public_registry(source).is_none() {
        return false;
    }
    match profile::entry(profile::of(source).pure, data_source) {
        Some(DependsOn::Arguments) => true,
        // Without a region, the provider asks the machine's metadata service, whose answer is in no
        // fingerprint.
        Some(DependsOn::ArgumentsAndRegion) => {
            location().is_some_and(|location| location.address.contains_key("region"))
        }
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AWS: &str = "registry.terraform.io/hashicorp/aws";

    #[test]
    fn only_the_original_publisher_counts() {
        for source in [AWS, "registry.opentofu.org/hashicorp/aws"] {
            assert!(
                is_pure(source, "aws_iam_policy_document", || None),
                "{source}"
            );
        }
        for source in [
            "example.com/hashicorp/aws",
            "registry.terraform.io/acme/aws",
            "registry.terraform.io/hashicorp/vault",
            "hashicorp/aws",
        ] {
            assert!(
                !is_pure(source, "aws_iam_policy_document", || None),
                "{source}"
            );
        }
    }

    #[test]
    fn a_result_that_depends_on_the_region_needs_a_known_region() {
        let mut location = Location::default();
        assert!(!is_pure(AWS, "aws_region", || Some(location.clone())));
        location.address.insert("region".into(), "eu-west-1".into());
        assert!(is_pure(AWS, "aws_region", || Some(location.clone())));
        assert!(!is_pure(AWS, "aws_caller_identity", || Some(
            location.clone()
        )));
    }
}
