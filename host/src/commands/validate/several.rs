//! Checks several roots, and the packages next to them, without stopping at a failure.

use std::path::Path;

use pravo_specification::load::TagUsage;
use pravo_workspace::Loader;
use pravo_workspace::repository::CodeDirectory;
use serde_json::Value;

use super::targets::Targets;
use super::{Validate, ValidationResult, plain, print_json, root};
use crate::context::CommandContext;
use crate::cue::Loaded;
use crate::cue::arguments::Named;
use crate::exit::{Done, Failure, Outcome};
use crate::render::document::{Phase, write_diagnostics};

/// Validates each root and then each package, and fails at the end if any of them has failed.
pub(super) async fn run(
    context: &CommandContext,
    arguments: &Validate,
    targets: &Targets,
) -> Outcome {
    let mut run = MultiRootValidation {
        context,
        arguments,
        unclaimed: context.loader_for_roots(&arguments.evaluation),
        usage: TagUsage::default(),
        failed: Vec::new(),
        diagnostics: Vec::new(),
    };
    for CodeDirectory { loader, .. } in &targets.roots {
        let directory = loader.directory();
        run.announce(directory);
        let checked = run.check_root(loader).await;
        run.record(directory, loader, &checked);
    }
    for named in &targets.packages {
        run.announce(&named.directory);
        run.check_package(named, &targets.roots);
    }
    run.finish()
}

struct MultiRootValidation<'a> {
    context: &'a CommandContext,
    arguments: &'a Validate,
    /// Has the tags that no root has taken so far.
    unclaimed: Loader,
    usage: TagUsage,
    /// The directories with errors.
    failed: Vec<String>,
    /// For `--json`.
    diagnostics: Vec<Value>,
}

impl MultiRootValidation<'_> {
    /// Validates a root with only those of the tags that it declares, and notes which tags it has
    /// used.
    async fn check_root(&mut self, loader: &Loader) -> Result<ValidationResult, Failure> {
        let parsed = loader.parse_sharing_tags()?;
        self.usage.merge(parsed.tag_usage());
        self.unclaimed = self.unclaimed.without_tags_of(&parsed)?;
        root(self.context, &loader.with_tags_of(&parsed)?, self.arguments).await
    }

    /// Validates a package that is not a root, and reports the result.
    ///
    /// A package has no providers of its own. It borrows those of a root that uses it, or else
    /// those of the first root with which it can be loaded.
    fn check_package(&mut self, named: &Named, roots: &[CodeDirectory]) {
        let base = self.context.loader_for_roots(&self.arguments.evaluation);
        let user = roots
            .iter()
            .find(|root| root.uses.contains(&named.directory));
        let mut load = |loader: &Loader| {
            (
                loader.clone(),
                Loaded::package(loader, named, &mut self.usage),
            )
        };
        let (home, loaded) = match load(user.map_or(&base, |root| &root.loader)) {
            failed @ (_, Err(_)) => roots
                .iter()
                .map(|root| load(&root.loader))
                .find(|(_, loaded)| loaded.is_ok())
                .unwrap_or(failed),
            loaded => loaded,
        };
        // A root may supply what its packages leave open.
        let default_concrete = if user.is_some() { Some(false) } else { None };
        let arguments = Validate {
            concrete: self.arguments.concrete.or(default_concrete),
            ..self.arguments.clone()
        };
        let checked = loaded.and_then(|loaded| plain(self.context, &arguments, vec![loaded]));
        self.record(&named.directory, &home, &checked);
    }

    fn announce(&self, directory: &Path) {
        if !self.arguments.json {
            self.context
                .terminal
                .line(format!("Checking {}", self.shown(directory)));
        }
    }

    /// Reports the result for a directory. `home` has loaded it, so the names of its files are
    /// relative to that loader's directory.
    fn record(
        &mut self,
        directory: &Path,
        home: &Loader,
        checked: &Result<ValidationResult, Failure>,
    ) {
        if matches!(checked, Err(_) | Ok(ValidationResult::Open)) {
            self.failed.push(self.shown(directory));
        }
        let (Err(Failure {
            diagnostics,
            sources,
        })
        | Ok(ValidationResult::Specification(diagnostics, sources))) = checked
        else {
            return;
        };
        let stage = home.requested_stage();
        let home = home.directory();
        let terminal = self
            .context
            .terminal
            .for_root(&self.shown(home), stage.as_deref());
        terminal.report(diagnostics, sources);
        for mut diagnostic in write_diagnostics(diagnostics, sources, Phase::Plan) {
            diagnostic["directory"] = self.shown(directory).into();
            let places = diagnostic.get_mut("places").and_then(Value::as_array_mut);
            for file in places
                .into_iter()
                .flatten()
                .filter_map(|place| place.get_mut("file"))
            {
                // Generated packages and tags are not on the disk, and keep their names.
                if let Some(path) = file
                    .as_str()
                    .and_then(|name| home.join(name).canonicalize().ok())
                {
                    *file = self.shown(&path).into();
                }
            }
            self.diagnostics.push(diagnostic);
        }
    }

    /// Prints the overall result. If all directories are valid, a tag that none of them has used is
    /// still an error.
    fn finish(mut self) -> Outcome {
        let verdict = if self.failed.is_empty() {
            self.unclaimed
                .check_tags(&self.usage)
                .map_err(Failure::from)
                .inspect_err(|failure| {
                    self.diagnostics.extend(write_diagnostics(
                        &failure.diagnostics,
                        &failure.sources,
                        Phase::Plan,
                    ));
                })
        } else {
            Err(Failure::message(
                "validate.failed",
                format!("validation failed in {}", self.failed.join(", ")),
            ))
        };
        if self.arguments.json {
            print_json(self.context, &verdict, self.diagnostics);
        } else if verdict.is_ok() {
            self.context.terminal.line("Everything is valid.");
        }
        verdict.map(|()| Done::Success)
    }

    fn shown(&self, path: &Path) -> String {
        match path.strip_prefix(self.context.directory()) {
            Ok(inside) if inside.as_os_str().is_empty() => ".".to_owned(),
            inside => inside.unwrap_or(path).display().to_string(),
        }
    }
}
