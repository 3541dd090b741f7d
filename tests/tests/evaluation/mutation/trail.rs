//! Decides whether the reason for a deletion leads its reader to a slip.
//!
//! Only what the reader sees counts: a place must be printed as `file:line` in the text of its
//! step. A place that merely spans the slip, such as that of a large struct around the slip, does
//! not count.

use std::fmt;
use std::ops::Range;

use pravo_cue::syntax::{Around, any_version};
use pravo_diag::SourceMap;
use serde::Deserialize;
use serde_json::Value;

use super::programs::Program;
use super::slips::{Slip, SlipKind};

/// The ways in which a reason can lead to a slip, from the most direct one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lead {
    /// The reason names the slipped line.
    SlippedLine,
    /// The reason names a declaration of the innermost field around the slip that the mutant still
    /// has. If the slip has removed or renamed a member of a struct or a list, the reason may also
    /// name the line that opens that struct or list.
    Owner,
    /// The reason says that nothing declares the resource, and the slip has removed or renamed the
    /// field of that resource or of a group around it.
    Undeclared,
}

/// One step of an explanation in a plan's JSON.
#[derive(Deserialize)]
pub struct ExplanationStep {
    depth: usize,
    kind: String,
    text: String,
    places: Vec<Line>,
}

#[derive(Debug, Deserialize, PartialEq)]
struct Line {
    file: String,
    line: usize,
}

/// A field as it is written.
#[derive(Clone)]
struct WrittenField {
    /// The labels from the top of the file, without quotes.
    path: Vec<String>,
    line: usize,
    label: Range<usize>,
    whole: Range<usize>,
    /// Whether its value mentions a definition, as that of a resource or a module does.
    uses_definition: bool,
}

/// What a reason may name in order to lead to one slip.
pub struct SlipTrail {
    slipped_line: Line,
    owner_lines: Vec<Line>,
    /// The fields that the slip has removed or renamed.
    lost_fields: Vec<WrittenField>,
}

/// The steps that explain a change, which are none if it has no explanation.
pub fn steps_of(plan: &Value, change: &Value) -> Vec<ExplanationStep> {
    let Some(position) = change["explanation"].as_u64() else {
        return Vec::new();
    };
    serde_json::from_value(plan["explanations"][position as usize]["steps"].clone()).unwrap()
}

impl fmt::Display for ExplanationStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", "  ".repeat(self.depth + 1), self.text)
    }
}

impl ExplanationStep {
    fn names(&self, line: &Line) -> bool {
        let printed = format!("{}:{}", line.file, line.line);
        self.places.contains(line) && self.text.contains(&printed)
    }
}

impl SlipTrail {
    pub fn new(program: &Program, slip: &Slip) -> Self {
        let slipped_line = Line {
            file: slip.file.clone(),
            line: slip.line,
        };
        let original = &program.files[&slip.file];
        let mut around_slip = fields_in(&slip.file, original);
        around_slip.retain(|field| overlap(&field.whole, &slip.range));

        let mut owner_lines = declarations_of_owner(program, slip, &around_slip);
        let after_slip = original[slip.range.end..].trim_start_matches(['"', '?', '!']);
        let is_misspelt_label = slip.kind == SlipKind::MisspeltName && after_slip.starts_with(':');
        if slip.kind == SlipKind::MissingLine || is_misspelt_label {
            owner_lines.extend(opening_line(original, slip));
        }

        around_slip.retain(|field| overlap(&field.label, &slip.range));
        Self {
            slipped_line,
            owner_lines,
            lost_fields: around_slip,
        }
    }

    pub fn lead(&self, address: &str, steps: &[ExplanationStep]) -> Option<Lead> {
        let is_named = |line: &Line| steps.iter().any(|step| step.names(line));
        if is_named(&self.slipped_line) {
            return Some(Lead::SlippedLine);
        }
        if self.owner_lines.iter().any(is_named) {
            return Some(Lead::Owner);
        }

        let mut immediate_causes = steps.iter().filter(|step| step.depth == 0);
        let is_undeclared = immediate_causes.any(|step| step.kind == "undeclared");
        if is_undeclared && self.lost_fields.iter().any(|lost| lost.declares(address)) {
            return Some(Lead::Undeclared);
        }
        None
    }
}

impl WrittenField {
    /// Whether this field is the resource at an address, or a group around it.
    fn declares(&self, address: &str) -> bool {
        let segments: Vec<&str> = address
            .split(['.', '[', ']', '"'])
            .filter(|segment| !segment.is_empty())
            .collect();

        let is_computed = |label: &str| label.contains('(') || label.starts_with('[');
        let mut pairs = self.path.iter().zip(&segments);
        let is_at_address = self.path.len() <= segments.len()
            && pairs.all(|(label, segment)| label == segment || is_computed(label));

        // A template, such as a definition, declares its resources at the address of each instance.
        let is_in_template = self.path[0].starts_with(['#', '_']);
        let label = self.path.last().unwrap().as_str();
        is_at_address || is_in_template && self.uses_definition && segments.contains(&label)
    }
}

/// The lines of the mutant that declare the innermost field around the slip which is still there.
fn declarations_of_owner(
    program: &Program,
    slip: &Slip,
    around_slip: &[WrittenField],
) -> Vec<Line> {
    let mut declared = Vec::new();
    for (file, text) in &program.files {
        let fields = if *file == slip.file {
            fields_in(file, &slip.applied_to(text))
        } else {
            fields_in(file, text)
        };
        declared.extend(fields.into_iter().map(|field| (file, field)));
    }

    let depth_of_owner = around_slip
        .iter()
        .filter(|own| declared.iter().any(|(_, other)| other.path == own.path))
        .map(|own| own.path.len())
        .max();
    let is_owner = |path: &[String]| {
        Some(path.len()) == depth_of_owner && around_slip.iter().any(|own| own.path == path)
    };
    declared
        .iter()
        .filter(|(_, field)| is_owner(&field.path))
        .map(|(file, field)| Line {
            file: (*file).clone(),
            line: field.line,
        })
        .collect()
}

/// The line on which the struct or list around the slip starts, judging by the indentation.
fn opening_line(text: &str, slip: &Slip) -> Option<Line> {
    let indentation = |code: &str| code.len() - code.trim_start().len();
    let lines: Vec<&str> = text.lines().take(slip.line).collect();
    let (slipped, earlier) = lines.split_last()?;
    let mut index = earlier
        .iter()
        .rposition(|code| !code.is_empty() && indentation(code) < indentation(slipped))?;

    // A block in YAML has no bracket, so it starts with its first remaining member.
    if earlier[index].ends_with(':') {
        index += 1;
        if index == earlier.len() && slip.kind == SlipKind::MissingLine {
            index += 1;
        }
    }
    Some(Line {
        file: slip.file.clone(),
        line: index + 1,
    })
}

/// The fields of a CUE file. Those in lists are left out, since one row does not stand for another.
fn fields_in(name: &str, text: &str) -> Vec<WrittenField> {
    if !name.ends_with(".cue") {
        return Vec::new();
    }

    let mut sources = SourceMap::new();
    let file = sources.add(name, text);
    let mut tree = any_version::parse_file(&sources, file).file;

    let mut fields = Vec::new();
    tree.visit_fields(&mut |field, around| {
        let label = field.label.without_alias().span();
        let label = label.start as usize..label.end as usize;
        let whole = field.span.start as usize..field.span.end as usize;
        if around != Around::List {
            fields.push(WrittenField {
                path: vec![text[label.clone()].trim_matches('"').to_owned()],
                line: text[..label.start].matches('\n').count() + 1,
                uses_definition: text[label.end..whole.end].contains('#'),
                label,
                whole,
            });
        }
    });
    fields.sort_by_key(|field| field.whole.start);

    let mut enclosing: Vec<WrittenField> = Vec::new();
    for field in &mut fields {
        enclosing.retain(|outer| outer.whole.end > field.whole.start);
        if let Some(outer) = enclosing.last() {
            field.path.splice(..0, outer.path.iter().cloned());
        }
        enclosing.push(field.clone());
    }
    fields
}

fn overlap(a: &Range<usize>, b: &Range<usize>) -> bool {
    a.start < b.end && b.start < a.end
}

#[test]
fn only_the_slipped_line_and_its_owner_are_leads() {
    let code = "stores: {\n\tshop: {\n\t\tbackups: true\n\t}\n\tblog: backups: true\n}\n";
    let program = Program {
        name: String::new(),
        files: [("main.cue".to_owned(), code.to_owned())].into(),
        tags: "",
    };
    let start = code.find("\t\tbackups").unwrap();
    let slip = Slip {
        kind: SlipKind::MissingLine,
        file: "main.cue".to_owned(),
        line: 3,
        range: start..start + "\t\tbackups: true".len(),
        replacement: String::new(),
    };
    let trail = SlipTrail::new(&program, &slip);

    let lead = |address: &str, line: usize| {
        let file = slip.file.clone();
        let step = ExplanationStep {
            depth: 0,
            kind: "undeclared".to_owned(),
            text: format!("{file}:{line}"),
            places: vec![Line { file, line }],
        };
        trail.lead(address, &[step])
    };
    assert_eq!(lead("copies.shop", 3), Some(Lead::SlippedLine));
    assert_eq!(lead("copies.shop", 2), Some(Lead::Owner));
    assert_eq!(lead("copies.shop", 1), None);
    assert_eq!(lead("copies.backups", 5), None);
    assert_eq!(lead("stores.shop.backups", 5), Some(Lead::Undeclared));
    assert_eq!(trail.lead("stores.shop.backups", &[]), None);
}
