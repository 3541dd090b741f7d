//! The released functions, called with a specification from the released `Root::start`.

use std::sync::Arc;

use pravo_model::Value;
use pravo_model::plan::Action;
use pravo_model::provider::ListRequest;
use pravo_model::specification::Specification;
use pravo_model::state::{Change, StateStore as _, TransactionId};

use crate::tests::whole::Whole;
use crate::*;

const CHAIN: &str = r#"
a: $fake.#Resource.thing & {name: "a"}
b: $fake.#Resource.thing & {name: "b", note: a.id, $lifecycle: replace_triggered_by: [a]}
id: strings.Join(list.Take([a.id], 1), "")
"#;

impl Conversations for Whole {
    fn begin(&self) -> Result<Box<dyn Specification>, Failure> {
        self.root()
            .start(&|package| self.providers().schema(package))
            .map_err(|rejected| Failure::new(rejected.diagnostics, rejected.sources))
    }
}

async fn planned(whole: &Whole, conversations: &dyn Conversations, options: PlanOptions) -> Plan {
    let (state, providers, observer, interrupt) = (
        whole.store.view().unwrap(),
        whole.providers(),
        Arc::new(Silent),
        Interrupt::new(),
    );
    plan(PlanRequest {
        conversations,
        providers,
        state: &*state,
        options,
        policies: &[],
        observer,
        interrupt,
    })
    .await
    .unwrap()
}

async fn applied(whole: &Whole, conversations: &dyn Conversations, plan: &Plan) -> Applied {
    let (writer, providers, observer, interrupt) = (
        whole.store.write("apply").unwrap().into(),
        whole.providers(),
        Arc::new(Silent),
        Interrupt::new(),
    );
    let (store, command, lock) = (&whole.store, "apply".to_owned(), String::new());
    let applied = apply(ApplyRequest {
        plan,
        conversations,
        providers,
        store,
        writer,
        command,
        lock,
        observer,
        interrupt,
    })
    .await
    .unwrap();
    assert!(applied.is_complete(), "{:?}", applied.errors);
    applied
}

async fn created() -> Whole {
    let whole = Whole::new(CHAIN);
    let plan = planned(&whole, &whole, PlanOptions::default()).await;
    assert_eq!(applied(&whole, &whole, &plan).await.transaction.added, 2);
    whole
}

fn actions(plan: &Plan) -> Vec<Action> {
    plan.document
        .changes
        .iter()
        .map(|change| change.action)
        .collect()
}

#[tokio::test]
async fn a_plan_sees_replace_triggers_and_is_stale_once_the_files_change() {
    let whole = created().await;
    assert!(
        planned(&whole, &|| whole.begin(), PlanOptions::default())
            .await
            .is_empty()
    );
    whole.write(&CHAIN.replace(r#"name: "a""#, r#"name: "renamed""#));
    let plan = planned(&whole, &whole, PlanOptions::default()).await;
    assert_eq!(actions(&plan), [Action::Update, Action::DeleteThenCreate]);

    whole.write(CHAIN);
    let (writer, providers, observer, interrupt) = (
        whole.store.write("apply").unwrap().into(),
        whole.providers(),
        Arc::new(Silent),
        Interrupt::new(),
    );
    let (store, command, lock) = (&whole.store, "apply".to_owned(), String::new());
    let refused = apply(ApplyRequest {
        plan: &plan,
        conversations: &whole,
        providers,
        store,
        writer,
        command,
        lock,
        observer,
        interrupt,
    })
    .await;
    assert_eq!(refused.unwrap_err().diagnostics[0].code, "plan.stale");
}

#[tokio::test]
async fn the_read_only_functions_work() {
    let whole = created().await;
    let (view, conversations) = (whole.store.view().unwrap(), &whole);
    let state = &*view;
    let request = |known| EvaluateRequest {
        conversations,
        providers: whole.providers(),
        state,
        known,
        wanted: Wanted::Path("id".to_owned()),
    };
    assert_eq!(
        evaluate(request(Known::Records))
            .await
            .unwrap()
            .output(Some("id"))
            .unwrap()
            .value,
        Value::from("id-1")
    );
    assert_eq!(
        output(request(Known::Records), Some("id"))
            .await
            .unwrap()
            .value,
        Value::from("id-1")
    );
    assert_eq!(
        validate(request(Known::Nothing))
            .await
            .unwrap()
            .specification
            .output(Some("id"))
            .unwrap()
            .value,
        Value::Unknown
    );
    assert_eq!(
        instances(request(Known::Nothing)).await[0].address.as_str(),
        "$fake"
    );

    let mut addresses = Vec::new();
    bodies(conversations, |body| {
        addresses.push(body.address.to_string())
    })
    .unwrap();
    assert_eq!(addresses, ["a", "b"]);

    let (command, observer, interrupt) = ("drift".to_owned(), Arc::new(Silent), Interrupt::new());
    let report = drift(DriftRequest {
        conversations,
        providers: whole.providers(),
        state,
        accept: None,
        command,
        observer,
        interrupt,
    })
    .await
    .unwrap();
    assert_eq!((report.read, report.drift.len()), (2, 0));

    let list = ListRequest::default();
    let refused = query(QueryRequest {
        conversations,
        providers: whole.providers(),
        state,
        type_name: "thing",
        instance: None,
        list,
    })
    .await;
    assert!(
        refused.unwrap_err().diagnostics[0]
            .summary
            .ends_with("cannot list thing")
    );
}

#[tokio::test]
async fn an_undo_is_planned_and_applied_like_a_specification() {
    let whole = created().await;
    whole.write(&CHAIN.replace(r#"name: "b""#, r#"name: "renamed""#));
    let second = applied(
        &whole,
        &whole,
        &planned(&whole, &whole, PlanOptions::default()).await,
    )
    .await
    .transaction
    .id;

    let undo = Undo::prepare(
        &whole,
        whole.providers(),
        &*whole.store.view().unwrap(),
        TransactionId(second),
    )
    .await
    .unwrap();
    let plan = planned(
        &whole,
        &undo,
        PlanOptions {
            departures: undo.departures.clone(),
            ..PlanOptions::default()
        },
    )
    .await;
    assert_eq!(
        (
            actions(&plan),
            plan.document.changes[0].after.attribute("name")
        ),
        (vec![Action::Update], &Value::from("b"))
    );
    assert_eq!(applied(&whole, &undo, &plan).await.transaction.changed, 1);
    assert_eq!(undo.close().await, []);
}

#[tokio::test]
async fn adopt_takes_what_has_a_resource_and_refuses_what_has_a_record() {
    let (old, new) = (created().await, Whole::new(CHAIN));
    let object = old
        .store
        .view()
        .unwrap()
        .record(&"a".parse().unwrap())
        .unwrap()
        .unwrap()
        .object
        .unwrap();
    let foreign = |address: &str| Foreign {
        name: format!("thing.{address}"),
        address: address.parse().unwrap(),
        type_name: "thing".to_owned(),
        object: object.clone(),
        tainted: false,
    };

    let adoption = adopt(
        &new,
        new.providers(),
        &*new.store.view().unwrap(),
        vec![foreign("a"), foreign("missing")],
    )
    .await
    .unwrap();
    assert_eq!(
        (adoption.adopted, adoption.left),
        (
            vec![(foreign("a"), "a".parse().unwrap())],
            vec![foreign("missing")]
        )
    );
    let [Change::Put(record), Change::PutInstance(..)] = adoption.changes.as_slice() else {
        panic!("{:?}", adoption.changes)
    };
    assert_eq!(
        (
            record.address.as_str(),
            &record.object.as_ref().unwrap().attributes
        ),
        ("a", &object.attributes)
    );

    // The first is already recorded, and the address of the second holds another object.
    for address in ["a", "b"] {
        let refused = adopt(
            &old,
            old.providers(),
            &*old.store.view().unwrap(),
            vec![foreign(address)],
        )
        .await
        .unwrap_err();
        assert_eq!(refused.diagnostics[0].code, "state.address");
    }
}
