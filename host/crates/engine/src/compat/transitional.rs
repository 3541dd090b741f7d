//! Unreleased functions that the command line still calls. They go away once it uses [`Engine`].

#![allow(missing_docs, clippy::missing_errors_doc, reason = "each forwards to a documented method")]

use std::sync::Arc;

use pravo_model::Address;
use pravo_model::policy::Policy;
use pravo_model::specification::Output;

use super::{ApplyRequest, AsFrontEnd, EvaluateRequest, PlanRequest};
use crate::{Applied, Engine, Failure, Outline, Plan, Reviewer};

pub async fn plan_publishing(request: PlanRequest<'_>, relocate: &[Address], publishes: bool, published: Option<&Output>) -> Result<Plan, Failure> {
    let PlanRequest { conversations, providers, state, options, policies, observer, interrupt } = request;
    let front_end = AsFrontEnd(conversations);
    let engine = Engine::new(&front_end, providers).with_policies(policies).with_observer(observer).with_interrupt(interrupt);
    engine.plan(state, options).relocating(relocate).publishing(publishes, published).run().await
}

pub async fn apply_in_rounds(request: ApplyRequest<'_>, policies: &[Arc<dyn Policy>], reviewer: &dyn Reviewer) -> Result<Applied, Failure> {
    let ApplyRequest { plan, conversations, providers, store, writer, command, lock, observer, interrupt } = request;
    let front_end = AsFrontEnd(conversations);
    let engine = Engine::new(&front_end, providers).with_policies(policies).with_observer(observer).with_interrupt(interrupt);
    engine.apply(plan, store, writer, &command, &lock).run_in_rounds(reviewer).await
}

pub async fn output(request: EvaluateRequest<'_>, path: Option<&str>) -> Result<Output, Failure> {
    let front_end = AsFrontEnd(request.conversations);
    request.prepare(&front_end).output(path).await
}

impl Outline {
    pub async fn of(request: EvaluateRequest<'_>) -> Result<Self, Failure> {
        let front_end = AsFrontEnd(request.conversations);
        request.prepare(&front_end).outline().await
    }
}
