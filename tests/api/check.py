"""Compares the API in a directory of rustdoc's JSON with the listings in `released`."""

import argparse
import json
import sys
from pathlib import Path

from listing import listings

RELEASED = Path(__file__).with_name("released")

# Only the SDK and the documented library may gain items. The SDK offers `ResourceFeatures`,
# with its `Relations`.
MAY_GROW = (
    "pravo_sdk::",
    "pravo_sdk_macros::",
    "pravo_workspace::",
    "pravo_model::schema::ResourceFeatures::",
    "pravo_model::schema::Relation",
)


def path_of(line: str) -> str:
    return line.split(" ", 1)[0]


def is_implementation(line: str) -> bool:
    return line.split(" ")[1].startswith("impl")


def problems(released: set[str], current: set[str]) -> list[str]:
    removed = released - current
    changed_paths = {path_of(line) for line in removed}
    found = []
    for line in sorted(released ^ current, key=lambda line: (path_of(line), line in current, line)):
        if line in removed:
            found.append(f"released: {line}")
        elif path_of(line) in changed_paths:
            found.append(f"     now: {line}")
        # Any type may gain a trait, because a derived implementation cannot be hidden.
        elif not line.startswith(MAY_GROW) and not is_implementation(line):
            found.append(f"     new: {line}")
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--release", action="store_true", help="add the new items to the listings")
    arguments = parser.parse_args()

    files = arguments.directory.glob("*.json")
    current = listings([json.loads(file.read_bytes()) for file in files])
    released = {line for file in RELEASED.glob("*.txt") for line in file.read_text().splitlines()}
    if found := problems(released, set().union(*current.values())):
        print("\n".join(found), flush=True)
        sys.exit(
            "\napi: restore what was released, and make what is new pub(crate) or #[doc(hidden)].\n"
            'See "The API" in CONTRIBUTING.md.'
        )
    if arguments.release:
        for crate, lines in current.items():
            if lines:
                (RELEASED / f"{crate}.txt").write_text("\n".join(sorted(lines)) + "\n")
    count = sum(not is_implementation(line) for line in released)
    print(f"api: all {count} released items are intact, and no internal crate has a new one")


if __name__ == "__main__":
    main()
