"""The commands that are known to differ, and so always go to Terraform."""

import json

from history import Step
from statefile import address, objects

# Terraform refuses these commands, and pravo carries them out.
REFUSALS = {
    "Cannot move module.": "a move of a whole module",
    "Moved resource instances excluded by targeting": "a target that excludes a move",
}


def creating_first(text: str) -> list[str]:
    return [address(it) for it in objects(text) if it.get("create_before_destroy")]


def changes_only_a_type(old: str, new: str, attribute: str) -> bool:
    """Whether an attribute has the same value with another type."""
    before, after = (
        {address(it): it["attributes"].get(attribute) for it in objects(text)}
        for text in (old, new)
    )
    pairs = ((before.get(key), it) for key, it in after.items())
    return any(a and b and a != b and a["value"] == b["value"] for a, b in pairs)


def known_difference(step: Step) -> str | None:
    """Which of the README's exceptions leaves the command to Terraform, if any."""

    old, new = step.before.states.get(step.path, ""), step.state

    def derived(text: str) -> object:
        data = [it for it in objects(text) if it["mode"] == "data"]
        return data, creating_first(text), json.loads(text or "{}").get("outputs", {})

    if step.arguments[:3] == ["workspace", "delete", "-force"]:
        return "workspace delete -force"
    if step.arguments[0] == "import":
        return "an import that updates more" if derived(old) != derived(new) else None
    is_targeted = any(it.startswith("-target") for it in step.arguments)
    if is_targeted and any(f"{it}: Destroying" in step.output for it in creating_first(new)):
        return "a target that inherits create_before_destroy"
    for attribute in ["triggers_replace", "input"]:
        if changes_only_a_type(old, new, attribute):
            return f"another type of {attribute}"
    if "Cycle: " in step.output and "destroy deposed" in step.output:
        return "a cycle through a deposed object"
    return next((name for text, name in REFUSALS.items() if text in step.output), None)
