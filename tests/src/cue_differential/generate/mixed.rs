//! All features together: nested declarations that refer to earlier ones.

use super::{Generator, Program};

/// A field that can be referred to, with the fields in it.
#[derive(Clone)]
struct Known {
    name: String,
    fields: Vec<Known>,
}

/// A value as it is written, with its fields.
struct Written {
    text: String,
    fields: Vec<Known>,
}

impl Written {
    fn plain(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            fields: Vec::new(),
        }
    }
}

const CONSTRAINTS: &[&str] = &[
    "int",
    "string",
    "_",
    ">1",
    "(*1 | int)",
    "(*\"x\" | string)",
    "(1 | \"x\")",
    "(null | string)",
    "[...int]",
    "{...}",
    "(>=1 & <=3)",
    "=~\"^x\"",
];

/// Declarations at any depth.
pub fn mixed(generator: &mut Generator) -> Program {
    let (mut known, mut lines) = (Vec::new(), Vec::new());
    for _ in 0..2 + generator.below(4) {
        let name = format!(
            "{}{}",
            generator.pick(&["", "", "#", "_"]),
            generator.name()
        );
        let Written { text, fields } = value(generator, 3, &known);
        lines.push(format!("{name}: {text}"));
        known.push(Known { name, fields });
    }
    if generator.chance(50) {
        lines.reverse();
    }
    Program::single(format!("{}{}\n", generator.head(), lines.join("\n")))
}

fn value(generator: &mut Generator, depth: usize, known: &[Known]) -> Written {
    if depth == 0 {
        return small(generator, known);
    }
    let inner = depth - 1;
    match generator.below(20) {
        0..4 => small(generator, known),
        4..10 => structure(generator, inner, known),
        10 => Written::plain(format!(
            "[{}, {}]",
            value(generator, inner, known).text,
            small(generator, known).text
        )),
        11 | 12 => {
            let (one, other) = (
                structure(generator, inner, known),
                structure(generator, inner, known),
            );
            Written {
                text: format!("({} & {})", one.text, other.text),
                fields: one.fields,
            }
        }
        13 | 14 => {
            let mark = generator.pick(&["", "*"]);
            let (one, other) = (
                value(generator, inner, known),
                value(generator, inner, known),
            );
            Written {
                text: format!("({mark}({}) | ({}))", one.text, other.text),
                fields: one.fields,
            }
        }
        15 => Written::plain(format!(
            "({} {} _|_)",
            reference(generator, known),
            generator.pick(&["==", "!="])
        )),
        16 => Written::plain(format!(
            "[for k, v in {} {{{}}}]",
            reference(generator, known),
            generator.pick(&["v", "a: v", "k"])
        )),
        17 => Written::plain(format!(
            "[if {} != _|_ {{{}}}, {}][0]",
            reference(generator, known),
            generator.scalar(),
            generator.scalar()
        )),
        18 => Written::plain(format!("\"<\\({})>\"", reference(generator, known))),
        _ => {
            let more = structure(generator, inner, known);
            Written {
                text: format!("{} & {}", reference(generator, known), more.text),
                fields: more.fields,
            }
        }
    }
}

fn small(generator: &mut Generator, known: &[Known]) -> Written {
    match generator.below(3) {
        0 => Written::plain(generator.pick(CONSTRAINTS)),
        1 => Written::plain(reference(generator, known)),
        _ => Written::plain(generator.scalar()),
    }
}

/// A path to an earlier field, or a scalar if there is none.
fn reference(generator: &mut Generator, known: &[Known]) -> String {
    let (mut path, mut fields) = (String::new(), known);
    while let Some(field) = fields.get(generator.below(fields.len())) {
        path = if path.is_empty() {
            field.name.clone()
        } else {
            format!("{path}.{}", field.name)
        };
        fields = &field.fields;
        if generator.chance(50) {
            break;
        }
    }
    if path.is_empty() {
        generator.scalar()
    } else {
        path
    }
}

fn structure(generator: &mut Generator, depth: usize, around: &[Known]) -> Written {
    let (mut known, mut own, mut lines) = (around.to_vec(), Vec::<Known>::new(), Vec::new());
    for _ in 0..1 + generator.below(3) {
        let name = generator.pick(&["a", "b", "c", "d", "#D", "_h"]).to_owned();
        known.retain(|other| other.name != name);
        let Written { text, fields } = value(generator, depth, &known);
        lines.push(match generator.below(12) {
            0 => format!("{name}?: {text}"),
            1 => format!("{name}!: {text}"),
            2 => format!(
                "if {} != _|_ {{{name}: {text}}}",
                reference(generator, &known)
            ),
            3 => format!(
                "[{}]: _\n{name}: {text}",
                generator.pick(&["string", "=~\"^a\""])
            ),
            _ => format!("{name}: {text}"),
        });
        own.push(Known {
            name: name.clone(),
            fields: fields.clone(),
        });
        known.push(Known { name, fields });
    }
    Written {
        text: format!("{{\n{}\n}}", lines.join("\n")),
        fields: own,
    }
}
