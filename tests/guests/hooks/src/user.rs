//! Objects that already exist, and can be listed.

use pravo_sdk::{Configuration, List, Listed, Resource, Result, validators};

use crate::Context;

#[derive(Resource)]
#[pravo(name = "hooks_user", bulk)]
pub struct User {
    #[pravo(required, replace, identity)]
    name: String,
    #[pravo(optional, computed, sensitive, keep_prior)]
    token: String,
}

impl Resource for User {
    type Configuration = crate::Account;

    fn create(planned: Self, _: &Context<'_>) -> Result<Self> {
        Ok(planned)
    }

    fn import(id: &str, _: &Context<'_>) -> Result<Self> {
        Ok(Self {
            name: id.trim_start_matches("users/").to_owned(),
            token: "hunter2".to_owned(),
        })
    }
}

#[derive(Configuration)]
pub struct Filter {
    #[pravo(optional, validate = validators::length(1..))]
    prefix: String,
}

impl List for User {
    type Filter = Filter;

    fn list(filter: Filter, _: usize, context: &Context<'_>) -> Result<Vec<Listed<Self>>> {
        ["ann", "bea", "bob"]
            .into_iter()
            .filter(|name| name.starts_with(&filter.prefix))
            .map(|name| {
                Ok(Listed::new(
                    format!("users/{name}"),
                    name,
                    Self::import(name, context)?,
                ))
            })
            .collect()
    }
}
