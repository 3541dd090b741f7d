#!/usr/bin/env python3
"""Times pravo beside kubectl on the same number of ConfigMaps. Needs etcd, kube-apiserver and kubectl on the PATH."""

import argparse
import json
import os
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from delay import relay
from stores import reserve_ports

SPECIFICATION = """package bench

import (
	"list"
	k8s "pravo.dev/providers/pravo/kubernetes"
)

$k8s: k8s.#Provider & {namespace: "%s"}
maps: {for i in list.Range(0, %d, 1) {
	"m\\(i)": $k8s.#Resource.kubernetes_object & {manifest: {apiVersion: "v1", kind: "ConfigMap", metadata: name: "m\\(i)", data: value: "%s"}}
}}
"""


def timed(command, rounds=1):
    times = []
    for _ in range(rounds):
        start = time.perf_counter()
        ran = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        times.append(time.perf_counter() - start)
        if ran.returncode:
            raise SystemExit(f"{command} failed:\n{ran.stderr}")
    return statistics.median(times)


def write(count, namespace, value):
    Path("main.cue").write_text(SPECIFICATION % (namespace, count, value))
    items = [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"m{i}"}, "data": {"value": value}} for i in range(count)]
    Path("objects.yaml").write_text("".join(f"---\n{json.dumps(item)}\n" for item in items))


def one_round(pravo, count, number):
    """The times of pravo and kubectl by task, in a new directory and new namespaces."""
    os.chdir(tempfile.mkdtemp(dir=Path(os.environ["KUBECONFIG"]).parent))
    ours, plain, lenient = namespaces = [f"{name}-{number}" for name in ("pravo", "plain", "lenient")]
    for namespace in namespaces:
        timed(["kubectl", "create", "namespace", namespace])

    def kubectl(verb, namespace, *options):
        return timed(["kubectl", verb, "--server-side", "-n", namespace, "-f", "objects.yaml", *options])

    def applies(argument):
        return timed([pravo, "apply", argument]), kubectl("apply", plain), kubectl("apply", lenient, "--validate=false")

    write(count, ours, "new")
    timed([pravo, "init", "--approve"])
    times = {"apply, all new": applies("--auto-approve")}
    write(count, ours, "changed")
    times["apply, all changed"] = applies("--auto-approve")
    write(count, ours, "planned")
    timed([pravo, "plan", "--out", "saved"])
    times["apply of a saved plan, all changed"] = applies("saved")
    diff = kubectl("diff", plain)
    times["plan without changes"] = timed([pravo, "plan", "--detailed-exitcode"], 5), diff
    times["plan --refresh=all"] = timed([pravo, "plan", "--detailed-exitcode", "--refresh=all"], 5), diff
    return times


def measure(pravo, count, rounds):
    results = [one_round(pravo, count, number) for number in range(rounds)]
    print(f"| {count} objects | pravo | kubectl | times faster | kubectl --validate=false | times faster |\n|---|---|---|---|---|---|")
    for task in results[0]:
        ours, *theirs = map(statistics.median, zip(*(times[task] for times in results)))
        print(f"| {task} | {ours:.3f} s |", *(f"{seconds:.3f} s | {seconds / ours:.1f} |" for seconds in theirs))
    log = subprocess.run([pravo, "plan", "--refresh=all", "--log", "http"], check=True, capture_output=True, text=True).stderr
    print(f"\nplan --refresh=all sends {log.count(' GET ')} requests")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pravo", type=os.path.abspath)
    parser.add_argument("--objects", type=int, default=500)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--round-trip", type=float, metavar="MS", help="put this much network between the tools and the server")
    arguments = parser.parse_args()
    script = Path(__file__).resolve().parent.parent / "cluster.sh"
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        os.environ.update(KUBECONFIG=f"{directory}/kubeconfig", KUBECACHEDIR=f"{directory}/cache")
        ports = [str(port) for port in reserve_ports(3)]
        with subprocess.Popen([script, directory, *ports], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as cluster:
            if not cluster.stdout.readline():
                raise SystemExit("the API server did not start")
            if arguments.round_trip:
                kubeconfig, delayed = Path("kubeconfig"), relay(ports[-1], arguments.round_trip / 1000)
                kubeconfig.write_text(kubeconfig.read_text().replace(f":{ports[-1]}", f":{delayed}"))
            measure(arguments.pravo, arguments.objects, arguments.rounds)


if __name__ == "__main__":
    main()
