//! Generates two versions of a project whose values differ in many small ways.

use std::fmt::Write as _;

use fastrand::Rng;
use serde_json::{Value as Json, json};

/// How many resources and outputs of each kind a project has.
pub(super) const VALUES_OF_EACH_KIND: usize = 25;

const KEYS: [&str; 8] = [
    "a",
    "b",
    "id",
    "name",
    "tags",
    "long_key",
    "with space",
    "clé",
];
const WORDS: [&str; 8] = [
    "",
    "x",
    "y",
    "z",
    "two words",
    "é \"q\" \\",
    "[not json",
    "a\tb",
];
const LINES: [&str; 5] = ["one", "two", "  indented", "", "three"];

/// A value in the code.
#[derive(Clone)]
enum GeneratedValue {
    Scalar(Json),
    Lines(Vec<&'static str>),
    List(Vec<Self>),
    Object(Vec<(&'static str, Self)>),
    /// A call of `jsonencode`, and some white space after its result.
    Encoded(Box<Self>, &'static str),
    Unknown,
}

impl GeneratedValue {
    fn random(random: &mut Rng, depth: usize) -> Self {
        match random.usize(..if depth == 0 { 6 } else { 12 }) {
            0 => Self::Scalar(
                random
                    .choice([json!(null), json!(true), json!(false)])
                    .unwrap(),
            ),
            1 => Self::Scalar(random.choice([json!(0), json!(7), json!(-1.5)]).unwrap()),
            2..=4 => Self::word(random),
            5 => Self::Lines(
                (0..random.usize(2..6))
                    .map(|_| pick(random, &LINES))
                    .collect(),
            ),
            6..=7 => Self::list(random, depth),
            8..=10 => Self::object(random, depth),
            _ if random.bool() => Self::Encoded(Box::new(Self::list(random, depth)), ""),
            _ => Self::Encoded(Box::new(Self::object(random, depth)), ""),
        }
    }

    fn word(random: &mut Rng) -> Self {
        Self::Scalar(json!(pick(random, &WORDS)))
    }

    fn list(random: &mut Rng, depth: usize) -> Self {
        Self::List(
            (0..random.usize(..6))
                .map(|_| Self::random(random, depth - 1))
                .collect(),
        )
    }

    fn object(random: &mut Rng, depth: usize) -> Self {
        let mut keys = KEYS;
        random.shuffle(&mut keys);
        let keys = keys.into_iter().take(random.usize(..5));
        Self::Object(
            keys.map(|key| (key, Self::random(random, depth - 1)))
                .collect(),
        )
    }

    /// A version of this value in which most parts are the same.
    fn edited(&self, random: &mut Rng) -> Self {
        match (random.usize(..16), self) {
            (0, _) => Self::random(random, 1),
            (1, _) if random.bool() => Self::Unknown,
            (2..=5, Self::Scalar(Json::String(_))) => Self::word(random),
            (_, Self::Lines(lines)) => {
                Self::Lines(edited_list(random, lines, |random| pick(random, &LINES)))
            }
            (_, Self::List(elements)) => {
                let elements: Vec<_> = elements.iter().map(|one| one.edited(random)).collect();
                Self::List(edited_list(random, &elements, |random| {
                    Self::random(random, 1)
                }))
            }
            (_, Self::Object(members)) => {
                let mut edited = Vec::new();
                for key in KEYS {
                    match (
                        members.iter().find(|(name, _)| *name == key),
                        random.usize(..10),
                    ) {
                        (Some((_, member)), 1..) => edited.push((key, member.edited(random))),
                        (None, 0) => edited.push((key, Self::random(random, 1))),
                        _ => {}
                    }
                }
                Self::Object(edited)
            }
            (2..=4, Self::Encoded(document, _)) => Self::Encoded(document.clone(), " "),
            (_, Self::Encoded(document, _)) => Self::Encoded(Box::new(document.edited(random)), ""),
            _ => self.clone(),
        }
    }

    fn code(&self) -> String {
        match self {
            Self::Scalar(value) => value.to_string(),
            Self::Lines(lines) => json!(lines.join("\n")).to_string(),
            Self::List(elements) => {
                let elements: Vec<_> = elements.iter().map(Self::code).collect();
                format!("[{}]", elements.join(", "))
            }
            Self::Object(members) => {
                let member =
                    |(key, value): &(&str, Self)| format!("{} = {}", json!(key), value.code());
                let members: Vec<_> = members.iter().map(member).collect();
                format!("{{ {} }}", members.join(", "))
            }
            Self::Encoded(document, space) => {
                format!("\"${{jsonencode({})}}{space}\"", document.code())
            }
            Self::Unknown => "terraform_data.new.id".to_owned(),
        }
    }
}

fn pick(random: &mut Rng, words: &[&'static str]) -> &'static str {
    words[random.usize(..words.len())]
}

/// The list after up to two insertions, removals or swaps.
fn edited_list<T: Clone>(random: &mut Rng, list: &[T], new: impl Fn(&mut Rng) -> T) -> Vec<T> {
    let mut list = list.to_vec();
    for _ in 0..random.usize(..3) {
        let length = list.len();
        match random.usize(..3) {
            0 if length > 0 => drop(list.remove(random.usize(..length))),
            1 if length > 0 => list.swap(random.usize(..length), random.usize(..length)),
            _ => list.insert(random.usize(..=length), new(random)),
        }
    }
    list
}

/// The code before and after an edit.
pub(super) fn project(seed: u64) -> [String; 2] {
    let random = &mut Rng::with_seed(seed);
    let mut versions = [
        String::new(),
        "resource \"terraform_data\" \"new\" {}\n".to_owned(),
    ];
    for index in 0..VALUES_OF_EACH_KIND {
        // The first two are dynamically typed. The others are a `list(string)` and a `map(string)`.
        let dynamic = GeneratedValue::random(random, 3);
        let output = GeneratedValue::random(random, 2);
        let words: Vec<_> = (0..random.usize(..8))
            .map(|_| pick(random, &WORDS))
            .collect();
        let edited_words = edited_list(random, &words, |random| pick(random, &WORDS));
        let values = [
            (dynamic.code(), output.code(), words),
            (
                dynamic.edited(random).code(),
                output.edited(random).code(),
                edited_words,
            ),
        ];

        // Some blocks are only in one version, so that they are created or destroyed.
        let left_out = random.usize(..12);
        let argument = pick(random, &["input", "input", "triggers_replace"]);
        for (side, (dynamic, output, words)) in values.into_iter().enumerate() {
            if side == left_out {
                continue;
            }
            let keepers: Json = KEYS.into_iter().zip(words.iter().copied()).collect();
            let words = json!(words);
            writeln!(
                versions[side],
                "resource \"terraform_data\" \"r{index}\" {{ {argument} = {dynamic} }}\n\
                 output \"o{index}\" {{ value = {output} }}\n\
                 resource \"random_shuffle\" \"r{index}\" {{\ninput = {words}\nkeepers = {keepers}\n}}"
            )
            .unwrap();
        }
    }
    versions
}
