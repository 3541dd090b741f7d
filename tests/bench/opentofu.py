#!/usr/bin/env python3
"""Compares pravo with OpenTofu on the same number of resources, and prints a Markdown table. `tofu` must be on the PATH.

The resources form chains, in which each reads an attribute that the provider computes for the one before.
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

CUE_HEADER = '''package bench

import "pravo.dev/providers/hashicorp/random"

$random: random.#Provider
'''
RANDOM_HEADER = '''terraform {
  required_providers {
    random = { source = "registry.terraform.io/hashicorp/random" }
  }
}
'''
ENVIRONMENT = {'TF_CLI_CONFIG_FILE': str(Path(__file__).resolve().parents[1] / 'terraformrc')}
STEPS = {
    'plan, all to create': (['plan'], 'Plan: %d to add'),
    'apply, all created': (['apply', '-auto-approve'], 'Resources: %d added'),
    'plan, everything refreshed': (['plan', '{refresh_all}'], 'No changes.'),
    'plan, nothing changed': (['plan'], 'No changes.'),
}


@dataclass
class Syntax:
    header: str
    resource: str
    reference: str

    def chains(self, count: int, length: int) -> str:
        inputs = (self.reference % (at - 1) if at % length else f'"v{at}"' for at in range(count))
        return self.header + ''.join(self.resource % numbered for numbered in enumerate(inputs))


CUE = Syntax(CUE_HEADER, 'r%d: $random.#Resource.random_pet & {keepers: before: %s}\n', 'r%d.id')
BUILT_IN = Syntax('', 'resource "terraform_data" "r%d" {\n  input = %s\n}\n', 'terraform_data.r%d.output')
RANDOM = Syntax(RANDOM_HEADER, 'resource "random_pet" "r%d" {\n  keepers = { before = %s }\n}\n', 'random_pet.r%d.id')


@dataclass
class Tool:
    program: str
    file: str
    syntax: Syntax
    init: list[str]
    refresh_all: str

    def lifecycle(self, count: int, length: int) -> list[Run]:
        """Runs the steps in a new directory."""
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, self.file).write_text(self.syntax.chains(count, length))
            run([self.program, 'init', *self.init], directory, ENVIRONMENT)
            runs = []
            for arguments, expected in STEPS.values():
                arguments = [argument.format(refresh_all=self.refresh_all) for argument in arguments]
                runs.append(run([self.program, *arguments, '-no-color'], directory, ENVIRONMENT))
                if expected.replace('%d', str(count)) not in runs[-1].stdout:
                    raise SystemExit(f'{self.program} did not print "{expected}":\n{runs[-1].stdout[-2000:]}')
            return runs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo')
    parser.add_argument('--mirror', help='a directory with the binary of hashicorp/random')
    parser.add_argument('--resources', type=int, default=2000)
    parser.add_argument('--chain', type=int, default=10, help='the length of a chain; 1 for no references')
    parser.add_argument('--times', type=int, default=3)
    options = parser.parse_args()
    syntax, init = (RANDOM, [f'-plugin-dir={os.path.abspath(options.mirror)}']) if options.mirror else (BUILT_IN, [])
    tools = [Tool(os.path.abspath(options.pravo), 'main.cue', CUE, [], '-refresh=all'), Tool('tofu', 'main.tf', syntax, init, '-refresh=true')]
    rounds = [[tool.lifecycle(options.resources, options.chain) for tool in tools] for _ in range(options.times)]
    print(f'| {options.resources:,} resources | pravo s | processor s | OpenTofu s | processor s | times faster |\n|---|---|---|---|---|---|')
    for step, name in enumerate(STEPS):
        ours, theirs = ([runs[step] for runs in of_tool] for of_tool in zip(*rounds))
        seconds, processor = ([statistics.median(getattr(one, figure) for one in runs) for runs in (ours, theirs)] for figure in ('seconds', 'processor'))
        print(f'| {name} | {seconds[0]:.3f} | {processor[0]:.3f} | {seconds[1]:.2f} | {processor[1]:.2f} | {seconds[1] / seconds[0]:.0f} |')


if __name__ == '__main__':
    main()
