package worker

import "pravo.dev/test"

// The schema of a Terraform provider does not say which changes replace an object, so the tests do.
tests: [string]: test.#Test & {
	mock: resources: {
		aws_ecs_task_definition: replaces: ["container_definitions"]
		aws_ecs_service: updates: ["task_definition"]
	}
}

tests: "dev is small": {
	tags: stage: "dev"
	steps: [{
		command: "plan"
		expect: values: {
			service: desired_count: 1
			network: subnets: b?: _|_
			results: store: tags_all: environment: "dev"
		}
	}]
}

tests: "prod spans two zones and keeps its results": {
	tags: stage: "prod"
	steps: [{
		command: "apply"
		expect: values: {
			service: desired_count: >=2
			network: subnets: {a: cidr_block: "10.20.0.0/24", b: cidr_block: "10.20.1.0/24"}
		}
	}, {
		command: "destroy"
		error: code: "plan.prevent_destroy"
	}]
}

tests: "the worker may write only to its own bucket": {
	mock: addresses: "results.store": values: arn: "arn:aws:s3:::results"
	steps: [{
		command: "apply"
		expect: values: roles: task: permissions: policy: =~#""Action":\["s3:PutObject"\],"Resource":"arn:aws:s3:::results/\*""#
	}]
}

tests: "a deployment replaces only the task definition": steps: [{
	command: "apply"
}, {
	command: "apply"
	tags: image: "registry.example.com/worker:2"
	expect: {
		actions: {task: "replace", service: "update"}
		summary: {replace: 1, change: 1}
	}
}]

_refusals: [for name in ["worker:latest", "worker", "registry.example.com:5000/worker"] {
	command: "plan"
	tags: image: name
	error: {code: "policy.violation", contains: "the image \(name) needs a version"}
}]

tests: "the policy refuses to deploy an image without a version": steps: [
	for step in _refusals {step},
	{command: "apply"},
	_refusals[0],
]
