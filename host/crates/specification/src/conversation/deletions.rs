//! Says why the resources that a plan deletes are no longer in the specification.
//!
//! [`pravo_cue::absence`] does the search in CUE, and a mount does that in its `.tf` files. This
//! module decides which of them an address belongs to, and tells the search what only the loader
//! knows: the files that `@if` has left out.

use std::collections::BTreeSet;

use pravo_cue::absence::{AbsenceContext, AbsenceSearch, ExcludedField, Finding, FindingKind};
use pravo_cue::syntax::any_version;
use pravo_cue::syntax::ast::{File, Label as WrittenLabel};
use pravo_cue::{Label, Set};
use pravo_diag::{FileId, SourceMap, Span};
use pravo_model::deletion_reasons::{
    CodePlace, DeletionQuery, DeletionReasons, ReasonChain, ReasonStep, StepKind,
    share_explanations,
};
use pravo_model::{Address, Segment};

use super::context::Context;
use super::mounts::Mounts;
use crate::evaluator::RootEvaluator;
use crate::literals;
use crate::load::Package;

/// The highest index that a label has room for.
const LAST_INDEX: u64 = u32::MAX as u64 >> 3;

/// Finds the reason why each deleted resource of the `query` is no longer in the specification.
/// `packages` starts with the root.
///
/// Terraform code is asked first. CUE is searched only if no mount has an explanation, or if that
/// explanation allows that the address came from CUE. The first pass exists because converting the
/// addresses needs the evaluator, which the search borrows afterwards.
pub(super) fn explain(
    cx: &mut Context,
    mounts: &Mounts,
    packages: &[Package],
    query: &DeletionQuery<'_>,
) -> DeletionReasons {
    let root_path = packages.first().map_or("", |root| &root.import_path);
    let mut pending = Vec::new();
    for deleted in query.deleted {
        let removal = mounts.explain_deletion(cx, deleted, query);
        let path = labels_of(&mut cx.evaluator, root_path, &deleted.address);
        pending.push((deleted, removal, path));
    }

    let generated = cx.evaluator.generated_files().clone();
    let context = AbsenceContext {
        sources: &cx.sources,
        is_written: &|span| !generated.contains(&span.file),
        is_secret: query.is_secret,
        excluded: &excluded_fields(&cx.sources, packages),
        new_names: &names_in(query.created),
    };
    let mut search = AbsenceSearch::new(&mut cx.evaluator.session, context);

    let mut reasons = DeletionReasons::default();
    let mut chains = Vec::new();
    for (deleted, removal, path) in pending {
        let findings = match &removal {
            Some(removal) if !removal.may_be_from_cue => Vec::new(),
            _ => search.explain(&path, &deleted.type_name),
        };

        // An address that no block declares may have come from CUE, if CUE has code for it.
        let has_code = findings
            .first()
            .is_some_and(|first| first.kind != FindingKind::Undeclared);
        let chain = match removal {
            Some(removal) if !has_code => {
                reasons
                    .terraform
                    .insert(deleted.address.clone(), removal.reason);
                removal.chain
            }
            _ => chain_of(findings, &cx.sources),
        };
        chains.push((deleted.address.clone(), chain));
    }
    reasons.explanations = share_explanations(chains);
    reasons
}

/// Converts an address to CUE's labels. `root_path` is the import path of the root package.
pub(super) fn labels_of(
    evaluator: &mut RootEvaluator,
    root_path: &str,
    address: &Address,
) -> Vec<Label> {
    let session = &mut evaluator.session;
    let label = |segment: Segment| match segment {
        Segment::Field(name) => session.regular_label(&name),
        Segment::Index(index) => Label::index(index.min(LAST_INDEX) as usize),
        Segment::Hidden(name, package) => {
            session.identifier_label(&name, package.as_deref().unwrap_or(root_path))
        }
    };
    address.segments().into_iter().map(label).collect()
}

/// The distinct field names in some addresses, sorted.
fn names_in(addresses: &[Address]) -> Vec<String> {
    let names: BTreeSet<String> = addresses
        .iter()
        .flat_map(Address::segments)
        .filter_map(|segment| match segment {
            Segment::Field(name) | Segment::Hidden(name, _) => Some(name),
            Segment::Index(_) => None,
        })
        .collect();
    names.into_iter().collect()
}

/// Converts the findings of the search in CUE to the model's chain of reasons.
fn chain_of(findings: Vec<Finding>, sources: &SourceMap) -> ReasonChain {
    let mut chain = ReasonChain::default();
    for finding in findings {
        let kind = match finding.kind {
            FindingKind::Condition => StepKind::Condition,
            FindingKind::Loop => StepKind::Loop,
            FindingKind::Variant => StepKind::Variant,
            FindingKind::Name => StepKind::Name,
            FindingKind::ExcludedFile => StepKind::ExcludedFile,
            FindingKind::Undeclared => StepKind::Undeclared,
            FindingKind::Value => StepKind::Value,
            FindingKind::Default => StepKind::Default,
            FindingKind::Error => StepKind::Error,
            FindingKind::Similar => StepKind::Similar,
        };
        let spans = finding.spans.iter();
        let step = ReasonStep {
            depth: finding.depth,
            kind,
            text: finding.text,
            places: spans
                .filter_map(|span| CodePlace::of(sources, *span))
                .collect(),
        };
        chain.push(step, finding.last_word);
    }
    chain
}

/// The fields of the files that the loader has read, and then left out because of `@if` or
/// `@ignore`. They are parsed again, so that a plan without deletions need not keep them.
pub(super) fn excluded_fields(sources: &SourceMap, packages: &[Package]) -> Vec<ExcludedField> {
    let included: Set<FileId> = packages
        .iter()
        .flat_map(|package| package.files.iter())
        .map(|file| file.span.file)
        .collect();

    let mut fields = Vec::new();
    for (id, source) in sources.iter() {
        let is_cue = source
            .path()
            .extension()
            .is_some_and(|extension| extension == "cue");
        let text = source.text();
        if included.contains(&id)
            || !is_cue
            || !(text.contains("@if(") || text.contains("@ignore("))
        {
            continue;
        }

        let mut file = any_version::parse_file(sources, id).file;
        let name = file.package().map_or("", |package| &package.name);
        let is_of_a_package = packages.iter().any(|package| package.name == name);
        let attribute = file
            .leading_attributes()
            .find(|attribute| matches!(attribute.name(), "if" | "ignore"))
            .map(|attribute| attribute.span);
        if is_of_a_package && let Some(attribute) = attribute {
            fields.extend(fields_of(&mut file, attribute));
        }
    }
    fields
}

/// Every field of a file with its path, whichever conditions or operators it is in.
fn fields_of(file: &mut File, attribute: Span) -> Vec<ExcludedField> {
    let mut fields: Vec<(Span, ExcludedField)> = Vec::new();
    file.visit_fields(&mut |field, _| {
        let label = field.label.without_alias();
        let excluded = ExcludedField {
            path: vec![literals::name(label)],
            is_pattern: matches!(label, WrittenLabel::Pattern(_)),
            span: label.span(),
            attribute,
        };
        fields.push((field.span, excluded));
    });
    fields.sort_by_key(|(whole, _)| whole.start);

    // Put the path of the enclosing field in front of each label. The stack has the end offset and
    // the path of each field that contains the current field, outermost first.
    let mut enclosing: Vec<(u32, Vec<Option<String>>)> = Vec::new();
    for (whole, field) in &mut fields {
        enclosing.retain(|(end, _)| *end > whole.start);
        if let Some((_, outer)) = enclosing.last() {
            field.path.splice(..0, outer.iter().cloned());
        }
        enclosing.push((whole.end, field.path.clone()));
    }
    fields.into_iter().map(|(_, field)| field).collect()
}
