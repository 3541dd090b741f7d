#!/usr/bin/env python3
"""Runs the workload from which `.ci/build-static` takes its profile. It needs no network.

usage: training.py PRAVO

The compiler optimises code that never runs here for size, so the workload is broad: the shapes and
commands of matrix.py, a configuration without resources, and CUE's conformance cases.
"""

import re
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from matrix import COMMANDS, MAIN_COMMANDS, Project, Root
from project_shapes import PROJECT_SHAPES
from shapes import SHAPES

HERE = Path(__file__).resolve().parent


def run_commands(pravo: str, shape: str, count: int, names: list[str]) -> None:
    kind = Project if shape in PROJECT_SHAPES else Root
    with tempfile.TemporaryDirectory() as directory:
        root = kind([pravo], Path(directory), shape, count)
        for command in (COMMANDS[name] for name in names if name in kind.commands):
            result = root.measure(command)
            if result.code != int(command.fails):
                sys.exit(f"{shape}: pravo {command.arguments} failed:\n{result.stderr}")


def evaluate_conformance_cases(pravo: str) -> None:
    """Many cases are errors on purpose, so their results do not matter here."""
    with (
        tarfile.open(HERE.parent / "conformance/cue.tar.gz") as archive,
        tempfile.TemporaryDirectory() as directory,
    ):
        for member in archive:
            file = archive.extractfile(member)
            if file and (case := re.search(rb"(?ms)^-- in\.cue --\n(.*?)(^-- |\Z)", file.read())):
                Path(directory, "in.cue").write_bytes(case[1])
                subprocess.run([pravo, "eval", "in.cue"], cwd=directory, capture_output=True)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    pravo = str(Path(sys.argv[1]).resolve())
    for shape in [*SHAPES, *PROJECT_SHAPES]:
        run_commands(pravo, shape, 200, MAIN_COMMANDS)
    run_commands(pravo, "one-per-line", 2000, list(COMMANDS))
    for form in ["json"] * 6 + ["yaml", "cue"]:
        arguments = [pravo, "eval", "--out", form, "training.cue"]
        subprocess.run(arguments, cwd=HERE, stdout=subprocess.DEVNULL, check=True)
    evaluate_conformance_cases(pravo)


if __name__ == "__main__":
    main()
