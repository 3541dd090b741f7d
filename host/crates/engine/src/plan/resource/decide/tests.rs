use pravo_diag::{FileId, Span};
use pravo_model::provider::ProviderBinding;
use pravo_model::specification::{InstanceId, Kind, Meta};
use pravo_model::state::{IntentAction, Timestamp, TransactionId};
use pravo_model::{Dependencies, Value};

use super::*;
use crate::records::Object;

const APPLIED: Option<Fingerprint> = Some(Fingerprint([1; 16]));

fn body() -> Body {
    Body {
        address: "a".parse().unwrap(),
        kind: Kind::Resource,
        type_name: "thing".into(),
        instance: InstanceId(0),
        config: Value::Null,
        sensitive: vec![],
        ephemeral: vec![],
        meta: Meta::default(),
        references: Dependencies::default(),
        depends_on: Dependencies::default(),
        role: Default::default(),
        passed_as: None,
        relations: Default::default(),
        reads_failed: false,
        span: Span::new(FileId(0), 0, 0),
    }
}

fn record() -> Record {
    Record {
        address: body().address,
        type_name: "thing".into(),
        head: Head {
            fingerprint: APPLIED,
            last_read: LastRead::At(Timestamp(1000)),
            status: Status::Ready,
            kind: Kind::Resource,
            has_deposed: false,
            dependencies: Dependencies::default(),
        },
        binding: ProviderBinding {
            package: "p".into(),
            allow: String::new(),
        },
        instance: "$p".parse().unwrap(),
        object: Some(Object {
            attributes: b"{}".to_vec(),
            schema_version: 0,
            handle: Default::default(),
            sensitive: vec![],
        }),
        deposed: vec![],
        create_before_destroy: false,
        transaction: TransactionId(1),
    }
}

fn facts<'a>(body: &'a Body, head: Option<&'a Head>) -> ResourceFacts<'a> {
    ResourceFacts {
        body,
        fingerprint: APPLIED,
        head,
        intents: &[],
        dependency_changes: false,
        repeatable: false,
        expires: false,
        requested: false,
        triggered: false,
        has_triggers: false,
        is_cascading: false,
        stored_address: &body.address,
        must_read: false,
        is_synced: false,
    }
}

/// The reason of a visit, and whether it reads.
fn visit(refresh: Refresh, facts: ResourceFacts<'_>) -> Option<(Option<Reason>, bool)> {
    let rules = PlanRules {
        language: Language::Cue,
        mode: PlanMode::Change,
        relocate: &[],
        also_at: &[],
        consent: Consent::default(),
        options: &PlanOptions {
            refresh,
            ..PlanOptions::default()
        },
        default_age: RefreshAge::Always,
    };
    match rules
        .decide(facts, || {
            Ok::<_, ()>(facts.head.map(|head| Record {
                head: head.clone(),
                ..record()
            }))
        })
        .unwrap()
    {
        ResourceDecision::Visit(visit) => Some((visit.reason, visit.read)),
        ResourceDecision::Unchanged | ResourceDecision::Uncertain(_) => None,
    }
}

#[test]
fn the_record_of_an_unchanged_resource_is_not_loaded() {
    let rules = PlanRules {
        language: Language::Cue,
        mode: PlanMode::Change,
        relocate: &[],
        also_at: &[],
        consent: Consent::default(),
        options: &PlanOptions::default(),
        default_age: RefreshAge::Always,
    };
    assert_eq!(
        rules.decide(facts(&body(), Some(&record().head)), || Err("loaded")),
        Ok(ResourceDecision::Unchanged)
    );
}

#[test]
fn each_cause_gives_its_reason() {
    let (body, head) = (body(), record().head);
    let same = facts(&body, Some(&head));
    let tainted = Head {
        status: Status::Tainted,
        ..head.clone()
    };
    assert_eq!(
        visit(
            Refresh::Aged,
            ResourceFacts {
                expires: true,
                ..same
            }
        ),
        Some((None, true))
    );
    assert_eq!(
        visit(
            Refresh::Off,
            ResourceFacts {
                expires: true,
                ..same
            }
        ),
        None
    );
    assert_eq!(visit(Refresh::All, same), Some((None, true)));
    assert_eq!(
        visit(Refresh::Aged, facts(&body, None)),
        Some((Some(Reason::New), false))
    );
    assert_eq!(
        visit(Refresh::Aged, facts(&body, Some(&tainted))),
        Some((Some(Reason::Tainted), true))
    );
    assert_eq!(
        visit(
            Refresh::Aged,
            ResourceFacts {
                fingerprint: None,
                ..same
            }
        ),
        Some((Some(Reason::Configuration), true))
    );
    assert_eq!(
        visit(
            Refresh::Off,
            ResourceFacts {
                dependency_changes: true,
                ..same
            }
        ),
        Some((Some(Reason::Dependency), false))
    );
}

#[test]
fn an_interrupted_create_runs_again_only_if_its_type_is_repeatable() {
    let body = body();
    let create = |type_name: &str| {
        let record = Some(Box::new(Record {
            object: None,
            type_name: type_name.into(),
            ..record()
        }));
        [Intent {
            address: body.address.clone(),
            action: IntentAction::Create,
            deposed: None,
            record,
            transaction: TransactionId(1),
        }]
    };
    let interrupted = ResourceFacts {
        intents: &create("thing"),
        ..facts(&body, None)
    };
    assert_eq!(visit(Refresh::Aged, interrupted), None);
    assert_eq!(
        visit(
            Refresh::Aged,
            ResourceFacts {
                repeatable: true,
                ..interrupted
            }
        ),
        Some((Some(Reason::New), false))
    );
    assert_eq!(
        visit(
            Refresh::Aged,
            ResourceFacts {
                repeatable: true,
                intents: &create("other"),
                ..interrupted
            }
        ),
        None
    );
}
