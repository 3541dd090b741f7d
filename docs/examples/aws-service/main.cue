// A worker on ECS that takes jobs from a queue and writes its results to a bucket.
package worker

import "pravo.dev/providers/hashicorp/aws"

// Each stage has its own state. Choose one with --stage prod.
$settings: {stages: ["dev", "prod"], default_stage: "dev"}

// pravo sets this field to the current stage.
stage: string @tag(stage)

// Deploy another version with -t image=…
image: *"public.ecr.aws/docker/library/busybox:1.37" | string @tag(image)

// Everything that differs between the stages.
_stages: {
	dev: {network: "10.10", zones: ["a"], workers: 1, log_days: 7}
	prod: {network: "10.20", zones: ["a", "b"], workers: 3, log_days: 90}
}
_stage: _stages[stage]

// Bucket names are global, so replace "example" with a name of your own.
_name:   "example-worker-\(stage)"
_region: "eu-west-1"

$aws: aws.#Provider & {
	region: _region
	default_tags: tags: {service: "worker", environment: stage}
}

$settings: policies: ["policy"]

// An apply on a terminal shows these values, and other roots can read them.
$publish: {queue: jobs.queue.url, bucket: results.store.bucket}
