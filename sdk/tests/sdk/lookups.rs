//! The data sources that a resource type yields.

use pravo_sdk::testing::Lab;
use pravo_sdk::validators::length;
use pravo_sdk::{Configuration, Context, List, Listed, Provider, Resource, Result};

use crate::{assert_fails, value};

const NAMES: [&str; 3] = ["mail", "jobs", "junk"];

#[derive(Resource)]
#[pravo(name = "queue", user_timeouts)]
struct Queue {
    #[pravo(required, replace, identity, validate = length(1..))]
    name: String,
    #[pravo(optional, replace, identity, default = "main")]
    space: String,
    #[pravo(required)]
    size: usize,
    #[pravo(optional, write_only)]
    password: Option<String>,
    #[pravo(issued_once)]
    key: String,
}

impl Resource for Queue {
    type Configuration = ();

    fn create(planned: Self, _: &Context<'_, ()>) -> Result<Self> {
        Ok(planned)
    }

    fn read(recorded: Self, _: &Context<'_, ()>) -> Result<Option<Self>> {
        let size = NAMES.iter().position(|name| *name == recorded.name);
        Ok(size.map(|size| Self { size, ..recorded }))
    }
}

#[derive(Configuration)]
struct Filter {
    #[pravo(optional)]
    prefix: String,
}

impl List for Queue {
    type Filter = Filter;

    fn list(filter: Filter, _: usize, _: &Context<'_, ()>) -> Result<Vec<Listed<Self>>> {
        let listed = |(size, name): (usize, &str)| {
            let queue = Self {
                name: name.to_owned(),
                space: "main".to_owned(),
                size,
                password: Some("hidden".to_owned()),
                key: String::new(),
            };
            Listed::new(name, name, queue)
        };
        let all = NAMES.into_iter().enumerate();
        Ok(all
            .filter(|(_, name)| name.starts_with(&filter.prefix))
            .map(listed)
            .collect())
    }
}

fn lab() -> Lab {
    let provider = Provider::new("1.0.0")
        .list::<Queue>()
        .data_source_of::<Queue>()
        .list_data_source_of::<Queue>("queues");
    Lab::new(provider).unwrap()
}

#[test]
fn an_object_is_read_by_its_identity() {
    assert_eq!(
        lab().read_data("queue", &value!({"name": "junk"})).unwrap(),
        value!({"name": "junk", "space": "main", "size": 2})
    );
    assert_fails(
        lab().read_data("queue", &value!({"name": "news", "space": "b"})),
        r#"The service has no queue with name "news" and with space "b"."#,
    );
    assert_fails(
        lab().read_data("queue", &value!({"name": ""})),
        "at least 1",
    );
}

#[test]
fn only_the_identity_is_an_argument_and_unreadable_attributes_are_left_out() {
    let lab = lab();
    let block = &lab.server.schema().data_sources["queue"].block;
    let flags: Vec<_> = block
        .attributes
        .iter()
        .map(|(name, attribute)| (name.as_str(), attribute.required, attribute.optional))
        .collect();
    assert_eq!(
        flags,
        [
            ("name", true, false),
            ("size", false, false),
            ("space", false, true)
        ]
    );
    assert!(block.blocks.is_empty());
}

#[test]
fn a_list_is_filtered_and_sorted() {
    assert_eq!(
        lab().read_data("queues", &value!({"prefix": "j"})).unwrap(),
        value!({"prefix": "j", "items": [
            {"name": "jobs", "space": "main", "size": 1},
            {"name": "junk", "space": "main", "size": 2},
        ]})
    );
    let all = lab().read_data("queues", &value!({})).unwrap();
    let last = all.attribute("items").as_list().unwrap().last().unwrap();
    assert_eq!(last.attribute("name"), &"mail".into());
}
