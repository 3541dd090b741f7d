#!/usr/bin/env python3
"""`terragrunt run --all plan` with Terraform and with pravo in its place. Needs what `.ci/parts` installs.

Each unit has two topics of the real AWS provider, and all but the first depend on the first. Objects and states are in moto on loopback.
A variable names moto, because the provider takes seconds to validate an `endpoints` block, which real projects lack.
"""
import argparse
import os
import pathlib
import tempfile
import urllib.request

import aws
import measure

MODULE = """
provider "aws" { region = "us-east-1" }
variable "name" {}
variable "parent" { default = "none" }
resource "aws_sns_topic" "all" {
  count = 2
  name  = "${var.name}-${count.index}"
  tags  = { parent = var.parent }
}
output "topic" { value = aws_sns_topic.all[0].name }
"""
ROOT = """
terraform { source = "../module" }
inputs = { name = path_relative_to_include() }
remote_state {
  backend  = "s3"
  generate = { path = "backend.tf", if_exists = "overwrite" }
  config   = { bucket = "states", key = path_relative_to_include(), region = "us-east-1", use_path_style = true }
}
"""
UNIT = 'include { path = "../root.hcl" }\n'
DEPENDENCY = 'dependency "first" { config_path = "../unit0" }\ninputs = { parent = dependency.first.outputs.topic }\n'


def write_units(root: pathlib.Path, count: int) -> None:
    mirror = os.environ['PRAVO_TEST_PROVIDER_DIR']
    files = {
        'root.hcl': ROOT,
        'module/main.tf': MODULE,
        'terraformrc': f'provider_installation {{\n filesystem_mirror {{ path = "{mirror}" }}\n}}\n',
        **{f'unit{index}/terragrunt.hcl': UNIT + (DEPENDENCY if index else '') for index in range(count)},
    }
    for name, text in files.items():
        (root / name).parent.mkdir(exist_ok=True)
        (root / name).write_text(text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo', type=os.path.abspath)
    parser.add_argument('--units', type=int, default=10)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, aws.moto() as endpoint:
        urllib.request.urlopen(urllib.request.Request(f'{endpoint}/states', method='PUT')).close()
        write_units(pathlib.Path(directory), options.units)
        link = f'{directory}/bin/terraform'
        measure.run([options.pravo, 'link', link], directory)
        environment = {
            **aws.ENVIRONMENT, 'AWS_ENDPOINT_URL': endpoint, 'AWS_ACCESS_KEY_ID': 'test', 'AWS_SECRET_ACCESS_KEY': 'test',
            'TF_CLI_CONFIG_FILE': f'{directory}/terraformrc', 'TG_NON_INTERACTIVE': 'true', 'PRAVO_INIT_APPROVE': 'true',
            'TG_NO_DEPENDENCY_FETCH_OUTPUT_FROM_STATE': 'true',
        }
        for name, program, setup in [('terraform', 'terraform', ['apply']), ('pravo', link, ['init', '-migrate-state', '-force-copy'])]:
            terragrunt = ['terragrunt', 'run', '--all', '--tf-path', program, '--']
            measure.run([*terragrunt, *setup], directory, environment)
            run = measure.run([*terragrunt, 'plan'], directory, environment)
            assert run.stdout.count('No changes') == options.units, run.stdout[-2000:]
            print(f'{name:10} {run.seconds:7.2f} s, {run.processor:7.2f} s of processor time', flush=True)


if __name__ == '__main__':
    main()
