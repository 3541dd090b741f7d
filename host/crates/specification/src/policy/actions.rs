//! Reports the words that a policy takes for actions, but that no plan contains.

use pravo_cue::syntax::ast::{Expression, File};
use pravo_diag::{Diagnostic, nearest};

use super::roles::ActionWord;
use crate::advice::site::SourceSite;

const CODE: &str = "policy.action";

/// The values of `#Action`.
pub(super) const ACTIONS: [&str; 8] = [
    "create", "read", "update", "replace", "delete", "import", "move", "forget",
];

/// The words of a plan's summary and of other tools, each with its action.
const SYNONYMS: [(&str, &str); 7] = [
    ("add", "create"),
    ("change", "update"),
    ("modify", "update"),
    ("recreate", "replace"),
    ("destroy", "delete"),
    ("remove", "delete"),
    ("rename", "move"),
];

/// Reports each word that the policy compares with an action, but that is not one. It is an error,
/// or a warning if the rule works in spite of the word.
pub(super) fn check(words: &[ActionWord], files: &[File]) -> Vec<Diagnostic> {
    let is_wrong =
        |word: &&ActionWord| !word.text.is_empty() && !ACTIONS.iter().any(|one| word.matches(one));
    words
        .iter()
        .filter(is_wrong)
        .map(|word| unknown_action(word, words, files))
        .collect()
}

/// The error or warning for a `word` that is not an action. `words` has all words of the policy.
fn unknown_action(word: &ActionWord, words: &[ActionWord], files: &[File]) -> Diagnostic {
    let summary = format!("{:?} is not an action, so no change ever has it", word.text);
    let (is_harmless, advice) = match meant(&word.text) {
        Some(meant) if is_next_to(word, meant, words, files) => (true, "remove it; the".to_owned()),
        Some(meant) => (false, format!("did you mean {meant:?}? The")),
        None if matches!(word.text.as_str(), "no-op" | "noop") => {
            (true, "a policy sees only what changes; the".to_owned())
        }
        None => (false, "the".to_owned()),
    };
    let report = if is_harmless {
        Diagnostic::warning(CODE, summary)
    } else {
        Diagnostic::error(CODE, summary)
    };
    report
        .at(word.span, "")
        .with_help(format!("{advice} actions are {}", ACTIONS.join(", ")))
}

/// The action that a wrong word probably stands for.
fn meant(word: &str) -> Option<&'static str> {
    let word = word.to_lowercase();
    let synonym = SYNONYMS.iter().find(|(other, _)| word.starts_with(other));
    synonym
        .map(|(_, action)| *action)
        .or_else(|| nearest(&word, ACTIONS))
}

/// Whether the condition or list that contains `word` also names `action`.
fn is_next_to(word: &ActionWord, action: &str, words: &[ActionWord], files: &[File]) -> bool {
    let whole = SourceSite::new(files, word.span).and_then(|site| {
        site.nodes
            .into_iter()
            .map_while(|node| node.expression())
            .take_while(|one| !matches!(one, Expression::Struct(_) | Expression::Comprehension(_)))
            .last()
    });
    whole.map(Expression::span).is_some_and(|whole| {
        words.iter().any(|other| {
            other.matches(action) && other.span.file == whole.file && whole.to(other.span) == whole
        })
    })
}
