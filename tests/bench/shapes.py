"""Specifications of a given number of resources, in the shapes that people write. `matrix.py` measures them.

A shape returns the text of its files, without their headers. Its resources are in or named after `pets`. `PET` stands for a resource whose
length is `_words`, and `OLD` for the name that `pets` had before a move. The resource `first` is declared for every shape.
"""
import re
from collections.abc import Callable

Shape = Callable[[int], list[str]]
SHAPES: dict[str, Shape] = {}


def shape(function: Shape) -> Shape:
    SHAPES[function.__name__.replace('_', '-')] = function
    return function


def each(count: int, field: str) -> str:
    """A comprehension over `i`."""
    return f'for i in list.Range(0, {count}, 1) {{{field}}}'


def group(count: int, body: str = 'PET') -> str:
    """A struct with the fields `p0`, `p1` and so on."""
    return '{' + each(count, rf'"p\(i)": {body}') + '}'


def lines(count: int, line: str) -> str:
    """`line` for each number, which replaces `INDEX`."""
    return ''.join(line.replace('INDEX', str(index)) + '\n' for index in range(count))


@shape
def wide(count: int) -> list[str]:
    return [f'pets: {group(count)}']


@shape
def long_list(count: int) -> list[str]:
    return [f'pets: all: [{each(count, "PET")}]']


@shape
def written_out(count: int) -> list[str]:
    return ['pets: {\n' + lines(count, 'pINDEX: PET') + '}']


@shape
def one_per_line(count: int) -> list[str]:
    return [lines(count, 'pets: pINDEX: PET')]


@shape
def top_level(count: int) -> list[str]:
    return [lines(count, 'pets_INDEX: PET')]


@shape
def pattern(count: int) -> list[str]:
    return ['pets: [Name= =~"^p"]: PET & {prefix: Name}\n' + f'pets: {group(count, "{}")}']


@shape
def from_data(count: int) -> list[str]:
    rows = lines(count, 'pINDEX: {team: "tINDEX"}')
    return ['#Row: {team: string, size: *"small" | "large"}\n_rows: [string]: #Row\n_rows: {\n' + rows + '}\n'
            'pets: {for name, row in _rows {(name): PET & {prefix: row.team, keepers: size: row.size}}}']


@shape
def conditions(count: int) -> list[str]:
    return ['_enabled: true\npets: {\n' + lines(count, 'if _enabled {pINDEX: PET}') + '}']


@shape
def modules(count: int) -> list[str]:
    members = ''.join(f'n{index}: PET & {{prefix: n{index - 1}.id}}\n' for index in range(1, 5))
    return ['#Module: {\n$random: random.#Provider\nname: string\nn0: PET & {prefix: name}\n' + members + '}\n'
            'pets: ' + group(count // 5, r'#Module & {name: "m\(i)"}')]


@shape
def nested(count: int) -> list[str]:
    return [f'pets: {group(count // 2, "PET & {_inner: PET, prefix: _inner.id}")}']


@shape
def deep(count: int) -> list[str]:
    path = ''.join(rf'"g\(mod(div(i, {4 ** level}), 4))": ' for level in range(9))
    return [f'pets: {{{each(count, path + "PET")}}}']


@shape
def many_files(count: int) -> list[str]:
    return [lines(10, f'pets: f{file}_INDEX: PET') for file in range(count // 10)]


@shape
def many_providers(count: int) -> list[str]:
    return ['pets: ' + group(count // 10, '{$own: random.#Provider, ' + each(10, r'"q\(i)": $own.#Resource.random_pet & {length: _words}') + '}')]


@shape
def all_read_one(count: int) -> list[str]:
    return [f'pets: {group(count, "PET & {prefix: first.id}")}']


@shape
def one_reads_all(count: int) -> list[str]:
    return [f'pets: all: {group(count)}\n' 'index: PET & {keepers: {for name, pet in pets.all {(name): pet.id}}}']


@shape
def joined(count: int) -> list[str]:
    return [f'pets: all: {group(count)}\n' 'joined: PET & {keepers: all: strings.Join([for pet in pets.all {pet.id}], ",")}']


@shape
def all_read_all(count: int) -> list[str]:
    return [f'pets: a: {group(count // 2)}\n' '_digest: len(strings.Join([for pet in pets.a {pet.id}], ","))\n'
            'pets: b: ' + group(count // 2, r'PET & {prefix: "\(_digest)"}')]


@shape
def teams(count: int) -> list[str]:
    return ['pets: ' + group(count // 20, f'{{members: {group(19)}, lead: PET & {{$depends_on: [members]}}}}')]


@shape
def data_sources(count: int) -> list[str]:
    source = '$nul.#Data.null_data_source & {inputs: wanted: "yes"}'
    return ['pets: '
            + group(count // 4, f'{{source: {source}, app: {{base: PET, if source.outputs.wanted == "yes" {{pet: PET}}}}, last: PET & {{$depends_on: [app]}}}}')]


@shape
def pairs(count: int) -> list[str]:
    return [f'pets: a: {group(count // 2)}\n' 'pets: b: {for name, pet in pets.a {(name): PET & {prefix: pet.id}}}']


@shape
def chain(count: int) -> list[str]:
    return ['pets: p0: PET\npets: {' + each(count - 1, r'"p\(i+1)": PET & {keepers: after: pets["p\(i)"].id}') + '}']


@shape
def after_list(count: int) -> list[str]:
    return [f'pets: all: {group(count)}\n' 'last: PET & {$depends_on: [for pet in pets.all {pet}]}']


@shape
def after_group(count: int) -> list[str]:
    return [f'pets: a: {group(count // 2)}\npets: b: {group(count // 2, "PET & {$depends_on: [pets.a]}")}']


@shape
def lifecycle(count: int) -> list[str]:
    rules = '$lifecycle: {create_before_destroy: true, ignore_changes: ["prefix"], replace_triggered_by: [first]}'
    return [f'pets: {group(count, "PET & {" + rules + "}")}']


@shape
def moved_one_by_one(count: int) -> list[str]:
    return ['pets: ' + group(count, r'PET & {$from: "OLD.p\(i)"}')]


@shape
def moved_groups(count: int) -> list[str]:
    return ['pets: ' + group(count // 2, r'{$from: "OLD.p\(i)", a: PET, b: PET}')]


@shape
def ignored(count: int) -> list[str]:
    ignoring = 'PET & {prefix: "a", $lifecycle: ignore_changes: ["prefix"]}'
    return [f'pets: a: {group(count // 2, ignoring)}\n' 'pets: b: {for name, pet in pets.a {(name): PET & {prefix: pet.prefix}}}']


@shape
def outputs(count: int) -> list[str]:
    return [f'pets: all: {group(count)}\n' 'names: {for name, pet in pets.all {(name): pet.id}}\n$publish: names']


@shape
def aliases(count: int) -> list[str]:
    return [f'pets: all: {group(count)}\n' 'same: {for name, pet in pets.all {(name): pet}}']


@shape
def secrets(count: int) -> list[str]:
    password = '$random.#Resource.random_string & {length: 20}'
    return ['_secret: $random.#Resource.random_bytes & {length: 16}\n' f'pets: a: {group(count // 2, password)}\n'
            r'pets: b: {for name, text in pets.a {(name): PET & {keepers: key: "\(_secret.hex)\(text.result)"}}}']


@shape
def large_map(count: int) -> list[str]:
    return ['pets: all: PET & {keepers: ' + group(count, r'"\(i * _words)"') + '}']


@shape
def large_list(count: int) -> list[str]:
    return ['pets: all: $random.#Resource.random_shuffle & {input: [' + each(count, r'"\(i * _words)"') + ']}']


@shape
def large_text(count: int) -> list[str]:
    return ['pets: all: PET & {keepers: text: strings.Join([' + each(count, r'"line \(i * _words)"') + r'], "\n")}']


@shape
def mixed(count: int) -> list[str]:
    """All the other shapes, each in a group of its own."""
    others = [other for other in SHAPES.values() if other is not mixed]
    texts = []
    for other in others:
        name = other.__name__
        for text in other(count // len(others)):
            text = re.sub(r'\b(pets|OLD)\b(?!:)', rf'\1.{name}', text)
            texts.append(text.replace('pets:', f'pets: {name}:'))
    return texts
