// Rules that every plan has to follow.
package policy

import "pravo.dev/policy"

plan: policy.#Plan
plan: resources: [string]: {
	type:   string
	action: string

	// Queues are encrypted.
	if type == "aws_sqs_queue" && (action == "create" || action == "update") {
		after: sqs_managed_sse_enabled: true
	}

	// Images have a version, so that a plan shows every deployment.
	if type == "aws_ecs_task_definition" && action == "replace" {
		after: container_definitions: !~":latest\""
	}

	// A replacement would lose the jobs or the results.
	if (type == "aws_sqs_queue" || type == "aws_s3_bucket") && action == "replace" {
		keeps_data: error("queues and buckets must not be replaced")
	}
}
