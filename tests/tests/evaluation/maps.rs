//! Generates projects that build maps from several inputs, and whose objects show the order of their
//! fields. The text comes from a [`GRAMMAR`]. Every field has the value 1, so that nothing conflicts.

use fastrand::Rng;
use serde_json::{Value, json};

use super::project::{Input, Project, Source};

/// Each symbol with its alternatives. Only the first few are used once the text is deeply nested.
///
/// Whatever follows a ` ; ` becomes a declaration at the top level. `%` is a number that is new for
/// each alternative, `@` is the number of the map, `KEY` is a label, and `EARLIER` is an earlier map.
/// [`Generator::value`] has the symbols for inputs.
const GRAMMAR: &[(&str, usize, &[&str])] = &[
    // The declarations of `m@`, and of `g@.x.m` in a group.
    (
        "PART",
        1,
        &[
            "m@: STRUCT ; ADDITION ; ADDITION",
            "m@: STRUCT ; ADDITION ; ADDITION ; ADDITION",
            "m@: STRUCT & STRUCT",
            "m@: [string]: int ; ADDITION ; ADDITION",
            "m@: _ ; if YES {m@: STRUCT} ; ADDITION",
            "m@?: STRUCT ; if YES {m@: STRUCT} ; ADDITION",
            "m@: g@.x.m ; g@: x: MODULE ; MEMBER ; MEMBER",
            "m@: g@.x.m ; g@: [string]: MODULE ; for n in MEMBERS {g@: (n): {}} ; MEMBER",
            "m@: g@.x.m ; g@: {} ; for n in MEMBERS {g@: (n): MODULE} ; MEMBER",
            "m@: l@[0] ; l@: [...STRUCT] ; l@: [if YES {STRUCT}] ; if IF {l@: [STRUCT]}",
        ],
    ),
    (
        "ADDITION",
        1,
        &[
            "if IF {m@: STRUCT}",
            "if IF {m@: KEY: 1}",
            "m@: STRUCT",
            "for n in LIST {m@: (n): 1}",
            "for k, v in MAP {m@: (k): v}",
            "for k, v in STRUCT {m@: (k): v}",
            "for n in LIST if IF {m@: (n): 1}",
            "if IF {ADDITION}",
            "if IF {ADDITION, ADDITION}",
            "for s in [MAP, MAP] {for k, v in s {m@: (k): v}}",
        ],
    ),
    (
        "MEMBER",
        1,
        &[
            "if IF {g@: x: m: STRUCT}",
            "for n in MEMBERS {g@: (n): m: STRUCT}",
            "g@: {for n in MEMBERS {(n): m: STRUCT}}",
            "g@: (MEMBERS[0]): m: STRUCT",
            "g@: GROUP",
            "g@: [string]: m: STRUCT",
            "g@: [=~MEMBERS[0]]: m: STRUCT",
            "if IF {g@: [string]: m: STRUCT}",
            "if IF {g@: x: MODULE}",
            "for n, _ in g@ if IF {g@: (n): m: KEY: 1}",
        ],
    ),
    (
        "MODULE",
        1,
        &[
            "{m: STRUCT}",
            "{m: STRUCT, if IF {m: KEY: 1}, for n in LIST {m: (n): 1}}",
            "{m: {}, size: *1 | int, if size > 1 {m: KEY: 1}, if IF {size: 3, m: STRUCT}}",
            "#M% & {on%: IF} ; #M%: {on%: bool, m: {...}, if on% {m: KEY: 1}, if IF {m: KEY: 1}, ...}",
        ],
    ),
    (
        "STRUCT",
        5,
        &[
            "{KEY: 1, KEY: 1}",
            "MAP",
            "{for n in NAMES {(n): 1}}",
            "{(NAME): 1}",
            "EARLIER",
            "{FIELD, FIELD}",
            "{FIELD, FIELD, FIELD}",
            "(STRUCT & STRUCT)",
            "_s% ; _s%: STRUCT",
            "_s% ; _s%: STRUCT ; if IF {_s%: STRUCT}",
            "#S% ; #S%: {FIELD, FIELD, ...}",
            "and([STRUCT, STRUCT])",
            "and([for s in [MAP, STRUCT] if IF {s}, {}])",
            "[if IF {STRUCT}, STRUCT][0]",
            "_t%[KIND] ; _t%: {one: STRUCT, two: STRUCT}",
            "_presets[KIND]",
            "(_f% & {in: STRUCT}).out ; _f%: {in: _, out: {in, FIELD}}",
            "(*{c%: 1, FIELD} | {c%: 2})",
            r#"(({_k%: "one", FIELD} | {_k%: "two", KEY: 1}) & {_k%: KIND, KEY: 1})"#,
            "json.Unmarshal(json.Marshal(STRUCT))",
        ],
    ),
    (
        "FIELD",
        3,
        &[
            "KEY: 1",
            "(NAME): 1",
            "if FLAG {KEY: 1}",
            "KEY: ONE",
            "KEY?: int",
            r#""x\(NAME)": 1"#,
            "STRUCT",
            "if IF {FIELD, FIELD}",
            "for n in LIST {(n): 1}",
            "for k, v in STRUCT {(k): v}",
            "for s in [MAP, STRUCT] {s}",
            "let L% = STRUCT, L%",
        ],
    ),
    (
        "LIST",
        1,
        &[
            "NAMES",
            "NAMES",
            "[NAME, NAME]",
            "_l% ; _l%: LIST",
            "[for k, _ in STRUCT {k}]",
            "list.Concat([LIST, LIST])",
        ],
    ),
    (
        "IF",
        1,
        &[
            "FLAG",
            "FLAG",
            "FLAG",
            "true",
            "(FLAG || FLAG)",
            "_b% ; _b%: IF",
            "_b% ; _b%: *true | bool ; if !IF {_b%: false}",
            "_b% ; _b%: *false | bool ; if IF {_b%: true}",
            "(_o%.a == _|_) ; _o%: {} ; if !IF {_o%: a: 1}",
            "(len(STRUCT) > 0)",
        ],
    ),
];

/// The objects of each map.
const READERS: [&str; 3] = [
    "loop@: FILE & {content: json.Marshal([for k, _ in m@ {k}])}",
    "text@: FILE & {content: json.Marshal(m@) + yaml.Marshal(m@)}",
    "first@: [for i, k in [for k, _ in m@ {k}] if i < 2 {FILE & {content: k}}]",
];

const DEPTH: usize = 4;

struct Generator {
    rng: Rng,
    project: Project,
    sources: &'static [Source],
    /// How many of the first inputs are documents, which hold many values.
    documents: usize,
    /// Whether a value can also have an input of its own.
    has_single_values: bool,
    map: usize,
    numbers: usize,
}

pub fn generate(seed: u64) -> Project {
    let mut rng = Rng::with_seed(seed);
    let mut generator = Generator {
        sources: if rng.bool() {
            &[Source::Data]
        } else {
            &[Source::Literal, Source::Data, Source::Computed]
        },
        documents: rng.usize(1..=3),
        has_single_values: rng.bool(),
        rng,
        project: Project::default(),
        map: 0,
        numbers: 0,
    };
    for number in 0..generator.documents {
        generator.add_input(json!({}));
        generator.declare(&format!("_document{number}: <{number}>"));
    }
    generator.declare("_presets: {one: {q: 1, c: 1}, two: {r: 1, b: 1}}");
    for map in 0..generator.rng.usize(1..=2) {
        generator.map = map;
        let part = generator.expand("PART", 0);
        generator.declare(&part);
        // Addresses cannot depend on what is unknown in the plan.
        let readers = READERS.len() - usize::from(generator.sources.contains(&Source::Computed));
        for reader in &READERS[..readers] {
            generator.declare(&reader.replace(
                "FILE & {",
                r#"$local.#Resource.local_file & {filename: "out", "#,
            ));
        }
    }
    generator.rng.shuffle(&mut generator.project.declarations);
    if generator.rng.u8(..4) == 0 {
        generator.chain_sources();
    }
    if generator.rng.u8(..5) == 0 {
        generator.move_into_group();
    }
    generator.project
}

impl Generator {
    /// Makes the project a member of a group, which gets its members from a data source.
    fn move_into_group(&mut self) {
        if self.rng.bool() {
            for input in &mut self.project.inputs {
                input.source = Source::Literal;
            }
        }
        self.sources = &[Source::Data];
        let (names, flag) = (self.add_input(json!(["east"])), self.add_input(json!(true)));
        let mut body =
            Vec::from_iter(self.project.declarations.drain(..).map(|(_, text)| text)).join("\n");
        if self.rng.bool() {
            self.declare(&format!("sites: [string]: {{\n{body}\n}}"));
            body.clear();
        }
        self.declare(&format!(
            "for site in <{names}> {{sites: (site): {{\n{body}\n}}}}"
        ));
        self.declare(&format!("if <{flag}> {{unrelated: 1}}"));
    }

    /// Makes some sources depend on earlier ones.
    fn chain_sources(&mut self) {
        let inputs = &mut self.project.inputs;
        for number in 1..inputs.len() {
            let other = self.rng.usize(..number);
            inputs[number].after = (inputs[other].source == inputs[number].source).then_some(other);
        }
    }

    fn declare(&mut self, text: &str) {
        let file = usize::from(self.rng.u8(..4) == 0);
        let text = text.replace('@', &self.map.to_string());
        self.project.declarations.push((file, text));
    }

    /// Replaces the symbols in a text.
    fn expand(&mut self, text: &str, depth: usize) -> String {
        let words = text
            .as_bytes()
            .chunk_by(|a, b| a.is_ascii_uppercase() == b.is_ascii_uppercase());
        words
            .map(|word| self.word(str::from_utf8(word).unwrap(), depth))
            .collect()
    }

    fn word(&mut self, word: &str, depth: usize) -> String {
        let Some((_, simple, all)) = GRAMMAR.iter().find(|(symbol, ..)| *symbol == word) else {
            return match word {
                "KEY" => self.key(),
                "EARLIER" if self.map > 0 => format!("m{}", self.rng.usize(..self.map)),
                "EARLIER" => "_presets.one".to_owned(),
                _ => self
                    .value(word)
                    .map_or_else(|| word.to_owned(), |value| self.input(value)),
            };
        };
        let count = if depth < self.rng.usize(2..=DEPTH) {
            all.len()
        } else {
            *simple
        };
        self.numbers += 1;
        let text = all[self.rng.usize(..count)].replace('%', &self.numbers.to_string());
        let mut pieces = text.split(" ; ");
        let own = self.expand(pieces.next().unwrap(), depth + 1);
        for piece in pieces {
            let declaration = self.expand(piece, depth + 1);
            self.declare(&declaration);
        }
        own
    }

    fn key(&mut self) -> String {
        format!("{}x", self.rng.lowercase())
    }

    fn value(&mut self, symbol: &str) -> Option<Value> {
        Some(match symbol {
            "YES" => json!(true),
            "FLAG" => json!(self.rng.u8(..6) > 0),
            "ONE" => json!(1),
            "KIND" => json!(self.rng.choice(["one", "two"])),
            "NAME" => json!(self.key()),
            "NAMES" => json!([self.key(), self.key()]),
            "MAP" => json!({self.key(): 1, self.key(): 1}),
            "MEMBERS" => json!(["x"]),
            "GROUP" => json!({"x": {"m": self.value("MAP")}}),
            _ => return None,
        })
    }

    /// An expression that reads a value from an input.
    fn input(&mut self, value: Value) -> String {
        if self.has_single_values && self.rng.bool() {
            return format!("<{}>", self.add_input(value));
        }
        self.numbers += 1;
        let (document, key) = (
            self.rng.usize(..self.documents),
            format!("v{}", self.numbers),
        );
        self.project.inputs[document].value[&key] = value;
        if self.rng.bool() {
            format!("<{document}>.{key}")
        } else {
            format!("_document{document}.{key}")
        }
    }

    fn add_input(&mut self, value: Value) -> usize {
        let number = self.project.inputs.len();
        self.project.inputs.push(Input {
            value,
            source: *self.rng.choice(self.sources).unwrap(),
            address: format!("source{number}"),
            after: None,
        });
        number
    }
}
