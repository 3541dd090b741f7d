//! Policies: CUE that is unified with a plan and may reject it.
//!
//! A rule cannot supply what the plan's values lack, nor what is missing in data that it derives
//! from them. A rule that depends on an unknown value is a violation, unless it has `@defer()` and
//! the caller checks it again during the apply. Messages derived from sensitive values are not
//! shown. The caller decides which policies apply, and passes in the tags.

mod actions;
mod judge;
mod required;
mod roles;
mod tags;
#[cfg(test)]
mod tests;
mod text;

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::Path;
use std::sync::Arc;

use pravo_cue::syntax::ast::{Attribute, Declaration, Expression, Field, File};
use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_files::Scope;
use pravo_model::plan::PlanDocument;
use pravo_model::policy::{Circumstances, Policy, Verdict};

use self::judge::{Findings, Judge};
use crate::advice::{ineffective_marks, referenced_names};
use crate::evaluator::RootEvaluator;
use crate::imports::policy_imports;
use crate::load::{Package, ReadPaths, Reader, TagUsage, Tags};
use crate::package::builtin;
use crate::{Rejected, synthetic};

/// A loaded policy.
pub struct CuePolicy {
    package: Package,
    imported: Vec<Package>,
    sources: SourceMap,
    read_paths: ReadPaths,
    /// The names that its files refer to.
    referenced: HashSet<String>,
    tag_usage: TagUsage,
    /// The values of its sensitive tags.
    secrets: Vec<String>,
    warnings: Vec<Diagnostic>,
    /// The strings that it compares the types of changes with.
    types: BTreeMap<String, Span>,
}

/// Reads a policy: a file, or the package in a directory. Files outside `scope` are refused.
/// `prepare` may give the reader a store of modules, and tags.
///
/// # Errors
/// Fails if the policy cannot be read or parsed, or if it names an action that does not exist.
pub fn load(
    path: &Path,
    scope: Scope,
    prepare: impl FnOnce(Reader) -> Reader,
) -> Result<CuePolicy, Rejected> {
    let directory = if path.is_dir() {
        path
    } else {
        path.parent()
            .filter(|parent| !parent.as_os_str().is_empty())
            .unwrap_or(Path::new("."))
    };
    let mut reader = prepare(Reader::within(directory, Tags::default(), scope)?);
    CuePolicy::read(&mut reader, path).map_err(|diagnostics| Rejected {
        diagnostics,
        sources: reader.sources().clone(),
    })
}

/// Whether two names differ in one letter, or in the order of two letters. A digit is no slip,
/// because it marks a version of a type, as in `kubernetes_ingress_v1`.
fn is_one_slip_apart(written: &str, known: &str) -> bool {
    let digits = |name: &str| name.replace(|c: char| !c.is_ascii_digit(), "");
    strsim::osa_distance(written, known) == 1 && digits(written) == digits(known)
}

impl CuePolicy {
    fn read(reader: &mut Reader, path: &Path) -> Result<Self, Vec<Diagnostic>> {
        let mut package = reader.policy(path)?;
        let mut imported = policy_imports(reader, &package)?;

        let written = imported
            .iter()
            .filter(|package| builtin(&package.import_path).is_none());
        let files: Vec<File> = std::iter::once(&package)
            .chain(written)
            .flat_map(|package| package.files.iter().cloned())
            .collect();
        let uses = roles::plan_uses(&files);
        for package in imported.iter_mut().chain([&mut package]) {
            required::require_fields(package, &uses.completing_structs);
        }

        let packages = || imported.iter().chain([&package]);
        reader.refuse_empty_embeds(packages())?;
        let mut warnings = actions::check(&uses.action_words, &files);
        warnings.extend(ineffective_marks(packages(), reader.sources_mut()));
        if warnings.iter().any(Diagnostic::is_error) {
            return Err(warnings);
        }
        warnings.extend(tags::misspelt(reader));
        Ok(Self {
            referenced: referenced_names(packages().flat_map(|package| package.files.iter())),
            package,
            imported,
            sources: reader.sources().clone(),
            read_paths: reader.read_paths(),
            tag_usage: reader.tag_usage().clone(),
            secrets: reader.secret_values(),
            warnings,
            types: uses.types,
        })
    }

    /// The paths on disk that it depends on.
    pub fn read_paths(&self) -> &ReadPaths {
        &self.read_paths
    }

    /// How its files use the tags.
    pub fn tag_usage(&self) -> &TagUsage {
        &self.tag_usage
    }

    /// Warnings about code that probably does not do what its author meant.
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.warnings
    }

    /// Whether the policy compares the type of a change with any string.
    pub fn names_types(&self) -> bool {
        !self.types.is_empty()
    }

    /// An error for each type that the policy names, and that is a misspelling of one of the `known`
    /// types. Its rules would never apply. Any other unknown type may be that of another root's
    /// provider, or of another version.
    pub fn misspelt_types(&self, known: &BTreeSet<&str>) -> Vec<Diagnostic> {
        let mut errors = Vec::new();
        for (name, span) in &self.types {
            if !known.contains(name.as_str())
                && let Some(meant) = known.iter().find(|known| is_one_slip_apart(name, known))
            {
                let summary =
                    format!("no provider has the type {name:?}, so this rule never applies");
                let error = Diagnostic::error("policy.type", summary).at(*span, "");
                errors.push(error.with_help(format!("did you mean {meant:?}?")));
            }
        }
        errors
    }

    /// Checks a plan against the policy. A rule that depends on an unknown value is a violation,
    /// unless it has `@defer()` and can be checked again during the apply.
    fn decide(
        &self,
        plan: &PlanDocument,
        circumstances: &Circumstances<'_>,
    ) -> Result<Verdict, Vec<Diagnostic>> {
        let mut package = self.package.clone();
        let mut imported = self.imported.clone();
        let Findings {
            violations,
            undecided,
        } = self.evaluate(package.clone(), imported.clone(), plan, circumstances)?;
        let mut verdict = Verdict {
            violations,
            ..Verdict::default()
        };
        if undecided.is_empty() {
            return Ok(verdict);
        }

        // Evaluate again without the deferred fields. What is still undecided has no `@defer()`.
        let deferred_fields: usize = imported
            .iter_mut()
            .chain([&mut package])
            .map(remove_deferred)
            .sum();
        let immediate = if deferred_fields == 0 {
            undecided.clone()
        } else {
            self.evaluate(package, imported, plan, circumstances)?
                .undecided
        };
        if !immediate.is_empty() {
            let help = "to check the rule during the apply instead, add @defer() to a field that contains it";
            verdict.violations.extend(
                immediate
                    .into_iter()
                    .map(|(error, _)| error.with_help(help)),
            );
            return Ok(verdict);
        }

        // All undecided rules are deferred. Check that their unknowns can be waited for.
        for (error, sources) in undecided {
            let addresses: Option<Vec<_>> = sources
                .iter()
                .map(|source| text::source_of_unknown(plan, source))
                .collect();
            match addresses.filter(|addresses| !addresses.is_empty()) {
                None => verdict.violations.push(error.with_help(
                    "@defer() works only for the attributes of resources and data sources",
                )),
                Some(addresses) => match addresses
                    .iter()
                    .copied()
                    .try_for_each(circumstances.can_defer)
                {
                    Ok(()) => verdict.deferred.extend(addresses.into_iter().cloned()),
                    Err(why) => verdict.violations.push(error.with_help(why)),
                },
            }
        }
        Ok(verdict)
    }

    /// Unifies `package` with the plan, and returns what the policy finds.
    fn evaluate(
        &self,
        mut package: Package,
        imported: Vec<Package>,
        plan: &PlanDocument,
        circumstances: &Circumstances<'_>,
    ) -> Result<Findings, Vec<Diagnostic>> {
        let mut sources = self.sources.clone();
        let plan_file = sources.add(
            "plan.cue",
            text::plan_text(&package.name, plan, circumstances.published),
        );
        let mut parsed = pravo_cue::syntax::parse_file(
            &sources,
            plan_file,
            &pravo_cue::syntax::Options::default(),
        );
        if parsed.diagnostics.iter().any(Diagnostic::is_error) {
            return Err(parsed.diagnostics);
        }
        parsed.file.is_generated_data = true;
        Arc::make_mut(&mut package.files).push(parsed.file);
        let evaluator = RootEvaluator::new(
            &package,
            None,
            imported,
            &mut sources,
            &pravo_cue::session::Limits::default(),
        )?;
        Judge {
            evaluator,
            plan_file,
            referenced: &self.referenced,
            exists: circumstances.exists,
        }
        .run()
    }
}

/// Replaces the value of each deferred field with `_`, and returns their number.
fn remove_deferred(package: &mut Package) -> usize {
    let mut removed = 0;
    for file in Arc::make_mut(&mut package.files) {
        file.visit_fields(&mut |field, _| {
            // Inner fields come first, so the attribute spreads outwards.
            if let Some(attribute) = own_deferral(field)
                .or_else(|| inner_deferral(field))
                .cloned()
            {
                field.attributes = vec![attribute];
                synthetic::replace(field, synthetic::reference("_", field.span));
                removed += 1;
            }
        });
    }
    removed
}

fn own_deferral(field: &Field) -> Option<&Attribute> {
    field
        .attributes
        .iter()
        .find(|attribute| attribute.name() == "defer")
}

/// In `tags: team: string @defer()`, the attribute also covers the rule that `tags` is a struct.
fn inner_deferral(field: &Field) -> Option<&Attribute> {
    let Expression::Struct(inner) = &field.value else {
        return None;
    };
    let of_members = inner
        .declarations
        .iter()
        .map(|declaration| match declaration {
            Declaration::Field(member) => own_deferral(member),
            _ => None,
        });
    of_members.reduce(Option::and)?
}

impl Policy for CuePolicy {
    fn relates_changes(&self) -> bool {
        ["plan", "resources", "invocations", "self"]
            .iter()
            .any(|name| self.referenced.contains(*name))
    }

    fn check(&self, plan: &PlanDocument, circumstances: &Circumstances<'_>) -> Verdict {
        let mut verdict = self
            .decide(plan, circumstances)
            .unwrap_or_else(|violations| Verdict {
                violations,
                ..Verdict::default()
            });
        // The plan's text is generated, so only positions in the policy are kept.
        for violation in &mut verdict.violations {
            tags::mask(violation, &self.secrets);
            violation
                .labels
                .retain(|label| self.sources.get(label.span.file).is_some());
        }
        verdict
    }

    fn sources(&self) -> &SourceMap {
        &self.sources
    }
}
