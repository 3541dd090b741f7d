"""The rules that the mixed checkout's states must follow after each command."""

from collections.abc import Iterator
from dataclasses import dataclass

from checkout import States
from statefile import HEADER, Entries, Entry, Reader, canonical

MISSING = "(missing)"


@dataclass
class Difference:
    field: str
    place: str
    expected: str
    found: str


def kind(key: str, entry: Entry) -> str:
    if key == HEADER:
        return "file"
    if key.startswith("output."):
        return "output"
    if "deposed" in entry:
        return "deposed"
    return "data" if entry["mode"] == "data" else "resource"


def fields(name: str, place: str, expected: Entry, found: Entry) -> Iterator[Difference]:
    for key in sorted(expected.keys() | found.keys()):
        left, right = (canonical(it[key]) if key in it else MISSING for it in (expected, found))
        if left == right:
            continue
        # The keys within a value or a type are the project's, and would scatter the summary.
        is_nested = all(isinstance(it.get(key), dict) for it in (expected, found))
        if is_nested and key not in ("value", "type"):
            yield from fields(f"{name}.{key}", place, expected[key], found[key])
        else:
            yield Difference(f"{name}.{key}", place, left, right)


class Side:
    """The states of one checkout, before and after the latest command."""

    def __init__(self) -> None:
        self.reader = Reader()
        self.before: States = {}
        self.after: States = {}
        self.step = 0

    def advance(self, states: States, step: int) -> None:
        self.before, self.after, self.step = self.after, states, step

    def old(self, workspace: str) -> Entries:
        return self.reader.read(self.before.get(workspace, ""), self.step)

    def new(self, workspace: str) -> Entries:
        return self.reader.read(self.after.get(workspace, ""), self.step)

    def comparable(self, entries: Entries) -> Entries:
        return {key: self.reader.comparable(entry) for key, entry in entries.items()}


def disagreements(twin: Side, mixed: Side) -> Iterator[Difference]:
    if twin.after.keys() != mixed.after.keys():
        yield Difference("workspaces", "on disk", " ".join(twin.after), " ".join(mixed.after))
    for workspace in twin.after:
        expected, found = (side.comparable(side.new(workspace)) for side in (twin, mixed))
        for key, entry in (found | expected).items():
            name, place = kind(key, entry), f"{key} in {workspace}"
            if key not in found:
                yield Difference(f"{name}.missing", place, canonical(entry), MISSING)
            elif key not in expected:
                yield Difference(f"{name}.surplus", place, MISSING, canonical(entry))
            else:
                yield from fields(name, place, entry, found[key])


def needless_writes(twin: Side, mixed: Side) -> Iterator[Difference]:
    """What the command changed in the mixed checkout, although it stayed the same in the twin."""
    for workspace, text in twin.after.items():
        before, after = twin.comparable(twin.old(workspace)), twin.comparable(twin.new(workspace))
        old, new = mixed.old(workspace), mixed.new(workspace)
        for key, entry in after.items():
            if before.get(key) == entry and key in old and key in new and key != HEADER:
                name, place = f"untouched.{kind(key, entry)}", f"{key} in {workspace}"
                yield from fields(name, place, old[key], new[key])
        # Terraform sometimes creates an empty state, so pravo may then do so too.
        is_created = text and not twin.before.get(workspace)
        is_written = mixed.before.get(workspace, "") != mixed.after.get(workspace, "")
        if before == after and is_written and not is_created:
            yield Difference("written", f"the state of {workspace}", "the same bytes", "others")
