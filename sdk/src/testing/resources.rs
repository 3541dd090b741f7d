//! The steps of a resource's lifecycle in a [`Lab`].

use pravo_model::Value;
use pravo_model::contract::compatible::assert_resource_compatible;
use pravo_model::contract::proposed::proposed_new;
use pravo_model::contract::replacing::requires_replace;
use pravo_model::contract::shape::Shape;
use pravo_model::contract::validity::{Problem, assert_plan_valid};
use pravo_model::provider::{
    ApplyRequest, CurrentObject, PlanRequest, PlannedObject, Reply, StoredObject,
};

use super::Lab;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};
use crate::provider::{Kind, only_reply};

const INVALID_PLAN: &str = "Provider produced an invalid plan";

impl Lab {
    /// Validates and plans. `prior` is null for a create. `config` may contain unknown values.
    pub fn plan(&self, type_name: &str, prior: &Value, config: &Value) -> Result<PlannedObject> {
        let (sent, kind) = self.validated(Kind::Managed, type_name, config)?;
        let shape = Shape::from(self.block(Kind::Managed, type_name)?);
        let private = self.private(type_name, prior);
        let prior = self.host.received(prior, &kind)?;
        let config = self.host.received(&sent, &kind)?;
        let proposed = self
            .host
            .sent(&proposed_new(shape, &prior, &config), &kind)?;
        let mut plan = self.ask_plan(
            type_name,
            PlanRequest {
                prior: self.host.sent(&prior, &kind)?,
                config: sent,
                proposed,
                private,
            },
        )?;

        let planned = self.host.received(&plan.planned, &kind)?;
        fail_on_problems(
            INVALID_PLAN,
            assert_plan_valid(shape, &prior, &config, &planned),
        )?;
        plan.requires_replace = requires_replace(shape, &prior, &planned, &plan.requires_replace)
            .map_err(|path| {
            Diagnostic::error(
                INVALID_PLAN,
                format!("{path} forces a replacement, but is not an attribute."),
            )
        })?;
        Ok(plan)
    }

    /// Plans and applies. `prior` is null for a create. A replacement deletes first, then creates.
    pub fn apply(&self, type_name: &str, prior: &Value, config: &Value) -> Result<Value> {
        let plan = self.plan(type_name, prior, config)?;
        if !plan.requires_replace.is_empty() {
            self.delete(type_name, prior)?;
            return self.create(type_name, config);
        }

        let block = self.block(Kind::Managed, type_name)?;
        let shape = Shape::from(block);
        let kind = block.value_type();
        let sent = |value: &Value| self.host.sent(value, &kind);
        let received = |value: &Value| self.host.received(value, &kind);
        let request = ApplyRequest {
            prior: sent(prior)?,
            planned: sent(&plan.planned)?,
            config: sent(&shape.complete(config))?,
            private: plan.private,
        };
        let result = self.record(type_name, self.ask_apply(type_name, &request)?)?;
        fail_on_problems(
            "Provider produced an inconsistent result",
            assert_resource_compatible(
                &self.server.schema().resources[type_name],
                &received(&plan.planned)?,
                &received(&result)?,
            ),
        )?;

        let identity = &self.server.schema().resources[type_name].identity;
        let is_empty = |part: &Value| part.is_null() || part.as_str() == Some("");
        if identity
            .iter()
            .any(|name| plan.planned.attribute(name).is_unknown())
            && identity.iter().all(|name| is_empty(result.attribute(name)))
        {
            let detail = format!("{type_name} has to set {}.", identity.join(" and "));
            return Err(Diagnostic::error("Provider returned an empty identity", detail).into());
        }
        Ok(result)
    }

    /// Plans and creates.
    pub fn create(&self, type_name: &str, config: &Value) -> Result<Value> {
        self.apply(type_name, &Value::Null, config)
    }

    /// Reads an object. Returns null if it no longer exists.
    pub fn read(&self, type_name: &str, recorded: &Value) -> Result<Value> {
        let object = CurrentObject {
            value: recorded.clone(),
            private: self.private(type_name, recorded),
        };
        self.record(
            type_name,
            self.host
                .ask(|| self.server.read(&self.configured, type_name, &object))?,
        )
    }

    /// Reads several objects in one call, as pravo does for a `bulk` type.
    pub fn read_all(&self, type_name: &str, recorded: &[Value]) -> Result<Vec<Result<Value>>> {
        let objects: Vec<_> = recorded
            .iter()
            .map(|value| CurrentObject {
                value: value.clone(),
                private: self.private(type_name, value),
            })
            .collect();
        let replies = self
            .host
            .ask(|| Reply::of(self.server.read_all(&self.configured, type_name, &objects)))?;
        Ok(replies
            .into_iter()
            .map(|reply| self.record(type_name, self.host.ask(|| reply)?))
            .collect())
    }

    /// Plans the deletion and deletes.
    pub fn delete(&self, type_name: &str, recorded: &Value) -> Result<()> {
        let request = PlanRequest {
            prior: recorded.clone(),
            config: Value::Null,
            proposed: Value::Null,
            private: self.private(type_name, recorded),
        };
        let private = self.ask_plan(type_name, request)?.private;
        self.ask_apply(
            type_name,
            &ApplyRequest {
                prior: recorded.clone(),
                planned: Value::Null,
                config: Value::Null,
                private,
            },
        )
        .map(drop)
    }

    /// Imports an object by its ID.
    pub fn import(&self, type_name: &str, id: &str) -> Result<Value> {
        self.record(
            type_name,
            self.host
                .ask(|| self.server.import(&self.configured, type_name, id))?,
        )
    }

    /// Upgrades attributes that were stored with the given schema version.
    pub fn upgrade(
        &self,
        type_name: &str,
        version: u64,
        stored: &serde_json::Value,
    ) -> Result<Value> {
        let stored = StoredObject {
            type_name: type_name.to_owned(),
            version,
            json: stored.to_string().into_bytes(),
        };
        self.host.ask(|| self.server.upgrade(&stored))
    }

    /// The private data of an object that an earlier step returned. Later steps pass it to the
    /// provider along with that object.
    pub fn private(&self, type_name: &str, object: &Value) -> Vec<u8> {
        self.private
            .borrow()
            .get(&(type_name.to_owned(), object.clone()))
            .cloned()
            .unwrap_or_default()
    }

    fn ask_plan(&self, type_name: &str, request: PlanRequest) -> Result<PlannedObject> {
        self.host.ask(|| {
            only_reply(
                self.server
                    .plan_all(&self.configured, type_name, &[request]),
            )
        })
    }

    fn ask_apply(&self, type_name: &str, request: &ApplyRequest) -> Result<CurrentObject> {
        let seconds = self.server.schema().apply_seconds(type_name, request);
        self.host.apply(seconds, || {
            self.server.apply(&self.configured, type_name, request)
        })
    }

    /// Checks the object that a step has returned, and remembers its private data for later steps.
    fn record(&self, type_name: &str, object: CurrentObject) -> Result<Value> {
        let value = self.host.result(
            object.value,
            &self.block(Kind::Managed, type_name)?.value_type(),
        )?;
        if !value.is_null() {
            self.private
                .borrow_mut()
                .insert((type_name.to_owned(), value.clone()), object.private);
        }
        Ok(value)
    }
}

fn fail_on_problems(summary: &str, problems: Vec<Problem>) -> Result<()> {
    let errors: Vec<_> = problems
        .into_iter()
        .map(|problem| Diagnostic::error(summary, problem.message).at(problem.path))
        .collect();
    if errors.is_empty() {
        Ok(())
    } else {
        Err(Diagnostics(errors))
    }
}
