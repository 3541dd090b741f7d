//! Evaluating a specification without a plan: for `output`, `validate` and whatever only looks.

use std::convert::Infallible;

use futures::FutureExt;
use pravo_diag::Diagnostic;
use pravo_model::specification::{Answer, Body, Demand, Event, Instance, QuestionId, Specification};

use crate::bodies::schema_check::check_config;
use crate::front_end::answers::UNKNOWN;
use crate::front_end::conversation::{Ending, Participant, converse};
use crate::front_end::survey::{Found, Survey};
use crate::plan::{Graph, cycle_through};
use crate::providers::diagnostics::locate;
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::run::failure::Failure;
use crate::run::request::{Conversations, EvaluateRequest, Wanted};

/// Evaluates a specification with answers from the records, or with nothing known; its fields can be read afterwards.
/// Bodies are checked against the schemas; no provider is started but for function calls.
///
/// # Errors
/// Whatever is wrong with the specification.
pub async fn evaluate(request: EvaluateRequest<'_>) -> Result<Box<dyn Specification>, Failure> {
    evaluate_with(&request, &Pool::new(request.providers.clone()), drop).await.map(|(specification, _)| specification)
}

/// The provider instances of a specification, as far as it can be evaluated. Its errors are left to the plan.
pub async fn instances(request: EvaluateRequest<'_>) -> Vec<Instance> {
    let mut instances = Vec::new();
    let keep = |found| instances.extend(if let Found::Instance(instance) = found { Some(instance) } else { None });
    drop(evaluate_with(&request, &Pool::new(request.providers.clone()), keep).await);
    instances
}

/// [`evaluate`], which also hands each instance and body to `keep`, and returns the bodies of the actions.
pub(crate) async fn evaluate_with(
    request: &EvaluateRequest<'_>,
    pool: &Pool,
    mut keep: impl FnMut(Found) + Send,
) -> Result<(Box<dyn Specification>, Vec<Body>), Failure> {
    let conversations = request.conversations;
    let mut specification = conversations.begin()?;
    specification.demand(Demand::Nothing);
    let wanted = match &request.wanted {
        Wanted::Nothing => Ok(()),
        Wanted::Path(path) => specification.want_output(Some(path)),
        Wanted::All => specification.want_output(None),
    };
    if let Err(diagnostics) = wanted {
        return Err(Failure::new(diagnostics, specification.sources().clone()));
    }
    let mut instances = std::collections::HashMap::new();
    let mut problems: Vec<Diagnostic> = Vec::new();
    let mut graph = Graph::default();
    let survey = Survey::new(request.state, pool, request.known);
    let actions = survey
        .run(specification.as_mut(), |found| match found {
            Found::Instance(instance) => {
                let binding = std::sync::Arc::new(instance.binding.clone());
                instances.insert(instance.id, (binding, instance.dependencies.clone()));
                keep(Found::Instance(instance));
            }
            Found::Body(body) => {
                let Some((binding, configuration)) = instances.get(&body.instance) else { return };
                problems.extend(check(pool, binding, &body));
                let id = graph.enter(&body.address, body.kind);
                graph.connect(id, body.references.union(&body.depends_on).union(configuration).without(&body.address));
                keep(Found::Body(body));
            }
        })
        .await?;
    locate(&mut problems, specification.as_ref());
    problems.extend(cycle_through(&graph, specification.as_ref()));
    if problems.is_empty() { Ok((specification, actions)) } else { Err(Failure::new(problems, specification.sources().clone())) }
}

fn check(pool: &Pool, binding: &std::sync::Arc<pravo_model::provider::ProviderBinding>, body: &Body) -> Vec<Diagnostic> {
    match Subject::new(pool, binding, body.kind, &body.type_name, &body.address) {
        Ok(subject) => check_config(subject.shape(), &body.config).iter().map(|problem| subject.reporter.misconfigured(problem)).collect(),
        Err(diagnostic) => vec![diagnostic],
    }
}

/// Hands every body of a specification to `each`. Nothing is known: neither the state nor a provider is asked.
///
/// # Errors
/// Whatever is wrong with the specification.
pub fn bodies(conversations: &dyn Conversations, each: impl FnMut(Body) + Send) -> Result<(), Failure> {
    let mut specification = conversations.begin()?;
    specification.demand(Demand::Nothing);
    // A collector never waits, so no runtime is needed.
    let ending = converse(specification.as_mut(), &mut Collector { each, answers: Vec::new() }, None).now_or_never();
    match ending {
        Some(Ok(Ending::Invalid(errors))) => Err(Failure::new(errors, specification.sources().clone())),
        _ => Ok(()),
    }
}

struct Collector<F> {
    each: F,
    answers: Vec<(QuestionId, Answer)>,
}

impl<F: FnMut(Body) + Send> Participant for Collector<F> {
    type Error = Infallible;

    fn receive(&mut self, events: Vec<Event>, _actions: Vec<Body>) -> Result<(), Infallible> {
        for event in events {
            match event {
                Event::Body(body) => (self.each)(*body),
                Event::Question(question) => self.answers.push((question.id, UNKNOWN)),
                Event::Instance(_) | Event::Group(_) => {}
            }
        }
        Ok(())
    }

    fn take_answers(&mut self) -> Vec<(QuestionId, Answer)> {
        std::mem::take(&mut self.answers)
    }

    async fn wait(&mut self, _done: bool) -> Result<bool, Infallible> {
        Ok(false)
    }
}
