//! Narrows the first wildcard of a rule to what all recorded names in that place share.

use std::collections::HashMap;

use pravo_model::capability::ReadRule;

use super::requests::Sent;
use super::rule_text::{RuleText, common_start};

/// Where a rule has its first wildcard.
#[derive(PartialEq, Eq, Hash)]
struct WildcardPlace {
    /// The path before the wildcard.
    before: String,
    /// Whether the wildcard stands for a key in a tree.
    is_tree_key: bool,
}

/// What the permitted requests to a host have in common, whatever their methods.
#[derive(Default)]
pub(super) struct SharedNames(HashMap<WildcardPlace, SharedStart>);

struct SharedStart {
    start: String,
    /// Whether other names come below `start`. Otherwise it is merely the only object so far.
    has_members: bool,
}

/// The place of the first wildcard, and the segments after it.
fn split_at_first_wildcard<'a>(text: &'a RuleText<'a>) -> Option<(WildcardPlace, &'a [&'a str])> {
    let mut parts = text.segments.splitn(2, |segment| *segment == "*");
    let before = parts.next()?;
    let after = parts.next()?;
    let place = WildcardPlace {
        before: before.join("/"),
        is_tree_key: matches!(after, ["**"]),
    };
    Some((place, after))
}

impl SharedNames {
    pub(super) fn add(&mut self, sent: &Sent) {
        if sent.refused {
            return;
        }

        let rule = sent.rule.to_string();
        let text = RuleText::parse(&rule);
        if let Some((place, after)) = text.as_ref().and_then(split_at_first_wildcard) {
            let shared = self.0.entry(place).or_insert_with(|| SharedStart {
                start: sent.start.clone(),
                has_members: false,
            });
            shared.start = common_start(&shared.start, &sent.start);
            shared.has_members |= after.contains(&"*");
        }
    }

    /// The rules to propose for a kind of request.
    pub(super) fn rules_for(&self, sent: &Sent) -> Vec<ReadRule> {
        self.narrow(sent).unwrap_or_else(|| vec![sent.rule.clone()])
    }

    /// The rules with the shared names in place of the first wildcard, or `None` if there are no
    /// such names.
    ///
    /// `start` is what the recorded names at that wildcard have in common. A key in a tree keeps a
    /// wildcard below those folders, with a second rule if the request was for the folder itself.
    /// Any other name is filled in only if further names come below it.
    fn narrow(&self, sent: &Sent) -> Option<Vec<ReadRule>> {
        let rule = sent.rule.to_string();
        let text = RuleText::parse(&rule)?;
        let (place, after) = split_at_first_wildcard(&text)?;
        let shared = self.0.get(&place);
        // A refused request for another folder must not open the parent of both.
        let start = shared
            .map(|shared| &shared.start)
            .filter(|start| common_start(start, &sent.start) == **start)
            .unwrap_or(&sent.start);
        if start.is_empty() {
            return None;
        }

        let folder =
            (place.is_tree_key && sent.folder).then(|| format!("{}/{start}/", place.before));
        let before = place.before;
        let path = if place.is_tree_key {
            format!("{before}/{start}/*/**")
        } else if shared?.has_members {
            [[before.as_str(), start.as_str()].as_slice(), after]
                .concat()
                .join("/")
        } else {
            return None;
        };
        folder
            .into_iter()
            .chain([path])
            .map(|path| text.with_path(&path).parse().ok())
            .collect()
    }
}
