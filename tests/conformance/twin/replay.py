"""Repeats the twin's history in the mixed checkout, until the two differ."""

import json
import re
import shlex
from collections.abc import Iterator
from difflib import unified_diff
from fnmatch import fnmatch

from checkout import Checkout, Result, States, Tool
from comparison import Difference, Side, disagreements, needless_writes
from history import Step
from statefile import address, objects
from tally import Tally

# Terraform refuses these commands, and pravo carries them out.
REFUSALS = {
    "Cannot move module.": "a move of a whole module",
    "Moved resource instances excluded by targeting": "a target that excludes a move",
}


def describe(result: Result) -> str:
    lines = re.sub(r"\x1b\[[0-9;]*m", "", result.output).splitlines() if result.code else []
    start = next((number for number, line in enumerate(lines) if "Error" in line), 0)
    return "\n        ".join([str(result.code), *lines[start : start + 12]])


def edits(old: dict[str, str], new: dict[str, str]) -> Iterator[str]:
    for name in sorted(old.keys() | new.keys()):
        if old.get(name) != new.get(name):
            yield name if name in new else f"{name} is removed"
            before, after = (files.get(name, "").splitlines() for files in (old, new))
            yield from list(unified_diff(before, after, lineterm=""))[2:]


def provisioned(step: Step) -> list[str]:
    """The first line of each block that has a provisioner."""
    blocks = step.files["main.tf"].split("\n}\n")
    return [block.splitlines()[0] for block in blocks if "provisioner" in block]


def creating_first(text: str) -> list[str]:
    return [address(it) for it in objects(text) if it.get("create_before_destroy")]


def changes_only_a_type(old: str, new: str) -> bool:
    """Whether a `triggers_replace` has the same value with another type."""
    before, after = (
        {address(it): it["attributes"].get("triggers_replace") for it in objects(text)}
        for text in (old, new)
    )
    pairs = ((before.get(key), it) for key, it in after.items())
    return any(a and b and a != b and a["value"] == b["value"] for a, b in pairs)


def known_difference(step: Step, before: States) -> str | None:
    """Which of the README's exceptions leaves the command to Terraform, if any."""

    old, new = (states.get(step.workspace, "") for states in (before, step.states))

    def derived(text: str) -> object:
        data = [it for it in objects(text) if it["mode"] == "data"]
        return data, creating_first(text), json.loads(text or "{}").get("outputs", {})

    if step.arguments[:3] == ["workspace", "delete", "-force"]:
        return "workspace delete -force"
    if step.arguments[0] == "import":
        return "an import that updates more" if derived(old) != derived(new) else None
    is_targeted = any(it.startswith("-target") for it in step.arguments)
    if is_targeted and any(f"{it}: Destroying" in step.output for it in creating_first(new)):
        return "a target that inherits create_before_destroy"
    if changes_only_a_type(old, new):
        return "another type of triggers_replace"
    if "Cycle: " in step.output and "destroy deposed" in step.output:
        return "a cycle through a deposed object"
    return next((name for text, name in REFUSALS.items() if text in step.output), None)


class Replay:
    def __init__(self, checkout: Checkout, pravo: Tool, terraform: Tool, verbose: bool) -> None:
        self.checkout = checkout
        self.pravo = pravo
        self.terraform = terraform
        self.verbose = verbose
        self.twin, self.mixed = Side(), Side()
        self.twin.advance({"default": ""}, 0)
        self.has_used_workspaces = False
        self.approved: list[str] = []
        self.log: list[str] = []
        self.tally = Tally()

    def first_differences(self, steps: list[Step], ignored: list[str]) -> list[Difference]:
        for number, step in enumerate(steps, 1):
            for found in self.commands(number, step):
                if left := [it for it in found if not any(fnmatch(it.field, p) for p in ignored)]:
                    return left
        return []

    def commands(self, number: int, step: Step) -> Iterator[list[Difference]]:
        """Runs the commands of a step, and yields the differences after each."""
        checkout = self.checkout
        tool, other = self.pravo, self.terraform
        exception = known_difference(step, self.twin.after)
        is_for_pravo = step.is_for_pravo and not exception
        self.tally.count(step, is_for_pravo, exception)
        if not is_for_pravo:
            tool, other = other, tool
        if self.verbose:
            self.log += [f"      {line}" for line in edits(checkout.files, step.files)]
        checkout.write(step.files)

        # pravo's `init` also approves provisioners.
        repeats_init = is_for_pravo and (step.repeats_init or provisioned(step) != self.approved)
        if repeats_init:
            self.approved = provisioned(step)
        if repeats_init or not checkout.is_initialised(tool, step.requirements):
            self.log.append(f"    {tool.name} init")
            result = checkout.init(tool, step.requirements)
            yield self.check(number, tool, Result(0, ""), result, self.twin.after)

        result = checkout.run(tool, step.arguments)
        shown = [it for it in step.arguments if self.verbose or not it.startswith("-var=")]
        self.log.append(f"{number:2}. {tool.name} {shlex.join(shown)}  # exit {result.code}")
        # Both tools may fail, but for different reasons.
        self.log += [f"      {line}" for line in re.findall("Error: .*", describe(result))[:1]]
        yield self.check(number, tool, Result(step.code, step.output), result, step.states)

        checkout.select(other, step.workspace)
        self.has_used_workspaces |= len(step.states) > 1
        if self.has_used_workspaces and checkout.is_initialised(self.pravo, step.requirements):
            listed = checkout.run(self.pravo, ["workspace", "list"]).output
            expected = " ".join(f"* {it}" if it == step.workspace else it for it in step.states)
            if listed.split() != expected.split():
                yield [Difference("workspaces", "pravo's list", expected, " ".join(listed.split()))]
            if checkout.states() != self.mixed.after:
                yield [Difference("written", "`workspace list`", "the same bytes", "others")]

    def check(
        self, number: int, tool: Tool, expected: Result, found: Result, states: States
    ) -> list[Difference]:
        self.twin.advance(states, number)
        self.mixed.advance(self.checkout.states(), number)
        try:
            differences = list(disagreements(self.twin, self.mixed))
            if tool == self.pravo:
                differences += needless_writes(self.twin, self.mixed)
        except (KeyError, ValueError) as error:
            return [Difference("unreadable", "a state", "Terraform's format", repr(error))]
        if expected.code != found.code:
            # Any other difference only follows from this one.
            return [Difference("exit", tool.name, describe(expected), describe(found))]
        return differences
