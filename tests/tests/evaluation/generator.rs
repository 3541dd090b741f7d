//! Generates valid projects in which inputs decide settings and resources, and makes slips in them.
//!
//! A project is a few of the [`PARTS`], shuffled over several files. Later parts read the values of
//! earlier ones.

use fastrand::Rng;
use serde_json::{Value, json};

use super::project::{Input, Project, Source};

/// Declarations, separated by semicolons, and the strings that they offer to later parts.
///
/// | Placeholder | Stands for |
/// |---|---|
/// | `@` | the number of the part |
/// | `FILE`, `SIZE` | the resource type, and a string with a default |
/// | `IF`, `TEXT` | a condition and a string, from an input or from an earlier part |
/// | `NAMES`, `NAME`, `ROWS`, `MAP`, `TABLE`, `KIND` | an input: see [`Generator::value`] |
///
/// A `!` behind a placeholder says that it decides which resources exist.
const PARTS: &[(&str, &[&str])] = &[
    // Settings.
    ("s@: SIZE ; if IF {s@: TEXT}", &["s@"]),
    ("_s@: SIZE ; if IF {if IF {_s@: TEXT}}", &["_s@"]),
    (
        "s@: deep: {size: SIZE, other: SIZE} ; if IF {s@: deep: size: TEXT}",
        &["s@.deep.size", "s@.deep.other"],
    ),
    (
        r#"_s@: {size: SIZE, name: "x-\(size)", if IF {size: TEXT}}"#,
        &["_s@.size", "_s@.name"],
    ),
    (
        r#"s@: {size: SIZE, name: "x-\(size)"} & MAP"#,
        &["s@.size", "s@.name"],
    ),
    (
        r#"s@: {size: SIZE, tier: SIZE, if size == "large" {tier: "gold"}} ; s@: MAP"#,
        &["s@.tier"],
    ),
    (
        r#"s@: {size: SIZE, tier: SIZE, if size == "large" {tier: "gold"}} ; if IF {s@: size: "large"}"#,
        &["s@.tier"],
    ),
    ("s@: {size: SIZE, MAP}", &["s@.size"]),
    (
        "s@: size: SIZE ; for k, v in MAP {s@: (k): v}",
        &["s@.size"],
    ),
    (
        "s@: {a@: SIZE, b@: SIZE} ; s@: (NAME): TEXT",
        &["s@.a@", "s@.b@"],
    ),
    (
        "s@: {a@: SIZE, b@: SIZE, [=~NAME]: TEXT}",
        &["s@.a@", "s@.b@"],
    ),
    (
        "s@: a: size: SIZE ; if IF {s@: [string]: size: TEXT}",
        &["s@.a.size"],
    ),
    (
        "s@: size: SIZE ; _t@: size: TEXT ; if IF {s@: _t@}",
        &["s@.size"],
    ),
    (
        "_t@: size: SIZE ; s@: _t@ & {more: 1} ; if IF {_t@: size: TEXT}",
        &["s@.size"],
    ),
    (
        r#"s@: size?: string ; if IF {s@: size: TEXT}"#,
        &[r#"[if s@.size != _|_ {s@.size}, "none"][0]"#],
    ),
    (
        r#"s@: {} ; t@: *s@.size | "none" ; if IF {s@: size: "large"}"#,
        &["t@"],
    ),
    (
        r"s@: x: 1 ; for n in NAMES {s@: (n): 1}",
        &[r#""\(len(s@))""#],
    ),
    (
        r"s@: [...string] ; if IF {s@: [TEXT]}",
        &["json.Marshal(s@)"],
    ),
    (
        r#"s@: *{kind: "one", size: "small"} | {kind: "two", size: "large"} ; s@: kind: KIND"#,
        &["s@.size"],
    ),
    (
        r#"s@: *{kind: "one", size: "small"} | {kind: "two", size: "large"} ; if IF {s@: kind: "two"}"#,
        &["s@.size"],
    ),
    (
        r#"s@: size: SIZE ; if IF {s@: *{size: "large"} | {size: "huge"}}"#,
        &["s@.size"],
    ),
    (
        r#"_t@: {one: {}, two: size: "large"} ; s@: {size: SIZE} & _t@[KIND]"#,
        &["s@.size"],
    ),
    (r#"s@: *("one" & KIND) | "other""#, &["s@"]),
    (r#"s@: SIZE ; if (KIND & "one") != _|_ {s@: TEXT}"#, &["s@"]),
    (
        "_t@: SIZE ; if IF {_t@: TEXT} ; s@: null | string ; s@: *_t@ | string",
        &["s@"],
    ),
    (
        r#"#Kind@: "one" | "three" ; s@: *{kind: #Kind@, size: "small"} | {kind: string, size: "large"} ; s@: kind: KIND"#,
        &["s@.size"],
    ),
    // Single resources.
    (
        r#"r@: FILE & {filename: "out/r@", content: SIZE} ; if IF {r@: content: TEXT}"#,
        &["r@.content"],
    ),
    (
        r#"r@: FILE & {filename: "out/r@", content: TEXT} ; if IF {r@: file_permission: "0600"}"#,
        &["r@.content"],
    ),
    (
        r#"r@: FILE & {filename: "out/r@", content: TEXT, if IF {file_permission: "0600"}}"#,
        &[],
    ),
    (
        r#"if IF! {shared: r@: FILE & {filename: "out/r@", content: TEXT}}"#,
        &[],
    ),
    (
        r#"r@?: FILE ; if IF! {r@: {filename: "out/r@", content: TEXT}}"#,
        &[],
    ),
    (
        r#"r@: #App & {name: "r@", config: MAP}"#,
        &["r@.db.content"],
    ),
    (r#"r@: #Tenant & {name: "r@"} & MAP"#, &["r@.db.content"]),
    (
        r#"r@: (#One | #Two) & {name: "r@", kind: KIND!}"#,
        &["r@.db.content"],
    ),
    (
        r#"r@: (*#One | #Two) & {name: "r@"} ; if IF! {r@: kind: "two"}"#,
        &["r@.db.content"],
    ),
    (r#"r@: #One & {name: "r@"}"#, &[]),
    (
        r#"#Kinds@: one: {kind: string, db: FILE & {filename: "out/r@", content: TEXT}} ; for k in ["one", "two"] if #Kinds@[k] != _|_ {r@: #Kinds@[k] & {kind: k}}"#,
        &[],
    ),
    (
        r#"#Own@: {size: string, _gb: {small: 1, large: 2}, db: FILE & {filename: "out/r@", content: "\(_gb[size])"}} ; r@: (*#Own@ | {size: string}) & {size: "large"}"#,
        &[],
    ),
    // Groups.
    (
        r#"_t@: zones: ["a@", "b@"] ; _g@: *_t@.zones | [...string] ; for n in _g@ {g@: (n): #Tenant & {name: n}}"#,
        &[],
    ),
    (
        r#"#T@: sizes: a@: "large" ; _g@: *#T@.sizes | {[string]: string} ; for n, v in _g@ {g@: (n): #Tenant & {name: n, size: v}}"#,
        &[],
    ),
    (
        r#"for n in NAMES! {shared: (n): FILE & {filename: "out/\(n)", content: TEXT}}"#,
        &[],
    ),
    (
        r#"shared: {for n in NAMES! {(n): FILE & {filename: "out/\(n)", content: TEXT}}}"#,
        &[],
    ),
    (
        r#"shared: r@: FILE & {filename: "out/r@", content: TEXT}"#,
        &["shared.r@.content"],
    ),
    (
        r#"for n in NAMES! {(n): FILE & {filename: "out/\(n)", content: TEXT}}"#,
        &[],
    ),
    (r#"for n in NAMES! {"\(n)_top": #Tenant & {name: n}}"#, &[]),
    (
        r#"g@: [for n in NAMES! {FILE & {filename: "out/\(n)", content: TEXT}}]"#,
        &[],
    ),
    (
        "g@: [string]: #Tenant ; for row in ROWS! if row.active {g@: (row.name): name: row.name}",
        &[r#""\(len(g@))""#],
    ),
    ("g@: [N=string]: #Tenant & {name: N} ; g@: TABLE!", &[]),
    (
        "g@: [N=string]: #Tenant & {name: N} ; g@: a@: {} ; for n in NAMES! {g@: (n): size: TEXT}",
        &["g@.a@.db.content"],
    ),
    (
        "g@: [N=string]: #Tenant & {name: N} ; g@: {a@: {}, b@: {}} ; if IF {g@: [string]: size: TEXT}",
        &["g@.b@.size"],
    ),
    (
        "g@: [N=string]: #Tenant & {name: N} ; g@: {a@: {}, b@: {}} ; for n, _ in g@ if n == NAME {g@: (n): size: TEXT}",
        &[],
    ),
    (
        "g@: [N=string]: #Tenant & {name: N} ; g@: {a@: {}, b@: {}} ; for n, t in g@ {if t.name == NAME {g@: (n): size: TEXT}}",
        &[],
    ),
    (
        "_g@: {} ; for n in NAMES! {_g@: (n): TEXT} ; for n, v in _g@ {g@: (n): #Tenant & {name: n, size: v}}",
        &[],
    ),
    (
        r#"g@: a@: #Tenant & {name: "a@"} ; if IF! {g@: b@: #Tenant & {name: "b@"}} ; for n, t in g@ {h@: (n): FILE & {filename: "out/h\(n)", content: t.db.content}}"#,
        &[],
    ),
];

const DEFINITIONS: [(&str, &str); 4] = [
    (
        "#Tenant",
        r#"{name!: string, size: SIZE, db: FILE & {filename: "out/\(name)", content: size}}"#,
    ),
    (
        "#App",
        r#"{name!: string, config: size: SIZE, db: FILE & {filename: "out/\(name)", content: config.size}}"#,
    ),
    (
        "#One",
        r#"{kind: "one", name!: string, db: FILE & {filename: "out/\(name)", content: kind}}"#,
    ),
    (
        "#Two",
        r#"{kind: "two", name!: string, db: FILE & {filename: "out/\(name)", content: kind}, copy: FILE & {filename: "out/\(name)-copy", content: kind}}"#,
    ),
];

/// A name comes before those that it starts with.
const PLACEHOLDERS: [&str; 8] = [
    "IF", "TEXT", "NAMES", "NAME", "ROWS", "MAP", "TABLE", "KIND",
];

/// An expression, and whether it may be unknown in the first plan.
type Expression = (String, bool);

struct Generator {
    rng: Rng,
    project: Project,
    strings: Vec<Expression>,
    sources: &'static [Source],
}

pub fn generate(seed: u64) -> Project {
    let mut rng = Rng::with_seed(seed);
    let sources: &[Source] = if rng.bool() {
        &[Source::Literal, Source::Data, Source::Data]
    } else {
        &[Source::Literal, Source::Data, Source::Computed]
    };
    let mut generator = Generator {
        rng,
        project: Project::default(),
        strings: Vec::new(),
        sources,
    };
    for number in 0..generator.rng.usize(1..=6) {
        generator.add_part(number);
    }
    for (number, (text, _)) in generator.strings.clone().iter().enumerate() {
        generator.declare(&format!(
            r#"use{number}: FILE & {{filename: "out/use{number}", content: {text}}}"#
        ));
    }
    for (name, value) in DEFINITIONS {
        generator.declare(&format!("{name}: {value}"));
    }
    let mut project = generator.project;
    let mut numbered = Vec::from_iter(project.declarations.drain(..).enumerate());
    generator.rng.shuffle(&mut numbered);
    (project.positions, project.declarations) = numbered.into_iter().unzip();
    project
}

impl Generator {
    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.rng.usize(..choices.len())].clone()
    }

    fn declare(&mut self, text: &str) {
        let text = text
            .trim()
            .replace("FILE", "$local.#Resource.local_file")
            .replace("SIZE", r#"*"small" | string"#);
        self.project.declarations.push((self.rng.usize(..3), text));
    }

    fn add_part(&mut self, number: usize) {
        let (template, strings) = self.pick(PARTS);
        let numbered = |text: &str| text.replace('@', &number.to_string());
        let (mut text, mut is_unknown) = (numbered(template), false);
        for placeholder in PLACEHOLDERS {
            while let Some((before, after)) = text.split_once(placeholder) {
                let (expression, is_computed) = self.expression(placeholder, number);
                is_unknown |= is_computed;
                self.project.has_unknown_addresses |= is_computed && after.starts_with('!');
                text = format!("{before}{expression}{}", after.trim_start_matches('!'));
            }
        }
        text.split(" ; ")
            .for_each(|declaration| self.declare(declaration));
        self.strings
            .extend(strings.iter().map(|text| (numbered(text), is_unknown)));
    }

    fn expression(&mut self, placeholder: &str, part: usize) -> Expression {
        match (placeholder, self.rng.u8(..3)) {
            ("IF", 0) => {
                let value = json!({"enabled": self.rng.bool()});
                let (flags, is_unknown) = self.input(value);
                (format!("{flags}.enabled"), is_unknown)
            }
            ("IF", _) => {
                let (text, is_unknown) = self.expression("TEXT", part);
                (
                    format!(r#"{text} {} "large""#, self.pick(&["==", "!="])),
                    is_unknown,
                )
            }
            ("TEXT", 0 | 1) if !self.strings.is_empty() => {
                // A default would conflict with that of the field that it is given to.
                let (text, is_unknown) = self.pick(&self.strings.clone());
                (format!(r#""\({text})""#), is_unknown)
            }
            _ => {
                let value = self.value(placeholder, part);
                self.input(value)
            }
        }
    }

    fn value(&mut self, placeholder: &str, part: usize) -> Value {
        let all = ["a", "b", "c"].map(|name| format!("{name}{part}"));
        let names = Vec::from_iter(all.iter().filter(|_| self.rng.u8(..4) > 0).cloned());
        match placeholder {
            "NAMES" => json!(names),
            "NAME" => json!(self.pick(&all)),
            "ROWS" => names
                .iter()
                .map(|name| json!({"name": name, "active": self.rng.u8(..4) > 0}))
                .collect(),
            "TABLE" => names
                .into_iter()
                .map(|name| (name, self.value("MAP", part)))
                .collect(),
            "MAP" => self.pick(&[
                json!({}),
                json!({"size": "large"}),
                json!({"size": "medium"}),
            ]),
            "KIND" => json!(self.pick(&["one", "two"])),
            _ => json!(self.pick(&["large", "medium"])),
        }
    }

    fn input(&mut self, value: Value) -> Expression {
        let (number, source) = (self.project.inputs.len(), self.pick(self.sources));
        let address = format!(
            "{}source{number}",
            self.pick(&["", "", "_", "shared.", "sources."])
        );
        let after = Some(self.rng.usize(..=4 * number)).filter(|other| {
            self.project
                .inputs
                .get(*other)
                .is_some_and(|other| other.source == Source::Data)
        });
        self.project.inputs.push(Input {
            value,
            source,
            address,
            after,
        });
        (format!("<{number}>"), source == Source::Computed)
    }
}

/// The project with one misspelt name, missing key or ambiguous choice. It may still be valid.
pub fn slip(project: &Project, seed: u64) -> Option<Project> {
    const EDITS: [(&str, &str); 9] = [
        (".enabled", ".enabeld"),
        (".active", ".activ"),
        ("(row.name)", "(row.nmae)"),
        (".size", ".szie"),
        (".content", ".contents"),
        (".#Resource.", ".#Resources."),
        ("*#One", "#One"),
        ("*{", "{"),
        (": #One &", ": (#One | #Two) &"),
    ];
    let mut slips = Vec::new();
    for (index, (_, text)) in project.declarations.iter().enumerate() {
        for (right, wrong) in EDITS.iter().filter(|(right, _)| text.contains(right)) {
            // There are many of these, and they are all alike.
            if text.starts_with('#') || text.starts_with("use") {
                continue;
            }
            let mut edited = project.clone();
            edited.declarations[index].1 = text.replacen(right, wrong, 1);
            slips.push(edited);
        }
    }
    for (index, input) in project.inputs.iter().enumerate() {
        for (pointer, key) in [("", "enabled"), ("/0", "active"), ("/1", "name")] {
            let mut value = input.value.clone();
            let map = value.pointer_mut(pointer).and_then(Value::as_object_mut);
            if map.and_then(|map| map.remove(key)).is_some() {
                let mut edited = project.clone();
                edited.inputs[index].value = value;
                slips.push(edited);
            }
        }
    }
    Rng::with_seed(seed).choice(slips)
}

/// The project with one slip after which plain CUE drops a resource without an error.
pub fn silent_slip(project: &Project, seed: u64) -> Option<Project> {
    const EDITS: [(&str, &str); 6] = [
        (": zones: [", ": areas: ["),
        (": sizes: a", ": szies: a"),
        (
            "{kind: string, db",
            r#"{kind: string, if kind == "two" {n: 2}, db"#,
        ),
        ("{kind: string, db", "{kind: string, (kind): true, db"),
        ("small: 1, large: 2", "small: 1, lagre: 2"),
        ("_gb[size]", "[_gb.small][len(size)]"),
    ];
    let mut slips = Vec::new();
    for (index, (_, text)) in project.declarations.iter().enumerate() {
        for (right, wrong) in EDITS.iter().filter(|(right, _)| text.contains(right)) {
            let mut edited = project.clone();
            edited.declarations[index].1 = text.replacen(right, wrong, 1);
            slips.push(edited);
        }
    }
    Rng::with_seed(seed).choice(slips)
}
