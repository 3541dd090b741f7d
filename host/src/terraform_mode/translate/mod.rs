//! Translates a command line of Terraform into a task with typed options.
//!
//! The translation changes nothing, and reads only the files of `-target-file` and `-exclude-file`.
//! It takes each option that it understands out of the
//! command line, so whatever is left at the end is refused. An option that is taken and not used is
//! accepted and ignored.

mod address_files;
mod install;
mod planning;
mod state;

use std::ffi::OsString;
use std::path::PathBuf;

use pravo_terraform::test_run::DEFAULT_DIRECTORY;
use pravo_workspace::Environment;

use super::fmt::Fmt;
use super::options::{self, TerraformOptions};
use super::task::{StateTask, Task};
use super::test::Test;
use super::validate::Validate;
use super::{refusal, wording, workspace};
use crate::cli::{Global, LOG_VARIABLE};
use crate::exit::Failure;
use crate::terraform::cli_args;

pub(super) struct TranslatedCommand {
    pub(super) global: Global,
    pub(super) task: Task,
    pub(super) parallelism: Option<usize>,
    /// Whether reads are not printed.
    pub(super) is_concise: bool,
}

/// Translates a command line of Terraform, with the arguments in `TF_CLI_ARGS`. Fails if Terraform
/// mode does not accept the line.
///
/// The words from the environment go first, so that the command line overrides them.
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

    let mut options = TerraformOptions::parse(&command, added.into_iter().chain(arguments))?;
    let mut translator = Translator {
        global: take_global_options(&mut options, environment)?,
        options,
        environment,
        parallelism: None,
        is_concise: false,
    };
    let task = translator.task(&command)?;
    if !matches!(task, Task::Help | Task::Version | Task::VersionJson) {
        translator.options.refuse_left_over()?;
    }

    Ok(TranslatedCommand {
        global: translator.global,
        task,
        parallelism: translator.parallelism,
        is_concise: translator.is_concise,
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

/// Takes the options that every command accepts.
fn take_global_options(
    options: &mut TerraformOptions,
    environment: &Environment,
) -> Result<Global, Failure> {
    // pravo locks the state whenever it changes it, and only then.
    options.switch("lock")?;

    // These only shorten the list of warnings and errors, or concern HCP Terraform.
    for name in [
        "compact-warnings",
        "consolidate-warnings",
        "consolidate-errors",
        "ignore-remote-version",
    ] {
        options.switch(name)?;
    }
    options.take(&["deprecation"]);

    let may_ask = options::variable_or(environment, "TF_INPUT", true)?;
    let log = environment.get(LOG_VARIABLE).map(|filter| {
        let text = filter.to_str().map(str::to_owned);
        text.ok_or_else(|| refusal(format!("{LOG_VARIABLE} is not UTF-8"), ""))
    });
    Ok(Global {
        input: Some(options.switch_or("input", may_ask)?),
        no_color: options.switch("no-color")?,
        chdir: options.paths("chdir")?.pop(),
        wait: options
            .parsed("lock-timeout", humantime::parse_duration)?
            .pop(),
        log: log.transpose()?,
        // Variables may choose modules, so every command that reads the code may need them.
        variables: options.variables()?,
        ..Global::default()
    })
}

struct Translator<'a> {
    options: TerraformOptions,
    environment: &'a Environment,
    global: Global,
    parallelism: Option<usize>,
    is_concise: bool,
}

impl Translator<'_> {
    /// Translates the command with these names and its options, and returns what is to be done.
    fn task(&mut self, command: &[&str]) -> Result<Task, Failure> {
        if command == ["version"] || !self.options.take(&["version", "v"]).is_empty() {
            return Ok(if self.options.switch("json")? {
                Task::VersionJson
            } else {
                Task::Version
            });
        }
        if !self.options.take(&["help", "h"]).is_empty() {
            return Ok(Task::Help);
        }

        Ok(match *command {
            ["init"] => Task::Init(Box::new(self.init()?)),
            ["providers", "lock"] => Task::Run(self.providers_lock()?),
            ["get"] => {
                let upgrade = self.options.switch("update")?;
                self.options.take(&["test-directory"]);
                Task::Get { upgrade }
            }
            ["fmt"] => Task::Fmt(Fmt::take(&mut self.options)?),
            ["test"] => Task::Test(self.test()?),
            ["validate"] => Task::Validate(self.validate()?),
            [name @ ("plan" | "apply" | "destroy" | "refresh")] => {
                Task::WithState(self.planning(name)?)
            }
            ["import"] => Task::WithState(StateTask::Run(self.import()?)),
            ["console"] => Task::WithState(StateTask::Console),
            ["output"] => self.output()?,
            ["show"] => self.show()?,
            ["state", name] => self.state(name)?,
            [name @ ("taint" | "untaint")] => self.taint(name)?,
            ["force-unlock"] => self.force_unlock()?,
            ["workspace", name] => Task::Workspace(self.workspace(name)?),
            _ => return Err(unsupported(command)),
        })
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

    fn validate(&mut self) -> Result<Validate, Failure> {
        let directory = self.options.values("test-directory").pop();
        let directory = directory.as_deref().unwrap_or(DEFAULT_DIRECTORY).into();
        Ok(Validate {
            tests: (!self.options.switch("no-tests")?).then_some(directory),
            is_json: self.options.switch("json")?,
        })
    }

    fn test(&mut self) -> Result<Test, Failure> {
        self.take_parallelism()?;
        let directory = self.options.values("test-directory").pop();
        Ok(Test {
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
        })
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invocation::Invocation;

    /// The arguments that are spelled alike in both command lines.
    const SHARED: [&str; 17] = [
        "",
        "-adopt",
        "-also-at=a",
        "-auto-approve",
        "-destroy",
        "-exclude=a",
        "-force-conflicts",
        "-full",
        "-generate-config-out=a",
        "-out=",
        "-relocate=a",
        "-replace=a",
        "-retry-all",
        "-retry=a",
        "-target=a",
        "-target=a..b",
        "a",
    ];

    /// The options in the help of Terraform 1.15.5 and OpenTofu 1.11.5, by command.
    const DOCUMENTED: &str = include_str!("../../../../tests/fixtures/terraform-options.txt");

    #[test]
    fn every_documented_option_is_accepted_or_refused_by_name_with_advice() {
        let general_advice = wording::instead_of_option("").to_string();
        for line in DOCUMENTED.lines().filter(|line| !line.starts_with('#')) {
            let (command, options) = line.split_once(':').unwrap();
            for option in options.split_whitespace() {
                let is_refused = option.starts_with('!');
                let option = option.trim_start_matches('!');
                let mut words: Vec<&str> = command.split(' ').collect();
                words.push(option);

                let translated = request(words.iter().map(OsString::from), &Environment::default());
                let Err(failure) = translated else {
                    assert!(!is_refused, "{words:?}");
                    continue;
                };
                let name = option.split('=').next().unwrap();
                let said = format!("{failure:?}");
                assert!(is_refused, "{words:?}: {said}");
                assert!(
                    said.contains(&format!("does not support {name} ")),
                    "{said}"
                );
                let advice = wording::instead_of_option(&name[1..]).to_string();
                assert_ne!(advice, general_advice, "{words:?}");
            }
        }
    }

    #[test]
    fn both_command_lines_accept_the_same_combinations() {
        let environment = Environment::default();
        let mut definition = Invocation::definition();
        for command in [
            "plan", "apply", "destroy", "show", "import", "state mv", "state rm",
        ] {
            for (index, first) in SHARED.iter().enumerate() {
                for second in &SHARED[..=index] {
                    // Terraform's `import` never asks, and only pravo refuses a repeated option.
                    let is_repeated = first == second && first.starts_with('-');
                    if is_repeated
                        || command == "import" && [first, second].contains(&&"-auto-approve")
                    {
                        continue;
                    }

                    let line = format!("{command} {first} {second}");
                    let words = line.split_whitespace().map(OsString::from);
                    let own_line = format!("pravo {}", line.replace(" -", " --"));
                    let own = definition.try_get_matches_from_mut(own_line.split_whitespace());
                    assert_eq!(request(words, &environment).is_ok(), own.is_ok(), "{line}");
                }
            }
        }
    }
}
