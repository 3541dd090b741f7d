"""Writes the types and signatures in rustdoc's JSON as Rust."""

from collections.abc import Iterable
from typing import Any

Json = Any
# Where an item is defined, starting with its crate. The modules may be private.
Definition = tuple[str, ...]

STANDARD_CRATES = {"alloc", "core", "std"}


def variant(value: Json) -> tuple[str, Json]:
    """The name and the contents of a serialised enum."""
    if isinstance(value, str):
        return value, None
    [(name, contents)] = value.items()
    return name, contents


def enclosed(start: str, parts: Iterable[str], end: str = "", separator: str = ", ") -> str:
    text = separator.join(parts)
    return start + text + end if text else ""


class Syntax:
    """Leaves out what callers cannot depend on: names of parameters, and private modules."""

    def __init__(self, paths: Json) -> None:
        self.paths = paths
        self.mentioned: set[Definition] = set()

    def path(self, path: Json) -> str:
        summary = self.paths.get(str(path["id"]))
        name = path["path"].split("::")[-1]
        if summary:
            definition = tuple(summary["path"])
            self.mentioned.add(definition)
            name = definition[-1]
            if summary["crate_id"] and len(definition) > 1 and definition[0] not in STANDARD_CRATES:
                name = f"{definition[0]}::{name}"
        return name + self.arguments(path.get("args"))

    def arguments(self, arguments: Json) -> str:
        if not arguments:
            return ""
        kind, value = variant(arguments)
        if kind == "parenthesized":
            return self.call(map(self.type, value["inputs"]), value["output"])
        parts = [self.argument(argument) for argument in value["args"]]
        for constraint in value["constraints"]:
            match variant(constraint["binding"]):
                case "equality", term:
                    parts.append(f"{constraint['name']} = {self.argument(term)}")
                case _, bounds:
                    parts.append(f"{constraint['name']}: {self.bounds(bounds)}")
        return enclosed("<", parts, ">")

    def argument(self, argument: Json) -> str:
        match variant(argument):
            case "lifetime" | "param", name:
                return name
            case "type", inner:
                return self.type(inner)
            case "const" | "constant", constant:
                return constant["expr"]
        raise ValueError(f"unknown argument: {argument}")

    def type(self, json: Json) -> str:
        kind, value = variant(json)
        match kind:
            case "generic" | "primitive":
                return value
            case "resolved_path":
                return self.path(value)
            case "tuple":
                return f"({', '.join(map(self.type, value))})"
            case "slice":
                return f"[{self.type(value)}]"
            case "array":
                return f"[{self.type(value['type'])}; {value['len']}]"
            case "borrowed_ref":
                words = [value["lifetime"], value["is_mutable"] and "mut", self.type(value["type"])]
                return "&" + " ".join(filter(None, words))
            case "raw_pointer":
                return f"*{'mut' if value['is_mutable'] else 'const'} {self.type(value['type'])}"
            case "impl_trait":
                return f"impl {self.bounds(value)}"
            case "dyn_trait":
                traits = [self.path(bound["trait"]) for bound in value["traits"]]
                return "dyn " + " + ".join(filter(None, [*traits, value["lifetime"]]))
            case "function_pointer":
                return self.qualifiers(value["header"]) + "fn" + self.signature(value["sig"])
            case "qualified_path":
                owner = self.type(value["self_type"])
                return f"{owner}::{value['name']}{self.arguments(value['args'])}"
        raise ValueError(f"unknown type: {json}")

    def bounds(self, bounds: Json) -> str:
        return " + ".join(sorted(map(self.bound, bounds)))

    def bound(self, bound: Json) -> str:
        match variant(bound):
            case "trait_bound", value:
                return ("?" if value["modifier"] == "maybe" else "") + self.path(value["trait"])
            case "outlives", lifetime:
                return lifetime
            case "use", captures:
                return f"use<{', '.join(map(self.argument, captures))}>"
        raise ValueError(f"unknown bound: {bound}")

    def parameters(self, generics: Json) -> str:
        parts = []
        for parameter in generics["params"]:
            name = parameter["name"]
            match variant(parameter["kind"]):
                case "lifetime", value:
                    parts.append(name + enclosed(": ", value["outlives"], separator=" + "))
                case "const", value:
                    default = f" = {value['default']}" if value["default"] else ""
                    parts.append(f"const {name}: {self.type(value['type'])}{default}")
                case "type", value if not value["is_synthetic"]:
                    default = f" = {self.type(value['default'])}" if value["default"] else ""
                    parts.append(name + enclosed(": ", [self.bounds(value["bounds"])]) + default)
        return enclosed("<", parts, ">")

    def where(self, generics: Json) -> str:
        return enclosed(" where ", sorted(map(self.predicate, generics["where_predicates"])))

    def predicate(self, predicate: Json) -> str:
        match variant(predicate):
            case "bound_predicate", value:
                return f"{self.type(value['type'])}: {self.bounds(value['bounds'])}"
            case "lifetime_predicate", value:
                return f"{value['lifetime']}: {' + '.join(value['outlives'])}"
        raise ValueError(f"unknown predicate: {predicate}")

    def qualifiers(self, header: Json) -> str:
        words = [word for word in ("const", "async", "unsafe") if header[f"is_{word}"]]
        if header["abi"] != "Rust":
            words.append(f'extern "{variant(header["abi"])[0]}"')
        return enclosed("", words, " ", separator=" ")

    def signature(self, signature: Json) -> str:
        inputs = (
            ("self: " if name == "self" else "") + self.type(json)
            for name, json in signature["inputs"]
        )
        return self.call(inputs, signature["output"])

    def call(self, inputs: Iterable[str], output: Json) -> str:
        return f"({', '.join(inputs)})" + (f" -> {self.type(output)}" if output else "")
