//! Options in the syntax of Go's `flag` package: `-name`, `-name=VALUE` and `-name VALUE`.
//!
//! The code that handles an option takes it, so that any other is left over and can be refused.

use pravo_workspace::Environment;

use super::refusal;
use crate::exit::Failure;

/// The options whose value may be the next argument. All others are switches.
const WITH_VALUE: &[&str] = &[
    "also-at",
    "backend-config",
    "backup",
    "chdir",
    "exclude",
    "filter",
    "fs-mirror",
    "generate-config-out",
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
    "test-directory",
    "var",
    "var-file",
];

#[derive(Default)]
pub(super) struct TerraformOptions {
    /// Names and values, in the order given.
    given: Vec<(String, String)>,
    pub(super) operands: Vec<String>,
}

impl TerraformOptions {
    /// Splits arguments into options and operands. A switch without a value gets the value `true`.
    pub(super) fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Self, Failure> {
        let mut options = Self::default();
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
                None if WITH_VALUE.contains(&option) => (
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

    /// Takes all occurrences of an option, and returns their values.
    pub(super) fn values(&mut self, name: &str) -> Vec<String> {
        self.take(&[name])
            .into_iter()
            .map(|(_, value)| value)
            .collect()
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

    /// The name of an option that nothing has taken.
    pub(super) fn left_over(&self) -> Option<&str> {
        self.given.first().map(|(name, _)| name.as_str())
    }
}

/// Reads an environment variable that is a switch.
pub(super) fn variable(environment: &Environment, name: &str) -> Result<bool, Failure> {
    environment
        .text(name)
        .map_or(Ok(false), |value| boolean(name, value))
}

pub(super) fn boolean(name: &str, value: &str) -> Result<bool, Failure> {
    match value.to_ascii_lowercase().as_str() {
        "1" | "t" | "true" => Ok(true),
        "0" | "f" | "false" => Ok(false),
        _ => Err(refusal(format!("{name} must be true or false"), "")),
    }
}
