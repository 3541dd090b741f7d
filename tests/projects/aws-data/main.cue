// Five pure data sources. The region comes from the environment.
package shop

import (
	"pravo.dev/providers/hashicorp/aws"
	"pravo.dev/providers/hashicorp/local"
)

$aws: aws.#Provider & {
	access_key:                  "test"
	secret_key:                  "test"
	skip_credentials_validation: true
	skip_metadata_api_check:     true
	skip_requesting_account_id:  true
}

$local: local.#Provider

cloud:  $aws.#Data.aws_partition
region: $aws.#Data.aws_region
logs:   $aws.#Data.aws_elb_service_account
ec2: $aws.#Data.aws_service_principal & {service_name: "ec2"}
// caller: $aws.#Data.aws_caller_identity

trust: $aws.#Data.aws_iam_policy_document & {
	statement: [{
		actions: ["sts:AssumeRole"]
		principals: [{type: "Service", identifiers: [ec2.name]}, {type: "AWS", identifiers: [logs.arn]}]
	}]
}

role: $aws.#Resource.aws_iam_role & {name: "web", assume_role_policy: trust.json}

note: $local.#Resource.local_file & {filename: "note.txt", content: "\(cloud.partition) \(region.name)"}
