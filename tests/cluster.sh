#!/bin/bash
# Runs etcd, a Kubernetes API server and the named controllers on loopback until standard input ends. There are no nodes, so no pod runs.
# Usage: cluster.sh DIR PORT PORT PORT [CONTROLLER,...]. Prints a line when DIR/kubeconfig is ready; it has the contexts admin and nobody.
set -euo pipefail
cd "$1"
etcd=http://127.0.0.1:$2 peer=http://127.0.0.1:$3
trap '{ kill -9 $(jobs -p); wait; } 2>/dev/null' EXIT

openssl genrsa -out accounts.key 2048 2>/dev/null
token=$(openssl rand -hex 16)
printf '%s\n' "admin-$token,admin,1,system:masters" "nobody-$token,nobody,2" >tokens.csv
etcd --data-dir etcd --listen-client-urls "$etcd" --advertise-client-urls "$etcd" \
    --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" &>etcd.log &
kube-apiserver --etcd-servers="$etcd" --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port="$4" --cert-dir=pki \
    --service-account-issuer=https://127.0.0.1 --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key \
    --token-auth-file=tokens.csv --authorization-mode=RBAC --service-cluster-ip-range=10.0.0.0/24 \
    --disable-admission-plugins=StorageObjectInUseProtection --endpoint-reconciler-type=none &>server.log &

cat >kubeconfig <<END
current-context: admin
clusters: [{name: test, cluster: {server: "https://127.0.0.1:$4", certificate-authority: "$PWD/pki/apiserver.crt"}}]
contexts: [{name: admin, context: {cluster: test, user: admin}}, {name: nobody, context: {cluster: test, user: nobody}}]
users: [{name: admin, user: {token: admin-$token}}, {name: nobody, user: {token: nobody-$token}}]
END
until kubectl --kubeconfig kubeconfig get --raw /readyz &>/dev/null; do
    if ! kill -0 $! || ((SECONDS > 180)); then tail etcd.log server.log >&2 && exit 1; fi
    sleep 1
done
if [ -n "${5:-}" ]; then
    kube-controller-manager --kubeconfig=kubeconfig --secure-port=0 --leader-elect=false --controllers="$5" &>controllers.log &
fi
echo ready
cat >/dev/null
