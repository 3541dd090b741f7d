"""Keeps the twin's histories between runs, since they do not depend on pravo."""

import hashlib
import os
import pickle
from pathlib import Path

from history import Step

SOURCES = [
    "checkouts",
    "configuration",
    "first_day",
    "history",
    "logins",
    "machine",
    "statefile",
    "unsynced",
]


class Recordings:
    def __init__(self, cache: Path, programs: list[Path], providers: list[Path]) -> None:
        digest = hashlib.sha256()
        for name in SOURCES:
            digest.update(Path(__file__).with_stem(name).read_bytes())
        for program in [*programs, *sorted(it for one in providers for it in one.glob("*/*/*/*"))]:
            digest.update(f"{program} {program.stat().st_mtime_ns}".encode())
        self.directory = cache / digest.hexdigest()[:16]
        self.directory.mkdir(parents=True, exist_ok=True)

    def load(self, seed: int) -> list[Step] | None:
        file = self.directory / f"{seed}.pickle"
        return pickle.loads(file.read_bytes()) if file.exists() else None

    def save(self, seed: int, steps: list[Step]) -> None:
        partial = self.directory / f"{seed}.{os.getpid()}"
        partial.write_bytes(pickle.dumps(steps))
        partial.replace(self.directory / f"{seed}.pickle")
