//! `docs/reference/commands.md` is generated from `--help`.
//!
//! A command's section may end with notes, which are written by hand in the page itself. They run
//! from the line `<!-- Notes -->` to the heading of the next command, and the generator keeps them.

use std::collections::BTreeMap;

use pravo_tests::support::links::fragment;
use pravo_tests::support::sandbox::{Sandbox, repository};

const PAGE: &str = "docs/reference/commands.md";
const REWRITE: &str = "PRAVO_UPDATE_DOCS=1 cargo test --workspace --test main command_reference";
const PROGRAM: &str = "pravo";
const INTRODUCTION: &str = "Each section starts with what `pravo COMMAND --help` prints, and some \
                            go on with further notes. The options of `pravo` itself apply to \
                            every command.";
const NOTES_MARKER: &str = "<!-- Notes -->";

/// clap indents an entry by at most this much, and the rest of its description by more.
const ENTRY_INDENT: usize = 6;

/// A subcommand, an argument or an option.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    name: String,
    description: String,
}

impl Entry {
    fn parse_all(lines: &[&str]) -> Vec<Self> {
        let mut entries: Vec<Self> = Vec::new();
        for line in lines {
            let text = line.trim_start();
            if line.len() - text.len() <= ENTRY_INDENT {
                let (name, description) = text.split_once("  ").unwrap_or((text, ""));
                entries.push(Self {
                    name: name.to_owned(),
                    description: description.trim().to_owned(),
                });
            } else if text != "Possible values:" {
                let entry = entries.last_mut().expect("a description follows a name");
                // The help prints the default after the possible values. It belongs before them.
                if text.starts_with("[default: ")
                    && let Some(list) = entry.description.find('\n')
                {
                    entry.description.insert_str(list, &format!(" {text}"));
                    continue;
                }
                // Possible values become a nested list.
                let separator = if text.starts_with("- ") { "\n  " } else { " " };
                if !entry.description.is_empty() {
                    entry.description.push_str(separator);
                }
                entry.description.push_str(text);
            }
        }
        entries
    }

    /// The first spelling of an option, without its value.
    fn flag(&self) -> &str {
        self.name.split([',', ' ', '[']).next().unwrap_or_default()
    }

    fn bullet(&self) -> String {
        format!("- `{}`: {}", self.name, self.description)
    }
}

/// The help of one command.
#[derive(Default)]
struct Help {
    prose: Vec<String>,
    usage: String,
    subcommands: Vec<Entry>,
    arguments: Vec<Entry>,
    options: Vec<Entry>,
    examples: Vec<String>,
}

impl Help {
    fn parse(text: &str) -> Self {
        let mut help = Self::default();
        let mut lines: Vec<&str> = text.lines().collect();
        lines.retain(|line| !line.trim().is_empty());
        let is_list_of = |heading: &str, kind: &str| heading.to_lowercase().ends_with(kind);
        for section in lines.chunk_by(|_, next| next.starts_with(' ')) {
            match section {
                [heading, body @ ..] if is_list_of(heading, "commands:") => {
                    help.subcommands.extend(Entry::parse_all(body));
                }
                ["Arguments:", body @ ..] => help.arguments = Entry::parse_all(body),
                [heading, body @ ..] if is_list_of(heading, "options:") => {
                    help.options.extend(Entry::parse_all(body));
                }
                ["Example:" | "Examples:", body @ ..] => {
                    help.examples = body.iter().map(|line| line.trim().to_owned()).collect();
                }
                [line] => match line.strip_prefix("Usage: ") {
                    Some(usage) => usage.clone_into(&mut help.usage),
                    None => help.prose.push((*line).to_owned()),
                },
                _ => panic!("unknown section in the help: {section:#?}"),
            }
        }
        help.subcommands.retain(|entry| entry.name != "help");
        help.options.retain(|entry| entry.flag() != "-h");
        help
    }
}

/// The names of the subcommands in the output of `--help`.
pub(crate) fn subcommands(help: &str) -> Vec<String> {
    let entries = Help::parse(help).subcommands;
    entries.into_iter().map(|entry| entry.name).collect()
}

/// The notes on the page, each starting with its marker, by the command that they belong to.
fn notes_by_command(page: &str) -> BTreeMap<String, String> {
    let mut notes: BTreeMap<String, String> = BTreeMap::new();
    let mut command = "";

    for line in page.lines() {
        if let Some(title) = line
            .strip_prefix("## ")
            .or_else(|| line.strip_prefix("### "))
        {
            command = title;
        } else if let Some(text) = notes.get_mut(command) {
            text.push('\n');
            text.push_str(line);
        } else if line == NOTES_MARKER {
            notes.insert(command.to_owned(), line.to_owned());
        }
    }

    notes
}

#[derive(Default)]
struct Reference {
    sandbox: Sandbox,
    /// The notes that have not been added to `paragraphs` yet.
    notes: BTreeMap<String, String>,
    paragraphs: Vec<String>,
    /// The command under which each option is described: the first one that has it.
    described: BTreeMap<Entry, String>,
}

impl Reference {
    /// Adds a command and its subcommands.
    fn add(&mut self, path: &[&str]) {
        let command = [&[PROGRAM], path].concat().join(" ");
        let arguments = [path, &["--help"]].concat().join(" ");
        let help = Help::parse(&self.sandbox.pravo(&arguments).exits(0).stdout);

        let mut bullets: Vec<String> = help.arguments.iter().map(Entry::bullet).collect();
        bullets.extend(self.option_bullets(&command, &help.options));
        self.paragraphs.extend([
            format!("#{} {command}", "#".repeat(path.len().max(1))),
            help.prose.join("\n"),
            format!("`{}`", help.usage),
            bullets.join("\n"),
        ]);
        if !help.examples.is_empty() {
            // They are alternatives, so they must not be in a block that is pasted as a whole.
            self.paragraphs
                .push(format!("For example: `{}`", help.examples.join("`, `")));
        }
        if let Some(notes) = self.notes.remove(&command) {
            self.paragraphs.push(notes.trim_end().to_owned());
        }

        for subcommand in &help.subcommands {
            self.add(&[path, &[subcommand.name.as_str()]].concat());
        }
    }

    /// Describes the options that are new, and links to the others.
    fn option_bullets(&mut self, command: &str, options: &[Entry]) -> Vec<String> {
        let mut bullets = Vec::new();
        let mut shared: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for option in options {
            if let Some(first) = self.described.get(option) {
                shared.entry(first.clone()).or_default().push(option.flag());
            } else {
                self.described.insert(option.clone(), command.to_owned());
                bullets.push(option.bullet());
            }
        }
        shared.remove(PROGRAM);
        bullets.extend(shared.iter().map(|(first, flags)| {
            format!(
                "- `{}`: see [{first}](#{})",
                flags.join("`, `"),
                fragment(first)
            )
        }));
        bullets
    }
}

/// Generates the page from the help and from the notes in `current_page`.
fn generate(current_page: &str) -> String {
    let mut reference = Reference {
        notes: notes_by_command(current_page),
        ..Reference::default()
    };
    reference.add(&[]);
    assert!(
        reference.notes.is_empty(),
        "{PAGE} has notes for commands that do not exist: {:?}",
        reference.notes.keys()
    );

    reference.paragraphs.retain(|text| !text.is_empty());
    format!(
        "# Commands\n\n<!-- Generated by `{REWRITE}`. Only the notes are written by hand. \
         -->\n\n{INTRODUCTION}\n\n{}\n",
        reference.paragraphs.join("\n\n")
    )
}

#[test]
fn the_page_matches_the_help() {
    let path = repository().join(PAGE);
    let page = std::fs::read_to_string(&path).expect("the page can be read");
    let generated = generate(&page);

    if std::env::var_os("PRAVO_UPDATE_DOCS").is_some() {
        std::fs::write(&path, &generated).expect("the page can be written");
    } else {
        assert!(page == generated, "{PAGE} is out of date; run {REWRITE}");
    }
}
