#!/usr/bin/env python3
"""The kill test on remote states: two checkouts, one store, and a proxy between them.

In each round one checkout applies updates and replacements. At a random piece of its traffic the other checkout starts the same apply, and the first one is
  killed,
  cut      its connection breaks once, so that a request or its answer is lost,
  offline  the store is gone for it from then on, or
  stalled  its traffic is held up until the other one has taken over and finished.
Afterwards every object that the provider made must be recorded or reported as uncertain, every record must have its object, and a plan must be empty.
At the end, a checkout without a cache reads the whole log and must find every transaction that was acknowledged, once.

Then `state prune` and `state restore` are killed, cut, taken offline or stalled at a random write. The other checkout must find the records as they were
(after a restore, all or none), and the same command must finish the work.
"""
import argparse
import collections
import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile
import threading

import stores
from kill import ROOT, known, living, pravo

ACCIDENTS = ['killed', 'cut', 'offline', 'stalled']


class Trial:
    def __init__(self, options, kind, port, directory):
        self.binary, self.counts, self.random = options.pravo, collections.Counter(), random.Random(options.seed)
        self.checkouts = [(directory / name, stores.Proxy(port)) for name in ('one', 'two')]
        self.written_off, self.acknowledged, self.entries, self.writes = set(), [], None, {}
        root = ROOT.replace('COMPONENT', options.component).replace('0, 200', f'0, {options.resources}').replace('>= 10', '>= 2').replace('i-10', 'i-2')
        for checkout, proxy in self.checkouts:
            checkout.mkdir()
            store = stores.settings(kind, proxy.port, r'\(_name)')
            (checkout / 'main.cue').write_text(root.replace('log: "log"', 'log: "../world/log", $allow: fs: [{path: "../world", access: "write"}]') + f'''
_short: *"60s" | string @tag(short)
_name: *"kill" | string @tag(name)
$settings: state: {{{store}, lease: _short, timeout: _short}}
''')
        self.world = directory / 'world'
        self.world.mkdir()
        for checkout, _ in self.checkouts:
            self.must(checkout, 'init', '--approve')
        self.must(checkout, 'apply', '--auto-approve', '-t', 'round=first')

    def run(self, checkout, *arguments):
        done = pravo(self.binary, checkout, *arguments)
        self.note(done.stdout + done.stderr)
        return done

    def must(self, checkout, *arguments):
        done = self.run(checkout, *arguments)
        assert done.returncode == 0, f'{arguments}:\n{done.stdout}{done.stderr}'
        return done.stdout

    def note(self, printed):
        assert 'damaged' not in printed and 'panicked' not in printed, printed
        self.acknowledged += map(int, re.findall(r'Apply complete!.*\[txn (\d+)\]', printed))
        for text, event in [('took over the', 'leases lapsed'), ('has taken over', 'writers fenced'), ('recorded the result', 'recoveries')]:
            self.counts[event] += text in printed

    def disturb(self, accident, apply):
        """Runs the two applies. Without an accident it only measures how many entries an apply writes."""
        (victim, proxy), (rival, _) = self.checkouts
        reached, resumed = threading.Event(), threading.Event()
        # The moment: so many pieces after the write of an entry has begun, or after the start.
        entry = self.random.randrange(self.entries) if accident else float('inf')
        entries, countdown, delay = 0, self.random.randint(1, 3 if entry else 16), self.random.uniform(0, 0.01)

        def passes(piece):
            nonlocal entries, countdown
            entries += b'log/' in piece and (piece.startswith(b'PUT') or b'INSERT' in piece)
            countdown -= entries >= entry
            if countdown > 0:
                return True
            if accident == 'killed':
                threading.Timer(delay, process.kill).start()
            reached.set()
            return resumed.wait() if accident == 'stalled' else accident == 'killed' and delay > 0.005 or accident == 'cut' and countdown < 0

        # Mostly the lock is broken, because waiting for a lease takes time.
        lapses = accident == 'offline' or accident and self.random.random() < 0.2
        proxy.passes = passes
        process = subprocess.Popen([self.binary, *apply, *(['-t', 'short=1s'] if lapses else [])], cwd=victim, text=True,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        while process.poll() is None and not reached.wait(0.05):
            pass
        if reached.is_set():
            self.counts[accident] += 1
            if accident != 'cut' and not lapses:
                self.run(rival, 'state', 'lock', '--break')
            self.run(rival, *apply)
        resumed.set()
        self.note(process.communicate()[0])
        proxy.passes, self.entries = lambda _: True, self.entries or entries

    def round(self, number, accident):
        self.random.shuffle(self.checkouts)
        (victim, _), (rival, _) = self.checkouts
        tag = ['-t', f'round={number}']
        apply = ['apply', '--auto-approve', '--wait', '3m', *tag]
        self.disturb(accident, apply)
        cleared = self.run(victim, *apply)
        ids, uncertain = known(self.binary, rival)
        made = set(living(self.world))
        missing = made - ids - self.written_off
        assert len(missing) <= len(uncertain), f'round {number}, {accident}: lost {missing}\n{cleared.stderr}'
        self.written_off |= missing
        self.counts['reported as uncertain'] += len(uncertain)
        if cleared.returncode != 0:
            self.must(rival, *apply, *(part for address in uncertain for part in ('--retry', address)))
            # Only now: what waits for an uncertain address is not read, so a delete of it that was cut off stays open until here.
            ids, made = known(self.binary, rival)[0], set(living(self.world))
        assert ids == made - self.written_off, f'round {number}, {accident}: the state has {ids}, the provider {made - self.written_off}'
        self.must(rival, 'plan', '--detailed-exitcode', *tag)

    def check_log(self):
        (one, _), (two, _) = self.checkouts
        shutil.rmtree(one / '.pravo/state')
        ended = {run['id'] for run in json.loads(self.must(one, 'state', 'log', '--json'))['transactions'] if run['ended']}
        assert len(set(self.acknowledged)) == len(self.acknowledged) and ended.issuperset(self.acknowledged)
        assert self.must(one, 'state', 'pull') == self.must(two, 'state', 'pull')

    def interrupt(self, accident, command, tags):
        """Runs a command on the whole state. Without an accident it only measures how often that writes."""
        (victim, proxy), (rival, _) = self.checkouts
        reached, resumed, writes = threading.Event(), threading.Event(), 0
        moment = self.random.randint(1, self.writes[command[1]]) if accident else float('inf')
        # Either the request or its answer is held up.
        countdown = self.random.randint(1, 2)

        def passes(piece):
            nonlocal writes, countdown
            writes += b'lease' not in piece and (piece.startswith((b'PUT', b'DELETE')) or any(verb in piece for verb in (b'INSERT', b'UPDATE', b'DELETE F')))
            countdown -= writes >= moment
            if countdown > 0:
                return True
            if accident == 'killed':
                process.kill()
            reached.set()
            return resumed.wait() if accident == 'stalled' else accident == 'cut' and countdown < 0

        proxy.passes = passes
        process = subprocess.Popen([self.binary, *command, *tags, *(['-t', 'short=1s'] if accident == 'offline' else [])], cwd=victim, text=True,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        while process.poll() is None and not reached.wait(0.05):
            pass
        if reached.is_set():
            self.counts[f'{command[1]}s {accident}'] += 1
            if accident == 'stalled':
                self.must(rival, 'state', 'lock', '--break', *tags)
                self.run(rival, *command, *tags)
        resumed.set()
        self.note(process.communicate()[0])
        proxy.passes = lambda _: True
        self.writes.setdefault(command[1], writes)
        self.must(rival, 'state', 'lock', '--break', *tags)

    def contents(self, *tags):
        """The records and the transactions, as a checkout without a cache reads them."""
        checkout = self.checkouts[1][0]
        shutil.rmtree(checkout / '.pravo/state', ignore_errors=True)
        records, log = [json.loads(self.must(checkout, 'state', *what, *tags))[field] for what, field in [(['pull'], 'resources'), (['log', '--json'], 'transactions')]]
        # A restore marks the records as not read.
        return [{**record, 'read_at': None} for record in records], log

    def prune(self, number, accident):
        self.random.shuffle(self.checkouts)
        rival, tag = self.checkouts[1][0], ['-t', f'round=prune{number}']
        self.must(rival, 'apply', '--auto-approve', *tag)
        records, [last, *_] = self.contents()
        command = ['state', 'prune', '--before', str(last['id'])]
        self.interrupt(accident, command, [])
        assert self.contents()[0] == records, f'prune {number}, {accident}: the records have changed'
        self.must(rival, *command)
        now, log = self.contents()
        assert now == records and log[-1] == last, f'prune {number}, {accident}: {log}'
        assert 'Warning: the state' not in self.run(rival, 'state', 'list').stderr
        self.must(rival, 'plan', '--detailed-exitcode', *tag)

    def restore(self, number, accident):
        rival, backup, tags = self.checkouts[1][0], str(self.world.parent / f'{number}.backup'), ['-t', f'name=restored{number}']
        self.must(rival, 'state', 'backup', backup)
        self.interrupt(accident, ['state', 'restore', backup], tags)
        again = self.run(rival, 'state', 'restore', backup, *tags)
        assert again.returncode == 0 or 'is not empty' in again.stderr, again.stderr
        assert self.contents(*tags) == self.contents(), f'restore {number}, {accident}'


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('pravo', type=os.path.abspath)
    parser.add_argument('component', type=os.path.abspath, help='the trace provider')
    parser.add_argument('--store', choices=stores.KINDS, action='append')
    parser.add_argument('--port', type=int, help='of a store that stores.py has started')
    parser.add_argument('--rounds', type=int, default=12)
    parser.add_argument('--history-rounds', type=int, default=12, help='of prune and restore')
    parser.add_argument('--resources', type=int, default=4)
    parser.add_argument('--seed', type=int, default=1)
    options = parser.parse_args()
    stores.isolate()
    for kind in options.store or stores.KINDS:
        store = contextlib.nullcontext(options.port) if options.port else stores.running(kind)
        with store as port, tempfile.TemporaryDirectory() as directory:
            trial = Trial(options, kind, port, pathlib.Path(directory))
            trial.disturb(None, ['apply', '--auto-approve', '-t', 'round=second'])
            for number in range(options.rounds):
                trial.round(number, ACCIDENTS[number % len(ACCIDENTS)])
                if number % 10 == 9:
                    print(f'{kind}: {number + 1} rounds so far', file=sys.stderr)
            trial.check_log()
            # The first prune has the long log of all rounds; the second one is measured.
            trial.must(trial.checkouts[0][0], 'state', 'prune', '--older-than', '0s')
            for number, accident in enumerate([None, *(ACCIDENTS[number % len(ACCIDENTS)] for number in range(options.history_rounds))]):
                trial.prune(number, accident)
                trial.restore(number, accident)
        counts = ', '.join(f'{count} {what}' for what, count in sorted(trial.counts.items()))
        print(f'{kind}: {options.rounds} rounds ({counts}): nothing lost, nothing twice, all converged', flush=True)


main()
