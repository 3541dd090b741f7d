//! Quick fixes. They follow from a diagnostic's code, path and place, and from the source; never
//! from its wording.

use std::ops::Range;

use pravo_cue::syntax::ast::{Declaration, File};
use pravo_diag::{codes, nearest};
use pravo_specification::package::package_name;

use crate::analysis::{Context as _, is_in_word, parse_text};
use crate::context::DocumentView;
use crate::diagnostics::Finding;

/// The codes of errors that a misspelt name causes.
const MISSPELT: [&str; 5] = [
    codes::CUE_EVAL,
    codes::CUE_INCOMPLETE,
    codes::CUE_REFERENCE,
    "specification.input",
    codes::SPECIFICATION_SETTINGS,
];

/// The most names in one reference that are examined.
const MOST_NAMES: usize = 16;

/// An edit in the file of the diagnostic.
pub(crate) struct Fix {
    pub(crate) title: String,
    pub(crate) range: Range<usize>,
    pub(crate) text: String,
}

/// The fixes for a finding whose text is still that of the document.
pub(crate) fn fixes(view: &DocumentView<'_>, finding: &Finding) -> Vec<Fix> {
    let code = finding.original.code.as_str();
    let mut fixes = Vec::new();
    if code == codes::CUE_SYNTAX {
        fixes.extend(missing_ampersand(&finding.content, finding.range.start));
    }
    if code == codes::CUE_REFERENCE {
        fixes.extend(missing_import(view, finding.range.start));
    }
    if code == codes::SPECIFICATION_SELF_REFERENCE {
        fixes.extend(quoted_label(&finding.content, finding.range.start));
    }
    if MISSPELT.contains(&code) {
        fixes.extend(misspelt_name(view, finding));
    }
    fixes
}

/// The identifier that starts at an offset, and the text after it.
fn name_at(text: &str, offset: usize) -> (&str, &str) {
    let rest = text.get(offset..).unwrap_or_default();
    rest.split_at(
        rest.find(|character| !is_in_word(character))
            .unwrap_or(rest.len()),
    )
}

/// Fixes the self-reference in `size: size` by quoting the label, which then hides no outer field.
/// Hidden fields and definitions cannot be quoted.
fn quoted_label(text: &str, offset: usize) -> Option<Fix> {
    let (name, rest) = name_at(text, offset);
    (!name.is_empty() && !name.starts_with(['_', '#']) && !rest.starts_with('=')).then(|| Fix {
        title: format!("Quote the label, to refer to the outer {name}"),
        range: offset..offset + name.len(),
        text: format!("\"{name}\""),
    })
}

/// Inserts the `&` that is missing in `name: #Type {`. Without a label or a definition before the
/// brace, there is no fix, because it is more likely a block in the style of HCL.
fn missing_ampersand(text: &str, brace: usize) -> Option<Fix> {
    let (before, _) = text
        .split_at_checked(brace)
        .filter(|(_, after)| after.starts_with('{'))?;
    let mut operand = before.trim_end_matches([' ', '\t']);
    let end = operand.len();
    operand = operand.trim_end_matches(|character| is_in_word(character) || character == '.');
    let is_reference = operand.len() < end
        && (operand.trim_end().ends_with([':', '&']) || before.get(operand.len()..)?.contains('#'));
    is_reference.then(|| Fix {
        title: "Insert &".to_owned(),
        range: end..brace,
        text: " & ".to_owned(),
    })
}

/// Offers to import each package that has the name at `offset`, as in `strings.Join(…)`.
fn missing_import(view: &DocumentView<'_>, offset: usize) -> Vec<Fix> {
    let (name, rest) = name_at(view.text.content(), offset);
    if !rest.starts_with('.') {
        return Vec::new();
    }
    let file = parse_text(view.text.content().clone()).file;
    let paths = pravo_cue::packages::paths()
        .map(str::to_owned)
        .chain(view.import_paths());
    let fix = |path: String| {
        let (at, text) = import_edit(&file, view.text.content(), &path);
        Fix {
            title: format!("Import {path:?}"),
            range: at..at,
            text: text.replace('\n', view.text.line_break()),
        }
    };
    paths
        .filter(|path| package_name(path.split('@').next().unwrap_or(path)) == name)
        .map(fix)
        .collect()
}

/// The offset and the text of an insertion that adds an import of `path` to `file`.
///
/// The import goes into the last import declaration if its closing parenthesis is on a later line
/// than its last path. Otherwise, it follows the last import, the package clause or the leading
/// attributes, whichever exists first. The text uses `\n`, which the caller converts.
fn import_edit(file: &File, text: &str, path: &str) -> (usize, String) {
    let end_of_line = |offset: u32| {
        text.get(offset as usize..)
            .and_then(|rest| rest.find(['\r', '\n']))
            .map_or(text.len(), |end| offset as usize + end)
    };
    let is_preamble = |declaration: &&Declaration| {
        matches!(
            declaration,
            Declaration::Attribute(_)
                | Declaration::Comments(_)
                | Declaration::Package(_)
                | Declaration::Import(_)
        )
    };
    let preamble = file.declarations.iter().take_while(is_preamble);
    let last_clause = preamble
        .filter(|declaration| {
            matches!(
                declaration,
                Declaration::Package(_) | Declaration::Import(_)
            )
        })
        .last();

    match last_clause {
        Some(Declaration::Import(import)) => {
            match import.specs.last().map(|spec| end_of_line(spec.span.end)) {
                Some(end) if end < import.span.end as usize => (end, format!("\n\t{path:?}")),
                _ => (end_of_line(import.span.end), format!("\nimport {path:?}")),
            }
        }
        Some(Declaration::Package(package)) => (
            end_of_line(package.span.end),
            format!("\n\nimport {path:?}"),
        ),
        _ => match file.leading_attributes().last() {
            Some(attribute) => (
                end_of_line(attribute.span.end),
                format!("\n\nimport {path:?}"),
            ),
            None => (0, format!("import {path:?}\n\n")),
        },
    }
}

/// Walks along the label or chain of selectors at the finding, and offers to replace the first name
/// that completion does not know with a similar one that it does know.
///
/// A label is only considered if the diagnostic's path ends with it, because a finding may start at
/// a label that is not at fault.
fn misspelt_name(view: &DocumentView<'_>, finding: &Finding) -> Option<Fix> {
    let mut start = finding.range.start;
    for _ in 0..MOST_NAMES {
        let (name, rest) = name_at(&finding.content, start);
        let is_label = rest.starts_with(':');
        if name.is_empty() || is_label && finding.original.path.rsplit('.').next() != Some(name) {
            return None;
        }
        let range = start..start + name.len();
        let offered = view
            .snapshot()
            .completions(view, &view.path, range.end)
            .items;
        let mut known = offered
            .iter()
            .map(|item| item.label.as_str())
            .filter(|label| label.chars().all(is_in_word));
        if let Some(meant) = nearest(name, known.clone())
            && known.all(|label| label != name)
        {
            return Some(Fix {
                title: format!("Change to {meant}"),
                range,
                text: meant.to_owned(),
            });
        }
        if !rest.starts_with('.') {
            return None;
        }
        start = range.end + 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ampersand_follows_only_a_reference() {
        let fixed =
            |text: &str| missing_ampersand(text, text.rfind('{').unwrap()).map(|fix| fix.range);
        assert_eq!(fixed("a: $p.#Resource.x  {"), Some(17..19));
        assert_eq!(fixed("a: [#X{"), Some(6..6));
        assert_eq!(
            [fixed("a: {\n\tlifecycle {"), fixed("resource \"x\" {")],
            [None, None]
        );
    }

    #[test]
    fn an_import_joins_the_others() {
        for (before, after) in [
            ("a: 1\n", "import \"x\"\n\na: 1\n"),
            (
                "package p // note\n\na: 1\n",
                "package p // note\n\nimport \"x\"\n\na: 1\n",
            ),
            (
                "package p\nimport \"y\"\n",
                "package p\nimport \"y\"\nimport \"x\"\n",
            ),
            (
                "package p\nimport (\"y\")\n",
                "package p\nimport (\"y\")\nimport \"x\"\n",
            ),
            (
                "package p\nimport (\n\t\"y\" // note\n)\n",
                "package p\nimport (\n\t\"y\" // note\n\t\"x\"\n)\n",
            ),
        ] {
            let (at, text) = import_edit(&parse_text(before.into()).file, before, "x");
            assert_eq!(format!("{}{text}{}", &before[..at], &before[at..]), after);
        }
    }
}
