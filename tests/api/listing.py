"""Lists the public API of crates, with one line for each thing that a program may rely on.

A line has a path and a description. Every incompatible change removes a line. For that, the line
of a type names all its fields or variants if others can build or match it in full, and the line of
a trait names all that an implementation has to define.
"""

from collections.abc import Iterator

from syntax import Definition, Json, Syntax, enclosed, variant

# The compiler implements these, but stable Rust cannot name them.
UNSTABLE_TRAITS = {"Freeze", "TrivialClone", "UnsafeUnpin"}


def listings(documents: list[Json]) -> dict[str, set[str]]:
    """The lines of each crate, from rustdoc's JSON with private and hidden items."""
    crates = [Crate(document) for document in documents]
    internal = {definition for crate in crates for definition in crate.internal_definitions()}
    return {crate.name: set(crate.lines(internal)) for crate in crates}


def is_hidden(item: Json) -> bool:
    return any("doc(hidden)" in str(attribute) for attribute in item["attrs"])


def is_public(item: Json) -> bool:
    # Variants, their fields and the items of traits have no visibility of their own.
    return item["visibility"] in ("public", "default") and not is_hidden(item)


def is_exhaustive(item: Json, members: list[Json]) -> bool:
    return "non_exhaustive" not in item["attrs"] and all(map(is_public, members))


class Crate:
    def __init__(self, document: Json) -> None:
        self.index = document["index"]
        self.paths = document["paths"]
        self.syntax = Syntax(self.paths)
        root = self.index[str(document["root"])]
        self.name: str = root["name"]
        self.exports = list(self.walk(self.name, root))

    def items(self, ids: list[int]) -> list[Json]:
        return [self.index[str(number)] for number in ids]

    def walk(self, prefix: str, module: Json) -> Iterator[tuple[str, Json]]:
        """Each item that can be imported from a module, with its path."""
        for item in filter(is_public, self.items(module["inner"]["module"]["items"])):
            name = item["name"]
            if use := item["inner"].get("use"):
                target = self.index.get(str(use["id"]))
                if target and target["crate_id"] == 0 and not use["is_glob"]:
                    item = target
                elif target and "module" in target["inner"]:
                    yield from self.walk(prefix, target)
                    continue
                name = "*" if use["is_glob"] else use["name"]
            if not is_hidden(item):
                yield f"{prefix}::{name}", item
                if "module" in item["inner"]:
                    yield from self.walk(f"{prefix}::{name}", item)

    def internal_definitions(self) -> set[Definition]:
        exported = {str(item["id"]) for _, item in self.exports}
        return {
            tuple(summary["path"])
            for number, summary in self.paths.items()
            if summary["crate_id"] == 0 and number not in exported
        }

    def lines(self, internal: set[Definition]) -> Iterator[str]:
        for path, item in self.exports:
            yield from self.describe(path, item)
            kind, value = variant(item["inner"])
            if kind in ("struct", "enum", "trait"):
                for block in self.items(value["implementations" if kind == "trait" else "impls"]):
                    if not is_hidden(block):
                        yield from self.implementation(path, block["inner"]["impl"], internal)

    def describe(self, path: str, item: Json, context: str = "") -> Iterator[str]:
        text, members = self.declaration(item)
        for name, value in map(variant, item["attrs"]):
            if name == "repr":
                text += enclosed(" repr(", (str(part) for part in value.values() if part), ")")
        yield f"{path} {text}{context}"
        for member in filter(is_public, members):
            yield from self.describe(f"{path}::{member['name']}", member)

    def declaration(self, item: Json) -> tuple[str, list[Json]]:
        """The description of an item, and its fields, variants or associated items."""
        syntax = self.syntax
        kind, value = variant(item["inner"])
        parameters = where = ""
        if isinstance(value, dict) and "generics" in value:
            parameters = syntax.parameters(value["generics"])
            where = syntax.where(value["generics"])
        match kind:
            case "module" | "macro":
                return kind, []
            case "proc_macro":
                return f"{value['kind']} macro{enclosed('(', value['helpers'], ')')}", []
            case "use":
                return f"use {syntax.path({'id': value['id'], 'path': value['source']})}", []
            case "function":
                signature = parameters + syntax.signature(value["sig"]) + where
                return f"{syntax.qualifiers(value['header'])}fn{signature}", []
            case "constant" | "assoc_const":
                return f"const {syntax.type(value['type'])}", []
            case "static":
                mutability = "mut " if value["is_mutable"] else ""
                return f"static {mutability}{syntax.type(value['type'])}", []
            case "type_alias" | "assoc_type":
                bounds = enclosed(": ", [syntax.bounds(value.get("bounds", []))])
                target = f" = {syntax.type(value['type'])}" if value["type"] else ""
                return f"type{parameters}{bounds}{where}{target}", []
            case "struct_field":
                return f"field {syntax.type(value)}", []
            case "struct" | "variant":
                shape, fields = self.fields(item, value["kind"])
                number = f" = {value['discriminant']['value']}" if value.get("discriminant") else ""
                return f"{kind}{parameters}{where}{shape}{number}", fields
            case "enum":
                variants = self.items(value["variants"])
                # Their order decides what `as` and a derived `Ord` give.
                names = ", ".join(member["name"] for member in variants)
                names = names if is_exhaustive(item, variants) else ".."
                return f"enum{parameters}{where} {{ {names} }}", variants
            case "trait":
                members = self.items(value["items"])
                bounds = enclosed(": ", [syntax.bounds(value["bounds"])])
                required = sorted(member["name"] for member in members if is_required(member))
                text = f"trait{parameters}{bounds}{where}{enclosed(' requires ', required)}"
                flags = [flag for flag in ("unsafe", "dyn_compatible") if value[f"is_{flag}"]]
                return text + enclosed(" (", flags, ")"), members
        raise ValueError(f"unknown kind of item: {kind}")

    def fields(self, item: Json, shape: Json) -> tuple[str, list[Json]]:
        kind, value = variant(shape)
        fields = self.items(value["fields"] if isinstance(value, dict) else value or [])
        names = ", ".join(sorted(field["name"] for field in fields))
        if not is_exhaustive(item, fields):
            return " { .. }", fields
        if value is None:
            return "", fields
        return f"({names})" if kind == "tuple" else f" {{ {names} }}", fields

    def implementation(self, path: str, block: Json, internal: set[Definition]) -> Iterator[str]:
        if block["blanket_impl"] or block["is_negative"]:
            return
        syntax = Syntax(self.paths)
        parameters = syntax.parameters(block["generics"])
        target = syntax.type(block["for"]) + syntax.where(block["generics"])
        members = self.items(block["items"])
        if not block["trait"]:
            context = f" in impl{parameters} {target}" if "<" in target else ""
            for member in filter(is_public, members):
                yield from self.describe(f"{path}::{member['name']}", member, context)
            return
        trait = syntax.path(block["trait"])
        if trait in UNSTABLE_TRAITS or syntax.mentioned & internal:
            return
        types = sorted(
            f"{member['name']} = {syntax.type(member['inner']['assoc_type']['type'])}"
            for member in members
            if "assoc_type" in member["inner"]
        )
        target = "" if path.endswith(f"::{target}") else f" for {target}"
        yield f"{path} impl{parameters} {trait}{target}{enclosed(' { ', types, ' }')}"


def is_required(member: Json) -> bool:
    kind, value = variant(member["inner"])
    return not value[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[kind]]
