//! The commands that move a project from Terraform to pravo and back, or stand in for Terraform's.
//!
//! Each command is a function that takes a loader or an open workspace, and this file lists all that
//! other modules may use. The crate `pravo-tfstate` has the format and the backends. `sync` runs
//! whenever a state is opened, so it is a layer below the modules that these commands use.
//!
//! | Question | Module |
//! |---|---|
//! | How is a state fetched and imported, and when may it be? | `import`, `admission` |
//! | How does a later import merge the two states? | `later_import`, `import_base` |
//! | How is a state written for Terraform? | `export` |
//! | What is shown of a state or a plan in Terraform's formats? | `listing` |
//! | How does pravo's state get next to Terraform's? | `share` |
//! | What do `init` and `workspace` do in Terraform's place? | `init`, `relocation`, `workspaces` |
//! | How does each of several roots get its first state? | `first_state` |
//! | How is syncing turned on and off? | `syncing` |
//! | When does pravo stop reading Terraform's state? | `retire` |

mod admission;
mod export;
mod first_state;
mod import;
mod import_base;
mod init;
mod later_import;
mod listing;
mod relocation;
mod retire;
mod share;
mod syncing;
mod workspaces;

pub use self::export::{Export, export_tfstate};
pub use self::first_state::{
    FirstState, create_state_in_pattern, find_state_in_backend, init_synced_backend,
    select_backend_for_new_state,
};
pub use self::import::{Imported, fetch_tfstate, import_tfstate};
pub use self::init::{
    BackendChange, check_access_to_tfstate, check_tfstate_for_plan,
    copy_providers_to_data_directory, follow_edited_backend, init_backend, is_known_root,
    tfstate_status,
};
pub use self::listing::{ListedRecord, Listing, PlanListing, list_plan, project_state};
pub use self::retire::retire_tfstate;
pub use self::share::{SETTINGS_FILE, share_state};
pub use self::syncing::{
    catch_up, could_sync_tfstate, force_unlock_tfstate, has_unwritten_local_results,
    is_sync_requested, stop_syncing_tfstate, sync_tfstate,
};
pub use self::workspaces::{create_workspace, delete_workspace, select_workspace};
