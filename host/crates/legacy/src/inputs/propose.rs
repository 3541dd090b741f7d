//! The read grants that `pravo init` proposes for the files that a specification names.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::path::{Path as FilePath, PathBuf};
use std::sync::Arc;

use pravo_model::capability::{Access, GrantPath, InstanceAllow};
use pravo_model::specification::{Body, Instance, InstanceId};
use pravo_model::text::one_line;
use pravo_model::{Path, Value};

use super::check::{MissingGrant, lacks};
use super::named::{Certainty, Named, Role};
use super::{Inputs, Owner, kubeconfig, tree};
use crate::confine::places::{Places, normal, real};
use crate::confine::{Policy, is_revoked};
use crate::error::MAX_SUMMARY;
use crate::gateway::keeps_credentials;
use crate::program::Program;

/// If more files than this are named in one directory, the directory is proposed instead.
const MAX_FILES: usize = 16;

/// A file or directory that a provider needs to read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Proposal {
    /// The package, such as `hashicorp/aws`.
    pub package: String,
    /// What to grant.
    pub path: GrantPath,
    /// The address of the first instance or body that names it.
    pub named_by: String,
    /// Whether a plan stops without it.
    pub is_required: bool,
}

/// Collects the files that the instances and bodies of a specification name.
pub struct Proposals {
    /// The state and its keys, wherever they are.
    protected: Vec<PathBuf>,
    instances: HashMap<InstanceId, Subject>,
    wanted: Vec<Wanted>,
    written: HashSet<PathBuf>,
}

/// A provider instance. Only a binary whose defaults `$allow` leaves in place has a policy.
struct Subject {
    inputs: Arc<Inputs>,
    policy: Option<Policy>,
    /// Behind the gateway, pravo reads the files with credentials, and the provider must not.
    is_behind_gateway: bool,
}

struct Wanted {
    inputs: Arc<Inputs>,
    named_by: String,
    text: String,
    lack: MissingGrant,
    is_missing: bool,
}

impl Proposals {
    /// `protected` lists the files that must not be exposed, in addition to those that every root
    /// has.
    pub fn new(protected: impl IntoIterator<Item = PathBuf>) -> Self {
        let protected = protected.into_iter().map(|path| real(&path)).collect();
        Self {
            protected,
            instances: HashMap::new(),
            wanted: Vec::new(),
            written: HashSet::new(),
        }
    }

    /// Adds an instance of a binary, with the inputs that are approved already.
    pub fn add_binary(
        &mut self,
        inputs: Arc<Inputs>,
        approved: &BTreeSet<GrantPath>,
        instance: &Instance,
    ) {
        let (name, root, environment) = (
            inputs.package.clone(),
            inputs.root.clone(),
            inputs.environment.clone(),
        );
        let program = Program {
            name,
            version: String::new(),
            executable: PathBuf::new(),
            root,
            inputs: approved.clone(),
            environment,
            gateway: None,
        };
        // The plan reports an `$allow` that cannot be granted.
        let allow = InstanceAllow::parse(&instance.binding.allow).ok();
        let is_behind_gateway = allow.as_ref().is_some_and(|allow| {
            allow.gateway && !keeps_credentials(&program, &allow.capabilities)
        });
        let allow = allow
            .map(|allow| allow.capabilities)
            .filter(|allow| !is_revoked(allow.fs.as_ref()));
        let policy =
            allow.and_then(|allow| Policy::unprepared(&program, &allow, &instance.config).ok());
        self.instances.insert(
            instance.id,
            Subject {
                inputs,
                policy,
                is_behind_gateway,
            },
        );
        let hidden = [&instance.sensitive[..], &instance.ephemeral].concat();
        self.add(
            instance.id,
            Owner::Provider,
            &instance.address.to_string(),
            &instance.config,
            &hidden,
        );
    }

    /// Adds an instance of a component. It needs no grants, but may write what a binary reads.
    pub fn add_component(&mut self, inputs: Arc<Inputs>, instance: &Instance) {
        self.instances.insert(
            instance.id,
            Subject {
                inputs,
                policy: None,
                is_behind_gateway: false,
            },
        );
    }

    /// Adds a resource, data source or ephemeral.
    pub fn add_body(&mut self, body: &Body) {
        let hidden = [&body.sensitive[..], &body.ephemeral].concat();
        self.add(
            body.instance,
            Owner::Body(body.kind, &body.type_name),
            &body.address.to_string(),
            &body.config,
            &hidden,
        );
    }

    /// Adds an action.
    pub fn add_action(&mut self, body: &Body) {
        let hidden = [&body.sensitive[..], &body.ephemeral].concat();
        self.add(
            body.instance,
            Owner::Action(&body.type_name),
            &body.address.to_string(),
            &body.config,
            &hidden,
        );
    }

    fn add(
        &mut self,
        instance: InstanceId,
        owner: Owner<'_>,
        address: &str,
        config: &Value,
        hidden: &[Path],
    ) {
        let Some(Subject {
            inputs,
            policy,
            is_behind_gateway,
        }) = self.instances.get(&instance)
        else {
            return;
        };
        // A sensitive value must not end up in the lock file.
        let is_shown = |named: &Named| !hidden.iter().any(|mark| mark.contains(&named.attribute));
        let mut found: Vec<Named> = inputs
            .find(owner, config)
            .into_iter()
            .filter(is_shown)
            .filter(|named| !(*is_behind_gateway && named.role == Role::Credential))
            .collect();
        if matches!(owner, Owner::Provider) && policy.is_some() {
            found.extend(kubeconfig::referenced(inputs, config, found.iter()));
        }
        for named in found {
            if named.role == Role::Output {
                self.written.insert(named.real.clone());
            }
            for lack in policy
                .iter()
                .flat_map(|policy| lacks(&named, config, policy))
                .filter(|lack| lack.access == Access::Read)
            {
                let is_missing = named.certainty == Certainty::Missing;
                self.wanted.push(Wanted {
                    inputs: Arc::clone(inputs),
                    named_by: address.to_owned(),
                    text: named.text.clone(),
                    lack,
                    is_missing,
                });
            }
        }
    }

    /// The grants to propose, and a line for each file that is needed and has to be granted by
    /// `$allow`.
    pub fn finish(self) -> (Vec<Proposal>, Vec<String>) {
        let wanted: Vec<&Wanted> = self
            .wanted
            .iter()
            .filter(|one| !one.is_missing || self.written.contains(&one.lack.real))
            .collect();
        let mut siblings: HashMap<_, HashSet<_>> = HashMap::new();
        for one in &wanted {
            siblings
                .entry((&one.inputs.package, one.lack.real.parent()))
                .or_default()
                .insert(&one.lack.real);
        }
        let mut verdicts = HashMap::new();
        let (mut proposals, mut notes) = (BTreeMap::new(), BTreeSet::new());
        for one in wanted {
            let (package, places, lack) = (&one.inputs.package, &one.inputs.places, &one.lack);
            let mut judge = |real: &FilePath| {
                verdicts
                    .entry(real.to_owned())
                    .or_insert_with(|| self.grant(real, one))
                    .clone()
            };
            let is_crowded = siblings
                .get(&(package, lack.real.parent()))
                .is_some_and(|files| files.len() > MAX_FILES);
            let grant = if !places.is_in_root(&lack.real) && normal(&lack.path) != lack.real {
                Err("a link leads out of the root directory")
            } else {
                lack.real
                    .parent()
                    .filter(|_| is_crowded)
                    .and_then(|directory| judge(directory).ok())
                    .map_or_else(|| judge(&lack.real), Ok)
            };
            match grant {
                Ok(path) => {
                    let new = || Proposal {
                        package: package.clone(),
                        path: path.clone(),
                        named_by: one.named_by.clone(),
                        is_required: false,
                    };
                    proposals
                        .entry((package, path.clone()))
                        .or_insert_with(new)
                        .is_required |= lack.is_sure;
                }
                Err(reason) if lack.is_sure => {
                    let note = format!(
                        "no grant is proposed for {}, which {} names: {reason}. Only $allow can \
                         grant it.",
                        one.text, one.named_by
                    );
                    notes.insert(one_line(&note, MAX_SUMMARY));
                }
                Err(_) => {}
            }
        }
        (
            proposals.into_values().collect(),
            notes.into_iter().collect(),
        )
    }

    /// The grant for a real path, or why none is proposed.
    fn grant(&self, real: &FilePath, wanted: &Wanted) -> Result<GrantPath, &'static str> {
        let places = &wanted.inputs.places;
        if !is_safe_grant(places, real) || self.protected.iter().any(|file| file.starts_with(real))
        {
            return Err("it could expose .git, pravo's own files or the home directory");
        }
        let spelled = places.spell(real, &wanted.text);
        let leads_there = places
            .resolve(&spelled)
            .is_some_and(|path| normal(&path) == real);
        spelled
            .parse()
            .ok()
            .filter(|_| leads_there)
            .ok_or("its name cannot be written in a grant")
    }
}

/// Whether an absolute path is free of links, and exposes neither the home directory nor files of
/// Git or pravo.
pub(crate) fn is_safe_grant(places: &Places, path: &FilePath) -> bool {
    let real = real(path);
    normal(path) == real && !places.is_too_wide(&real) && !tree::may_expose_own_files(&real)
}
