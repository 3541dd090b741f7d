// A web server with its page, in a namespace of its own.
package shop

import (
	"crypto/sha256"
	"encoding/hex"

	k8s "pravo.dev/providers/pravo/kubernetes"
)

// The cluster of KUBECONFIG's current context.
$k8s: k8s.#Provider

// Each stage has its own state. Choose one with --stage prod.
$settings: {stages: ["dev", "prod"], default_stage: "dev"}

// pravo sets this field to the current stage.
stage: string @tag(stage)

// Everything that differs between the stages.
_stages: {
	dev: replicas:  1
	prod: replicas: 3
}

// Set these with -t, as in -t replicas=3.
_image:    *"nginxinc/nginx-unprivileged:1.27" | string @tag(image)
_replicas: *_stages[stage].replicas | int & >=1         @tag(replicas,type=int)
_greeting: *"Welcome" | string                          @tag(greeting)

_labels: "app.kubernetes.io/name": "web"
_page: "<h1>\(_greeting)</h1>\n"

shop: $k8s.#Resource.kubernetes_object & {
	manifest: {apiVersion: "v1", kind: "Namespace", metadata: name: "shop-\(stage)"}
}

// What all objects of the application have in common.
web: [string]: $k8s.#Resource.kubernetes_object & {
	manifest: metadata: {name: "web", namespace: shop.manifest.metadata.name, labels: _labels}
}

web: content: manifest: {
	apiVersion: "v1"
	kind:       "ConfigMap"
	data: "index.html": _page
}

web: deployment: manifest: {
	apiVersion: "apps/v1"
	kind:       "Deployment"
	spec: {
		replicas: _replicas
		selector: matchLabels: _labels
		template: metadata: {
			labels: _labels
			// A new page changes the template, which restarts the pods.
			annotations: "example.com/page": hex.Encode(sha256.Sum256(_page))
		}
		template: spec: {
			containers: [{
				name:  "web"
				image: _image
				ports: [{name: "http", containerPort: 8080}]
				readinessProbe: httpGet: {path: "/", port: "http"}
				resources: {requests: {cpu: "50m", memory: "32Mi"}, limits: memory: "64Mi"}
				securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false}
				volumeMounts: [{name: "content", mountPath: "/usr/share/nginx/html"}]
			}]
			volumes: [{name: "content", configMap: name: web.content.manifest.metadata.name}]
		}
	}
}

web: service: manifest: {
	apiVersion: "v1"
	kind:       "Service"
	spec: {
		selector: _labels
		ports: [{port: 80, targetPort: "http"}]
	}
}

// With a single replica, a budget would keep its node from being drained.
if _replicas > 1 {
	web: budget: manifest: {
		apiVersion: "policy/v1"
		kind:       "PodDisruptionBudget"
		spec: {maxUnavailable: 1, selector: matchLabels: _labels}
	}
}

// The cluster chooses this address.
address: web.service.object.spec.clusterIP

// An apply on a terminal shows these values, and other roots can read them.
$publish: {namespace: shop.manifest.metadata.name, url: "http://\(address)"}
