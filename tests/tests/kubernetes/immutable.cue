package demo

// With `-t n=1`, every object in `o` differs in a field that cannot change.
_n: *0 | int @tag(n,type=int)
_v: "v\(_n)"

_pod: {
	metadata: labels: app: *"a" | string
	spec: containers: [{name: "c", image: "i"}, ...]
}
_apps: {apiVersion: "apps/v1", spec: {template: _pod, selector: matchLabels: template.metadata.labels}}
_class: {apiVersion: "storage.k8s.io/v1", kind: "StorageClass", provisioner: *"p" | string}

o: [Name=string]: $k8s.#Resource.kubernetes_object & {manifest: {apiVersion: *"v1" | string, metadata: name: "fixed-\(Name)"}}
o: {
	address: manifest: {kind: "Service", spec: {type: "NodePort", clusterIP: "10.0.0.1\(_n)", ports: [{port: 80, nodePort: 30001}]}}
	selector: manifest: _apps & {kind: "Deployment", spec: {replicas: 0, template: metadata: labels: app: _v}}
	daemons: manifest: _apps & {kind: "DaemonSet", spec: template: metadata: labels: app: _v}
	set: manifest: _apps & {kind: "StatefulSet", spec: {replicas: 0, serviceName: _v}}
	job: manifest: {apiVersion: "batch/v1", kind: "Job", spec: template: _pod & {spec: {restartPolicy: "Never", hostname: _v}}}
	pod: manifest: {kind: "Pod", spec: _pod.spec & {hostname: _v}}
	sidecar: manifest: {kind: "Pod", spec: _pod.spec & {containers: [_, if _n > 0 {name: "d", image: "i"}]}}
	role: manifest: {apiVersion: "rbac.authorization.k8s.io/v1", kind: "RoleBinding", roleRef: {kind: "Role", name: _v}}
	provisioner: manifest: _class & {provisioner: _v}
	parameters: manifest: _class & {parameters: a: _v}
	priority: manifest: {apiVersion: "scheduling.k8s.io/v1", kind: "PriorityClass", value: _n}
	map: manifest: {kind: "ConfigMap", immutable: true, data: a: _v}
	secret: manifest: {kind: "Secret", immutable: true, stringData: a: _v}
	type: manifest: {kind: "Secret", type: _v}
}
