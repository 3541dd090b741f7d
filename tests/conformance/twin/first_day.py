"""Histories in which Terraform's records are misleading when pravo first uses them."""

import json
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

from history import LENGTH, History, Step
from logins import running_vault
from machine import TIMEOUT_SECONDS, Machine

READ_ONLY_TOKEN = "reader"
POLICIES = """variable "token" {}
variable "revisions" { type = list(number) }
provider "vault" {
  token            = var.token
  skip_child_token = true
}
resource "vault_policy" "team" {
  count  = length(var.revisions)
  name   = "team-${count.index}"
  policy = "# ${var.revisions[count.index]}"
}
"""
LOG_GROUPS = """variable "defaults" { type = map(string) }
provider "aws" {
  region = "eu-west-1"
  default_tags { tags = var.defaults }
}
resource "aws_cloudwatch_log_group" "plain" { name = "plain" }
resource "aws_cloudwatch_log_group" "tagged" {
  name = "tagged"
  tags = { team = "web" }
}
"""
# A stream has no tags. Its record is the smallest, so it becomes the sample.
LOG_STREAM = """resource "aws_cloudwatch_log_stream" "untagged" {
  name           = "untagged"
  log_group_name = "plain"
  depends_on     = [aws_cloudwatch_log_group.plain]
}
"""
DEFAULT_TAGS = ['{owner="shop",tier="gold"}', '{owner="shop"}', '{owner="bank"}', "{}"]


class FailedUpdateHistory(History):
    """Terraform fails to update policies in Vault, whose provider stores the new text anyway."""

    share_of_pravo = 0.75

    def record(self) -> list[Step]:
        self.setup.files = {"vault.tf": POLICIES}
        self.revisions = [0, 0, 0, 0]
        self.project.variables |= {"token": "root", "revisions": str(self.revisions)}
        self.apply(is_for_pravo=False)
        self.fail_update()
        while len(self.steps) < LENGTH:
            self.play({self.apply: 3, self.apply_saved_plan: 3, self.update: 1})
            if self.chance(0.4):
                self.fail_update()
        return self.steps

    def edit_policy(self) -> None:
        self.revisions[self.random.randrange(len(self.revisions))] += 1
        self.project.variables["revisions"] = str(self.revisions)

    def update(self) -> None:
        self.edit_policy()
        self.apply()

    def fail_update(self) -> None:
        self.edit_policy()
        self.project.variables["token"] = READ_ONLY_TOKEN
        self.apply(is_for_pravo=False)
        self.project.variables["token"] = "root"

    def apply_saved_plan(self) -> None:
        # pravo's first plan may lack the failed update, so a detailed exit code could differ.
        plan = self.run("plan", "-out=saved", *self.variables())
        self.run("apply", "saved", is_for_pravo=plan.is_for_pravo)


class ProviderSettingsHistory(History):
    """The AWS provider's `default_tags` change before and after pravo's first apply."""

    def record(self) -> list[Step]:
        self.setup.files = {"aws.tf": LOG_GROUPS + (LOG_STREAM if self.chance(0.7) else "")}
        self.project.variables["defaults"] = DEFAULT_TAGS[0]
        self.apply(is_for_pravo=False)

        # This provider is slow to start, so the history is short.
        for tags in self.random.sample(DEFAULT_TAGS[1:], 2):
            self.project.variables["defaults"] = tags
            self.apply(is_for_pravo=True)
        return self.steps


@contextmanager
def vault_with_reader(program: Path, machine: Machine) -> Iterator[None]:
    """Gives a machine a Vault server with a token that cannot write. pravo's applies skip there."""
    with running_vault(program, machine):
        for path, body in [
            ("sys/policy/reader", {"policy": 'path "*" { capabilities = ["read"] }'}),
            ("auth/token/create", {"id": READ_ONLY_TOKEN, "policies": ["reader"]}),
        ]:
            address = urlsplit(machine.variables["VAULT_ADDR"]).netloc
            connection = HTTPConnection(address, timeout=TIMEOUT_SECONDS)
            connection.request("POST", f"/v1/{path}", json.dumps(body), {"X-Vault-Token": "root"})
            status = connection.getresponse().status
            connection.close()
            if status >= 300:
                raise RuntimeError(f"Vault answered {path} with {status}")
        machine.variables["PRAVO_REFRESH_ALL"] = "false"
        yield


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def running_moto(program: Path, machine: Machine) -> Iterator[None]:
    """Gives a machine its own empty mock of AWS."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with subprocess.Popen(
        [str(program), "-H", "127.0.0.1", "-p", str(port)],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    ) as server:
        try:
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while not is_listening(port):
                if server.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError(f"moto did not start on port {port}")
                time.sleep(0.1)
            machine.variables = {
                "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}",
                "AWS_ACCESS_KEY_ID": "test",
                "AWS_SECRET_ACCESS_KEY": "not-a-secret",
                "AWS_EC2_METADATA_DISABLED": "true",
                "AWS_CONFIG_FILE": str(machine.path / "no-config"),
                "AWS_SHARED_CREDENTIALS_FILE": str(machine.path / "no-credentials"),
            }
            yield
        finally:
            server.kill()
