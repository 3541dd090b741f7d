//! Keeps the hosts that were approved for a setting when an upgrade changes the setting's grant.
//!
//! Each of these pins has a copy of the grant's terms. One run of `init` sees only the hosts of its
//! own stage, so it could not approve the others again.

use std::collections::BTreeSet;

use pravo_model::capability::{Capabilities, Capability, Grants, Host};

/// For each approved template that is no longer `asked` for, returns its pinned hosts on the terms
/// of the template that replaces it. A pin gets wider only through a grant that the operator has
/// yet to approve.
///
/// A template is a grant that takes its host from a setting, and a pin is a host that was approved
/// for it. An old template and a new one are paired only if each is the other's closest match. The
/// pins of a template without a partner are not renewed.
pub(super) fn renewed(approved: &Grants, asked: &Capabilities) -> BTreeSet<Host> {
    let old = templates(approved, asked);
    let new = templates(asked, approved);
    let mut renewed = BTreeSet::new();
    for &earlier in &old {
        // Instances with different grants for one setting must not get each other's hosts.
        let Some(template) =
            closest(earlier, &new).filter(|template| closest(template, &old) == Some(earlier))
        else {
            continue;
        };
        let needs_approval = !approved.covers(&Capability::Net(template.clone()));
        for pin in approved.net.iter().filter(|pin| pin.is_pin_of(earlier)) {
            let mut terms = template.terms().clone();
            terms.private |= pin.terms().private;
            terms.plain_http = pin.terms().plain_http && terms.has_credential();
            let new_pin = pin.with_terms(terms);
            if needs_approval || pin.covers(&new_pin) {
                renewed.insert(new_pin);
            }
        }
    }
    renewed
}

/// The templates for hosts that are in `all`, but not in `except`.
fn templates<'a>(all: &'a Grants, except: &'a Grants) -> Vec<&'a Host> {
    let hosts = all.net.difference(&except.net);
    hosts.filter(|host| host.is_template()).collect()
}

/// The one of `others` that is most similar to `template` and takes its host from the same setting.
/// `None` if there is a tie.
fn closest<'a>(template: &Host, others: &[&'a Host]) -> Option<&'a Host> {
    let candidates = || {
        others
            .iter()
            .copied()
            .filter(|other| source(other) == source(template))
    };
    let least = candidates().map(|other| distance(template, other)).min()?;
    let mut closest = candidates().filter(|other| distance(template, other) == least);
    let first = closest.next()?;
    let is_tie = closest.next().is_some();
    if is_tie { None } else { Some(first) }
}

/// The attribute or else the variable that names the host, and whether that is for TCP.
fn source(template: &Host) -> Option<(&str, bool)> {
    let setting = template.terms().setting.as_ref()?;
    Some((
        setting.attribute().or(setting.variable())?,
        template.terms().tcp,
    ))
}

/// How different two grants are, for comparison: first whether they differ in more than their lists
/// of requests, and then in how many rules those lists differ.
fn distance(one: &Host, other: &Host) -> (bool, usize) {
    let rules = match (&one.terms().requests, &other.terms().requests) {
        (Some(ours), Some(theirs)) => ours.symmetric_difference(theirs).count(),
        (None, None) => 0,
        _ => usize::MAX,
    };
    (one.with_requests(None) != other.with_requests(None), rules)
}

#[cfg(test)]
mod tests {
    use pravo_model::Value;

    use super::*;

    fn grant(terms: &str) -> Grants {
        serde_json::from_str(&format!(
            r#"{{"net": [{{"host": {{"setting": "url"}}, {terms}}}]}}"#
        ))
        .unwrap()
    }

    fn pins(grant: &Grants, host: &str) -> BTreeSet<Host> {
        let config = Value::object([("url", Value::from(host))]);
        grant.pins_for(&config, &|_| None).unwrap()
    }

    fn approved(grant: &Grants, host: &str) -> Grants {
        let mut approved = grant.clone();
        approved.net.extend(pins(grant, host));
        approved
    }

    #[test]
    fn a_renewed_pin_is_the_one_that_its_stage_would_ask_for() {
        let before = approved(&grant(r#""requests": ["GET /a"]"#), "a.example");
        for terms in [
            r#""requests": ["GET /a", "PUT /a"]"#,
            r#""requests": ["GET /b"]"#,
            r#""requests": ["GET /a"], "rate": 2"#,
            r#""credential": {"bearer": {"env": "TOKEN"}}"#,
        ] {
            let asked = grant(terms);
            assert_eq!(
                renewed(&before, &asked),
                pins(&asked, "a.example"),
                "{terms}"
            );
        }
        assert!(renewed(&before, &grant(r#""tcp": true"#)).is_empty());
    }

    #[test]
    fn a_host_does_not_get_the_grant_of_another_instance() {
        let reader = grant(r#""requests": ["GET /a"]"#);
        let writer = grant(r#""requests": ["GET /a", "PUT /a", "POST /a"]"#);
        let before = approved(&reader, "read.example").union(&approved(&writer, "write.example"));
        let longer = grant(r#""requests": ["GET /a", "PUT /a", "POST /a", "DELETE /a"]"#);
        for asked in [longer.clone(), longer.union(&reader)] {
            assert_eq!(renewed(&before, &asked), pins(&longer, "write.example"));
        }
        // The writer's approval covers this, so nobody would be asked.
        let wider = grant(r#""requests": ["GET /a", "PUT /a"]"#);
        assert!(renewed(&before, &wider.union(&writer)).is_empty());
    }
}
