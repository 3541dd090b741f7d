//! A Terraform provider binary. Its package is verified when the provider is first started.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use pravo_diag::{Subcommand, message};
use pravo_files::Environment;
use pravo_legacy::{Binary, GatewayOptions, Inputs};
use pravo_model::capability::{Allow, Grants};
use pravo_model::opaque_arc::OpaqueArc;
use pravo_model::provider::{InstanceSettings, Provider, ProviderFailure, Storage};
use pravo_model::schema::{Kind, ProviderSchema, Relations};
use pravo_model::settings::Connection;
use pravo_model::{Location, LocationOverride, Value};
use pravo_net::activity::{self, Identity, Source};
use pravo_net::egress::Proxies;
use pravo_registry::binary::{self, LockedBinary, beyond};
use pravo_registry::lock::InstanceApproval;
use pravo_registry::{ContentHash, Package};
use pravo_wasm::WasmHost;

use super::approvals::{self, narrower_than_unconfined, proxies_for, without_credentials};
use super::component::SharedSandbox;
use super::schema::wait_for;
use super::schema_request::SchemaRequest;
use super::test_needs::TestNeeds;
use super::{not_approved, parse_allow, unavailable};
use crate::loader::purpose::ProviderUse;
use crate::trust::{not_confined_yet, without_gateway};
use crate::{Error, Loader};

pub(super) struct BinaryPackage {
    package: Package,
    name: String,
    sandbox: OpaqueArc<SharedSandbox>,
    /// The installed binary, or `None` if the provider is reattached.
    installed: Option<binary::Binary>,
    schema: OnceLock<Result<Arc<ProviderSchema>, ProviderFailure>>,
    /// The entry whose approvals hold. For a pull request, that is the target branch's.
    approving_entry: OnceLock<Option<LockedBinary>>,
    /// The binary once it has been verified. It runs without the gateway.
    verified: OnceLock<Result<Binary, ProviderFailure>>,
    /// Instances with the same approval share processes, and those with different ones never do.
    behind_gateway: Mutex<Vec<(InstanceApproval, Binary)>>,
    /// Holds `None` if the schema is not available, in which case the plan fails anyway.
    inputs: OnceLock<Option<Inputs>>,
}

impl BinaryPackage {
    pub(super) fn new(
        package: &Package,
        installed: Option<binary::Binary>,
        sandbox: OpaqueArc<SharedSandbox>,
    ) -> Self {
        Self {
            package: package.clone(),
            name: package.short(),
            sandbox,
            installed,
            schema: OnceLock::new(),
            approving_entry: OnceLock::new(),
            verified: OnceLock::new(),
            behind_gateway: Mutex::default(),
            inputs: OnceLock::new(),
        }
    }

    fn root(&self) -> &std::path::Path {
        self.sandbox.loader.directory()
    }

    fn environment(&self) -> &Environment {
        self.sandbox.loader.environment()
    }

    fn is_reviewed(&self) -> bool {
        self.sandbox.loader.trust().is_reviewed()
    }

    pub(super) fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        self.schema
            .get_or_init(|| self.load_schema().map(Arc::new))
            .clone()
    }

    /// A hash that identifies the provider's code in fingerprints.
    pub(super) fn hash(&self) -> String {
        // A reattached provider has a new socket each time that it is started, and may have new
        // code.
        let reattached = || {
            ContentHash::of(
                self.environment()
                    .text("TF_REATTACH_PROVIDERS")
                    .unwrap_or_default()
                    .as_bytes(),
            )
            .hex()
        };
        self.installed
            .as_ref()
            .map_or_else(reattached, binary::Binary::fingerprint)
    }

    /// The settings outside the configuration that select an instance's account and region. Empty
    /// if pravo may not inspect them.
    pub(super) fn selectors(&self, allow: &str) -> Vec<(String, String)> {
        // An instance with an invalid `$allow` is never started.
        let allow = Allow::parse(allow)
            .ok()
            .filter(|allow| self.may_inspect(allow, &Value::Null));
        allow
            .map(|allow| pravo_legacy::selectors(&self.name, &allow, self.environment()))
            .unwrap_or_default()
    }

    /// Where an instance with this configuration keeps its objects. The answer may come from
    /// variables and files outside the configuration, so it is `None` if pravo may not inspect
    /// those, and also if the schema is not available.
    pub(super) fn location(&self, allow: &Allow, config: &Value) -> Option<Location> {
        let schema = self.schema().ok()?;
        if !self.may_inspect(allow, config) {
            return None;
        }
        pravo_legacy::location(
            &self.name,
            allow,
            self.root(),
            &schema.provider,
            config,
            self.environment(),
        )
    }

    pub(super) fn connection(&self, allow: &str, config: &Value) -> Connection {
        let allow = Allow::parse(allow).ok();
        let Some(allow) = allow.filter(|allow| self.may_inspect(allow, config)) else {
            return Connection::default();
        };
        Connection {
            is_untrusted: !self.is_reviewed(),
            ..pravo_legacy::connection(&self.name, &allow, self.root(), config, self.environment())
        }
    }

    /// Keeps the components that start from now on away from the files that an instance's login
    /// comes from.
    ///
    /// This only matters for an instance behind the gateway, and only if some provider is granted
    /// files. Components that are already running are not affected.
    pub(super) fn conceal_login(&self, allow: &Allow, config: &Value) {
        let has_file_grants = self
            .sandbox
            .approvals
            .iter()
            .any(|approved| !approved.fs.is_empty());
        if allow.gateway
            && has_file_grants
            && self.may_inspect(allow, config)
            && let Ok(schema) = self.schema()
        {
            let instance = InstanceSettings {
                config: Some(config),
                ..InstanceSettings::default()
            };
            let Some(binary) = self.unverified(&self.approval(allow, instance)) else {
                return;
            };
            let files = binary.login_files(&schema, allow, config);
            self.sandbox.logins().push(files);
        }
    }

    /// The binary behind the gateway, for questions that do not start it.
    fn unverified(&self, approval: &InstanceApproval) -> Option<Binary> {
        let locked = &self.installed.as_ref()?.locked;
        let SharedSandbox { loader, host, .. } = &*self.sandbox;
        let options = gateway_options(loader, host, &self.package, approval);
        Some(program(loader, locked, PathBuf::new()).behind_gateway(options))
    }

    /// The entry whose approvals hold. A reattached provider has none, and a development override
    /// has one only if the release that it replaces is locked.
    fn approving_entry(&self) -> Option<&LockedBinary> {
        let find = || {
            let loader = &self.sandbox.loader;
            let installed = self.installed.as_ref()?;
            let lock = match loader.guard() {
                Some(guard) => guard.lock_of_target(),
                None if installed.is_override() => loader.read_lock().ok()??,
                None => return Some(installed.locked.clone()),
            };
            let entry = lock.binary(&self.package)?;
            (entry.source == installed.locked.source).then(|| entry.clone())
        };
        self.approving_entry.get_or_init(find).as_ref()
    }

    /// What an earlier release has approved behind the gateway, if that still holds in this stage.
    fn earlier_confined(&self) -> Option<&Grants> {
        let earlier = self.approving_entry()?.earlier.as_ref()?;
        let holds = earlier.holds_in(&self.sandbox.stage());
        earlier.confined.as_ref().filter(|_| holds)
    }

    /// What `$allow` could ask for, if an earlier release has approved running without the gateway
    /// and that still holds in this stage.
    fn earlier_unconfined(&self) -> Option<&Grants> {
        let earlier = self.approving_entry()?.earlier.as_ref()?;
        let holds = earlier.holds_in(&self.sandbox.stage());
        earlier.not_confined.as_ref().filter(|_| holds)
    }

    /// All that the instances may use in this stage. No instance is configured with it.
    fn approval_of_stage(&self) -> InstanceApproval {
        let stage = self.sandbox.stage();
        let entry = self.approving_entry().into_iter();
        let needs = entry
            .flat_map(|entry| entry.instances.in_stage(&stage))
            .map(|(_, approval)| approval.usable(self.is_reviewed()))
            .chain(self.earlier_confined().cloned())
            .fold(Grants::default(), |all, more| all.union(&more));
        InstanceApproval {
            needs,
            ..InstanceApproval::default()
        }
    }

    /// Whether an instance has to be approved as not confined.
    fn needs_unconfined(&self, allow: &Allow, instance: InstanceSettings<'_>) -> bool {
        let cannot_be_confined = |config| pravo_legacy::cannot_be_confined(&self.name, config);
        !allow.gateway || instance.config.is_some_and(cannot_be_confined)
    }

    /// What an instance needs, in the form that it has in this `approval`. If that cannot be told
    /// from its configuration, the result is what its `$allow` asks for.
    fn needs(
        &self,
        allow: &Allow,
        instance: InstanceSettings<'_>,
        approval: &InstanceApproval,
    ) -> Grants {
        if self.needs_unconfined(allow, instance) {
            return without_credentials(allow.asked());
        }
        let derived = instance.config.and_then(|config| {
            let binary = self.unverified(approval)?;
            let needs = binary.gateway_needs(&*self.schema().ok()?, allow, config, instance.hidden);
            needs.ok()
        });
        derived.unwrap_or_else(|| allow.asked())
    }

    /// The command that pravo would run for the login of an instance.
    fn login_command(
        &self,
        allow: &Allow,
        instance: InstanceSettings<'_>,
        approval: &InstanceApproval,
    ) -> Option<Vec<String>> {
        let binary = self.unverified(approval)?;
        binary.login_command(&*self.schema().ok()?, allow, instance.config?)
    }

    /// Whether an approval has all that an instance needs.
    fn is_enough(
        &self,
        allow: &Allow,
        instance: InstanceSettings<'_>,
        approval: &InstanceApproval,
    ) -> bool {
        let needs = self.needs(allow, instance, approval);
        (approval.not_confined || !self.needs_unconfined(allow, instance))
            && beyond(&needs, &approval.usable(self.is_reviewed())).is_empty()
    }

    /// Tells the next `init` what an instance in a test needs, if its `approval` is not enough.
    fn keep_needs_of_test(
        &self,
        allow: &Allow,
        instance: InstanceSettings<'_>,
        approval: &InstanceApproval,
    ) {
        let loader = &self.sandbox.loader;
        if loader.purpose.is_test()
            && self.is_reviewed()
            && !self.gets_no_grants()
            && let Some(address) = instance.addresses.first()
            && !self.is_enough(allow, instance, approval)
        {
            let needs = TestNeeds {
                package: self.package.clone(),
                address: address.to_string(),
                needs: self.needs(allow, instance, approval),
                not_confined: self.needs_unconfined(allow, instance),
                command: self.login_command(allow, instance, approval),
            };
            needs.keep(loader);
        }
    }

    /// The approval that an instance runs with, including its share of an earlier release's.
    fn approval(&self, allow: &Allow, instance: InstanceSettings<'_>) -> InstanceApproval {
        let is_unconfined = self.needs_unconfined(allow, instance);
        let is_enough = |approval: &InstanceApproval| self.is_enough(allow, instance, approval);

        let loader = &self.sandbox.loader;
        let stage = self.sandbox.stage();
        let mut approval = self
            .approving_entry()
            .and_then(|entry| {
                approvals::choose(
                    loader,
                    &entry.instances,
                    &stage,
                    instance.addresses,
                    is_enough,
                )
            })
            .unwrap_or_default();
        if let Some(earlier) = self.earlier_confined() {
            approval.needs = approval.needs.union(earlier);
        }

        if let Some(earlier) = self.earlier_unconfined().filter(|_| self.is_reviewed()) {
            let mut narrower = earlier.clone();
            if !is_unconfined {
                let needs = self.needs(allow, instance, &approval);
                let command = self.login_command(allow, instance, &approval);
                narrower = narrower_than_unconfined(earlier, allow, &needs, command.as_deref());
                let proxies = proxies_for(narrower.net.iter(), &Proxies::new(self.environment()));
                narrower = narrower.union(&proxies);
            }
            approval.needs = approval.needs.union(&narrower);
            approval.not_confined |= is_unconfined;
        }
        approval
    }

    /// Whether pravo may read the variables and files that an instance names. A pull request could
    /// learn their contents from a plan, so they have to be approved. If they are not, the provider
    /// refuses to start and says why.
    fn may_inspect(&self, allow: &Allow, config: &Value) -> bool {
        let is_approved = || {
            Some(self.unverified(&self.approval_of_stage())?.may_inspect(
                &*self.schema().ok()?,
                allow,
                config,
            ))
        };
        !self.sandbox.loader.purpose.is_unapproved()
            && (self.is_reviewed() || (allow.gateway && is_approved() == Some(true)))
    }

    /// Whether a data source is known to be pure. That is never so for a development override or a
    /// reattached provider, which may have any code, whatever its address.
    pub(super) fn is_pure(&self, allow: &str, config: &Value, data_source: &str) -> bool {
        let Some(release) = self
            .installed
            .as_ref()
            .filter(|installed| !installed.is_override())
        else {
            return false;
        };
        pravo_legacy::is_pure(&release.locked.source.to_string(), data_source, || {
            self.location(&Allow::parse(allow).ok()?, config)
        })
    }

    pub(super) fn relations(&self, type_name: &str) -> Relations {
        pravo_legacy::relations(&self.name, type_name)
    }

    pub(super) fn location_overrides(
        &self,
        schema: &ProviderSchema,
        type_name: &str,
    ) -> Vec<LocationOverride> {
        schema
            .get(Kind::Resource, type_name)
            .map(|resource| {
                pravo_legacy::location_overrides(&self.name, type_name, &resource.block)
            })
            .unwrap_or_default()
    }

    pub(super) fn bookkeeping(&self) -> &'static [&'static str] {
        pravo_legacy::bookkeeping(&self.name)
    }

    pub(super) fn has_independent_writes(&self, type_name: &str) -> bool {
        pravo_legacy::has_independent_writes(&self.name, type_name)
    }

    pub(super) fn storage(&self) -> Storage {
        let release = self
            .installed
            .as_ref()
            .filter(|installed| !installed.is_override());
        release.map_or(Storage::Service, |release| {
            pravo_legacy::storage(&release.locked.source.to_string())
        })
    }

    /// Hashes the files that a resource's configuration names. For a pull request, the result is
    /// `None` unless each file is in the checkout or is granted.
    pub(super) fn input_digest(&self, type_name: &str, config: &Value) -> Option<[u8; 32]> {
        let inputs = self.inputs.get_or_init(|| {
            Some(
                Inputs::new(
                    &self.name,
                    self.root(),
                    self.schema().ok()?,
                    self.environment(),
                )
                .within(self.sandbox.host.network().scope()),
            )
        });
        let Some(guard) = self.sandbox.loader.guard() else {
            return inputs.as_ref()?.digest(type_name, config);
        };
        // A hash would let a pull request guess the contents of any file.
        let granted = self.installed.as_ref()?.locked.readable_behind_gateway();
        inputs
            .as_ref()?
            .digest_within(type_name, config, &granted, |path| guard.controls(path))
    }

    /// Creates a provider with the grants in `allow`. This blocks if the package has to be hashed.
    pub(super) fn provider(
        &self,
        allow: &str,
        instance: InstanceSettings<'_>,
    ) -> Result<Arc<dyn Provider>, ProviderFailure> {
        let allow = parse_allow(&self.name, allow)?;
        let approval = self.approval(&allow, instance);
        self.keep_needs_of_test(&allow, instance, &approval);
        self.check_approvals(&allow, &approval)?;
        let binary = self.runnable(allow.gateway.then_some(approval))?;
        let is_confined = !self.needs_unconfined(&allow, instance)
            && self.approving_entry().is_some()
            && !pravo_legacy::runs_unconfined(self.environment(), &self.name);
        let release = match &self.installed {
            Some(installed) if !installed.is_override() => Some(activity::ProviderRelease {
                version: installed.locked.version.to_string(),
                source: installed.locked.source.to_string(),
            }),
            _ => None,
        };
        let provider = Identity {
            package: self.package.to_string(),
            release,
            hash: self
                .installed
                .as_ref()
                .and_then(binary::Binary::package_hash)
                .map(|hash| hash.to_string()),
            sandbox: if is_confined {
                activity::Sandbox::Gateway
            } else {
                activity::Sandbox::Process
            },
        };
        binary.record_to(Source {
            journal: Arc::clone(&self.sandbox.journal),
            provider,
        });
        Ok(binary.provider(self.schema()?, allow))
    }

    /// Checks what `$allow` asks for. What the configuration needs behind the gateway is checked
    /// when the provider is configured.
    fn check_approvals(
        &self,
        allow: &Allow,
        approval: &InstanceApproval,
    ) -> Result<(), ProviderFailure> {
        let name = &self.name;
        if !self.is_reviewed() {
            if !allow.gateway {
                return Err(failure(without_gateway(name)));
            }
            let is_outdated = self.earlier_unconfined().is_some()
                && self.earlier_confined().is_none()
                && approval.is_empty();
            if is_outdated {
                return Err(failure(not_confined_yet(name)));
            }
        } else if self.approving_entry().is_none() || self.gets_no_grants() {
            return Ok(());
        }

        if !allow.gateway && !approval.not_confined {
            return Err(unavailable(message!(
                "provider {name}: an instance has gateway: false, and pravo.lock does not approve \
                 that it is not confined; run {}",
                Subcommand::Init
            )));
        }
        let mut asked = allow.asked();
        if !allow.gateway {
            asked = without_credentials(asked);
        }
        let approved = approval.usable(self.is_reviewed());
        let missing = beyond(
            &pravo_legacy::without_tunnelled(asked, &approved),
            &approved,
        );
        if missing.is_empty() {
            Ok(())
        } else if self.is_reviewed() {
            Err(not_approved(name, &missing))
        } else {
            Err(unavailable(format!(
                "provider {name} asks for permissions that were not approved: {missing}; review \
                 and merge their approval in pravo.lock first"
            )))
        }
    }

    /// Whether the binary only validates, isolated and without any grant.
    fn gets_no_grants(&self) -> bool {
        let loader = &self.sandbox.loader;
        loader.purpose.is_unapproved()
            || (loader.purpose.providers == ProviderUse::Isolated
                && pravo_legacy::check_full_isolation(loader.environment()).is_ok())
    }

    /// The binary, ready to run behind the gateway with an `approval`, or else without the gateway.
    /// A developer's own build that the lock file does not know runs without it in any case.
    fn runnable(&self, approval: Option<InstanceApproval>) -> Result<Binary, ProviderFailure> {
        let verified = self.verified.get_or_init(|| self.verify()).clone()?;
        let is_own_build = self.is_reviewed() && self.approving_entry().is_none();
        let Some(approval) = approval.filter(|_| !is_own_build && !self.gets_no_grants()) else {
            return Ok(verified);
        };

        let mut binaries = self
            .behind_gateway
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if let Some((_, binary)) = binaries.iter().find(|(other, _)| *other == approval) {
            return Ok(binary.clone());
        }
        let sandbox = &self.sandbox;
        let binary = verified.behind_gateway(GatewayOptions {
            others: sandbox.approvals.clone(),
            approves_type_needs: self.is_reviewed() && self.earlier_unconfined().is_some(),
            ..gateway_options(&sandbox.loader, &sandbox.host, &self.package, &approval)
        });
        binaries.push((approval, binary.clone()));
        Ok(binary)
    }

    /// Verifies the binary, unless it is reattached, and isolates it if it gets no grants.
    fn verify(&self) -> Result<Binary, ProviderFailure> {
        let name = &self.name;
        match &self.installed {
            None if !self.is_reviewed() => Err(failure(without_gateway(name))),
            None => Ok(Binary::new(
                name,
                "0.0.0",
                "",
                self.root(),
                self.environment(),
            )),
            Some(installed) if self.gets_no_grants() => {
                let binary = verified_binary(&self.sandbox, installed)?;
                for_validation(&binary, &self.sandbox.host, name)
            }
            Some(installed) => verified_binary(&self.sandbox, installed),
        }
    }

    /// Takes the schema from the cache. It is requested from the provider itself if that is
    /// reattached, was rebuilt, or has other variables now.
    ///
    /// A binary that nobody has approved yet gets no variables, so its schema is the variant
    /// without a key. For a pull request, the request runs behind the gateway, with no files and
    /// only the variables that are approved there.
    fn load_schema(&self) -> Result<ProviderSchema, ProviderFailure> {
        let Some(installed) = &self.installed else {
            return wait_for(self.runnable(None)?.schema(&Allow::default()));
        };

        let request = SchemaRequest::of_binary(
            &installed.locked,
            self.sandbox.instances_of(&self.package),
            self.environment(),
        );
        if self.sandbox.loader.purpose.is_unapproved() {
            let request = || wait_for(self.runnable(None)?.schema(&Allow::default()));
            return installed.schema_variant(None).map_or_else(request, Ok);
        }

        // The cache is not used for a pull request, which could have committed a schema that marks
        // nothing as sensitive. Without any files, its checkout does not have to be copied for
        // this.
        if !self.is_reviewed() {
            let mut allow = Allow {
                fs: Some(BTreeSet::new()),
                gateway: true,
                ..request.allow
            };
            let approval = self.approval_of_stage();
            allow
                .env
                .iter_mut()
                .for_each(|env| env.retain(|name| approval.needs.env.contains(name)));
            return wait_for(self.runnable(Some(approval))?.schema(&allow));
        }

        if let Some(cached) = installed.schema_variant(request.key()) {
            return Ok(cached);
        }
        let approval = request.allow.gateway.then(|| self.approval_of_stage());
        let schema = wait_for(self.runnable(approval)?.schema(&request.allow))?;
        if request.may_cache(&schema) {
            // If the schema cannot be cached, the next run requests it again.
            let _ = installed.store_schema(request.key(), schema.clone());
        }
        Ok(schema)
    }
}

/// Verifies an installed binary, and returns it ready to run. This blocks if the package has to be
/// hashed.
fn verified_binary(
    sandbox: &SharedSandbox,
    installed: &binary::Binary,
) -> Result<Binary, ProviderFailure> {
    let loader = &sandbox.loader;
    let executable = installed
        .executable()
        .map_err(|error| match loader.guard() {
            None => ProviderFailure {
                detail: error.help(loader.environment()),
                ..unavailable(error.message())
            },
            // A pull request can name any directory in a receipt, and the error would show its
            // hash.
            Some(_) => unavailable(message!(
                "provider {}: the installed package is not the pinned one; run {}",
                installed.locked.package.short(),
                Subcommand::Init
            )),
        })?;
    let directory = installed.locked.input_directory.as_ref();
    Ok(program(loader, &installed.locked, executable)
        .with_input_directory(directory, sandbox.private_files.clone()))
}

/// A binary that runs without an approval, and so without any grant.
pub(crate) fn for_validation(
    binary: &Binary,
    host: &WasmHost,
    name: &str,
) -> Result<Binary, ProviderFailure> {
    binary
        .for_validation(host.network().clone(), host.limits().clone())
        .map_err(|reason| {
            unavailable(message!(
                "provider {name} is not approved, and cannot be isolated: {reason}; run {} to \
                 approve it",
                Subcommand::Init
            ))
        })
}

/// Describes how to run a locked binary, with the input and output files that are approved for it.
pub(crate) fn program(loader: &Loader, locked: &LockedBinary, executable: PathBuf) -> Binary {
    Binary::new(
        locked.package.short(),
        locked.version.to_string(),
        executable,
        loader.directory(),
        loader.environment(),
    )
    .with_files(locked.inputs.clone(), locked.outputs.clone())
}

/// The options for running a binary behind the gateway. It shares the network and the limits of the
/// components in `host`.
pub(crate) fn gateway_options(
    loader: &Loader,
    host: &WasmHost,
    package: &Package,
    approval: &InstanceApproval,
) -> GatewayOptions {
    let network = host.network().clone();
    let limits = host.limits().clone();
    GatewayOptions {
        network,
        limits,
        approved: approval.usable(loader.is_reviewed()),
        approves_type_needs: false,
        chosen: approval.chosen.clone(),
        computed: approval.computed.iter().cloned().collect(),
        trusts_state: loader.guard().is_none_or(|guard| guard.trusts_state()),
        others: Vec::new(),
        reviewed_inputs: loader
            .guard()
            .map(|guard| guard.reviewed_inputs(package))
            .unwrap_or_default(),
        is_reviewed: loader.trust().is_reviewed(),
        may_run_unconfined: approval.not_confined && loader.is_reviewed(),
    }
}

/// The guard's refusal as the failure of a provider.
fn failure(refusal: Error) -> ProviderFailure {
    let Some(diagnostic) = refusal.diagnostics.into_iter().next() else {
        return unavailable(String::new());
    };
    ProviderFailure {
        detail: diagnostic.help,
        ..unavailable(diagnostic.summary)
    }
}
