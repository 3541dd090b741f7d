package app

import "pravo.dev/test"

tests: [string]: test.#Test

tests: "only its owner can read the password": steps: [{
	command: "plan"
	expect: values: files: secret: file_permission: "0600"
}]

tests: "prod has three workers": {
	tags: stage: "prod"
	steps: [{
		command: "apply"
		expect: values: files: config: content: =~"workers: 3"
	}]
}
