//! The console on a terminal: line editing, history and completion.

use std::path::{Path, PathBuf};

use pravo_model::Value;
use pravo_specification::package::{NATIVE, native};
use pravo_workspace::Workspace;
use rustyline::error::ReadlineError;
use rustyline::history::DefaultHistory;
use rustyline::validate::{ValidationContext, ValidationResult, Validator};
use rustyline::{Behavior, CompletionType, Config, Editor};

use super::{Languages, hcl};

/// How many entries are remembered.
const HISTORY: usize = 1_000;

/// Reads entries from the terminal.
pub(super) struct LineEditor<'w> {
    editor: Editor<NameCompleter<'w>, DefaultHistory>,
    history: PathBuf,
}

impl<'w> LineEditor<'w> {
    /// Returns `None` if the terminal does not support editing.
    pub(super) fn new(workspace: &'w Workspace, languages: Languages, root: &Path) -> Option<Self> {
        let config = Config::builder()
            .behavior(Behavior::PreferTerm)
            .completion_type(CompletionType::List)
            .auto_add_history(true);
        let mut editor = Editor::with_config(
            config
                .history_ignore_space(true)
                .max_history_size(HISTORY)
                .ok()?
                .build(),
        )
        .ok()?;
        editor.set_helper(Some(NameCompleter {
            workspace,
            languages,
        }));
        let history = root.join(".pravo/console-history");
        // The console also works without a history, for example in a read-only root.
        let _ = editor.load_history(&history);
        Some(Self { editor, history })
    }

    /// Blocks until the next entry is read. Returns `None` at the end of the input.
    pub(super) fn read(&mut self) -> Option<String> {
        let entry = self.editor.readline("> ");
        let _ = self.editor.append_history(&self.history);
        if matches!(entry, Err(ReadlineError::Interrupted)) {
            Some(String::new())
        } else {
            entry.ok()
        }
    }
}

/// Completes the names in an expression, and tells the editor whether an entry continues.
struct NameCompleter<'w> {
    workspace: &'w Workspace,
    languages: Languages,
}

/// The import paths of the packages that an expression can use without an import.
fn package_paths() -> impl Iterator<Item = &'static str> {
    pravo_cue::packages::paths().chain(NATIVE.iter().map(|package| package.path))
}

fn package_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl NameCompleter<'_> {
    /// The root's fields and the standard packages.
    fn top_level_names(&self) -> Vec<String> {
        self.workspace
            .root()
            .field_names()
            .into_iter()
            .chain(package_paths().map(|path| package_name(path).to_owned()))
            .collect()
    }

    /// The names that can follow `operand` and a dot: the fields of its value, or the functions of
    /// the standard package with that name.
    fn member_names(&self, operand: &str) -> Vec<String> {
        match tokio::runtime::Handle::current().block_on(self.workspace.evaluate(operand)) {
            // The names of a sensitive value's fields are part of the secret.
            Ok(found) if found.sensitive.contains(&pravo_model::Path::root()) => Vec::new(),
            Ok(found) => match &found.value {
                Value::Map(fields) => fields
                    .keys()
                    .map(|name| pravo_cue::syntax::literal::quote_label(name).to_string())
                    .collect(),
                _ => Vec::new(),
            },
            Err(_) => {
                let packages = package_paths()
                    .filter(|path| package_name(path) == operand)
                    .filter_map(native);
                packages
                    .flat_map(|package| package.functions)
                    .map(|function| function.name.to_owned())
                    .collect()
            }
        }
    }
}

impl rustyline::completion::Completer for NameCompleter<'_> {
    type Candidate = String;

    /// Returns the names that complete the reference before the cursor, and the position at which
    /// the name being typed starts.
    fn complete(
        &self,
        line: &str,
        position: usize,
        _: &rustyline::Context<'_>,
    ) -> rustyline::Result<(usize, Vec<String>)> {
        let reference = reference_before(line.get(..position).unwrap_or_default());
        let (operand, prefix) = match reference.rsplit_once('.') {
            Some((operand, prefix)) => (Some(operand), prefix),
            None => (None, reference),
        };

        let mut names = hcl::names(self.workspace, operand);
        if self.languages != Languages::Hcl {
            names.extend(operand.map_or_else(
                || self.top_level_names(),
                |operand| self.member_names(operand),
            ));
        }
        names.retain(|name| name.starts_with(prefix));
        names.sort();
        names.dedup();
        Ok((position - prefix.len(), names))
    }
}

/// The reference at the end of a string, such as `servers["a"].na`.
fn reference_before(text: &str) -> &str {
    // The text is scanned backwards. Any character can occur between brackets.
    let mut depth = 0_usize;
    for (index, c) in text.char_indices().rev() {
        match c {
            ']' => depth += 1,
            '[' if depth > 0 => depth -= 1,
            _ if depth > 0 || c.is_alphanumeric() || matches!(c, '_' | '$' | '#' | '.') => {}
            _ => return &text[index + c.len_utf8()..],
        }
    }
    text
}

impl Validator for NameCompleter<'_> {
    fn validate(&self, context: &mut ValidationContext<'_>) -> rustyline::Result<ValidationResult> {
        Ok(if self.languages.is_unfinished(context.input()) {
            ValidationResult::Incomplete
        } else {
            ValidationResult::Valid(None)
        })
    }
}

impl rustyline::hint::Hinter for NameCompleter<'_> {
    type Hint = String;
}

impl rustyline::highlight::Highlighter for NameCompleter<'_> {}

impl rustyline::Helper for NameCompleter<'_> {}
