//! Translates the commands that show or repair the state.

use std::path::PathBuf;

use super::{Translator, unsupported};
use crate::cli::Command;
use crate::commands::repository::RootSelection;
use crate::commands::show::Show;
use crate::commands::state;
use crate::exit::Failure;
use crate::terraform_mode::options::{missing_operands, parse_value};
use crate::terraform_mode::refusal;
use crate::terraform_mode::repair::{Taint, Unlock};
use crate::terraform_mode::task::{StateTask, Task};
use crate::terraform_mode::views::{OutputFormat, View};

impl Translator<'_> {
    pub(super) fn output(&mut self) -> Result<Task, Failure> {
        let name = self.options.operand();
        let format = match (self.options.switch("json")?, self.options.switch("raw")?) {
            (false, false) => OutputFormat::Text,
            (true, false) => OutputFormat::Json,
            (false, true) if name.is_some() => OutputFormat::Raw,
            _ => {
                return Err(refusal(
                    "-raw needs the name of an output, and excludes -json",
                    "",
                ));
            }
        };
        let show_sensitive = self.options.switch("show-sensitive")?;
        Ok(print_view(View::Outputs {
            name,
            format,
            show_sensitive,
        }))
    }

    pub(super) fn show(&mut self) -> Result<Task, Failure> {
        // JSON always has the sensitive values.
        let show_sensitive = self.options.switch("show-sensitive")?;
        if self.options.switch("json")? {
            return Ok(print_view(
                self.shown_plan()?.map_or(View::State, View::Plan),
            ));
        }

        let detail = self.detail()?;
        let file = self.shown_plan()?;
        if detail.full && file.is_none() {
            return Err(missing_operands(&["<FILE>"]));
        }
        Ok(run_with_state(Command::Show(Show {
            file,
            detail,
            show_sensitive,
            ..Show::default()
        })))
    }

    /// The saved plan that `show` is asked for, by an operand or by `-plan`. `None` for the state.
    fn shown_plan(&mut self) -> Result<Option<PathBuf>, Failure> {
        let shows_state = self.options.switch("state")?;
        let by_option = self.options.paths("plan")?.pop();
        match (shows_state, by_option, self.options.plan_file()?) {
            (_, None, None) => Ok(None),
            (false, Some(file), None) | (false, None, Some(file)) => Ok(Some(file)),
            _ => Err(refusal(
                "-state, -plan and the name of a file exclude each other",
                "",
            )),
        }
    }

    /// Translates a subcommand of `state`.
    pub(super) fn state(&mut self, name: &str) -> Result<Task, Failure> {
        match name {
            "list" => {
                let addresses = std::mem::take(&mut self.options.operands);
                let id = self.options.values("id").pop();
                Ok(print_view(View::Addresses { addresses, id }))
            }
            "show" => {
                let address = self.options.required("an address")?;
                let show_sensitive = self.options.switch("show-sensitive")?;
                Ok(print_view(View::Object {
                    address,
                    show_sensitive,
                }))
            }
            "pull" => Ok(print_view(View::StateFile)),
            "mv" => self.move_records(),
            "rm" => self.remove_records(),
            "replace-provider" => self.replace_provider(),
            // These two repair a state that the other commands would refuse.
            "sync-tfstate" => {
                let off = self.options.switch("off")?;
                Ok(Task::Run(Box::new(
                    state::Command::SyncTfstate { off }.into(),
                )))
            }
            "create" => {
                let roots = RootSelection::default();
                Ok(Task::Run(Box::new(state::Command::Create { roots }.into())))
            }
            _ => Err(unsupported(&["state", name])),
        }
    }

    fn move_records(&mut self) -> Result<Task, Failure> {
        let [from, to] = self.options.exact_operands(["<FROM>", "<TO>"])?;
        Ok(run_with_state(state::Command::Mv {
            from: parse_value("<FROM>", &from, str::parse)?,
            to: parse_value("<TO>", &to, str::parse)?,
            to_root: None,
            to_stage: None,
            to_tags: Vec::new(),
        }))
    }

    fn remove_records(&mut self) -> Result<Task, Failure> {
        if self.options.switch("dry-run")? {
            let first = self.options.required("an address")?;
            let others = std::mem::take(&mut self.options.operands);
            return Ok(print_view(View::Removal([vec![first], others].concat())));
        }

        let mut addresses = Vec::new();
        for text in self.options.last_operands(usize::MAX)? {
            addresses.push(parse_value("<ADDR>...", &text, str::parse)?);
        }
        if addresses.is_empty() {
            return Err(missing_operands(&["<ADDR>..."]));
        }
        Ok(run_with_state(state::Command::Rm { addresses }))
    }

    /// Translates `state replace-provider`. Refuses it unless the namespace or the name changes,
    /// and both providers are in a public registry.
    fn replace_provider(&mut self) -> Result<Task, Failure> {
        let is_approved = self.options.switch("auto-approve")?;
        let from = self.options.required("the provider to replace")?;
        let to = self.options.required("its replacement")?;

        // pravo's names of providers have no registry.
        let [old, new] = [&from, &to].map(|source| {
            let hosts = ["registry.terraform.io/", "registry.opentofu.org/"];
            hosts
                .iter()
                .find_map(|host| source.strip_prefix(host))
                .unwrap_or(source)
        });
        if old == new || [old, new].iter().any(|name| name.matches('/').count() > 1) {
            return Err(refusal(
                "pravo cannot change the registry of a provider",
                "use Terraform itself for this",
            ));
        }

        let command = state::Command::ReplaceProvider {
            from: old.to_owned(),
            to: new.to_owned(),
            addresses: Vec::new(),
        };
        if is_approved {
            return Ok(run_with_state(command));
        }
        Ok(Task::WithState(StateTask::Confirm {
            question: format!("Do you want to replace {from} with {to}?"),
            command: Box::new(command.into()),
        }))
    }

    /// Translates `taint` or `untaint`.
    pub(super) fn taint(&mut self, name: &str) -> Result<Task, Failure> {
        Ok(Task::WithState(StateTask::Taint(Taint {
            address: self.options.required("an address")?,
            is_tainted: name == "taint",
            may_be_missing: self.options.switch("allow-missing")?,
        })))
    }

    pub(super) fn force_unlock(&mut self) -> Result<Task, Failure> {
        Ok(Task::Unlock(Unlock {
            id: self.options.required("the ID of the lock")?,
            is_approved: self.options.switch("force")?,
        }))
    }
}

fn run_with_state(command: impl Into<Command>) -> Task {
    Task::WithState(StateTask::Run(Box::new(command.into())))
}

fn print_view(view: View) -> Task {
    Task::WithState(StateTask::View(view))
}
