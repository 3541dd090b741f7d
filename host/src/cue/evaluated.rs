//! An evaluated package, with its values and its errors.

use pravo_cue::export::tree::{Code, Problem, Tree};
use pravo_cue::export::values::{MAXIMUM_FOUND, Unfinished, concrete_node, unfinished};
use pravo_cue::export::{schema_of, tree_of};
use pravo_cue::program::without_asked;
use pravo_cue::session::{Answer, LimitExceeded, Marks, Session, Turn, Want};
use pravo_cue::{Node, Value};
use pravo_diag::{Diagnostic, Severity, SourceMap, codes};

use crate::exit::Failure;

/// The parts that are checked for errors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CheckScope {
    /// The package and the expressions.
    All,
    /// Only the expressions and the values that they depend on.
    Asked,
}

/// An evaluated package.
pub(crate) struct Evaluated {
    session: Session,
    root: Node,
    /// The struct that holds the expressions, if there are any.
    asked: Option<Node>,
    checked: CheckScope,
    /// Whether the value is a schema that was selected on the command line. If that schema is
    /// incomplete, nothing can be checked against it.
    has_schema: bool,
    sources: SourceMap,
}

/// A diagnostic for a value that is not concrete.
fn incomplete_diagnostic(found: Unfinished) -> Diagnostic {
    let Unfinished {
        code,
        path,
        message,
        spans,
    } = found;
    let code = if code == Code::Cycle {
        codes::CUE_CYCLE
    } else {
        codes::CUE_INCOMPLETE
    };
    let summary = if path.is_empty() {
        message
    } else {
        format!("{path}: {message}")
    };
    let diagnostic = Diagnostic::error(code, summary).with_path(path);
    spans
        .into_iter()
        .fold(diagnostic, |diagnostic, span| diagnostic.at(span, ""))
}

/// Removes the names of the internal fields that hold expressions from a diagnostic.
pub(crate) fn told(mut diagnostic: Diagnostic) -> Diagnostic {
    for message in [
        &mut diagnostic.summary,
        &mut diagnostic.detail,
        &mut diagnostic.help,
    ] {
        *message = message.map_text(without_asked);
    }
    diagnostic.path = without_asked(&diagnostic.path);
    diagnostic
}

impl Evaluated {
    /// Runs a session. `wrong` holds the program's static errors.
    ///
    /// # Errors
    /// If there are static errors, or if a limit is exceeded.
    pub(super) fn of(
        mut session: Session,
        checked: CheckScope,
        has_schema: bool,
        sources: SourceMap,
        wrong: Vec<Diagnostic>,
    ) -> Result<Self, Failure> {
        let root = session.root();
        let asked = session.asked();
        let mut evaluated = Self {
            session,
            root,
            asked,
            checked,
            has_schema,
            sources,
        };
        if wrong.iter().any(Diagnostic::is_error) {
            return Err(evaluated.with_source_errors(wrong));
        }
        evaluated.run()?;
        Ok(evaluated)
    }

    /// Evaluates the expressions, and the whole package if all of it is to be checked.
    fn run(&mut self) -> Result<(), Failure> {
        self.session.skip_copies();
        self.session.note_unfinished_defaults();
        if let Some(asked) = self.asked {
            self.session.want(asked, Want::Final);
        }
        // What is wanted last is evaluated first, so the expressions can reuse the package.
        if self.checked == CheckScope::All {
            self.session.want(self.root, Want::Final);
        }
        self.settle()
    }

    /// Evaluates the copies that `run` has skipped. Unlike data, a tree shows what is particular to
    /// a copy, such as whether it is closed.
    fn evaluate_copies(&mut self) -> Result<(), Failure> {
        self.session.want_copies();
        self.settle()
    }

    /// Runs the session until it is done. There are no providers, so the answer to each of its
    /// questions is unknown.
    fn settle(&mut self) -> Result<(), Failure> {
        loop {
            match self.session.run() {
                Ok(Turn::Done) => {
                    let checked = self.session.check();
                    return checked
                        .map_err(|error| Failure::new(vec![told(error)], self.sources.clone()));
                }
                Ok(Turn::Stuck) => {
                    for ask in self.session.open_questions() {
                        self.session.answer(ask, Answer::Unknown, Marks::default());
                    }
                }
                Err(limit) => return Err(self.exceeded(&limit)),
            }
        }
    }

    /// The static errors, and the evaluation errors that do not result from them.
    fn with_source_errors(mut self, mut wrong: Vec<Diagnostic>) -> Failure {
        // If an import has failed, all other errors are unreliable.
        let is_whole = wrong
            .iter()
            .all(|diagnostic| diagnostic.code != codes::CUE_IMPORT);
        if is_whole && self.run().is_ok() {
            wrong.extend(
                self.wrong()
                    .into_iter()
                    .filter(|diagnostic| diagnostic.code != codes::CUE_SOURCE),
            );
        }
        Failure::new(wrong.into_iter().map(told).collect(), self.sources)
    }

    fn exceeded(&self, limit: &LimitExceeded) -> Failure {
        let diagnostic = Diagnostic::error("cue.limit", limit.to_string()).with_help(limit.help());
        let diagnostic = diagnostic.at_known(limit.span);
        Failure::new(vec![diagnostic], self.sources.clone())
    }

    /// Warnings about the default variants that were dropped because they cannot be evaluated.
    pub(crate) fn dropped_defaults(&self) -> Vec<Diagnostic> {
        let detail = "Like cue, pravo eval takes another variant. A plan fails if it depends on \
                      this choice.";
        let mut warnings = self.session.invalid_variants();
        warnings.sort_by(|one, other| one.summary.cmp(&other.summary));
        let warning = |error: Diagnostic| Diagnostic {
            severity: Severity::Warning,
            ..told(error).with_detail(detail)
        };
        warnings.into_iter().map(warning).collect()
    }

    /// The values to show: those of the expressions, or else that of the package.
    ///
    /// # Errors
    /// If a limit is exceeded.
    pub(crate) fn trees(&mut self) -> Result<Vec<Tree>, Failure> {
        self.shown_nodes()
            .into_iter()
            .map(|node| self.tree(node))
            .collect()
    }

    /// Like [`Self::trees`], but including the constraints on additional fields and elements.
    ///
    /// # Errors
    /// If a limit is exceeded.
    pub(crate) fn schemas(&mut self) -> Result<Vec<Tree>, Failure> {
        self.evaluate_copies()?;
        self.shown_nodes()
            .into_iter()
            .map(|node| {
                schema_of(&mut self.session, node, &self.sources)
                    .map_err(|limit| self.exceeded(&limit))
            })
            .collect()
    }

    fn shown_nodes(&self) -> Vec<Node> {
        match self.asked {
            Some(asked) => self
                .session
                .arcs(asked)
                .into_iter()
                .map(|arc| arc.node)
                .collect(),
            None => vec![self.root],
        }
    }

    /// The value of the package.
    ///
    /// # Errors
    /// If a limit is exceeded.
    pub(crate) fn package(&mut self) -> Result<Tree, Failure> {
        self.tree(self.root)
    }

    fn tree(&mut self, node: Node) -> Result<Tree, Failure> {
        self.evaluate_copies()?;
        tree_of(&mut self.session, node, &self.sources).map_err(|limit| self.exceeded(&limit))
    }

    /// Writes the values as JSON without building trees. Returns `None` if something is not
    /// concrete; [`Self::trees`] then shows what and why.
    ///
    /// # Errors
    /// If a limit is exceeded.
    pub(crate) fn json(&mut self) -> Result<Option<String>, Failure> {
        let texts = self
            .shown_nodes()
            .into_iter()
            .map(|node| pravo_cue::export::json::pretty_node(&mut self.session, node));
        texts
            .collect::<Result<_, _>>()
            .map_err(|limit| self.exceeded(&limit))
    }

    /// Like [`Self::json`], but returns values, for the other data formats.
    ///
    /// # Errors
    /// If a limit is exceeded.
    pub(crate) fn values(&mut self) -> Result<Option<Vec<Value>>, Failure> {
        let values = self
            .shown_nodes()
            .into_iter()
            .map(|node| concrete_node(&mut self.session, node));
        values
            .collect::<Result<_, _>>()
            .map_err(|limit| self.exceeded(&limit))
    }

    /// The errors that more information could not resolve. Their number is limited.
    pub(crate) fn wrong(&self) -> Vec<Diagnostic> {
        // If only the expressions were evaluated and they have errors of their own, errors in the
        // rest of the package are left out.
        let is_told = self.asked.is_some_and(|asked| {
            self.session
                .errors(asked)
                .into_iter()
                .any(|(_, code)| code.is_final())
        });
        let root = (self.checked == CheckScope::All || !is_told).then_some(self.root);
        let errors = [root, self.asked]
            .into_iter()
            .flatten()
            .flat_map(|node| self.session.errors(node));
        let errors = errors
            .filter(|(node, code)| code.is_final() || self.has_schema && *node == self.root)
            .take(MAXIMUM_FOUND);
        let mut found: Vec<Diagnostic> = errors
            .filter_map(|(node, _)| self.session.error(node))
            .map(told)
            .collect();

        let mut seen = Vec::new();
        found.retain(|diagnostic| {
            let new = !seen.contains(diagnostic);
            seen.push(diagnostic.clone());
            new
        });
        found
    }

    /// Everything that is not concrete.
    ///
    /// # Errors
    /// If a limit is exceeded.
    pub(crate) fn unfinished(&mut self) -> Result<Vec<Diagnostic>, Failure> {
        if concrete_node(&mut self.session, self.root)
            .map_err(|limit| self.exceeded(&limit))?
            .is_some()
        {
            return Ok(Vec::new());
        }
        let tree = self.package()?;
        Ok(unfinished(&tree)
            .into_iter()
            .map(incomplete_diagnostic)
            .map(told)
            .collect())
    }

    /// Returns a failure for the values in a tree that are not concrete, or `None` if there are
    /// none.
    pub(crate) fn open_failure(&self, tree: &Tree) -> Option<Failure> {
        let found: Vec<Diagnostic> = unfinished(tree)
            .into_iter()
            .map(incomplete_diagnostic)
            .map(told)
            .collect();
        (!found.is_empty()).then(|| Failure::new(found, self.sources.clone()))
    }

    /// Converts a problem in a tree to a failure.
    pub(crate) fn failure(&self, path: &str, problem: &Problem) -> Failure {
        let mut diagnostic = Diagnostic::error(
            codes::CUE_EVAL,
            if path.is_empty() {
                problem.message.clone()
            } else {
                format!("{path}: {}", problem.message)
            },
        );
        for span in &problem.spans {
            diagnostic = diagnostic.at(*span, "");
        }
        Failure::new(vec![told(diagnostic)], self.sources.clone())
    }

    /// The sources.
    pub(crate) fn sources(&self) -> &SourceMap {
        &self.sources
    }
}
