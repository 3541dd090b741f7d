//! Keeps a case from contacting any host but its own server.

use pravo_model::capability::Host;
use regex::Regex;
use serde_json::Value as Json;

use super::case::Case;
use super::server::Server;

/// A host other than the case's server that a URL or a redirect names. Such a case fails without
/// being run.
pub fn foreign(case: &Case) -> Option<String> {
    let urls = case
        .steps
        .iter()
        .filter_map(|step| step.config.get("url"))
        .map(without_localhost);
    let redirects = case.server["answers"]
        .as_array()
        .into_iter()
        .flatten()
        .flat_map(|answer| headers(answer.get("headers"), "location"));
    urls.chain(redirects.map(Json::to_string))
        .find_map(|url| named_host(&url))
}

/// The names in a case's `Host` headers. They need a grant, though the connection goes to the URL's
/// host.
pub fn virtual_hosts(case: &Case) -> impl Iterator<Item = &str> {
    let names = case
        .steps
        .iter()
        .flat_map(|step| headers(step.config.get("request_headers"), "host"))
        .filter_map(Json::as_str);
    names.filter(|name| {
        name.parse::<Host>()
            .is_ok_and(|host| host.address().is_none())
    })
}

fn headers<'j>(all: Option<&'j Json>, wanted: &'j str) -> impl Iterator<Item = &'j Json> {
    all.and_then(Json::as_object)
        .into_iter()
        .flatten()
        .filter(|(name, _)| name.eq_ignore_ascii_case(wanted))
        .map(|(_, value)| value)
}

/// `localhost` appears in URLs that must be refused. If such a request is sent anyway, it goes to
/// the case's closed port.
fn without_localhost(url: &Json) -> String {
    url.to_string().replace("//localhost", "//{closed}")
}

fn named_host(url: &str) -> Option<String> {
    let authority = Regex::new(r#"//+(?:[^/?#"]*@)?([^/?#"]*)"#).ok()?;
    let host = authority.captures(&url.replace("{server}", "//{host}"))?[1].to_owned();
    let is_own = ["{host}", "{closed}"].contains(&host.split(':').next()?);
    let is_malformed =
        host.is_empty() || host.contains(' ') || host.starts_with('[') != host.contains(']');
    (!is_own && !is_malformed).then_some(host)
}

/// The case with the addresses of its server.
///
/// # Errors
/// If an address makes the JSON invalid, which cannot happen.
pub fn placed(case: &Case, server: &Server) -> serde_json::Result<Case> {
    let mut case = case.clone();
    for step in &mut case.steps {
        if let Some(url) = step.config.get_mut("url") {
            *url = without_localhost(url).parse()?;
        }
        for part in [&mut step.config, &mut step.expect] {
            *part = serde_json::from_str(&server.fill_in(&serde_json::to_string(part)?))?;
        }
    }
    Ok(case)
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_own_server_and_malformed_urls_pass() {
        for url in [
            "{server}/a//b",
            "http://me:x@{host}/",
            "tls://{closed}",
            "/b",
            "",
            "http://",
            "http://[::1",
        ] {
            assert_eq!(super::named_host(url), None, "{url}");
        }
        for url in [
            "https://a.example",
            "//a.example/b",
            "http://{host}@a.example",
            "http://127.0.0.1:1",
            "http://[::1]/",
            "{server}0",
        ] {
            assert!(super::named_host(url).is_some(), "{url}");
        }
    }
}
