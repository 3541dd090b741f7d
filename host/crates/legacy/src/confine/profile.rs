//! What binaries are granted by default. `docs/concepts/terraform-providers.md` lists it for users.
//!
//! Lists are separated by spaces. A variable name that ends in `*` is a prefix.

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

/// What the clients of one service use.
pub(super) struct Profile {
    pub(super) variables: &'static str,
    pub(super) read: &'static str,
    pub(super) write: &'static str,
    /// Programs that fetch credentials.
    pub(super) helpers: &'static str,
    /// Files that may name further helpers and endpoints.
    pub(super) settings: &'static str,
    /// Whether it runs the user's scripts, which may use any program on `PATH`.
    pub(super) runs_scripts: bool,
    /// `None` for all.
    pub(super) ports: Option<&'static [u16]>,
}

const NOTHING: Profile = Profile {
    variables: "",
    read: "",
    write: "",
    helpers: "",
    settings: "",
    runs_scripts: false,
    ports: Some(&[]),
};

const AWS: Profile = Profile {
    variables: "AWS_* TF_AWS_*",
    read: "~/.aws /run/secrets/eks.amazonaws.com /run/secrets/pods.eks.amazonaws.com",
    write: "~/.aws/sso/cache ~/.aws/cli/cache ~/.aws/login/cache",
    helpers: "aws",
    settings: "~/.aws/config ~/.aws/credentials",
    ..NOTHING
};
const GOOGLE: Profile = Profile {
    variables: "GOOGLE_* GCLOUD_* CLOUDSDK_* GCE_*",
    write: "~/.config/gcloud",
    helpers: "gcloud",
    ..NOTHING
};
const AZURE: Profile = Profile {
    variables: "ARM_* AZURE_* AZDO_* MSI_* IDENTITY_* ACTIONS_ID_TOKEN_REQUEST_* \
                SYSTEM_OIDCREQUESTURI SYSTEM_ACCESSTOKEN AZURESUBSCRIPTION_SERVICE_CONNECTION_ID",
    read: "/opt/az /run/secrets/azure",
    write: "~/.azure",
    helpers: "az",
    ..NOTHING
};
const KUBERNETES: Profile = Profile {
    variables: "KUBECONFIG KUBE_* KUBERNETES_*",
    read: "~/.kube ~/.minikube /run/secrets/kubernetes.io",
    write: "~/.kube/cache",
    helpers: "kubelogin gke-gcloud-auth-plugin aws-iam-authenticator",
    settings: "~/.kube/config",
    runs_scripts: false,
    ports: None,
};

/// The name without a public registry. A namespace has the same owner in both.
pub(crate) fn public_name(name: &str) -> &str {
    ["registry.opentofu.org/", "registry.terraform.io/"]
        .iter()
        .find_map(|host| name.strip_prefix(host))
        .unwrap_or(name)
}

/// Profiles are matched by the full name, so that another publisher's provider cannot get a
/// service's files by calling itself `aws`.
pub(super) fn profiles(name: &str) -> &'static [Profile] {
    match public_name(name) {
        "hashicorp/aws" | "hashicorp/awscc" => &[AWS],
        "hashicorp/google" | "hashicorp/google-beta" => &[GOOGLE],
        "hashicorp/azurerm" | "hashicorp/azuread" | "azure/azapi" | "microsoft/azuredevops" => {
            &[AZURE]
        }
        // A managed cluster's credentials come from its cloud.
        "hashicorp/kubernetes" | "gavinbunney/kubectl" | "alekc/kubectl" | "hashicorp/kubectl" => {
            &[KUBERNETES, AWS, GOOGLE, AZURE]
        }
        "hashicorp/helm" => &[
            Profile {
                read: "~/.config/helm ~/.docker ~/.local/share/helm",
                write: "~/.cache/helm",
                ..NOTHING
            },
            KUBERNETES,
            AWS,
            GOOGLE,
            AZURE,
        ],
        "hashicorp/vault" => &[Profile {
            read: "~/.vault-token ~/.vault",
            ports: Some(&[8200]),
            ..NOTHING
        }],
        "hashicorp/consul" => &[Profile {
            ports: Some(&[8500]),
            ..NOTHING
        }],
        "hashicorp/nomad" => &[Profile {
            ports: Some(&[4646]),
            ..NOTHING
        }],
        "hashicorp/local" | "hashicorp/archive" => &[Profile {
            write: ".",
            ..NOTHING
        }],
        "hashicorp/external" => &[Profile {
            read: ".",
            runs_scripts: true,
            ..NOTHING
        }],
        "hashicorp/http" | "hashicorp/tls" => &[Profile {
            ports: None,
            ..NOTHING
        }],
        "integrations/github" => &[Profile {
            variables: "GH_*",
            read: "~/.config/gh",
            helpers: "gh",
            ..NOTHING
        }],
        "kreuzwerker/docker" => &[Profile {
            read: "~/.docker",
            write: "/run/docker.sock",
            ..NOTHING
        }],
        "cyrilgdn/postgresql" => &[Profile {
            variables: "PG*",
            read: "~/.pgpass ~/.postgresql",
            ports: Some(&[5432]),
            ..NOTHING
        }],
        "databricks/databricks" => &[Profile {
            read: "~/.databrickscfg",
            write: "~/.databricks",
            helpers: "databricks",
            ..NOTHING
        }],
        "datadog/datadog" => &[Profile {
            variables: "DD_*",
            ..NOTHING
        }],
        "oracle/oci" => &[Profile {
            read: "~/.oci",
            ..NOTHING
        }],
        "terraform-provider-openstack/openstack" => &[Profile {
            variables: "OS_*",
            read: "~/.config/openstack",
            ports: None,
            ..NOTHING
        }],
        _ => &[],
    }
}

/// The words of one list in all profiles of a package.
pub(super) fn words(
    name: &str,
    list: fn(&Profile) -> &'static str,
) -> impl Iterator<Item = &'static str> + use<> {
    profiles(name)
        .iter()
        .flat_map(move |profile| list(profile).split_whitespace())
}

/// Where the clients of a package usually keep their credentials.
pub(super) fn credential_locations(name: &str) -> impl Iterator<Item = &'static str> + use<> {
    words(name, |profile| profile.read)
        .chain(words(name, |profile| profile.settings))
        .chain(words(name, |profile| profile.write))
        .filter(|path| *path != ".")
}

/// `GOOGLE_BETA` for `hashicorp/google-beta`.
pub(crate) fn variable_prefix(name: &str) -> String {
    name.rsplit('/')
        .next()
        .unwrap_or(name)
        .to_uppercase()
        .replace('-', "_")
}

/// The variables of a package: those of its profiles, and those that begin with its name unless
/// they are pravo's or Terraform's own.
pub(super) fn variables(name: &str) -> Vec<String> {
    let mut patterns: Vec<String> = words(name, |profile| profile.variables)
        .map(str::to_owned)
        .collect();
    let own = format!("{}_*", variable_prefix(name));
    if !patterns.contains(&own) && !own.starts_with("PRAVO_") && !own.starts_with("TF_") {
        patterns.insert(0, own);
    }
    patterns
}

pub(super) fn matches(pattern: &str, variable: &str) -> bool {
    pattern
        .strip_suffix('*')
        .map_or(variable == pattern, |prefix| variable.starts_with(prefix))
}

/// Whether a variable belongs to a package's own service.
pub(crate) fn is_variable_of(name: &str, variable: &str) -> bool {
    let own = format!("{}_*", variable_prefix(name));
    profiles(name)
        .iter()
        .take(1)
        .flat_map(|profile| profile.variables.split_whitespace())
        .chain([&*own])
        .any(|pattern| matches(pattern, variable))
}

/// The TCP ports that a package gets in addition to those in its settings, or `None` for all.
pub(super) fn ports(name: &str) -> Option<Vec<u16>> {
    profiles(name)
        .iter()
        .try_fold(vec![80, 443], |ports, profile| {
            Some([&ports, profile.ports?].concat())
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
    let mut parts = vec![
        "the system's programs, certificates, name service and proxy".to_owned(),
        ports.map_or_else(
            || "all TCP ports".to_owned(),
            |ports| format!("TCP ports {ports} and those that its settings name"),
        ),
    ];
    let shown = |list| {
        words(name, list)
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
        ("fs read on", shown(|profile| profile.read)),
        ("fs write on", shown(|profile| profile.write)),
        (
            "credential helpers such as",
            shown(|profile| profile.helpers),
        ),
    ];
    parts.extend(
        lists
            .iter()
            .filter(|(_, list)| !list.is_empty())
            .map(|(what, list)| format!("{what} {list}")),
    );
    if profiles(name).iter().any(|profile| profile.runs_scripts) {
        parts.push("the programs on PATH".to_owned());
    }
    parts.join("; ")
}
