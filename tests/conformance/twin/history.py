"""Makes up a history while Terraform runs it on the twin, so that commands name real objects."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from enum import StrEnum
from pathlib import PurePath
from random import Random

from configuration import DATA, NULL, STRING, Block, Project, section
from machine import Machine, Setup, Snapshot, Tool
from statefile import IMPORTED, address, objects

# A history ends with the episode in which it reaches this many commands.
LENGTH = 8
MIGRATE = ["init", "-migrate-state", "-force-copy"]

# Each episode has a weight. One that does not suit the current state does nothing.
Episodes = dict[Callable[[], None], int]


class Stop(StrEnum):
    """The reasons for which pravo may stop where Terraform goes on."""

    DELETED = "the state was deleted"
    LOST = "the state was lost"
    UNRELATED = "Terraform has started afresh"
    CONFLICT = "both have changed one object"


@dataclass
class Step:
    """A command, and what it did to the twin."""

    setup: Setup
    arguments: list[str]
    is_for_pravo: bool
    repeats_init: bool
    stop: Stop | None
    code: int
    output: str
    workspace: str
    before: Snapshot
    after: Snapshot

    @property
    def path(self) -> str:
        return self.setup.state(self.workspace)

    @property
    def state(self) -> str:
        return self.after.states.get(self.path, "")

    @property
    def workspaces(self) -> list[str]:
        paths = map(PurePath, sorted(self.after.states))
        return ["default", *(it.parent.name for it in paths if it.match(self.setup.state("*")))]


class History:
    """The tools take turns in one root. Each has its own data directory, as colleagues do."""

    provider_weight = 1
    share_of_pravo = 0.55

    def __init__(self, seed: int, twin: Machine, terraform: Tool) -> None:
        self.random = Random(seed)
        self.project = Project(self.random, self.provider_weight)
        self.twin = twin
        self.terraform = terraform
        self.steps: list[Step] = []
        self.setup = Setup()
        self.is_before_upgrade = terraform.older is not None
        # These last for one episode.
        self.extra: dict[str, str] = {}
        self.stop: Stop | None = None

    def record(self) -> list[Step]:
        self.apply()
        while len(self.steps) < LENGTH:
            self.play(self.edits() | {self.switch_workspace: 1, self.reuse_workspace: 3})
        return self.steps

    def edits(self) -> Episodes:
        return {
            self.change: 6,
            self.fail: 4,
            self.apply: 2,
            self.target: 2,
            self.replace: 2,
            self.save_plan: 2,
            self.destroy: 1,
            self.move_block: 2,
            self.move_instance: 1,
            self.declare_move: 2,
            self.forget: 2,
            self.taint: 2,
            self.untaint: 4,
            self.import_by_command: 1,
            self.import_by_block: 1,
            self.replace_provider: 6,
        }

    def play(self, episodes: Episodes) -> None:
        episode = self.random.choices(list(episodes), list(episodes.values()))[0]
        needs_backup = episode in (self.move_block, self.move_instance, self.forget)
        if not needs_backup or self.can_back_up():
            episode()
        self.extra, self.stop = {}, None

    def can_back_up(self) -> bool:
        """Terraform's `state` commands ignore `workspace_dir` for their backups, and so fail."""
        return not self.project.key or self.steps[-1].workspace == "default"

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def run(self, *arguments: str, is_for_pravo: bool | None = None) -> Step:
        # Only the release that saved a plan can apply it.
        if len(self.steps) >= LENGTH // 2 and arguments != ("apply", "saved"):
            self.is_before_upgrade = False
        setup = replace(
            self.setup,
            is_before_upgrade=self.is_before_upgrade,
            state_directory=self.project.key or self.setup.root,
            files=self.setup.files | self.project.files() | self.extra,
            requirements=self.project.requirements(),
            init_options=self.project.init_options(),
        )
        self.setup.events = []
        self.twin.prepare(setup, self.twin.selected(self.terraform))
        if arguments[0] != "init" and not self.twin.is_initialised(self.terraform):
            result = self.twin.run(self.terraform, ["init"])
            if result.code != 0:
                raise RuntimeError(f"init failed in {self.twin.path}:\n{result.output}")
        before = self.twin.snapshot()
        result = self.twin.run(self.terraform, list(arguments))
        if result.code < 0:
            raise RuntimeError(f"Terraform was killed in {self.twin.path}:\n{result.output}")
        step = Step(
            setup,
            list(arguments),
            is_for_pravo=self.chance(self.share_of_pravo) if is_for_pravo is None else is_for_pravo,
            repeats_init=self.chance(0.1),
            stop=self.stop,
            code=result.code,
            output=result.output,
            workspace=self.twin.selected(self.terraform),
            before=before,
            after=self.twin.snapshot(),
        )
        self.steps.append(step)
        return step

    def variables(self) -> list[str]:
        return [f"-var={name}={value}" for name, value in self.project.variables.items()]

    def instances(self, status: str | None = None) -> list[str]:
        return [
            address(it)
            for it in objects(self.steps[-1].state)
            if it["mode"] == "managed" and "deposed" not in it and it.get("status") == status
        ]

    def applied_blocks(self) -> list[Block]:
        applied = {".".join(it.split("[")[0].split(".")[:2]) for it in self.instances()}
        return [block for block in self.project.blocks if block.address in applied]

    def edit(self) -> None:
        for _ in range(self.random.randint(1, 4)):
            self.project.edit()

    def apply(self, *options: str, is_for_pravo: bool | None = None) -> None:
        self.run("apply", "-auto-approve", *options, *self.variables(), is_for_pravo=is_for_pravo)

    def change(self) -> None:
        self.edit()
        self.apply()

    def fail(self) -> None:
        """Every provisioner fails.

        Terraform still finishes all that does not depend on one, so timing plays no part.
        """
        if self.chance(0.3):
            self.edit()
        self.project.release.revision += 1
        self.extra = {"broken": ""}
        self.apply()

    def target(self) -> None:
        self.edit()
        block = self.random.choice(self.project.blocks)
        block.revision += 1
        self.apply(f"-target={block.address}")

    def replace(self) -> None:
        if instances := self.instances():
            self.apply(f"-replace={self.random.choice(instances)}")

    def save_plan(self) -> None:
        self.edit()
        plan = self.run("plan", "-detailed-exitcode", "-out=saved", *self.variables())
        if plan.code != 1:
            self.run("apply", "saved", is_for_pravo=plan.is_for_pravo)

    def destroy(self) -> None:
        self.run("destroy", "-auto-approve", *self.variables())

    def rename(self, block: Block) -> tuple[str, str]:
        old, block.name = block.address, self.project.name()
        return old, block.address

    def move_block(self) -> None:
        if blocks := self.applied_blocks():
            self.run("state", "mv", *self.rename(self.random.choice(blocks)))

    def move_instance(self) -> None:
        # The next apply would delete a moved file and create it again, in either order.
        if instances := [it for it in self.instances() if it.startswith(DATA)]:
            self.run("state", "mv", self.random.choice(instances), f"{DATA}.{self.project.name()}")

    def declare_move(self) -> None:
        old, new = self.rename(self.random.choice(self.project.blocks))
        self.project.moves.append(section("moved", f"from = {old}", f"to = {new}"))
        self.apply()

    def forget(self) -> None:
        if addresses := self.instances() + [it.address for it in self.applied_blocks()]:
            self.run("state", "rm", self.random.choice(addresses))

    def taint(self) -> None:
        if instances := self.instances():
            self.run("taint", self.random.choice(instances))

    def untaint(self) -> None:
        if instances := self.instances("tainted"):
            self.run("untaint", self.random.choice(instances))

    def importable(self) -> tuple[str, str]:
        """Adds a block, and returns its address and an ID."""
        block = self.project.add(STRING if self.project.kind == STRING else DATA)
        block.repetition = ""
        return block.address, f"{IMPORTED}{block.name:0>8}"

    def import_by_command(self) -> None:
        self.run("import", *self.variables(), *self.importable())

    def import_by_block(self) -> None:
        to, identifier = self.importable()
        self.extra = {"import.tf": section("import", f"to = {to}", f'id = "{identifier}"')}
        self.apply()

    def replace_provider(self) -> None:
        # Other workspaces would still need the former provider.
        if self.project.kind == NULL and len(self.steps[-1].workspaces) == 1:
            old = self.project.publisher
            new = "fork" if old == "hashicorp" else "hashicorp"
            sources = f"{old}/null", f"{new}/null"
            self.run("state", "replace-provider", "-auto-approve", *sources)
            self.project.publisher = new

    def switch_workspace(self) -> None:
        last = self.steps[-1]
        name = "stage" if last.workspace == "default" else "default"
        self.run("workspace", "select" if name in last.workspaces else "new", name)
        self.apply()

    def reuse_workspace(self) -> None:
        if len(self.steps) > 3:
            return
        self.run("workspace", "new", "preview")
        self.apply()
        if self.chance(0.7):
            self.destroy()
        self.run("workspace", "select", "default")
        if self.run("workspace", "delete", "preview").code != 0:
            # The link never deletes a workspace that has objects.
            self.run("workspace", "delete", "-force", "preview", is_for_pravo=False)
        self.run("workspace", "new", "preview")
        self.apply()
