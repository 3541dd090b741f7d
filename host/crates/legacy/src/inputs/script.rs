//! Finds the operator's variables that a command mentions but that the provider does not get.
//!
//! No language is parsed. The search starts from the few names that are withheld, so a rough
//! reading is enough.

use std::collections::{BTreeSet, VecDeque};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use pravo_model::Value;
use pravo_protected::contents;

use super::named::working_directory;
use crate::confine::{ProcessPolicy, is_variable_of};
use crate::profile;

/// Limits on the number of scripts searched, the bytes read from each, and the words in each that
/// are tried as names of other scripts.
const MAX_SCRIPTS: usize = 64;
const MAX_BYTES: u64 = 1 << 20;
const MAX_WORDS: usize = 2_000;

const EXTENSIONS: &str = "sh bash zsh py rb js mjs cjs ts pl pm php lua ps1 awk jq go";

/// Variables that a shell sets by itself, or that pravo replaces.
const REPLACED: &str = "_ PWD OLDPWD SHLVL SHELL HOSTNAME IFS PS1 TERM TMPDIR";

/// The withheld variables that `command`, a list of words in `config`, seems to use.
pub(super) fn lost_variables<'p>(
    command: &Value,
    config: &Value,
    policy: &'p ProcessPolicy,
) -> Vec<&'p str> {
    let words: Vec<&str> = command
        .as_list()
        .unwrap_or_default()
        .iter()
        .filter_map(Value::as_str)
        .collect();
    lost_by_words(&words, working_directory(config).unwrap_or("."), policy)
}

/// The withheld variables that a command seems to use when it runs in `directory`. This searches
/// the command's `words`, the scripts that they name, and the scripts that those name in turn.
///
/// This is a heuristic, and the search ends after `MAX_SCRIPTS` files. The first two words are
/// tried as scripts whatever their names are, because they are usually the interpreter and its
/// script.
pub(crate) fn lost_by_words<'p>(
    words: &[&str],
    directory: &str,
    policy: &'p ProcessPolicy,
) -> Vec<&'p str> {
    let Some(directory) = policy.resolver.resolve(directory) else {
        return Vec::new();
    };
    let line = words.join("\n");
    let mut pending: VecDeque<PathBuf> = words
        .iter()
        .take(2)
        .map(|word| directory.join(word))
        .collect();
    pending.extend(
        words
            .first()
            .and_then(|command| on_search_path(command, policy)),
    );
    pending.extend(scripts_in(&line, &[&directory]));

    let mut lost: BTreeSet<&str> = mentioned_variables(&line, policy).collect();
    let mut seen = BTreeSet::new();
    while let Some(script) = pending.pop_front()
        && seen.len() < MAX_SCRIPTS
    {
        let Ok(real) = script.canonicalize() else {
            continue;
        };
        if !seen.insert(real.clone()) {
            continue;
        }
        let Some(text) = code_of(&real) else {
            continue;
        };
        lost.extend(mentioned_variables(&text, policy));
        pending.extend(scripts_in(
            &text,
            &[&directory, script.parent().unwrap_or(&directory)],
        ));
    }
    lost.into_iter().collect()
}

/// Finds a command on the process's `PATH`, if it is the user's own. The system's programs and the
/// shims of version managers are not worth searching.
fn on_search_path(command: &str, policy: &ProcessPolicy) -> Option<PathBuf> {
    policy.find_program(command).filter(|file| {
        !file.starts_with("/usr")
            && !file.starts_with("/bin")
            && !file.iter().any(|step| step == "shims")
    })
}

/// The text of a script without its comment lines; `None` for a compiled program.
fn code_of(script: &Path) -> Option<String> {
    let mut bytes = Vec::new();
    contents::open(script)
        .ok()?
        .take(MAX_BYTES)
        .read_to_end(&mut bytes)
        .ok()?;
    let is_code =
        |line: &&str| !line.trim_start().starts_with('#') && !line.trim_start().starts_with("//");
    (!bytes.contains(&0)).then(|| {
        String::from_utf8_lossy(&bytes)
            .lines()
            .filter(is_code)
            .collect::<Vec<_>>()
            .join("\n")
    })
}

/// The existing files in `directories` that the script `text` may run, source or import.
///
/// A word counts if it has the extension of a script or starts with `./`. On a line that imports
/// something, every other word is tried as the name of a module. The words of a command arrive on
/// separate lines, so `-m` before a line feed stands for `python -m MODULE`.
fn scripts_in(text: &str, directories: &[&Path]) -> Vec<PathBuf> {
    let mut names = BTreeSet::new();
    for line in text.lines() {
        let words = || {
            line.split(|c: char| !c.is_alphanumeric() && !"_-./".contains(c))
                .filter(|word| !word.is_empty())
        };
        let imports = line.contains("import") || line.contains("require") || text.contains("-m\n");
        for word in words().take(MAX_WORDS.saturating_sub(names.len())) {
            let is_script = word.rsplit_once('.').is_some_and(|(_, extension)| {
                EXTENSIONS.split(' ').any(|known| known == extension)
            });
            if is_script || word.starts_with("./") {
                // A leading slash is often what follows `$(dirname "$0")`.
                names.extend([word.to_owned(), word.trim_start_matches('/').to_owned()]);
            }
            if imports && !is_script {
                let module = if word.contains('/') {
                    word.to_owned()
                } else {
                    word.trim_start_matches('.').replace('.', "/")
                };
                names.extend(
                    [".py", "/__init__.py", "/__main__.py", ".js", ".rb"]
                        .map(|ending| format!("{module}{ending}")),
                );
            }
        }
    }
    directories
        .iter()
        .flat_map(|directory| names.iter().map(|name| directory.join(name)))
        .filter(|file| file.is_file())
        .collect()
}

/// The withheld variables that `text` reads, or that belong to a tool which it mentions, such as
/// `aws`.
fn mentioned_variables<'p>(text: &str, policy: &'p ProcessPolicy) -> impl Iterator<Item = &'p str> {
    let words: BTreeSet<&str> = text
        .split(|c: char| !is_name_character(c) && !"-/".contains(c))
        .collect();
    let packages: Vec<&str> = profile::ALL
        .iter()
        .filter(|profile| {
            profile
                .tools
                .split_whitespace()
                .any(|tool| words.contains(tool))
        })
        .filter_map(|profile| profile.names.first().copied())
        .collect();
    let withheld = policy
        .withheld
        .iter()
        .map(String::as_str)
        .filter(|name| !REPLACED.split(' ').any(|replaced| replaced == *name));
    withheld.filter(move |name| {
        packages.iter().any(|package| is_variable_of(package, name))
            || text.lines().any(|line| reads_variable(line, name))
    })
}

/// Whether a line seems to read the variable `name`: it has the name after a `$`, in quotes, or
/// together with a word such as `environ`, `getenv` or `process.env`.
fn reads_variable(line: &str, name: &str) -> bool {
    line.match_indices(name).any(|(start, _)| {
        let before = line.get(..start).unwrap_or_default();
        let after = line.get(start + name.len()..).unwrap_or_default();
        let is_word = !before.ends_with(is_name_character) && !after.starts_with(is_name_character);
        let is_quoted = before.ends_with(['"', '\''])
            && after.starts_with(['"', '\''])
            && name.contains(|c: char| c.is_ascii_uppercase());
        let is_expanded = before.trim_end_matches(['{', '#', '!']).ends_with('$')
            || before.contains("$((")
            || before.ends_with("-v ");
        is_word
            && (is_expanded
                || is_quoted
                || [before, after]
                    .iter()
                    .any(|part| part.to_ascii_lowercase().contains("env")))
    })
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}
