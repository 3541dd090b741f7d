//! Translates the commands that plan: `plan`, `apply`, `destroy`, `refresh` and `import`.

use clap::{Arg, Args};

use super::Translator;
use crate::cli::Command;
use crate::commands::apply::{Apply, Destroy, Import};
use crate::commands::plan::Plan;
use crate::commands::planning::{Detail, Planning, RefreshArgument};
use crate::evaluation::Evaluation;
use crate::exit::Failure;
use crate::terraform_mode::refresh::Refresh;
use crate::terraform_mode::task::StateTask;
use crate::terraform_mode::{options, refusal};

/// If it is false, plans skip what has not changed, as pravo's own do.
const REFRESH_ALL: &str = "PRAVO_REFRESH_ALL";

impl Translator<'_> {
    /// Translates `plan`, `apply`, `destroy` or `refresh`.
    ///
    /// Terraform reads every object by default, so this asks for all of them unless
    /// `-refresh=false`, `-minimal-refresh` or `PRAVO_REFRESH_ALL` says otherwise. `-refresh=all`
    /// is not a boolean, so it has to be taken before `refresh` is read as a switch.
    pub(super) fn planning(&mut self, name: &str) -> Result<StateTask, Failure> {
        self.take_parallelism()?;
        self.expand_address_files()?;
        self.is_concise = self.options.switch("concise")?;
        // pravo's advice names `-refresh=all`, which has to work wherever skipping is turned on.
        let insists_on_all = self.options.take_value("refresh", "all");
        let refreshes = self.options.switch_or("refresh", true)? || insists_on_all;
        let is_minimal = self.options.switch("minimal-refresh")?;

        let only_refreshes = name == "refresh"
            || name != "destroy" && refreshes && self.options.switch("refresh-only")?;
        if is_minimal && (only_refreshes || !refreshes) {
            let other = match name {
                "refresh" => "the refresh command",
                _ if only_refreshes => "-refresh-only",
                _ => "-refresh=false",
            };
            return Err(refusal(
                format!("-minimal-refresh and {other} exclude each other"),
                "leave out -minimal-refresh, or override it with -minimal-refresh=false",
            ));
        }

        if only_refreshes {
            return Ok(StateTask::Refresh(match name {
                "plan" if self.options.switch("detailed-exitcode")? => Refresh::Detect,
                "plan" => Refresh::Show,
                "apply" if !self.options.switch("auto-approve")? => Refresh::Ask,
                _ => Refresh::Record,
            }));
        }

        // Tools spell out -refresh by default, so the variable takes precedence over
        // `-refresh=true`.
        let refreshes_all = options::variable_or(self.environment, REFRESH_ALL, true)?;
        let refresh = if !refreshes {
            Some(RefreshArgument::False)
        } else if insists_on_all || refreshes_all && !is_minimal {
            Some(RefreshArgument::All)
        } else {
            None
        };

        let command = match name {
            "plan" => Command::Plan(self.plan(refresh)?),
            "apply" => Command::Apply(self.apply(refresh)?),
            _ => Command::Destroy(self.destroy(refresh)?),
        };
        Ok(StateTask::Run(Box::new(command)))
    }

    fn plan(&mut self, refresh: Option<RefreshArgument>) -> Result<Plan, Failure> {
        let given = self.options.names_in_effect();
        let plan = Plan {
            planning: self.planning_options(refresh)?,
            detail: self.detail()?,
            destroy: self.options.switch("destroy")?,
            out: self.options.paths("out")?.pop(),
            generate_config_out: self.options.paths("generate-config-out")?.pop(),
            detailed_exitcode: self.options.switch("detailed-exitcode")?,
            ..Plan::default()
        };
        self.options.last_operands(0)?;
        refuse_conflicts::<Plan>(&given)?;
        Ok(plan)
    }

    fn apply(&mut self, refresh: Option<RefreshArgument>) -> Result<Apply, Failure> {
        let mut given = self.options.names_in_effect();
        let mut apply = Apply {
            planning: self.planning_options(refresh)?,
            detail: self.detail()?,
            destroy: self.options.switch("destroy")?,
            auto_approve: self.options.switch("auto-approve")?,
            ..Apply::default()
        };

        apply.file = self.options.plan_file()?;
        if apply.file.is_some() {
            // Tools pass -refresh even next to a saved plan, which has done its reads already.
            apply.planning.refresh = None;
            given.push("file".to_owned());
        }
        refuse_conflicts::<Apply>(&given)?;
        Ok(apply)
    }

    fn destroy(&mut self, refresh: Option<RefreshArgument>) -> Result<Destroy, Failure> {
        let given = self.options.names_in_effect();
        if self.options.switch("destroy")? {
            return Err(options::unexpected_argument("-destroy"));
        }
        let destroy = Destroy {
            planning: self.planning_options(refresh)?,
            detail: self.detail()?,
            auto_approve: self.options.switch("auto-approve")?,
            ..Destroy::default()
        };
        self.options.last_operands(0)?;
        refuse_conflicts::<Destroy>(&given)?;
        Ok(destroy)
    }

    fn planning_options(&mut self, refresh: Option<RefreshArgument>) -> Result<Planning, Failure> {
        Ok(Planning {
            refresh,
            targets: self.options.parsed("target", str::parse)?,
            excludes: self.options.parsed("exclude", str::parse)?,
            replace: self.options.parsed("replace", str::parse)?,
            retry: self.options.parsed("retry", str::parse)?,
            relocate: self.options.parsed("relocate", str::parse)?,
            also_at: self.options.parsed("also-at", str::parse)?,
            retry_all: self.options.switch("retry-all")?,
            adopt: self.options.switch("adopt")?,
            force_conflicts: self.options.switch("force-conflicts")?,
            show_sensitive: self.options.switch("show-sensitive")?,
            ..Planning::default()
        })
    }

    pub(super) fn detail(&mut self) -> Result<Detail, Failure> {
        Ok(Detail {
            full: self.options.switch("full")?,
            summary: false,
        })
    }

    pub(super) fn import(&mut self) -> Result<Box<Command>, Failure> {
        self.take_parallelism()?;
        let [address, id] = self.options.exact_operands(["<ADDR>", "<ID>"])?;
        Ok(Box::new(Command::Import(Import {
            address: options::parse_value("<ADDR>", &address, str::parse)?,
            id,
            evaluation: Evaluation::default(),
            policies: Vec::new(),
            auto_approve: true,
            json: false,
            show_sensitive: false,
        })))
    }
}

/// Refuses two arguments that the options of pravo's command `T` declare to exclude each other.
/// `given` has the names of options, which are the same in both programs, and of operands' fields.
fn refuse_conflicts<T: Args>(given: &[String]) -> Result<(), Failure> {
    let definition = T::augment_args(clap::Command::default());
    let is_given = |argument: &&Arg| {
        let name = argument.get_long().unwrap_or(argument.get_id().as_str());
        given.iter().any(|one| one == name)
    };
    let spell = |argument: &Arg| match argument.get_long() {
        Some(name) => format!("-{name}"),
        None => format!("[{}]", argument.get_id().as_str().to_uppercase()),
    };

    for argument in definition.get_arguments().filter(is_given) {
        let conflicts = definition.get_arg_conflicts_with(argument);
        if let Some(other) = conflicts.into_iter().find(is_given) {
            let summary = format!(
                "the argument '{}' cannot be used with '{}'",
                spell(argument),
                spell(other)
            );
            return Err(refusal(summary, ""));
        }
    }
    Ok(())
}
