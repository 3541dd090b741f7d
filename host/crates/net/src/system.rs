//! The certificate authorities and proxies that an [`Environment`] selects, for clients that are
//! built on rustls or reqwest.
//!
//! Both libraries would otherwise read the variables of the process. Instead:
//!
//! - call `no_proxy()` on a reqwest builder, and then pass each of the [`proxies`] to its
//!   `proxy()`;
//! - give a certificate verifier, or reqwest's `tls_certs_only()`, the roots from [`authorities`].

use hyper_util::client::proxy::matcher::Matcher;
use pravo_files::Environment;
use reqwest::{NoProxy, Proxy};
use rustls::pki_types::CertificateDer;
use rustls_native_certs::{load_certs_from_paths, load_native_certs};

/// The certificates in `SSL_CERT_FILE` and `SSL_CERT_DIR`, or those of the operating system if
/// neither is set. Files that cannot be read are skipped. This reads from disk on every call.
///
/// The library that finds the operating system's certificates also looks at these two variables in
/// the process's own environment, and cannot be told not to. That only matters if the process has
/// them and `environment` does not.
pub fn authorities(environment: &Environment) -> Vec<CertificateDer<'static>> {
    let file = environment.get("SSL_CERT_FILE").map(AsRef::as_ref);
    let listed = environment
        .get("SSL_CERT_DIR")
        .into_iter()
        .flat_map(std::env::split_paths);
    let directories: Vec<_> = listed
        .filter(|directory| !directory.as_os_str().is_empty())
        .collect();
    if file.is_none() && directories.is_empty() {
        return load_native_certs().certs;
    }
    let mut found = load_certs_from_paths(file, None).certs;
    found.extend(
        directories
            .iter()
            .flat_map(|directory| load_certs_from_paths(None, Some(directory)).certs),
    );
    found.sort_unstable_by(|a, b| a.cmp(b));
    found.dedup();
    found
}

/// The proxies in `HTTPS_PROXY`, `HTTP_PROXY` and `ALL_PROXY`, with the exceptions in `NO_PROXY`.
/// Lowercase names work too.
///
/// These are reqwest's own rules, under which a value that is not a proxy URL counts as unset.
/// Requests of providers follow stricter rules, because their proxies must be approved.
///
/// # Errors
/// If a value looks like a proxy URL, but reqwest rejects it.
pub fn proxies(environment: &Environment) -> reqwest::Result<Vec<Proxy>> {
    let exceptions = proxy_variable(environment, "NO_PROXY").and_then(NoProxy::from_string);
    let http = proxy_url(environment, "HTTP_PROXY").map(Proxy::http);
    let https = proxy_url(environment, "HTTPS_PROXY").map(Proxy::https);
    http.into_iter()
        .chain(https)
        .map(|proxy| Ok(proxy?.no_proxy(exceptions.clone())))
        .collect()
}

fn proxy_url<'e>(environment: &'e Environment, name: &str) -> Option<&'e str> {
    // In a CGI program, whoever sends the request can set `HTTP_PROXY`.
    if environment.get("REQUEST_METHOD").is_some() {
        return None;
    }
    let is_url = |text: &&str| {
        Matcher::builder()
            .all(*text)
            .build()
            .intercept(&http::Uri::from_static("http://host.invalid"))
            .is_some()
    };
    [name, "ALL_PROXY"]
        .into_iter()
        .filter_map(|name| proxy_variable(environment, name))
        .find(is_url)
}

fn proxy_variable<'e>(environment: &'e Environment, name: &str) -> Option<&'e str> {
    [name, &name.to_lowercase()]
        .into_iter()
        .find_map(|name| environment.get(name)?.to_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_is_chosen_as_reqwest_chooses_it() {
        for (variables, expected) in [
            (
                vec![
                    ("https_proxy", "b:1"),
                    ("HTTPS_PROXY", "a:1"),
                    ("ALL_PROXY", "c:1"),
                ],
                Some("a:1"),
            ),
            (
                vec![("https_proxy", "http://me:word@b"), ("HTTP_PROXY", "a:1")],
                Some("http://me:word@b"),
            ),
            (
                vec![
                    ("HTTPS_PROXY", ""),
                    ("https_proxy", "b:1"),
                    ("all_proxy", "socks5://c"),
                ],
                Some("socks5://c"),
            ),
            (vec![("HTTPS_PROXY", "ftp://a")], None),
            (
                vec![("HTTPS_PROXY", "a:1"), ("REQUEST_METHOD", "GET")],
                None,
            ),
        ] {
            let environment = Environment::from_iter(variables);
            assert_eq!(proxy_url(&environment, "HTTPS_PROXY"), expected);
            assert_eq!(
                proxies(&environment).unwrap().is_empty(),
                expected.is_none()
            );
        }
    }

    #[test]
    fn the_variables_replace_the_authorities_of_the_system() {
        let directory = tempfile::tempdir().unwrap();
        let [one, other] = ["one", "other"].map(|name| {
            let certificate = rcgen::generate_simple_self_signed([name.to_owned()])
                .unwrap()
                .cert;
            std::fs::write(directory.path().join(name), certificate.pem()).unwrap();
            certificate.der().clone()
        });
        let environment = Environment::from_iter([("SSL_CERT_FILE", directory.path().join("one"))]);
        assert_eq!(authorities(&environment), std::slice::from_ref(&one));
        let both = authorities(&environment.with_variable("SSL_CERT_DIR", directory.path()));
        assert!(both.len() == 2 && both.contains(&one) && both.contains(&other));
    }
}
