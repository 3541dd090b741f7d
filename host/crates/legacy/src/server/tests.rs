//! What releases of Terraform and OpenTofu cannot show. The integration tests run those.

use pravo_model::contract::testing as make;
use pravo_model::provider::PlanRequest as Proposal;
use pravo_model::schema::{Kind, ResourceFeatures, ResourceSchema};
use pravo_model::{Type, msgpack};

use super::diagnostics::CallReport;
use super::service::{DEFERRED, PluginService};
use super::*;
use crate::proto::*;

/// Has a schema, but no provider.
struct Declared(Arc<ProviderSchema>);

#[async_trait]
impl Hosted for Declared {
    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        Ok(Arc::clone(&self.0))
    }

    async fn start(&self) -> Result<Arc<dyn Provider>, ProviderFailure> {
        panic!("the provider was started")
    }

    async fn check_settings(&self, _: &Value) -> Result<(), ProviderFailure> {
        Ok(())
    }

    fn refusals(&self, _: &[ProviderDiagnostic]) -> Vec<ProviderDiagnostic> {
        Vec::new()
    }

    fn adapt_advice(&self, _: &mut ProviderDiagnostic) {}
}

/// Its type `a_b` has the volatile attribute `seen`.
fn schema(taints_failed_create: Option<bool>) -> ProviderSchema {
    let resource = ResourceSchema {
        block: make::schema([
            ("name", make::required(Type::String)),
            ("seen", make::computed(Type::String)),
        ]),
        volatile: vec!["seen".into()],
        ..ResourceSchema::default()
    };
    let mut schema = ProviderSchema {
        provider: make::schema([("url", make::optional(Type::String))]),
        resources: [("a_b".to_owned(), resource)].into(),
        ..ProviderSchema::default()
    };
    let mut features = ResourceFeatures::default();
    features.taints_failed_create = taints_failed_create;
    schema.set_features("a_b", features);
    schema
}

fn service(schema: ProviderSchema) -> PluginService {
    PluginService::new(Arc::new(Declared(Arc::new(schema))))
}

fn object(name: &str, seen: Value) -> Value {
    Value::object([("name", name.into()), ("seen", seen)])
}

fn encoded(object: &Value) -> Option<DynamicValue> {
    let names = object.as_map().unwrap().keys();
    let kind = Type::Object(names.map(|name| (name.clone(), Type::String)).collect());
    Some(DynamicValue {
        msgpack: msgpack::encode(object, &kind).unwrap(),
        json: Vec::new(),
    })
}

#[tokio::test]
async fn unknown_settings_defer_everything_if_the_client_allows_it() {
    let service = service(schema(Some(true)));
    let configure = ConfigureRequest {
        config: encoded(&Value::object([("url", Value::Unknown)])),
        client_capabilities: crate::rpc::CAPABILITIES,
        ..Default::default()
    };
    assert_eq!(service.configure(configure).await.diagnostics, []);

    let config = encoded(&object("a", Value::Null));
    let plan = service.plan(PlanRequest {
        type_name: "a_b".to_owned(),
        proposed_new_state: config.clone(),
        config,
        ..Default::default()
    });
    let plan = plan.await;
    assert_eq!(
        (plan.planned_state, plan.deferred),
        (encoded(&object("a", Value::Unknown)), DEFERRED)
    );

    let current_state = encoded(&object("a", "today".into()));
    let read = service.read(ReadRequest {
        type_name: "a_b".to_owned(),
        current_state: current_state.clone(),
        ..Default::default()
    });
    let read = read.await;
    assert_eq!((read.new_state, read.deferred), (current_state, DEFERRED));
}

#[tokio::test]
async fn a_type_that_needs_the_engine_is_refused_by_name() {
    let request = BodyRequest {
        type_name: "a_b".to_owned(),
        ..Default::default()
    };
    let diagnostics = service(schema(None))
        .validate_resource(request)
        .await
        .diagnostics;
    assert_eq!(
        diagnostics[0].summary,
        "a_b can only be used with pravo itself"
    );
    assert!(diagnostics[0].detail.contains("after a failed create"));
}

#[tokio::test]
async fn a_forecast_is_neither_a_change_nor_a_promise() {
    let (service, mut report) = (service(schema(Some(true))), CallReport::default());
    let served = service
        .served_type(Kind::Resource, "a_b", &mut report)
        .await;
    let served = served.ok().unwrap();
    let prior = object("a", "today".into());
    for (name, expected) in [("a", prior.clone()), ("b", object("b", Value::Unknown))] {
        let proposal = Proposal {
            prior: prior.clone(),
            config: object(name, Value::Null),
            proposed: object(name, "today".into()),
            private: Vec::new(),
        };
        let forecast = object(name, "tomorrow".into());
        assert_eq!(served.without_forecasts(&proposal, forecast), expected);
    }
}
