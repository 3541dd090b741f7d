#!/usr/bin/env python3
"""Size and start of each bundled component.

A start is a whole `pravo provider inspect`: the process loads the component, instantiates it and asks for its schema. The first
start takes the native code from the binary; later ones find it in the cache. `pravo version` is what a process costs without a component.
"""
import argparse
import os
import pathlib
import tempfile

from measure import median, run

PROVIDERS = pathlib.Path(__file__).resolve().parents[2] / 'providers-wasm'


def row(pravo, name, times):
    package = f'pravo.dev/providers/{"pravo" if name == "kubernetes" else "hashicorp"}/{name}'
    with tempfile.TemporaryDirectory() as root:
        environment = {'PRAVO_CACHE_DIR': f'{root}/cache', 'KUBECONFIG': os.devnull}
        inspect = [pravo, 'provider', 'inspect', package]
        first, later = run(inspect, root, environment), median(inspect, root, times, environment)
        pathlib.Path(root, 'main.cue').write_text(f'package bench\n\nimport p "{package}"\n\n#Unused: p.#Provider\n')
        run([pravo, 'init', '--approve'], root, environment)
        size = next(pathlib.Path(root, '.pravo').rglob('*.wasm')).stat().st_size
    return f'| {name} | {size / 1024:.0f} KiB | {first.seconds * 1000:.0f} ms | {later.seconds * 1000:.1f} ms | {later.megabytes:.0f} MiB |'


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo', type=os.path.abspath)
    parser.add_argument('--times', type=int, default=9)
    parser.add_argument('--only', nargs='+', metavar='NAME', default=sorted(os.listdir(PROVIDERS)))
    arguments = parser.parse_args()
    print('| component | size | first start | later starts | memory |\n|---|---|---|---|---|')
    for name in arguments.only:
        print(row(arguments.pravo, name, arguments.times), flush=True)
    with tempfile.TemporaryDirectory() as root:
        print(f'\npravo version: {median([arguments.pravo, "version"], root, arguments.times).seconds * 1000:.1f} ms')


if __name__ == '__main__':
    main()
