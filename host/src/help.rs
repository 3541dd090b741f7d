//! Groups the commands in `--help` by task, which clap can only do for options.

use clap::Command;

/// The heading of the options that every command has.
pub(crate) const GLOBAL_OPTIONS: &str = "Global options";
/// The heading of the options of every command that evaluates a specification.
pub(crate) const EVALUATION_OPTIONS: &str = "Evaluation options";

/// Headings, each with its commands.
type Groups = [(&'static str, &'static [&'static str])];

const COMMANDS: &Groups = &[
    (
        "Everyday commands",
        &["init", "validate", "plan", "apply", "output", "destroy"],
    ),
    (
        "Inspection commands",
        &["show", "why", "drift", "graph", "console"],
    ),
    (
        "Import and recovery commands",
        &["import", "query", "undo", "state"],
    ),
    (
        "Authoring commands",
        &["new", "fmt", "test", "eval", "mod", "lsp"],
    ),
    ("Provider commands", &["grants", "activity", "provider"]),
    (
        "Set-up commands",
        &["link", "completions", "manual", "version"],
    ),
];

const STATE_COMMANDS: &Groups = &[
    (
        "Inspection commands",
        &["list", "show", "log", "diff", "graph", "pull"],
    ),
    (
        "Editing commands",
        &["mv", "rm", "untaint", "replace-provider"],
    ),
    (
        "Recovery commands",
        &["lock", "recover", "backup", "restore", "unfreeze"],
    ),
    (
        "Terraform commands",
        &[
            "sync-tfstate",
            "import-tfstate",
            "export-tfstate",
            "retire-tfstate",
            "share",
        ],
    ),
    ("Storage commands", &["create", "move-to", "rekey", "prune"]),
];

pub(crate) fn with_groups(pravo: Command) -> Command {
    grouped(pravo, COMMANDS).mut_subcommands(|command| match command.get_name() {
        "state" => grouped(command, STATE_COMMANDS),
        _ => command,
    })
}

/// Replaces the help of a command with one that lists its subcommands under the headings of
/// `groups`.
fn grouped(command: Command, groups: &Groups) -> Command {
    let styles = command.get_styles();
    let header = styles.get_header();
    let literal = styles.get_literal();
    let lengths = command
        .get_subcommands()
        .map(|below| below.get_name().len());
    let width = lengths.max().unwrap_or_default();
    let mut lines = vec!["{about-with-newline}\n{usage-heading} {usage}".to_owned()];
    for (heading, names) in groups {
        lines.push(format!("\n{header}{heading}:{header:#}"));
        lines.extend(names.iter().filter_map(|name| {
            let about = command.find_subcommand(name)?.get_about()?;
            Some(format!("  {literal}{name:width$}{literal:#}  {about}"))
        }));
    }
    lines.push(format!(
        "\n{header}Options:{header:#}\n{{options}}{{after-help}}"
    ));
    command.help_template(lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invocation::Invocation;

    #[test]
    fn every_command_is_in_one_group() {
        let pravo = Invocation::definition();
        let state = pravo.find_subcommand("state").unwrap();
        for (command, groups) in [(&pravo, COMMANDS), (state, STATE_COMMANDS)] {
            let visible = command
                .get_subcommands()
                .filter(|below| !below.is_hide_set());
            let mut all = Vec::from_iter(visible.map(Command::get_name));
            let mut listed =
                Vec::from_iter(groups.iter().flat_map(|(_, names)| names.iter().copied()));
            all.sort_unstable();
            listed.sort_unstable();
            assert_eq!(listed, all);
        }
    }
}
