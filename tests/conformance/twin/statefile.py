"""Reads a state as entries, and removes what may differ between two correct states."""

import json
import re
from typing import Any

Entry = dict[str, Any]
Entries = dict[str, Entry]

HEADER = "the file"
UNCOMPARED = ["lineage", "serial", "terraform_version"]
# Terraform reads a missing field as this value, and its versions differ in which they write.
DEFAULTS: Entry = {"sensitive_attributes": [], "identity_schema_version": 0, "check_results": None}
RANDOM_IDS = ["terraform_data", "null_resource", "random_string"]
# The IDs of imported objects start with this, and are not random.
IMPORTED = "imported"


def address(entry: Entry) -> str:
    parts = [entry.get("module"), entry["mode"] == "data" and "data", entry["type"], entry["name"]]
    key = f"[{json.dumps(entry['index_key'])}]" if "index_key" in entry else ""
    return ".".join(filter(None, parts)) + key


def objects(text: str) -> list[Entry]:
    """Each instance, together with the fields of its resource."""
    return [
        {name: it for name, it in resource.items() if name != "instances"} | instance
        for resource in json.loads(text or "{}").get("resources", [])
        for instance in resource["instances"]
    ]


class Reader:
    """Reads the successive states of one checkout.

    A random value is named after the step and the address at which it first appeared. So two
    checkouts agree on a name only if they created the object in the same step.
    """

    def __init__(self) -> None:
        self.names: dict[str, str] = {}

    def read(self, text: str, step: int) -> Entries:
        """The entries exactly as they are written, under keys that are not random."""
        header = json.loads(text or '{"version": 4}')
        header.pop("resources", None)
        entries = {f"output.{name}": it for name, it in header.pop("outputs", {}).items()}
        entries[HEADER] = {name: it for name, it in header.items() if name not in UNCOMPARED}
        for entry in objects(text):
            key, identifier = address(entry), entry["attributes"].get("id")
            if entry["type"] in RANDOM_IDS and identifier and not identifier.startswith(IMPORTED):
                self.names.setdefault(identifier, f"<ID of {key} from step {step}>")
            if "deposed" in entry:
                key += f" (deposed, {self.names.get(identifier, identifier)})"
            while key in entries:
                key += " (duplicate)"
            entries[key] = entry
        return entries

    def comparable(self, entry: Entry) -> Entry:
        def rename(word: re.Match[str]) -> str:
            return json.dumps(self.names.get(word[0], word[0]))[1:-1]

        fields = {name: it for name, it in entry.items() if (name, it) not in DEFAULTS.items()}
        if "deposed" in fields:
            # The ID already tells deposed objects apart.
            fields["deposed"] = True
        if paths := fields.get("sensitive_attributes"):
            fields["sensitive_attributes"] = sorted(paths, key=canonical)
        renamed: Entry = json.loads(re.sub(r"[\w-]{8,}", rename, json.dumps(fields)))
        return renamed


def canonical(value: object) -> str:
    return json.dumps(value, sort_keys=True, ensure_ascii=False)
