//! Interprets CUE as a pravo specification: settings, provider instances, resources, meta fields
//! and dependencies.
//!
//! A [`Root`] parses the files ([`load`]) and adds the providers' generated packages ([`package`]).
//! A `conversation` evaluates them and walks the resulting `nodes`. It copies each resource out as
//! a `tree`, which `meta` and `schema` turn into a body for the engine.
//!
//! # Where to look
//!
//! | Question | Module |
//! |---|---|
//! | Which files make up a package, and how are imports found? | [`load`], `imports` |
//! | Which version of a module from a registry is used, and how are its files read? | `load::dependencies`, `load::tree` |
//! | Which dependencies does a module need? | `load::survey` |
//! | How do tags get into fields, and which tags can select the state? | `load::tags`, `load::state_tags` |
//! | Can code that cannot be evaluated name a state, or protect a resource? | `possible_fields`, `load::state_setting`, `protection` |
//! | Which other values of tags does a root mention? | `load::alternatives` |
//! | How are files embedded? | `load::embed`, `load::glob`, `synthetic` |
//! | How do YAML files become Kubernetes resources, and how are Secrets kept out of errors? | `kubernetes`, `package::bundle` |
//! | Which providers does a root need? | `requirements` |
//! | Which instances run behind the gateway, and with which grants? | `gateway`, `terraform::grants` |
//! | Which Terraform modules does it call, and does it mount its own `.tf` files? | `terraform`, `root::terraform` |
//! | How do values get into a Terraform module and out of it? | `package::module`, `conversation::mounts` |
//! | How does a provider's schema become CUE? | [`package`] |
//! | How are subnets and host addresses calculated? | `package::cidr` |
//! | How does CUE call Terraform's functions? | `package::functions` |
//! | Why does a schema with thousands of types cost only what is used? | `package::selection` |
//! | How are blocks written as structs, and how are paths and answers translated? | `schema`, `package::attribute` |
//! | Is this struct a resource, an alias or a copy, and of which provider instance? | `nodes`, `conversation::{walk, copies, template}` |
//! | How are bodies and questions exchanged with the engine? | `conversation` |
//! | Which commands does an unknown or incomplete loop stop? | `conversation::{presence, incomplete, kept}`, `settings::fields` |
//! | Why is a resource that a plan deletes gone? | `conversation::deletions` |
//! | Which tests against `_\|_` can never find their field? | `dead_tests` |
//! | What if a data source waits for the loop over it? | `conversation::false_cycles` |
//! | What does a resource depend on, and how are large dependency sets shared? | `conversation::body`, `conversation::edges` |
//! | How are `$depends_on` and action triggers read? | `conversation::reference_lists` |
//! | How is `replace_triggered_by` read? | `conversation::replace_triggers` |
//! | What happens if an attribute under `ignore_changes` is referenced? | `conversation::ignored` |
//! | How do the values that other roots publish get into `$roots`? | `root::published` |
//! | How is a plan checked against a policy? | [`policy`] |
//! | How is a root evaluated for an editor, and which values may it show? | `root::preview`, `conversation::{preview, values}` |
//! | How is a test file read, and when does its expectation match? | `test` |
//! | Where do hints such as "the attribute is a string" come from? | `advice` |

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

mod advice;
mod conversation;
mod convert;
mod cycle;
mod dead_tests;
mod evaluator;
#[cfg(test)]
mod fixtures;
mod gateway;
mod imports;
mod kubernetes;
mod literals;
pub mod load;
mod meta;
mod names;
mod nodes;
pub mod package;
pub mod policy;
mod possible_fields;
mod protection;
mod rejected;
mod requirements;
mod root;
mod schema;
mod settings;
mod synthetic;
mod terraform;
pub mod test;
mod tree;

pub use advice::advise;
pub use advice::missing_tags;
pub use conversation::Values;
pub use literals::allow_option;
pub use meta::previous_address;
pub use rejected::Rejected;
pub use requirements::PROVIDERS;
pub use requirements::{ProviderRequirement, Written};
pub use root::{Options, Root, Schemas};
pub use schema::conventions::Conventions;
pub use settings::MOVED_FROM;
