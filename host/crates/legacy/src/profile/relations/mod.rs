//! How the objects of well-known providers relate to each other.
//!
//! # Adding a row
//!
//! A row has a list of types and the relations that they share. `*` in a type stands for any text,
//! and a type gets the relations of all rows that list it. [`Relations`] explains the templates. In
//! addition, `TYPE` stands for the name of the type.
//!
//! ```text
//! ("acme_database", &[(Identity, "acme database:{name}")]),
//! ("acme_table acme_view", &[(Inside, "acme database:{database}")]),
//! ```
//!
//! A row can make a plan fail, so it must be true for every configuration: check the provider's
//! code for what its deletion does. The tests compare the rows with the providers' schemas.

pub(super) mod aws;
pub(super) mod consul;
pub(super) mod kubernetes;
pub(super) mod postgresql;
pub(super) mod vault;

use pravo_model::schema::{Relation, Relations};

pub(crate) type Rows = &'static [(&'static str, &'static [(Relation, &'static str)])];

/// The relations of a type in a provider such as `hashicorp/aws`.
pub fn relations(provider: &str, type_name: &str) -> Relations {
    let mut relations = Relations::default();
    for (types, declared) in super::of(provider).relations {
        if types
            .split_whitespace()
            .any(|pattern| matches(pattern, type_name))
        {
            for (relation, template) in *declared {
                relations.add(*relation, template.replace("TYPE", type_name));
            }
        }
    }
    relations
}

/// The type patterns in the rows of a provider, each with its relations.
pub fn relation_rows(
    provider: &str,
) -> impl Iterator<Item = (&'static str, &'static [(Relation, &'static str)])> + use<> {
    let rows = super::of(provider).relations.iter();
    rows.flat_map(|(types, declared)| types.split_whitespace().map(|pattern| (pattern, *declared)))
}

/// Whether a name matches a pattern in which `*` stands for any text.
pub fn matches(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == name,
        Some((start, rest)) => name.strip_prefix(start).is_some_and(|name| {
            (0..=name.len()).any(|at| name.get(at..).is_some_and(|name| matches(rest, name)))
        }),
    }
}
