//! Components as plugins of the real Terraform and OpenTofu. `languages::served` runs the example of
//! each SDK in the same way.

/// Defines a test for each client. A case gets the name of the client's program.
macro_rules! for_both {
    ($($case:ident),* $(,)?) => {
        for_both!(terraform: $($case),*);
        for_both!(tofu: $($case),*);
    };
    ($client:ident: $($case:ident),*) => {
        mod $client {
            $(#[test]
            fn $case() {
                super::$case(stringify!($client));
            })*
        }
    };
}

mod installation;
mod leftovers;
mod protocol;
mod same_plans;
mod sandbox;
mod terragrunt;

use pravo_tests::support::guest;
use pravo_tests::support::served::{APPLY, Project, SETTLED};

/// A project with one of the test providers in Rust.
fn installed(client: &str, name: &'static str, options: &[&str]) -> Option<Project> {
    let project = Project::new(client, &format!("test/{name}"))?;
    project.install(guest::component(name), options);
    Some(project)
}
