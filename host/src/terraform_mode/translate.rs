//! Translates a command line of Terraform.

use std::ffi::OsString;
use std::path::PathBuf;

use pravo_terraform::test_run::DEFAULT_DIRECTORY;
use pravo_workspace::Environment;
use pravo_workspace::migration::BackendChange;

use super::fmt::Fmt;
use super::init::{APPROVE, Init};
use super::options::{self, TerraformOptions};
use super::refresh::Refresh;
use super::repair::{Taint, Unlock};
use super::test::Test;
use super::validate::Validate;
use super::views::{OutputFormat, View};
use super::{refusal, wording, workspace};
use crate::exit::Failure;
use crate::terraform::cli_args;

/// If it is false, plans skip what has not changed, as pravo's own do.
const REFRESH_ALL: &str = "PRAVO_REFRESH_ALL";

const VARIABLES: [&str; 2] = ["var", "var-file"];

pub(super) struct TranslatedCommand {
    /// The closest command line of pravo. It has the options that set up the process.
    pub(super) line: Vec<String>,
    pub(super) task: Task,
    pub(super) parallelism: Option<usize>,
    /// Whether reads are not printed.
    pub(super) is_concise: bool,
    /// Whether every required variable must have a value.
    pub(super) needs_variables: bool,
}

pub(super) enum Task {
    Help,
    Version,
    VersionJson,
    /// Run the command line of pravo.
    Run,
    Init(Init),
    Get {
        upgrade: bool,
    },
    Fmt(Fmt),
    Validate(Validate),
    Test(Test),
    Workspace(workspace::Command),
    Unlock(Unlock),
    WithState(StateTask),
}

/// A task that relies on the records in the state.
pub(super) enum StateTask {
    /// Run the command line of pravo.
    Run,
    /// The same, once the user has agreed to this question.
    Confirm(String),
    View(View),
    Console,
    Refresh(Refresh),
    Taint(Taint),
}

/// Translates a command line of Terraform, with the arguments in `TF_CLI_ARGS`. Fails if it has an
/// option or an operand that the command does not take.
///
/// The translation takes each option that it understands out of `options`, so whatever is left at
/// the end is refused. The words from the environment go first, so that the command line overrides
/// them.
pub(super) fn request(
    arguments: impl Iterator<Item = OsString>,
    environment: &Environment,
) -> Result<TranslatedCommand, Failure> {
    let mut arguments = arguments
        .map(OsString::into_string)
        .collect::<Result<Vec<_>, _>>()
        .map_err(|_| refusal("an argument is not UTF-8", ""))?;
    let names = take_command(&mut arguments);
    let command: Vec<_> = names.iter().map(String::as_str).collect();
    let added = cli_args::words(
        &[&cli_args::variable_of(&command), cli_args::GENERAL],
        environment,
    )
    .map_err(|error| refusal(error, ""))?;

    let mut translator = Translator {
        options: TerraformOptions::parse(added.into_iter().chain(arguments))?,
        environment,
        line: Vec::new(),
        parallelism: None,
        is_concise: false,
    };
    translator.take_common_options()?;
    // The operand of `apply` is a saved plan, which has the variables.
    let needs_variables = match *command {
        ["plan" | "apply" | "destroy" | "refresh"] => translator.options.operands.is_empty(),
        _ => command == ["import"],
    };
    let task = translator.task(&command)?;

    if !matches!(task, Task::Help | Task::Version | Task::VersionJson) {
        let name = command.join(" ");
        if let Some(option) = translator.options.left_over() {
            return Err(refusal(
                format!(
                    "pravo does not support -{} in this {name} command",
                    option.escape_debug()
                ),
                wording::instead_of_option(option),
            ));
        }
        if !translator.options.operands.is_empty() {
            return Err(refusal(
                format!("{name} has too many arguments"),
                "-chdir=DIR before the command selects a directory",
            ));
        }
    }

    Ok(TranslatedCommand {
        line: translator.line,
        task,
        parallelism: translator.parallelism,
        is_concise: translator.is_concise,
        needs_variables,
    })
}

/// Takes the name of the command, and that of its subcommand.
fn take_command(arguments: &mut Vec<String>) -> Vec<String> {
    let mut words = arguments.extract_if(.., |argument| !argument.starts_with('-'));
    let mut names: Vec<String> = words.next().into_iter().collect();
    if names == ["state"] || names == ["workspace"] || names == ["providers"] {
        names.extend(words.next());
    }
    names
}

struct Translator<'a> {
    options: TerraformOptions,
    environment: &'a Environment,
    line: Vec<String>,
    parallelism: Option<usize>,
    is_concise: bool,
}

impl Translator<'_> {
    fn push(&mut self, words: &[&str]) {
        self.line.extend(words.iter().copied().map(str::to_owned));
    }

    /// Passes on options that have the same name in pravo.
    fn pass(&mut self, names: &[&str]) {
        let options = self.options.take(names);
        self.line.extend(
            options
                .iter()
                .map(|(name, value)| format!("--{name}={value}")),
        );
    }

    fn pass_switches(&mut self, names: &[&str]) -> Result<(), Failure> {
        for name in names {
            if self.options.switch(name)? {
                self.line.push(format!("--{name}"));
            }
        }
        Ok(())
    }

    /// Ends pravo's command line with the operands, and returns the task that runs it.
    fn run_with_operands(&mut self) -> Task {
        self.push(&["--"]);
        self.line.append(&mut self.options.operands);
        Task::WithState(StateTask::Run)
    }

    /// Returns a task that needs only the common options. `version` completes pravo's command line,
    /// so that those options can be parsed.
    fn with_placeholder_command(&mut self, task: Task) -> Task {
        self.push(&["version"]);
        task
    }

    fn view(&mut self, view: View) -> Task {
        // The command only carries the variables, which may choose modules.
        self.push(&["output"]);
        self.pass(&VARIABLES);
        Task::WithState(StateTask::View(view))
    }

    /// Translates the options that every command accepts.
    fn take_common_options(&mut self) -> Result<(), Failure> {
        self.pass(&["chdir", "lock-timeout"]);
        // pravo locks the state whenever it changes it, and only then.
        self.options.switch("lock")?;
        self.options.switch("compact-warnings")?;
        let may_ask = self.environment.text("TF_INPUT").is_none()
            || options::variable(self.environment, "TF_INPUT")?;
        if !self.options.switch_or("input", may_ask)? {
            self.push(&["--input=false"]);
        }
        self.pass_switches(&["no-color"])
    }

    /// Translates the command with these names and its options, and returns what is to be done.
    ///
    /// Each arm has to leave a complete command line of pravo in `line`, even if the task never
    /// runs it, because the common options are parsed from it. Reading an option also consumes it,
    /// including in a guard that does not match, and an option that is taken and not used is
    /// accepted and ignored.
    fn task(&mut self, command: &[&str]) -> Result<Task, Failure> {
        if command == ["version"] || !self.options.take(&["version", "v"]).is_empty() {
            let task = if self.options.switch("json")? {
                Task::VersionJson
            } else {
                Task::Version
            };
            return Ok(self.with_placeholder_command(task));
        }
        if !self.options.take(&["help", "h"]).is_empty() {
            return Ok(self.with_placeholder_command(Task::Help));
        }

        Ok(match *command {
            ["init"] => self.init()?,
            ["get"] => {
                let upgrade = self.options.switch("update")?;
                self.options.take(&["test-directory"]);
                self.with_placeholder_command(Task::Get { upgrade })
            }
            ["providers", "lock"] => self.providers_lock()?,
            ["fmt"] => {
                let fmt = Fmt::take(&mut self.options)?;
                self.with_placeholder_command(Task::Fmt(fmt))
            }
            ["test"] => self.test()?,
            ["validate"] => self.validate()?,
            [name @ ("plan" | "apply" | "destroy" | "refresh")] => self.planning(name)?,
            ["import"] => {
                self.push(&["import", "--auto-approve"]);
                self.pass(&VARIABLES);
                self.take_parallelism()?;
                self.run_with_operands()
            }
            ["console"] => {
                self.push(command);
                self.pass(&VARIABLES);
                Task::WithState(StateTask::Console)
            }
            ["output"] => self.output()?,
            ["show"] if self.options.switch("json")? => {
                let file = self.options.operand();
                self.view(file.map_or(View::State, |file| View::Plan(file.into())))
            }
            ["state", "rm"] if self.options.switch("dry-run")? => {
                let first = self.options.required("an address")?;
                let others = std::mem::take(&mut self.options.operands);
                self.view(View::Removal([vec![first], others].concat()))
            }
            ["show"] => {
                self.push(command);
                self.pass_switches(&["full"])?;
                self.run_with_operands()
            }
            ["state", "mv" | "rm"] => {
                self.push(command);
                self.run_with_operands()
            }
            ["state", "sync-tfstate"] => {
                self.push(command);
                self.pass_switches(&["off"])?;
                Task::Run
            }
            ["state", "create"] => {
                self.push(command);
                Task::Run
            }
            ["state", "replace-provider"] => self.replace_provider()?,
            ["state", "list"] => {
                let addresses = std::mem::take(&mut self.options.operands);
                self.view(View::Addresses(addresses))
            }
            ["state", "show"] => {
                let address = self.options.required("an address")?;
                self.view(View::Object(address))
            }
            ["state", "pull"] => self.view(View::StateFile),
            [name @ ("taint" | "untaint")] => {
                let taint = Taint {
                    address: self.options.required("an address")?,
                    is_tainted: name == "taint",
                    may_be_missing: self.options.switch("allow-missing")?,
                };
                self.with_placeholder_command(Task::WithState(StateTask::Taint(taint)))
            }
            ["force-unlock"] => {
                let unlock = Unlock {
                    id: self.options.required("the ID of the lock")?,
                    is_approved: self.options.switch("force")?,
                };
                self.with_placeholder_command(Task::Unlock(unlock))
            }
            ["workspace", name] => {
                let command = self.workspace(name)?;
                self.with_placeholder_command(Task::Workspace(command))
            }
            _ => return Err(unsupported(command)),
        })
    }

    /// Translates `init` into a `pravo init`, and a task that says what to do about the backend.
    fn init(&mut self) -> Result<Task, Failure> {
        self.push(&["init"]);
        self.pass(&["plugin-dir", "test-directory"]);
        self.pass(&VARIABLES);
        self.pass_switches(&["upgrade"])?;
        self.options.switch("get")?;
        if self
            .options
            .values("lockfile")
            .iter()
            .any(|mode| mode == "readonly")
        {
            self.push(&["--keep-terraform-lock"]);
        }
        self.pass_approval()?;

        let is_approved = self.options.switch("force-copy")?;
        let change = match (
            self.options.switch("reconfigure")?,
            self.options.switch("migrate-state")? || is_approved,
        ) {
            (false, false) => BackendChange::Refuse,
            (true, false) => BackendChange::Reconfigure,
            (false, true) => BackendChange::Migrate,
            (true, true) => {
                return Err(refusal(
                    "-reconfigure and -migrate-state exclude each other",
                    "",
                ));
            }
        };

        let has_backend = self.options.switch_or("backend", true)?;
        if !has_backend {
            self.push(&["--for-validation"]);
        }
        // Unlike Terraform, pravo can upgrade single providers.
        if self.line.iter().any(|word| word == "--upgrade") {
            self.push(&["--"]);
            self.line.append(&mut self.options.operands);
        }
        Ok(Task::Init(Init {
            backend: has_backend.then_some(change),
            backend_config: self.options.values("backend-config"),
            is_approved,
        }))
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

        self.push(&["state", "replace-provider", "--", old, new]);
        Ok(Task::WithState(if is_approved {
            StateTask::Run
        } else {
            StateTask::Confirm(format!("Do you want to replace {from} with {to}?"))
        }))
    }

    fn pass_approval(&mut self) -> Result<(), Failure> {
        if options::variable(self.environment, APPROVE)? {
            self.push(&["--approve"]);
        }
        Ok(())
    }

    /// The hashes go into `pravo.lock`, for all providers.
    fn providers_lock(&mut self) -> Result<Task, Failure> {
        self.push(&["init", "--without-state"]);
        self.pass(&["platform"]);
        let mirrors = self.options.values("fs-mirror").into_iter();
        self.line
            .extend(mirrors.map(|mirror| format!("--plugin-dir={mirror}")));
        self.options.switch("enable-plugin-cache")?;
        self.options.operands.clear();
        self.pass_approval()?;
        Ok(Task::Run)
    }

    fn validate(&mut self) -> Result<Task, Failure> {
        self.push(&["validate"]);
        self.pass(&VARIABLES);
        let directory = self.options.values("test-directory").pop();
        let directory = directory.as_deref().unwrap_or(DEFAULT_DIRECTORY).into();
        Ok(Task::Validate(Validate {
            tests: (!self.options.switch("no-tests")?).then_some(directory),
            is_json: self.options.switch("json")?,
        }))
    }

    fn test(&mut self) -> Result<Task, Failure> {
        // The command only carries the variables.
        self.push(&["validate"]);
        self.pass(&VARIABLES);
        self.take_parallelism()?;
        let directory = self.options.values("test-directory").pop();
        Ok(Task::Test(Test {
            directory: directory.as_deref().unwrap_or(DEFAULT_DIRECTORY).into(),
            filters: self
                .options
                .values("filter")
                .into_iter()
                .map(PathBuf::from)
                .collect(),
            is_json: self.options.switch("json")?,
            is_verbose: self.options.switch("verbose")?,
            junit: self.options.values("junit-xml").pop().map(PathBuf::from),
        }))
    }

    /// Translates `plan`, `apply`, `destroy` or `refresh`.
    ///
    /// Terraform reads every object by default, so this asks for `--refresh=all` unless
    /// `-refresh=false`, `-minimal-refresh` or `PRAVO_REFRESH_ALL` says otherwise. An operand is a
    /// saved plan, which gets no refresh option. `-refresh=all` is not a boolean, so it has to be
    /// taken before `refresh` is read as a switch.
    fn planning(&mut self, name: &str) -> Result<Task, Failure> {
        self.take_parallelism()?;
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
            return self.refresh_only(name);
        }
        self.push(&[name]);
        self.pass(&VARIABLES);
        self.pass(&[
            "target", "exclude", "replace", "retry", "relocate", "also-at",
        ]);
        self.pass_switches(&["destroy", "retry-all", "adopt", "force-conflicts", "full"])?;
        if name == "plan" {
            self.pass(&["out", "generate-config-out"]);
            self.pass_switches(&["detailed-exitcode"])?;
        } else {
            self.pass_switches(&["auto-approve"])?;
        }

        // Tools spell out -refresh by default, even next to a saved plan. So the variable takes
        // precedence over `-refresh=true`.
        let refreshes_all = self.environment.text(REFRESH_ALL).is_none()
            || options::variable(self.environment, REFRESH_ALL)?;
        if self.options.operands.is_empty() {
            if !refreshes {
                self.push(&["--refresh=false"]);
            } else if insists_on_all || refreshes_all && !is_minimal {
                self.push(&["--refresh=all"]);
            }
        }
        Ok(self.run_with_operands())
    }

    fn refresh_only(&mut self, name: &str) -> Result<Task, Failure> {
        self.push(&["drift"]);
        self.pass(&VARIABLES);
        Ok(Task::WithState(StateTask::Refresh(match name {
            "plan" if self.options.switch("detailed-exitcode")? => Refresh::Detect,
            "plan" => Refresh::Show,
            "apply" if !self.options.switch("auto-approve")? => Refresh::Ask,
            _ => Refresh::Record,
        })))
    }

    /// Takes `-parallelism`. Its last occurrence counts.
    fn take_parallelism(&mut self) -> Result<(), Failure> {
        if let Some(text) = self.options.values("parallelism").pop() {
            let number = text
                .parse()
                .ok()
                .filter(|number| (1..=1000).contains(number));
            self.parallelism = Some(
                number
                    .ok_or_else(|| refusal("-parallelism must be a number from 1 to 1000", ""))?,
            );
        }
        Ok(())
    }

    fn output(&mut self) -> Result<Task, Failure> {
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
        Ok(self.view(View::Outputs { name, format }))
    }

    fn workspace(&mut self, name: &str) -> Result<workspace::Command, Failure> {
        use workspace::Command::{Delete, List, New, Select, SelectOrNew, Show};

        let command = match name {
            "show" => return Ok(Show),
            "list" => return Ok(List),
            "new" => New,
            "select" if self.options.switch("or-create")? => SelectOrNew,
            "select" => Select,
            "delete" => {
                // Objects are never forgotten this way, so the option changes nothing.
                self.options.switch("force")?;
                Delete
            }
            _ => return Err(unsupported(&["workspace", name])),
        };
        self.options
            .required("the name of a workspace")
            .map(command)
    }
}

fn unsupported(command: &[&str]) -> Failure {
    let summary = match command {
        [] => "no command was given".to_owned(),
        _ => format!(
            "this is pravo, which does not support the command {:?}",
            command.join(" ")
        ),
    };
    refusal(summary, wording::instead_of_command(command))
}
