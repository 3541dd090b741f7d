//! Amazon Web Services.

use pravo_model::schema::Relation::{Alters, Contains, Identity, Inside, Keeps, Link, Serves};

use super::Rows;

pub(crate) const ROWS: Rows = &[
    // S3. Without `force_destroy`, deleting a bucket that has objects fails.
    (
        "aws_s3_bucket",
        &[
            (Identity, "aws bucket:{bucket}"),
            (Contains, "aws object:{bucket}/{force_destroy=true}"),
        ],
    ),
    (
        "aws_s3_object aws_s3_bucket_object aws_s3_object_copy",
        &[(Identity, "aws object:{bucket}/{key}")],
    ),
    (
        "aws_s3_bucket_accelerate_configuration aws_s3_bucket_acl \
         aws_s3_bucket_cors_configuration aws_s3_bucket_lifecycle_configuration \
         aws_s3_bucket_logging aws_s3_bucket_object_lock_configuration aws_s3_bucket_policy \
         aws_s3_bucket_replication_configuration aws_s3_bucket_request_payment_configuration \
         aws_s3_bucket_server_side_encryption_configuration aws_s3_bucket_versioning \
         aws_s3_bucket_website_configuration",
        &[
            (Link, "TYPE:{bucket}"),
            (Inside, "aws bucket:{bucket}"),
            (Alters, "aws bucket:{bucket}"),
        ],
    ),
    (
        "aws_s3_bucket_notification aws_s3_bucket_ownership_controls \
         aws_s3_bucket_public_access_block",
        &[(Link, "TYPE:{bucket}"), (Inside, "aws bucket:{bucket}")],
    ),
    // Databases and other stores.
    (
        "aws_db_instance",
        &[(Identity, "TYPE:{identifier}"), (Serves, "{address}")],
    ),
    (
        "aws_rds_cluster aws_docdb_cluster aws_neptune_cluster",
        &[
            (Identity, "aws cluster:{cluster_identifier}"),
            (Serves, "{endpoint}"),
            (Serves, "{reader_endpoint}"),
        ],
    ),
    (
        "aws_rds_cluster_instance aws_docdb_cluster_instance aws_neptune_cluster_instance",
        &[(Alters, "aws cluster:{cluster_identifier}")],
    ),
    (
        "aws_redshift_cluster",
        &[
            (Identity, "TYPE:{cluster_identifier}"),
            (Serves, "{dns_name}"),
        ],
    ),
    (
        "aws_eks_cluster aws_opensearch_domain aws_elasticsearch_domain",
        &[(Serves, "{endpoint}")],
    ),
    ("aws_eks_cluster", &[(Identity, "TYPE:{name}")]),
    (
        "aws_eks_addon aws_eks_access_entry aws_eks_access_policy_association \
         aws_eks_pod_identity_association",
        &[(Inside, "aws_eks_cluster:{cluster_name}")],
    ),
    (
        "aws_dynamodb_table",
        &[
            (Identity, "aws table:{name}"),
            (Identity, "aws table:{arn}"),
        ],
    ),
    (
        "aws_dynamodb_table_item",
        &[(Inside, "aws table:{table_name}")],
    ),
    (
        "aws_dynamodb_table_replica",
        &[(Alters, "aws table:{global_table_arn}")],
    ),
    ("aws_dynamodb_tag", &[(Alters, "aws table:{resource_arn}")]),
    (
        "aws_glue_catalog_database",
        &[(Identity, "TYPE:{catalog_id}/{name}")],
    ),
    (
        "aws_glue_catalog_table",
        &[
            (Identity, "TYPE:{catalog_id}/{database_name}/{name}"),
            (
                Inside,
                "aws_glue_catalog_database:{catalog_id}/{database_name}",
            ),
        ],
    ),
    ("aws_ecr_repository", &[(Identity, "TYPE:{name}")]),
    (
        "aws_ecr_lifecycle_policy aws_ecr_repository_policy",
        &[
            (Link, "TYPE:{repository}"),
            (Inside, "aws_ecr_repository:{repository}"),
        ],
    ),
    ("aws_efs_file_system", &[(Identity, "TYPE:{id}")]),
    (
        "aws_efs_access_point aws_efs_backup_policy aws_efs_file_system_policy",
        &[(Inside, "aws_efs_file_system:{file_system_id}")],
    ),
    (
        "aws_efs_mount_target",
        &[(Alters, "aws_efs_file_system:{file_system_id}")],
    ),
    ("aws_ssm_parameter", &[(Identity, "TYPE:{name}")]),
    (
        "aws_secretsmanager_secret",
        &[
            (Identity, "aws secret:{name}"),
            (Identity, "aws secret:{arn}"),
        ],
    ),
    (
        "aws_secretsmanager_secret_version aws_secretsmanager_secret_rotation",
        &[(Inside, "aws secret:{secret_id}")],
    ),
    (
        "aws_secretsmanager_secret_policy",
        &[
            (Link, "TYPE:{secret_arn}"),
            (Inside, "aws secret:{secret_arn}"),
            (Alters, "aws secret:{secret_arn}"),
        ],
    ),
    (
        "aws_cloudwatch_log_group",
        &[(Identity, "TYPE:{name}"), (Keeps, "{skip_destroy=true}")],
    ),
    (
        "aws_cloudwatch_log_stream",
        &[(Identity, "TYPE:{log_group_name}:{name}")],
    ),
    (
        "aws_cloudwatch_log_stream aws_cloudwatch_log_metric_filter \
         aws_cloudwatch_log_subscription_filter",
        &[(Inside, "aws_cloudwatch_log_group:{log_group_name}")],
    ),
    ("aws_cognito_user_pool", &[(Identity, "TYPE:{id}")]),
    (
        "aws_cognito_user aws_cognito_user_group aws_cognito_user_in_group \
         aws_cognito_user_pool_client aws_cognito_identity_provider aws_cognito_resource_server",
        &[(Inside, "aws_cognito_user_pool:{user_pool_id}")],
    ),
    (
        "aws_cognito_user_pool_domain",
        &[(Alters, "aws_cognito_user_pool:{user_pool_id}")],
    ),
    (
        "aws_route53_zone",
        &[
            (Identity, "TYPE:{zone_id}"),
            (
                Contains,
                "aws_route53_record:{zone_id}/{force_destroy=true}",
            ),
        ],
    ),
    (
        "aws_route53_record",
        &[(Identity, "TYPE:{zone_id}/{fqdn}/{type}/{set_identifier?}")],
    ),
    (
        "aws_route53_zone_association",
        &[(Alters, "aws_route53_zone:{zone_id}")],
    ),
    // Messages and functions.
    (
        "aws_sqs_queue",
        &[
            (Identity, "aws queue:{name}"),
            (Identity, "aws queue:{url}"),
        ],
    ),
    (
        "aws_sqs_queue_policy aws_sqs_queue_redrive_policy aws_sqs_queue_redrive_allow_policy",
        &[
            (Link, "TYPE:{queue_url}"),
            (Inside, "aws queue:{queue_url}"),
            (Alters, "aws queue:{queue_url}"),
        ],
    ),
    (
        "aws_sns_topic",
        &[
            (Identity, "aws topic:{name}"),
            (Identity, "aws topic:{arn}"),
        ],
    ),
    (
        "aws_sns_topic_policy",
        &[
            (Link, "TYPE:{arn}"),
            (Inside, "aws topic:{arn}"),
            (Alters, "aws topic:{arn}"),
        ],
    ),
    (
        "aws_sns_topic_subscription",
        &[(Inside, "aws topic:{topic_arn}")],
    ),
    (
        "aws_lambda_function",
        &[
            (Identity, "aws function:{function_name}"),
            (Identity, "aws function:{arn}"),
            (Keeps, "{skip_destroy=true}"),
        ],
    ),
    (
        "aws_lambda_alias aws_lambda_permission aws_lambda_function_url \
         aws_lambda_function_event_invoke_config",
        &[(Inside, "aws function:{function_name}")],
    ),
    (
        "aws_cloudwatch_event_rule",
        &[(Identity, "TYPE:{event_bus_name?}/{name}")],
    ),
    ("aws_api_gateway_rest_api", &[(Identity, "TYPE:{id}")]),
    (
        "aws_api_gateway_resource aws_api_gateway_method aws_api_gateway_integration \
         aws_api_gateway_deployment aws_api_gateway_stage",
        &[(Inside, "aws_api_gateway_rest_api:{rest_api_id}")],
    ),
    // IAM.
    (
        "aws_iam_role aws_iam_user aws_iam_group aws_iam_instance_profile",
        &[(Identity, "TYPE:{name}")],
    ),
    (
        "aws_iam_policy",
        &[
            (Identity, "aws policy:{name}"),
            (Identity, "aws policy:{arn}"),
        ],
    ),
    ("aws_iam_role_policy", &[(Identity, "TYPE:{role}/{name}")]),
    ("aws_iam_user_policy", &[(Identity, "TYPE:{user}/{name}")]),
    ("aws_iam_group_policy", &[(Identity, "TYPE:{group}/{name}")]),
    (
        "aws_iam_role_policy aws_iam_role_policy_attachment",
        &[
            (Inside, "aws_iam_role:{role}"),
            (Alters, "aws_iam_role:{role}"),
        ],
    ),
    (
        "aws_iam_role_policies_exclusive aws_iam_role_policy_attachments_exclusive",
        &[(Alters, "aws_iam_role:{role_name}")],
    ),
    (
        "aws_iam_role_policy_attachment",
        &[(Link, "aws attachment:role/{role}/{policy_arn}")],
    ),
    (
        "aws_iam_user_policy_attachment",
        &[(Link, "aws attachment:user/{user}/{policy_arn}")],
    ),
    (
        "aws_iam_group_policy_attachment",
        &[(Link, "aws attachment:group/{group}/{policy_arn}")],
    ),
    (
        "aws_iam_policy_attachment",
        &[
            (Link, "aws attachment:role/{roles[]}/{policy_arn}"),
            (Link, "aws attachment:user/{users[]}/{policy_arn}"),
            (Link, "aws attachment:group/{groups[]}/{policy_arn}"),
            (Alters, "aws_iam_role:{roles[]}"),
        ],
    ),
    // A policy counts its attachments.
    (
        "aws_iam_role_policy_attachment aws_iam_user_policy_attachment \
         aws_iam_group_policy_attachment aws_iam_policy_attachment",
        &[(Alters, "aws policy:{policy_arn}")],
    ),
    (
        "aws_iam_group_membership",
        &[(Link, "aws membership:{group}/{users[]}")],
    ),
    (
        "aws_iam_user_group_membership",
        &[(Link, "aws membership:{groups[]}/{user}")],
    ),
    // Networks. The types for default objects only adopt them.
    ("aws_vpc aws_default_vpc", &[(Identity, "aws vpc:{id}")]),
    (
        "aws_subnet aws_default_subnet",
        &[(Identity, "aws subnet:{id}")],
    ),
    (
        "aws_security_group aws_default_security_group",
        &[(Identity, "aws security group:{id}")],
    ),
    (
        "aws_route_table aws_default_route_table",
        &[(Identity, "aws route table:{id}")],
    ),
    (
        "aws_network_acl aws_default_network_acl",
        &[(Identity, "aws network acl:{id}")],
    ),
    (
        "aws_default_vpc aws_default_subnet",
        &[(Keeps, "{force_destroy!=true}")],
    ),
    (
        "aws_default_security_group aws_default_route_table aws_default_network_acl",
        &[(Keeps, "")],
    ),
    (
        "aws_security_group_rule aws_vpc_security_group_ingress_rule \
         aws_vpc_security_group_egress_rule",
        &[
            (Inside, "aws security group:{security_group_id}"),
            (Alters, "aws security group:{security_group_id}"),
        ],
    ),
    (
        "aws_route aws_vpn_gateway_route_propagation",
        &[
            (Inside, "aws route table:{route_table_id}"),
            (Alters, "aws route table:{route_table_id}"),
        ],
    ),
    (
        "aws_network_acl_rule aws_network_acl_association",
        &[(Alters, "aws network acl:{network_acl_id}")],
    ),
    (
        "aws_vpc_dhcp_options_association aws_main_route_table_association \
         aws_vpc_ipv6_cidr_block_association",
        &[(Alters, "aws vpc:{vpc_id}")],
    ),
    (
        "aws_vpc_endpoint aws_instance aws_eip aws_network_interface aws_internet_gateway \
         aws_ec2_managed_prefix_list",
        &[(Identity, "TYPE:{id}")],
    ),
    (
        "aws_vpc_endpoint_policy aws_vpc_endpoint_*_association",
        &[(Alters, "aws_vpc_endpoint:{vpc_endpoint_id}")],
    ),
    (
        "aws_volume_attachment aws_network_interface_attachment aws_eip_association",
        &[(Alters, "aws_instance:{instance_id}")],
    ),
    ("aws_eip", &[(Alters, "aws_instance:{instance}")]),
    (
        "aws_eip_association aws_nat_gateway",
        &[(Alters, "aws_eip:{allocation_id}")],
    ),
    (
        "aws_network_interface_attachment aws_network_interface_sg_attachment",
        &[(Alters, "aws_network_interface:{network_interface_id}")],
    ),
    (
        "aws_internet_gateway_attachment",
        &[(Alters, "aws_internet_gateway:{internet_gateway_id}")],
    ),
    (
        "aws_ec2_managed_prefix_list_entry",
        &[(Alters, "aws_ec2_managed_prefix_list:{prefix_list_id}")],
    ),
    (
        "aws_ec2_tag",
        &[
            (Alters, "aws vpc:{resource_id}"),
            (Alters, "aws subnet:{resource_id}"),
            (Alters, "aws security group:{resource_id}"),
            (Alters, "aws route table:{resource_id}"),
            (Alters, "aws_instance:{resource_id}"),
        ],
    ),
    // Load balancers.
    ("aws_lb aws_alb", &[(Identity, "aws load balancer:{arn}")]),
    (
        "aws_lb_target_group aws_alb_target_group",
        &[(Identity, "aws target group:{arn}")],
    ),
    (
        "aws_lb_listener aws_alb_listener",
        &[
            (Identity, "aws listener:{arn}"),
            (Inside, "aws load balancer:{load_balancer_arn}"),
            (
                Alters,
                "aws target group:{default_action[].target_group_arn}",
            ),
        ],
    ),
    (
        "aws_lb_listener_rule aws_alb_listener_rule",
        &[
            (Inside, "aws listener:{listener_arn}"),
            (Alters, "aws target group:{action[].target_group_arn}"),
        ],
    ),
    (
        "aws_autoscaling_group aws_elb",
        &[(Identity, "TYPE:{name}")],
    ),
    (
        "aws_autoscaling_attachment aws_autoscaling_traffic_source_attachment \
         aws_autoscaling_group_tag",
        &[(Alters, "aws_autoscaling_group:{autoscaling_group_name}")],
    ),
    ("aws_elb_attachment", &[(Alters, "aws_elb:{elb}")]),
];
