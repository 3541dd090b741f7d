#!/usr/bin/env python3
"""Measures how the cost of each command grows with the number of resources, for each shape in `shapes.py` and `project_shapes.py`.

Prints a Markdown table with a row per shape. A cell has the processor seconds at the larger size, and then how many times the time and the
peak memory have grown from the smaller one. It is bold if either has grown a fifth more than the size, and then the exit code is 1.
"""
import argparse
import os
import re
import shutil
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from measure import Run, run
from project_shapes import PROJECT_SHAPES
from shapes import SHAPES

TOLERANCE = 1.2
TIMED_OUT = 124
PET = '$random.#Resource.random_pet & {length: _words}'
PROVIDERS = 'pravo.dev/providers/hashicorp'
PACKAGES = {'list': 'list', 'strings': 'strings', 'random': f'{PROVIDERS}/random', 'nul': f'{PROVIDERS}/null'}
POLICY = 'package policy\nplan: resources: [string]: after: null | {length?: <100, ...}\n'


@dataclass(frozen=True)
class Edit:
    """How a specification differs from the one that was applied."""
    words: str = '2'
    first: int = 2
    share: float = 1
    name: str = 'pets'
    more: str = ''


@dataclass(frozen=True)
class Command:
    arguments: str
    applied: bool = True
    edit: Edit = Edit()
    # Runs first, and is not measured.
    before: str = ''
    fails: bool = False


APPLY = 'apply --auto-approve'
MOVED = Edit(name='animals', more='animals: $from: "pets"')
COMMANDS = {
    'validate': Command('validate', applied=False),
    'plan-new': Command('plan', applied=False),
    'apply': Command(APPLY, applied=False),
    'plan-same': Command('plan'),
    'plan-one': Command('plan', edit=Edit(first=3)),
    'refresh': Command('plan -refresh=all'),
    'output': Command('output'),
    'destroy': Command('destroy --auto-approve'),
    'eval': Command('eval', applied=False),
    'fmt': Command('fmt .', applied=False),
    'graph': Command('graph', applied=False),
    'errors': Command('validate', applied=False, edit=Edit(words='"two"'), fails=True),
    'missing': Command('plan', applied=False, edit=Edit(words='int'), fails=True),
    'plan-json': Command('plan --json', applied=False),
    'plan-policy': Command('plan --summary --policy policy', applied=False),
    'plan-save': Command('plan --out saved', applied=False),
    'show-saved': Command('show saved', applied=False, before='plan --out saved'),
    'apply-saved': Command('apply --json saved', applied=False, before='plan --out saved'),
    'apply-one': Command(APPLY, edit=Edit(first=3)),
    'replace-all': Command(APPLY, edit=Edit(words='3')),
    'remove-half': Command(APPLY, edit=Edit(share=0.5)),
    'rename': Command('plan', edit=Edit(name='animals')),
    'move': Command(APPLY, edit=MOVED),
    'forget': Command(APPLY, edit=Edit(share=0, more='$forget: ["pets"]')),
    'target': Command('plan --target first', edit=Edit(first=3)),
    'exclude': Command('plan --exclude first', edit=Edit(words='3')),
    'why': Command('why first', edit=Edit(words='3', first=3)),
    'drift': Command('drift'),
    'undo': Command('undo --auto-approve 2', edit=Edit(words='3'), before=APPLY),
    'show': Command('show'),
    'state-list': Command('state list'),
    'state-graph': Command('state graph'),
    'state-pull': Command('state pull'),
    'state-log': Command('state log --json'),
    'state-diff': Command('state diff 1 2', edit=Edit(words='3'), before=APPLY),
    'state-mv': Command('state mv pets animals'),
    'state-rm': Command('state rm pets'),
    'state-backup': Command('state backup saved'),
    'state-prune': Command('state prune --before 2', edit=Edit(first=3), before=APPLY),
    'import': Command('state import-tfstate ../exported.tfstate', applied=False),
}
MAIN_COMMANDS = list(COMMANDS)[:8]
# These commands print every edge, and in these shapes the number of edges is quadratic. Their cells are left empty.
EDGE_LISTS = {'graph', 'state-graph', 'state-pull'}
DENSE_SHAPES = {'all-read-all', 'after-group', 'mixed'}


class Root:
    """A directory with one shape at one size. Each command starts from an empty or a fully applied state."""
    commands = set(COMMANDS) - {'import'}

    def __init__(self, program: list[str], directory: Path, shape: str, count: int) -> None:
        self.program, self.shape, self.count = program, shape, count
        self.directory, self.states = directory / 'root', directory / 'states'
        self.edit: Edit | None = None
        (self.directory / 'policy').mkdir(parents=True)
        (self.directory / 'policy/policy.cue').write_text(POLICY)
        self.write(Edit(share=0))
        run([*program, 'init'], self.directory)
        self.keep_state('empty')

    def write(self, edit: Edit) -> None:
        if edit == self.edit:
            return
        self.edit = edit
        for path in self.directory.glob('*.cue'):
            path.unlink()
        common = f'$random: random.#Provider\n$nul: nul.#Provider\n_words: {edit.words}\nfirst: {PET.replace("_words", str(edit.first))}\n{edit.more}'
        old = 'none' if edit.name == 'pets' else 'pets'
        texts = SHAPES[self.shape](int(self.count * edit.share)) if edit.share else []
        for index, text in enumerate([common, *(text.replace('pets', edit.name).replace('OLD', old).replace('PET', PET) for text in texts)]):
            imports = ''.join(f'import {name} "{path}"\n' for name, path in PACKAGES.items() if re.search(rf'(?<![$\w]){name}\.', text))
            (self.directory / f'f{index}.cue').write_text(f'package bench\n{imports}{text}\n')

    def state_files(self) -> list[Path]:
        return [path for pattern in ('pravo.state*', '.pravo/known-states.json', 'saved') for path in self.directory.glob(pattern)]

    def keep_state(self, name: str) -> None:
        (self.states / name / '.pravo').mkdir(parents=True, exist_ok=True)
        for path in self.state_files():
            shutil.copy(path, self.states / name / path.relative_to(self.directory))

    def pravo(self, arguments: str) -> Run:
        return run([*self.program, *arguments.split()], self.directory, check=False)

    def measure(self, command: Command) -> Run:
        """The run of the command, or the one that failed to prepare it."""
        if command.applied and not (self.states / 'applied').exists() and (applied := self.measure(COMMANDS['apply'])).code:
            return applied
        for path in self.state_files():
            path.unlink()
        shutil.copytree(self.states / ('applied' if command.applied else 'empty'), self.directory, dirs_exist_ok=True)
        self.write(command.edit)
        if command.before and (before := self.pravo(command.before)).code:
            return before
        result = self.pravo(command.arguments)
        if command == COMMANDS['apply'] and not result.code:
            self.keep_state('applied')
        return result


class Project(Root):
    """A Terraform project. It is never edited."""
    commands = {'validate', 'plan-new', 'apply', 'plan-same', 'refresh', 'destroy', 'import'}

    def write(self, edit: Edit) -> None:
        main, module = PROJECT_SHAPES[self.shape]
        entries = ''.join(f'k{index} = {{ name = "n{index}" }}\n' for index in range(self.count))
        (self.directory / 'm').mkdir(exist_ok=True)
        (self.directory / 'm/main.tf').write_text(module)
        (self.directory / 'main.tf').write_text(f'locals {{\nall = {{\n{entries}}}\n}}\n{main}')

    def measure(self, command: Command) -> Run:
        lacks_export = command == COMMANDS['import'] and not (self.directory / '../exported.tfstate').exists()
        if lacks_export and (exported := super().measure(Command('state export-tfstate ../exported.tfstate'))).code:
            return exported
        return super().measure(command)


def cell(command: Command, small: Run, large: Run, growth: float) -> str:
    if TIMED_OUT in (small.code, large.code):
        return '**timed out**'
    if failed := next((one for one in (small, large) if one.code != int(command.fails)), None):
        print(f'{command.arguments} ended with {failed.code}: {failed.stderr[-500:]}', file=sys.stderr)
        return '**failed**'
    time, memory = large.processor / small.processor, large.megabytes / small.megabytes
    text = f'{large.processor:.2f} s, {time:.0f}×, {memory:.0f}×'
    return f'**{text}**' if max(time, memory) > growth * TOLERANCE else text


def row(options: argparse.Namespace, shape: str) -> list[str]:
    program = ['timeout', '--kill-after=5', str(options.timeout), os.path.abspath(options.pravo)]
    kind = Project if shape in PROJECT_SHAPES else Root
    names = [name for name in options.commands if name in kind.commands and not (shape in DENSE_SHAPES and name in EDGE_LISTS)]
    runs: dict[str, list[Run]] = {name: [] for name in names}
    for count in options.sizes:
        with tempfile.TemporaryDirectory() as directory:
            root = kind(program, Path(directory), shape, count)
            for name in names:
                runs[name].append(min((root.measure(COMMANDS[name]) for _ in range(options.times)), key=lambda one: one.processor))
    growth = options.sizes[1] / options.sizes[0]
    return [cell(COMMANDS[name], *runs[name], growth) if name in runs else '' for name in options.commands]


def main() -> int:
    shapes = [*SHAPES, *PROJECT_SHAPES]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo')
    parser.add_argument('--sizes', nargs=2, type=int, default=[1000, 10000], metavar='N')
    parser.add_argument('--shapes', nargs='+', choices=shapes, default=shapes, metavar='SHAPE', help=', '.join(shapes))
    parser.add_argument('--commands', nargs='+', choices=[*COMMANDS, 'all'], default=MAIN_COMMANDS, metavar='COMMAND',
                        help=f'"all", or some of {", ".join(COMMANDS)}; the default is the first eight')
    parser.add_argument('--times', type=int, default=1, help='take the fastest of this many runs')
    parser.add_argument('--timeout', type=int, default=120, help='seconds for each run')
    options = parser.parse_args()
    if 'all' in options.commands:
        options.commands = list(COMMANDS)
    print(f'| {options.sizes[0]:,} to {options.sizes[1]:,} | {" | ".join(options.commands)} |\n|---|{"---|" * len(options.commands)}')
    is_linear = True
    for name in options.shapes:
        cells = row(options, name)
        is_linear &= not any(text.startswith('**') for text in cells)
        print(f'| {name} | {" | ".join(cells)} |', flush=True)
    return 0 if is_linear else 1


if __name__ == '__main__':
    sys.exit(main())
