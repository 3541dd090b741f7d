//! Warnings about valid CUE that silently does not do what its author expects.

use std::collections::BTreeSet;

use pravo_cue::syntax::ast::{Declaration, Expression, Field, File};
use pravo_diag::{Diagnostic, SourceMap, Span};

use super::outline::{SourceIndex, words};
use crate::literals::{self, members};

pub(super) const CODE: &str = "specification.habit";

/// Any more warnings would drown out the plan.
pub(super) const MOST: usize = 10;

/// The warnings about the files of a root.
pub(crate) fn warnings(files: &[File], sources: &SourceMap) -> Vec<Diagnostic> {
    let outline = SourceIndex::new(sources);
    let fields = files
        .iter()
        .flat_map(File::body)
        .filter_map(|declaration| match declaration {
            Declaration::Field(field) => Some((literals::name(&field.label)?, &**field)),
            _ => None,
        });
    let fields: Vec<(String, &Field)> = fields.collect();

    let mut found = super::ineffective::warnings(files);
    found.extend(terraform_layout(&fields, &outline));
    found.extend(terraform_output(&fields, &outline));

    let own: BTreeSet<_> = files
        .iter()
        .filter(|file| outline.text(file.span).contains("${"))
        .map(|file| file.span.file)
        .collect();
    if !own.is_empty() {
        let names: BTreeSet<&str> = fields.iter().map(|(name, _)| name.as_str()).collect();
        found.extend(
            outline
                .fields()
                .filter(|field| own.contains(&field.value.file))
                .filter_map(|field| interpolation(field.value, &names, &outline)),
        );
    }

    found.truncate(MOST);
    found
}

/// Those [`warnings`] that are about the value of a field at which one of the `errors` points.
pub(crate) fn warnings_in_rejected_fields(
    files: &[File],
    sources: &SourceMap,
    errors: &[Diagnostic],
) -> Vec<Diagnostic> {
    let outline = SourceIndex::new(sources);
    // An error points at the value of a field, or at its label.
    let places = errors.iter().filter_map(|error| error.labels.first());
    let rejected: Vec<Span> = places
        .map(|label| {
            outline
                .field_at(label.span)
                .map_or(label.span, |field| field.value)
        })
        .collect();

    let mut found = warnings(files, sources);
    found.retain(|warning| {
        warning
            .labels
            .iter()
            .any(|label| rejected.contains(&label.span))
    });
    found
}

/// The warning for a field whose name is almost that of a meta field.
pub(super) fn ordinary_field(name: &str, field: &Field, meant: &str) -> Diagnostic {
    Diagnostic::warning(
        CODE,
        format!("{name} is an ordinary field and has no effect"),
    )
    .at(field.label.span(), "")
    .with_help(format!("did you mean \"{meant}\"?"))
}

/// Warns about `resource: random_pet: pet: {…}`, which copies the layout of HCL, unless something
/// gives those structs a type.
fn terraform_layout(fields: &[(String, &Field)], outline: &SourceIndex<'_>) -> Option<Diagnostic> {
    let mut declared = fields
        .iter()
        .filter(|(name, _)| name == "resource")
        .map(|(_, field)| *field);
    if declared.clone().any(|field| {
        words(outline.text(field.span)).any(|word| word.len() > 1 && word.starts_with('#'))
    }) {
        return None;
    }

    let field = declared.next()?;
    let (type_name, resources) = members(&field.value).into_iter().next()?;
    let (provider, _) = type_name.split_once('_')?;
    let (name, _) = members(resources)
        .into_iter()
        .find(|(_, body)| matches!(body, Expression::Struct(_)))?;
    let warning = Diagnostic::warning(
        CODE,
        format!("resource.{type_name}.{name} is plain data and does not declare a resource"),
    );
    Some(warning.at(field.label.span(), "").with_help(format!(
        "a resource gets its type from a provider: `{name}: ${provider}.#Resource.{type_name} & \
         {{…}}`"
    )))
}

/// Warns about `output: name: value: …`, which copies the layout of HCL, unless other code uses
/// the field.
fn terraform_output(fields: &[(String, &Field)], outline: &SourceIndex<'_>) -> Option<Diagnostic> {
    let (_, field) = fields.iter().find(|(name, _)| name == "output")?;
    let (name, _) = members(&field.value).into_iter().find(|(_, body)| {
        let mut attributes = members(body).into_iter();
        attributes.any(|(attribute, _)| attribute == "value")
    })?;
    let is_used = fields.iter().any(|(name, other)| {
        name != "output" && words(outline.text(other.span)).any(|word| word == "output")
    });
    if is_used {
        return None;
    }

    let summary = format!("output.{name} is plain data and does not declare an output");
    let help = format!("outputs are the fields of $publish: `$publish: {name}: VALUE`");
    Some(
        Diagnostic::warning(CODE, summary)
            .at(field.label.span(), "")
            .with_help(help),
    )
}

/// Warns about `"${x}"`, where `x` is one of the top-level `names`, or starts with `var.` or
/// `local.`. Multi-line strings are skipped because they are often scripts.
fn interpolation(
    value: Span,
    names: &BTreeSet<&str>,
    outline: &SourceIndex<'_>,
) -> Option<Diagnostic> {
    let text = outline.text(value);
    let is_one_line_string = text.starts_with('"') && text.ends_with('"') && !text.contains('\n');
    if !is_one_line_string {
        return None;
    }
    text.split("${").skip(1).find_map(|rest| {
        let (inner, _) = rest.split_once('}')?;
        let reference = inner
            .strip_prefix("var.")
            .or(inner.strip_prefix("local."))
            .unwrap_or(inner);
        let is_meant = reference != inner || names.contains(reference.split(['.', '[']).next()?);
        let help = format!(
            "CUE interpolates with \\({reference}); if you meant the string literally, enclose it \
             in #\" and \"#"
        );
        is_meant.then(|| {
            Diagnostic::warning(CODE, format!("${{{inner}}} is not interpolated"))
                .at(value, "")
                .with_help(help)
        })
    })
}
