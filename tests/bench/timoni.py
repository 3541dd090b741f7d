#!/usr/bin/env python3
"""Compares `pravo eval` with `cue export` on published Timoni modules, and prints a Markdown table. `cue` must be on the PATH.

Both print the objects of each module with its default values, and must print the same JSON. The table has medians.
"""
import argparse
import json
import os
from pathlib import Path

from measure import median

TAGS = ['name=bench', 'namespace=bench', 'mv=1.0.0', 'kv=1.34.0']
ARGUMENTS = ['--out', 'json', '-e', 'timoni.apply', *(word for tag in TAGS for word in ('-t', tag))]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo', type=os.path.abspath)
    parser.add_argument('catalog', type=Path, help='a checkout of https://github.com/timonish/catalog')
    parser.add_argument('modules', nargs='*', help='the default is all')
    parser.add_argument('--times', type=int, default=3)
    options = parser.parse_args()
    modules = options.catalog / 'modules'
    print('| module | pravo s | MB | cue s | MB | times faster |\n|---|---|---|---|---|---|')
    for name in options.modules or sorted(os.listdir(modules)):
        ours, theirs = (median([*command, *ARGUMENTS], modules / name, options.times) for command in ([options.pravo, 'eval'], ['cue', 'export']))
        if json.loads(ours.stdout) != json.loads(theirs.stdout):
            raise SystemExit(f'pravo and cue print different objects for {name}')
        print(f'| {name} | {ours.seconds:.3f} | {ours.megabytes:.0f} | {theirs.seconds:.2f} | {theirs.megabytes:.0f} '
              f'| {theirs.seconds / ours.seconds:.1f} |', flush=True)


if __name__ == '__main__':
    main()
