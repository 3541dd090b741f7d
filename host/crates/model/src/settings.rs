//! The settings of a root: where its state is, which other roots it reads, and how it is planned.

use std::collections::BTreeMap;
use std::time::Duration;

use pravo_diag::Span;
use serde::{Deserialize, Serialize};

use crate::front_end::Language;
use crate::specification::VersionConstraint;
use crate::{Address, RefreshAge, Value};

/// The settings of a root.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RootSettings {
    /// `$settings.state`.
    pub state: StateSettings,
    /// `$settings.roots`: the states of other roots, by their names in `$roots`.
    pub roots: BTreeMap<String, StateSettings>,
    /// `$settings.policies`, relative to the root.
    pub policies: Vec<String>,
    /// `$settings.refresh_all`: plans read every record unless the command line says otherwise.
    pub refresh_all: bool,
    /// `$forget`: addresses whose objects are kept when they are removed from the specification.
    pub forget: Vec<(Address, Option<Span>)>,
    /// `$settings.moved_from`: the resources that have come from other roots.
    pub moved_from: Vec<MoveFromRoot>,
    /// `$settings.removed`: what happens to the objects of a root that is about to be deleted.
    pub removal: Option<RootRemoval>,
    /// Whether `$settings.parallelism` is set. Otherwise, the number of concurrent calls adapts.
    pub has_fixed_parallelism: bool,
    /// Whether there is a `$publish`.
    pub publishes: bool,
    /// The stage of `$settings.stages` that the settings were evaluated for.
    pub stage: Option<String>,
    /// `$settings.pravo`: the versions of pravo that the specification requires.
    pub pravo: Option<VersionConstraint>,
    /// The settings that affect the engine.
    pub engine: EngineSettings,
}

/// An entry of `$settings.moved_from`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MoveFromRoot {
    /// The directory of the other root, relative to this root.
    pub root: String,
    /// The address in the other root, in pravo's spelling or in Terraform's.
    pub from: String,
    /// The address in this root, in either spelling.
    pub to: String,
    /// The position of the entry.
    pub span: Option<Span>,
}

/// What `$settings.removed` does with the objects of a root.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RootRemoval {
    /// Every plan is a destroy.
    Destroy,
    /// Every plan drops the records, and keeps the objects.
    Forget,
}

/// The settings that affect the engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EngineSettings {
    /// `$settings.refresh`: the default refresh age.
    pub refresh: RefreshAge,
    /// `$settings.parallelism`: the maximum number of concurrent operations, at least 1.
    pub parallelism: usize,
    /// `$settings.verify`. The default is `Related`.
    pub verify: Option<Verify>,
    /// `$settings.strict_plans`: whether any change to the state makes a saved plan stale.
    pub strict_plans: bool,
    /// Terraform's if the root has a project in `.tf` files.
    pub language: Language,
}

/// Which other records an apply reads where it has updated or deleted an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verify {
    /// All of them.
    All,
    /// Those that a reference or a declared relation connects with the object.
    Related,
}

impl Default for EngineSettings {
    fn default() -> Self {
        Self {
            refresh: RefreshAge::Always,
            parallelism: 10,
            verify: None,
            strict_plans: false,
            language: Language::Cue,
        }
    }
}

/// Where a state is, and how to access it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateSettings {
    /// Where it is.
    pub location: Location,
    /// The schema of the table, if the location is PostgreSQL and the settings name one.
    pub schema: Option<String>,
    /// How long the lock of a remote state outlives its holder.
    pub lease: Duration,
    /// How long to keep trying if a remote store does not respond.
    pub timeout: Duration,
    /// The encryption keys, any of which can open the state. Empty if it is not encrypted.
    pub keys: Vec<KeySource>,
    /// `login: "backend"`: the store is reached with the settings of the project's backend.
    pub uses_backend_login: bool,
    /// `stage_suffix`: whether `@NAME` is added to the location for a stage or a workspace.
    pub has_stage_suffix: bool,
}

impl From<Location> for StateSettings {
    fn from(location: Location) -> Self {
        Self {
            location,
            schema: None,
            lease: Duration::from_secs(30),
            timeout: Duration::from_secs(30),
            keys: Vec::new(),
            uses_backend_login: false,
            has_stage_suffix: true,
        }
    }
}

impl Default for StateSettings {
    fn default() -> Self {
        Location::File("pravo.state".to_owned()).into()
    }
}

/// Where a state is. States store the locations of other states in this form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Location {
    /// A file, relative to the root.
    File(String),
    /// Amazon S3, or a store with its API.
    S3(Bucket),
    /// Google Cloud Storage.
    Gcs(Bucket),
    /// Azure Blob Storage.
    Azure(Bucket),
    /// PostgreSQL.
    Postgres {
        /// The connection URL. Anything that it omits comes from the variables that psql reads.
        url: Option<String>,
        /// Distinguishes the states within one database.
        name: String,
    },
}

impl Location {
    /// The stage or workspace whose state has no suffix.
    pub const DEFAULT_STAGE: &str = "default";

    /// The location of the state of a stage or a workspace, which is next to this location.
    #[must_use]
    pub fn of_stage(mut self, stage: &str) -> Self {
        if stage == Self::DEFAULT_STAGE {
            return self;
        }
        match &mut self {
            Self::File(path) => path.push_str(&Self::file_suffix(stage)),
            Self::S3(bucket) | Self::Gcs(bucket) | Self::Azure(bucket) => {
                bucket.key = format!("{}@{stage}", bucket.key.trim_end_matches('/'));
            }
            Self::Postgres { name, .. } => *name = format!("{name}@{stage}"),
        }
        self
    }

    /// What a stage adds to the name of a state file. Dots are escaped, because otherwise the state
    /// of `a.lock` would be the lock file of `a`.
    pub fn file_suffix(stage: &str) -> String {
        if stage == Self::DEFAULT_STAGE {
            String::new()
        } else {
            format!("@{}", stage.replace('.', "%2E"))
        }
    }
}

/// A location in an object store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bucket {
    /// The bucket, or Azure's container.
    pub name: String,
    /// The prefix of the state's objects.
    pub key: String,
    /// A URL to use instead of the cloud's own.
    pub endpoint: Option<String>,
    /// The region of an S3 bucket.
    pub region: Option<String>,
    /// The profile in AWS's configuration files.
    pub profile: Option<String>,
    /// Azure's storage account.
    pub account: Option<String>,
    /// How S3 is asked to encrypt each upload: `AES256`, `aws:kms` or `aws:kms:dsse`.
    pub server_side_encryption: Option<String>,
    /// The KMS key with which S3 encrypts uploads.
    pub kms_key_id: Option<String>,
}

/// Where an encryption key comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeySource {
    /// A passphrase in this environment variable.
    Passphrase(String),
    /// The contents of a file, relative to the root.
    File(String),
    /// The output of a program, given with its arguments.
    Command(Vec<String>),
}

/// What the settings of a provider mean for its objects. Any that is not listed may change them.
///
/// Each list has attributes, blocks and selectors, separated by spaces. A name that ends in `*` is
/// a prefix.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SettingClasses {
    /// They only spell the location or the [endpoints](Connection::endpoints).
    pub destination: &'static str,
    /// They choose who logs in, and so perhaps the account.
    pub login: &'static str,
    /// They only say how requests are sent.
    pub transport: &'static str,
}

impl SettingClasses {
    /// For a provider that pravo knows nothing about.
    pub const NONE: Self = Self {
        destination: "",
        login: "",
        transport: "",
    };

    /// Whether a setting chooses who logs in.
    pub fn is_login(&self, name: &str) -> bool {
        is_listed(self.login, name)
    }

    /// Whether a setting is in any class.
    pub fn contains(&self, name: &str) -> bool {
        [self.destination, self.login, self.transport]
            .iter()
            .any(|list| is_listed(list, name))
    }
}

/// Whether a list of names, separated by spaces, has `name`. An entry that ends in `*` is a prefix.
fn is_listed(list: &str, name: &str) -> bool {
    list.split_whitespace().any(|entry| {
        entry
            .strip_suffix('*')
            .map_or(entry == name, |prefix| name.starts_with(prefix))
    })
}

/// How a provider instance reaches its service, as far as that is known without starting it.
#[derive(Clone, Debug, Default)]
pub struct Connection {
    /// What its settings mean.
    pub classes: SettingClasses,
    /// The overridden endpoints by service, wherever they are set.
    pub endpoints: BTreeMap<String, String>,
    /// Whether it can be asked for its account or cluster.
    pub names_account: bool,
    /// Whether the code is unreviewed, so that the provider starts only if the plan needs it.
    pub is_untrusted: bool,
    /// Instances that differ only in these attributes are in the same account.
    pub within_account: &'static [&'static str],
    /// Whether the same settings are known to give the same login in any other root.
    pub has_login_of_any_root: bool,
    /// Phrases, in lower case, with which it refuses to work in the account of its login.
    pub rejections: &'static [&'static str],
    /// `None` if the provider has no such setting. Otherwise the tags may still be empty.
    pub default_tags: Option<DefaultTags>,
}

/// The tags that a provider instance adds to those of each resource.
#[derive(Clone, Debug)]
pub struct DefaultTags {
    /// The attribute with the tags that a resource sets itself.
    pub own_attribute: &'static str,
    /// The attribute with all tags of an object, including the defaults.
    pub merged_attribute: &'static str,
    /// The current defaults, from the configuration and the environment.
    pub tags: BTreeMap<String, Value>,
}
