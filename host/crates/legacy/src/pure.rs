//! The data sources of Terraform's providers that a plan may answer from the state, because reading
//! them again would give the same result.
//!
//! Providers do not declare this, so each entry was checked against the provider's source code or
//! documentation. A data source qualifies only if it sends no request and uses no file, variable,
//! clock, randomness or credential. These do not, although they may look like it:
//!
//! - `aws_caller_identity`, `aws_availability_zones`, `aws_regions` and `aws_ip_ranges` send
//!   requests.
//! - `aws_default_tags` includes the `TF_AWS_DEFAULT_TAGS_*` variables.
//! - `archive_file` and `helm_template` use files.
//! - `google_client_config` and `azurerm_client_config` describe the caller.
//!
//! `docs/reference/spec-data-sources.md` has the same list.

use pravo_model::Location;

/// The registries in which these names belong to the original publishers. Any other host may serve
/// different code under the same name.
const REGISTRIES: [&str; 2] = ["registry.terraform.io", "registry.opentofu.org"];

/// What a result depends on, in addition to the provider's version.
#[derive(Clone, Copy)]
enum Inputs {
    Arguments,
    ArgumentsAndRegion,
}

fn inputs(provider: &str, data_source: &str) -> Option<Inputs> {
    Some(match (provider, data_source) {
        // These render their arguments as a document.
        (
            "hashicorp/aws",
            "aws_iam_policy_document" | "aws_cloudwatch_log_data_protection_policy_document",
        )
        | ("hashicorp/google" | "hashicorp/google-beta", "google_iam_policy")
        | ("hashicorp/vault", "vault_policy_document") => Inputs::Arguments,
        // This renders a MIME message with a fixed boundary. The `filename` of a part only goes
        // into a header.
        ("hashicorp/cloudinit", "cloudinit_config") => Inputs::Arguments,
        // These parse their argument.
        ("hashicorp/aws", "aws_arn") | ("hashicorp/tls", "tls_public_key") => Inputs::Arguments,
        // This returns a table that is compiled into the provider.
        ("hashicorp/azuread", "azuread_application_published_app_ids") => Inputs::Arguments,
        // These look up the region, or its partition, in the endpoint metadata that is compiled
        // into the provider.
        (
            "hashicorp/aws",
            "aws_partition" | "aws_region" | "aws_service" | "aws_service_principal",
        ) => Inputs::ArgumentsAndRegion,
        // These return IDs of AWS's own accounts and zones, from constants for each region or
        // partition.
        (
            "hashicorp/aws",
            "aws_billing_service_account"
            | "aws_cloudfront_log_delivery_canonical_user_id"
            | "aws_cloudtrail_service_account"
            | "aws_elb_hosted_zone_id"
            | "aws_elb_service_account"
            | "aws_lb_hosted_zone_id",
        ) => Inputs::ArgumentsAndRegion,
        _ => return None,
    })
}

/// Whether a data source is pure. `source` is the provider's full address, such as
/// `registry.terraform.io/hashicorp/aws`.
pub fn is_pure(
    source: &str,
    data_source: &str,
    location: impl FnOnce() -> Option<Location>,
) -> bool {
    let provider = source
        .split_once('/')
        .filter(|(host, _)| REGISTRIES.contains(host));
    match provider.and_then(|(_, provider)| inputs(provider, data_source)) {
        Some(Inputs::Arguments) => true,
        // Without a region, the provider asks the machine's metadata service, whose answer is in no
        // fingerprint.
        Some(Inputs::ArgumentsAndRegion) => {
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
