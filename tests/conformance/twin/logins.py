"""Histories with objects in Vault, in which people and jobs log in differently."""

import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path

from history import LENGTH, History, Step
from machine import TIMEOUT_SECONDS, Machine

LOGINS = ["pipeline", "laptop", "agent"]
CODE = """variable "login" {}
variable "rules" { type = list(number) }
provider "vault" {
  token_name       = var.login
  skip_child_token = var.login == "agent"
  max_retries      = length(var.login)
}
resource "vault_policy" "team" {
  count  = length(var.rules)
  name   = "team-${count.index}"
  policy = "# ${var.rules[count.index]}"
}
resource "vault_policy" "copy" {
  name   = "copy"
  policy = vault_policy.team[0].policy
}
"""


class LoginHistory(History):
    """Terraform applies first, and each later episode has its own login."""

    share_of_pravo = 0.75

    def record(self) -> list[Step]:
        self.setup.files = {"vault.tf": CODE}
        self.project.variables |= {"login": LOGINS[0], "rules": "[0, 0, 0]"}
        self.apply(is_for_pravo=False)
        while len(self.steps) < LENGTH:
            rules = self.random.choices([0, 0, 0, 1], k=self.random.randint(3, 4))
            self.project.variables |= {"login": self.random.choice(LOGINS), "rules": str(rules)}
            self.play({self.apply: 4, self.change: 2, self.replace: 2, self.save_plan: 1})
        return self.steps


def is_ready(port: int) -> bool:
    connection = HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_SECONDS)
    try:
        # Mounting `secret/` is the last step of the server's start.
        connection.request("GET", "/v1/secret/config", headers={"X-Vault-Token": "root"})
        return connection.getresponse().status == 200
    except OSError:
        return False
    finally:
        connection.close()


@contextmanager
def running_vault(program: Path, machine: Machine) -> Iterator[None]:
    """Gives a machine its own empty server."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    options = ["-dev-no-store-token", "-dev-root-token-id=root"]
    with subprocess.Popen(
        [str(program), "server", "-dev", f"-dev-listen-address=127.0.0.1:{port}", *options],
        env={"HOME": str(machine.path), "PATH": os.defpath},
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    ) as server:
        try:
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while not is_ready(port):
                if server.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError(f"Vault did not start on port {port}")
                time.sleep(0.1)
            machine.variables = {"VAULT_ADDR": f"http://127.0.0.1:{port}", "VAULT_TOKEN": "root"}
            yield
        finally:
            server.kill()
