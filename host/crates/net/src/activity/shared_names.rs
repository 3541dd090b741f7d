//! Narrows the first wildcard of a rule to what all recorded names in that place share.

use std::collections::HashMap;

use pravo_model::capability::ReadRule;

use super::requests::Sent;
use super::rule_text::{RuleText, common_start};

/// The path before a wildcard, and whether that wildcard stands for a key in a tree.
type Place = (String, bool);

/// What the permitted requests to a host have in common, whatever their methods.
#[derive(Default)]
pub(super) struct SharedNames(HashMap<Place, SharedStart>);

struct SharedStart {
    start: String,
    /// Whether other names come below it. Otherwise it is merely the only object so far.
    has_members: bool,
}

/// The place of the first wildcard, and the segments after it.
fn split_at_first_wildcard<'a>(text: &'a RuleText<'a>) -> Option<(Place, &'a [&'a str])> {
    let mut parts = text.segments.splitn(2, |segment| *segment == "*");
    let (before, after) = (parts.next()?, parts.next()?);
    Some(((before.join("/"), matches!(after, ["**"])), after))
}

impl SharedNames {
    pub(super) fn add(&mut self, sent: &Sent) {
        let rule = sent.rule.to_string();
        let text = RuleText::parse(&rule).filter(|_| !sent.refused);
        if let Some((place, after)) = text.as_ref().and_then(split) {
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
        let folder = (place.1 && sent.folder).then(|| format!("{}/{start}/", place.0));
        let path = match place {
            _ if start.is_empty() => return None,
            (before, true) => format!("{before}/{start}/*/**"),
            (before, false) if shared?.has_members => {
                [[before.as_str(), start.as_str()].as_slice(), after]
                    .concat()
                    .join("/")
            }
            _ => return None,
        };
        folder
            .into_iter()
            .chain([path])
            .map(|path| text.with_path(&path).parse().ok())
            .collect()
    }
}
