#!/usr/bin/env python3
"""Compares pravo's `fmt` with Terraform's on the files below a directory, which stay unchanged.

The first round takes the files as they are. Each further round disturbs their white space, with the
number of the round as its seed. That may also change a string or break the syntax, in which case
both programs have to refuse the file. The exit code is 1 if any result differs.
"""

import argparse
import os
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path

SUFFIXES = (".tf", ".tfvars", ".tftest.hcl", ".tfmock.hcl")
ENVIRONMENT = {
    "CHECKPOINT_DISABLE": "1",
    "PRAVO_AS_TERRAFORM": "true",
    "TF_CLI_CONFIG_FILE": os.devnull,
}
# Formatting changes this line, which tells a refused file from one that was already formatted.
WITNESS = b" # witness\n"
BOM = b"\xef\xbb\xbf"
BLANKS = (b"", b" ", b" ", b"   ", b"\t", b" \t ")


def disturb(text: bytes, rng: random.Random) -> bytes:
    def sometimes(pattern: bytes, share: float, *replacements: bytes) -> None:
        nonlocal text
        text = re.sub(
            pattern,
            lambda found: (
                found.expand(rng.choice(replacements)) if rng.random() < share else found[0]
            ),
            text,
        )

    sometimes(rb"(?m)^[ \t]*", 0.7, *BLANKS)
    sometimes(rb"(?<=\S)[ \t]+", 0.5, *BLANKS[1:])
    sometimes(rb" *(==|=>|[!<>]=|[=,?(\[\])]) *", 0.3, rb"\1", rb" \1", rb"\1 ", rb"  \1\t")
    sometimes(rb"[$%]\{~?|~?\}", 0.2, rb"\g<0> ")
    sometimes(rb'(?m)^[^"#\n]*\w(?=\.[a-z])', 0.1, rb"\g<0> ")
    sometimes(rb'(?m)^[^"#/\n]*[(\[]', 0.1, rb"\g<0>\n", rb"\g<0> # note\n", rb"\g<0>/* note */")
    sometimes(
        rb'(?m)(?<=[]{}",)])$', 0.2, b" ", b"\t", b"\n", b"# note", b"  // note", b" /* note */"
    )
    sometimes(rb"\n\n", 0.3, b"\n", b"\n \n")
    if rng.random() < 0.1:
        text = text.replace(b"\r\n", b"\n").replace(b"\n", b"\r\n")
    return text.rstrip(b"\r\n") if rng.random() < 0.1 else text


def with_witness(text: bytes) -> bytes:
    return BOM + WITNESS + text.removeprefix(BOM) if text.startswith(BOM) else WITNESS + text


def formatted(program: str, texts: dict[Path, bytes]) -> dict[Path, bytes | None]:
    """What one run of a program makes of each text, or None if it refuses it."""
    with tempfile.TemporaryDirectory() as directory:
        files = {path: Path(directory, f"{number}.tf") for number, path in enumerate(texts)}
        for path, file in files.items():
            file.write_bytes(texts[path])
        command = [program, "fmt", "-recursive"]
        ran = subprocess.run(
            command, cwd=directory, env=os.environ | ENVIRONMENT, capture_output=True, check=False
        )
        if ran.returncode not in (0, 2):
            errors = ran.stderr.decode(errors="replace")[-2000:]
            sys.exit(f"{program} exited with {ran.returncode}:\n{errors}")
        results = {path: file.read_bytes() for path, file in files.items()}
    return {path: None if result == texts[path] else result for path, result in results.items()}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--pravo", default="target/release/pravo", type=os.path.abspath)
    parser.add_argument("--terraform", default="terraform", help="the real program, or tofu")
    parser.add_argument("--rounds", default=3, type=int)
    parser.add_argument(
        "--keep", type=Path, help="a directory for the inputs and results that differ"
    )
    options = parser.parse_args()

    paths = sorted(
        path
        for path in options.directory.rglob("*")
        if path.name.endswith(SUFFIXES) and path.is_file()
    )
    if not paths:
        sys.exit(f"there are no files to format in {options.directory}")
    differences = 0
    for seed in range(options.rounds):
        rng = random.Random(seed)
        texts = {
            path: with_witness(disturb(path.read_bytes(), rng) if seed else path.read_bytes())
            for path in paths
        }
        theirs, ours = formatted(options.terraform, texts), formatted(options.pravo, texts)
        different = [path for path in paths if ours[path] != theirs[path]]
        refused = sum(ours[path] is None and theirs[path] is None for path in paths)
        equal = len(paths) - refused - len(different)
        print(
            f"round {seed}: {equal} equal, {refused} refused by both, {len(different)} different",
            flush=True,
        )
        for path in different:
            differences += 1
            print(f"  {differences}: {path}")
            if options.keep:
                options.keep.mkdir(parents=True, exist_ok=True)
                for name, text in (
                    ("input", texts[path]),
                    ("terraform", theirs[path]),
                    ("pravo", ours[path]),
                ):
                    (options.keep / f"{differences}.{name}").write_bytes(text or b"refused\n")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())
