//! Objects of a type that identifies them survive any rearrangement of the specification.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::thing;

const NAMES: [&str; 5] = ["v", "w", "x", "y", "z"];

/// One version of the specification, and the object whose change crashes the provider when it is
/// applied.
#[derive(Clone, Debug)]
struct Version {
    /// For each address: the name of its object, its note, and whether it depends on the resource
    /// before it.
    resources: Vec<Option<(&'static str, bool, bool)>>,
    crash: Option<&'static str>,
}

fn version() -> impl Strategy<Value = Version> {
    let details = prop::collection::vec(
        prop::option::weighted(0.7, any::<(bool, bool)>()),
        NAMES.len(),
    );
    let crash = prop::option::weighted(0.3, prop::sample::select(&NAMES[..]));
    (Just(NAMES.to_vec()).prop_shuffle(), details, crash).prop_map(|(names, details, crash)| {
        let resources = names
            .into_iter()
            .zip(details)
            .map(|(name, details)| details.map(|(note, depends)| (name, note, depends)))
            .collect();
        Version { resources, crash }
    })
}

fn declare(bench: &mut Bench, version: &Version) {
    bench.script.structs.clear();
    let mut previous: Option<String> = None;
    for (index, (name, note, depends)) in version
        .resources
        .iter()
        .enumerate()
        .filter_map(|(index, resource)| Some((index, (*resource)?)))
    {
        let (address, body) = (
            format!("r{index}"),
            thing()
                .with("name", name)
                .with("note", if note { "one" } else { "two" }),
        );
        bench.script.set(
            &address,
            previous
                .iter()
                .filter(|_| depends)
                .fold(body, |body, other| body.after(other)),
        );
        previous = Some(address);
    }
}

/// The IDs of the existing objects by their names.
fn objects(bench: &Bench) -> BTreeMap<String, String> {
    let world = bench.world.lock().unwrap();
    let objects: BTreeMap<_, _> = world
        .objects
        .iter()
        .map(|(id, object)| {
            (
                object.attribute("name").as_str().unwrap().to_owned(),
                id.clone(),
            )
        })
        .collect();
    assert_eq!(objects.len(), world.objects.len(), "an object exists twice");
    objects
}

async fn check(versions: Vec<Version>) {
    let mut bench = Bench::new([]);
    bench.consent.adopt = true;
    {
        let mut world = bench.world.lock().unwrap();
        world.identity = vec!["name".into()];
        world.features.identifies_objects = true;
        world.features.order_by = vec!["name".to_owned()];
        world.features.apply_order = vec![
            vec!["z".to_owned()],
            vec!["*".to_owned()],
            vec!["v".to_owned()],
        ];
        world.features.delete_order = vec![vec!["w".to_owned()], vec!["*".to_owned()]];
    }
    for version in versions {
        declare(&mut bench, &version);
        bench.no_faults();
        for (name, operation) in version
            .crash
            .into_iter()
            .flat_map(|name| ["create", "update", "delete"].map(|operation| (name, operation)))
        {
            bench.fault(&format!("{operation} {name}"), Fault::Crash);
        }
        let wanted: BTreeSet<&str> = version
            .resources
            .iter()
            .flatten()
            .map(|(name, ..)| *name)
            .collect();
        let before = objects(&bench);
        let applied = bench.apply().await.unwrap();
        let after = objects(&bench);
        for (name, id) in before
            .iter()
            .filter(|(name, _)| wanted.contains(name.as_str()))
        {
            assert_eq!(after.get(name), Some(id), "{name} was deleted");
        }
        if version.crash.is_none() {
            assert!(applied.is_complete(), "{:?}", applied.errors);
            assert_eq!(
                after.keys().map(String::as_str).collect::<BTreeSet<_>>(),
                wanted
            );
            assert!(bench.plan().await.unwrap().is_empty());
        }
    }
}

#[tokio::test]
async fn an_edge_does_not_follow_a_record_whose_address_another_object_has_taken() {
    let x = Some(("x", true, false));
    let v = Some(("v", false, true));
    let versions = [
        [x, Some(("z", false, false)), None, v, None],
        [None, x, None, v, Some(("z", false, true))],
        [None; 5],
    ];
    let version = |resources: [_; 5]| Version {
        resources: resources.into(),
        crash: None,
    };
    check(versions.map(version).into()).await;
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn an_object_that_stays_in_the_specification_is_never_deleted(versions in prop::collection::vec(version(), 2..6)) {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(check(versions));
    }
}
