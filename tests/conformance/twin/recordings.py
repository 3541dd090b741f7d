"""Keeps the twin's histories between runs, since they do not depend on pravo."""

import hashlib
import json
import os
from dataclasses import asdict
from pathlib import Path

from history import Step

SOURCES = ["checkout.py", "configuration.py", "history.py", "statefile.py"]


class Recordings:
    def __init__(self, cache: Path, terraform: Path, providers: Path) -> None:
        digest = hashlib.sha256()
        for name in SOURCES:
            digest.update(Path(__file__).with_name(name).read_bytes())
        for program in [terraform, *sorted(providers.glob("*/*/*/*"))]:
            digest.update(f"{program} {program.stat().st_mtime_ns}".encode())
        self.directory = cache / digest.hexdigest()[:16]
        self.directory.mkdir(parents=True, exist_ok=True)

    def load(self, seed: int) -> list[Step] | None:
        file = self.directory / f"{seed}.json"
        return [Step(**it) for it in json.loads(file.read_text())] if file.exists() else None

    def save(self, seed: int, steps: list[Step]) -> None:
        partial = self.directory / f"{seed}.{os.getpid()}"
        partial.write_text(json.dumps([asdict(step) for step in steps]))
        partial.replace(self.directory / f"{seed}.json")
