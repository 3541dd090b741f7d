//! Runs a provider behind the gateway: with placeholders for its credentials, and with the gateway
//! as its only way out.
//!
//! `services` knows each provider's hosts and credentials, and `levels` decides whether those can
//! be hidden. `grants` combines the hosts with `$allow`, and `access` compares them with the lock
//! file. `pravo_net::gateway` serves the requests, and `confine` makes sure that they cannot go
//! anywhere else. `copies` keeps credentials out of the other settings, `placeholder` keeps masks
//! out of results, and `disclosure` knows when there is no point in masking. `type_needs` adds what
//! single types need, such as the token that `eks` signs.

mod access;
pub(crate) mod computed;
mod copies;
mod disclosure;
mod eks;
mod grants;
mod levels;
pub(crate) mod placeholder;
mod refusals;
pub(crate) mod services;
pub(crate) mod type_needs;
pub(crate) mod unreviewed;

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_model::capability::{Allow, GrantPath, Grants, Host, Needs};
use pravo_model::limits::{Limit, Limits};
use pravo_model::provider::ProviderDiagnostic;
use pravo_model::schema::Block;
use pravo_model::{Path, Value};
use pravo_net::activity::{ApprovalRisk, MissingApproval};
use pravo_net::credential::{CredentialFiles, Login, MIN_HIDDEN};
use pravo_net::egress::{Egress, MAX_ADAPTIVE_LIMIT, Network, Placeholders};
use pravo_net::gateway::{Gateway, MetadataRelay};

use self::access::{ApprovedAccess, Obstacle};
use self::copies::KnownCredentials;
pub(crate) use self::disclosure::DisclosureTracker;
use self::levels::{Level, ServiceNeeds, as_tunnels, has_tunnel};
pub use self::levels::{sees_login, without_tunnelled};
pub(crate) use self::services::RedactedSettings;
use self::services::{ProviderInstance, QUIET_TOOLS, WithheldLogin};
use self::type_needs::{TypeNeed, TypeUse};
use crate::confine::variables::granted;
use crate::error::{Error, Result};
use crate::location::ProviderSettings;
use crate::profile;
use crate::program::ProviderProgram;

/// What the gateways of one provider may use in this run.
#[derive(Clone)]
pub struct GatewayOptions {
    /// The network that all providers of the run share.
    pub network: Arc<Network>,
    /// The limits on requests.
    pub limits: Limits,
    /// What the lock file approves for this instance in this stage.
    pub approved: Grants,
    /// Whether the hosts and reads that single types need are approved too. That is so while an
    /// earlier release's approval to run without the gateway holds.
    pub approves_type_needs: bool,
    /// What the provider has chosen itself for this instance, and a person has accepted.
    pub chosen: Needs,
    /// The references that it approves for servers that a resource computes.
    pub computed: Vec<pravo_model::capability::ComputedServer>,
    /// Whether only reviewed code can have written the state, and so the servers recorded in it.
    pub trusts_state: bool,
    /// What it approves for the other providers, whose credentials this one must not get either.
    pub others: Vec<Grants>,
    /// The inputs that the target branch of a pull request approves. The provider's settings can
    /// name no others, because pravo itself acts on such files.
    pub reviewed_inputs: BTreeSet<GrantPath>,
    /// Whether the specification has been reviewed. If not, a process only starts if this machine
    /// can give every guarantee.
    pub is_reviewed: bool,
    /// Whether the lock file approves this provider as not confined. That counts only for a
    /// configuration for which [`crate::cannot_be_confined`] holds.
    pub may_run_unconfined: bool,
}

/// The gateway of one process, and the settings that the process gets in place of the real ones.
pub(crate) struct GatewaySetup {
    pub(crate) redacted: RedactedSettings,
    pub(crate) gateway: Arc<Gateway>,
    /// What pravo reads and runs for the provider's login.
    pub(crate) login_files: CredentialFiles,
    /// What the gateway lets through.
    pub(crate) grants: Grants,
    /// What `init` would propose for the instance, and the lock file does not approve.
    unapproved: Needs,
    pub(crate) is_reviewed: bool,
    /// Whether the process logs in by itself through tunnels, and so keeps its credentials, its
    /// login files and its certificate authorities. Never set for unreviewed code.
    pub(crate) keeps_credentials: bool,
    /// The files of the certificate authorities in its approvals, if it verifies servers itself.
    pub(crate) authority_files: Vec<String>,
    withheld_login: Option<WithheldLogin>,
    /// Why the process must not be configured. It can still validate, and its gateway lets nothing
    /// through.
    obstacle: Option<Obstacle>,
}

const NOT_APPROVED: &str = "is installed only for validation, so a test has to mock it; to run it, \
                            commit a pravo.lock that approves it, or set PRAVO_INIT_APPROVE=true for init";

impl GatewaySetup {
    /// Finds the login of an instance, takes the credentials out of its settings, and creates its
    /// gateway.
    ///
    /// A missing approval or login is no error here, because the process is still needed for
    /// validation. It is stored in `obstacle` instead.
    ///
    /// The settings of unreviewed code are checked before anything that they name is read.
    pub(crate) fn new(
        program: &ProviderProgram,
        options: &GatewayOptions,
        allow: &Allow,
        schema: &Block,
        config: &Value,
    ) -> Result<Self> {
        unreviewed::check_settings(program, allow, schema, config)
            .map_err(Error::gateway_refuses)?;
        let options = &computed::with_computed_server(program, options, allow, schema, config)
            .map_err(Error::gateway_refuses)?;
        let asked = allow.asked();
        let instance = provider_instance(program, allow, &asked, schema, config);

        // A process without a complete configuration gets a gateway that lets nothing through.
        let is_complete = !config.is_null() && config.is_wholly_known();
        let mut access = if !is_complete {
            Ok(ApprovedAccess::default())
        } else if program.validates_only {
            Err(NOT_APPROVED.to_owned().into())
        } else {
            ApprovedAccess::of(program, options, &instance)
        };

        let level = match &access {
            Ok(access) if is_complete => access.level,
            // A provider may reject a placeholder even while it only validates.
            _ if !config.is_null() && has_tunnel(&options.approved) => Level::of_code(&instance),
            _ => Level::Hidden,
        };
        let keeps_credentials = level == Level::Tunnels && options.is_reviewed;
        let (redacted, placeholders) = if keeps_credentials {
            (real_settings(program, &instance), Placeholders::default())
        } else {
            hidden_settings(program, options, &instance, &mut access)
        };

        let obstacle = access.as_ref().err().cloned();
        let ApprovedAccess {
            mut grants,
            login,
            on_demand,
            unapproved,
            authority_files,
            ..
        } = access.unwrap_or_default();
        let login_files = CredentialFiles::of_login(&login, &program.root, &program.environment);
        let has_identity = grants.net.iter().any(Host::is_metadata_service);
        grants.net.retain(|host| !host.is_metadata_service());

        let uses_tunnels = level == Level::Tunnels;
        let mut rules = refusals::approval_rules(program, options, allow, config, uses_tunnels);
        rules.left_to_init = unapproved.clone();
        let egress = Egress::new(
            Arc::clone(&options.network),
            &program.name,
            instance.with_templates(&grants),
            request_limits(&options.limits),
        )
        .with_risk_of_lockout(crate::profile::of(&program.name).may_lock_out)
        .with_login(login)
        .with_approvals_on_demand(on_demand)
        .with_approval_rules(rules)
        .with_visible_variables(redacted.variables.keys().cloned().collect())
        .with_placeholders(placeholders);
        let gateway = Gateway::new(egress).map_err(|error| program.cannot_start(&error.message))?;
        if keeps_credentials && is_complete && obstacle.is_none() {
            gateway.relay_metadata(MetadataRelay {
                is_approved: has_identity,
                other_endpoints: instance.metadata_endpoints(),
                refuses_other_requests: profile::runs_scripts(&program.name),
            });
        }

        let withheld_login = if keeps_credentials || allow.net.is_some() || !options.is_reviewed {
            None
        } else {
            profile::of(&program.name).gateway.withheld_login(&instance)
        };
        Ok(Self {
            withheld_login,
            redacted,
            gateway,
            login_files,
            grants,
            unapproved,
            is_reviewed: options.is_reviewed,
            keeps_credentials,
            authority_files,
            obstacle,
        })
    }

    /// Fails if the process must not be configured. If tunnels would help, they are kept so that
    /// the user can be asked.
    pub(crate) fn check_configurable(&self) -> Result<()> {
        match self.obstacle.clone() {
            None => Ok(()),
            Some(Obstacle { reason, .. }) if reason == NOT_APPROVED => {
                Err(Error::unavailable(reason))
            }
            Some(obstacle) => Err(Error::gateway_refuses(self.ask_about(obstacle, None))),
        }
    }

    /// Offers tunnels if an error may be due to a login file of the operator that the provider
    /// does not get. The provider words its errors, so only a person can accept that.
    pub(crate) fn explain_withheld_login(&self, error: &mut ProviderDiagnostic) {
        let Some(withheld) = &self.withheld_login else {
            return;
        };
        let text = format!("{} {}", error.summary, error.detail).to_lowercase();
        if withheld.symptoms.iter().any(|words| text.contains(words)) {
            let reason = format!("The provider does not get {}", withheld.file);
            let obstacle = Obstacle::without_tunnels(&reason, &Allow::default(), &self.grants);
            let advice = self.ask_about(obstacle, Some(ApprovalRisk::ReplacesHttp));
            error.detail = format!("{}\n{advice}.", error.detail).trim().to_owned();
        }
    }

    /// Keeps the tunnels that would remove an obstacle, and returns its message.
    fn ask_about(&self, obstacle: Obstacle, risk: Option<ApprovalRisk>) -> String {
        let needs = obstacle.tunnels;
        self.gateway
            .note_missing(obstacle.reason, MissingApproval { needs, risk })
    }

    /// The approvals in the form in which they apply to this process.
    pub(crate) fn approved(&self, options: &GatewayOptions) -> Grants {
        if self.keeps_credentials {
            as_tunnels(&options.approved)
        } else {
            options.approved.clone()
        }
    }

    /// Lets through what a body needs, as far as that is approved. Returns what `init` would
    /// propose for the body and its instance, and the lock file does not approve.
    pub(crate) fn grant_for_body(
        &self,
        program: &ProviderProgram,
        allow: &Allow,
        body: TypeUse<'_>,
    ) -> Needs {
        let Some(options) = &program.gateway else {
            return Needs::default();
        };
        // This runs for every call, and most types need nothing.
        if type_needs::listed_for(&program.name, body.type_name).is_empty() {
            return self.unapproved.clone();
        }

        let needs = body.needs(&program.name, allow, &self.grants);
        // A tunnel is of no use to a process that has placeholders.
        if options.approves_type_needs && (self.keeps_credentials || !has_tunnel(&needs)) {
            self.gateway.grant(&needs);
            return self.unapproved.clone();
        }
        self.gateway.grant_on_demand(&needs);
        needs
            .beyond(&self.approved(options))
            .union(&self.unapproved)
    }

    /// Completes the result of a body whose type needs the real key.
    pub(crate) async fn complete_result(
        &self,
        program: &ProviderProgram,
        allow: &Allow,
        body: TypeUse<'_>,
        result: &mut Value,
    ) -> Result<()> {
        let listed = type_needs::listed_for(&program.name, body.type_name);
        if let Some(options) = &program.gateway
            && listed.contains(&TypeNeed::EksToken)
            && !self.keeps_credentials
        {
            let needs = body.needs(&program.name, allow, &self.grants);
            if !options.approves_type_needs {
                grants::require_approval(&needs, options).map_err(Error::gateway_refuses)?;
            }
            eks::sign_token(&self.gateway, body.config, result).await?;
        }
        Ok(())
    }
}

/// The settings of a process that logs in by itself.
fn real_settings(program: &ProviderProgram, instance: &ProviderInstance<'_>) -> RedactedSettings {
    let mut variables = granted(&program.environment, &program.name, instance.allow);
    variables.extend(QUIET_TOOLS.map(|(name, value)| (name.to_owned(), value.into())));
    let mut settings = instance.unredacted(variables);
    let service = profile::of(&program.name).gateway;
    service.adapt_to_tunnels(instance, &mut settings);
    settings
}

/// The settings of a process with placeholders in place of its credentials. If another setting has
/// a copy of a credential, `access` becomes an obstacle.
///
/// The search for copies comes after all other redaction, so that it sees the configuration as the
/// process would get it.
fn hidden_settings(
    program: &ProviderProgram,
    options: &GatewayOptions,
    instance: &ProviderInstance<'_>,
    access: &mut Result<ApprovedAccess, Obstacle>,
) -> (RedactedSettings, Placeholders) {
    let service = profile::of(&program.name).gateway;
    let environment = &program.environment;
    let variables = granted(environment, &program.name, instance.allow);
    let mut redacted = service.redact(instance, variables);

    let bound = approved_hosts(instance.asked, options);
    let placeholders = Placeholders::new(&bound, service.proposed_secrets(instance));
    placeholders.conceal_settings(instance.settings.config, &mut redacted.config);
    let variables = placeholders.variables(environment).into_iter();
    redacted
        .variables
        .extend(variables.map(|(name, value)| (name, value.into())));

    // Unreviewed code does not choose which files are read.
    let trusted = if options.is_reviewed {
        instance.asked
    } else {
        &options.approved
    };
    let anonymous = Login::default();
    let login = access.as_ref().map_or(&anonymous, |access| &access.login);
    let mut credentials = KnownCredentials::of(trusted, login, &instance.settings, environment);
    for (input, secret) in placeholders.secrets() {
        credentials.add(&secret, &input.to_string());
        redacted.variables.retain(|_, value| {
            secret.len() < MIN_HIDDEN || !value.to_string_lossy().contains(&secret)
        });
    }

    if let Some(reason) = credentials.remove_from(&mut redacted.config)
        && let Ok(approved) = access
    {
        let obstacle = if instance.needs_inspection {
            Obstacle::from(format!(
                "{reason}; remove it from the setting, or write \"placeholder\" in its place and \
                 let the host's credential in $allow add the header"
            ))
        } else {
            Obstacle::without_tunnels(&reason, instance.allow, &approved.grants)
        };
        *access = Err(obstacle);
    }
    (redacted, placeholders)
}

/// Adds to a refusal of the gateway that `init` would propose the `unapproved` needs, if there are
/// any.
pub(crate) fn suggest_init(program: &ProviderProgram, unapproved: &Needs, refusal: Error) -> Error {
    match &program.gateway {
        Some(options) if !unapproved.is_empty() => {
            let detail = format!(
                "{}\nThe code needs what pravo.lock does not approve: {unapproved}; {}.",
                refusal.detail,
                grants::how_to_approve(options)
            );
            refusal.with_detail(detail)
        }
        _ => refusal,
    }
}

/// The requested hosts whose secrets may get placeholders. For unreviewed code, those are only the
/// approved hosts, so that the code cannot learn the length of any variable that it names.
fn approved_hosts(asked: &Needs, options: &GatewayOptions) -> Grants {
    let is_approved = |host: &&Host| {
        options.is_reviewed
            || options
                .approved
                .net
                .iter()
                .any(|approved| approved.covers(host))
    };
    Grants {
        net: asked.net.iter().filter(is_approved).cloned().collect(),
        ..Grants::default()
    }
}

/// What an instance with this configuration needs to have approved.
pub(crate) fn needs(
    program: &ProviderProgram,
    allow: &Allow,
    schema: &Block,
    config: &Value,
) -> Result<Needs, String> {
    unreviewed::check_settings(program, allow, schema, config)?;
    let asked = allow.asked();
    let instance = provider_instance(program, allow, &asked, schema, config);
    let nothing = Grants::default();
    let approved = program
        .gateway
        .as_ref()
        .map_or(&nothing, |options| &options.approved);
    ServiceNeeds::of(&instance, approved)?.with_allow(allow, config, &program.environment)
}

/// The settings with sensitive values that the provider gets as they are, without a placeholder.
pub(crate) fn exposed_settings(
    program: &ProviderProgram,
    allow: &Allow,
    schema: &Block,
    config: &Value,
) -> Vec<Path> {
    let service = profile::of(&program.name).gateway;
    let asked = allow.asked();
    let instance = provider_instance(program, allow, &asked, schema, config);
    match Level::of_code(&instance) {
        Level::Hidden => service.exposed_settings(&instance),
        // The question says that such a provider sees its login.
        Level::Tunnels => Vec::new(),
    }
}

/// The command that the login of an instance runs, if its approval does not show that.
pub(crate) fn command_line(
    program: &ProviderProgram,
    allow: &Allow,
    schema: &Block,
    config: &Value,
) -> Option<Vec<String>> {
    unreviewed::check_settings(program, allow, schema, config).ok()?;
    profile::of(&program.name)
        .gateway
        .command_line(&provider_instance(
            program,
            allow,
            &allow.asked(),
            schema,
            config,
        ))
}

/// The files that the login of an instance comes from, as far as its configuration is known and
/// approved.
pub(crate) fn login_files(
    program: &ProviderProgram,
    allow: &Allow,
    schema: &Block,
    config: &Value,
) -> CredentialFiles {
    let asked = allow.asked();
    let instance = provider_instance(program, allow, &asked, schema, config);
    let ApprovedAccess { login, .. } = program
        .gateway
        .as_ref()
        .and_then(|options| ApprovedAccess::of(program, options, &instance).ok())
        .unwrap_or_default();
    let mut files = CredentialFiles::of_login(&login, &program.root, &program.environment);
    let redacted = profile::of(&program.name).gateway.redact(
        &instance,
        granted(&program.environment, &program.name, allow),
    );
    files.secrets.extend(
        redacted
            .secret_files
            .iter()
            .map(|file| program.root.join(file)),
    );
    files
}

/// Whether the code of an instance makes it log in by itself, so that it needs its credential files
/// and its certificate authorities.
pub(crate) fn keeps_credentials(
    program: &ProviderProgram,
    allow: &Allow,
    schema: &Block,
    config: &Value,
) -> bool {
    let asked = allow.asked();
    Level::of_code(&provider_instance(program, allow, &asked, schema, config)) == Level::Tunnels
}

fn provider_instance<'a>(
    program: &'a ProviderProgram,
    allow: &'a Allow,
    asked: &'a Needs,
    schema: &'a Block,
    config: &'a Value,
) -> ProviderInstance<'a> {
    // An approval to run without the gateway says nothing about HTTP.
    let nothing = Grants::default();
    let approved = match &program.gateway {
        Some(options) if !options.approves_type_needs => &options.approved,
        _ => &nothing,
    };
    ProviderInstance {
        name: &program.name,
        settings: ProviderSettings::as_granted(
            &program.environment,
            &program.name,
            allow,
            &program.root,
            config,
        ),
        schema,
        allow,
        asked,
        needs_inspection: levels::needs_inspection(&program.name, allow, approved),
        sensitive: &program.sensitive_settings,
    }
}

/// The limits for a process's requests. The number of its calls already bounds how many are in
/// flight, so the default for components would only cap the adaptive limit.
fn request_limits(limits: &Limits) -> Limits {
    limits
        .clone()
        .with_default(Limit::Requests, MAX_ADAPTIVE_LIMIT as u64)
}
