//! Tests of long histories: their cost, pruning, lost entries and backups.

use std::ops::RangeInclusive;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::*;
use crate::BackupOptions;
use crate::{Prune, Secret};

const NOW: TransactionId = TransactionId(u64::MAX);

pub(super) fn put(name: &str, value: &str) -> Change {
    let mut record = record(name);
    record.head.dependencies = Dependencies::default();
    record.object.as_mut().unwrap().attributes =
        serde_json::to_vec(&serde_json::json!({"value": value})).unwrap();
    Change::Put(record)
}

pub(super) fn before(transaction: u64) -> Prune {
    Prune {
        before: Some(transaction),
        ..Prune::default()
    }
}

pub(super) fn purge(secret: &str) -> Prune {
    Prune {
        secret: Some(Secret::new(secret.as_bytes()).unwrap()),
        ..Prune::default()
    }
}

pub(super) fn fresh(store: &Memory) -> State {
    Machine::new().open(store)
}

/// Each transaction sets `a` to its number.
pub(super) fn count(store: &Memory, transactions: RangeInclusive<u64>) {
    let state = fresh(store);
    transactions.for_each(|number| transact(&state, [vec![put("a", &number.to_string())]]));
}

pub(super) fn value_at(state: &State, name: &str, transaction: u64) -> Result<String, String> {
    let record = state
        .view()
        .and_then(|view| view.record_at(&at(name), TransactionId(transaction)))
        .map_err(|error| error.message)?;
    let attributes = record.map(|record| {
        serde_json::from_slice::<serde_json::Value>(&record.object.unwrap().attributes).unwrap()
    });
    Ok(attributes.map_or("absent".to_owned(), |attributes| {
        attributes["value"].as_str().unwrap().to_owned()
    }))
}

fn transactions(state: &State) -> Vec<u64> {
    state
        .view()
        .unwrap()
        .transactions()
        .unwrap()
        .iter()
        .map(|transaction| transaction.id)
        .collect()
}

fn edit_manifest(store: &Memory, edit: impl FnOnce(&mut serde_json::Value)) {
    let mut store = store.contents();
    let mut manifest = serde_json::from_slice(&store.objects["manifest"]).unwrap();
    edit(&mut manifest);
    store
        .objects
        .insert("manifest".into(), manifest.to_string().into());
}

/// Makes the log look as if a release without segments had written it.
fn drop_segments(store: &Memory) {
    edit_manifest(store, |manifest| {
        _ = manifest.as_object_mut().unwrap().remove("segments")
    });
}

fn requests(store: &Memory, run: impl FnOnce(State)) -> usize {
    store.contents().requests = 0;
    run(fresh(store));
    store.contents().requests
}

#[test]
fn the_history_of_2000_transactions_takes_at_most_50_requests() {
    let store = Memory::default();
    count(&store, 1..=1);
    // Six entries for each transaction, as a replacement writes them.
    let log = Log::remote(
        StoreClient::new(Arc::new(store.clone()), "test", TERM),
        TERM,
        Machine::new().context(&[]),
    )
    .unwrap();
    let mut session = LogSession::lock(&log, "apply").unwrap();
    for transaction in 2..=2000 {
        let record = Some((
            state::TransactionRecord {
                ended: Some(1),
                ..Default::default()
            },
            Default::default(),
        ));
        (0..5).for_each(|_| session.append(Default::default()).unwrap());
        session
            .append(crate::commit::Commit {
                transaction,
                changes: vec![put("a", "old")],
                record,
                ..Default::default()
            })
            .unwrap();
        // The snapshot of a large state lags behind.
        let deletion = session.checkpoint(transaction == 1970).unwrap();
        deletion.wait().unwrap();
    }
    drop(session);
    let read_log = |state: State| {
        assert!(
            state
                .view()
                .unwrap()
                .history(TransactionId(0), NOW)
                .unwrap()
                .len()
                >= 2000
        )
    };
    let undo = |state: State| {
        let lock = state.lock("undo").unwrap();
        assert_eq!(value_at(&state, "a", 1).unwrap(), "1");
        let writer = lock.write().unwrap();
        (0..6).for_each(|_| wait(writer.commit(vec![put("a", "1")], Vec::new())).unwrap());
        wait(writer.finish(Default::default(), Vec::new())).unwrap();
    };
    let mut costs = vec![requests(&store, read_log), requests(&store, undo)];
    // A log without segments gets them from the next run that writes.
    drop_segments(&store);
    assert!(requests(&store, |state| transact(&state, [])) > 12_000);
    costs.push(requests(&store, read_log));
    println!("requests: {costs:?}");
    assert!(costs.iter().all(|requests| *requests <= 50), "{costs:?}");
}

#[test]
fn pruning_keeps_the_records_and_the_way_back_to_the_first_kept_transaction() {
    let store = Memory::default();
    transact(
        &fresh(&store),
        [vec![put("kept", "k"), put("gone", "g"), put("old", "o")]],
    );
    transact(&fresh(&store), [vec![Change::Remove(at("gone"))]]);
    count(&store, 3..=5);
    transact(
        &fresh(&store),
        [vec![
            Change::Move {
                from: at("old"),
                to: at("new"),
            },
            put("kept", "changed"),
        ]],
    );
    let (state, records) = (
        fresh(&store),
        fresh(&store).view().unwrap().records().unwrap(),
    );
    let unchanged = store.contents().objects.clone();
    assert_eq!(
        state
            .prune(&Prune {
                dry_run: true,
                ..before(5)
            })
            .unwrap()
            .dropped,
        4
    );
    assert_eq!(
        state.prune(&before(9)).unwrap_err().message,
        "there is no transaction 9: the last one is 6"
    );
    assert!(store.contents().objects == unchanged);
    assert!(
        !state
            .prune(&Prune {
                older_than: Some(Duration::from_secs(3600)),
                ..Prune::default()
            })
            .unwrap()
            .is_rewritten
    );

    assert_eq!(state.prune(&before(5)).unwrap().start, 4);
    for state in [state, fresh(&store)] {
        assert_eq!(
            (
                transactions(&state),
                state.view().unwrap().records().unwrap()
            ),
            (vec![5, 6, 7], records.clone())
        );
        assert_eq!(
            ["a", "kept", "new", "gone"].map(|name| value_at(&state, name, 4).unwrap()),
            ["4", "k", "o", "absent"]
        );
        assert!(
            value_at(&state, "a", 3)
                .unwrap_err()
                .ends_with("its history starts after transaction 4")
        );
        assert!(
            state
                .view()
                .unwrap()
                .history(TransactionId(3), NOW)
                .is_err()
        );
    }
    assert_eq!(
        fresh(&store)
            .prune(&Prune {
                older_than: Some(Duration::ZERO),
                ..Prune::default()
            })
            .unwrap()
            .dropped,
        3
    );
    count(&store, 9..=9);
    assert_eq!(
        (
            transactions(&fresh(&store)),
            value_at(&fresh(&store), "a", 8).unwrap()
        ),
        (vec![8, 9], "5".into())
    );
}

#[test]
fn the_annotations_of_a_transaction_are_pruned_with_it() {
    let (store, names) = (
        Memory::default(),
        [
            "ledger 1 of transaction 1",
            "ledger 1 of transaction 2",
            "terraform state 1",
        ],
    );
    for name in names {
        wait(
            fresh(&store)
                .write("apply")
                .unwrap()
                .commit(Vec::new(), vec![(name.into(), Some(Vec::new()))]),
        )
        .unwrap();
    }
    fresh(&store).prune(&before(2)).unwrap();
    assert_eq!(
        names.map(|name| fresh(&store)
            .view()
            .unwrap()
            .annotation(name)
            .unwrap()
            .is_some()),
        [false, true, true]
    );
}

#[test]
fn a_writer_that_was_paused_across_a_prune_or_a_restore_gets_no_acknowledgement() {
    type Meanwhile = fn(&Memory, &[u8]);
    let prune: Meanwhile = |store, _| {
        fresh(store).break_lock().unwrap();
        fresh(store).prune(&before(3)).unwrap();
    };
    let restore: Meanwhile = |store, backup| {
        store.contents().objects.clear();
        fresh(store)
            .restore(backup, "backup", |head| head, Vec::new())
            .unwrap();
    };
    let start_anew: Meanwhile = |store, _| {
        store.contents().objects.clear();
        count(store, 1..=1);
    };
    let expire: Meanwhile = |store, _| {
        store.contents().objects.remove("lease");
        let next = store
            .contents()
            .objects
            .keys()
            .filter(|name| name.starts_with("log/"))
            .count() as u64
            + 1;
        count(store, 4..=12);
        store.contents().objects.remove(&entry_name(next));
    };
    for (events, term) in [
        (vec![prune], TERM),
        (vec![restore], TERM),
        (vec![prune, restore], TERM),
        (vec![restore, prune], TERM),
        (vec![start_anew], TERM),
        // A lifecycle rule takes far longer than a lease lasts.
        (vec![expire], Duration::ZERO),
    ] {
        let (store, here) = (Memory::default(), Machine::new());
        count(&store, 1..=2);
        let (backup, paused) = (
            fresh(&store)
                .backup(BackupOptions::default())
                .unwrap()
                .bytes,
            here.open_with(&store, &[], term).write("paused").unwrap(),
        );
        intend(&*paused, "b").unwrap();
        events.iter().for_each(|event| event(&store, &backup));
        assert!(
            wait(paused.commit(result("b"), Vec::new()))
                .unwrap_err()
                .message
                .ends_with("so this run stops")
        );
        assert!(matches!(
            &here.notices()[..],
            [Notice::NotRecorded { kept: Ok(_), .. }]
        ));
        drop(paused);
        transact(&fresh(&store), [vec![put("c", "")]]);
        assert_eq!(names(&fresh(&store)).unwrap(), "ac");
        assert_eq!(value_at(&fresh(&store), "c", u64::MAX).unwrap(), "");
    }
}

#[test]
fn no_number_becomes_free_and_older_releases_are_kept_out() {
    let store = Memory::default();
    let format = |store: &Memory| {
        serde_json::from_slice::<serde_json::Value>(&store.contents().objects["manifest"]).unwrap()
            ["format"]
            .clone()
    };
    let entries = |store: &Memory| {
        Vec::from_iter(
            store
                .contents()
                .objects
                .keys()
                .filter(|name| name.starts_with("log/"))
                .cloned(),
        )
    };
    count(&store, 1..=9);
    let taken = entries(&store);
    assert_eq!(format(&store), 1);
    fresh(&store).prune(&before(9)).unwrap();
    assert!(entries(&store).starts_with(&taken) && format(&store) == 2);
    let restored = Memory::default();
    fresh(&restored)
        .restore(
            &fresh(&store)
                .backup(BackupOptions::default())
                .unwrap()
                .bytes,
            "backup",
            |head| head,
            Vec::new(),
        )
        .unwrap();
    assert!(entries(&restored).first() > entries(&store).last() && format(&restored) == 2);
}

#[test]
fn a_restore_carries_everything_and_can_be_interrupted_anywhere() {
    let store = Memory::default();
    count(&store, 1..=3);
    let writer = fresh(&store).write("apply").unwrap();
    wait(writer.commit(
        Vec::new(),
        vec![("published".into(), Some(b"values".into()))],
    ))
    .unwrap();
    intend(&*writer, "b").unwrap();
    drop(writer);
    let everything = |state: State| {
        let view = state.view().unwrap();
        let history = (
            view.transactions().unwrap(),
            view.history(TransactionId(0), NOW).unwrap(),
            view.origin(TransactionId(1)).unwrap(),
        );
        (
            view.key(),
            view.records().unwrap(),
            view.intents().unwrap(),
            view.annotation("published").unwrap(),
            history,
        )
    };
    let backup = fresh(&store)
        .backup(BackupOptions::default())
        .unwrap()
        .bytes;
    for writes in 0..5 {
        let target = Memory::default();
        target.contents().writes_left = Some(writes);
        let _ = fresh(&target).restore(&backup, "backup", |head| head, Vec::new());
        target.contents().writes_left = None;
        if names(&fresh(&target)).as_deref() != Ok("a") {
            fresh(&target)
                .restore(&backup, "backup", |head| head, Vec::new())
                .unwrap();
        }
        assert_eq!(
            everything(fresh(&target)),
            everything(fresh(&store)),
            "{writes}"
        );
    }
    let unchanged = store.contents().objects.clone();
    assert_eq!(
        fresh(&store)
            .restore(&backup, "backup", |head| head, Vec::new())
            .unwrap_err()
            .message,
        "the state test is not empty: it is at transaction 4"
    );
    assert!(store.contents().objects == unchanged);
    let empty = Memory::default();
    (0..backup.len()).step_by(7).for_each(|length| {
        assert!(
            fresh(&empty)
                .restore(&backup[..length], "backup", |head| head, Vec::new())
                .is_err()
        )
    });
    assert!(
        fresh(&empty).backup(BackupOptions::default()).is_err()
            && empty.contents().objects.is_empty()
    );
}

#[test]
fn a_missing_old_entry_breaks_nothing() {
    for (missing, has_segments) in (1..=8).flat_map(|missing| [(missing, false), (missing, true)]) {
        let store = Memory::default();
        count(&store, 1..=8);
        if !has_segments {
            drop_segments(&store);
        }
        store.contents().objects.remove(&entry_name(missing));
        let is_complete = has_segments || missing == 1;
        let check = |state: &State| {
            assert_eq!(transactions(state)[..8], [1, 2, 3, 4, 5, 6, 7, 8]);
            assert_eq!(
                (
                    value_at(state, "a", 4).unwrap(),
                    value_at(state, "a", 7).unwrap()
                ),
                ("4".into(), "7".into())
            );
            for (transaction, expected) in ["absent", "1", "2", "3"].into_iter().enumerate() {
                let value = value_at(state, "a", transaction as u64);
                assert!(
                    value.as_deref() == Ok(expected) || value.is_err() && !is_complete,
                    "{missing} {transaction}: {value:?}"
                );
            }
        };
        check(&fresh(&store));
        Machine::new()
            .open_with(&store, &["key"], TERM)
            .rekey(false)
            .unwrap();
        let target = Memory::default();
        wait(fresh(&store).move_to(&fresh(&target))).unwrap();
        check(&fresh(&target));
    }
}

#[test]
fn a_lost_version_is_never_taken_for_an_absent_object() {
    let (store, machine) = (Memory::default(), Machine::new());
    transact(
        &fresh(&store),
        [["changed", "removed", "moved", "kept"]
            .map(|name| put(name, "first"))
            .into()],
    );
    count(&store, 2..=8);
    let writer = fresh(&store).write("apply").unwrap();
    intend(&*writer, "created").unwrap();
    let changes = [
        put("created", "new"),
        put("changed", "new"),
        Change::Remove(at("removed")),
        Change::Move {
            from: at("moved"),
            to: at("there"),
        },
    ];
    wait(writer.commit(changes.into(), Vec::new()))
        .and_then(|()| wait(writer.finish(Default::default(), Vec::new())))
        .unwrap();
    drop_segments(&store);
    store
        .contents()
        .objects
        .retain(|name, _| !(entry_name(1)..=entry_name(4)).contains(name));
    let state = machine.open(&store);
    assert_eq!(
        ["created", "kept", "there"].map(|name| value_at(&state, name, 8).unwrap()),
        ["absent", "first", "first"]
    );
    for name in ["changed", "removed"] {
        assert!(
            value_at(&state, name, 8)
                .unwrap_err()
                .ends_with(&format!("the version of {name} at that time is lost"))
        );
    }
    assert_eq!(
        machine.warnings(),
        ["the state test has lost log/000000000004: its history starts after transaction 1"]
    );
    state.prune(&before(2)).unwrap();
    assert_eq!(
        (
            value_at(&machine.open(&store), "a", 2).unwrap(),
            machine.warnings()
        ),
        ("2".into(), vec![])
    );
}

#[test]
fn a_manifest_cannot_have_other_objects_deleted() {
    let store = Memory::holding(&["a"]);
    edit_manifest(&store, |manifest| {
        manifest["snapshot"] = "snapshots/manifest".into()
    });
    assert!(
        names(&fresh(&store))
            .unwrap_err()
            .ends_with("its manifest is inconsistent")
    );
}

const FIXTURE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/fixtures/format-2.log.json"
);

#[test]
fn a_pruned_log_of_format_2_is_read_with_its_segment() {
    let (store, objects) = (
        Memory::default(),
        serde_json::from_slice::<BTreeMap<String, String>>(&std::fs::read(FIXTURE).unwrap())
            .unwrap(),
    );
    store.contents().objects = objects
        .into_iter()
        .map(|(name, bytes)| (name, STANDARD.decode(bytes).unwrap()))
        .collect();
    store.contents().objects.remove(&entry_name(14));
    assert_eq!(
        [2, 3, 5].map(|transaction| value_at(&fresh(&store), "a", transaction).unwrap()),
        ["2", "3", "5"]
    );
    assert_eq!(transactions(&fresh(&store)), [3, 4, 5, 6, 7]);
}

#[test]
#[ignore = "writes the fixture; run it by hand when a format is released"]
fn write_the_fixture_of_a_pruned_log() {
    let store = Memory::default();
    count(&store, 1..=3);
    fresh(&store).prune(&before(3)).unwrap();
    count(&store, 5..=7);
    let objects = BTreeMap::from_iter(
        store
            .contents()
            .objects
            .iter()
            .map(|(name, bytes)| (name.clone(), STANDARD.encode(bytes))),
    );
    std::fs::write(
        FIXTURE,
        serde_json::to_string_pretty(&objects).unwrap() + "\n",
    )
    .unwrap();
}
