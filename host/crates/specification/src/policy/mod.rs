//! Policies: CUE that is unified with a plan and may reject it.
//!
//! Values that are not known before the apply are abstract, and any rule that depends on one is a
//! violation. Messages derived from sensitive values are not shown. The caller decides which
//! policies apply.

mod judge;
#[cfg(test)]
mod tests;
mod text;

use std::path::Path;
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_files::Scope;
use pravo_model::plan::PlanDocument;
use pravo_model::policy::Policy;
use pravo_model::specification::Output;

use crate::Rejected;
use crate::evaluator::RootEvaluator;
use crate::imports::policy_imports;
use crate::load::{Package, Reader, Tags};

/// A loaded policy.
#[doc(hidden)]
pub struct CuePolicy {
    package: Package,
    imported: Vec<Package>,
    sources: SourceMap,
}

/// Reads a policy: a file, or the package in a directory.
///
/// # Errors
/// Fails if the policy cannot be read or parsed.
pub fn load(path: &Path) -> Result<Box<dyn Policy>, Rejected> {
    Ok(Box::new(load_within(path, Scope::default(), |reader| {
        reader
    })?))
}

/// Like [`load`], but refuses to read files outside `scope`. `prepare` may give the reader a store
/// of modules.
///
/// # Errors
/// As [`load`].
#[doc(hidden)]
pub fn load_within(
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
    let read = |reader: &mut Reader| -> Result<(Package, Vec<Package>), Vec<Diagnostic>> {
        let package = if path.is_dir() {
            reader.root()?
        } else {
            reader.single(path)?
        };
        let imported = policy_imports(reader, &package)?;
        Ok((package, imported))
    };
    match read(&mut reader) {
        Ok((package, imported)) => Ok(CuePolicy {
            package,
            imported,
            sources: reader.sources().clone(),
        }),
        Err(diagnostics) => Err(Rejected {
            diagnostics,
            sources: reader.sources().clone(),
        }),
    }
}

impl CuePolicy {
    /// Like [`Policy::judge`], with a value for `plan.published`.
    pub fn judge_publishing(
        &self,
        plan: &PlanDocument,
        published: Option<&Output>,
    ) -> Vec<Diagnostic> {
        let mut sources = self.sources.clone();
        let text = text::plan_text(&self.package.name, plan, published);
        let id = sources.add("plan.cue", text);
        let parsed =
            pravo_cue::syntax::parse_file(&sources, id, &pravo_cue::syntax::Options::default());
        if parsed.diagnostics.iter().any(Diagnostic::is_error) {
            return parsed.diagnostics;
        }
        let mut package = self.package.clone();
        Arc::make_mut(&mut package.files).push(parsed.file);
        match RootEvaluator::new(
            &package,
            None,
            self.imported.clone(),
            &mut sources,
            &pravo_cue::session::Limits::default(),
        ) {
            Ok(mut evaluator) => judge::violations(&mut evaluator)
                .into_iter()
                .map(|violation| without_plan_labels(violation, &self.sources))
                .collect(),
            Err(errors) => errors,
        }
    }
}

impl Policy for CuePolicy {
    fn judge(&self, plan: &PlanDocument) -> Vec<Diagnostic> {
        self.judge_publishing(plan, None)
    }

    fn sources(&self) -> &SourceMap {
        &self.sources
    }
}

/// The plan's text is generated, so only positions in the policy are kept.
fn without_plan_labels(mut violation: Diagnostic, sources: &SourceMap) -> Diagnostic {
    violation
        .labels
        .retain(|label| sources.get(label.span.file).is_some());
    violation
}
