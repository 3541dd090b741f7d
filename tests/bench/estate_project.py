"""The project that estate.py generates, and running a tool in it."""

import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path

from estate_cloud import Cloud, Request

REQUIRED_PROVIDERS = """\
terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}
"""
HCL_BACKEND = """\
terraform {
  backend "s3" {
    bucket                      = "state"
    key                         = "estate"
    region                      = "us-east-1"
    endpoints                   = { s3 = "%(url)s" }
    use_path_style              = true
    use_lockfile                = true
    skip_credentials_validation = true
    skip_requesting_account_id  = true
    skip_metadata_api_check     = true
  }
}
"""
HCL_PROVIDER = """\
provider "aws" {
  %(alias)s
  region                  = "%(region)s"
  skip_metadata_api_check = true
  default_tags { tags = { owner = "%(owner)s" } }
}
"""
HCL_PARAMETER = """\
resource "aws_ssm_parameter" "%(label)s" {
  name  = "/%(name)s"
  type  = "String"
  value = %(value)s
  %(rest)s
}
"""
HCL_ROOT = """\
module "service" {
  source   = "./service"
  for_each = %(services)s
  name     = each.key
  settings = each.value
  shared   = aws_ssm_parameter.shared.arn
}
output "roles" { value = { for name, service in module.service : name => service.role } }
"""
HCL_MODULE = """\
variable "name" { type = string }
variable "settings" { type = map(string) }
variable "shared" { type = string }
data "aws_caller_identity" "me" {}
data "aws_partition" "here" {}
data "aws_region" "here" {}
data "aws_iam_policy_document" "trust" {
  statement {
    actions = ["sts:AssumeRole"]
    principals {
      type        = "Service"
      identifiers = ["ecs-tasks.amazonaws.com"]
    }
  }
}
data "aws_iam_policy_document" "access" {
  statement {
    actions = ["ssm:GetParameter"]
    resources = [var.shared,
    "arn:${data.aws_partition.here.partition}:ssm:${data.aws_region.here.name}:${data.aws_caller_identity.me.account_id}:parameter/${var.name}/*"]
  }
}
resource "aws_iam_role" "this" {
  name               = var.name
  assume_role_policy = data.aws_iam_policy_document.trust.json
}
resource "aws_iam_role_policy" "this" {
  name   = "${var.name}-settings"
  role   = aws_iam_role.this.id
  policy = data.aws_iam_policy_document.access.json
}
resource "aws_ssm_parameter" "this" {
  for_each = var.settings
  name     = "/${var.name}/${each.key}"
  type     = "String"
  value    = each.value
}
output "role" { value = aws_iam_role.this.arn }
"""  # noqa: E501
CUE_HEADER = """\
package estate
import "pravo.dev/providers/hashicorp/aws"
"""
CUE_STATE = """\
$settings: state: s3: {bucket: "state", key: "estate", region: "us-east-1", endpoint: "%(url)s"}
"""
CUE_PROVIDER = """\
$aws%(alias)s: aws.#Provider & {
	region:                  "%(region)s"
	skip_metadata_api_check: "true"
	default_tags: tags: owner: "%(owner)s"
}
"""
CUE_ROOT = r"""#Service: {
	label: string
	settings: [string]: string
	me:    $aws.#Data.aws_caller_identity
	cloud: $aws.#Data.aws_partition
	here:  $aws.#Data.aws_region
	trust: $aws.#Data.aws_iam_policy_document & {
		statement: [{actions: ["sts:AssumeRole"], principals: [{type: "Service", identifiers: ["ecs-tasks.amazonaws.com"]}]}]
	}
	access: $aws.#Data.aws_iam_policy_document & {
		statement: [{actions: ["ssm:GetParameter"], resources: [shared.arn, "arn:\(cloud.partition):ssm:\(here.name):\(me.account_id):parameter/\(label)/*"]}]
	}
	identity: $aws.#Resource.aws_iam_role & {name: label, assume_role_policy: trust.json}
	grant:    $aws.#Resource.aws_iam_role_policy & {name: "\(label)-settings", role: identity.id, policy: access.json}
	parameters: {for key, text in settings {(key): $aws.#Resource.aws_ssm_parameter & {name: "/\(label)/\(key)", type: "String", value: text}}}
}
_services: %(services)s
service: {for key, given in _services {(key): #Service & {label: key, settings: given}}}
roles: {for key, one in service {(key): one.identity.arn}}
"""  # noqa: E501
CLI_CONFIGURATION = """\
provider_installation {
  filesystem_mirror { path = "%(mirror)s" }
}
"""
ALIAS_REGIONS = [
    "us-east-2",
    "us-west-1",
    "us-west-2",
    "eu-west-1",
    "eu-west-2",
    "eu-west-3",
    "eu-central-1",
    "eu-north-1",
    "ap-south-1",
    "ca-central-1",
]

POLLS_PER_SECOND = 50
POLLS_PER_MEMORY_SAMPLE = 10
SESSION_NUMBERS = itertools.count(os.getpid() * 1000)


@dataclass
class Estate:
    """What the configuration declares. The jobs edit it."""

    services: dict[str, dict[str, str]]
    """The values of each service's parameters."""
    owner: str = "platform"
    """A default tag, which every parameter and role has."""
    tier: str = "gold"
    """A tag of the shared parameter."""
    chain_length: int = 0
    """The number of further parameters, each of which refers to the one before it."""
    aliases: int = 0
    """The number of further provider configurations, each with a region and a parameter."""

    @staticmethod
    def of_size(size: int) -> Estate:
        """An estate with one service for every ten objects."""
        services = {}
        for service in range(size // 10):
            services[f"app{service}"] = {f"key{key}": f"value {service} {key}" for key in range(8)}
        return Estate(services)

    @property
    def objects(self) -> int:
        """The number of objects before any edit."""
        return 10 * len(self.services) + 1

    def chain(self) -> list[tuple[str, str]]:
        """The name of each link, preceded by the name of the parameter that it refers to."""
        links = [f"link{number}" for number in range(self.chain_length)]
        return list(itertools.pairwise(["shared", *links]))

    def hcl(self) -> str:
        text = self.provider(HCL_PROVIDER) + HCL_ROOT % {"services": json.dumps(self.services)}
        text += hcl_parameter("shared", "shared", '"common"', f'tags  = {{ tier = "{self.tier}" }}')
        for previous, name in self.chain():
            text += hcl_parameter(name, name, f"aws_ssm_parameter.{previous}.arn")
        for number, region in enumerate(ALIAS_REGIONS[: self.aliases]):
            alias = f"r{number}"
            account = f"data.aws_caller_identity.{alias}.account_id"
            text += self.provider(HCL_PROVIDER, f'alias = "{alias}"', region)
            text += f'data "aws_caller_identity" "{alias}" {{ provider = aws.{alias} }}\n'
            text += hcl_parameter(alias, region, account, f"provider = aws.{alias}")
        return text

    def cue(self) -> str:
        text = self.provider(CUE_PROVIDER) + CUE_ROOT % {"services": json.dumps(self.services)}
        text += cue_parameter("shared", "shared", '"common"', f'tags: tier: "{self.tier}"')
        for previous, name in self.chain():
            text += cue_parameter(name, name, f"{previous}.arn")
        for number, region in enumerate(ALIAS_REGIONS[: self.aliases]):
            alias = str(number)
            text += self.provider(CUE_PROVIDER, alias, region)
            text += f"me{alias}: $aws{alias}.#Data.aws_caller_identity\n"
            text += cue_parameter(f"r{alias}", region, f"me{alias}.account_id", alias=alias)
        return text

    def provider(self, template: str, alias: str = "", region: str = "us-east-1") -> str:
        return template % {"alias": alias, "region": region, "owner": self.owner}


def hcl_parameter(label: str, name: str, value: str, rest: str = "") -> str:
    return HCL_PARAMETER % {"label": label, "name": name, "value": value, "rest": rest}


def cue_parameter(label: str, name: str, value: str, rest: str = "", alias: str = "") -> str:
    fields = f'name: "/{name}", type: "String", value: {value}, {rest}'
    return f"{label}: $aws{alias}.#Resource.aws_ssm_parameter & {{{fields}}}\n"


@dataclass(frozen=True)
class Tool:
    kind: str
    """Its name in --tools."""
    label: str
    binary: str
    environment: dict[str, str] = field(default_factory=dict)

    @property
    def is_native(self) -> bool:
        """Whether it has pravo's own commands and settings, rather than Terraform's."""
        return self.kind in ("tf", "cue")


@dataclass(frozen=True)
class Process:
    """A command that has ended. Its figures include its providers."""

    code: int
    output: str
    cpu_s: float
    own_cpu_s: float
    """The part of that which the providers have not used."""
    megabytes: float


@dataclass(frozen=True)
class Figures:
    """What one or more commands have cost."""

    api: list[Request]
    state: list[Request]
    cpu_s: float
    own_cpu_s: float
    megabytes: float
    seconds: float

    @property
    def commits(self) -> int:
        return sum(request.is_commit for request in self.state)

    @property
    def throttled(self) -> int:
        return sum(request.is_throttled for request in self.api)

    @property
    def trips(self) -> int:
        """The longest series of state requests in which each began after the last had ended."""
        count, last_ended = 0, 0.0
        for request in sorted(self.state, key=lambda request: request.ended):
            if request.began >= last_ended:
                count += 1
                last_ended = request.ended
        return count

    @property
    def kilobytes(self) -> float:
        return sum(request.size for request in self.state) / 1000


class Checkout:
    """One tool's copy of the estate, with a home directory of its own."""

    def __init__(
        self, tool: Tool, estate: Estate, cloud: Cloud, directory: Path, mirror: str, limit_s: int
    ) -> None:
        self.tool = tool
        self.estate = estate
        self.cloud = cloud
        self.limit_s = limit_s
        self.root = directory / "root"
        self.home = directory / "home"
        self.root.mkdir()
        self.home.mkdir()
        (self.home / "cli.tfrc").write_text(CLI_CONFIGURATION % {"mirror": mirror})

    def files(self) -> dict[str, str]:
        state = CUE_STATE % {"url": self.cloud.url}
        if self.tool.kind == "cue":
            return {"main.cue": CUE_HEADER + state + self.estate.cue()}
        backend = "" if self.tool.is_native else HCL_BACKEND % {"url": self.cloud.url}
        files = {
            "service/main.tf": REQUIRED_PROVIDERS + HCL_MODULE,
            "main.tf": REQUIRED_PROVIDERS + backend + self.estate.hcl(),
        }
        if self.tool.is_native:
            files["state.cue"] = "package estate\n$terraform: {}\n" + state
        return files

    def write_files(self) -> None:
        for name, text in self.files().items():
            path = self.root / name
            path.parent.mkdir(exist_ok=True)
            path.write_text(text)

    def clear_caches(self) -> None:
        """Leaves what a fresh CI runner has."""
        for path in (self.root / ".pravo", self.root / ".terraform", self.home / ".cache"):
            shutil.rmtree(path, ignore_errors=True)

    def new_environment(self) -> dict[str, str]:
        """The environment of one command. The mock takes its access key for the session name."""
        return {
            "PATH": "/usr/bin:/bin",
            "HOME": str(self.home),
            "TF_CLI_CONFIG_FILE": str(self.home / "cli.tfrc"),
            "CHECKPOINT_DISABLE": "1",
            "NO_COLOR": "1",
            "AWS_ACCESS_KEY_ID": f"job{next(SESSION_NUMBERS)}",
            "AWS_SECRET_ACCESS_KEY": "not-a-secret",
            "AWS_EC2_METADATA_DISABLED": "true",
            # An `endpoints` block would cost the provider seconds of processor time at each start.
            "AWS_ENDPOINT_URL": self.cloud.url,
            "HTTP_PROXY": self.cloud.url,
            "HTTPS_PROXY": self.cloud.url,
            "NO_PROXY": "127.0.0.1",
            **self.tool.environment,
        }

    def run(self, *commands: str, code: int = 0, expect: str = "") -> Figures:
        """Writes the estate's files, runs commands one after another, and adds up their figures."""
        self.write_files()
        first_request = len(self.cloud.log)
        began = time.monotonic()
        processes = [self.run_one(command, code) for command in commands]
        seconds = time.monotonic() - began
        output = "".join(process.output for process in processes)
        if expect not in output:
            raise self.failure(f'{commands[-1]} did not say "{expect}"', output)
        requests = self.cloud.log[first_request:]
        return Figures(
            api=[request for request in requests if not request.is_for_state],
            state=[request for request in requests if request.is_for_state],
            cpu_s=sum(process.cpu_s for process in processes),
            own_cpu_s=sum(process.own_cpu_s for process in processes),
            megabytes=max(process.megabytes for process in processes),
            seconds=seconds,
        )

    def run_one(self, command: str, code: int) -> Process:
        arguments = [self.tool.binary, *command.split()]
        process = run_process(arguments, self.root, self.new_environment(), self.limit_s)
        if process.code != code:
            raise self.failure(f"{command} ended with {process.code}", process.output)
        return process

    def failure(self, problem: str, output: str) -> SystemExit:
        return SystemExit(f"{self.tool.kind}: {problem}:\n{output[-3000:]}")


def run_process(
    arguments: list[str], directory: Path, environment: dict[str, str], limit_s: int
) -> Process:
    """Runs a command until it ends or its time is up, then kills what is left of its group."""
    with tempfile.TemporaryFile("w+") as output:
        child = subprocess.Popen(
            arguments,
            cwd=directory,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            process_group=0,
        )
        try:
            megabytes = watch_memory(child.pid, limit_s)
            own_s, children_s = processor_seconds(child.pid)
        finally:
            os.killpg(child.pid, signal.SIGKILL)
            code = child.wait()
        output.seek(0)
        return Process(code, without_colors(output.read()), own_s + children_s, own_s, megabytes)


def watch_memory(pid: int, limit_s: int) -> float:
    """Waits for a child to end, without reaping it, and returns its peak memory."""
    peak = 0.0
    for poll in range(limit_s * POLLS_PER_SECOND):
        if os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
            break
        if poll % POLLS_PER_MEMORY_SAMPLE == POLLS_PER_MEMORY_SAMPLE // 2:
            peak = max(peak, private_megabytes(pid))
        time.sleep(1 / POLLS_PER_SECOND)
    return peak


def private_megabytes(pid: int) -> float:
    """The memory of a process and its descendants, without the pages of their executables."""
    total = 0.0
    # The process may end at any moment.
    with contextlib.suppress(OSError, IndexError):
        status = Path(f"/proc/{pid}/status").read_text()
        total += int(status.split("RssAnon:")[1].split()[0]) / 1024
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            total += sum(private_megabytes(int(child)) for child in children.read_text().split())
    return total


def processor_seconds(pid: int) -> tuple[float, float]:
    """The user and system time of a process, and that of the children that it has waited for."""
    fields_after_name = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    seconds = [int(ticks) / os.sysconf("SC_CLK_TCK") for ticks in fields_after_name[11:15]]
    return sum(seconds[:2]), sum(seconds[2:])


def without_colors(text: str) -> str:
    return re.sub(r"\x1b\[[0-9;]*m", "", text)
