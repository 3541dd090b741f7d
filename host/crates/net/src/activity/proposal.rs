//! Proposes a list of requests for each host, from those that a provider has sent.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::capability::{Allow, Host, ReadRule};

use super::requests::{Operation, Seen, Sent};
use super::{Instance, Used};

/// Parameters for the size of a page, each with the one that usually selects a later page.
const PAGING: [(&str, &str); 7] = [
    ("per_page", "page"),
    ("perpage", "page"),
    ("page_size", "page"),
    ("pageSize", "pageToken"),
    ("maxResults", "pageToken"),
    ("limit", "offset"),
    ("max", "first"),
];

/// An `$allow` with lists of requests, and what they may lack.
pub struct Proposal {
    pub allow: Allow,
    /// The operations that are not in the record, by resource type.
    pub unseen: BTreeMap<String, Vec<Operation>>,
    /// The types whose deletion is left out. Without the requests that create such an object, a
    /// replacement would destroy it and then be refused.
    pub omitted_deletions: BTreeSet<String>,
    /// Whether the record has left out some requests.
    pub is_incomplete: bool,
}

impl Instance {
    /// Like [`Instance::narrowest`], with a list for each host that has none yet.
    #[doc(hidden)]
    pub fn propose_requests(&self, used: &Used) -> Option<Proposal> {
        let (narrowest, seen) = (self.narrowest(used)?, &used.seen);
        let mut omitted_deletions = BTreeSet::new();
        let with_list = |grant: &Host| {
            if grant.terms().tcp || grant.lists_requests() {
                return grant.clone();
            }
            let (kept, omitted): (Vec<&Sent>, Vec<&Sent>) = seen
                .requests
                .iter()
                .filter(|sent| self.is_grant_for(grant, &sent.host))
                .partition(|sent| {
                    sent.deletes
                        .iter()
                        .all(|name| seen.has(name, Operation::Create))
                });
            let rules = BTreeSet::from_iter(kept.iter().flat_map(|sent| with_paging(&sent.rule)));
            for sent in omitted.iter().filter(|sent| !rules.contains(&sent.rule)) {
                omitted_deletions.extend(sent.deletes.iter().cloned());
            }
            grant.with_requests(Some(rules))
        };
        let net = narrowest.net.iter().flatten().map(with_list).collect();
        Some(Proposal {
            allow: Allow {
                net: Some(net),
                // The lists rely on these rules, even on those that no plan has needed.
                reads: self.allow.reads.clone(),
                ..narrowest
            },
            unseen: seen.unseen(),
            omitted_deletions,
            is_incomplete: seen.incomplete,
        })
    }

    /// Whether an entry of `$allow`, which may name a setting, applies to a host.
    fn is_grant_for(&self, written: &Host, host: &Host) -> bool {
        let leads_to_host = |pin: &Host| pin.includes(host) && pin.is_pin_of(written);
        written.includes(host) || self.grants.net.iter().any(leads_to_host)
    }
}

impl Seen {
    fn has(&self, type_name: &str, operation: Operation) -> bool {
        self.operations.contains(&(type_name.to_owned(), operation))
    }

    fn unseen(&self) -> BTreeMap<String, Vec<Operation>> {
        let missing = |name: &str| {
            Vec::from_iter(
                Operation::ALL
                    .into_iter()
                    .filter(|operation| !self.has(name, *operation)),
            )
        };
        self.operations
            .iter()
            .map(|(name, _)| (name.clone(), missing(name)))
            .filter(|(_, missing)| !missing.is_empty())
            .collect()
    }
}

/// A rule, and that for the later pages if it fetches the first page of a list.
fn with_paging(rule: &ReadRule) -> Vec<ReadRule> {
    let text = rule.to_string();
    let has = |name: &str| {
        text.split(['?', '&'])
            .any(|pair| pair.strip_suffix("=*") == Some(name))
    };
    let is_first_page = text.starts_with("GET ") && !PAGING.iter().any(|(_, page)| has(page));
    PAGING
        .iter()
        .filter(|(size, _)| is_first_page && has(size))
        .filter_map(|(_, page)| format!("{text}&{page}=*").parse().ok())
        .chain([rule.clone()])
        .collect()
}
