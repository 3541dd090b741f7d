"""The rules that the mixed side's files must follow after each command."""

import json
import re
import stat
from collections.abc import Iterator
from dataclasses import dataclass

from machine import UMASK, WORKSPACES, Snapshot
from statefile import HEADER, Entries, Entry, Reader, address, canonical

MISSING = "(missing)"
DEFAULT_MODE = stat.filemode(stat.S_IFREG | 0o666 & ~UMASK)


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
    """The files of one machine, before and after the latest command."""

    def __init__(self) -> None:
        self.reader = Reader()
        self.before = self.after = Snapshot()
        self.step = 0

    def advance(self, snapshot: Snapshot, step: int) -> None:
        self.before, self.after, self.step = self.after, snapshot, step

    def old(self, path: str) -> Entries:
        return self.reader.read(self.before.states.get(path, ""), self.step)

    def new(self, path: str) -> Entries:
        return self.reader.read(self.after.states.get(path, ""), self.step)

    def has_backed_up(self, path: str) -> bool:
        backup = self.after.backups.get(f"{path}.backup", "")
        return bool(backup) and self.reader.read(backup, self.step) == self.old(path)

    def comparable(self, entries: Entries) -> Entries:
        return {key: self.reader.comparable(entry) for key, entry in entries.items()}


def entries(path: str, expected: Entries, found: Entries) -> Iterator[Difference]:
    for key, entry in (found | expected).items():
        name, place = kind(key, entry), f"{key} in {path}"
        if key not in found:
            yield Difference(f"{name}.missing", place, canonical(entry), MISSING)
        elif key not in expected:
            yield Difference(f"{name}.surplus", place, MISSING, canonical(entry))
        else:
            yield from fields(name, place, entry, found[key])


def disagreements(twin: Side, mixed: Side) -> Iterator[Difference]:
    sides = twin, mixed
    expected, found = (" ".join(it for it in s.after.states if WORKSPACES in it) for s in sides)
    if expected != found:
        yield Difference("workspaces", "on disk", expected, found)
    for path in twin.after.states | mixed.after.states:
        yield from entries(path, *(side.comparable(side.new(path)) for side in sides))


def exported(state: Entries) -> Entries:
    """Reduces a state to what pravo can reproduce from its records alone."""
    resources = {key: it for key, it in state.items() if it.get("mode") == "managed"}
    graph: dict[str, set[str]] = {}
    for entry in resources.values():
        block = re.sub(r"\[.*?\]", "", address(entry))
        graph.setdefault(block, set()).update(entry.get("dependencies", []))
    for entry in resources.values():
        reached: set[str] = set()
        frontier = set(entry.get("dependencies", []))
        while frontier := (frontier & graph.keys()) - reached:
            reached |= frontier
            frontier = {it for block in frontier for it in graph[block]}
        entry["dependencies"] = sorted(reached)
        for attribute in entry["attributes"].values():
            if isinstance(attribute, dict):
                attribute.pop("type", None)
        marks = entry.get("sensitive_attributes", [])
        entry["sensitive_attributes"] = [path for path in marks if path[0]["value"] != "output"]
    outputs = {
        key: {"value": it["value"]} for key, it in state.items() if kind(key, it) == "output"
    }
    return resources | outputs


def export_differences(twin: Side, mixed: Side, path: str, export: str) -> Iterator[Difference]:
    expected = exported(twin.comparable(twin.new(path)))
    found = exported(mixed.comparable(mixed.reader.read(export, mixed.step)))
    for key, entry in found.items():
        if key in expected and "dependencies" in entry:
            required = expected[key]["dependencies"]
            entry["dependencies"] = [it for it in entry["dependencies"] if it in required]
    return entries("pravo's export", expected, found)


def triggers(state: str) -> str:
    """Each `triggers_replace` with its type, since Terraform replaces an object if that differs."""
    instances = (it for resource in json.loads(state)["resources"] for it in resource["instances"])
    current = (it["attributes"] for it in instances if "deposed" not in it)
    key = "triggers_replace"
    return canonical({it["id"]: it[key] for it in current if key in it})


def backend(text: str) -> str:
    """The backend that a `.terraform/terraform.tfstate` names."""
    saved = json.loads(text or "{}").get("backend")
    return canonical(saved and [saved["type"], saved["config"]])


def other_files(twin: Side, mixed: Side) -> Iterator[Difference]:
    """Compares backups, backend files and modes."""
    for path in twin.after.states:
        has_changed = twin.comparable(twin.old(path)) != twin.comparable(twin.new(path))
        needs_backup = has_changed and twin.has_backed_up(path)
        if needs_backup and mixed.before.states.get(path) and not mixed.has_backed_up(path):
            yield Difference("backup", path, "the state from before the command", "another or none")
    for path in twin.after.backend_files | mixed.after.backend_files:
        snapshots = twin.after, mixed.before, mixed.after
        expected, old, new = (it.backend_files.get(path, "") for it in snapshots)
        if backend(expected) != backend(new):
            yield Difference("backend.settings", path, backend(expected), backend(new))
        # Only Terraform writes the hash.
        elif '"hash"' in old and backend(old) == backend(new) and old != new:
            yield Difference("backend.written", path, "the same bytes", "others")
    for path, mode in mixed.after.modes.items():
        expected = twin.after.modes.get(path, DEFAULT_MODE)
        if mode != expected:
            yield Difference("mode", path, expected, mode)


def needless_writes(twin: Side, mixed: Side) -> Iterator[Difference]:
    """What the command changed on the mixed side, although it stayed the same in the twin."""
    for path in twin.after.states | mixed.after.states:
        before, after = twin.comparable(twin.old(path)), twin.comparable(twin.new(path))
        old, new = mixed.old(path), mixed.new(path)
        for key, entry in after.items():
            if before.get(key) == entry and key in old and key in new and key != HEADER:
                name, place = f"untouched.{kind(key, entry)}", f"{key} in {path}"
                yield from fields(name, place, old[key], new[key])
        # Terraform sometimes creates an empty state, so pravo may then do so too.
        is_created = twin.after.states.get(path) and not twin.before.states.get(path)
        is_written = mixed.before.states.get(path, "") != mixed.after.states.get(path, "")
        if before == after and is_written and not is_created:
            yield Difference("written", path, "the same bytes", "others")
