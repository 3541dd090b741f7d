//! Shows plans, states and outputs in Terraform's formats.
//!
//! Tools take a missing field for an empty one. So what a format cannot express is an error.
//!
//! | Question | Module |
//! |---|---|
//! | What is the text of a plan? | `plan_text` |
//! | What does `show -json` print for a plan? | `plan`, with `changes` and `configuration` |
//! | What does it print for the state? | `state` |
//! | What does `output` print? | `outputs` |
//! | Which objects does `state list` select, and in which order? | `addresses` |
//! | How does `state show` lay out an object? | `object_text` |
//! | What is known about one object? | `objects` |
//! | How are unknown and sensitive parts marked? | `values` |

mod addresses;
mod changes;
mod configuration;
mod object_text;
mod objects;
mod outputs;
mod plan;
mod plan_text;
mod state;
mod values;

use std::path::PathBuf;

use pravo_diag::SourceMap;
use pravo_workspace::migration;

pub(crate) use self::plan_text::PlanText;
use crate::context::Startup;
use crate::evaluation::Evaluation;
use crate::exit::{Done, Outcome};

pub(super) enum View {
    /// `show -json FILE`
    Plan(PathBuf),
    /// `show -json`
    State,
    /// `output`
    Outputs {
        name: Option<String>,
        format: OutputFormat,
        show_sensitive: bool,
    },
    /// `state list`
    Addresses {
        addresses: Vec<String>,
        id: Option<String>,
    },
    /// `state rm -dry-run`
    Removal(Vec<String>),
    /// `state show`
    Object {
        address: String,
        show_sensitive: bool,
    },
    /// `state pull`
    StateFile,
}

#[derive(Clone, Copy)]
pub(super) enum OutputFormat {
    Text,
    Json,
    Raw,
}

pub(super) async fn print(startup: &Startup, view: View) -> Outcome {
    let loader = startup.enter()?.loader(&Evaluation::default());
    let terminal = &startup.terminal;
    match view {
        View::Plan(file) => terminal.json(&plan::document(&loader, &file).await?),
        View::State => terminal.json(&state::current(&loader)?),
        View::Outputs {
            name,
            format,
            show_sensitive,
        } => {
            let stored = migration::project_state(&loader)?.outputs()?;
            let text = match name {
                Some(name) => outputs::one(&stored, &name, format)?,
                None => outputs::all(&stored, format, show_sensitive)?,
            };
            match format {
                OutputFormat::Text => terminal.print(&text),
                OutputFormat::Json | OutputFormat::Raw => terminal.print_exact(&text),
            }
        }
        View::Addresses { addresses, id } => {
            terminal.print(&addresses::list(&loader, &addresses, id.as_deref())?)
        }
        View::Removal(wanted) => {
            for address in addresses::list(&loader, &wanted, None)?.lines() {
                terminal.line(format!("Would remove {address}"));
            }
        }
        View::Object {
            address,
            show_sensitive,
        } => terminal.print(&object_text::show(&loader, &address, show_sensitive)?),
        View::StateFile => {
            if migration::project_state(&loader)?.exists()? {
                let export = migration::export_tfstate(&loader, &[]).await?;
                terminal.print_exact(&export.text);
                terminal.report(&export.warnings, &SourceMap::new());
            }
        }
    }
    Ok(Done::Success)
}
