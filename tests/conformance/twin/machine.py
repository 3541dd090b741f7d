"""The checkouts, states and module repository of one side, and the programs that run there."""

import os
import shutil
import stat
import subprocess
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path

from configuration import LIBRARY, library

# The text of each state file by its path. It is empty for a workspace that has no file yet.
States = dict[str, str]

STATE, WORKSPACES = "terraform.tfstate", "terraform.tfstate.d"
COMMITTED = ["pravo.lock", ".terraform.lock.hcl"]
ENVIRONMENT = {
    "PRAVO_INIT_APPROVE": "true",
    "CHECKPOINT_DISABLE": "1",
    "TF_INPUT": "0",
    "GIT_CONFIG_GLOBAL": os.devnull,
    # These only save processor time.
    "GOGC": "800",
    "GOMAXPROCS": "1",
    "TF_DISABLE_PLUGIN_TLS": "1",
}
TIMEOUT_SECONDS = 180
# A group shares the machine, so that a private file and a fixed mode both stand out.
UMASK = 0o002


class Event(StrEnum):
    """What happens between two commands."""

    CLONE = "a fresh checkout"
    COPY = "copying the root"
    CLEAN = "deleting its local files"
    RETURN = "returning to the original root"
    RELEASE = "a release"
    DELETE = "deleting the state"
    # The twin keeps its state, because pravo has to bring back just that.
    LOSS = "losing the state"


@dataclass
class Setup:
    """Where and how a command runs. Paths start at the machine's directory."""

    root: str = "root"
    state_directory: str = "root"
    events: list[Event] = field(default_factory=list)
    files: dict[str, str] = field(default_factory=dict)
    # When this text changes, a tool has to run `init` again.
    requirements: str = ""
    init_options: list[str] = field(default_factory=list)
    has_variable: bool = True
    shares_data_directory: bool = False
    is_before_upgrade: bool = False

    def state(self, workspace: str) -> str:
        folder = "" if workspace == "default" else f"{WORKSPACES}/{workspace}/"
        return f"{self.state_directory}/{folder}{STATE}"


@dataclass
class Snapshot:
    """Terraform's own files, by their paths."""

    states: States = field(default_factory=dict)
    backups: States = field(default_factory=dict)
    backend_files: dict[str, str] = field(default_factory=dict)
    modes: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Tool:
    name: str
    program: Path
    cli_configuration: Path
    # The release that the colleague starts with, in a history with an upgrade.
    older: Path | None = None


@dataclass
class Result:
    code: int
    output: str


def install(
    directory: Path, pravo: Path, terraform: Path, providers: list[Path]
) -> tuple[Tool, Tool]:
    """Creates pravo's link, and a mirror that has each provider from two publishers."""
    is_tofu = terraform.name == "tofu"
    link = directory / ("tofu" if is_tofu else "terraform")
    link.symlink_to(pravo)
    mirror = directory / "mirror"
    registry = mirror / ("registry.opentofu.org" if is_tofu else "registry.terraform.io")
    pattern = "registry.terraform.io/hashicorp/*/*/*"
    for platform in (it for source in providers for it in source.glob(pattern)):
        for publisher in ["hashicorp", "fork"]:
            package = registry / publisher / platform.relative_to(platform.parents[2])
            package.parent.mkdir(parents=True, exist_ok=True)
            package.symlink_to(platform)
    settings = directory / "cli.tfrc"
    settings.write_text(f'provider_installation {{\nfilesystem_mirror {{ path = "{mirror}" }}\n}}')
    return Tool("pravo", link, settings), Tool("terraform", terraform, settings)


def inherited_environment() -> dict[str, str]:
    withheld = ("TF_", "GIT_", "VAULT_", "AWS_", "PRAVO_SYNC_TFSTATE")
    return {name: it for name, it in os.environ.items() if not name.startswith(withheld)}


def remove(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()


class Machine:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.setup = Setup()
        self.releases = 0
        self.variables: dict[str, str] = {}
        # Both are kept for each root.
        self.files: dict[str, dict[str, str]] = {}
        self.requirements: dict[tuple[str, Tool], str] = {}

    @property
    def root(self) -> Path:
        return self.path / self.setup.root

    def prepare(self, setup: Setup, workspace: str) -> None:
        former, self.setup = self.root, setup
        self.root.mkdir(parents=True, exist_ok=True)
        if "library.tf" in setup.files and not self.releases:
            self.release()
        for event in setup.events:
            match event:
                case Event.CLONE:
                    for file in filter(Path.exists, (former / name for name in COMMITTED)):
                        shutil.copy(file, self.root)
                case Event.COPY:
                    shutil.copytree(former, self.root, symlinks=True, dirs_exist_ok=True)
                    self.files[setup.root] = self.files[former.name]
                case Event.CLEAN:
                    for path in [*self.root.glob(f"{STATE}*"), *self.root.glob(".terraform")]:
                        remove(path)
                case Event.RELEASE:
                    self.release()
                case Event.DELETE:
                    (self.path / setup.state(workspace)).unlink(missing_ok=True)
        self.write(setup.files)

    def write(self, files: dict[str, str]) -> None:
        old = self.files.get(self.setup.root, {})
        for name in old.keys() - files.keys():
            (self.root / name).unlink()
        for name, text in files.items() - old.items():
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).write_text(text.replace(LIBRARY, (self.path / "library").as_uri()))
        self.files[self.setup.root] = files

    def release(self) -> None:
        self.releases += 1
        repository = self.path / "library"
        repository.mkdir(exist_ok=True)
        (repository / "main.tf").write_text(library(self.releases))
        git = ["git", "-c", "user.name=team", "-c", "user.email=team@example.com"]
        for command in ["init -q", "checkout -qB main", "add .", "commit -qm release"]:
            environment = inherited_environment() | ENVIRONMENT
            subprocess.run([*git, *command.split()], cwd=repository, env=environment, check=True)

    def data_directory(self, tool: Tool) -> Path:
        is_shared = self.setup.shares_data_directory
        return self.root / (".terraform" if is_shared else f".data-{tool.name}")

    def run(self, tool: Tool, arguments: list[str]) -> Result:
        environment = inherited_environment() | ENVIRONMENT | self.variables
        environment["TF_DATA_DIR"] = self.data_directory(tool).name
        environment["TF_CLI_CONFIG_FILE"] = str(tool.cli_configuration)
        if self.setup.has_variable:
            environment["PRAVO_SYNC_TFSTATE"] = "true"
        if arguments[0] == "init":
            arguments = [*arguments, *self.setup.init_options]
            self.requirements[self.setup.root, tool] = self.setup.requirements
        program = tool.older if tool.older and self.setup.is_before_upgrade else tool.program
        try:
            ran = subprocess.run(
                [str(program), *arguments],
                cwd=self.root,
                env=environment,
                umask=UMASK,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=TIMEOUT_SECONDS,
            )
        except subprocess.TimeoutExpired:
            return Result(-1, f"The command did not end within {TIMEOUT_SECONDS} seconds.")
        return Result(ran.returncode, ran.stdout + (ran.stderr if ran.returncode else ""))

    def is_initialised(self, tool: Tool) -> bool:
        return self.requirements.get((self.setup.root, tool)) == self.setup.requirements

    def selected(self, tool: Tool) -> str:
        file = self.data_directory(tool) / "environment"
        return file.read_text().strip() if file.exists() else "default"

    def select(self, tool: Tool, workspace: str) -> None:
        """Does what `workspace select` does, without starting the program."""
        if self.selected(tool) != workspace:
            self.data_directory(tool).mkdir(exist_ok=True)
            (self.data_directory(tool) / "environment").write_text(workspace)

    def snapshot(self) -> Snapshot:
        def find(*patterns: str) -> list[str]:
            found = (it for pattern in patterns for it in self.path.glob(pattern))
            return sorted(str(it.relative_to(self.path)) for it in found)

        def read(*patterns: str) -> dict[str, str]:
            return {name: (self.path / name).read_text() for name in find(*patterns)}

        states = read(f"*/{STATE}", f"*/{WORKSPACES}/*/{STATE}")
        backups = read(f"*/{STATE}.backup", f"*/{WORKSPACES}/*/{STATE}.backup")
        backend_files = read(f"*/.terraform/{STATE}")
        names = [*states, *backups, *backend_files]
        modes = {name: stat.filemode((self.path / name).stat().st_mode) for name in names}
        # Like Terraform, this takes each directory there for a workspace.
        workspaces = {f"{it}/{STATE}": "" for it in find(f"*/{WORKSPACES}/*/")}
        return Snapshot(workspaces | states, backups, backend_files, modes)
