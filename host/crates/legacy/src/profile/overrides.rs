//! The resources of well-known providers that are not simply where their provider points.
//!
//! A record stores only the provider's location. The object's own is derived from the attributes
//! that are listed here, such as `region`.
//!
//! A type takes the first row that lists it, and `*` stands for any text. An attribute counts only
//! if the installed version lets the code set it. List one only if the provider reads and deletes
//! an object where its *record* says, because the engine then stops comparing that part of the
//! location. If a row has two overrides for one part, the first that counts is used.
//!
//! These look alike, but need no row:
//!
//! - Vault's `namespace` is relative to the provider's, and the keys of its relations contain it.
//! - The namespaces of Kubernetes, Helm and Nomad are no part of a provider's location.
//! - OpenStack's identities have a `region`, which selects the identity service.
//! - Azure's `subscription_id` is on few types, and mostly refers to some other object.

use pravo_model::LocationOverride::{self, Attribute, Global};
use pravo_model::schema::Block;

use super::relations::matches;

pub(crate) type Rows = &'static [(&'static str, &'static [LocationOverride])];

pub(super) const AWS: Rows = &[
    // Their `region` has another meaning, such as the target of a stack set.
    (
        "aws_arcregionswitch_plan aws_cloudformation_stack_set_instance \
         aws_config_aggregate_authorization aws_invoicing_invoice_unit aws_opsworks_stack \
         aws_servicequotas_template",
        &[],
    ),
    ("aws_route53_resolver_*", &[Attribute("region")]),
    // The provider's guide to regions also calls `aws_rolesanywhere_*` and
    // `aws_ec2_image_block_public_access` global, but AWS keeps those in each region.
    (
        "aws_account_* aws_backup_global_settings aws_bcmdataexports_* aws_billing_* \
         aws_budgets_* aws_ce_* aws_chimesdkvoice_global_settings aws_cloudfront_* \
         aws_cloudfrontkeyvaluestore_* aws_cloudtrail_organization_delegated_admin_account \
         aws_costoptimizationhub_* aws_cur_* aws_dx_gateway aws_fms_admin_account \
         aws_globalaccelerator_* aws_iam_* aws_networkmanager_* aws_notifications_* \
         aws_notificationscontacts_* aws_organizations_* aws_ram_sharing_with_organization \
         aws_route53_* aws_route53domains_* aws_route53recoverycontrolconfig_* \
         aws_route53recoveryreadiness_* aws_s3_account_public_access_block \
         aws_servicecatalog_organizations_access aws_shield_* \
         aws_vpc_ipam_organization_admin_account aws_waf_*",
        &[Global("region")],
    ),
    ("*", &[Attribute("region")]),
];

pub(super) const CONSUL: Rows = &[
    // The primary datacenter replicates them to all others. A token may be local.
    (
        "consul_acl_policy consul_acl_role consul_config_entry consul_config_entry_service_*",
        &[
            Global("datacenter"),
            Attribute("namespace"),
            Attribute("partition"),
        ],
    ),
    (
        "*",
        &[
            Attribute("datacenter"),
            Attribute("namespace"),
            Attribute("partition"),
        ],
    ),
];

/// A type without the attribute `project`, such as a folder or a member of a bucket, is in no
/// project or names it as part of its parent.
pub(super) const GOOGLE: Rows = &[
    (
        "google_compute_firewall google_compute_global_* google_compute_image \
         google_compute_network google_compute_network_peering google_compute_route google_dns_* \
         google_folder google_folder_iam_* google_organization_iam_* google_project \
         google_project_iam_* google_project_service google_service_account \
         google_service_account_*",
        &[Attribute("project"), Global("project"), Global("region")],
    ),
    (
        "*",
        &[Attribute("project"), Global("project"), Attribute("region")],
    ),
];

pub(super) const OPENSTACK: Rows = &[("*", &[Attribute("region")])];

pub(super) const POSTGRESQL: Rows = &[
    // The name of a slot is unique in the whole server.
    ("postgresql_replication_slot", &[]),
    (
        "postgresql_database postgresql_grant_role postgresql_physical_replication_slot \
         postgresql_role",
        &[Global("database")],
    ),
    ("*", &[Attribute("database")]),
];

/// The overrides of a resource type with this schema, in a provider such as `hashicorp/aws`.
pub fn location_overrides(
    provider: &str,
    type_name: &str,
    schema: &Block,
) -> Vec<LocationOverride> {
    let is_configurable = |name: &str| {
        let attribute = schema.attributes.get(name);
        attribute.is_some_and(|attribute| attribute.optional || attribute.required)
    };
    let mut overrides: Vec<_> = super::of(provider)
        .overrides
        .iter()
        .find(|(types, _)| {
            types
                .split_whitespace()
                .any(|pattern| matches(pattern, type_name))
        })
        .into_iter()
        .flat_map(|(_, overrides)| overrides.iter().copied())
        .filter(|location_override| location_override.attribute().is_none_or(is_configurable))
        .collect();

    // Of two adjacent overrides for the same part, only the first counts.
    overrides.dedup_by_key(|&mut (Attribute(part) | Global(part))| part);
    overrides
}
