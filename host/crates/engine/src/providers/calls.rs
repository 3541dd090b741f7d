//! Provider calls and the checks on their results. Plan and apply both use these.

use std::sync::Arc;

use pravo_diag::{Diagnostic, Flag, Subcommand, codes, message};
use pravo_model::front_end::Remedy;
use pravo_model::provider::{
    self, ApplyRequest, Called, InputFiles, MoveRequest, ObservedPlan, PlanRequest, Provider,
    Reply, StoredObject, Subject as Checked,
};
use pravo_model::specification::{IgnoreChanges, Meta};
use pravo_model::{Path, Value, json};

use crate::bodies::ignore_changes::ignore_changes;
use crate::bodies::schema_check::check_config;
use crate::diagnostics::{CallPhase, Failed};
use crate::hints::origin;
use crate::proposed::proposed_new;
use crate::providers::pool::RunningProvider;
use crate::providers::repeats::ValidationKey;
use crate::providers::subject::Subject;
use crate::records::fingerprint::digest;
use crate::records::location::{AdmittedObject, LocationMismatch, ProviderSite};
use crate::records::{CurrentObject, Handle};
use crate::records::{Object, Record};
use crate::replacing::requires_replace;
use crate::shape::{Shape, brief, conforms, write_only_set};
use crate::validity::{Problem, assert_plan_valid};

/// Calls a provider about one subject, and collects the diagnostics.
pub(crate) struct ProviderCalls<'a> {
    pub(crate) provider: &'a RunningProvider,
    pub(crate) subject: &'a Subject,
    pub(crate) diagnostics: &'a mut Vec<Diagnostic>,
}

/// Identifies an object to import.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ImportKey {
    Id(String),
    Identity(Value),
}

impl ImportKey {
    pub(crate) fn of(meta: &Meta) -> Option<Self> {
        meta.import
            .clone()
            .map(Self::Id)
            .or_else(|| meta.import_identity.clone().map(Self::Identity))
    }

    /// The id, or the identity as `name=value,…`.
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Id(id) => id.clone(),
            Self::Identity(identity) => {
                let parts = identity.as_map().into_iter().flatten();
                parts
                    .map(|(name, value)| {
                        format!(
                            "{name}={}",
                            value.as_str().map_or_else(|| brief(value), str::to_owned)
                        )
                    })
                    .collect::<Vec<_>>()
                    .join(",")
            }
        }
    }
}

/// The inputs for planning one resource.
pub(crate) struct PlanInput<'a> {
    pub(crate) prior: &'a Value,
    pub(crate) handle: &'a Handle,
    /// The complete configured body.
    pub(crate) config: &'a Value,
    pub(crate) ignore: &'a IgnoreChanges,
    /// Forces a replacement, regardless of what the provider says.
    pub(crate) replace: bool,
    /// The object is left over from a failed create, so the resource is planned as if it had none.
    pub(crate) tainted: bool,
}

impl PlanInput<'_> {
    /// Whether `ignore_changes` hides a difference between the body and the object.
    pub(crate) fn ignores_something(&self, shape: Shape<'_>) -> bool {
        *self.ignore != IgnoreChanges::None
            && *ignore_changes(shape, self.ignore, self.prior, self.config) != *self.config
    }

    /// A keyed hash of everything that determines the provider's plan, used to recognise an
    /// identical request. `None` if there are unknown or write-only values, which are not kept.
    pub(crate) fn digest(&self, key: &[u8; 32], shape: Shape<'_>) -> Option<[u8; 16]> {
        let is_told = self.config.is_wholly_known() && write_only_set(shape, self.config).is_none();
        is_told.then(|| digest(key, &[&self.handle.encode()], [self.prior, self.config]))
    }
}

/// The outcome of planning one resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PlanVerdict {
    NoOp,
    Create,
    Update,
    Replace,
}

/// A planned resource.
#[derive(Debug)]
pub(crate) struct ResourcePlan {
    pub(crate) verdict: PlanVerdict,
    pub(crate) planned: Value,
    pub(crate) handle: Handle,
    pub(crate) replace_paths: Vec<Path>,
    /// The files that the provider has read to plan that object.
    pub(crate) files: Option<InputFiles>,
}

/// A provider's reply to one request for a plan.
struct PlanReply {
    planned: Value,
    requires_replace: Vec<Path>,
    handle: Handle,
    files: Option<InputFiles>,
}

impl ProviderCalls<'_> {
    /// The provider for a call about this subject.
    fn callee(&self) -> Arc<dyn Provider> {
        self.provider.at(self.subject.address())
    }

    pub(crate) fn fail(&mut self, error: Diagnostic) -> Failed {
        self.diagnostics.push(error);
        Failed
    }

    /// Fails because the provider has violated the protocol.
    fn bug(&mut self, what: &str, problems: &[Problem]) -> Failed {
        self.fail(
            self.subject
                .reporter
                .bug(self.subject.package(), what, problems),
        )
    }

    /// Checks that an object lives where the provider points.
    ///
    /// The result has the provider's private bytes for the call, and the location to store
    /// afterwards. Every call about an existing object must get its private bytes this way, so that
    /// the object never reaches a provider that points elsewhere.
    pub(crate) fn admit(&mut self, handle: &Handle) -> Result<AdmittedObject, Failed> {
        self.admit_by(ProviderSite::admit, handle)
    }

    /// Admits an object by one of the rules of [`ProviderSite`], and reports a mismatch.
    fn admit_by(
        &mut self,
        rule: fn(&ProviderSite, &Handle) -> Result<AdmittedObject, LocationMismatch>,
        handle: &Handle,
    ) -> Result<AdmittedObject, Failed> {
        // A record from Terraform's state may have an identity that this provider knows nothing
        // about.
        let is_foreign =
            !self.subject.behaviour().reads_stored_identity && handle.identity().is_some();
        let handle = if is_foreign {
            &handle.without_identity()
        } else {
            handle
        };
        rule(&self.provider.site, handle).map_err(|mismatch| {
            self.diagnostics
                .push(mismatch.about(self.subject.address()));
            Failed
        })
    }

    /// Extracts the result of a call. Fails if the provider has reported an error, has deferred the
    /// call, or has returned nothing. `what` describes the call in the past tense, for the last of
    /// these errors.
    pub(crate) fn result<T>(
        &mut self,
        phase: CallPhase,
        what: &str,
        called: Called<T>,
    ) -> Result<T, Failed> {
        if let Some(reason) = called.as_ref().ok().and_then(Reply::deferral)
            && self.provider.call_facts().may_defer
        {
            self.diagnostics
                .push(self.subject.reporter.deferred(reason));
            return Err(Failed);
        }
        self.subject.reporter.required(
            self.subject.package(),
            phase,
            what,
            called,
            self.diagnostics,
        )
    }

    /// Converts the object of a record that has a different type.
    pub(crate) async fn convert(
        &mut self,
        record: &Record,
        object: &Object,
    ) -> Result<CurrentObject, Failed> {
        let stored = StoredObject {
            type_name: record.type_name.clone(),
            version: object.schema_version,
            json: object.attributes.clone(),
        };
        // A location from a different provider cannot be compared, because providers name its parts
        // differently.
        let is_same_provider = record.binding.package == self.subject.package();
        let admitted = if is_same_provider {
            self.admit_by(ProviderSite::admit_with_any_login, &object.handle)?
        } else {
            self.admit(&object.handle.without_location())?
        };
        let source = MoveRequest {
            package: record.binding.package.clone(),
            stored,
            private: admitted.private.clone(),
        };

        let called = self
            .callee()
            .move_state(&self.subject.type_name, &source)
            .await;
        let moved = self.result(CallPhase::Move, "converted a record", called)?;
        if moved.value.is_null() {
            return Err(self.bug("the provider converted a record to null", &[]));
        }
        self.check_known(
            &moved.value,
            "converted a record to an object that does not match its schema",
        )?;
        self.subject.announce_secrets(&moved.value);

        // Only a read can confirm another login.
        let mut converted = admitted.object(moved);
        converted.handle.keep_unfinished(&object.handle);
        if is_same_provider && self.login_change(&object.handle).is_some() {
            converted.handle.relocate(object.handle.location());
        }
        Ok(converted)
    }

    /// Has the provider validate the configuration of an action.
    pub(crate) async fn validate_action(&mut self, config: &Value) -> Result<(), Failed> {
        let called = self
            .provider
            .validate_action(
                &self.subject.type_name,
                &self.subject.shape().complete(config),
            )
            .await;
        self.subject
            .reporter
            .optional(CallPhase::Action, called, self.diagnostics)
            .map(drop)
    }

    /// Validates and plans an action.
    pub(crate) async fn plan_action(&mut self, config: &Value) -> Result<(), Failed> {
        let called = self
            .callee()
            .plan_action(
                &self.subject.type_name,
                &self.subject.shape().complete(config),
            )
            .await;
        self.result(CallPhase::Action, "planned an action", called)
    }

    /// Upgrades a stored object to the current schema.
    pub(crate) async fn upgrade(&mut self, object: &Object) -> Result<Value, Failed> {
        let current = self.subject.schema().version;
        if object.schema_version > current {
            let address = self.subject.address();
            let text = format!(
                "{address}: the record was written by a newer version of the provider (its schema \
                 version is {}, but this provider supports up to {current})",
                object.schema_version
            );
            self.diagnostics
                .push(Diagnostic::error(codes::PROVIDER_OLDER, text).with_help(
                message!(
                    "if a colleague has upgraded the provider, pull their pravo.lock and run {}; \
                         otherwise, allow the newer version in the code and run {}",
                    Subcommand::Init,
                    Subcommand::Init.with_flag(Flag::Upgrade)
                ),
            ));
            return Err(Failed);
        }

        if object.schema_version == current
            && self.subject.features().skips_upgrade
            && let Ok(value) = json::decode_bytes(&object.attributes, self.subject.value_type())
        {
            return Ok(value);
        }

        let stored = StoredObject {
            type_name: self.subject.type_name.to_string(),
            version: object.schema_version,
            json: object.attributes.clone(),
        };
        let called = self.provider.upgrade(&stored).await;
        let value = self.result(CallPhase::Upgrade, "upgraded a record", called)?;
        self.check_known(
            &value,
            "upgraded a record to an object that does not match its schema",
        )?;
        self.subject.announce_secrets(&value);
        Ok(value)
    }

    /// Checks that an object from the provider matches the schema, is wholly known and has no
    /// write-only value. `what` says what the provider has done otherwise.
    fn check_known(&mut self, value: &Value, what: &str) -> Result<(), Failed> {
        let mut problems = Vec::new();
        if !conforms(value, self.subject.value_type()) {
            problems.push(Problem::new(
                &Path::root(),
                "its type does not match the schema",
            ));
        }
        if !value.is_wholly_known() {
            problems.push(Problem::new(&Path::root(), "it contains unknown values"));
        }
        if let Some(name) = write_only_set(self.subject.shape(), value) {
            problems.push(Problem::new(
                &Path::attribute(name),
                "a write-only attribute must be null",
            ));
        }
        if problems.is_empty() {
            Ok(())
        } else {
            Err(self.bug(&format!("the provider {what}"), &problems))
        }
    }

    /// Reads the object. The result is null if it is gone.
    ///
    /// A missing object is an error instead at an address that the user has not confirmed, because
    /// the server there may be an outdated copy.
    pub(crate) async fn read(&mut self, object: CurrentObject) -> Result<CurrentObject, Failed> {
        let admitted = self.admit(&object.handle)?;
        self.read_admitted(object, &admitted).await
    }

    /// Like [`Self::read`], but the provider may have another login than the record. It then fails
    /// if the object is missing, or if another object has its name. The caller has to judge any
    /// other difference before the result is stored.
    pub(crate) async fn read_with_any_login(
        &mut self,
        object: CurrentObject,
    ) -> Result<CurrentObject, Failed> {
        let Some(change) = self.login_change(&object.handle) else {
            return self.read(object).await;
        };
        let admitted = self.admit_by(ProviderSite::admit_with_any_login, &object.handle)?;
        let recorded = object.value.clone();
        let found = self.read_admitted(object, &admitted).await?;
        if found.value.is_null() || origin::is_namesake(&recorded, &found.value) {
            return Err(
                self.fail(LocationMismatch::of_login(&change).about(self.subject.address()))
            );
        }
        Ok(found)
    }

    /// How the provider's login differs from that of an object. See [`ProviderSite::login_change`].
    pub(crate) fn login_change(&self, handle: &Handle) -> Option<String> {
        self.provider.site.login_change(handle.location()?)
    }

    async fn read_admitted(
        &mut self,
        object: CurrentObject,
        admitted: &AdmittedObject,
    ) -> Result<CurrentObject, Failed> {
        let CurrentObject { value, handle } = object;
        let may_be_gone = self.provider.site.check_deletion(&handle);
        let object = provider::CurrentObject {
            value,
            private: admitted.private.clone(),
        };
        let called = self
            .callee()
            .read(&self.subject.type_name, std::slice::from_ref(&object))
            .await;
        let called = called.map(single_reply);
        let read = self.result(CallPhase::Read, "read an object", called)?;
        self.check_known(&read.value, "read an object that does not match its schema")?;
        if read.value.is_null() {
            may_be_gone.map_err(|mismatch| self.fail(mismatch.about(self.subject.address())))?;
        }

        let mut found = admitted.object(read);
        found.handle.keep_unfinished(&handle);
        Ok(found)
    }

    /// Reads a stored object. Returns its recorded value in the current schema, and the current
    /// object.
    pub(crate) async fn refresh(
        &mut self,
        object: &Object,
    ) -> Result<(Value, CurrentObject), Failed> {
        let recorded = self.upgrade(object).await?;
        let current = self
            .read(CurrentObject {
                value: recorded.clone(),
                handle: object.handle.clone(),
            })
            .await?;
        Ok((recorded, current))
    }

    /// Finds an existing object and reads it.
    pub(crate) async fn import(&mut self, key: &ImportKey) -> Result<CurrentObject, Failed> {
        let (by, called) = match key {
            ImportKey::Id(id) => (
                "id",
                self.callee().import(&self.subject.type_name, id).await,
            ),
            ImportKey::Identity(identity) => (
                "identity",
                self.callee()
                    .import_identity(&self.subject.type_name, identity)
                    .await,
            ),
        };

        let found = self.result(CallPhase::Import, "imported an object", called)?;
        let found = self.admit(Handle::NONE)?.object(found);
        let read = if found.value.is_null() {
            found
        } else {
            self.read(found).await?
        };

        if read.value.is_null() {
            let address = self.subject.address();
            let text = format!(
                "{address}: there is no object with the {by} {:?} to import",
                key.text()
            );
            self.diagnostics.push(
                Diagnostic::error("import.absent", text)
                    .with_detail("pravo cannot import non-existent remote objects.")
                    .with_path(format!("{address}.$import"))
                    .with_help(format!(
                        "correct {}, or remove it to create the object",
                        self.subject.language.spell(Remedy::Import)
                    )),
            );
            return Err(Failed);
        }
        Ok(read)
    }

    /// Validates a body against the schema and then with the provider. Returns the completed body.
    pub(crate) async fn validate(&mut self, config: &Value) -> Result<Value, Failed> {
        let problems = check_config(self.subject.shape(), config);
        if !problems.is_empty() {
            self.diagnostics.extend(
                problems
                    .iter()
                    .map(|problem| self.subject.reporter.misconfigured(problem)),
            );
            return Err(Failed);
        }

        let complete = self.subject.shape().complete(config);
        self.check_storable(&complete)?;
        let validation = ValidationKey::of(self.subject, &complete);
        if self.provider.repeats.has_passed(&validation) {
            return Ok(complete);
        }
        let checked = Checked::Body(self.subject.kind, &self.subject.type_name);
        let called = self.provider.validate(checked, &complete).await;
        if called
            .as_ref()
            .is_ok_and(|reply| reply.diagnostics.is_empty())
        {
            self.provider.repeats.add_passed(validation);
        }
        self.subject
            .reporter
            .optional(CallPhase::Validate, called, self.diagnostics)?;
        Ok(complete)
    }

    /// Plans a resource, and decides whether it is created, updated, replaced or left alone. For a
    /// replacement, the result describes the new object.
    ///
    /// A null `prior` gives a create. Otherwise the provider first plans an update, and is asked
    /// again without the prior object if that needs a replacement. The plans of Terraform's old SDK
    /// are not checked against the configuration, because they may deviate from it.
    pub(crate) async fn plan(&mut self, input: &PlanInput<'_>) -> Result<ResourcePlan, Failed> {
        let shape = self.subject.shape();

        // A dry run of the update is skipped, because the service rejecting it may be the very
        // reason for `--replace`.
        let is_dry_run = !input.prior.is_null() && self.subject.behaviour().plans_by_dry_run;
        if input.tainted || (input.replace && is_dry_run) {
            // The handle tells a dry run that the existing object is the one that is replaced.
            let handle = if is_dry_run {
                input.handle
            } else {
                Handle::NONE
            };
            let planned = self.plan_once(&Value::Null, input.config, handle).await?;
            return Ok(ResourcePlan {
                verdict: PlanVerdict::Replace,
                planned: planned.planned,
                handle: planned.handle,
                files: planned.files,
                replace_paths: Vec::new(),
            });
        }

        let config = ignore_changes(shape, input.ignore, input.prior, input.config);
        let mut first = self.plan_once(input.prior, &config, input.handle).await?;
        if self
            .provider
            .call_facts()
            .uses_old_sdk(&self.subject.type_name)
        {
            // The old SDK fills in defaults, even for ignored attributes.
            first.planned = match input.ignore {
                IgnoreChanges::All if !input.prior.is_null() => input.prior.clone(),
                ignore => ignore_changes(shape, ignore, input.prior, &first.planned).into_owned(),
            };
        } else {
            let problems = assert_plan_valid(shape, input.prior, &config, &first.planned);
            if !problems.is_empty() {
                return Err(self.bug(
                    "the provider planned something that contradicts the configuration",
                    &problems,
                ));
            }
        }

        let replace_paths =
            requires_replace(shape, input.prior, &first.planned, &first.requires_replace).map_err(
                |path| {
                    self.bug(
                        "the provider reported an attribute that does not exist",
                        &[Problem::new(&path, "it forces a replacement")],
                    )
                },
            )?;
        let verdict = match input.prior {
            Value::Null => PlanVerdict::Create,
            _ if input.replace || !replace_paths.is_empty() => PlanVerdict::Replace,
            prior if first.planned == *prior => PlanVerdict::NoOp,
            _ => PlanVerdict::Update,
        };
        if verdict != PlanVerdict::Replace {
            return Ok(ResourcePlan {
                verdict,
                planned: first.planned,
                handle: first.handle,
                files: first.files,
                replace_paths,
            });
        }

        // The second pass plans the new object. Nothing is carried over from the old one, and
        // nothing is ignored.
        let second = self
            .plan_once(&Value::Null, input.config, &first.handle)
            .await?;
        Ok(ResourcePlan {
            verdict,
            planned: second.planned,
            handle: second.handle,
            files: second.files.or(first.files),
            replace_paths,
        })
    }

    /// Asks the provider for one plan, and checks that the planned object matches the schema.
    async fn plan_once(
        &mut self,
        prior: &Value,
        config: &Value,
        handle: &Handle,
    ) -> Result<PlanReply, Failed> {
        let shape = self.subject.shape();
        let proposed = proposed_new(shape, prior, config);
        let planned = self.request_plan(prior, config, proposed, handle).await?;

        let mut problems = Vec::new();
        if planned.planned.is_null() || !conforms(&planned.planned, self.subject.value_type()) {
            problems.push(Problem::new(
                &Path::root(),
                "its type does not match the schema",
            ));
        }
        if let Some(name) = write_only_set(shape, &planned.planned) {
            problems.push(Problem::new(
                &Path::attribute(name),
                "a write-only attribute must be null in a plan",
            ));
        }
        if problems.is_empty() {
            self.check_storable(&planned.planned)?;
            Ok(planned)
        } else {
            Err(self.bug(
                "the provider planned an object that does not match its schema",
                &problems,
            ))
        }
    }

    /// Refuses a body or a planned object that the state could not store after the change.
    fn check_storable(&mut self, object: &Value) -> Result<(), Failed> {
        self.subject
            .check_storable(object)
            .map_err(|error| self.fail(error))
    }

    /// Sends one plan request to the provider, unless the reply to an equal request can be reused.
    /// The reply is not checked against the schema.
    async fn request_plan(
        &mut self,
        prior: &Value,
        config: &Value,
        proposed: Value,
        handle: &Handle,
    ) -> Result<PlanReply, Failed> {
        let admitted = self.admit(handle)?;
        let request = PlanRequest {
            prior: prior.clone(),
            config: config.clone(),
            proposed,
            private: admitted.private.clone(),
        };

        let repeats = &self.provider.repeats;
        let subject = self.subject;
        let ObservedPlan {
            object: planned,
            files,
        } = match repeats.preview(subject, &request) {
            Some(object) => ObservedPlan {
                object,
                files: None,
            },
            None => {
                let called = self
                    .callee()
                    .plan_observed(&subject.type_name, std::slice::from_ref(&request))
                    .await
                    .map(single_reply);
                let is_clean = called
                    .as_ref()
                    .is_ok_and(|reply| reply.diagnostics.is_empty());
                let planned = self.result(CallPhase::Plan, "planned an object", called)?;
                if is_clean && planned.files.is_none() {
                    repeats.add_preview(subject, request, &planned.object);
                }
                planned
            }
        };

        // The paths are stored in plain text, so they are not listed if one contains a secret.
        let files = files.map(|files| {
            let mut paths = files.queries.iter().map(|query| query.path());
            if paths.any(|path| subject.reporter.redact(path) != path) {
                InputFiles::unlisted()
            } else {
                files
            }
        });
        Ok(PlanReply {
            files,
            planned: planned.planned,
            requires_replace: planned.requires_replace,
            handle: admitted.locate(planned.private),
        })
    }

    /// Asks the provider whether an object may be deleted, for types that want to be asked. Returns
    /// the private bytes for the delete, or `None` if the object is to be kept.
    pub(crate) async fn plan_destroy(
        &mut self,
        prior: &Value,
        handle: &Handle,
    ) -> Result<Option<Handle>, Failed> {
        let planned = self
            .request_plan(prior, &Value::Null, Value::Null, handle)
            .await?;
        match planned.planned {
            Value::Null => Ok(Some(planned.handle)),
            _ if self.subject.features().may_keep => Ok(None),
            _ => Err(self.bug(
                "the provider planned an object when it was asked to plan a deletion",
                &[],
            )),
        }
    }

    /// Has the provider mark an imported object as this project's. Returns its new handle.
    pub(crate) async fn mark_import(&mut self, object: &Object) -> Result<Handle, Failed> {
        let admitted = self.admit(&object.handle)?;
        let value = self.upgrade(object).await?;
        let request = ApplyRequest {
            prior: value.clone(),
            planned: value.clone(),
            config: value,
            private: admitted.private.clone(),
        };
        let called = self
            .callee()
            .apply(&self.subject.type_name, &request, Arc::new(|_| {}))
            .await;
        Ok(admitted.locate(
            self.result(CallPhase::Apply, "marked an object", called)?
                .private,
        ))
    }

    /// Reads a data source.
    pub(crate) async fn read_data(&mut self, config: &Value) -> Result<Value, Failed> {
        let value = self.read_forecast(config).await?;
        self.check_known(&value, "read a data source that does not match its schema")?;
        Ok(value)
    }

    /// Like [`Self::read_data`], for a provider whose result may contain unknown values.
    pub(crate) async fn read_forecast(&mut self, config: &Value) -> Result<Value, Failed> {
        let complete = self.validate(config).await?;
        let called = self
            .callee()
            .read_data(&self.subject.type_name, &complete)
            .await;
        let value = self.result(CallPhase::Read, "read a data source", called)?;
        if value.is_null() {
            return Err(self.bug("the provider read a data source as null", &[]));
        }
        Ok(value)
    }
}

/// The single reply to a single request. It is empty if the provider returned a different number of
/// replies.
fn single_reply<T>(mut replies: Vec<Reply<T>>) -> Reply<T> {
    if replies.len() == 1
        && let Some(reply) = replies.pop()
    {
        return reply;
    }
    Reply {
        value: None,
        diagnostics: Vec::new(),
    }
}
