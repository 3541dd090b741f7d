"""Repeats the twin's history on the mixed side, until the two differ."""

import json
import re
import shlex
from collections.abc import Iterator
from dataclasses import replace
from difflib import unified_diff
from fnmatch import fnmatch

from comparison import (
    Difference,
    Side,
    disagreements,
    export_differences,
    needless_writes,
    other_files,
    triggers,
)
from history import MIGRATE, Step, Stop
from known import known_difference
from machine import Event, Machine, Result, Snapshot, Tool
from tally import (
    AFTER_FAILED_UPDATE,
    AFTER_UPGRADE,
    BEFORE_UPGRADE,
    SKIPPING_LOGIN,
    Tally,
    catch_up_kinds,
    kinds,
)
from unsynced import SPARE

# The command that pravo's error has to name, and its further arguments.
RECOVERIES: dict[Stop, tuple[str, list[str]]] = {
    Stop.DELETED: ("state create", []),
    Stop.LOST: ("state sync-tfstate", []),
    Stop.UNRELATED: ("init -migrate-state", ["-force-copy"]),
    Stop.CONFLICT: ("state rm", [SPARE]),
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
    blocks = step.setup.files["main.tf"].split("\n}\n")
    return [block.splitlines()[0] for block in blocks if "provisioner" in block]


def variables_of(step: Step) -> list[str]:
    return [it for it in step.arguments if it.startswith("-var=")]


class Diverged(Exception):
    def __init__(self, differences: list[Difference]) -> None:
        self.differences = differences


class Replay:
    def __init__(
        self, machine: Machine, pravo: Tool, terraform: Tool, ignored: list[str], verbose: bool
    ) -> None:
        self.machine = machine
        self.pravo = pravo
        self.unlinked = replace(pravo, program=pravo.program.readlink())
        self.terraform = terraform
        # Terraform in pravo's place has no records of its own, and never stops.
        self.is_self_check = pravo.program.samefile(terraform.program)
        self.ignored = list(ignored)
        if self.is_self_check and terraform.older:
            self.pravo = replace(pravo, older=terraform.older)
            # The newer release adds this field to every entry.
            self.ignored.append("untouched.*.identity_schema_version")
        if self.is_self_check:
            # Terraform writes sensitive paths in a random order.
            self.ignored.append("untouched.*.sensitive_attributes")
        self.verbose = verbose
        self.twin, self.mixed = Side(), Side()
        self.number = 0
        self.has_used_workspaces = False
        self.has_current_records = False
        self.has_stopped = False
        self.approved: dict[str, list[str]] = {}
        self.log: list[str] = []
        self.tally = Tally()

    def first_differences(self, steps: list[Step]) -> list[Difference]:
        try:
            for step in steps:
                self.number += 1
                self.repeat(step)
        except Diverged as error:
            return error.differences
        return []

    def report(self, *differences: Difference) -> None:
        if left := [
            it for it in differences if not any(fnmatch(it.field, p) for p in self.ignored)
        ]:
            raise Diverged(left)

    def repeat(self, step: Step) -> None:
        machine, setup = self.machine, step.setup
        exception = known_difference(step)
        is_for_pravo = step.is_for_pravo and not exception
        tool, other = (self.pravo, self.terraform) if is_for_pravo else (self.terraform, self.pravo)
        covered = list(self.covered(step))
        if self.terraform.older:
            covered.append(BEFORE_UPGRADE if setup.is_before_upgrade else AFTER_UPGRADE)
        self.tally.count(covered, is_for_pravo, exception)
        self.prepare(step)

        needs_init = not machine.is_initialised(tool)
        if is_for_pravo:
            # pravo's `init` also approves provisioners.
            needs_init |= step.repeats_init or provisioned(step) != self.approved.get(setup.root)
            self.approved[setup.root] = provisioned(step)
        if needs_init and step.arguments[0] != "init":
            self.check(tool, Result(0, ""), self.attempt(tool, ["init"], step), step.before)

        if is_for_pravo and step.arguments[0] == "apply" and not self.is_self_check:
            self.check_skipping(step)
        if Event.LOSS in setup.events and is_for_pravo and self.has_current_records:
            (machine.path / step.path).unlink()
        result = self.attempt(tool, step.arguments, step)
        self.check(tool, Result(step.code, step.output), result, step.after)
        if step.arguments[0] == "output":
            expected = self.twin.comparable(json.loads(step.output))
            found = self.mixed.comparable(json.loads(result.output))
            if expected != found:
                self.report(Difference("shown", "the outputs", str(expected), str(found)))
        self.has_current_records = is_for_pravo and result.code == 0 and not self.is_self_check

        if not setup.shares_data_directory:
            machine.select(other, step.workspace)
        self.has_used_workspaces |= len(step.workspaces) > 1
        if self.has_used_workspaces and machine.is_initialised(self.pravo):
            self.check_workspaces(step)

    def covered(self, step: Step) -> Iterator[str]:
        return kinds(step)

    def prepare(self, step: Step) -> None:
        setup = step.setup
        if self.machine.setup.is_before_upgrade and not setup.is_before_upgrade:
            self.log.append("    # The colleague upgrades.")
        if setup.events:
            self.has_stopped = False
            where = setup.root + ("" if setup.has_variable else " without the variable")
            self.log.append(f"    # After {' and '.join(setup.events)}, in {where}:")
        if self.verbose:
            self.log += [f"      {line}" for line in edits(self.machine.setup.files, setup.files)]
        self.machine.prepare(setup, step.workspace)
        self.advance(step.before)

    def advance(self, expected: Snapshot) -> None:
        self.twin.advance(expected, self.number)
        self.mixed.advance(self.machine.snapshot(), self.number)

    def run(self, tool: Tool, arguments: list[str]) -> Result:
        result = self.machine.run(tool, arguments)
        shown = [it for it in arguments if self.verbose or not it.startswith("-var=")]
        self.log.append(f"{self.number:2}. {tool.name} {shlex.join(shown)}  # exit {result.code}")
        # Both tools may fail, but for different reasons.
        self.log += [f"      {line}" for line in re.findall("Error: .*", describe(result))[:1]]
        return result

    def attempt(self, tool: Tool, arguments: list[str], step: Step) -> Result:
        """Runs a command. If pravo stops where it may, this follows its advice and tries again."""
        if not step.stop or self.has_stopped or tool != self.pravo or self.is_self_check:
            return self.run(tool, arguments)
        before = self.contents()
        result = self.run(tool, arguments)
        advice, operands = RECOVERIES[step.stop]
        message = " ".join(result.output.split())
        if result.code != 1 or advice not in message:
            is_lost = step.stop == Stop.LOST and step.path not in before
            if is_lost or step.stop == Stop.CONFLICT:
                wanted = f"an error that names `{advice}`"
                self.report(Difference("stop.missing", step.stop, wanted, describe(result)))
            return result
        self.has_stopped = True
        self.tally.stop(step.stop)
        if self.contents() != before:
            self.report(Difference("stop.written", step.stop, "the same bytes", "others"))
        runner = self.unlinked if f"pravo {advice}" in message else tool
        recovery = self.run(runner, [*advice.split(), *operands])
        if recovery.code != 0:
            self.report(Difference("stop.recovery", step.stop, "0", describe(recovery)))
        if step.stop == Stop.LOST:
            self.check_rewritten(step.path)
        self.advance(step.before)
        if step.stop != Stop.CONFLICT:
            self.report(*disagreements(self.twin, self.mixed))
        return self.run(tool, arguments)

    def check_rewritten(self, path: str) -> None:
        """Compares a lost state with its replacement, and then restores what an export lacks."""
        file = self.machine.path / path
        text = file.read_text() if file.exists() else ""
        self.report(*export_differences(self.twin, self.mixed, path, text))
        original = self.mixed.after.states[path]
        if triggers(original) != triggers(text):
            self.report(Difference("triggers", path, triggers(original), triggers(text)))
        lost, rewritten = json.loads(original), json.loads(text)
        exact = {name: lost[name] for name in ["resources", "outputs"]}
        file.write_text(json.dumps(rewritten | exact | {"serial": rewritten["serial"] + 1}))

    def contents(self) -> dict[str, str]:
        """What a stop must leave as it is: states, backups, and the files that resources manage."""
        snapshot = self.machine.snapshot()
        managed = {str(it): it.read_text() for it in self.machine.path.glob("*/out/*")}
        return snapshot.states | snapshot.backups | managed

    def check(self, tool: Tool, expected: Result, found: Result, snapshot: Snapshot) -> None:
        self.advance(snapshot)
        if expected.code != found.code:
            # Any other difference only follows from this one.
            self.report(Difference("exit", tool.name, describe(expected), describe(found)))
        try:
            self.report(*self.differences(tool))
        except (KeyError, ValueError) as error:
            self.report(Difference("unreadable", "a state", "Terraform's format", repr(error)))

    def differences(self, tool: Tool) -> Iterator[Difference]:
        yield from disagreements(self.twin, self.mixed)
        if tool == self.pravo:
            yield from needless_writes(self.twin, self.mixed)
            yield from other_files(self.twin, self.mixed)

    def check_skipping(self, step: Step) -> None:
        self.compare_plans(variables_of(step), "the plan before the apply")

    def compare_plans(self, variables: list[str], place: str) -> None:
        """Compares a plan that skips with one that reads everything."""

        def changes(option: str) -> str:
            result = self.machine.run(self.pravo, ["plan", "-no-color", option, *variables])
            headers = re.findall(r"# .* (?:will|must) be \w+|^Plan: .*", result.output, re.M)
            return f"exit {result.code}, {headers}"

        expected, found = changes("-refresh=all"), changes("-minimal-refresh")
        if expected != found:
            self.report(Difference("skipping", place, expected, found))

    def check_workspaces(self, step: Step) -> None:
        listed = " ".join(self.machine.run(self.pravo, ["workspace", "list"]).output.split())
        expected = " ".join(f"* {it}" if it == step.workspace else it for it in step.workspaces)
        if listed != expected:
            self.report(Difference("workspaces", "pravo's list", expected, listed))
        if self.machine.snapshot() != self.mixed.after:
            self.report(Difference("written", "`workspace list`", "the same bytes", "others"))


class LoginReplay(Replay):
    """Also checks that a login which has never applied plans and reads the same."""

    def check_skipping(self, step: Step) -> None:
        super().check_skipping(step)
        variables = variables_of(step)
        if not variables:
            return

        def plan(*options: str) -> str:
            arguments = ["plan", "-no-color", "-minimal-refresh", *variables, *options]
            result = self.machine.run(self.pravo, arguments)
            lines = re.findall(r"^(?:  #|Plan:|Refresh:|Graph:) .*", result.output, re.M)
            return f"exit {result.code}, {lines}"

        expected, found = plan(), plan("-var=login=newcomer")
        if expected != found or "login changed" in found:
            self.report(Difference("login", "the plan before the apply", expected, found))
        self.tally.pravo[SKIPPING_LOGIN] += "not read" in found


class FailedUpdateReplay(Replay):
    """Checks that no failed update stays hidden once pravo has applied."""

    has_applied = False
    # The step with the latest variables. The apply of a saved plan has none.
    latest_plan: Step

    def repeat(self, step: Step) -> None:
        if variables_of(step):
            self.latest_plan = step
        super().repeat(step)
        if step.is_for_pravo and step.arguments[0] == "apply" and not self.is_self_check:
            self.tally.pravo[AFTER_FAILED_UPDATE] += not self.has_applied
            self.has_applied = True
            self.compare_plans(variables_of(self.latest_plan), "the plan after the apply")

    def check_skipping(self, step: Step) -> None:
        # Until then, plans take Terraform's records as they are stored.
        if self.has_applied:
            self.compare_plans(variables_of(self.latest_plan), "the plan before the apply")

    def differences(self, tool: Tool) -> Iterator[Difference]:
        # Repeating a failed update leaves the same entry, but is a reason to write the state.
        return disagreements(self.twin, self.mixed)


class UnsyncedReplay(Replay):
    """Compares pravo's own records with the twin's state. Terraform's file has to stay as it is."""

    # The twin's state after pravo's latest command.
    last_seen = ""

    def covered(self, step: Step) -> Iterator[str]:
        if step.arguments == MIGRATE:
            return catch_up_kinds(self.last_seen, step.state)
        return iter(["unsynced: other commands"])

    def export(self) -> str:
        result = self.machine.run(self.pravo, ["state", "pull"])
        if result.code != 0:
            self.report(Difference("exit", "`state pull`", "0", describe(result)))
        return result.output

    def differences(self, tool: Tool) -> Iterator[Difference]:
        path = self.machine.setup.state("default")
        # Reading a state names its new objects, so both are read after every command.
        self.twin.new(path)
        self.mixed.new(path)
        if tool != self.pravo:
            return
        self.last_seen = self.twin.after.states[path]
        if self.mixed.before.states != self.mixed.after.states and not self.is_self_check:
            yield Difference("written", path, "the same bytes", "others")
        yield from export_differences(self.twin, self.mixed, path, self.export())
