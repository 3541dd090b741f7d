package demo

import k8s "pravo.dev/providers/pravo/kubernetes"

$k8s: k8s.#Provider & {namespace: "shop"}

_label:    *"web" | string @tag(label)
_name:     *"web" | string @tag(name)
_selector: *"a" | string   @tag(selector)
_size:     *1 | int        @tag(size,type=int)

apps: (_label): $k8s.#Resource.kubernetes_object & {
	manifest: {apiVersion: "apps/v1", kind: "Deployment", metadata: name: _name, spec: selector: matchLabels: app: _selector}
}

database: $k8s.#Resource.kubernetes_object & {
	manifest: {apiVersion: "example.com/v1", kind: "Database", metadata: name: "db", spec: size: _size}
	keep: true
}

reader: $k8s.#Resource.kubernetes_object & {
	manifest: {apiVersion: "rbac.authorization.k8s.io/v1", kind: "ClusterRole", metadata: name: "reader"}
}
