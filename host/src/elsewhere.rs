//! pravo's equivalents of Terraform's and `cue`'s commands and options, for users who type those out of habit.

use clap::Error;
use clap::error::{ContextKind, ContextValue};

/// Returns advice if the unknown command or option is one from Terraform or `cue`.
pub fn advice(error: &Error) -> Option<&'static str> {
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => Some(text.as_str()),
        _ => None,
    };
    text(ContextKind::InvalidSubcommand).and_then(command).or_else(|| text(ContextKind::InvalidArg).and_then(option))
}

fn command(name: &str) -> Option<&'static str> {
    Some(match name {
        "taint" | "untaint" => "pravo apply --replace ADDR replaces an object",
        "refresh" => "pravo drift compares every record with the infrastructure, and pravo drift --accept records what it finds",
        "workspace" => "each environment has its own state, $settings: state: redb: path: \"\\(env).state\", chosen by a tag",
        "force-unlock" => "a lock ends by itself when its holder is gone; pravo state lock shows it, and --break ends a remote one at once",
        "test" => "pravo validate checks a specification, pravo plan --policy FILE asserts what a plan may do, pravo provider test tests a provider",
        "export" => "pravo eval --out json does what cue export does",
        "def" => "pravo eval --out def does what cue def does",
        "vet" => "pravo validate does what cue vet does",
        "get" => "pravo init gets what the specification imports",
        _ => return None,
    })
}

/// The equivalent of an option, which may be given with or without its dashes.
pub(crate) fn option(name: &str) -> Option<&'static str> {
    Some(match name.trim_start_matches('-') {
        "var" => "-t name=value sets the field that has @tag(name)",
        "var-file" => "--tag-file FILE sets the fields that have @tag(name)",
        "chdir" => "-C DIR works in another directory",
        "input" => "pravo never asks for values; --auto-approve applies without a question",
        "parallelism" => "it is a setting of the root: $settings: parallelism: 4",
        "refresh-only" => return command("refresh"),
        "recursive" => "pravo fmt always includes subdirectories",
        "backend-config" => "$settings.state says where the state is stored, and may use tags",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn habits_are_answered() {
        let advice = |line: &str| {
            let error = crate::args::parse(line.split(' ').map(Into::into)).unwrap_err();
            super::advice(&error).unwrap_or_default()
        };
        for (line, expected) in [
            ("pravo taint pet", "--replace"),
            ("pravo refresh", "pravo drift"),
            ("pravo plan -var a=b", "-t name=value"),
            ("pravo plan --var a=b", "-t name=value"),
        ] {
            assert!(advice(line).contains(expected), "{line}: {}", advice(line));
        }
        assert_eq!(advice("pravo plann"), "");
    }
}
