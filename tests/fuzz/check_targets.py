"""Type-checks the fuzz targets against the libraries that clippy has checked for the workspace.

usage: check_targets.py DIRECTORY, with cargo's JSON messages as input. `check` supplies those.

Cargo would check wasmtime and the cloud SDKs a second time for the targets, because their features
and profiles differ in another workspace. So this calls rustc with what clippy has left behind.
"""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = [ROOT / "tests/fuzz", ROOT / "host/crates/cue/fuzz"]

MESSAGES = "--message-format=json-render-diagnostics"

Json = dict[str, Any]


def run(command: list[str], **variables: str) -> str:
    """Returns the output of a command, or ends the script if the command fails."""
    environment = {**os.environ, **variables}
    result = subprocess.run(
        command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, text=True, check=False
    )
    if result.returncode != 0:
        raise SystemExit(result.returncode)
    return result.stdout


class Libraries:
    """The libraries that cargo has checked."""

    def __init__(self) -> None:
        self.metadata_by_package: dict[str, str] = {}
        self.directories: set[Path] = set()

    def add(self, messages: str) -> None:
        """Adds the libraries in cargo's JSON messages. The first one of each package counts."""
        for line in messages.splitlines():
            message = json.loads(line)
            if message["reason"] != "compiler-artifact" or message["profile"]["test"]:
                continue
            files = message["filenames"]
            self.directories.update(Path(file).parent for file in files)
            # A library that was built for a build script or a macro has an rlib too.
            is_only_checked = len(files) == 1 and files[0].endswith(".rmeta")
            if is_only_checked and "lib" in message["target"]["kind"]:
                self.metadata_by_package.setdefault(message["package_id"], files[0])


def check_package(directory: Path, libraries: Libraries, output: Path) -> None:
    """Checks the library and the binaries of the package in `directory`."""
    shutil.copy(ROOT / "Cargo.lock", directory)
    manifest = f"--manifest-path={directory}/Cargo.toml"

    # Nothing is linked, so any file can stand in for libFuzzer, which would need a C++ compiler.
    command = ["cargo", "check", manifest, "--package=libfuzzer-sys", MESSAGES]
    libraries.add(run(command, CARGO_TARGET_DIR=str(output), CUSTOM_LIBFUZZER_PATH=__file__))

    command = ["cargo", "metadata", manifest, "--format-version=1", "--filter-platform=host-tuple"]
    metadata = json.loads(run(command))
    root = metadata["resolve"]["root"]
    package: Json = next(each for each in metadata["packages"] if each["id"] == root)
    node: Json = next(each for each in metadata["resolve"]["nodes"] if each["id"] == root)

    rustc = ["rustc", "--emit=metadata", f"--out-dir={output}", f"--edition={package['edition']}"]
    rustc += [f"-Ldependency={path}" for path in sorted(libraries.directories)]
    for dependency in node["deps"]:
        file = libraries.metadata_by_package.get(dependency["pkg"])
        if file is None:
            raise SystemExit(f"fuzz: the workspace does not use {dependency['pkg']}")
        rustc.append(f"--extern={dependency['name']}={file}")

    # The package's own library comes first, because its binaries use it.
    for target in sorted(package["targets"], key=lambda target: target["kind"] != ["lib"]):
        name = target["name"].replace("-", "_")
        kind = target["kind"][0]
        print(f"fuzz: checking {package['name']}/{name}", flush=True)
        command = [*rustc, f"--crate-name={name}", f"--crate-type={kind}", target["src_path"]]
        run(command, CARGO_MANIFEST_DIR=str(directory))
        if kind == "lib":
            rustc.append(f"--extern={name}={output}/lib{name}.rmeta")


def main() -> None:
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    output = Path(sys.argv[1]).resolve()
    libraries = Libraries()
    libraries.add(sys.stdin.read())
    for directory in PACKAGES:
        check_package(directory, libraries, output)


if __name__ == "__main__":
    main()
