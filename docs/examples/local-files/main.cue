// The configuration of an application, as files on this machine.
package app

import (
	"encoding/yaml"

	"pravo.dev/providers/hashicorp/local"
	"pravo.dev/providers/hashicorp/random"
)

// Each stage has its own state. Choose one with --stage prod.
$settings: {stages: ["dev", "prod"], default_stage: "dev"}

// pravo sets this field to the current stage.
stage: string @tag(stage)

// Everything that differs between the stages.
_stages: {
	dev: {workers: 1, log_level: "debug"}
	prod: {workers: 3, log_level: "warning"}
}
_stage: _stages[stage]

$local:  local.#Provider
$random: random.#Provider

pet: $random.#Resource.random_pet & {length: 2}
password: $random.#Resource.random_password & {length: 24}

files: {
	config: $local.#Resource.local_file & {
		filename:        "out/\(stage)/config.yaml"
		file_permission: "0644"
		content: yaml.Marshal({name: pet.id, workers: _stage.workers, log_level: _stage.log_level})
	}

	secret: $local.#Resource.local_sensitive_file & {
		filename:        "out/\(stage)/password"
		file_permission: "0600"
		content:         password.result
	}
}

// An apply on a terminal shows these values, and other roots can read them.
$publish: {name: pet.id, config: files.config.filename}
