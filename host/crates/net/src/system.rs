//! The certificate authorities and proxies that an [`Environment`] selects, by Go's rules, so that
//! pravo reaches whatever Terraform reaches.
//!
//! rustls and reqwest would otherwise read the variables of the process, by their own rules.
//! Instead:
//!
//! - call `no_proxy()` on a reqwest builder, and then pass [`proxy`] to its `proxy()`;
//! - give a certificate verifier, or reqwest's `tls_certs_only()`, the roots from [`authorities`].

use std::path::{Path, PathBuf};

use pravo_files::Environment;
use reqwest::Proxy;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls_native_certs::{load_certs_from_paths, load_native_certs};

use crate::connection::proxy::Proxies;

/// Where distributions keep all of their certificates in one file. The first that exists counts.
const BUNDLES: [&str; 6] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/cacert.pem",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/cert.pem",
];
const DIRECTORIES: [&str; 2] = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

const MAX_BUNDLE_SIZE: u64 = 16 << 20;

/// Whether the environment changes which authorities are trusted.
pub(crate) fn names_authorities(environment: &Environment) -> bool {
    ["SSL_CERT_FILE", "SSL_CERT_DIR"]
        .iter()
        .any(|name| environment.path(name).is_some())
}

/// The certificates of the system. `SSL_CERT_FILE` takes the place of its bundle, and
/// `SSL_CERT_DIR` that of its directories, so one variable alone still leaves the other source.
/// Files that cannot be read are skipped. This reads from disk on every call.
///
/// The library that finds the operating system's certificates also looks at these two variables in
/// the process's own environment, and cannot be told not to. That only matters if the process has
/// them and `environment` does not.
pub fn authorities(environment: &Environment) -> Vec<CertificateDer<'static>> {
    if !names_authorities(environment) {
        return load_native_certs().certs;
    }
    let (bundle, directories) = sources(environment);
    let mut found = load_certs_from_paths(bundle, None).certs;
    found.extend(
        directories
            .iter()
            .flat_map(|directory| load_certs_from_paths(None, Some(directory)).certs),
    );
    found.sort_unstable_by(|a, b| a.cmp(b));
    found.dedup();
    found
}

/// Says why `SSL_CERT_FILE` cannot be used. [`authorities`] skips such a file, which would only
/// show as an unknown authority.
pub(crate) fn check_bundle(environment: &Environment) -> Result<(), String> {
    let Some(path) = environment.path("SSL_CERT_FILE") else {
        return Ok(());
    };
    let bundle = pravo_files::read_text(path, MAX_BUNDLE_SIZE)
        .map_err(|error| format!("SSL_CERT_FILE {}: {error}", path.display()))?;
    CertificateDer::pem_slice_iter(bundle.as_bytes())
        .try_for_each(|certificate| certificate.map(drop))
        .map_err(|_| format!("SSL_CERT_FILE {} is not valid PEM", path.display()))
}

/// The bundle and the directories from which certificates are read.
fn sources(environment: &Environment) -> (Option<&Path>, Vec<PathBuf>) {
    let of_system = || BUNDLES.iter().map(Path::new).find(|file| file.is_file());
    let directories = match environment.path("SSL_CERT_DIR") {
        Some(list) => std::env::split_paths(list)
            .filter(|directory| !directory.as_os_str().is_empty())
            .collect(),
        None => DIRECTORIES.map(PathBuf::from).into(),
    };
    (
        environment.path("SSL_CERT_FILE").or_else(of_system),
        directories,
    )
}

/// The proxies in the environment, for pravo's own requests.
pub fn proxy(environment: &Environment) -> Proxy {
    let proxies = Proxies::new(environment);
    Proxy::custom(move |url| proxies.url_for(url))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_variable_replaces_one_source_of_authorities() {
        let file = Environment::from_iter([("SSL_CERT_FILE", "/corp.pem")]);
        assert_eq!(
            sources(&file),
            (
                Some(Path::new("/corp.pem")),
                DIRECTORIES.map(PathBuf::from).into()
            )
        );
        let both = file.with_variable("SSL_CERT_DIR", "/a::/b");
        assert_eq!(sources(&both).1, [Path::new("/a"), Path::new("/b")]);
    }

    #[test]
    fn both_variables_together_replace_the_authorities_of_the_system() {
        let directory = tempfile::tempdir().unwrap();
        let [one, other] = ["one", "other"].map(|name| {
            let certificate = rcgen::generate_simple_self_signed([name.to_owned()])
                .unwrap()
                .cert;
            std::fs::write(directory.path().join(name), certificate.pem()).unwrap();
            certificate.der().clone()
        });
        let environment = Environment::from_iter([("SSL_CERT_FILE", directory.path().join("one"))]);
        let found = authorities(&environment);
        assert!(found.contains(&one) && !found.contains(&other));
        let both = authorities(&environment.with_variable("SSL_CERT_DIR", directory.path()));
        assert!(both.len() == 2 && both.contains(&one) && both.contains(&other));
    }
}
