#!/usr/bin/env python3
"""Compares pravo with OpenTofu on the same number of resources, and prints a Markdown table. `tofu` must be on the PATH.

pravo manages `random_pet` resources with its bundled provider. OpenTofu manages `terraform_data`, which needs no provider and is its fastest
case, or with `--mirror` also `random_pet`. conda-forge has `opentofu` and `terraform-provider-random`. The table has medians.
"""
import argparse
import os
import statistics
import tempfile
from dataclasses import dataclass
from pathlib import Path

from measure import Run, run

CUE = r'''package bench

import (
	"list"
	"pravo.dev/providers/hashicorp/random"
)

$random: random.#Provider
pets: {for i in list.Range(0, %d, 1) {"p\(i)": $random.#Resource.random_pet & {length: 2}}}
'''
BUILT_IN = '''resource "terraform_data" "pets" {
  count = %d
  input = 2
}
'''
RANDOM = '''terraform {
  required_providers {
    random = { source = "registry.terraform.io/hashicorp/random" }
  }
}

resource "random_pet" "pets" {
  count  = %d
  length = 2
}
'''
ENVIRONMENT = {'TF_CLI_CONFIG_FILE': str(Path(__file__).resolve().parents[1] / 'terraformrc')}
STEPS = {
    'plan, all to create': (['plan'], 'Plan: %d to add'),
    'apply, all created': (['apply', '-auto-approve'], 'Resources: %d added'),
    'plan, nothing changed': (['plan'], 'No changes.'),
}


@dataclass
class Tool:
    program: str
    file: str
    text: str
    init: list[str]

    def lifecycle(self, count: int) -> list[Run]:
        """Runs the steps in a new directory."""
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, self.file).write_text(self.text % count)
            run([self.program, 'init', *self.init], directory, ENVIRONMENT)
            runs = []
            for arguments, expected in STEPS.values():
                runs.append(run([self.program, *arguments, '-no-color'], directory, ENVIRONMENT))
                if expected.replace('%d', str(count)) not in runs[-1].stdout:
                    raise SystemExit(f'{self.program} did not print "{expected}":\n{runs[-1].stdout[-2000:]}')
            return runs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo')
    parser.add_argument('--mirror', help='a directory with the binary of hashicorp/random')
    parser.add_argument('--resources', type=int, default=2000)
    parser.add_argument('--times', type=int, default=3)
    options = parser.parse_args()
    text, init = (RANDOM, [f'-plugin-dir={os.path.abspath(options.mirror)}']) if options.mirror else (BUILT_IN, [])
    tools = [Tool(os.path.abspath(options.pravo), 'main.cue', CUE, []), Tool('tofu', 'main.tf', text, init)]
    rounds = [[tool.lifecycle(options.resources) for tool in tools] for _ in range(options.times)]
    print(f'| {options.resources:,} resources | pravo s | processor s | OpenTofu s | processor s | times faster |\n|---|---|---|---|---|---|')
    for step, name in enumerate(STEPS):
        ours, theirs = ([runs[step] for runs in of_tool] for of_tool in zip(*rounds))
        seconds, processor = ([statistics.median(getattr(one, figure) for one in runs) for runs in (ours, theirs)] for figure in ('seconds', 'processor'))
        print(f'| {name} | {seconds[0]:.3f} | {processor[0]:.3f} | {seconds[1]:.2f} | {processor[1]:.2f} | {seconds[1] / seconds[0]:.0f} |')


if __name__ == '__main__':
    main()
