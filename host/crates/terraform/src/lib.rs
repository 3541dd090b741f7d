//! Terraform's modules: their blocks, and their evaluation to the bodies that the engine plans.
//!
//! This crate is internal to pravo, and has no stable API. It knows neither CUE nor the engine, and
//! downloads nothing. A [`tree::Tree`] is a module with all that it calls. A [`mount::Mount`]
//! evaluates one at an address, and a Terraform project is the mount without an address.
//!
//! | Question | Module |
//! |---|---|
//! | What does a directory of `.tf` files declare? | `config` |
//! | How are the modules that it calls found, and which providers do they need? | `tree` |
//! | Where do the values of a project's variables come from? | `variables` |
//! | How does OpenTofu encrypt the project's state? | `encryption` |
//! | Which address does `module.web["eu"].aws_subnet.a[0]` get? | `address` |
//! | Where may a record have been before, according to `moved`? | `moves` |
//! | Which objects are forgotten, or must not be created or destroyed? | `rules` |
//! | Which code does the approval of a provisioner cover? | `pins` |
//! | Which program and version does a project follow, and what depends on that? | `peer` |
//! | Could its code be meant for OpenTofu, where a mistake would destroy an object? | `mount::dialect`, `dialect` |
//! | Which files may a module read, and how do they make a saved plan stale? | `files` |
//! | In which order are blocks evaluated, and what does a resource depend on? | `mount` |
//! | How do HCL's values become a provider's, and back? | `values`; `dynamic` for the types that would be lost |
//! | What does a state remember so that unchanged code keeps its values? | `memory`; `archives` for `base64gzip` |
//! | What does `terraform_remote_state` evaluate to? | `remote_state` |
//! | What does a run of a `.tftest.hcl` file change about the module that it tests? | `test_run` |
//! | How is the block of an imported object written? | `generate` |
//! | Which `id` does `tls_certificate` have? | `certificates` |
//! | What does importing or exporting a state need to know? | `inventory` |

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

pub mod address;
mod archives;
mod certificates;
pub mod config;
pub mod dialect;
pub mod dynamic;
pub mod encryption;
pub mod files;
pub mod generate;
pub mod inventory;
pub mod memory;
pub mod mount;
pub mod moves;
pub mod peer;
pub mod pins;
pub mod remote_state;
mod rules;
pub mod test_run;
pub mod tree;
pub mod values;
pub mod variables;

pub use pravo_hcl as hcl;
