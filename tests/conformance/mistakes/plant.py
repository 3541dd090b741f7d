#!/usr/bin/env python3
"""Plants one ordinary mistake at a time in a module, and notes whether `validate` finds it.

    plant.py record terraform DIRECTORY --count 20 > verdicts.jsonl
    plant.py compare bin/terraform DIRECTORY < verdicts.jsonl

Both work in a copy. The first verdict is for the unchanged module. An edit need not be a mistake,
so the program that has recorded the verdicts is the judge.
"""

import argparse
import json
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

RESOURCE = r"(?<![\w.])(?:(?:data\.)?[a-z]+_\w+|module)\.\w+"

# The text in a pattern's group is replaced. `{}` stands for that text.
KINDS = [
    ("name", r"\b(?:var|local|each|count)\.(\w+)", "{}x"),
    ("function", r"\b([a-z]\w+)\(", "{}x"),
    ("attribute", RESOURCE + r"(?:\[[^][]+\])?\.(\w+)", "{}x"),
    ("field", r"\b(?:(?:var|local)\.\w+|\w+\.value|self|\w+\[0\])\.(\w+)", "{}x"),
    ("missing index", r"\w(\[[^][]+\])\.", ""),
    ("surplus index", r"\b(?:var|local|module|[a-z]+_\w+)\.(\w+)", "{}[0]"),
    ("argument", r"^ +(\w+) +=", "{}x"),
    ("block", r'^ +(?:dynamic ")?(\w+)"? \{$', "{}x"),
    ("missing argument", r'^ +(\w+ += .*[\w")\]])$', ""),
    ("type", r'^ +\w+ += (.*[\w")\]])$', "[{}]"),
    ("variable type", r"^  type += (string|number|bool)$", "list({})"),
]


@dataclass
class Edit:
    kind: str
    file: str
    line: int
    text: str
    is_valid: bool = True


def code_files(directory: Path) -> Iterator[Path]:
    """The files of a module and its tests, and those of the local modules that they call."""
    for path in [*directory.glob("*.tf"), *directory.glob("tests/*.tftest.hcl")]:
        yield path
        for source in re.findall(r'^ *source += "(\./[^"]+)"', path.read_text(), re.MULTILINE):
            yield from code_files(directory / source)


def choose(directory: Path, seed: int, count: int) -> list[Edit]:
    """Takes edits of each kind in turn."""
    edits: dict[str, list[Edit]] = {}
    for path in sorted(set(code_files(directory))):
        for number, line in enumerate(path.read_text().split("\n"), 1):
            if re.match(r" *(#|//|description|source|version|required_version)", line):
                continue
            for kind, pattern, replacement in KINDS:
                for match in re.finditer(pattern, line):
                    text = (
                        line[: match.start(1)] + replacement.format(match[1]) + line[match.end(1) :]
                    )
                    edits.setdefault(kind, []).append(
                        Edit(kind, str(path.relative_to(directory)), number, text)
                    )
    generator = random.Random(seed)
    groups = [generator.sample(group, len(group)) for group in edits.values()]
    generator.shuffle(groups)
    return [group[turn] for turn in range(count) for group in groups if turn < len(group)][:count]


def validate(program: str, directory: Path, edit: Edit) -> subprocess.CompletedProcess[str]:
    path = directory / edit.file
    original = path.read_text()
    lines = original.split("\n")
    lines[edit.line - 1] = edit.text
    path.write_text("\n".join(lines))
    result = subprocess.run(
        [program, "validate", "-no-color"],
        cwd=directory,
        capture_output=True,
        text=True,
        check=False,
    )
    path.write_text(original)
    return result


def record(program: str, directory: Path, seed: int, count: int) -> None:
    first = min(directory.glob("*.tf"))
    unchanged = Edit("unchanged", first.name, 1, first.read_text().split("\n")[0])
    for edit in [unchanged, *choose(directory, seed, count)]:
        edit.is_valid = validate(program, directory, edit).returncode == 0
        print(json.dumps(asdict(edit)), flush=True)


def compare(program: str, directory: Path) -> bool:
    edits = [Edit(**json.loads(line)) for line in sys.stdin]
    wrong: list[Edit] = []
    started = time.monotonic()
    for edit in edits:
        result = validate(program, directory, edit)
        if (result.returncode == 0) != edit.is_valid:
            wrong.append(edit)
            print(f"{edit}\n{result.stderr}", file=sys.stderr)
    caught = sum(not edit.is_valid for edit in edits)
    failures = sum(edit.is_valid for edit in wrong)
    print(
        f"{len(edits) - 1} edits, {caught} mistakes, {len(wrong) - failures} false passes, "
        f"{failures} false failures, {time.monotonic() - started:.0f} s"
    )
    return not wrong


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("mode", choices=["record", "compare"])
    parser.add_argument("program", help="terraform, or a link to pravo")
    parser.add_argument("directory", type=Path)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--count", type=int, default=150)
    options = parser.parse_args()
    program = str(Path(shutil.which(options.program) or options.program).absolute())
    with tempfile.TemporaryDirectory() as place:
        directory = Path(shutil.copytree(options.directory, Path(place, "module"), symlinks=True))
        subprocess.run(
            [program, "init", "-backend=false"],
            cwd=directory,
            stdout=subprocess.DEVNULL,
            check=True,
        )
        if options.mode == "record":
            record(program, directory, options.seed, options.count)
        elif not compare(program, directory):
            sys.exit(1)


if __name__ == "__main__":
    main()
