//! What pravo knows about well-known providers beyond their schemas: one [`Profile`] for each.
//!
//! # Adding a provider
//!
//! 1. Write its profile, with only the fields that differ from [`UNKNOWN`]. `services.rs` has short
//!    examples, and `relations` says how to declare what its deletions take with them. Code that a
//!    field refers to goes into `location` or `gateway/services`.
//! 2. List it in [`ALL`].
//! 3. Describe it in `docs/reference/provider-defaults.md`, and its pure and shared data sources
//!    in `docs/reference/spec-resources.md`.
//!
//! A provider that only needs its hosts and tokens proposed behind the gateway gets a row in
//! `servers.yaml` instead of a profile.
//!
//! Locations and accounts are stored with objects, and selectors, classes and input files go into
//! fingerprints. Setting or changing those fields therefore affects existing states.
//!
//! # Which providers a profile applies to
//!
//! Anyone can publish a provider called `aws`, so [`of`] decides this field by field:
//!
//! | Provider | Example | Gets |
//! |---|---|---|
//! | The original, from a public registry | `hashicorp/aws` | everything |
//! | The same name in another registry | `example.com/hashicorp/aws` | `location`, `account`, the four fields after that, and the next row |
//! | The same last part | `acme/aws` | `selectors`, `setting_paths`, `relations`, `overrides`, `default_tags`, `bookkeeping` and `may_lock_out`, which grant nothing |
//!
//! `types` grants nothing either, and applies to any provider that has a type of that name.

mod aws;
mod azure;
mod google;
mod kubernetes;
pub(crate) mod overrides;
pub(crate) mod relations;
pub(crate) mod servers;
mod services;
#[cfg(test)]
mod tests;
mod utilities;

use std::collections::BTreeMap;

use pravo_files::Environment;
use pravo_model::provider::Storage;
use pravo_model::settings::{DefaultTags, SettingClasses};
use pravo_model::{Location, Name, Value};

use crate::gateway::services::{GatewayService, GenericService};
use crate::gateway::type_needs::TypeNeed;
use crate::inputs::{PathEvidence, PathRole};
use crate::location::{AccountProbe, ProviderSettings, is_server_setting};
use crate::pure::DependsOn;
use crate::words::is_among;

pub(crate) static ALL: &[Profile] = &[
    aws::AWS,
    aws::CLOUD_CONTROL,
    azure::RESOURCE_MANAGER,
    azure::API,
    azure::ENTRA,
    azure::DEVOPS,
    google::GOOGLE,
    kubernetes::KUBERNETES,
    kubernetes::KUBECTL,
    kubernetes::HELM,
    services::CLOUDFLARE,
    services::CONSUL,
    services::DATABRICKS,
    services::RESTAPI,
    services::DATADOG,
    services::DOCKER,
    services::GITHUB,
    services::GITHUB_BY_HASHICORP,
    services::GITLAB,
    services::NOMAD,
    services::OPENSTACK,
    services::ORACLE,
    services::POSTGRESQL,
    services::VAULT,
    utilities::ARCHIVE,
    utilities::CLOUDINIT,
    utilities::DNS,
    utilities::EXTERNAL,
    utilities::HTTP,
    utilities::LOCAL,
    utilities::NULL,
    utilities::RANDOM,
    utilities::TIME,
    utilities::TLS,
];

/// What is known about one provider. A list in a string is separated by spaces.
pub(crate) struct Profile {
    /// The names under which it is published, without a registry.
    pub(crate) names: &'static [&'static str],
    /// What it may use without `$allow`. The first entry is for its own service, and the others are
    /// for services that it may log in through.
    pub(crate) grants: &'static [DefaultGrants],
    /// How the gateway finds its hosts and takes over its login.
    pub(crate) gateway: &'static dyn GatewayService,
    /// What single types need behind the gateway. A type may be in several rows.
    pub(crate) type_needs: &'static [(&'static str, TypeNeed)],
    /// Finds the address of the daemon that it controls, usually through a Unix socket.
    pub(crate) daemon: Option<fn(&ProviderSettings<'_>) -> Option<String>>,
    /// The data sources that a plan may answer from the state. [`crate::pure`] has the conditions.
    pub(crate) pure: &'static [(&'static str, DependsOn)],
    /// Other data sources whose equal reads are made only once. They issue nothing, and no resource
    /// can change their results.
    pub(crate) shared: &'static str,
    /// Where the objects of all its resource types exist.
    pub(crate) storage: Storage,
    /// Where the objects of an instance live. Without this, the names of its settings decide.
    pub(crate) location: Option<fn(&ProviderSettings<'_>) -> Location>,
    /// See [`Location::details`].
    pub(crate) location_details: fn(&ProviderSettings<'_>) -> BTreeMap<String, String>,
    /// The parts of that location which its resources choose for themselves, or do not have.
    pub(crate) overrides: overrides::Rows,
    /// How to ask a running instance for its account or cluster.
    pub(crate) account: fn(&ProviderSettings<'_>) -> Option<AccountProbe>,
    /// Instances that differ only in these attributes are in the same account.
    pub(crate) within_account: &'static [&'static str],
    /// Phrases, in lower case, with which it refuses to work in the account of its login.
    pub(crate) rejections: &'static [&'static str],
    /// The settings that cannot change its objects. `location` and `endpoints` must cover all that
    /// those of the destination select. A proxy may lead to another server, so it belongs to the
    /// login.
    pub(crate) classes: SettingClasses,
    /// The overridden endpoints by service.
    pub(crate) endpoints: fn(&ProviderSettings<'_>) -> BTreeMap<String, String>,
    /// The settings in the user's files that select an account or a region.
    pub(crate) selectors: fn(&Environment) -> Vec<(String, String)>,
    /// The local paths in its own configuration that a guess would miss or underrate.
    pub(crate) setting_paths: PathAttributes,
    /// The local paths in its resources and other types.
    pub(crate) types: TypePaths,
    /// Which of its objects are the same, inside each other, or change together.
    pub(crate) relations: relations::Rows,
    /// The tags that an instance adds to all its objects, if only a read shows that one was
    /// removed.
    pub(crate) default_tags: fn(&ProviderSettings<'_>) -> Option<DefaultTags>,
    /// Read-only attributes that the service keeps changing by itself, which is not drift.
    pub(crate) bookkeeping: &'static [&'static str],
    /// The resource types of which more than ten objects may be created or updated at once. Their
    /// writes are quick, do not conflict with each other, and are repeated by the provider if the
    /// service throttles them.
    pub(crate) independent_writes: &'static str,
    /// Whether its service may refuse all requests of a client for minutes, once that client has
    /// exceeded a rate limit. pravo then does not try how much the service can take.
    pub(crate) may_lock_out: bool,
    /// Whether these settings give the same login in every root.
    pub(crate) has_login_of_any_root: fn(&ProviderSettings<'_>) -> bool,
    /// Tools and libraries that read its variables, even if the script that uses them names none.
    pub(crate) tools: &'static str,
}

/// The profile of a provider that pravo knows nothing about.
const UNKNOWN: Profile = Profile {
    names: &[],
    grants: &[],
    gateway: &GenericService::Unknown,
    type_needs: &[],
    daemon: None,
    pure: &[],
    shared: "",
    storage: Storage::Service,
    location: None,
    location_details: |_| BTreeMap::new(),
    overrides: &[],
    account: |_| None,
    within_account: &[],
    rejections: &[],
    classes: SettingClasses::NONE,
    endpoints: |_| BTreeMap::new(),
    selectors: |_| Vec::new(),
    setting_paths: &[],
    types: GUESSED,
    relations: &[],
    default_tags: |_| None,
    bookkeeping: &[],
    independent_writes: "",
    may_lock_out: false,
    has_login_of_any_root: |_| false,
    tools: "",
};

/// What the clients of one service use.
pub(crate) struct DefaultGrants {
    /// A name that ends in `*` is a prefix.
    pub(crate) variables: &'static str,
    /// In this list and the next, `.` is the root directory.
    pub(crate) read: &'static str,
    pub(crate) write: &'static str,
    /// Whether it may write and delete the files in the root that its configurations and records
    /// name as outputs.
    pub(crate) writes_named_outputs: bool,
    /// Programs that fetch credentials.
    pub(crate) helpers: &'static str,
    /// Files that may name further helpers and endpoints.
    pub(crate) settings: &'static str,
    /// Whether it runs the user's scripts, which may use any program on `PATH`.
    pub(crate) runs_scripts: bool,
}

const NOTHING: DefaultGrants = DefaultGrants {
    variables: "",
    read: "",
    write: "",
    writes_named_outputs: false,
    helpers: "",
    settings: "",
    runs_scripts: false,
};

/// Whether a configuration of a package reaches its server through a Unix socket or SSH, which the
/// gateway cannot carry. The answer goes into the lock file, so only the code decides, and not the
/// environment. An unconfigured process can always be confined.
pub fn cannot_be_confined(name: &str, config: &Value) -> bool {
    let host = config.attribute("host").as_str().unwrap_or_default();
    let is_remote = ["tcp://", "http://", "https://"]
        .iter()
        .any(|scheme| host.starts_with(scheme));
    let is_socket = |(setting, value): (&Name, &Value)| {
        let address = value.as_str().unwrap_or_default();
        // libvirt's client finds the socket of a local hypervisor by itself.
        is_server_setting(setting)
            && (names_socket(name, address) || address.starts_with("qemu:///"))
    };
    let mut settings = config.as_map().into_iter().flatten();
    (of(name).daemon.is_some() && !config.is_null() && !is_remote) || settings.any(is_socket)
}

/// Whether the address of a server is a Unix socket. The clients of databases take a plain path.
pub(crate) fn names_socket(name: &str, address: &str) -> bool {
    let is_database = is_among(last_part(name), "mariadb mysql postgresql");
    address.starts_with("unix://") || (is_database && address.starts_with('/'))
}

/// Whether a package may write and delete its outputs in the root without an approval.
pub(crate) fn writes_named_outputs(name: &str) -> bool {
    let mut grants = of(name).grants.iter();
    grants.any(|grants| grants.writes_named_outputs)
}

/// Attributes that hold local paths. A nested attribute has dots between its steps.
pub(crate) type PathAttributes = &'static [(&'static str, PathRole, PathEvidence)];

/// The local paths in a provider's types.
#[derive(Clone, Copy)]
pub(crate) struct TypePaths {
    /// Types of any kind, with all of their paths.
    pub(crate) paths: &'static [(&'static str, PathAttributes)],
    /// The data sources that differ from the resource of the same name.
    pub(crate) data_source_paths: &'static [(&'static str, PathAttributes)],
    /// The prefix of its types, if those that are not listed have no local paths. Without it, their
    /// paths are guessed.
    pub(crate) complete_for: Option<&'static str>,
}

const GUESSED: TypePaths = TypePaths {
    paths: &[],
    data_source_paths: &[],
    complete_for: None,
};

/// The profile of a provider such as `hashicorp/aws` or `example.com/acme/aws`.
///
/// Anyone can publish a provider with a well-known name, so each field comes from the profile that
/// matches the name closely enough for that field. The module's guide has the rules.
pub(crate) fn of(name: &str) -> Profile {
    let matching = |part: fn(&str) -> &str| {
        ALL.iter()
            .chain([&utilities::PROVISIONERS])
            .find(|profile| profile.names.iter().any(|known| part(known) == part(name)))
            .unwrap_or(&UNKNOWN)
    };
    let original = matching(|name| in_public_registry(name).unwrap_or(name));
    let in_any_registry = matching(without_registry);
    let of_any_publisher = matching(last_part);
    Profile {
        // Whatever gives access or trust must come from `original`.
        names: original.names,
        grants: original.grants,
        gateway: original.gateway,
        type_needs: original.type_needs,
        daemon: original.daemon,
        pure: original.pure,
        shared: original.shared,
        storage: original.storage,
        tools: original.tools,
        independent_writes: original.independent_writes,
        has_login_of_any_root: original.has_login_of_any_root,
        location: in_any_registry.location,
        location_details: in_any_registry.location_details,
        account: in_any_registry.account,
        within_account: in_any_registry.within_account,
        rejections: in_any_registry.rejections,
        classes: in_any_registry.classes,
        endpoints: in_any_registry.endpoints,
        selectors: of_any_publisher.selectors,
        setting_paths: of_any_publisher.setting_paths,
        types: of_any_publisher.types,
        relations: of_any_publisher.relations,
        overrides: of_any_publisher.overrides,
        default_tags: of_any_publisher.default_tags,
        bookkeeping: of_any_publisher.bookkeeping,
        may_lock_out: of_any_publisher.may_lock_out,
    }
}

/// Looks up a type in a table whose rows each have a space-separated list of types and a value.
pub(crate) fn entry<T: Copy>(table: &[(&str, T)], type_name: &str) -> Option<T> {
    table
        .iter()
        .find(|(names, _)| names.split_whitespace().any(|name| name == type_name))
        .map(|(_, value)| *value)
}

/// `hashicorp/aws` for that name in OpenTofu's or Terraform's registry, and `None` for any other
/// host. A namespace has the same owner in both, whereas another host may serve different code
/// under the same name.
pub(crate) fn in_public_registry(name: &str) -> Option<&str> {
    ["registry.opentofu.org/", "registry.terraform.io/"]
        .iter()
        .find_map(|host| name.strip_prefix(host))
}

/// `hashicorp/aws` for `example.com/hashicorp/aws`.
fn without_registry(name: &str) -> &str {
    name.split_once('/')
        .map(|(_, rest)| rest)
        .filter(|rest| rest.contains('/'))
        .unwrap_or(name)
}

/// `aws` for `hashicorp/aws`.
pub(crate) fn last_part(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

/// Where the objects of a provider exist.
pub fn storage(source: &str) -> Storage {
    of(source).storage
}

/// The read-only attributes of a provider whose changes are not drift.
pub fn bookkeeping(provider: &str) -> &'static [&'static str] {
    of(provider).bookkeeping
}

/// Whether more than the usual number of objects of a type may be created or updated at once.
pub fn has_independent_writes(provider: &str, type_name: &str) -> bool {
    is_among(type_name, of(provider).independent_writes)
}

/// Whether a provider is known to work without a network.
pub(crate) fn is_offline(name: &str) -> bool {
    of(name).gateway.is_offline()
}

/// Whether a provider runs programs that the specification chooses.
pub fn runs_scripts(source: &str) -> bool {
    of(source).grants.iter().any(|usual| usual.runs_scripts)
}
