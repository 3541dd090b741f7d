package shop

import "pravo.dev/test"

// A mock has no server to fill in fields, so the tests give the one that the specification reads.
tests: [string]: test.#Test & {
	tags: stage: *"dev" | "prod"
	mock: addresses: "web.service": values: object: spec: clusterIP: "10.96.0.10"
}

tests: "everything is in the namespace, and nothing runs as root": steps: [{
	command: "apply"
	expect: values: {
		web: [string]: manifest: metadata: namespace: "shop-dev"
		web: deployment: manifest: spec: template: spec: containers: [...{securityContext: runAsNonRoot: true}]
		address: "10.96.0.10"
	}
}]

tests: "prod has its own namespace and several replicas": {
	tags: stage: "prod"
	steps: [{
		command: "plan"
		expect: values: web: deployment: manifest: {metadata: namespace: "shop-prod", spec: replicas: >=2}
	}]
}

tests: "only several replicas get a disruption budget": steps: [{
	command: "apply"
	expect: actions: "web.budget"?: _|_
}, {
	command: "apply"
	tags: replicas: 3
	expect: actions: {"web.budget": "create", "web.deployment": "update"}
}]

tests: "a new page restarts the pods": steps: [{
	command: "apply"
}, {
	command: "plan"
	tags: greeting: "Sale"
	expect: actions: {"web.content": "update", "web.deployment": "update", "web.service": "no-op"}
}]

tests: "a new image replaces nothing": steps: [{
	command: "apply"
}, {
	command: "plan"
	tags: image: "nginxinc/nginx-unprivileged:1.28"
	expect: summary: {change: 1, replace: 0}
}]
