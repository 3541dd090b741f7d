//! Plans changes.

use pravo_model::contract::proposed::proposed_new;
use pravo_model::contract::validity::assert_plan_valid;
use pravo_model::provider::{PlanRequest, PlannedObject, ProviderFailure, Reply};
use pravo_model::specification::Kind;

use super::{WasmProvider, call_configured, top_level_attribute};
use crate::bindings::types;
use crate::files::InputRecorder;
use crate::pool::GuestCall;

impl WasmProvider {
    /// Plans objects, and adds the files that the guest reads to `inputs`. If an object would be
    /// replaced because its record lacks a [default](crate::defaults), it is planned again with
    /// that default.
    pub(super) async fn plan_objects(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
        inputs: Option<&InputRecorder>,
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        let mut replies = self.call_plan(type_name, requests, inputs).await?;
        let typed = self.typed_schema().await?;
        let Some(schema) = typed.schema.get(Kind::Resource, type_name) else {
            return Ok(replies);
        };

        let shape = (&schema.block).into();
        for (reply, request) in replies.iter_mut().zip(requests) {
            let PlanRequest { prior, config, .. } = request;
            let Some(plan) = reply
                .value
                .as_ref()
                .filter(|plan| !plan.requires_replace.is_empty())
            else {
                continue;
            };

            let replaces = |name: &str| {
                plan.requires_replace
                    .iter()
                    .any(|path| top_level_attribute(path) == Some(name))
            };
            let mut defaults = typed.defaults.get(type_name).cloned().unwrap_or_default();
            defaults.add_unstated(shape, config, &plan.planned, typed.terraform.is_some());
            let Some(filled) = defaults.fill(prior, &replaces) else {
                continue;
            };

            let request = [PlanRequest {
                proposed: proposed_new(shape, &filled, config),
                prior: filled.clone(),
                ..request.clone()
            }];
            if let Some(again) = self.call_plan(type_name, &request, inputs).await?.pop() {
                *reply = again;
            }

            // The type may have no update, so the default alone is no change either.
            if let Some(plan) = &mut reply.value
                && plan.planned == filled
                && assert_plan_valid(shape, prior, config, prior).is_empty()
            {
                plan.planned = prior.clone();
            }
        }
        Ok(replies)
    }

    async fn call_plan(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
        inputs: Option<&InputRecorder>,
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        let operation = format!("plan {type_name}");
        let typed = self.typed_schema().await?;
        let object_type = self.object_type(&operation, &typed, Kind::Resource, type_name)?;
        let encoded = |request: &PlanRequest| {
            Ok(types::PlanRequest {
                prior: self.encode(&operation, &request.prior, object_type.kind)?,
                config: self.encode(&operation, &request.config, object_type.kind)?,
                proposed: self.encode(&operation, &request.proposed, object_type.kind)?,
                private: request.private.clone(),
            })
        };
        let encoded: Vec<_> = requests
            .iter()
            .map(encoded)
            .collect::<Result<_, ProviderFailure>>()?;

        let name = type_name.to_owned();
        let plan: GuestCall<_> = call_configured!(call_plan, &name, &encoded);
        let inputs = inputs.cloned();
        // What an instance reads to configure itself is not an input of this resource.
        let run: GuestCall<_> = Box::new(move |ready| {
            ready.store.data_mut().call.inputs = inputs;
            plan(ready)
        });

        let answers = self.call_configured(&operation, run).await?;
        let answers = self.check_answer_count(&operation, requests.len(), answers)?;
        answers
            .into_iter()
            .zip(requests)
            .map(|(answer, sent)| {
                self.decode_planned(
                    &operation,
                    object_type,
                    &[&sent.config, &sent.prior],
                    answer,
                )
            })
            .collect()
    }
}
