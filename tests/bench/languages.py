#!/usr/bin/env python3
"""Size, start and time per resource of the example provider `example/greeting` in several languages.

Build the components with `pravo provider new example/greeting --language …` and `pravo provider build`, or with tests/guests/python/build.sh.
A start is a whole `pravo provider inspect`; the first one compiles the component. Planning a new resource takes two calls, `validate` and
`plan`, and the figure includes pravo's own work. No request is sent. All times are processor times.
"""
import argparse
import json
import os
import tempfile
from pathlib import Path

from measure import median, run

CUE = r'''package bench

import (
	"list"
	"pravo.dev/providers/example/greeting"
)

$greet: greeting.#Provider & {$source: "file:provider.wasm"} & %s
cards: {for i in list.Range(0, %d, 1) {"c\(i)": $greet.#Resource.greeting_card & {name: "n\(i)"}}}
'''


def row(pravo: str, component: Path, resources: int, times: int) -> str:
    with tempfile.TemporaryDirectory() as root:
        environment = {'PRAVO_CACHE_DIR': f'{root}/cache', 'GREETING_TOKEN': 'unused'}
        size = Path(root, 'provider.wasm').write_bytes(component.read_bytes())
        inspect = [pravo, 'provider', 'inspect', 'provider.wasm']
        first, later = run(inspect, root, environment), median(inspect, root, times, environment)
        schema = json.loads(run([*inspect, '--json'], root, environment).stdout)['schema']
        settings = {'endpoint': 'https://api.example.com'} if 'endpoint' in schema['provider']['attributes'] else {}
        plans = []
        for count in (1, resources + 1):
            Path(root, 'main.cue').write_text(CUE % (json.dumps(settings), count))
            run([pravo, 'init', '--approve'], root, environment)
            plans.append(median([pravo, 'plan'], root, times, environment))
    each = (plans[1].processor - plans[0].processor) / resources
    return f'| {component} | {size / 1e6:.1f} MB | {first.processor:.1f} s | {later.processor * 1000:.0f} ms | {each * 1e6:.0f} µs |'


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('pravo', type=os.path.abspath)
    parser.add_argument('components', type=Path, nargs='+')
    parser.add_argument('--resources', type=int, default=2000)
    parser.add_argument('--times', type=int, default=3)
    options = parser.parse_args()
    print('| component | size | first start | later starts | planning one resource |\n|---|---|---|---|---|')
    for component in options.components:
        print(row(options.pravo, component, options.resources, options.times), flush=True)


if __name__ == '__main__':
    main()
