//! Layers of definitions built with references, embeddings, patterns and comprehensions. A field
//! has the same value everywhere, so most programs are valid, and the comparison shows which fields
//! exist and in which order.

use super::{Generator, Program};

const SCALARS: &[&str] = &["a", "b", "c", "d", "e", "f", "kind", "name"];
const STRUCTS: &[&str] = &["s", "t", "u"];

/// Definitions, and fields that use them.
pub fn layers(generator: &mut Generator) -> Program {
    let (mut known, mut lines): (Vec<String>, Vec<String>) = (Vec::new(), Vec::new());
    for number in 0..1 + generator.below(4) {
        let name = format!("{}{number}", generator.pick(&["#D", "#D", "R", "_h"]));
        lines.push(format!("{name}: {}", value(generator, 2, &known)));
        known.push(name);
    }
    for number in 0..1 + generator.below(3) {
        let name = format!("x{number}");
        match generator.below(10) {
            0..6 => {
                let count = 1 + generator.below(3);
                lines
                    .extend((0..count).map(|_| format!("{name}: {}", value(generator, 2, &known))));
                if generator.chance(30) {
                    lines.push(format!("names{number}: [for k, _ in {name} {{k}}]"));
                }
                known.push(name);
            }
            6 | 7 => {
                lines.push(format!(
                    "{name}: [{}]: {}",
                    generator.pick(&["string", "N=string"]),
                    value(generator, 1, &known)
                ));
                lines.push(format!("{name}: k: {}", value(generator, 1, &known)));
            }
            8 => lines.push(format!(
                "{name}: [...{}]\n{name}: [{}]",
                value(generator, 1, &known),
                value(generator, 1, &known)
            )),
            _ => lines.push(format!(
                "{name}: [for v in [{}] {{v}}]",
                value(generator, 1, &known)
            )),
        }
    }
    Program::single(format!("{}\n", lines.join("\n")))
}

fn value(generator: &mut Generator, depth: usize, known: &[String]) -> String {
    let own = structure(generator, depth, known);
    let Some(reference) = known.get(generator.below(known.len())) else {
        return own;
    };
    match generator.below(20) {
        0..8 => own,
        8..11 => reference.clone(),
        11..16 => format!("{reference} & {own}"),
        16 | 17 => format!("{own} & {reference}"),
        18 => format!("*{own} | null"),
        _ => format!("{own} & {}", structure(generator, depth, known)),
    }
}

fn structure(generator: &mut Generator, depth: usize, known: &[String]) -> String {
    let count = 1 + generator.below(4);
    let mut parts: Vec<String> = (0..count).map(|_| part(generator, depth, known)).collect();
    if generator.chance(40) {
        parts.push("...".to_owned());
    }
    format!("{{{}}}", parts.join(", "))
}

fn part(generator: &mut Generator, depth: usize, known: &[String]) -> String {
    let at = generator.below(SCALARS.len());
    let name = SCALARS.get(at).copied().unwrap_or("a");
    let mark = generator.pick(&["", "", "", "", "", "", "", "", "?", "!"]);
    match generator.below(20) {
        0..5 if depth > 0 => format!(
            "{}{mark}: {}",
            generator.pick(STRUCTS),
            value(generator, depth - 1, known)
        ),
        5 => known
            .get(generator.below(known.len()))
            .cloned()
            .unwrap_or_else(|| "...".to_owned()),
        6 => format!("if {} {{{name}: {at}}}", generator.pick(&["true", "false"])),
        7 => format!("for x in [\"{name}\"] {{(x): {at}}}"),
        _ => format!("{name}{mark}: {}", scalar(generator, at)),
    }
}

/// The value of the field with this number, or a constraint that it satisfies.
fn scalar(generator: &mut Generator, value: usize) -> String {
    match generator.below(10) {
        0..4 => value.to_string(),
        4 | 5 => "int".to_owned(),
        6 => format!("*{value} | int"),
        7 => format!("int | *{value}"),
        8 => format!("({value} | 99)"),
        _ => ">=0".to_owned(),
    }
}
