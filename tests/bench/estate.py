#!/usr/bin/env python3
"""A team's daily loop on AWS, with pravo and with a peer, when the API and the state are far away.

The real AWS provider talks to a mock in this process (STS, IAM, SSM, and S3 for the state), which
listens on loopback, and delays and counts every request. The estate is one shared parameter and a
module for each service: five data sources, a role, its policy and eight parameters. Each command
logs in under a new session name, as CI jobs do.

Tools:
  tf       pravo on .tf files
  cue      pravo on the same estate in CUE
  link     pravo in the place of terraform
  skip     link, with PRAVO_REFRESH_ALL=false
  team     skip, synced with a state that the peer applies too; it has its own jobs
  peer     OpenTofu or Terraform

Columns:
  floor    the requests to the API that the job needs
  api      the requests to the API
  thr.     those of them that were throttled, with --rate
  state    the requests to the state
  commits  the entries that were written to the log of pravo's state
  trips    the longest series of state requests that did not overlap
  kB       the kilobytes to and from the state
  cpu s    the processor seconds of the tool and its providers
  own      those of the tool alone
  MB       the peak private memory of both
  s        the seconds on the clock

The counts hold on a busy machine; the clock does not. Needs Linux and an unpacked filesystem mirror
with hashicorp/aws 6 (--mirror, or PRAVO_TEST_PROVIDER_DIR).
"""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

# The imports below must not leave a __pycache__ in the repository.
sys.dont_write_bytecode = True

from estate_cloud import running_cloud  # noqa: E402
from estate_project import Checkout, Estate, Figures, Tool  # noqa: E402

APPLY = "apply -auto-approve"
AS_TERRAFORM = {"PRAVO_AS_TERRAFORM": "true", "PRAVO_INIT_APPROVE": "true"}


@dataclass(frozen=True)
class Job:
    """A job that a tool has done."""

    name: str
    floor: int
    """The provider logs in with one request, and one more tells who the caller is. It reads a
    parameter with 3 requests, a role with 4 and a policy with 1, and reads again what it writes.
    """
    figures: Figures


@dataclass(frozen=True)
class Row:
    tool: Tool
    job: Job


def jobs(checkout: Checkout, is_full: bool) -> Iterator[Job]:
    """Does the jobs in order. Each starts from what the ones before it have left."""
    yield from create_and_plan(checkout)
    yield from update_one(checkout)
    if is_full:
        yield from plan_other_edits(checkout)
        yield from find_drift(checkout)
        yield from tag_all(checkout)
    yield from add_chain(checkout)
    if is_full:
        yield from add_aliases(checkout)
        yield from destroy(checkout)


def init_command(tool: Tool, native_option: str) -> str:
    return f"init {native_option}" if tool.is_native else "init"


def requests_to_read_all(estate: Estate) -> int:
    return 29 * len(estate.services) + 3


def create_and_plan(checkout: Checkout) -> Iterator[Job]:
    estate = checkout.estate
    checkout.run(init_command(checkout.tool, "--approve"))
    floor = 2 + 38 * len(estate.services) + 4
    yield Job("create all", floor, checkout.run(APPLY, expect=f"{estate.objects} added"))
    checkout.clear_caches()
    init = init_command(checkout.tool, "--check")
    yield Job("cold CI: init, plan", 2, checkout.run(init, "plan", expect="No changes"))
    yield Job("plan, no changes", 2, checkout.run("plan", expect="No changes"))


def update_one(checkout: Checkout) -> Iterator[Job]:
    checkout.estate.services["app0"]["key0"] = "edited"
    yield Job("plan one update", 5, checkout.run("plan -out=saved", expect="1 to change"))
    yield Job("apply that plan", 5, checkout.run("apply saved", expect="1 changed"))
    assert checkout.cloud.ssm.parameters["/app0/key0"].attributes["Value"] == "edited"
    yield Job("output", 0, checkout.run("output roles", expect="role/app0"))


def plan_other_edits(checkout: Checkout) -> Iterator[Job]:
    """Plans two edits, and undoes each."""
    estate = checkout.estate
    value = estate.services["app0"].pop("key7")
    yield Job("plan one deletion", 5, checkout.run("plan", expect="1 to destroy"))
    estate.services["app0"]["key7"] = value
    estate.tier = "silver"
    yield Job("plan a tag on the shared one", 5, checkout.run("plan", expect="to change"))
    estate.tier = "gold"


def find_drift(checkout: Checkout) -> Iterator[Job]:
    checkout.cloud.ssm.parameters["/app0/key1"].tags["by"] = "hand"
    command = "drift" if checkout.tool.is_native else "plan -refresh-only -detailed-exitcode"
    floor = 2 + requests_to_read_all(checkout.estate)
    yield Job("drift", floor, checkout.run(command, code=2, expect="hand"))


def tag_all(checkout: Checkout) -> Iterator[Job]:
    estate, cloud = checkout.estate, checkout.cloud
    estate.owner = "finance"
    floor = 2 + requests_to_read_all(estate) + 37 * len(estate.services) + 5
    yield Job("apply a tag on all", floor, checkout.run(APPLY))
    assert all(parameter.tags["owner"] == "finance" for parameter in cloud.ssm.parameters.values())
    assert all(role.tags["owner"] == "finance" for role in cloud.iam.roles.values())


def add_chain(checkout: Checkout) -> Iterator[Job]:
    checkout.estate.chain_length = 30
    checkout.run("plan -refresh=false -out=saved")
    yield Job("apply a chain of 30", 1 + 4 * 30, checkout.run("apply saved", expect="30 added"))


def add_aliases(checkout: Checkout) -> Iterator[Job]:
    checkout.estate.aliases = 10
    if checkout.tool.kind != "peer":
        checkout.run(init_command(checkout.tool, "--approve"))
    checkout.run(f"{APPLY} -refresh=false", expect="10 added")
    yield Job("plan with ten aliases", 22, checkout.run("plan", expect="No changes"))


def destroy(checkout: Checkout) -> Iterator[Job]:
    estate, cloud = checkout.estate, checkout.cloud
    floor = 22 + requests_to_read_all(estate) + 11 * len(estate.services) + 161
    yield Job("destroy", floor, checkout.run("destroy -auto-approve"))
    assert not cloud.ssm.parameters and not cloud.iam.roles


def team_jobs(checkout: Checkout, peer: Tool) -> Iterator[Job]:
    """Plans one update in the situations of a team that also applies with the peer."""
    ours, settings = checkout.tool, checkout.estate.services["app0"]
    colleague = replace(peer, environment={"TF_DATA_DIR": ".colleague"})

    def run(tool: Tool, *commands: str, expect: str = "") -> Figures:
        checkout.tool = tool
        return checkout.run(*commands, expect=expect)

    # The first refresh after a create changes every entry, for example from null to empty.
    run(colleague, "init", APPLY, APPLY)
    run(ours, "init")
    settings["key0"] = "edited"
    yield Job("one update, first day", 5, run(ours, "plan", expect="1 to change"))
    unrefreshed = run(colleague, "plan -refresh=false", expect="1 to change")
    yield Job("one update, -refresh=false", 2, unrefreshed)
    # The first apply reads each object once, because Terraform's records may be wrong.
    floor = 2 + requests_to_read_all(checkout.estate) + 4
    yield Job("first apply of that update", floor, run(ours, APPLY, expect="1 changed"))
    yield Job("no changes, after that apply", 2, run(ours, "plan", expect="No changes"))

    (checkout.home / ".aws").mkdir(exist_ok=True)
    (checkout.home / ".aws/config").write_text("[profile laptop]\nregion = us-east-1\n")
    laptop = replace(ours, environment={**ours.environment, "AWS_PROFILE": "laptop"})
    settings["key1"] = "edited"
    yield Job("one update, another login", 5, run(laptop, "plan", expect="1 to change"))

    run(colleague, APPLY, expect="1 changed")
    settings["key2"] = "edited"
    yield Job("one update, after the peer's", 8, run(ours, "plan", expect="1 to change"))


def measure(tool: Tool, options: argparse.Namespace) -> Iterator[Row]:
    """Does the jobs with one tool, in a new directory and against a new mock."""
    with (
        tempfile.TemporaryDirectory() as directory,
        running_cloud(options.delay / 1000, options.rate) as cloud,
    ):
        estate = Estate.of_size(options.size)
        checkout = Checkout(tool, estate, cloud, Path(directory), options.mirror, options.limit)
        if tool.kind == "team":
            done = team_jobs(checkout, available_tools(options.pravo, options.peer)["peer"])
        else:
            done = jobs(checkout, options.full)
        for job in done:
            yield Row(checkout.tool, job)


def group_by_job(rows: list[Row]) -> list[list[Row]]:
    groups: dict[str, list[Row]] = {}
    for row in rows:
        groups.setdefault(row.job.name, []).append(row)
    return list(groups.values())


def print_table(rows: list[Row], objects: int, delay_ms: float) -> None:
    print(f"{objects} objects, {delay_ms:g} ms for each request")
    print(
        f"{'':29}{'floor':>6} {'':24}{'api':>6}{'thr.':>6}{'state':>6}{'commits':>8}{'trips':>6}"
        f"{'kB':>7}{'cpu s':>7}{'own':>6}{'MB':>6}{'s':>7}"
    )
    for group in group_by_job(rows):
        heading = f"{group[0].job.name:29}{group[0].job.floor:6}"
        for row in group:
            print(f"{heading:35} {row.tool.label:24}{format_figures(row.job.figures)}")
            heading = ""


def format_figures(figures: Figures) -> str:
    return (
        f"{len(figures.api):6}{figures.throttled:6}"
        f"{len(figures.state):6}{figures.commits:8}{figures.trips:6}"
        f"{figures.kilobytes:7.0f}{figures.cpu_s:7.1f}{figures.own_cpu_s:6.1f}"
        f"{figures.megabytes:6.0f}{figures.seconds:7.1f}"
    )


def write_json(path: Path, rows: list[Row], objects: int, delay_ms: float) -> None:
    peer = next((row.tool for row in rows if row.tool.kind == "peer"), None)
    report = {
        "objects": objects,
        "delay_ms": int(delay_ms) if delay_ms.is_integer() else delay_ms,
        "peer": name_and_version(peer) if peer else None,
        "rows": [row_as_json(row) for group in group_by_job(rows) for row in group],
    }
    path.write_text(json.dumps(report, indent=2) + "\n")


def row_as_json(row: Row) -> dict[str, object]:
    figures = row.job.figures
    return {
        "job": row.job.name,
        "floor": row.job.floor,
        "tool": row.tool.kind,
        "api": len(figures.api),
        "throttled": figures.throttled,
        "state": len(figures.state),
        "commits": figures.commits,
        "trips": figures.trips,
        "cpu_s": round(figures.cpu_s, 2),
        "own_cpu_s": round(figures.own_cpu_s, 2),
        "seconds": round(figures.seconds, 2),
    }


def name_and_version(peer: Tool) -> str:
    """For example, "OpenTofu 1.11.5"."""
    environment = {**os.environ, "CHECKPOINT_DISABLE": "1"}
    output = subprocess.check_output([peer.binary, "version"], env=environment, text=True)
    return output.splitlines()[0].replace(" v", " ", 1)


def argument_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("pravo", type=os.path.abspath)
    add("size", type=int, nargs="?", default=100, help="objects, from 10 to 5000 (100)")
    add("--peer", default="tofu", help="tofu or terraform, 1.10 or newer")
    add("--tools", default="tf,peer", help="some of tf, cue, link, skip, team and peer (tf,peer)")
    add(
        "--full",
        action="store_true",
        help="also a deletion, tags, drift, aliases and destroy; three times as long",
    )
    add("--delay", type=float, default=60.0, help="milliseconds for each request (60)")
    add(
        "--rate",
        type=int,
        default=0,
        help="IAM and SSM requests per second, beyond which they are throttled",
    )
    add("--limit", type=int, default=900, help="seconds after which a command is killed (900)")
    add("--mirror", type=os.path.abspath, default=os.environ.get("PRAVO_TEST_PROVIDER_DIR"))
    add("--json", type=Path, metavar="FILE", help="write the figures here if every job succeeds")
    return parser


def available_tools(pravo: str, peer: str) -> dict[str, Tool]:
    skipping = {**AS_TERRAFORM, "PRAVO_REFRESH_ALL": "false"}
    tools = [
        Tool("tf", "pravo, .tf", pravo),
        Tool("cue", "pravo, CUE", pravo),
        Tool("link", "pravo, linked", pravo, AS_TERRAFORM),
        Tool("skip", "pravo, linked, skipping", pravo, skipping),
    ]
    if peer_path := shutil.which(peer):
        tools.append(Tool("peer", os.path.basename(peer), os.path.abspath(peer_path)))
        synced = {**skipping, "PRAVO_SYNC_TFSTATE": "true"}
        tools.append(Tool("team", "pravo, synced, skipping", pravo, synced))
    return {tool.kind: tool for tool in tools}


def parse_arguments() -> tuple[argparse.Namespace, list[Tool]]:
    parser = argument_parser()
    options = parser.parse_args()
    if not 10 <= options.size <= 5000:
        parser.error("the size must be from 10 to 5000")
    if not options.mirror:
        parser.error("give --mirror, or set PRAVO_TEST_PROVIDER_DIR")
    if options.json and not options.json.parent.is_dir():
        parser.error(f"--json: there is no directory {options.json.parent}")
    tools = available_tools(options.pravo, options.peer)
    kinds = options.tools.split(",")
    for kind in kinds:
        if kind in ("peer", "team") and kind not in tools:
            parser.error(f"--peer: {options.peer} was not found")
        if kind not in tools:
            parser.error(f'--tools: there is no tool "{kind}"')
    return options, [tools[kind] for kind in kinds]


def main() -> None:
    options, tools = parse_arguments()
    # Exiting by an exception stops the running command and removes its directory.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    objects = Estate.of_size(options.size).objects
    rows: list[Row] = []
    try:
        for tool in tools:
            for row in measure(tool, options):
                rows.append(row)
    finally:
        print_table(rows, objects, options.delay)
    if options.json:
        write_json(options.json, rows, objects, options.delay)


if __name__ == "__main__":
    main()
