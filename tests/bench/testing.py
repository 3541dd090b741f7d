#!/usr/bin/env python3
"""`pravo test` and `terraform test` on the same eight steps in five files, with a mock of the AWS provider. Needs what `.ci/parts` installs."""
import argparse
import json
import os
import pathlib
import tempfile

import aws
import measure

CUE = '''package shop

import "pravo.dev/providers/hashicorp/aws"

$aws: aws.#Provider & {region: "us-east-1"}

_stage:     *"test" | string @tag(stage)
_retention: *60 | int @tag(retention,type=int)

vpc: $aws.#Resource.aws_vpc & {cidr_block: "10.0.0.0/16", tags: stage: _stage}
subnet: $aws.#Resource.aws_subnet & {vpc_id: vpc.id, cidr_block: "10.0.1.0/24"}
group: $aws.#Resource.aws_security_group & {vpc_id: vpc.id, name: "web"}
bucket: $aws.#Resource.aws_s3_bucket & {"bucket": "shop-\\(_stage)"}
queue: $aws.#Resource.aws_sqs_queue & {name: "orders", message_retention_seconds: _retention}
'''
HCL = '''provider "aws" { region = "us-east-1" }

variable "stage" { default = "test" }
variable "retention" { default = 60 }

resource "aws_vpc" "vpc" {
  cidr_block = "10.0.0.0/16"
  tags       = { stage = var.stage }
}
resource "aws_subnet" "subnet" {
  vpc_id     = aws_vpc.vpc.id
  cidr_block = "10.0.1.0/24"
}
resource "aws_security_group" "group" {
  vpc_id = aws_vpc.vpc.id
  name   = "web"
}
resource "aws_s3_bucket" "bucket" { bucket = "shop-${var.stage}" }
resource "aws_sqs_queue" "queue" {
  name                      = "orders"
  message_retention_seconds = var.retention
}
'''
TYPES = {'vpc': 'aws_vpc', 'subnet': 'aws_subnet', 'group': 'aws_security_group', 'bucket': 'aws_s3_bucket', 'queue': 'aws_sqs_queue'}
# The steps of each file: a command, parameters, and an attribute with its expected value.
FILES = {
    'defaults': [('plan', {}, 'bucket.bucket', 'shop-test')],
    'stages': [('plan', {'stage': 'live'}, 'bucket.bucket', 'shop-live'), ('plan', {'stage': 'demo'}, 'vpc.tags.stage', 'demo')],
    'network': [('apply', {}, 'subnet.cidr_block', '10.0.1.0/24')],
    'queue': [('apply', {}, 'queue.message_retention_seconds', 60), ('apply', {'retention': 120}, 'queue.message_retention_seconds', 120)],
    'change': [('apply', {}, 'group.name', 'web'), ('plan', {'stage': 'live'}, 'vpc.tags.stage', 'live')],
}


def cue_test(name: str, steps: list) -> str:
    def step(command: str, parameters: dict, path: str, value) -> str:
        return f'{{command: "{command}", tags: {json.dumps(parameters)}, expect: values: {path.replace(".", ": ")}: {json.dumps(value)}}}'

    return f'package shop\n\ntests: {name}: steps: [{", ".join(step(*one) for one in steps)}]\n'


def hcl_test(steps: list) -> str:
    def run(index: int, command: str, parameters: dict, path: str, value) -> str:
        variables = ''.join(f'{name} = {json.dumps(given)}\n' for name, given in parameters.items())
        condition = f'{TYPES[path.split(".")[0]]}.{path} == {json.dumps(value)}'
        check = f'assert {{\ncondition = {condition}\nerror_message = "unexpected"\n}}'
        return f'run "step_{index}" {{\ncommand = {command}\nvariables {{\n{variables}}}\n{check}\n}}\n'

    return 'mock_provider "aws" {}\n' + ''.join(run(index, *step) for index, step in enumerate(steps))


def write(directory: pathlib.Path, files: dict[str, str]) -> pathlib.Path:
    directory.mkdir()
    for name, text in files.items():
        (directory / name).write_text(text)
    return directory


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo', type=os.path.abspath)
    parser.add_argument('--times', type=int, default=5)
    options, mirror = parser.parse_args(), os.environ['PRAVO_TEST_PROVIDER_DIR']
    with tempfile.TemporaryDirectory() as scratch:
        cue = write(pathlib.Path(scratch, 'cue'), {'main.cue': CUE} | {f'{name}_test.cue': cue_test(name, steps) for name, steps in FILES.items()})
        hcl = write(pathlib.Path(scratch, 'hcl'), {'main.tf': HCL} | {f'{name}.tftest.hcl': hcl_test(steps) for name, steps in FILES.items()})
        measure.run([options.pravo, 'init', '--approve', '--provider-dir', mirror], cue, aws.ENVIRONMENT)
        measure.run(['terraform', 'init', f'-plugin-dir={mirror}'], hcl, aws.ENVIRONMENT)
        pravo = measure.median([options.pravo, 'test'], cue, options.times, aws.ENVIRONMENT)
        terraform = measure.median(['terraform', 'test', '-no-color'], hcl, options.times, aws.ENVIRONMENT)
    assert '5 passed' in pravo.stdout and '8 passed, 0 failed' in terraform.stdout, pravo.stdout + terraform.stdout
    print('| test | pravo s | terraform s | times faster |\n|---|---|---|---|')
    print(f'| eight steps in five files | {pravo.seconds:.3f} | {terraform.seconds:.2f} | {terraform.seconds / pravo.seconds:.0f} |')


if __name__ == '__main__':
    main()
