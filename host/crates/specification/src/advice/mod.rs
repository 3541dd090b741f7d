//! Advice for mistakes that the evaluator cannot explain, since it knows nothing of resources, tags
//! or HCL.
//!
//! Advice looks at the code of an error and at the source that it points to, never at its wording.
//! It never decides whether a run fails. Three modules find slips in the syntax that are errors by
//! themselves: `misspelt_settings`, `self_reference` and `sensitive`.

mod cidr;
pub(crate) mod credentials;
mod hcl;
mod ineffective;
mod mentions;
mod misspelt_settings;
mod outline;
mod references;
mod self_reference;
mod sensitive;
pub(crate) mod site;
pub(crate) mod syntax;
mod types;
mod values;
mod warnings;
mod yaml;

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, Label, Message, SourceMap, Span, codes};

pub(crate) use ineffective::misspelt_guards;
pub(crate) use misspelt_settings::misspelt_settings;
use outline::{SourceIndex, WrittenField, words};
pub(crate) use self_reference::self_references;
pub(crate) use sensitive::ineffective_marks;
pub(crate) use syntax::referenced_names;
pub(crate) use warnings::{warnings, warnings_in_rejected_fields};

use crate::kubernetes::secrets::hide_if_quoting_secret;
use crate::load::Encoding;

/// The maximum number of errors that get advice.
const MOST_ADVISED: usize = 50;

/// The most places of one error that are examined.
const MOST_PLACES: usize = 4;

/// The error codes for values that are not concrete.
const INCOMPLETE: [&str; 3] = [
    codes::CUE_INCOMPLETE,
    codes::SPECIFICATION_VALUE,
    codes::SPECIFICATION_SETTINGS,
];

/// Adds a hint about what the author probably meant to each evaluation error, merges errors that
/// have the same cause, and hides reasons that quote a secret.
pub fn advise(diagnostics: &[Diagnostic], sources: &SourceMap) -> Vec<Diagnostic> {
    let outline = SourceIndex::new(sources);
    let (first, rest) = diagnostics.split_at(diagnostics.len().min(MOST_ADVISED));
    let closed: Vec<Diagnostic> = first
        .iter()
        .filter_map(|error| closed_definition(error, &outline))
        .collect();
    let broken = yaml::BrokenFiles::new(sources);

    // Errors that a closed definition has caused are replaced with one error about the definition.
    let mut advised: Vec<Diagnostic> = Vec::new();
    for error in first {
        match closed
            .iter()
            .find(|cause| refused_attribute_of(error, &outline) == Some(&cause.path))
        {
            Some(cause) if advised.contains(cause) => {}
            Some(cause) => advised.push(cause.clone()),
            None => advised.push(
                block_form(error, &outline)
                    .or_else(|| broken.explain(error, &outline))
                    .unwrap_or_else(|| with_help(error, &outline)),
            ),
        }
    }
    advised.extend_from_slice(rest);

    hide_secrets(&mut advised, sources, &outline);
    advised
}

/// Removes the messages and the labels that could show a secret.
fn hide_secrets(errors: &mut [Diagnostic], sources: &SourceMap, outline: &SourceIndex<'_>) {
    for error in errors.iter_mut() {
        if credentials::is_about_credential(error) {
            credentials::hide_message(error);
            error.labels.retain(|label| !outline.is_tag(label.span));
        } else {
            hide_if_quoting_secret(error, sources);
        }
    }

    // An error that hides a sensitive value has a single label in the code, which must not quote
    // the tag that supplied the value.
    let is_cue = |span: Span| {
        sources
            .get(span.file)
            .is_some_and(|source| Encoding::of(source.path()) == Some(Encoding::Cue))
    };
    let is_in_code = |label: &&Label| {
        is_cue(label.span) || outline.is_generated(label.span) || outline.is_tag(label.span)
    };
    for error in errors
        .iter_mut()
        .filter(|error| error.labels.iter().filter(is_in_code).count() == 1)
    {
        error.labels.retain(|label| !outline.is_tag(label.span));
    }
}

/// A copy of `error` whose help is replaced with our advice, if there is any.
fn with_help(error: &Diagnostic, outline: &SourceIndex<'_>) -> Diagnostic {
    let advised = error
        .clone()
        .with_help(help(error, outline).unwrap_or_else(|| error.help.clone()));
    match use_without_input(error, outline) {
        Some(at) => advised.at(at, "the definition is used here"),
        None => advised,
    }
}

/// For a value that is incomplete because a definition has not been given an input, the place where
/// that definition is used.
fn use_without_input(error: &Diagnostic, outline: &SourceIndex<'_>) -> Option<Span> {
    if !INCOMPLETE.contains(&error.code.as_str()) {
        return None;
    }
    let site = outline.site(error.labels.first()?.span)?;
    values::use_without_input(&site, &error.path, outline)
}

/// Chooses the advice for an error by its code, and by the first place in the user's source that it
/// points to.
fn help(error: &Diagnostic, outline: &SourceIndex<'_>) -> Option<Message> {
    if let Some(help) = untyped_tag(error, outline) {
        return Some(help.into());
    }
    let at = error
        .labels
        .iter()
        .map(|label| label.span)
        .find(|span| !outline.is_generated(*span))?;
    if let Some(help) = cidr::call(error, at, outline) {
        return Some(help.into());
    }

    if let Some(help) = references::hyphenated(error, at, outline) {
        return Some(help.into());
    }

    match error.code.as_str() {
        codes::CUE_REFERENCE => outline
            .site(at)
            .and_then(|site| references::undeclared(&site, outline))
            .or_else(|| hcl::name(outline.rest(at)).map(Message::from)),
        codes::CUE_UNUSED => references::unused_provider(at, outline).map(Message::from),
        codes::CUE_CYCLE | codes::CUE_STRUCTURAL_CYCLE => {
            references::hidden(&outline.site(at)?, outline).map(Message::from)
        }
        codes::CUE_EVAL => match outline.field_at(at) {
            Some(_) if error.path.contains(".$lifecycle.") => None,
            Some(field) => match hcl::meta_argument(&field.name) {
                Some(help) if error.help.is_empty() && outline.has_providers() => {
                    Some(help.to_owned())
                }
                _ => None,
            },
            None => literal_type(error, at, outline)
                .or_else(|| provider_member(at, outline))
                .or_else(|| call_of_own_field(error, at, outline)),
        }
        .map(Message::from)
        .or_else(|| unexplained(error, outline)),
        code if INCOMPLETE.contains(&code) => self_reference(at, outline)
            .or_else(|| provider_member(at, outline))
            .or_else(|| missing_parameters(at, outline))
            .or_else(|| hidden_or_unset_field(error, at, outline))
            .map(Message::from),
        _ => None,
    }
}

/// Advice for an incomplete value that refers to the wrong field, or to a field without a value.
fn hidden_or_unset_field(
    error: &Diagnostic,
    at: Span,
    outline: &SourceIndex<'_>,
) -> Option<String> {
    let site = outline.site(at)?;
    if let Some(help) = references::hidden(&site, outline) {
        return Some(help);
    }

    // A template rules out its variant even if every use sets the field.
    let can_be_set =
        outline.has_providers() && !error.help.contains(pravo_cue::TEMPLATE_IN_VARIANT_ADVICE);
    if can_be_set {
        values::unset(&site, outline)
    } else {
        None
    }
}

/// Advice for a failed evaluation for which the evaluator has none.
fn unexplained(error: &Diagnostic, outline: &SourceIndex<'_>) -> Option<Message> {
    if !error.help.is_empty() {
        return None;
    }
    error
        .labels
        .iter()
        .take(MOST_PLACES)
        .filter_map(|label| outline.site(label.span))
        .find_map(|site| {
            references::unquoted(&site, outline)
                .map(Message::from)
                .or_else(|| types::unknown_type(&site, outline))
                .or_else(|| types::unknown_attribute(&site, outline))
                .or_else(|| references::hidden(&site, outline).map(Message::from))
                .or_else(|| types::whole_resource(&error.path, &site, outline).map(Message::from))
        })
        .or_else(|| values::conflict(error, outline).map(Message::from))
}

/// Detects `subject: {…}` written for `subject: [{…}]` or vice versa, which look the same in HCL.
/// CUE's own error would blame the `null` that an optional block allows.
fn block_form(error: &Diagnostic, outline: &SourceIndex<'_>) -> Option<Diagnostic> {
    let name = error
        .path
        .rsplit('.')
        .next()
        .filter(|name| error.code == codes::CUE_EVAL && !name.ends_with(']'))?;
    let (declared, written): (Vec<Span>, Vec<Span>) = error
        .labels
        .iter()
        .map(|label| label.span)
        .partition(|span| outline.is_generated(*span));
    let at = *written.first()?;

    // The struct in the provider's package may also be the type of a resource that is referred to.
    let as_resource =
        |span: &Span| types::whole_resource(&error.path, &outline.site(*span)?, outline);
    if written
        .iter()
        .take(MOST_PLACES)
        .find_map(as_resource)
        .is_some()
    {
        return None;
    }

    // Compare the bracket in the generated schema with the brackets that the user wrote.
    let declares = |start: &str| {
        declared.iter().any(|span| {
            outline
                .rest(*span)
                .trim_start_matches("null | ")
                .lines()
                .next()
                == Some(start)
        })
    };
    let writes = |bracket| {
        written
            .iter()
            .any(|span| outline.text(*span).starts_with(bracket))
    };
    let (expected, help) = if declares("[...{") && !writes('[') {
        (
            "a list of structs",
            format!("{name} must be a list, even if it has only one element: {name}: [{{…}}]"),
        )
    } else if declares("{") && !writes('{') {
        (
            "a struct",
            format!("there can be at most one {name}, so write it as a struct: {name}: {{…}}"),
        )
    } else {
        return None;
    };

    Some(
        Diagnostic::error(
            codes::CUE_EVAL,
            format!("{}: the provider expects {expected}", error.path),
        )
        .with_path(&error.path)
        .at(at, "")
        .with_help(help),
    )
}

/// Advice for a literal of the wrong type that Terraform would convert, as in `length: "2"`.
fn literal_type(error: &Diagnostic, at: Span, outline: &SourceIndex<'_>) -> Option<String> {
    let declared = error
        .labels
        .iter()
        .find(|label| outline.is_generated(label.span))?;
    let wanted = outline
        .rest(declared.span)
        .trim_start_matches("null | ")
        .split([' ', ']', '}'])
        .next()?;

    let text = outline.text(at);
    let bare = text.trim_matches(['"', '\'']);
    let is_number = bare.parse::<serde_json::Number>().is_ok();
    let is_bool = matches!(bare, "true" | "false");
    let is_quoted = text.starts_with('"');
    Some(match wanted {
        "string" if text.starts_with('\'') && !bare.contains('\n') => {
            format!("single quotes denote bytes; use double quotes for a string: \"{bare}\"")
        }
        "string" if text.starts_with("0o") => format!(
            "the attribute is a string: write \"{}\"",
            text.replacen('o', "", 1)
        ),
        "string" if !is_quoted && (is_number || is_bool) => {
            format!("the attribute is a string, and CUE does not convert types: write \"{bare}\"")
        }
        "number" if is_quoted && is_number => format!(
            "the attribute is a number, and CUE does not convert types: write {bare} without \
             quotes"
        ),
        "bool" if is_quoted && is_bool => format!(
            "the attribute is a boolean, and CUE does not convert types: write {bare} without \
             quotes"
        ),
        _ => return None,
    })
}

/// Advice for `n: int @tag(n)` with `-t n=3`. The tag is a string, because its attribute names no
/// type.
fn untyped_tag(error: &Diagnostic, outline: &SourceIndex<'_>) -> Option<String> {
    let (tags, fields): (Vec<Span>, Vec<Span>) = error
        .labels
        .iter()
        .map(|label| label.span)
        .partition(|span| outline.is_tag(*span));
    let tag = *tags.first()?;
    let is_rejected_string = error.code == codes::CUE_EVAL && outline.text(tag).starts_with('"');
    if !is_rejected_string {
        return None;
    }

    let (declared, attribute) = fields
        .iter()
        .find_map(|field| outline.rest(*field).split_once("@tag("))?;
    let name = attribute
        .split_once(')')
        .map(|(name, _)| name)
        .filter(|name| !name.contains(','))?;
    let kind = words(declared).find(|word| matches!(*word, "int" | "number" | "bool"))?;
    if words(declared).any(|word| word == "string") {
        return None;
    }
    Some(format!(
        "pravo cannot tell this variable's type from its field: write @tag({name},type={kind})"
    ))
}

/// Advice for `$random.random_pet` or `random.#Resource.random_pet`, where a selector is missing
/// between the provider and the type.
fn provider_member(at: Span, outline: &SourceIndex<'_>) -> Option<String> {
    let (base, rest) = outline
        .rest(at)
        .split_once('.')
        .filter(|(base, _)| words(base).next() == Some(base))?;
    let member = words(rest).next()?;
    if syntax::HOLDERS.contains(&member) {
        let help = format!(
            "types belong to a provider instance: declare `${base}: {base}.#Provider`, and write \
             ${base}.{member}"
        );
        return outline.imports_provider_as(base).then_some(help);
    }

    let is_instance = outline
        .named(base)
        .any(|field| outline.text(field.value).contains(".#Provider"));
    if !is_instance {
        return None;
    }
    let holder = outline.holder_of(member)?;
    Some(format!("write {base}.{holder}.{member}"))
}

/// Advice for `length: length(xs)`. CUE has no such function, so the name resolves to the field.
fn call_of_own_field(error: &Diagnostic, at: Span, outline: &SourceIndex<'_>) -> Option<String> {
    let rest = outline.rest(at);
    let callee = rest.split('(').next();
    let field = error.path.rsplit('.').next();
    if callee == field {
        hcl::name(rest)
    } else {
        None
    }
}

/// Advice for `filename: filename`, where the name resolves to the field itself.
fn self_reference(at: Span, outline: &SourceIndex<'_>) -> Option<String> {
    let WrittenField { name, .. } = outline
        .field_at(at)
        .filter(|field| field.declares_name && outline.text(field.value) == field.name)?;
    Some(hides_outer_field(name, name))
}

/// The advice for a field whose label hides the outer `name` that its `value` was meant to read.
fn hides_outer_field(name: &str, value: &str) -> String {
    format!(
        "this {name} refers to the field itself; quote the label to refer to the outer field \
         instead: \"{name}\": {value}"
    )
}

fn label_from_variable(name: &str) -> String {
    format!(
        "to name the field after the value of {name}, write the label in parentheses: ({name}): …"
    )
}

/// The tags that are not set, and that incomplete values refer to.
pub fn missing_tags(diagnostics: &[Diagnostic], sources: &SourceMap) -> BTreeSet<String> {
    let outline = SourceIndex::new(sources);
    let incomplete = diagnostics
        .iter()
        .filter(|error| INCOMPLETE.contains(&error.code.as_str()))
        .take(MOST_ADVISED);
    let places = incomplete.filter_map(|error| {
        error
            .labels
            .iter()
            .map(|label| label.span)
            .find(|span| !outline.is_generated(*span))
    });
    places
        .flat_map(|at| unset_tags(at, &outline))
        .map(str::to_owned)
        .collect()
}

/// Tells the user how to set each unset tag that the code at `at` needs, with one line for each
/// tag.
fn missing_parameters(at: Span, outline: &SourceIndex<'_>) -> Option<String> {
    let lines: Vec<String> = unset_tags(at, outline)
        .iter()
        .map(|name| {
            // Other users can see a command line.
            let means = if outline.is_sensitive_tag(name) {
                format!(
                    "the environment variable PRAVO_TAG_{} or --tag-file",
                    name.to_uppercase()
                )
            } else {
                format!("-t {name}=…")
            };
            format!("the variable {name} is not set: set it with {means}")
        })
        .collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// The unset tags that the field or expression at `at` needs.
fn unset_tags<'o>(at: Span, outline: &'o SourceIndex<'_>) -> BTreeSet<&'o str> {
    let field = outline.field_at(at).or_else(|| outline.tagged_around(at));
    let code = field.map_or(at, |field| field.value);
    let mut missing = outline.mentions().unset_tags(code, outline);
    missing.extend(field.and_then(|field| field.missing_tag.as_deref()));
    missing
}

/// Returns the resource's path if the error rejects an attribute that the provider itself declares.
///
/// Such an error has only labels at that attribute's name, and at least one of them is in the
/// provider's generated package. The cause is then a closed definition of the user's.
fn refused_attribute_of<'e>(error: &'e Diagnostic, outline: &SourceIndex<'_>) -> Option<&'e str> {
    if error.code != codes::CUE_EVAL {
        return None;
    }
    let (resource, attribute) = error.path.rsplit_once('.')?;
    let mut places = error.labels.iter().map(|label| label.span);
    let is_label = |span| words(outline.rest(span)).next() == Some(attribute);
    (places.clone().all(is_label) && places.any(|span| outline.is_generated(span)))
        .then_some(resource)
}

/// If `error` comes from `TYPE & #Common`, where the closed definition rejects the attributes that
/// it does not list, returns an error that blames the definition.
fn closed_definition(error: &Diagnostic, outline: &SourceIndex<'_>) -> Option<Diagnostic> {
    let resource = refused_attribute_of(error, outline)?;
    let by_name = outline
        .named(resource.rsplit('.').next()?)
        .find_map(|field| outline.closed_operand(field));
    let with_types = || {
        outline
            .fields()
            .filter(|field| outline.text(field.value).contains(".#Resource"))
    };
    let definition =
        by_name.or_else(|| with_types().find_map(|field| outline.closed_operand(field)))?;

    let name = outline.text(definition);
    let summary = format!(
        "{resource}: the definition {name} is closed, so it does not allow the resource's other \
         attributes"
    );
    let help =
        format!("end {name} with `...`, or base it on the resource type: `{name}: TYPE & {{…}}`");
    Some(
        Diagnostic::error(codes::CUE_EVAL, summary)
            .with_path(resource)
            .at(definition, "")
            .with_help(help),
    )
}
