//! Why the resources that a plan deletes are no longer in the specification.
//!
//! The engine asks the front end once a plan is complete, and only if it deletes something. The
//! answer is plain text with positions, so a saved plan can show it without the source code.

use std::collections::{BTreeMap, HashMap};
use std::fmt;

use pravo_diag::{SourceMap, Span};
use serde::{Deserialize, Serialize};

use crate::Address;

/// How many keys or names one step lists.
const MOST_LISTED: usize = 8;

/// A resource that a plan deletes.
#[derive(Clone, Debug)]
pub struct DeletedResource {
    /// The address of its record.
    pub address: Address,
    /// The type in its record.
    pub type_name: String,
}

/// What is left in the code of the `prevent_destroy` of a resource that has no body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemainingProtection {
    /// Nothing: the declaration of the resource is gone, or would not protect it.
    Ended,
    /// Some code may protect it. The span is that of the setting, if one was found.
    Possible(Option<Span>),
    /// All code that would declare the resource also protects it.
    Certain {
        /// The place of the setting.
        span: Span,
        /// Whether that code spells out the address, whereas a loop could give any name.
        is_named: bool,
    },
}

/// What the engine asks a front end about.
pub struct DeletionQuery<'a> {
    /// Sorted by address.
    pub deleted: &'a [DeletedResource],
    /// The resources that the same plan creates. One of them may be a misspelling.
    pub created: &'a [Address],
    /// Whether a string is a secret or overlaps one, although the front end has no mark on it.
    pub is_secret: &'a dyn Fn(&str) -> bool,
}

/// The reasons for the deletions of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletionReasons {
    /// Each deleted address is in at most one of them.
    pub explanations: Vec<Explanation>,
    /// What Terraform would say, for the resources of `.tf` files.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub terraform: BTreeMap<Address, TerraformReason>,
}

/// The chain of causes that some deletions have in common.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Explanation {
    /// Sorted, and never empty.
    pub addresses: Vec<Address>,
    /// Never empty. The first is the immediate cause.
    pub steps: Vec<ReasonStep>,
}

/// One cause in a chain.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ReasonStep {
    /// A step explains the nearest earlier one with a smaller depth.
    pub depth: u8,
    /// What the step is about.
    pub kind: StepKind,
    /// A clause without a capital letter or a full stop.
    pub text: String,
    /// The places that the step is about, the most important first.
    pub places: Vec<CodePlace>,
}

/// What a step is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepKind {
    /// A condition and its outcome.
    Condition,
    /// A loop, a `count` or a `for_each` that lacks an iteration.
    Loop,
    /// A branch of a disjunction that is not taken.
    Variant,
    /// A computed name, or a pattern for names.
    Name,
    /// A file that an attribute leaves out.
    ExcludedFile,
    /// Something that no code declares or sets.
    Undeclared,
    /// A value, and where it is set.
    Value,
    /// A value that comes from a default.
    Default,
    /// A value that is an error.
    Error,
    /// A name or a value that may be a misspelling.
    Similar,
    /// A step whose kind only a later release knows.
    #[serde(other)]
    Other,
}

/// A range of lines in a source file.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CodePlace {
    /// The path as messages show it.
    pub file: String,
    /// The first line, counted from 1.
    pub line: u32,
    /// The column in that line, in bytes from 1.
    pub column: u32,
    /// The last line.
    pub end_line: u32,
}

/// The reason that Terraform gives for a deletion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TerraformReason {
    /// The `action_reason` in Terraform's JSON.
    pub action_reason: String,
    /// The words after "because" in Terraform's text.
    pub text: String,
}

impl CodePlace {
    /// `None` if the span is in none of the sources.
    pub fn of(sources: &SourceMap, span: Span) -> Option<Self> {
        let (source, start) = sources.locate(span)?;
        Some(Self {
            file: source.path().display().to_string(),
            line: start.line,
            column: start.column,
            end_line: source.position(span.end).line,
        })
    }
}

impl fmt::Display for CodePlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

impl DeletionReasons {
    /// Whether no deletion has a reason.
    pub fn is_empty(&self) -> bool {
        self.explanations.is_empty() && self.terraform.is_empty()
    }

    /// The position of each address's explanation.
    pub fn positions(&self) -> HashMap<&Address, usize> {
        let mut positions = HashMap::new();
        for (position, explanation) in self.explanations.iter().enumerate() {
            positions.extend(explanation.addresses.iter().map(|one| (one, position)));
        }
        positions
    }
}

impl Explanation {
    /// The immediate cause on one line, with the step that completes it.
    pub fn summary(&self) -> String {
        let (first, next) = match self.steps.as_slice() {
            [] => return String::new(),
            [first, next, ..] if next.depth > first.depth => (first, next),
            [first, ..] => return first.text.clone(),
        };
        match (first.kind, next.kind) {
            (StepKind::Variant, StepKind::Error) => format!("{}: {}", first.text, next.text),
            (StepKind::Condition | StepKind::Name, _) | (StepKind::Loop, StepKind::Default) => {
                format!("{}, because {}", first.text, next.text)
            }
            _ => first.text.clone(),
        }
    }
}

/// The causes of one deletion.
#[derive(Clone, Debug, Default)]
pub struct ReasonChain {
    /// Each step has the key or the name that ends its text, if there is one. Chains that differ
    /// only in those, as for two keys that one loop has lost, become one explanation.
    steps: Vec<(ReasonStep, Option<String>)>,
}

impl ReasonChain {
    /// Adds a step, whose text may go on with a key or a name.
    pub fn push(&mut self, step: ReasonStep, last_word: Option<String>) {
        self.steps.push((step, last_word));
    }

    /// The number of steps.
    pub fn len(&self) -> usize {
        self.steps.len()
    }

    /// Whether the chain has no step.
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }
}

/// Merges the chains that have the same steps. The addresses must be sorted.
pub fn share_explanations(chains: Vec<(Address, ReasonChain)>) -> Vec<Explanation> {
    let mut positions: HashMap<Vec<ReasonStep>, usize> = HashMap::new();
    let mut shared: Vec<(Explanation, Vec<LastWords>)> = Vec::new();
    for (address, chain) in chains {
        if chain.is_empty() {
            continue;
        }
        let (steps, words): (Vec<_>, Vec<_>) = chain.steps.into_iter().unzip();
        let position = *positions.entry(steps).or_insert_with_key(|steps| {
            let explanation = Explanation {
                addresses: Vec::new(),
                steps: steps.clone(),
            };
            shared.push((explanation, vec![LastWords::default(); steps.len()]));
            shared.len() - 1
        });

        if let Some((explanation, all_words)) = shared.get_mut(position) {
            explanation.addresses.push(address);
            for (all, word) in all_words.iter_mut().zip(words) {
                all.add(word);
            }
        }
    }

    let finish = |(mut explanation, words): (Explanation, Vec<LastWords>)| {
        for (step, words) in explanation.steps.iter_mut().zip(words) {
            step.text.push_str(&words.ending());
        }
        explanation
    };
    shared.into_iter().map(finish).collect()
}

/// The different keys or names that the merged chains have in one step.
#[derive(Clone, Default)]
struct LastWords {
    listed: Vec<String>,
    has_more: bool,
}

impl LastWords {
    fn add(&mut self, word: Option<String>) {
        match word {
            Some(word) if self.listed.contains(&word) => {}
            Some(word) if self.listed.len() < MOST_LISTED => self.listed.push(word),
            Some(_) => self.has_more = true,
            None => {}
        }
    }

    /// The words as the end of a step's text, with a leading space: ` a, b or c`.
    fn ending(&self) -> String {
        match self.listed.as_slice() {
            [] => String::new(),
            all if self.has_more => format!(" {} and others", all.join(", ")),
            [only] => format!(" {only}"),
            [first @ .., last] => format!(" {} or {last}", first.join(", ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../tests/fixtures/deletion-reasons-1.json");
        let reasons: DeletionReasons = serde_json::from_str(fixture).unwrap();
        assert_eq!(
            reasons.explanations[0].summary(),
            "`count` at main.tf:3 is 0, because `var.backups` has its default, false (main.tf:1)"
        );
        assert_eq!(serde_json::to_string(&reasons).unwrap(), fixture.trim_end());
    }

    #[test]
    fn a_kind_from_a_later_release_is_read() {
        let kind: StepKind = serde_json::from_str(r#""weather""#).unwrap();
        assert_eq!(kind, StepKind::Other);
    }
}
