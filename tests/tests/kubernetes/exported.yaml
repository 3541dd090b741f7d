---
# Source: chart/empty.yaml
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: exported
  annotations:
    deployment.kubernetes.io/revision: "7"
    kubectl.kubernetes.io/last-applied-configuration: |
      {"env":"hunter-exported"}
  creationTimestamp: "2024-01-01T00:00:00Z"
  generation: 9
  resourceVersion: "4711"
  uid: 0b0c7b5e-0000-4000-8000-000000000000
  labels:
spec:
  selector: {matchLabels: &labels {app: exported}}
  strategy: {rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}}
  template:
    metadata: {creationTimestamp: null, labels: *labels}
    spec:
      hostNetwork: false
      tolerations: []
      nodeSelector:
      volumes: [{name: v, secret: {secretName: both, defaultMode: 0440}}, {name: e, emptyDir: {}}]
      containers:
      - name: web
        image: nginx
        args: [a, b]
        env: [{name: PASSWORD, value: hunter-exported}, {name: EMPTY, value: ""}]
        ports: [{containerPort: 53}, {containerPort: 53, protocol: UDP}]
        resources: {limits: {cpu: 0.5, memory: 1024Mi}, requests: {memory: 1e6}}
status: {replicas: 3}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "system:exported:a b", namespace: ignored}
rules: []
---
apiVersion: v1
kind: Secret
metadata: {name: both}
data:
  a: |
    aHVudGVy
    LWE=
  b: aHVudGVyLWI=
stringData: {b: hunter-wins, empty: ""}
---
apiVersion: v1
kind: Service
metadata: {name: exported}
spec: {clusterIP: "", ports: [{port: 80, targetPort: http, nodePort: null}]}
status: {loadBalancer: {}}
---
