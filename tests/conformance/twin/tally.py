"""Counts the commands of each tool, since histories also agree if pravo gets nothing to do."""

from collections import Counter
from collections.abc import Iterator

from history import Step
from statefile import objects

# How many commands of each kind pravo must run.
MINIMUMS = {
    "apply": 15,
    "apply -replace": 1,
    "apply -target": 1,
    "apply saved": 1,
    "apply with a moved block": 1,
    "apply with an import block": 1,
    "destroy": 1,
    "failed apply": 2,
    "failed apply with a deposed object": 1,
    "import": 1,
    "plan": 1,
    "state mv": 1,
    "state replace-provider": 1,
    "state rm": 1,
    "taint": 1,
    "untaint": 1,
    "workspace delete": 1,
    "workspace new": 1,
    "workspace select": 1,
}
# Shares of all commands.
MINIMUM_FOR_EACH_TOOL = 0.25
MAXIMUM_OF_EXCEPTIONS = 0.05


def kinds(step: Step) -> Iterator[str]:
    """What a command covers. One that fails does not stand in for one that succeeds."""
    words = 2 if step.arguments[0] in ("state", "workspace") else 1
    command = " ".join(step.arguments[:words])
    if step.code == 1:
        yield f"failed {command}"
        if any("deposed" in it for it in objects(step.states[step.workspace])):
            yield f"failed {command} with a deposed object"
        return
    yield command
    if command == "apply":
        options = {it.split("=")[0] for it in step.arguments}
        yield from (f"apply {it}" for it in options & {"-replace", "-target", "saved"})
        if "has moved to" in step.output or "(moved from" in step.output:
            yield "apply with a moved block"
        if "import.tf" in step.files:
            yield "apply with an import block"


class Tally:
    def __init__(self) -> None:
        self.pravo: Counter[str] = Counter()
        self.terraform: Counter[str] = Counter()
        self.exceptions: Counter[str] = Counter()

    def count(self, step: Step, is_for_pravo: bool, exception: str | None) -> None:
        (self.pravo if is_for_pravo else self.terraform).update(["all", *kinds(step)])
        if exception:
            self.exceptions[exception] += 1

    def add(self, other: "Tally") -> None:
        self.pravo += other.pravo
        self.terraform += other.terraform
        self.exceptions += other.exceptions

    def table(self) -> Iterator[str]:
        yield "pravo  Terraform  commands"
        for kind in sorted(self.pravo + self.terraform):
            yield f"{self.pravo[kind]:5}  {self.terraform[kind]:9}  {kind}"
        for exception, count in sorted(self.exceptions.items()):
            yield f"{0:5}  {count:9}  known to differ: {exception}"

    def gaps(self) -> Iterator[str]:
        for kind, minimum in MINIMUMS.items():
            if self.pravo[kind] < minimum:
                yield f"pravo ran {self.pravo[kind]} of `{kind}`, but must run at least {minimum}"
        total = self.pravo["all"] + self.terraform["all"]
        for name, counts in [("pravo", self.pravo), ("Terraform", self.terraform)]:
            if counts["all"] < MINIMUM_FOR_EACH_TOOL * total:
                yield f"{name} ran only {counts['all']} of {total} commands"
        if self.exceptions.total() > MAXIMUM_OF_EXCEPTIONS * total:
            yield f"{self.exceptions.total()} of {total} commands are known to differ"
