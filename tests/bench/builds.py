#!/usr/bin/env python3
"""Compares builds of pravo with each other, and prints a Markdown table of median milliseconds.

The builds take turns, so that a change in the machine's speed affects them all alike.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile

from measure import Run, run
from opentofu import CUE, STEPS, Tool

SHAPES = {"kubernetes": 1600, "list": 10000, "chain": 10000, "flat": 5000, "templates": 2000}


def print_row(name: str, rounds: list[list[Run]]) -> None:
    """Each round has one run for each build."""
    by_build = zip(*rounds, strict=True)
    medians = (statistics.median(one.seconds for one in runs) for runs in by_build)
    print(f"| {name} |", *(f"{seconds * 1000:.0f} |" for seconds in medians), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("builds", nargs="+", type=os.path.abspath)
    parser.add_argument("--shapes", help="the script that writes CUE files, as for cue.py")
    parser.add_argument("--times", type=int, default=21)
    options = parser.parse_args()
    builds, times = options.builds, range(options.times)
    print("| |", *(f"{build} |" for build in builds))
    print("|---" * (len(builds) + 1) + "|")

    tools = [Tool(build, "main.cue", CUE, [], "-refresh=all") for build in builds]
    rounds = [[tool.lifecycle(2000, 10) for tool in tools] for _ in times]
    for step, name in enumerate(STEPS):
        print_row(name, [[steps[step] for steps in one] for one in rounds])

    if not options.shapes:
        return
    commands = [[build, "eval", "--out", "json"] for build in builds]
    for shape, size in SHAPES.items():
        with tempfile.TemporaryDirectory() as root:
            subprocess.run([sys.executable, options.shapes, shape, str(size), root], check=True)
            print_row(shape, [[run(command, root) for command in commands] for _ in times])


if __name__ == "__main__":
    main()
