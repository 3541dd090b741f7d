// Rules that every plan has to follow.
package policy

import (
	"encoding/json"

	"pravo.dev/policy"
)

plan: policy.#Plan
plan: resources: [string]: {
	type:   string
	action: string
	after:  _

	let isWritten = action == "create" || action == "update" || action == "replace"

	// Queues are encrypted.
	if type == "aws_sqs_queue" && isWritten {
		after: sqs_managed_sse_enabled: true
	}

	// Images have a version or a digest, so that a plan shows every deployment.
	if type == "aws_ecs_task_definition" && isWritten {
		for container in json.Unmarshal(after.container_definitions)
		if container.image !~ ":[^/]+$" || container.image =~ ":latest$" {
			images: (container.name): error("the image \(container.image) needs a version other than latest")
		}
	}

	// A replacement would lose the jobs or the results.
	if (type == "aws_sqs_queue" || type == "aws_s3_bucket") && action == "replace" {
		keeps_data: error("queues and buckets must not be replaced")
	}
}
