package worker

import "encoding/json"

results: {
	store: $aws.#Resource.aws_s3_bucket & {
		bucket:        "\(_name)-results"
		force_destroy: stage != "prod"
		$lifecycle: prevent_destroy: stage == "prod"
	}

	private: $aws.#Resource.aws_s3_bucket_public_access_block & {
		bucket:                  store.id
		block_public_acls:       true
		block_public_policy:     true
		ignore_public_acls:      true
		restrict_public_buckets: true
	}
}

jobs: {
	queue: $aws.#Resource.aws_sqs_queue & {
		name:                    "\(_name)-jobs"
		sqs_managed_sse_enabled: true
		redrive_policy: json.Marshal({deadLetterTargetArn: failed.arn, maxReceiveCount: 5})
	}

	// Jobs that keep failing wait here for two weeks.
	failed: $aws.#Resource.aws_sqs_queue & {
		name:                      "\(_name)-failed"
		sqs_managed_sse_enabled:   true
		message_retention_seconds: 14 * 24 * 60 * 60
	}
}
