//! Compares `replace` in collections with the rule in the SDK's reference, for random changes. The
//! oracle tries every way to pair the elements of a set.

use std::collections::{BTreeMap, BTreeSet};

use pravo_sdk::testing::Lab;
use pravo_sdk::{Attr, Change, Context, Nested, Provider, Resource, Result, Value};
use serde_json::{Value as Document, json};

use crate::value;

#[derive(Nested, PartialEq, Eq, PartialOrd, Ord)]
struct Mount {
    #[pravo(required)]
    path: String,
    #[pravo(optional, replace)]
    format: Option<String>,
}

#[derive(Nested, PartialEq, Eq, PartialOrd, Ord)]
struct Image {
    #[pravo(required)]
    name: String,
    #[pravo(computed)]
    digest: Attr<String>,
}

#[derive(Nested, PartialEq, Eq, PartialOrd, Ord)]
struct Volume {
    #[pravo(required)]
    name: String,
    #[pravo(optional, replace)]
    encrypted: Attr<bool>,
    #[pravo(optional, replace = shrinks)]
    size: Option<i64>,
    #[pravo(optional, computed, replace)]
    zone: Attr<String>,
    #[pravo(optional, replace)]
    image: Option<Image>,
    #[pravo(optional)]
    mounts: Option<BTreeSet<Mount>>,
}

/// Null sorts before every number, so a size may be added but not removed.
fn shrinks(change: Change<'_>) -> bool {
    change.planned < change.prior
}

#[derive(Resource)]
#[pravo(name = "server")]
struct Server {
    #[pravo(optional)]
    set: Attr<BTreeSet<Volume>>,
    #[pravo(optional)]
    list: Attr<Vec<Volume>>,
    #[pravo(optional)]
    map: Attr<BTreeMap<String, Volume>>,
}

impl Resource for Server {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }
}

fn lab() -> Result<Lab> {
    Lab::new(Provider::new("1.0.0").resource::<Server>())
}

fn is_replaced(lab: &Lab, prior: &Value, config: &Value) -> Result<bool> {
    let plan = lab.plan("server", prior, config)?;
    Ok(!plan.requires_replace.is_empty())
}

/// A linear congruential generator.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005);
        self.0 = self.0.wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }

    /// There are few values, so that elements often share them.
    fn attribute(&mut self, name: &str) -> Document {
        let mount = |path: &str, format: Option<&str>| json!({"path": path, "format": format});
        let values = match name {
            "name" => json!(["a", "b", "c", "d", "e"]),
            "encrypted" => json!([null, false, true]),
            "size" => json!([null, 1, 2, 3]),
            "image" => json!([null, {"name": "i"}, {"name": "j"}]),
            _ => json!([
                null,
                [mount("/a", None)],
                [mount("/a", Some("xfs"))],
                [mount("/a", None), mount("/b", Some("xfs"))],
                [mount("/a", Some("xfs")), mount("/b", Some("xfs"))],
            ]),
        };
        values[self.below(items(&values).len())].clone()
    }

    fn volume(&mut self, attributes: &[&str]) -> Document {
        let entry = |name: &&str| (name.to_string(), self.attribute(name));
        Document::Object(attributes.iter().map(entry).collect())
    }

    /// Some volumes, and the same after a few edits.
    fn change(&mut self) -> [Vec<Document>; 2] {
        let mut attributes = vec!["encrypted", "size", "image", "mounts"];
        attributes.retain(|_| self.below(2) == 0);
        attributes.push("name");
        let old = Vec::from_iter((0..self.below(5)).map(|_| self.volume(&attributes)));
        let mut new = old.clone();
        for _ in 0..=self.below(4) {
            let at = self.below(new.len().max(1));
            match self.below(10) {
                kind if kind == 0 || new.is_empty() => new.insert(at, self.volume(&attributes)),
                1 => _ = new.remove(at),
                2 => new.swap(0, at),
                _ => {
                    let name = attributes[self.below(attributes.len())];
                    new[at][name] = self.attribute(name);
                }
            }
        }
        [old, new]
    }
}

fn items(list: &Document) -> &[Document] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Null stands for a volume that is not there.
fn can_update(old: &Document, new: &Document) -> bool {
    let same_format = |old: &Document, new: &Document| old["format"] == new["format"];
    old["encrypted"] == new["encrypted"]
        && old["size"].as_i64() <= new["size"].as_i64()
        && old["image"] == new["image"]
        && can_pair(items(&old["mounts"]), items(&new["mounts"]), same_format)
}

fn can_pair(old: &[Document], new: &[Document], fits: fn(&Document, &Document) -> bool) -> bool {
    let Some((first, rest)) = old.split_first() else {
        return new.iter().all(|added| fits(&Document::Null, added));
    };
    fits(first, &Document::Null) && can_pair(rest, new, fits)
        || (0..new.len()).any(|at| {
            fits(first, &new[at]) && can_pair(rest, &[&new[..at], &new[at + 1..]].concat(), fits)
        })
}

fn can_update_in_order(old: &[Document], new: &[Document]) -> bool {
    let (length, old, new) = (old.len().max(new.len()), json!(old), json!(new));
    (0..length).all(|at| can_update(&old[at], &new[at]))
}

fn distinct(mut volumes: Vec<Document>) -> Vec<Document> {
    volumes.sort_by_key(Document::to_string);
    volumes.dedup();
    volumes
}

/// A volume with what the service has computed.
fn recorded(volume: &Document) -> Document {
    let mut volume = volume.clone();
    if !volume["image"].is_null() {
        volume["image"]["digest"] = volume["image"]["name"].clone();
    }
    volume
}

fn server(nesting: &str, volumes: impl Iterator<Item = Document>) -> Value {
    let keys = (0..).map(|key: u32| key.to_string());
    match nesting {
        "map" => value!({nesting: Document::Object(keys.zip(volumes).collect())}),
        _ => value!({nesting: Document::Array(volumes.collect())}),
    }
}

#[test]
fn an_object_is_replaced_exactly_if_no_update_can_make_the_change() -> Result<()> {
    let lab = lab()?;
    for (nesting, seeds) in [("set", 400), ("list", 100), ("map", 100)] {
        let mut replacements = 0;
        for seed in 0..seeds {
            let [mut old, mut new] = Random(seed).change();
            let is_updatable = if nesting == "set" {
                [old, new] = [old, new].map(distinct);
                can_pair(&old, &new, can_update)
            } else {
                can_update_in_order(&old, &new)
            };
            let prior = server(nesting, old.iter().map(recorded));
            assert_eq!(
                is_replaced(&lab, &prior, &server(nesting, new.iter().cloned()))?,
                !is_updatable,
                "seed {seed}: a {nesting} from {} to {}",
                json!(old),
                json!(new)
            );
            replacements += u64::from(!is_updatable);
        }
        assert!(
            (seeds / 4..seeds * 3 / 4).contains(&replacements),
            "{replacements} replacements leave one outcome in a {nesting} hardly tested"
        );
    }
    Ok(())
}

#[test]
fn a_change_counts_although_another_element_has_the_value() -> Result<()> {
    let volumes = |second: bool| {
        value!({"set": [
            {"name": "a", "encrypted": true},
            {"name": "b", "encrypted": second},
            {"name": "c", "encrypted": false},
        ]})
    };
    assert!(is_replaced(&lab()?, &volumes(false), &volumes(true))?);
    Ok(())
}

#[test]
fn an_element_gives_up_its_partner_to_one_that_has_no_other() -> Result<()> {
    let sizes = |[a, b, c]: [i64; 3]| {
        value!({"set": [
            {"name": "a", "size": a},
            {"name": "b", "size": b},
            {"name": "c", "size": c},
        ]})
    };
    assert!(!is_replaced(&lab()?, &sizes([1, 2, 3]), &sizes([4, 2, 1]))?);
    assert!(is_replaced(&lab()?, &sizes([1, 2, 3]), &sizes([4, 1, 1]))?);
    Ok(())
}

#[test]
fn a_value_that_the_service_chose_counts_only_if_the_user_changes_it() -> Result<()> {
    let lab = lab()?;
    for nesting in ["set", "list"] {
        let prior = value!({nesting: [{"name": "a", "zone": "y"}, {"name": "b", "zone": "z"}]});
        for (second, expected) in [
            (json!({"name": "b", "size": 1}), false),
            (json!({"name": "c"}), false),
            (json!({"name": "c", "zone": "z"}), false),
            (json!({"name": "b", "zone": "y"}), true),
            (json!({"name": "b", "zone": "?"}), true),
        ] {
            let config = value!({nesting: [{"name": "a"}, second]});
            assert_eq!(is_replaced(&lab, &prior, &config)?, expected, "{config:?}");
        }
    }
    Ok(())
}

#[test]
fn an_unknown_value_counts_only_where_a_change_would() -> Result<()> {
    let lab = lab()?;
    let prior = value!({"set": [{"name": "a", "encrypted": true}]});
    for (set, expected) in [
        (json!([{"name": "?", "encrypted": true}]), false),
        (json!([{"name": "a", "encrypted": "?"}]), true),
        (json!(["?"]), true),
        (json!("?"), true),
    ] {
        let config = value!({"set": set});
        assert_eq!(is_replaced(&lab, &prior, &config)?, expected, "{config:?}");
    }
    Ok(())
}
