// A configuration in the usual style of CUE, for training.py: closed definitions with defaults,
// disjunctions, patterns, comprehensions and the common standard packages.
package training

import (
	"encoding/json"
	"encoding/yaml"
	"list"
	"strings"
)

#Name: string & =~"^[a-z][a-z0-9-]*$" & strings.MaxRunes(63)
#Port: int & >0 & <65536

#Object: {
	kind!: string
	metadata: {
		name!:     #Name
		namespace: *"default" | #Name
		labels: [string]: string
		annotations?: [string]: string
	}
}

#Probe: {type: "http", path: *"/" | string, port: #Port} |
	{type: "tcp", port: #Port} |
	{type: "command", command: [string, ...string]}

#Container: {
	name:  #Name
	image: string & !=""
	pull:  *"IfNotPresent" | "Always" | "Never"
	ports: [...{port: #Port, protocol: *"TCP" | "UDP"}]
	env: [...{name: string, value: string} | {name: string, secret: #Name}]
	probe?: #Probe
	limits: {cpu: *0.5 | number & >0, memory: *"128Mi" | =~"Mi$"}
}

#Workload: {
	#Object
	kind: "Workload"
	spec: {
		replicas: *1 | int & >=0
		selector: [string]: string
		containers: [...#Container] & list.MinItems(1)
	}
}

#Application: {
	#name:  #Name
	#index: int
	let tier = ["web", "worker", "batch"][mod(#index, 3)]
	_labels: {app: #name, "tier": tier}
	_port: 8000 + #index

	workload: #Workload & {
		metadata: {name: #name, labels: _labels}
		spec: selector: metadata.labels
		if tier == "web" && #index > 10 {
			spec: replicas: 2 * mod(#index, 4)
		}
		spec: containers: [{
			name:  #name
			image: "registry.example.com/\(#name):1.\(#index)"
			ports: [for offset in [0, 1] {port: _port + offset}]
			env: [for key, text in _labels {name: strings.ToUpper(key), value: text}]
			probe: [if tier == "web" {type: "http", port: _port}, {type: "command", command: ["true"]}][0]
		}]
	}
	settings: {
		#Object
		kind: "Settings"
		metadata: name: strings.Join([#name, "settings"], "-")
		data: {
			"labels.json": json.Marshal(_labels)
			"ports.yaml":  yaml.Marshal(workload.spec.containers[0].ports)
		}
	}
}

applications: [Name=string]: #Application & {#name: Name}
applications: {for index in list.Range(0, 2000, 1) {"app-\(index)": #index: index}}

names: list.SortStrings([for name, one in applications if one.workload.metadata.annotations == _|_ {name}])
replicas: list.Sum([for one in applications {one.workload.spec.replicas}])
