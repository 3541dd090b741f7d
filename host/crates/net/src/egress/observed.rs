//! Keeps track of the grants that a provider's requests have needed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use pravo_model::capability::{ExtendedCredential, Grants, Host, HttpRequest, ReadRule, Terms};
use pravo_model::provider::Traffic;

use crate::lock;

/// If more hosts than this were contacted under one wildcard, the wildcard is listed instead,
/// because `$allow` has a limit too.
const MAX_HOSTS_PER_GRANT: usize = 64;

/// How many different actions are kept.
const MAX_ACTIONS: usize = 4096;

/// What has been sent through one [`Egress`](super::Egress).
#[derive(Default)]
pub struct Observed(Mutex<Seen>);

#[derive(Default)]
struct Seen {
    /// The hosts that were contacted, by the grants that apply to them.
    hosts: BTreeMap<Host, BTreeSet<Host>>,
    reads: BTreeSet<ReadRule>,
    actions: BTreeSet<String>,
    requests: u64,
}

impl Observed {
    /// The narrowest grants that allow all that these have seen.
    pub fn traffic<'a>(all: impl IntoIterator<Item = &'a Self>) -> Traffic {
        let (mut traffic, mut hosts) =
            (Traffic::default(), BTreeMap::<Host, BTreeSet<Host>>::new());
        for seen in all.into_iter().map(|observed| lock(&observed.0)) {
            seen.hosts.iter().for_each(|(grant, seen)| {
                hosts
                    .entry(grant.clone())
                    .or_default()
                    .extend(seen.iter().cloned())
            });
            traffic.reads.extend(seen.reads.iter().cloned());
            traffic.actions.extend(seen.actions.iter().cloned());
            traffic.requests += seen.requests;
        }
        for (grant, hosts) in &hosts {
            let listed = if hosts.len() > MAX_HOSTS_PER_GRANT {
                vec![grant]
            } else {
                hosts.iter().collect()
            };
            traffic.net.extend(
                listed
                    .into_iter()
                    .map(|host| host.with_terms(as_written(grant.terms()))),
            );
        }
        traffic
    }

    /// Notes a request or a TCP connection that has passed the policy.
    pub(super) fn note_host(&self, grants: &Grants, host: &Host) {
        let mut seen = lock(&self.0);
        seen.requests += 1;
        // A cluster is approved by itself, and has no grant.
        for grant in grants.grants_for(host).unwrap_or_default() {
            let hosts = seen.hosts.entry(grant.clone()).or_default();
            if hosts.len() <= MAX_HOSTS_PER_GRANT {
                hosts.insert(host.clone());
            }
        }
    }

    pub(super) fn note_request(&self, grants: &Grants, request: &HttpRequest<'_>) {
        self.note_host(grants, request.host);
        let passes_with = |rule: Option<&ReadRule>| {
            request
                .check_read(&Grants {
                    reads: rule.cloned().into_iter().collect(),
                    ..grants.clone()
                })
                .is_ok()
        };
        let needed = if passes_with(None) {
            None
        } else {
            grants.reads.iter().find(|rule| passes_with(Some(rule)))
        };
        let mut seen = lock(&self.0);
        seen.reads.extend(needed.cloned());
        if seen.actions.len() < MAX_ACTIONS {
            seen.actions.extend(request.aws_action(grants));
        }
    }
}

/// The terms that `$allow` needs. pravo adds a provider's own login by itself, and a host that is
/// named comes from no setting.
fn as_written(terms: &Terms) -> Terms {
    let mut terms = terms.clone();
    terms.setting = None;
    if terms
        .extended
        .take_if(|credential| matches!(credential, ExtendedCredential::Provider(_)))
        .is_some()
    {
        terms.plain_http = false;
    }
    terms
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn observe(
        grants: serde_json::Value,
        requests: impl IntoIterator<Item = String>,
    ) -> serde_json::Value {
        let (grants, observed) = (serde_json::from_value(grants).unwrap(), Observed::default());
        for line in requests {
            let [method, host, path] = line.split(' ').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let request = HttpRequest {
                method,
                host: &host.parse().unwrap(),
                path,
                query: "",
                headers: &[],
                body: Some(&[]),
            };
            observed.note_request(&grants, &request);
        }
        let traffic = Observed::traffic([&observed]);
        json!({"net": traffic.net, "reads": traffic.reads})
    }

    #[test]
    fn only_the_hosts_and_reads_that_were_needed_are_listed() {
        let token = json!({"bearer": {"env": "TOKEN"}});
        let grants = json!({
            "net": ["unused.example", {"host": "*.a.example", "credential": token}],
            "reads": ["POST /search", "POST /unused", "GET /harmless"],
        });
        let requests = [
            "GET x.a.example:443 /harmless",
            "POST x.a.example:443 /search",
        ]
        .map(String::from);
        assert_eq!(
            observe(grants, requests),
            json!({"net": [{"host": "x.a.example:443", "credential": token}], "reads": ["POST /search"]})
        );
    }

    #[test]
    fn a_wildcard_stays_if_it_stands_for_many_hosts() {
        let grants = json!({"net": [{"host": "*.a.example", "credential": {"provider": {"service": "github"}}}]});
        let requests = (0..=MAX_HOSTS_PER_GRANT).map(|i| format!("GET h{i}.a.example:443 /"));
        assert_eq!(
            observe(grants, requests),
            json!({"net": ["*.a.example"], "reads": []})
        );
    }
}
