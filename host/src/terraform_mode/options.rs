//! Options in the syntax of Go's `flag` package: `-name`, `-name=VALUE` and `-name VALUE`.
//!
//! The code that handles an option takes it, so that any other is left over and can be refused.

use std::fmt::Display;
use std::path::PathBuf;

use clap::builder::{PathBufValueParser, TypedValueParser as _};
use pravo_workspace::Environment;

use super::{refusal, wording};
use crate::exit::Failure;
use crate::terraform::variables::VariableArgument;

/// The options whose value may be the next argument. All others are switches.
const WITH_VALUE: &[&str] = &[
    "also-at",
    "backend-config",
    "backup",
    "chdir",
    "cloud-run",
    "deprecation",
    "exclude",
    "exclude-file",
    "filter",
    "from-module",
    "fs-mirror",
    "generate-config-out",
    "id",
    "junit-xml",
    "lock-timeout",
    "lockfile",
    "net-mirror",
    "out",
    "parallelism",
    "platform",
    "plugin-dir",
    "policies",
    "relocate",
    "replace",
    "retry",
    "state",
    "state-out",
    "target",
    "target-file",
    "test-directory",
    "var",
    "var-file",
];

/// Whether the value of an option may be the next argument. `show` gives two names another meaning.
fn takes_value(command: &str, option: &str) -> bool {
    match (command, option) {
        ("show", "state") => false,
        ("show", "plan") => true,
        _ => WITH_VALUE.contains(&option),
    }
}

#[derive(Default)]
pub(super) struct TerraformOptions {
    /// The name of the command, with that of its subcommand.
    command: String,
    /// Names and values, in the order given.
    given: Vec<(String, String)>,
    pub(super) operands: Vec<String>,
}

impl TerraformOptions {
    /// Splits arguments into options and operands. A switch without a value gets the value `true`.
    pub(super) fn parse(
        command: &[&str],
        arguments: impl IntoIterator<Item = String>,
    ) -> Result<Self, Failure> {
        let mut options = Self {
            command: command.join(" "),
            ..Self::default()
        };
        let mut arguments = arguments.into_iter();
        while let Some(argument) = arguments.next() {
            if argument == "--" {
                break;
            }
            let option = argument.strip_prefix("--").or(argument.strip_prefix('-'));
            let Some(option) = option.filter(|option| !option.is_empty()) else {
                options.operands.push(argument);
                continue;
            };
            let (name, value) = match option.split_once('=') {
                Some((name, value)) => (name, value.to_owned()),
                None if takes_value(&options.command, option) => (
                    option,
                    arguments
                        .next()
                        .ok_or_else(|| refusal(format!("-{option} needs a value"), ""))?,
                ),
                None => (option, "true".to_owned()),
            };
            options.given.push((name.to_owned(), value));
        }
        options.operands.extend(arguments);
        Ok(options)
    }

    /// Takes the options that have one of these names, in the order given.
    pub(super) fn take(&mut self, names: &[&str]) -> Vec<(String, String)> {
        self.given
            .extract_if(.., |(name, _)| names.contains(&name.as_str()))
            .collect()
    }

    /// Adds an option as if it had been given last.
    pub(super) fn add(&mut self, name: &str, value: &str) {
        self.given.push((name.to_owned(), value.to_owned()));
    }

    /// Takes all occurrences of an option, and returns their values.
    pub(super) fn values(&mut self, name: &str) -> Vec<String> {
        self.take(&[name])
            .into_iter()
            .map(|(_, value)| value)
            .collect()
    }

    /// Takes all occurrences of an option, and parses their values.
    pub(super) fn parsed<T, E: Display>(
        &mut self,
        name: &str,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<Vec<T>, Failure> {
        let values = self.values(name);
        let parse_one = |text: &String| parse_value(&format!("-{name}"), text, &parse);
        values.iter().map(parse_one).collect()
    }

    /// Takes all occurrences of an option whose values are paths.
    pub(super) fn paths(&mut self, name: &str) -> Result<Vec<PathBuf>, Failure> {
        let values = self.values(name);
        let parse_one = |text: &String| parse_path(&format!("-{name}"), text);
        values.iter().map(parse_one).collect()
    }

    /// Takes `-var` and `-var-file`, in the order given.
    pub(super) fn variables(&mut self) -> Result<Vec<VariableArgument>, Failure> {
        let variable = |(name, value): (String, String)| match name.as_str() {
            "var" => Ok(VariableArgument::Assignment(value)),
            _ => parse_path("-var-file", &value).map(VariableArgument::File),
        };
        self.take(&["var", "var-file"])
            .into_iter()
            .map(variable)
            .collect()
    }

    /// The names of the options that nothing has taken yet, without the switches that are off.
    pub(super) fn names_in_effect(&self) -> Vec<String> {
        let mut names = Vec::new();
        for (name, value) in &self.given {
            names.retain(|earlier| earlier != name);
            if takes_value(&self.command, name) || matches!(boolean(name, value), Ok(true)) {
                names.push(name.clone());
            }
        }
        names
    }

    /// Takes the occurrences of an option that have this value. Returns whether the option's last
    /// occurrence is among them.
    pub(super) fn take_value(&mut self, name: &str, value: &str) -> bool {
        let last = self
            .given
            .iter()
            .rfind(|(given_name, _)| given_name == name);
        let is_last = last.is_some_and(|(_, given_value)| given_value == value);
        self.given
            .retain(|(given_name, given_value)| given_name != name || given_value != value);
        is_last
    }

    /// Takes a switch. The last occurrence counts.
    pub(super) fn switch_or(&mut self, name: &str, default: bool) -> Result<bool, Failure> {
        self.values(name)
            .iter()
            .try_fold(default, |_, value| boolean(&format!("-{name}"), value))
    }

    pub(super) fn switch(&mut self, name: &str) -> Result<bool, Failure> {
        self.switch_or(name, false)
    }

    /// Takes the next operand.
    pub(super) fn operand(&mut self) -> Option<String> {
        (!self.operands.is_empty()).then(|| self.operands.remove(0))
    }

    /// Takes the next operand, or fails with an error that says `what` is missing.
    pub(super) fn required(&mut self, what: &str) -> Result<String, Failure> {
        self.operand()
            .ok_or_else(|| refusal(format!("this command needs {what}"), ""))
    }

    /// Takes all operands, of which there may be at most `limit`.
    ///
    /// This must come after all options have been taken. It first refuses any option that is left,
    /// because the value of an unknown option looks like an operand.
    pub(super) fn last_operands(&mut self, limit: usize) -> Result<Vec<String>, Failure> {
        self.refuse_left_over_option()?;
        match self.operands.get(limit) {
            Some(extra) => Err(unexpected_argument(extra)),
            None => Ok(std::mem::take(&mut self.operands)),
        }
    }

    /// Like [`Self::last_operands`], for exactly one operand for each of the `placeholders`.
    pub(super) fn exact_operands<const N: usize>(
        &mut self,
        placeholders: [&str; N],
    ) -> Result<[String; N], Failure> {
        let operands = self.last_operands(N)?;
        let missing = &placeholders[operands.len()..];
        operands.try_into().map_err(|_| missing_operands(missing))
    }

    /// Like [`Self::last_operands`], for the file of a saved plan, which is optional.
    pub(super) fn plan_file(&mut self) -> Result<Option<PathBuf>, Failure> {
        let file = self.last_operands(1)?.pop();
        file.map(|file| parse_path("[FILE]", &file)).transpose()
    }

    /// Fails if there is an option or an operand that nothing has taken.
    pub(super) fn refuse_left_over(&self) -> Result<(), Failure> {
        self.refuse_left_over_option()?;
        if self.operands.is_empty() {
            return Ok(());
        }
        Err(refusal(
            format!("{} has too many arguments", self.command),
            "-chdir=DIR before the command selects a directory",
        ))
    }

    fn refuse_left_over_option(&self) -> Result<(), Failure> {
        let Some((option, _)) = self.given.first() else {
            return Ok(());
        };
        Err(refusal(
            format!(
                "pravo does not support -{} in this {} command",
                option.escape_debug(),
                self.command
            ),
            wording::instead_of_option(option),
        ))
    }
}

/// Parses the value of the option or operand `name`, with the parser of its counterpart in pravo.
pub(super) fn parse_value<T, E: Display>(
    name: &str,
    text: &str,
    parse: impl Fn(&str) -> Result<T, E>,
) -> Result<T, Failure> {
    parse(text)
        .map_err(|error| refusal(format!("invalid value '{text}' for '{name}': {error}"), ""))
}

fn parse_path(name: &str, text: &str) -> Result<PathBuf, Failure> {
    // The only text that this parser refuses is the empty one.
    let path = PathBufValueParser::new().parse(&clap::Command::default(), None, text.into());
    path.map_err(|_| {
        refusal(
            format!("a value is required for '{name}' but none was supplied"),
            "",
        )
    })
}

pub(super) fn unexpected_argument(argument: &str) -> Failure {
    refusal(format!("unexpected argument '{argument}' found"), "")
}

pub(super) fn missing_operands(placeholders: &[&str]) -> Failure {
    let list = placeholders.join("\n  ");
    refusal(
        format!("the following required arguments were not provided:\n  {list}"),
        "",
    )
}

/// Reads an environment variable that is a switch.
pub(super) fn variable(environment: &Environment, name: &str) -> Result<bool, Failure> {
    variable_or(environment, name, false)
}

pub(super) fn variable_or(
    environment: &Environment,
    name: &str,
    default: bool,
) -> Result<bool, Failure> {
    environment
        .text(name)
        .map_or(Ok(default), |value| boolean(name, value))
}

pub(super) fn boolean(name: &str, value: &str) -> Result<bool, Failure> {
    match value.to_ascii_lowercase().as_str() {
        "1" | "t" | "true" => Ok(true),
        "0" | "f" | "false" => Ok(false),
        _ => Err(refusal(format!("{name} must be true or false"), "")),
    }
}
