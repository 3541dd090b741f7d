//! Combines what a well-known provider needs with what its instance's `$allow` asks for.

use pravo_model::capability::{Allow, Grants, Host, Needs};

use super::GatewayOptions;

/// As for a component, `net` replaces the provider's own hosts. Reads add to its own, which it cannot work without.
pub(super) fn combine(own: Needs, allow: &Allow) -> Needs {
    let asked = allow.asked();
    let net = match &allow.net {
        Some(hosts) => hosts.iter().flat_map(|host| with_login(host, &own)).collect(),
        None => own.net.clone(),
    };
    Needs { net, reads: own.reads.into_iter().chain(asked.reads).collect(), clusters: own.clusters, ..asked }
}

/// The grants for a host in `$allow`. Where it overlaps with the provider's own hosts, and has no credential, it gets their terms.
fn with_login(host: &Host, own: &Needs) -> Vec<Host> {
    if host.terms().has_credential() || host.terms().tcp {
        return vec![host.clone()];
    }
    let merged = |name: &Host, service: &Host| {
        let (mut terms, written) = (service.terms().clone(), host.terms().clone());
        terms.private |= written.private;
        (terms.authority, terms.rate) = (written.authority, written.rate);
        name.with_terms(terms)
    };
    let services = own.net.iter().filter(|service| !service.terms().tcp);
    // A host that is wider than one of the provider's own gets the login only for that one.
    let within = services.clone().filter(|service| host.includes(service)).map(|service| merged(service, service));
    let whole = services.filter(|service| service.includes(host)).max_by_key(|service| (!service.is_wildcard(), service.name().len()));
    within.chain([whole.map_or_else(|| host.clone(), |service| merged(host, service))]).collect()
}

/// The grants of an instance, if the lock file approves all that it needs.
pub(super) fn approved(needs: Needs, allow: &Allow, options: &GatewayOptions) -> Result<Grants, String> {
    let beyond = needs.beyond(&options.approved);
    if !beyond.is_empty() {
        let advice = if options.is_reviewed { "run pravo init" } else { "review and merge the change of pravo.lock first" };
        return Err(format!("it needs what pravo.lock does not approve: {beyond}; {advice}"));
    }
    Ok(Grants { proxies: allow.proxies.clone().unwrap_or_else(|| options.approved.proxies.clone()), ..needs })
}
