//! What binaries are granted by default: what all of them get, and what their profiles add.
//! `docs/reference/permissions.md` summarises it for users.
//!
//! Lists are separated by spaces. A variable name that ends in `*` is a prefix.

use pravo_model::front_end::provisioner::LOCAL_EXEC;

use crate::profile::{self, DefaultGrants};

/// Programs, libraries, certificates, name service and what runtimes look at when they start.
pub(super) const SYSTEM_READ: &str = "/bin /sbin /lib /lib32 /lib64 /usr/bin /usr/sbin /usr/lib /usr/lib64 /usr/libexec /usr/share \
     /usr/local/bin /usr/local/lib /usr/local/share /nix/store /snap /home/linuxbrew/.linuxbrew \
     /etc/ld.so.cache /etc/alternatives /etc/ssl/certs /etc/ssl/cert.pem /etc/ssl/ca-bundle.pem \
     /etc/ssl/openssl.cnf /etc/pki/tls/certs /etc/pki/tls/openssl.cnf /etc/pki/ca-trust \
     /etc/ca-certificates /etc/crypto-policies /var/lib/ca-certificates /etc/resolv.conf \
     /etc/hosts /etc/host.conf /etc/nsswitch.conf /etc/gai.conf /etc/services /etc/protocols \
     /etc/passwd /etc/group /etc/localtime /etc/os-release /etc/mime.types /dev/random \
     /dev/urandom /dev/zero /proc/cpuinfo /proc/meminfo /proc/version /proc/sys/crypto \
     /sys/devices/system/cpu /sys/kernel/mm/transparent_hugepage";

/// The system's files that a change of network replaces, and that resolvers then read again.
pub(super) const RESOLVER_FILES: &str = "/etc/resolv.conf /etc/hosts /etc/nsswitch.conf";

/// The system's settings of programs that scripts often run. Some of those programs fail if such a
/// file exists and cannot be read.
pub(super) const TOOL_SETTINGS: &str = "/etc/gitconfig /etc/gitattributes /etc/wgetrc /etc/magic \
                                        /etc/timezone /etc/locale.alias /etc/lsb-release \
                                        /etc/debian_version";

/// The null device and the sockets of the name service.
pub(super) const SYSTEM_WRITE: &str =
    "/dev/null /run/nscd/socket /run/systemd/resolve/io.systemd.Resolve /var/lib/sss/pipes/nss";

pub(super) const SYSTEM_VARIABLES: &str = "PATH HOME USER LOGNAME LANG LC_* TZ NO_PROXY no_proxy \
                                           GODEBUG GOGC GOMAXPROCS GOMEMLIMIT \
                                           TF_APPEND_USER_AGENT CHECKPOINT_DISABLE";
pub(super) const PROXY_VARIABLES: &str =
    "HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy";
pub(super) const CERTIFICATE_VARIABLES: &str = "SSL_CERT_FILE SSL_CERT_DIR REQUESTS_CA_BUNDLE";

/// The entries of one list, such as `read`, in all default grants of the package `name`.
pub(super) fn default_grant_words(
    name: &str,
    list: fn(&DefaultGrants) -> &'static str,
) -> impl Iterator<Item = &'static str> + use<> {
    profile::of(name)
        .grants
        .iter()
        .flat_map(move |grants| list(grants).split_whitespace())
}

/// Where the clients of a package usually keep their credentials.
pub(super) fn credential_locations(name: &str) -> impl Iterator<Item = &'static str> + use<> {
    default_grant_words(name, |grants| grants.read)
        .chain(default_grant_words(name, |grants| grants.settings))
        .chain(default_grant_words(name, |grants| grants.write))
        .filter(|path| *path != ".")
}

/// `GOOGLE_BETA` for `hashicorp/google-beta`.
pub(crate) fn variable_prefix(name: &str) -> String {
    profile::last_part(name).to_uppercase().replace('-', "_")
}

/// The patterns of the variables that a package gets by default: those of its profile, and its own
/// prefix such as `ACME_*`, unless pravo or Terraform uses that prefix.
pub(super) fn variables(name: &str) -> Vec<String> {
    let mut patterns: Vec<String> = default_grant_words(name, |grants| grants.variables)
        .map(str::to_owned)
        .collect();
    let own_pattern = format!("{}_*", variable_prefix(name));
    if !patterns.contains(&own_pattern)
        && !own_pattern.starts_with("PRAVO_")
        && !own_pattern.starts_with("TF_")
    {
        patterns.insert(0, own_pattern);
    }
    patterns
}

/// Whether a variable's name equals `pattern`, or has the prefix before the pattern's final `*`.
pub(super) fn matches(pattern: &str, variable: &str) -> bool {
    pattern
        .strip_suffix('*')
        .map_or(variable == pattern, |prefix| variable.starts_with(prefix))
}

/// Whether a variable belongs to the package's own service, rather than to a service through which
/// the package only logs in.
pub(crate) fn is_variable_of(name: &str, variable: &str) -> bool {
    let own_pattern = format!("{}_*", variable_prefix(name));
    profile::of(name)
        .grants
        .iter()
        .take(1)
        .flat_map(|grants| grants.variables.split_whitespace())
        .chain([&*own_pattern])
        .any(|pattern| matches(pattern, variable))
}

/// The TCP ports that a package gets in addition to those in its settings, or `None` for all.
pub(super) fn ports(name: &str) -> Option<Vec<u16>> {
    profile::of(name)
        .grants
        .iter()
        .try_fold(vec![80, 443], |ports, grants| {
            Some([&ports, grants.ports?].concat())
        })
}

/// What a package such as `hashicorp/aws` may do without `$allow`, on one line for the operator who
/// approves it.
pub fn default_grants(name: &str) -> String {
    let ports = ports(name).map(|ports| {
        ports
            .iter()
            .map(u16::to_string)
            .collect::<Vec<_>>()
            .join(", ")
    });
    let ports = match ports {
        None => "all TCP ports".to_owned(),
        Some(ports) if name == LOCAL_EXEC => format!("TCP ports {ports}"),
        Some(ports) => format!("TCP ports {ports} and those that its settings name"),
    };
    let mut parts = vec![
        "the system's programs, certificates, name service and proxy".to_owned(),
        ports,
    ];

    let shown = |list| {
        default_grant_words(name, list)
            .map(|word| {
                if word == "." {
                    "the root directory"
                } else {
                    word
                }
            })
            .collect::<Vec<_>>()
            .join(", ")
    };
    let lists = [
        ("env", variables(name).join(", ")),
        ("fs read on", shown(|grants| grants.read)),
        ("fs write on", shown(|grants| grants.write)),
        ("credential helpers such as", shown(|grants| grants.helpers)),
    ];
    parts.extend(
        lists
            .iter()
            .filter(|(_, list)| !list.is_empty())
            .map(|(what, list)| format!("{what} {list}")),
    );
    if profile::of(name)
        .grants
        .iter()
        .any(|grants| grants.runs_scripts)
    {
        parts.push("the programs on PATH".to_owned());
    }
    parts.join("; ")
}
