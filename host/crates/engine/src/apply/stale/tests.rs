//! The table of cases. A row has a plan, what has happened since, and the verdict.

use pravo_model::Address;

use super::decision::{Staleness, decide};
use super::facts::{
    BodyComparison, Collision, LaterRun, LoadedRecord, NewerCommit, RecordNow, RunSource,
    StalenessFacts,
};
use crate::plan::{Need, stale};

fn at(text: &str) -> Address {
    text.parse().unwrap()
}

/// The name of the reason, or else of the verdict.
fn outcome(facts: &StalenessFacts) -> String {
    let text = match decide(facts) {
        Staleness::Stale(reason) => format!("{reason:?}"),
        verdict => format!("{verdict:?}"),
    };
    text.split('(').next().unwrap().to_owned()
}

fn facts(plan: &str, source: RunSource, since: &str) -> StalenessFacts {
    let mut facts = StalenessFacts::default();
    let changes = &mut facts.changes;
    for clause in plan.split(", ") {
        match clause.split_once(' ').unwrap() {
            ("updates", one) => changes.updated.extend([at(one)]),
            ("destroys", one) => changes.destroyed.extend([at(one)]),
            ("disposable", one) => changes.disposable.extend([at(one)]),
            ("retires", one) => changes.retired.extend([at(one)]),
            ("risks", one) => changes.at_risk.extend([at(one)]),
            ("referrer", one) => changes.referrers.extend([at(one)]),
            ("reads", one) => changes.read_dependencies.extend([(at(one), at("data"))]),
            ("joins", one) => changes.siblings.extend([(at(one), at("new"))]),
            ("is", "strict") => facts.is_strict = true,
            _ => panic!("{clause}"),
        }
    }
    let mut run = LaterRun {
        source,
        ..LaterRun::default()
    };
    for clause in since.split_terminator(", ") {
        match clause.split_once(' ').unwrap() {
            ("changes", one) => run.changed.extend([at(one)]),
            ("uses", one) => run.used.extend([(at(one), at("user"))]),
            ("protects", one) => run.protected.extend([at(one)]),
            _ => panic!("{clause}"),
        }
    }
    run.is_empty = run.changed.is_empty();
    facts.runs.push(run);
    facts
}

#[test]
fn later_runs() {
    use RunSource::{Command, OtherCode, SameCode};
    #[rustfmt::skip]
    let rows = [
        ("updates a", OtherCode, "changes b", "ValidAfterOtherCode"),
        ("updates a", OtherCode, "", "Valid"),
        ("updates a", SameCode, "changes b", "Valid"),
        ("updates a", OtherCode, "protects a", "Valid"),

        ("destroys a", OtherCode, "changes b", "DestroysAfterOtherCode"),
        ("retires a", OtherCode, "changes b", "DestroysAfterOtherCode"),
        ("destroys a", SameCode, "changes b", "Valid"),
        ("destroys a", Command, "changes b", "Valid"),
        ("destroys a", OtherCode, "", "Valid"),
        ("destroys a", OtherCode, "protects b", "Valid"),
        ("destroys a", OtherCode, "protects a", "Protected"),
        ("destroys a, risks b", OtherCode, "protects b", "Protected"),
        ("destroys a, disposable a", OtherCode, "changes b", "ValidAfterOtherCode"),
        ("destroys a, disposable a", OtherCode, "changes b, protects a", "Protected"),
        ("destroys a, disposable a, destroys c", OtherCode, "changes b", "DestroysAfterOtherCode"),

        ("updates a", OtherCode, "changes user, uses a", "DependsOnUpdated"),
        ("updates a", SameCode, "changes user, uses a", "DependsOnUpdated"),
        ("updates a[0]", OtherCode, "changes user, uses a[1]", "ValidAfterOtherCode"),
        ("destroys a, disposable a", OtherCode, "changes user, uses a", "DependsOnDestroyed"),
        ("updates a, referrer b", OtherCode, "changes b", "ReferrerChanged"),
        ("updates a, referrer b", Command, "changes b", "Valid"),

        ("reads a", OtherCode, "changes a", "OutdatedRead"),
        ("reads a", SameCode, "changes a", "OutdatedRead"),
        ("reads a", OtherCode, "changes a[2]", "OutdatedRead"),
        ("reads a[0]", OtherCode, "changes a[1]", "ValidAfterOtherCode"),

        ("joins a[0]", OtherCode, "changes a[0]", "SiblingChanged"),
        ("joins a[0]", OtherCode, "changes a[2]", "ValidAfterOtherCode"),
        ("joins a[0]", SameCode, "changes a[0]", "Valid"),

        ("is strict", SameCode, "changes b", "Strict"),
        ("is strict", Command, "changes b", "Strict"),
        ("is strict", OtherCode, "", "Valid"),
    ];
    for (plan, source, since, expected) in rows {
        let found = outcome(&facts(plan, source, since));
        assert_eq!(found, expected, "it {plan}; {source:?} {since}");
    }
}

#[test]
fn loaded_records() {
    let other = RecordNow {
        has_object: true,
        ..RecordNow::default()
    };
    let same = RecordNow {
        has_same_values: true,
        is_same_object: true,
        ..other
    };
    let needs = [
        Need::Record,
        Need::Body(None),
        Need::Object,
        Need::Values,
        Need::Nothing,
    ];
    // For each of those needs, whether the plan stays valid.
    #[rustfmt::skip]
    let rows = [
        (Some(same), "yyyyn"),
        (Some(RecordNow { is_same_object: false, ..same }), "nyyyn"),
        (Some(RecordNow { is_newly_suspect: true, ..same }), "nyyyn"),
        (Some(RecordNow { is_newly_unverified: true, ..same }), "nnnyn"),
        (Some(RecordNow { matches_code: true, ..other }), "nyyyn"),
        (Some(other), "nnyyn"),
        (Some(RecordNow { is_data: true, ..other }), "nnyyy"),
        (Some(RecordNow::default()), "nnnyn"),
        (None, "nnnyy"),
    ];
    for (row, (now, expected)) in rows.into_iter().enumerate() {
        let found = needs.map(|need| {
            let address = at("a");
            let facts = StalenessFacts {
                records: vec![LoadedRecord { address, need, now }],
                ..StalenessFacts::default()
            };
            if outcome(&facts) == "Valid" { 'y' } else { 'n' }
        });
        assert_eq!(String::from_iter(found), expected, "row {row}");
    }
}

#[test]
fn other_facts() {
    type Edit = fn(&mut StalenessFacts);
    #[rustfmt::skip]
    let rows: [(Edit, &str); 13] = [
        (|facts| facts.newer_commit = Some(NewerCommit::Applied { planned: "a".into(), descendant: "b".into(), transaction: 2 }), "Superseded"),
        (|facts| facts.newer_commit = Some(NewerCommit::Pruned), "Pruned"),
        (|facts| facts.mismatch = Some(stale("main.cue changed")), "Mismatch"),
        (|facts| facts.is_pruned = true, "Pruned"),
        (|facts| facts.interrupted[0].push((at("a"), 1)), "Resolved"),
        (|facts| facts.interrupted[1].push((at("a"), 1)), "Interrupted"),
        (|facts| facts.interrupted.fill(vec![(at("a"), 1)]), "Valid"),
        (|facts| facts.collision = Some(Collision::Occupied(at("a"))), "Collision"),
        (|facts| facts.bodies = BodyComparison::NotEvaluated, "NeedsEvaluation"),
        (|facts| (facts.bodies, facts.is_pruned) = (BodyComparison::NotEvaluated, true), "Pruned"),
        (|facts| facts.bodies = BodyComparison::Invalid, "Invalid"),
        (|facts| facts.bodies = BodyComparison::Keep(at("a")), "StillWanted"),
        (|facts| facts.bodies = BodyComparison::Differ(at("a")), "ValueChanged"),
    ];
    for (edit, expected) in rows {
        let mut facts = StalenessFacts::default();
        edit(&mut facts);
        assert_eq!(outcome(&facts), expected);
    }
}
