#!/usr/bin/env -S python3 -B
"""Compares a project that pravo and Terraform share with a twin that only Terraform touches."""

import argparse
import os
import shutil
import sys
import tempfile
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from checkouts import CheckoutHistory
from comparison import Difference
from first_day import (
    FailedUpdateHistory,
    ProviderSettingsHistory,
    running_moto,
    vault_with_reader,
)
from history import History
from logins import LoginHistory, running_vault
from machine import Machine, install
from recordings import Recordings
from replay import FailedUpdateReplay, LoginReplay, Replay, UnsyncedReplay
from tally import (
    FAILED_UPDATE_MINIMUMS,
    LOGIN_MINIMUMS,
    MINIMUMS,
    SETTINGS_MINIMUMS,
    UPGRADE_MINIMUMS,
    Tally,
)
from unsynced import UnsyncedHistory

# The seeds take these in turn.
FAMILIES: list[tuple[type[History], type[Replay]]] = [
    (History, Replay),
    (CheckoutHistory, Replay),
    (CheckoutHistory, Replay),
    (UnsyncedHistory, UnsyncedReplay),
]
# Each seed that this divides has an upgrade. It shares no factor with the number of families.
UPGRADES = 3


def program(name: str) -> Path:
    if found := shutil.which(name):
        return Path(found).absolute()
    raise argparse.ArgumentTypeError(f"{name} is not a program")


def seeds(text: str) -> list[int]:
    ranges = [part.split("-", 1) for part in text.split(",")]
    found = {seed for ends in ranges for seed in range(int(ends[0]), int(ends[-1]) + 1)}
    if not found:
        raise argparse.ArgumentTypeError(f"the range {text} is empty")
    return sorted(found)


@dataclass
class Suite:
    """The histories that a run plays, and what they need."""

    families: list[tuple[type[History], type[Replay]]]
    minimums: dict[str, int]
    # The mirror with the provider of the server.
    mirror: Path | None = None
    # Runs a server for one side of one history.
    server: Callable[[Machine], AbstractContextManager[object]] = nullcontext


def chosen_suite(options: argparse.Namespace) -> Suite:
    if options.logins:
        server = partial(running_vault, program("vault"))
        return Suite([(LoginHistory, LoginReplay)], LOGIN_MINIMUMS, options.logins, server)
    if options.failures:
        server = partial(vault_with_reader, program("vault"))
        family = FailedUpdateHistory, FailedUpdateReplay
        return Suite([family], FAILED_UPDATE_MINIMUMS, options.failures, server)
    if options.settings:
        server = partial(running_moto, program("moto_server"))
        return Suite(
            [(ProviderSettingsHistory, Replay)], SETTINGS_MINIMUMS, options.settings, server
        )
    return Suite(FAMILIES, MINIMUMS)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("pravo", type=program)
    add("terraform", type=program, help="the real terraform or tofu")
    add("seeds", type=seeds, help="such as 0-199 or 3,7,10-12")
    mirror = os.environ.get("PRAVO_TEST_ORIGINAL_PROVIDER_DIR")
    add(
        "--providers",
        type=Path,
        default=mirror,
        required=not mirror,
        help="a mirror with local, null and random (default: PRAVO_TEST_ORIGINAL_PROVIDER_DIR)",
    )
    add("--older", type=program, help="an older release, from which some histories upgrade")
    suites = parser.add_mutually_exclusive_group()
    for name, text in [
        ("--logins", "play logins, with Vault's provider there"),
        ("--failures", "play failed updates, with Vault's provider there"),
        ("--settings", "play changes of default_tags, with the AWS provider there"),
    ]:
        suites.add_argument(name, type=Path, metavar="MIRROR", help=text)
    add("--jobs", type=int, default=os.cpu_count(), help="how many histories run at once")
    add("--cache", type=Path, help="a directory for the twin's results")
    add("--keep", type=Path, help="a directory for the checkouts of failed histories")
    add("--ignore", action="append", default=[], metavar="FIELD", help="may contain *, and repeat")
    add("--check-coverage", action="store_true", help="fail if the histories try too little")
    add("--verbose", action="store_true", help="also show edits, variables and all differences")
    return parser.parse_args()


class Oracle:
    def __init__(self, options: argparse.Namespace, suite: Suite, root: Path) -> None:
        self.options = options
        self.root = root
        self.suite = suite
        providers = [it.absolute() for it in [options.providers, suite.mirror] if it]
        self.pravo, self.terraform = install(root, options.pravo, options.terraform, providers)
        programs = [it for it in [options.terraform, options.older] if it]
        # Two suites may use the same providers, and give the same seed different histories.
        cache = (options.cache or root) / suite.families[0][0].__name__
        self.recordings = Recordings(cache, programs, providers)

    def judge(self, seed: int) -> tuple[list[str], Tally, list[Difference]]:
        """The commands of a history up to the first that fails, their tally and the differences."""
        directory = self.root / str(seed)
        new_history, new_replay = self.suite.families[seed % len(self.suite.families)]
        older = self.options.older if seed % UPGRADES == 0 else None
        terraform = replace(self.terraform, older=older)
        steps = self.recordings.load(seed)
        if steps is None:
            twin = Machine(directory / "twin")
            with self.suite.server(twin):
                steps = new_history(seed, twin, terraform).record()
            self.recordings.save(seed, steps)
            shutil.rmtree(directory)
        mixed = Machine(directory / "mixed")
        replay = new_replay(mixed, self.pravo, terraform, self.options.ignore, self.options.verbose)
        with self.suite.server(mixed):
            differences = replay.first_differences(steps)
        if differences and self.options.keep:
            for name, side in [("twin", replay.twin), ("mixed", replay.mixed)]:
                for moment, snapshot in [("before", side.before), ("after", side.after)]:
                    for path, text in snapshot.states.items():
                        file = directory / f"{name}.{moment}" / path
                        file.parent.mkdir(parents=True, exist_ok=True)
                        file.write_text(text)
            replay.log.append(f"Kept in {directory}")
        else:
            shutil.rmtree(directory)
        return replay.log, replay.tally, differences


def run(options: argparse.Namespace, root: Path) -> int:
    by_field: dict[str, list[int]] = defaultdict(list)
    failures = 0
    total = Tally()
    suite = chosen_suite(options)
    with ThreadPoolExecutor(options.jobs) as pool:
        verdicts = pool.map(Oracle(options, suite, root).judge, options.seeds)
        for seed, (log, tally, differences) in zip(options.seeds, verdicts, strict=True):
            total.add(tally)
            if not differences:
                continue
            failures += 1
            print(f"Seed {seed}:", *log, sep="\n  ")
            examples = {it.field: it for it in differences}
            for it in differences if options.verbose else examples.values():
                print(f"  {it.field}: {it.place}")
                print(f"    expected {it.expected}\n    found    {it.found}")
            print(flush=True)
            for field in examples:
                by_field[field].append(seed)
    print(*total.table(), sep="\n", end="\n\n")
    for field, failed in sorted(by_field.items(), key=lambda item: -len(item[1])):
        print(f"{len(failed):4}  {field}: {','.join(map(str, failed))}")
    print(f"{len(options.seeds) - failures} of {len(options.seeds)} histories agree.")
    # A history that fails is cut short, so its commands would be missed.
    minimums = suite.minimums
    if options.older:
        minimums = minimums | UPGRADE_MINIMUMS
    gaps = list(total.gaps(minimums)) if options.check_coverage and not failures else []
    for gap in gaps:
        print(f"Too little coverage: {gap}.")
    return 1 if failures or gaps else 0


def main() -> int:
    options = parse_options()
    if options.keep:
        options.keep.mkdir(parents=True, exist_ok=True)
        return run(options, Path(tempfile.mkdtemp(prefix="run-", dir=options.keep)).absolute())
    with tempfile.TemporaryDirectory(prefix="twin-") as root:
        return run(options, Path(root))


if __name__ == "__main__":
    sys.exit(main())
