// Objects that other resources change: each of them shows its attachments in its own attributes too.
package shop

import (
	"encoding/json"

	"pravo.dev/cidr"
	"pravo.dev/providers/hashicorp/aws"
)

$aws: aws.#Provider & {
	region:                  "us-east-1"
	access_key:              "test"
	secret_key:              "test"
	skip_metadata_api_check: true
	s3_use_path_style:       true

	// With an account, the provider reads a bucket's tags from a host name that the mock does not have.
	skip_credentials_validation: true
	skip_requesting_account_id:  true
}

let AWS = $aws.#Resource

#Allow: {
	statement: {...}
	text: json.Marshal({Version: "2012-10-17", Statement: [statement & {Effect: "Allow"}]})
}
_read: (#Allow & {statement: {Action: ["s3:GetObject"], Resource: "*"}}).text

role: AWS.aws_iam_role & {
	name: "web"
	assume_role_policy: (#Allow & {statement: {Action: "sts:AssumeRole", Principal: Service: "ec2.amazonaws.com"}}).text
}
policy: AWS.aws_iam_policy & {name: "read", "policy": _read}
attachment: AWS.aws_iam_role_policy_attachment & {"role": role.name, policy_arn: policy.arn}
inline: AWS.aws_iam_role_policy & {"role": role.id, name: "inline", policy: _read}

assets: AWS.aws_s3_bucket & {bucket: "assets"}
versions: AWS.aws_s3_bucket_versioning & {bucket: assets.id, versioning_configuration: status: "Enabled"}
access: AWS.aws_s3_bucket_policy & {
	bucket: assets.id
	policy: (#Allow & {statement: {Action: "s3:GetObject", Principal: "AWS": role.arn, Resource: "\(assets.arn)/*"}}).text
}

topic: AWS.aws_sns_topic & {name: "events"}
publishers: AWS.aws_sns_topic_policy & {
	arn: topic.arn
	policy: (#Allow & {statement: {Action: "sns:Publish", Principal: "AWS": role.arn, Resource: topic.arn}}).text
}

vpc: AWS.aws_vpc & {cidr_block: "10.0.0.0/16", assign_generated_ipv6_cidr_block: true}
subnet: AWS.aws_subnet & {vpc_id: vpc.id, cidr_block: cidr.Subnet(vpc.cidr_block, 8, 1), tags: ipv6: cidr.Subnet(vpc.ipv6_cidr_block, 8, 1)}
gateway: AWS.aws_internet_gateway & {vpc_id: vpc.id}
routes: AWS.aws_route_table & {vpc_id: vpc.id}
outbound: AWS.aws_route & {route_table_id: routes.id, destination_cidr_block: "0.0.0.0/0", gateway_id: gateway.id}

firewall: AWS.aws_security_group & {name: "web", vpc_id: vpc.id}
for port in [80, 443] {
	rules: "p\(port)": AWS.aws_security_group_rule & {
		security_group_id: firewall.id
		type:              "ingress"
		protocol:          "tcp"
		from_port:         port
		to_port:           port
		cidr_blocks: [vpc.cidr_block]
	}
}
