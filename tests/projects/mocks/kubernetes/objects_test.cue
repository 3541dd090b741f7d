package demo

tests: "objects are identified as in a cluster": steps: [{
	command: "apply"
	expect: values: {
		apps: web: {id: "Deployment.apps/shop/web", object: metadata: namespace: "shop"}
		reader: id: "ClusterRole.rbac.authorization.k8s.io/reader"
	}
}, {
	command: "plan"
	tags: name: "other"
	expect: actions: "apps.web": "replace"
}, {
	command: "plan"
	tags: selector: "b"
	expect: actions: "apps.web": "replace"
}, {
	command: "apply"
	tags: label: "frontend"
	expect: actions: "apps.frontend": "move"
	expect: values: apps: frontend: object: metadata: uid: steps[0].result.values.apps.web.object.metadata.uid
}, {
	command: "destroy"
	tags: label: "frontend"
	expect: actions: {database: "forget", reader: "delete"}
}]

tests: "a custom resource needs a declaration": steps: [{command: "apply"}, {
	command: "apply"
	tags: size: 2
	mock: addresses: database: updates: ["manifest.spec.size"]
	expect: actions: database: "update"
	expect: values: database: object: spec: size: 2
}]

tests: "an import is given its manifest": {
	files: "import.cue": "package demo\ndatabase: $import: \"Database/shop/db\""
	steps: [{
		command: "plan"
		error: contains: "imported: manifest"
	}, {
		command: "apply"
		mock: addresses: database: imported: manifest: {apiVersion: "example.com/v1", kind: "Database", metadata: name: "db", spec: size: 1}
		expect: summary: {import: 1, add: 2, replace: 0}
	}]
}

tests: "two resources cannot be one object": steps: [{command: "apply"}, {
	command: "plan"
	files: "twin.cue": """
		package demo
		twin: $k8s.#Resource.kubernetes_object & {manifest: reader.manifest}
		"""
	error: code: "plan.duplicate"
}]
