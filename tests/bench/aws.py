#!/usr/bin/env python3
"""pravo beside terraform with the real AWS provider, each against a fresh moto on loopback. Needs what `.ci/parts` installs.

Memory is the peak of the proportional set sizes of the tool and its providers together, sampled every 0.2 s, or the tool's own peak where a run
is too short for that.
"""
import argparse
import contextlib
import glob
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import threading
import time

import measure

PROJECT = pathlib.Path(__file__).parent.parent / 'projects' / 'aws'
# Unlike moto's own server, this one keeps the tags that version 6 of the AWS provider sends when it creates a bucket.
MOCK_AWS = pathlib.Path(__file__).parent.parent / 'src' / 'support' / 'mock_aws.py'
ENVIRONMENT = {'CHECKPOINT_DISABLE': '1', 'AWS_EC2_METADATA_DISABLED': 'true', 'TF_CLI_CONFIG_FILE': os.devnull}
CUE = r'''
for i in %s {
	vpcs: "\(i)": $aws.#Resource.aws_vpc & {cidr_block: "10.\(i).0.0/16"}
	subnets: "\(i)": $aws.#Resource.aws_subnet & {vpc_id: vpcs["\(i)"].id, cidr_block: "10.\(i).1.0/24"}
	groups: "\(i)": $aws.#Resource.aws_security_group & {vpc_id: vpcs["\(i)"].id, name: "group-\(i)"}
	buckets: "\(i)": $aws.#Resource.aws_s3_bucket & {bucket: "bucket-\(i)"}
}
'''
# Five pure data sources, and a resource that uses them all.
DATA_CUE = r'''
cloud: $aws.#Data.aws_partition
region: $aws.#Data.aws_region
logs: $aws.#Data.aws_elb_service_account
ec2: $aws.#Data.aws_service_principal & {service_name: "ec2"}
trust: $aws.#Data.aws_iam_policy_document & {
	statement: [{actions: ["sts:AssumeRole"], principals: [{type: "Service", identifiers: [ec2.name]}, {type: "AWS", identifiers: [logs.arn]}]}]
}
role: $aws.#Resource.aws_iam_role & {name: "\(cloud.partition)-\(region.name)", assume_role_policy: trust.json}
'''
DATA_HCL = '''
data "aws_partition" "cloud" {}
data "aws_region" "region" {}
data "aws_elb_service_account" "logs" {}
data "aws_service_principal" "ec2" { service_name = "ec2" }
data "aws_iam_policy_document" "trust" {
  statement {
    actions = ["sts:AssumeRole"]
    principals {
      type        = "Service"
      identifiers = [data.aws_service_principal.ec2.name]
    }
    principals {
      type        = "AWS"
      identifiers = [data.aws_elb_service_account.logs.arn]
    }
  }
}
resource "aws_iam_role" "role" {
  name               = "${data.aws_partition.cloud.partition}-${data.aws_region.region.name}"
  assume_role_policy = data.aws_iam_policy_document.trust.json
}
'''
ROWS = ['apply of all', 'plan, no changes', 'plan -refresh=all', 'plan, 5 data sources']
HCL = {
    'aws_vpc': 'cidr_block = "10.${count.index}.0.0/16"',
    'aws_subnet': 'vpc_id = aws_vpc.all[count.index].id\ncidr_block = "10.${count.index}.1.0/24"',
    'aws_security_group': 'vpc_id = aws_vpc.all[count.index].id\nname = "group-${count.index}"',
    'aws_s3_bucket': 'bucket = "bucket-${count.index}"',
}


@contextlib.contextmanager
def moto():
    with socket.create_server(('127.0.0.1', 0)) as free:
        port = free.getsockname()[1]
    # moto may be in a virtual environment, whose Python is next to the server's script.
    python = pathlib.Path(shutil.which('moto_server') or 'moto_server').resolve(strict=True).with_name('python3')
    with subprocess.Popen([python, '-c', MOCK_AWS.read_text(), '-H', '127.0.0.1', '-p', str(port)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            for _ in range(600):
                with contextlib.suppress(OSError), socket.create_connection(('127.0.0.1', port)):
                    break
                time.sleep(0.1)
            yield f'http://127.0.0.1:{port}'
        finally:
            server.kill()


# An `endpoints` block costs the provider about four processor seconds at each start, so AWS_ENDPOINT_URL names moto instead.
def cue_provider():
    return (PROJECT / 'main.cue').read_text().split('\nassets:')[0].replace('"encoding/json"', '')


def hcl_provider():
    return (PROJECT / 'main.tf').read_text().split('\nresource')[0]


def megabytes_below(pid):
    """The memory of the tools and providers among a process's descendants."""
    total = 0
    for children in glob.glob(f'/proc/{pid}/task/*/children'):
        with contextlib.suppress(OSError, IndexError):
            for child in pathlib.Path(children).read_text().split():
                total += megabytes_below(child)
                if pathlib.Path(f'/proc/{child}/comm').read_text().startswith(('pravo', 'terraform')):
                    total += int(pathlib.Path(f'/proc/{child}/smaps_rollup').read_text().split('Pss:')[1].split()[0]) / 1024
    return total


def timed(arguments, directory, environment, expected, times=1):
    done, samples = threading.Event(), []

    def sample():
        while not done.wait(0.2):
            samples.append(megabytes_below(os.getpid()))

    threading.Thread(target=sample, daemon=True).start()
    run = measure.median(arguments, directory, times, environment)
    done.set()
    assert expected in run.stdout, run.stdout[-2000:]
    return run.seconds, max([run.megabytes, *samples])


def plan_with_data_sources(tool, file, environment, text, times):
    """Adds the data sources to a project, applies them, and times a plan without changes."""
    file.write_text(file.read_text() + text)
    measure.run([tool, 'apply', '--auto-approve'], file.parent, environment)
    return timed([tool, 'plan'], file.parent, environment, 'No changes', times)


def with_pravo(binary, mirror, count, directory, endpoint):
    environment = {**ENVIRONMENT, 'AWS_ENDPOINT_URL': endpoint}
    pathlib.Path(directory, 'main.cue').write_text(cue_provider() + CUE % list(range(count)))
    measure.run([binary, 'init', '--approve', '--provider-dir', mirror], directory, environment)
    return [timed([binary, 'apply', '--auto-approve'], directory, environment, f'{count * 4} added'),
            timed([binary, 'plan'], directory, environment, 'No changes', 5),
            timed([binary, 'plan', '-refresh=all'], directory, environment, 'No changes'),
            plan_with_data_sources(binary, pathlib.Path(directory, 'main.cue'), environment, DATA_CUE, 5)]


def with_terraform(mirror, count, directory, endpoint):
    environment = {**ENVIRONMENT, 'AWS_ENDPOINT_URL': endpoint}
    resources = ''.join(f'resource "{name}" "all" {{\ncount = {count}\n{body}\n}}\n' for name, body in HCL.items())
    pathlib.Path(directory, 'main.tf').write_text(hcl_provider() + resources)
    measure.run(['terraform', 'init', f'-plugin-dir={mirror}'], directory, environment)
    applied = timed(['terraform', 'apply', '-auto-approve'], directory, environment, f'{count * 4} added')
    planned = timed(['terraform', 'plan'], directory, environment, 'No changes')
    return [applied, planned, planned, plan_with_data_sources('terraform', pathlib.Path(directory, 'main.tf'), environment, DATA_HCL, 1)]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo', type=os.path.abspath)
    parser.add_argument('--objects', type=int, default=100)
    options = parser.parse_args()
    mirror, count = os.environ['PRAVO_TEST_PROVIDER_DIR'], options.objects // 4
    with tempfile.TemporaryDirectory() as directory, moto() as endpoint:
        ours = with_pravo(options.pravo, mirror, count, directory, endpoint)
    with tempfile.TemporaryDirectory() as directory, moto() as endpoint:
        theirs = with_terraform(mirror, count, directory, endpoint)
    print(f'{count * 4:<4} objects            pravo s     MB  terraform s     MB  times faster')
    for name, (seconds, memory), (other, its) in zip(ROWS, ours, theirs):
        print(f'{name:22} {seconds:8.3f} {memory:6.0f} {other:12.3f} {its:6.0f} {other / seconds:13.1f}')


if __name__ == '__main__':
    main()
