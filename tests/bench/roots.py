#!/usr/bin/env python3
"""`pravo plan ./...` next to `terragrunt run --all plan` with OpenTofu.

Needs what `.ci/parts` installs. Every root reads the network's outputs, and two of them use the
subnet that the change replaces. Objects and states are in moto on loopback, whose log counts the
requests. Many small roots without a provider then show what pravo's memory depends on.
"""

import argparse
import contextlib
import os
import pathlib
import socket
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator

import aws
import measure

HEAD = """
terraform {
  backend "s3" {
    bucket         = "states"
    key            = "%s"
    region         = "us-east-1"
    use_path_style = true
  }
}
provider "aws" { region = "us-east-1" }
"""
NETWORK = """
resource "aws_vpc" "main" { cidr_block = "10.0.0.0/16" }
resource "aws_subnet" "apps" {
  vpc_id     = aws_vpc.main.id
  cidr_block = "10.0.1.0/24"
}
output "vpc_id" { value = aws_vpc.main.id }
output "subnet_id" { value = aws_subnet.apps.id }
"""
PARAMETERS = """
resource "aws_ssm_parameter" "all" {
  count = %d
  name  = "/%s/${count.index}"
  type  = "String"
  value = %s
}
"""
INTERFACE = 'resource "aws_network_interface" "app" { subnet_id = local.network.subnet_id }\n'
REMOTE_STATE = """
data "terraform_remote_state" "network" {
  backend = "s3"
  config  = { bucket = "states", key = "network", region = "us-east-1", use_path_style = true }
}
locals { network = data.terraform_remote_state.network.outputs }
"""
VARIABLE = 'variable "network" { type = map(string) }\nlocals { network = var.network }\n'
DEPENDENCY = """
dependency "network" { config_path = "../network" }
inputs = { network = dependency.network.outputs }
"""
VERSIONS = """
terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}
"""
SMALL_ROOT = """
data "terraform_remote_state" "first" {
  backend = "local"
  config  = { path = "../first/terraform.tfstate" }
}
resource "terraform_data" "all" {
  count = 2
  input = data.terraform_remote_state.first.outputs.name
}
"""


@contextlib.contextmanager
def moto(log: pathlib.Path) -> Iterator[str]:
    """Runs a server with a bucket for the states. It writes a line to `log` for each request."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with (
        log.open("ab") as output,
        subprocess.Popen(
            ["moto_server", "-H", "127.0.0.1", "-p", str(port)], stdout=output, stderr=output
        ) as server,
    ):
        try:
            for _ in range(1200):
                with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
                    break
                time.sleep(0.1)
            urllib.request.urlopen(
                urllib.request.Request(f"http://127.0.0.1:{port}/states", method="PUT")
            ).close()
            yield f"http://127.0.0.1:{port}"
        finally:
            server.kill()


def write(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def write_roots(top: pathlib.Path, roots: int, objects: int, is_terragrunt: bool) -> None:
    """Writes `roots` roots with `objects` objects each."""
    write(
        top / "network/main.tf",
        HEAD % "network" + NETWORK + PARAMETERS % (objects - 2, "network", '"none"'),
    )
    if is_terragrunt:
        write(top / "network/terragrunt.hcl", "")
    for index in range(1, roots):
        name = f"app{index:02}"
        uses_subnet = index <= 2
        code = PARAMETERS % (objects - uses_subnet, name, "local.network.vpc_id") + (
            INTERFACE if uses_subnet else ""
        )
        write(
            top / name / "main.tf",
            HEAD % name + (VARIABLE if is_terragrunt else REMOTE_STATE) + code,
        )
        if is_terragrunt:
            write(top / name / "terragrunt.hcl", DEPENDENCY)


def git(top: pathlib.Path, *arguments: str) -> None:
    identity = ["-c", "user.name=bench", "-c", "user.email=bench@example.com"]
    subprocess.run(["git", *identity, *arguments], cwd=top, check=True, capture_output=True)


def change_one_leaf(top: pathlib.Path) -> None:
    """Commits the roots, and then a branch that changes one object of a root that nobody reads."""
    write(top / ".gitignore", ".terraform\n.terragrunt-cache\n")
    git(top, "init", "-b", "main")
    git(top, "add", ".")
    git(top, "commit", "-m", "Add the roots")
    git(top, "switch", "-c", "change")

    leaf = top / "app03/main.tf"
    changed = 'count.index == 0 ? "other" : local.network.vpc_id'
    leaf.write_text(leaf.read_text().replace("local.network.vpc_id", changed))
    git(top, "commit", "-am", "Change a leaf")


def plan_one_change(options: argparse.Namespace, is_terragrunt: bool) -> None:
    """Applies the roots, changes the subnet or a leaf in the code, and measures the plan."""
    if is_terragrunt:
        # Like pravo, Terragrunt runs four roots at a time.
        run_all = ["terragrunt", "run", "--all", "--parallelism", "4", "--tf-path", "tofu", "--"]
        setup = [[*run_all, "apply"]]
        git_filter = ["--filter", "[main...HEAD]"] if options.leaf else []
        plan = [*run_all[:-1], *git_filter, "--", "plan", "-no-color"]
    else:
        setup = [[options.pravo, "apply", "./...", "--auto-approve"]]
        plan = [options.pravo, "plan", "./...", *(["--since", "main"] if options.leaf else [])]

    with (
        tempfile.TemporaryDirectory() as directory,
        moto(pathlib.Path(directory, "requests")) as endpoint,
    ):
        top = pathlib.Path(directory, "roots")
        log = pathlib.Path(directory, "requests")
        write_roots(top, options.roots, options.objects // options.roots, is_terragrunt)
        mirror = os.environ["PRAVO_TEST_PROVIDER_DIR"]
        # OpenTofu would look for the provider under the name of its own registry.
        for file in top.glob("*/main.tf"):
            write(file.with_name("versions.tf"), VERSIONS)
        write(
            pathlib.Path(directory, "terraformrc"),
            f'provider_installation {{\n filesystem_mirror {{ path = "{mirror}" }}\n}}\n',
        )
        environment = {
            **aws.ENVIRONMENT,
            "AWS_ENDPOINT_URL": endpoint,
            "AWS_ACCESS_KEY_ID": "test",
            "AWS_SECRET_ACCESS_KEY": "test",
            "TF_CLI_CONFIG_FILE": f"{directory}/terraformrc",
            "TG_NON_INTERACTIVE": "true",
            "PRAVO_SYNC_TFSTATE": "true",
            "PRAVO_INIT_APPROVE": "true",
        }
        if not is_terragrunt:
            # Only Terraform mode sets up a backend, so that pravo's states are in the bucket too.
            measure.run([options.pravo, "link", f"{directory}/bin/terraform"], directory)
            for root in sorted(top.iterdir()):
                measure.run([f"{directory}/bin/terraform", "init"], root, environment)
        for command in setup:
            measure.run(command, top, environment)

        if options.leaf:
            change_one_leaf(top)
        else:
            network = top / "network/main.tf"
            network.write_text(network.read_text().replace("10.0.1.0", "10.0.2.0"))
        requests_before = log.read_text().count(" HTTP/1.")
        run = measure.run(plan, top, environment)
        lines = [line for line in log.read_text().splitlines() if " HTTP/1." in line]
        requests = lines[requests_before:]

    if options.show:
        print(run.stdout, *requests, sep="\n")
    replacements = run.stdout.count("must be replaced")
    name = "terragrunt" if is_terragrunt else "pravo"
    print(
        f"{name:10} {run.seconds:7.2f} s, {run.processor:7.2f} s of processor time, "
        f"{len(requests):5} requests, {replacements} replacements",
        flush=True,
    )


def plan_small_roots(pravo: str, count: int) -> None:
    with tempfile.TemporaryDirectory() as directory:
        write(pathlib.Path(directory, "first/main.tf"), 'output "name" { value = "one" }\n')
        for index in range(1, count):
            write(pathlib.Path(directory, f"small{index:03}/main.tf"), SMALL_ROOT)
        measure.run([pravo, "init", "./...", "--approve"], directory)
        measure.run([pravo, "apply", "./...", "--auto-approve"], directory)
        run = measure.run([pravo, "plan", "./..."], directory)
    assert f"in {count} roots" in run.stdout, run.stdout[-2000:]
    print(
        f"{count:4} small roots {run.seconds:7.2f} s, {run.processor:7.2f} s of processor time, "
        f"{run.megabytes:4.0f} MB",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pravo", type=os.path.abspath)
    parser.add_argument("--roots", type=int, default=30)
    parser.add_argument("--objects", type=int, default=600)
    parser.add_argument("--only", choices=["pravo", "terragrunt", "small"])
    parser.add_argument("--show", action="store_true", help="print the plans and requests too")
    parser.add_argument(
        "--leaf", action="store_true", help="change a leaf on a branch, and plan only that branch"
    )
    options = parser.parse_args()
    for tool in ("pravo", "terragrunt"):
        if options.only in (None, tool):
            plan_one_change(options, is_terragrunt=tool == "terragrunt")
    if options.only in (None, "small"):
        for count in (options.roots, options.roots * 10):
            plan_small_roots(options.pravo, count)


if __name__ == "__main__":
    main()
