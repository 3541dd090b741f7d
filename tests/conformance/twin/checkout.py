"""A copy of a project on disk, and the programs that run in it."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

# The text of each workspace's state file, which is empty if there is none.
States = dict[str, str]

ENVIRONMENT = {
    "PRAVO_SYNC_TFSTATE": "true",
    "PRAVO_INIT_APPROVE": "true",
    "CHECKPOINT_DISABLE": "1",
    "TF_INPUT": "0",
    # These only save processor time.
    "GOGC": "800",
    "GOMAXPROCS": "1",
    "TF_DISABLE_PLUGIN_TLS": "1",
}
TIMEOUT_SECONDS = 180


@dataclass(frozen=True)
class Tool:
    name: str
    program: Path
    cli_configuration: Path

    @property
    def data_directory(self) -> str:
        return f".data-{self.name}"


@dataclass
class Result:
    code: int
    output: str


def install(directory: Path, pravo: Path, terraform: Path, providers: Path) -> tuple[Tool, Tool]:
    """Creates pravo's link, and a mirror that has each provider from two publishers."""
    is_tofu = terraform.name == "tofu"
    link = directory / ("tofu" if is_tofu else "terraform")
    link.symlink_to(pravo)
    mirror = directory / "mirror"
    registry = mirror / ("registry.opentofu.org" if is_tofu else "registry.terraform.io")
    originals = providers / "registry.terraform.io/hashicorp"
    for platform in originals.glob("*/*/*"):
        for publisher in ["hashicorp", "fork"]:
            package = registry / publisher / platform.relative_to(originals)
            package.parent.mkdir(parents=True, exist_ok=True)
            package.symlink_to(platform)
    settings = directory / "cli.tfrc"
    settings.write_text(f'provider_installation {{\nfilesystem_mirror {{ path = "{mirror}" }}\n}}')
    return Tool("pravo", link, settings), Tool("terraform", terraform, settings)


class Checkout:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.files: dict[str, str] = {}
        self.requirements: dict[Tool, str] = {}

    def write(self, files: dict[str, str]) -> None:
        for name in self.files.keys() - files.keys():
            (self.path / name).unlink()
        for name, text in files.items() - self.files.items():
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_text(text)
        self.files = files

    def run(self, tool: Tool, arguments: list[str]) -> Result:
        environment = {name: it for name, it in os.environ.items() if not name.startswith("TF_")}
        environment |= ENVIRONMENT
        environment["TF_DATA_DIR"] = tool.data_directory
        environment["TF_CLI_CONFIG_FILE"] = str(tool.cli_configuration)
        try:
            ran = subprocess.run(
                [str(tool.program), *arguments],
                cwd=self.path,
                env=environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=TIMEOUT_SECONDS,
            )
        except subprocess.TimeoutExpired:
            return Result(-1, f"The command did not end within {TIMEOUT_SECONDS} seconds.")
        return Result(ran.returncode, ran.stdout + (ran.stderr if ran.returncode else ""))

    def is_initialised(self, tool: Tool, requirements: str) -> bool:
        return self.requirements.get(tool) == requirements

    def init(self, tool: Tool, requirements: str) -> Result:
        self.requirements[tool] = requirements
        return self.run(tool, ["init"])

    def selected(self, tool: Tool) -> str:
        file = self.path / tool.data_directory / "environment"
        return file.read_text().strip() if file.exists() else "default"

    def select(self, tool: Tool, workspace: str) -> None:
        """Does what `workspace select` does, without starting the program."""
        if self.selected(tool) != workspace:
            (self.path / tool.data_directory).mkdir(exist_ok=True)
            (self.path / tool.data_directory / "environment").write_text(workspace)

    def states(self) -> States:
        """Like Terraform, this takes each directory in `terraform.tfstate.d` for a workspace."""
        root = self.path / "states" if "backend.tf" in self.files else self.path
        directories = {it.name: it for it in root.glob("terraform.tfstate.d/*") if it.is_dir()}
        directories["default"] = root
        files = {name: it / "terraform.tfstate" for name, it in sorted(directories.items())}
        return {name: it.read_text() if it.exists() else "" for name, it in files.items()}
