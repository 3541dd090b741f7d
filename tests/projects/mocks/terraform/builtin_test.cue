package demo

tests: "terraform_data is the real one": steps: [{
	command: "apply"
	mock: addresses: "random_pet.pet[*]": values: id: "rex"
	expect: resources: {
		"terraform_data.note": after: {id: =~"^[0-9a-f-]{36}$", output: "\"a\""}
		"random_pet.pet[1]": after: {id: "rex", length: 2}
	}
}, {
	command: "apply"
	variables: input: "b"
	expect: actions: {"terraform_data.note": "update", "random_pet.pet[0]": "no-op"}
	expect: resources: "terraform_data.note": after: output: "\"b\""
}, {
	command: "apply"
	variables: trigger: 2
	expect: actions: {"terraform_data.note": "replace", "random_pet.pet[0]": "replace"}
}, {
	command: "destroy"
	mock: resources: random_pet: fail: delete: "it is in use"
	error: {code: "apply.rejected", contains: "it is in use"}
}]
