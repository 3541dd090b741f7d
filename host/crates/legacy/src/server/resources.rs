//! The methods for resources. Terraform checks plans and results itself, so these only have to say
//! truthfully what a failure has left behind.

use std::sync::Arc;

use pravo_model::contract::replacing::requires_replace;
use pravo_model::contract::shape::{each, known_part_or_prior, without_write_only};
use pravo_model::provider::{
    self, CurrentObject, ObservedApply, PlannedObject, Provider, ProviderFailure, Reply,
    StoredObject,
};
use pravo_model::schema::{Block, Kind, fill_blocks};
use pravo_model::{Path, Value};

use super::diagnostics::{self, CallReport, Failed, Outcome};
use super::service::{DEFERRED, PluginService, ServedType};
use crate::proto::*;

impl PluginService {
    pub(super) async fn upgrade(&self, request: UpgradeRequest) -> ValueResponse {
        let mut report = self.begin();
        let value = async {
            let served = self.resource_type(&request.type_name, &mut report).await?;
            let stored = StoredObject {
                type_name: request.type_name,
                version: request.version.try_into().unwrap_or_default(),
                json: request.raw.unwrap_or_default().json,
            };
            let provider = self.provider(&mut report).await?;
            let mut values = served.values();
            values.hide_stored(&stored.json, &mut report);
            let upgraded = report.value(provider.upgrade(&stored).await)?;
            values.collect_stored(&stored.json);
            values.encode(&served.storable(&upgraded), &mut report)
        };
        ValueResponse {
            value: value.await.ok(),
            diagnostics: self.conclude(report),
            deferred: None,
        }
    }

    pub(super) async fn move_state(&self, request: MoveRequest) -> MoveResponse {
        let mut report = self.begin();
        let name = &request.target_type_name;
        let source = provider::MoveRequest {
            package: request.source_provider_address,
            stored: StoredObject {
                type_name: request.source_type_name,
                version: request.source_schema_version.try_into().unwrap_or_default(),
                json: request.source_state.unwrap_or_default().json,
            },
            private: request.source_private,
        };
        let response: Outcome<_> = async {
            let served = self.resource_type(name, &mut report).await?;
            let provider = self.provider(&mut report).await?;
            let mut values = served.values();
            values.hide_stored(&source.stored.json, &mut report);
            let moved = report.value(provider.move_state(name, &source).await)?;
            values.collect_stored(&source.stored.json);
            Ok(MoveResponse {
                target_state: Some(values.encode(&served.storable(&moved.value), &mut report)?),
                target_private: moved.private,
                ..Default::default()
            })
        }
        .await;
        MoveResponse {
            diagnostics: self.conclude(report),
            ..response.unwrap_or_default()
        }
    }

    /// Refreshes an object. If that fails or is deferred, the response has the object as it was.
    pub(super) async fn read(&self, request: ReadRequest) -> ReadResponse {
        let mut report = self.begin();
        let name = &request.type_name;
        let unchanged = ReadResponse {
            new_state: request.current_state.clone(),
            private: request.private.clone(),
            ..Default::default()
        };
        let response: Outcome<_> = async {
            let served = self.resource_type(name, &mut report).await?;
            let Some(provider) = self.configured(&mut report).await? else {
                return Ok(ReadResponse {
                    deferred: DEFERRED,
                    ..unchanged.clone()
                });
            };
            let mut values = served.values();
            let current = [CurrentObject {
                value: values.decode(request.current_state.as_ref(), &mut report)?,
                private: request.private.clone(),
            }];
            let found = only_value(provider.read(name, &current).await, &mut report)?;
            Ok(ReadResponse {
                new_state: Some(values.encode(&served.storable(&found.value), &mut report)?),
                private: found.private,
                ..Default::default()
            })
        }
        .await;
        ReadResponse {
            diagnostics: self.conclude(report),
            ..response.unwrap_or(unchanged)
        }
    }

    /// Imports an object by its ID. While the provider's settings are unknown, the import is
    /// deferred.
    pub(super) async fn import(&self, request: ImportRequest) -> ImportResponse {
        let mut report = self.begin();
        let name = &request.type_name;
        let response: Outcome<_> = async {
            let served = self.resource_type(name, &mut report).await?;
            let (found, deferred) = match self.configured(&mut report).await? {
                Some(provider) => (
                    report.value(provider.import(name, &request.id).await)?,
                    None,
                ),
                None => {
                    let unknown = CurrentObject {
                        value: Value::Unknown,
                        private: Vec::new(),
                    };
                    (unknown, DEFERRED)
                }
            };

            if found.value.is_null() {
                let summary = format!("there is no {name} with the ID {:?}", request.id);
                return Err(report.error(summary, "Check the ID and the provider's settings."));
            }

            let state = served.storable(&found.value);
            let imported = ImportedResource {
                type_name: name.clone(),
                state: Some(served.values().encode(&state, &mut report)?),
                private: found.private,
                identity: None,
            };
            Ok(ImportResponse {
                resources: vec![imported],
                deferred,
                diagnostics: Vec::new(),
            })
        }
        .await;
        ImportResponse {
            diagnostics: self.conclude(report),
            ..response.unwrap_or_default()
        }
    }

    pub(super) async fn plan(&self, request: PlanRequest) -> PlanResponse {
        let mut report = self.begin();
        let response = self.plan_change(request, &mut report).await;
        PlanResponse {
            diagnostics: self.conclude(report),
            ..response.unwrap_or_default()
        }
    }

    /// Plans the change of one object. The provider is not asked while its settings are unknown,
    /// nor for a deletion unless it wants to plan those.
    ///
    /// A null `prior` means a create, and a null `proposed` a deletion. While the settings are
    /// unknown, a client that allows deferrals is told to ask again. For any other client only a
    /// create can be planned, with its computed attributes unknown, and everything else fails.
    async fn plan_change(
        &self,
        message: PlanRequest,
        report: &mut CallReport,
    ) -> Outcome<PlanResponse> {
        let name = &message.type_name;
        let served = self.resource_type(name, report).await?;
        let mut values = served.values();
        let request = provider::PlanRequest {
            config: values.decode(message.config.as_ref(), report)?,
            prior: values.decode(message.prior_state.as_ref(), report)?,
            proposed: values.decode(message.proposed_new_state.as_ref(), report)?,
            private: message.prior_private.clone(),
        };
        let as_proposed = |deferred| PlanResponse {
            planned_state: message.proposed_new_state.clone(),
            planned_private: message.prior_private.clone(),
            deferred,
            ..Default::default()
        };

        let is_deletion = request.proposed.is_null();
        if self.has_unknown_settings() && request.prior.is_null() && !is_deletion {
            // Terraform plans the object again in the apply, when the settings are known.
            let provider = self.provider(report).await?;
            // A component says with its schema which SDK it uses.
            report.check(provider.schema().await)?;
            let legacy_type_system = provider.call_facts().uses_old_sdk(name);
            let mut planned = served.placeholder(&request.config);
            if legacy_type_system {
                planned = with_unknown_defaults(&served.schema.block, &planned);
            }
            return Ok(PlanResponse {
                planned_state: Some(values.encode(&served.storable(&planned), report)?),
                legacy_type_system,
                ..Default::default()
            });
        }

        // `None` means that Terraform has agreed to plan the object later.
        let provider = match self.configured(report).await? {
            Some(_) if is_deletion && !served.schema.plans_destroy => return Ok(as_proposed(None)),
            Some(provider) => provider,
            None if is_deletion => return Ok(as_proposed(DEFERRED)),
            None => {
                let planned = served.storable(&served.placeholder(&request.config));
                return Ok(PlanResponse {
                    planned_state: Some(values.encode(&planned, report)?),
                    ..as_proposed(DEFERRED)
                });
            }
        };

        let replies = provider.plan(name, std::slice::from_ref(&request)).await;
        let plan = only_value(replies, report)?;
        let replacing = served.replacing(&request.prior, &plan, report)?;
        let planned = served.without_forecasts(&request, served.storable(&plan.planned));
        let paths = replacing
            .iter()
            .map(|path| diagnostics::path(path, &served.kind));
        Ok(PlanResponse {
            // Encoding it again could give a dynamic value another type, which would be a change.
            planned_state: if planned == request.prior {
                message.prior_state
            } else {
                Some(values.encode(&planned, report)?)
            },
            requires_replace: paths.collect(),
            planned_private: plan.private,
            legacy_type_system: provider.call_facts().uses_old_sdk(name),
            ..Default::default()
        })
    }

    pub(super) async fn apply(&self, request: ApplyRequest) -> ApplyResponse {
        let mut report = self.begin();
        let response = self.apply_change(&request, &mut report).await;
        ApplyResponse {
            diagnostics: self.conclude(report),
            ..response.unwrap_or_else(|Failed| ApplyResponse {
                new_state: request.prior_state,
                private: request.planned_private,
                ..Default::default()
            })
        }
    }

    /// Applies the change of one object. If this returns an error, Terraform keeps the record as it
    /// was.
    ///
    /// With `Ok`, Terraform records the returned object even if `report` has errors. So `Err` is
    /// the way to keep a new object out of the state, and the user is then told to look for it if
    /// it may exist.
    async fn apply_change(
        &self,
        message: &ApplyRequest,
        report: &mut CallReport,
    ) -> Outcome<ApplyResponse> {
        let name = &message.type_name;
        let served = self.resource_type(name, report).await?;
        let Some(provider) = self.configured(report).await? else {
            return Err(report.error("the provider's settings are not known yet", ""));
        };
        let mut values = served.values();
        let request = provider::ApplyRequest {
            planned: values.decode(message.planned_state.as_ref(), report)?,
            config: values.decode(message.config.as_ref(), report)?,
            prior: values.decode(message.prior_state.as_ref(), report)?,
            private: message.planned_private.clone(),
        };

        let failed_create = |report: &mut CallReport| {
            if request.prior.is_null() && !served.is_self_contained {
                served.report_uncertain_create(name, report);
            }
            Failed
        };
        let applied = self.apply_in_turn(&*provider, name, &request).await;
        let observed = report
            .check(applied)
            .map_err(|Failed| failed_create(report))?;

        let may_have_existed = observed.has_configured_identity;
        let reply = observed.into_reply();
        report.diagnostics.extend(reply.diagnostics);
        if may_have_existed && report.has_errors() {
            // Terraform would taint the object, and destroy it in the next apply.
            return Err(report.error(
                format!("this {name} is not in the state, because it may have existed before"),
                "Look for it before you apply again. If this apply has created it, import it or \
                 delete it.",
            ));
        }

        let object = match reply.value {
            Some(object) if !object.value.is_null() || !report.has_errors() => object,
            _ if report.has_errors() => return Err(Failed),
            _ => return Err(report.bug("it applied a plan without a result")),
        };
        // With an error, this is what a change has done so far. Terraform records that, and marks a
        // new object as tainted.
        let value = if report.has_errors() {
            known_part_or_prior(&object.value, &request.prior)
        } else {
            object.value
        };
        let encoded = values.encode(&served.storable(&value), report);
        Ok(ApplyResponse {
            new_state: Some(encoded.map_err(|Failed| failed_create(report))?),
            private: object.private,
            legacy_type_system: provider.call_facts().uses_old_sdk(name),
            ..Default::default()
        })
    }

    /// Applies a change while holding the lock on changes, which is exclusive if the provider
    /// applies only one at a time.
    async fn apply_in_turn(
        &self,
        provider: &dyn Provider,
        name: &str,
        request: &provider::ApplyRequest,
    ) -> Result<ObservedApply, ProviderFailure> {
        let (_alone, _among_others) = if provider.call_facts().applies_serially {
            (Some(self.changes.write().await), None)
        } else {
            (None, Some(self.changes.read().await))
        };
        let progress = Arc::new(|message: &str| tracing::info!("{message}"));
        provider.apply_observed(name, request, progress).await
    }

    async fn resource_type(&self, name: &str, report: &mut CallReport) -> Outcome<Arc<ServedType>> {
        self.served_type(Kind::Resource, name, report).await
    }
}

impl ServedType {
    /// A copy of an object as Terraform may store it: without write-only values, and with every
    /// block present.
    fn storable(&self, object: &Value) -> Value {
        let mut object = without_write_only((&self.schema.block).into(), object);
        fill_blocks(&mut object, &self.schema.block);
        object
    }

    /// The paths whose change requires the object to be replaced. Fails if the provider names a
    /// path that does not exist.
    fn replacing(
        &self,
        prior: &Value,
        plan: &PlannedObject,
        report: &mut CallReport,
    ) -> Outcome<Vec<Path>> {
        let shape = (&self.schema.block).into();
        requires_replace(shape, prior, &plan.planned, &plan.requires_replace).map_err(|path| {
            report.bug(&format!(
                "it wants a replacement for {path}, which does not exist"
            ))
        })
    }

    /// Removes the planned values of the volatile attributes that are not configured. They are only
    /// forecasts, and Terraform would take them for promises. The attributes keep their prior
    /// values if nothing else changes, and become unknown otherwise.
    pub(super) fn without_forecasts(
        &self,
        request: &provider::PlanRequest,
        planned: Value,
    ) -> Value {
        let with = |value: &dyn Fn(&str) -> Value| {
            let mut object = planned.clone();
            if let Value::Map(entries) = &mut object {
                for name in &self.schema.volatile {
                    if request.config.attribute(name).is_null() {
                        entries.insert(name.clone(), value(name));
                    }
                }
            }
            object
        };
        if self.schema.volatile.is_empty() {
            planned
        } else if with(&|name| request.prior.attribute(name).clone()) == request.prior {
            request.prior.clone()
        } else {
            with(&|_| Value::Unknown)
        }
    }

    /// Adds an error that tells the user to look for an object whose create has failed. Terraform
    /// cannot record that an object may exist, and its next apply would create another.
    fn report_uncertain_create(&self, name: &str, report: &mut CallReport) {
        let advice = if self.schema.repeatable {
            "Creating it again does no harm, so run the apply again."
        } else {
            "Look for it before you apply again. If it exists, import it or delete it; otherwise \
             the next apply may create a second one."
        };
        report.error(
            format!("this {name} may have been created, but it is not in the state"),
            format!("The provider failed after it may have changed something. {advice}"),
        );
    }
}

/// Makes every null attribute of an object unknown. Terraform's old SDK may give a default to any
/// attribute that is not set, even if it is not computed.
fn with_unknown_defaults(block: &Block, object: &Value) -> Value {
    let mut object = object.clone();
    if let Value::Map(entries) = &mut object {
        for (name, value) in entries.iter_mut() {
            if let Some(nested) = block.blocks.get(name) {
                *value = each(nested.nesting, value, |inner| {
                    with_unknown_defaults(&nested.block, inner)
                });
            } else if value.is_null() {
                *value = Value::Unknown;
            }
        }
    }
    object
}

/// The value of the reply to a call about one object.
fn only_value<T>(
    replies: Result<Vec<Reply<T>>, ProviderFailure>,
    report: &mut CallReport,
) -> Outcome<T> {
    match report.check(replies)?.pop() {
        Some(reply) => report.value(Ok(reply)),
        None => Err(report.bug("it has no result for the object")),
    }
}
