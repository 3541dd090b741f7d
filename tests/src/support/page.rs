//! Runs the code blocks of a documentation page, and compares their output with what the page
//! shows.
//!
//! | block | meaning |
//! |---|---|
//! | `cue file=NAME` | writes the file; other `cue` blocks are only shown |
//! | `sh run [exit=N]` | runs in bash, without `-e`, stdout and stderr in one pipe; the exit code must be N, by default 0 |
//! | `text out` | the expected output of the preceding `sh run` block |
//!
//! All blocks of a page share one directory, which is empty at first. The output of a `sh run`
//! block is ignored unless a `text out` block follows. In expected output, `<word>` matches
//! anything within a line, and a line with only `…` matches any number of lines. Leading and
//! trailing blank lines and a missing final newline are ignored.
//!
//! The manual shows real output instead of `<word>`. A comment before the block, such as
//! `<!-- varies: 0s, calm-otter -->`, lists the values that differ between runs. Each of them
//! matches as `<word>` does.
//!
//! Readers paste the manual's blocks, so those leave pravo's questions on. After the comment
//! `<!-- confirmed -->`, a block runs with `--approve` and `--auto-approve`. Set-up that only the test
//! needs goes between the lines `<!--` and `-->`, where its blocks run like any others.
//!
//! A terminal gets a shorter plan than a pipe. After the comment `<!-- terminal -->`, a block prints
//! to a terminal that has no colours, no progress line and no limit on its width.

use std::fmt::{self, Write as _};
use std::fs::File;
use std::io::Read as _;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use regex::{Captures, Regex};

/// In expected output, a line that matches any number of lines.
const ELISION: &str = "…";

/// Goes in front of each script. The pages write `sed -i` in GNU's way, but the `sed` of macOS,
/// which has no `--version`, needs an empty suffix after it.
const PRELUDE: &str = r#"sed() {
    if [ "$1" = -i ] && ! command sed --version &> /dev/null; then set -- -i '' "${@:2}"; fi
    command sed "$@"
}
"#;

/// What a block does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Writes a file.
    File(String),
    /// Runs a script that must end with this exit code.
    Run(i32),
    /// Compares what the last script printed.
    Output,
}

/// A block that the runner acts on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Block {
    /// What it does.
    pub action: Action,
    /// Its text.
    pub text: String,
    /// The line of its fence, from 1.
    pub line: usize,
    /// Whether a script prints to a terminal instead of a pipe.
    pub is_on_terminal: bool,
}

/// A page of documentation.
#[derive(Clone, Debug)]
pub struct Page {
    /// Its path.
    pub path: PathBuf,
    /// Its blocks, in order.
    pub blocks: Vec<Block>,
}

/// A block that did not do what the page says.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Page and line.
    pub place: String,
    /// What is wrong, with a diff if the output differs.
    pub message: String,
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}: {}", self.place, self.message)
    }
}

/// Reads the blocks of a page.
///
/// # Errors
/// If a fence is not closed, its info string is invalid, an `out` block does not follow a `run`
/// block, or a value that varies is not in the output after its comment.
pub fn parse(text: &str) -> Result<Vec<Block>, String> {
    let mut blocks: Vec<Block> = Vec::new();
    let mut lines = text.lines().enumerate();
    let mut varying: Vec<&str> = Vec::new();
    let mut is_confirmed = false;
    let mut wants_terminal = false;
    while let Some((index, line)) = lines.next() {
        is_confirmed |= line.trim() == "<!-- confirmed -->";
        wants_terminal |= line.trim() == "<!-- terminal -->";
        if let Some(list) = line.trim().strip_prefix("<!-- varies: ") {
            varying.extend(list.trim_end_matches(" -->").split(", "));
        }
        let Some(info) = line.trim_start().strip_prefix("```") else {
            continue;
        };
        let ticks = 3 + info.chars().take_while(|c| *c == '`').count();
        let fence = "`".repeat(ticks);
        let indent = line.len() - line.trim_start().len();
        let action = action(info.trim_start_matches('`'))
            .map_err(|message| format!("line {}: {message}", index + 1))?;
        let mut text = String::new();
        let closed = lines.by_ref().any(|(_, line)| {
            if line.trim() == fence {
                return true;
            }
            let cut = line
                .char_indices()
                .take_while(|(at, c)| *at < indent && c.is_whitespace())
                .count();
            text.push_str(&line[cut..]);
            text.push('\n');
            false
        });
        if !closed {
            return Err(format!("line {}: the block is not closed", index + 1));
        }
        if std::mem::take(&mut is_confirmed) {
            text = confirmed(&text);
        }
        let is_on_terminal = std::mem::take(&mut wants_terminal);
        if is_on_terminal && !matches!(action, Some(Action::Run(_))) {
            return Err(format!(
                "line {}: only a `sh run` block can run on a terminal",
                index + 1
            ));
        }
        for value in std::mem::take(&mut varying) {
            if action != Some(Action::Output) || !text.contains(value) {
                return Err(format!(
                    "line {}: expected output with {value:?}",
                    index + 1
                ));
            }
            text = text.replace(value, "<_>");
        }
        if let Some(action) = action {
            if action == Action::Output
                && !matches!(
                    blocks.last(),
                    Some(Block {
                        action: Action::Run(_),
                        ..
                    })
                )
            {
                return Err(format!(
                    "line {}: `text out` must follow a `sh run` block",
                    index + 1
                ));
            }
            blocks.push(Block {
                action,
                text,
                line: index + 1,
                is_on_terminal,
            });
        }
    }
    Ok(blocks)
}

/// A script in which pravo asks no questions.
fn confirmed(script: &str) -> String {
    let command = Regex::new(r"(?m)^pravo (?:-C \S+ )?(init|apply|destroy|undo)\b")
        .expect("the pattern is valid");
    let with_option = |found: &Captures<'_>| match &found[1] {
        "init" => format!("{} --approve", &found[0]),
        _ => format!("{} --auto-approve", &found[0]),
    };
    command.replace_all(script, with_option).into_owned()
}

/// The action for a fence's info string.
fn action(info: &str) -> Result<Option<Action>, String> {
    let mut words = info.split_whitespace();
    let language = words.next().unwrap_or_default();
    let rest: Vec<&str> = words.collect();
    match (language, rest.as_slice()) {
        (_, [file]) if file.starts_with("file=") => {
            let name = &file["file=".len()..];
            let is_valid = !name.is_empty()
                && !name.starts_with('/')
                && !name.split('/').any(|part| part == "..");
            if is_valid {
                Ok(Some(Action::File(name.to_owned())))
            } else {
                Err(format!("{name:?} is not a file in the page's directory"))
            }
        }
        ("sh", ["run"]) => Ok(Some(Action::Run(0))),
        ("sh", ["run", exit]) => {
            let code = exit
                .strip_prefix("exit=")
                .and_then(|code| code.parse().ok());
            code.map(|code| Some(Action::Run(code)))
                .ok_or_else(|| format!("{exit:?} is not exit=N"))
        }
        ("text", ["out"]) => Ok(Some(Action::Output)),
        (_, []) => Ok(None),
        _ => Err(format!("unknown info string {info:?}")),
    }
}

/// Whether printed output is as expected.
pub fn matches(expected: &str, printed: &str) -> bool {
    let (expected, printed) = (trimmed(expected), trimmed(printed));
    let mut excerpts = expected.split(|line| line.trim() == ELISION);
    let first = excerpts.next().unwrap_or_default();
    let Some(last) = excerpts.next_back() else {
        return lines_match(first, &printed);
    };
    let Some((head, mut rest)) = printed.split_at_checked(first.len()) else {
        return false;
    };
    for excerpt in excerpts.filter(|excerpt| !excerpt.is_empty()) {
        let Some(start) = rest
            .windows(excerpt.len())
            .position(|window| lines_match(excerpt, window))
        else {
            return false;
        };
        rest = &rest[start + excerpt.len()..];
    }
    lines_match(first, head) && lines_match(last, &rest[rest.len().saturating_sub(last.len())..])
}

fn lines_match(expected: &[&str], printed: &[&str]) -> bool {
    expected.len() == printed.len()
        && expected
            .iter()
            .zip(printed)
            .all(|(expected, printed)| line_matches(expected, printed))
}

/// The lines, without leading and trailing blank ones.
fn trimmed(text: &str) -> Vec<&str> {
    let lines: Vec<&str> = text
        .lines()
        .map(|line| line.trim_end_matches('\r'))
        .collect();
    let blank = |line: &&str| line.trim().is_empty();
    let start = lines
        .iter()
        .position(|line| !blank(line))
        .unwrap_or(lines.len());
    let end = lines
        .iter()
        .rposition(|line| !blank(line))
        .map_or(start, |last| last + 1);
    lines[start..end].to_vec()
}

/// Whether a line is as expected: `<word>` matches anything.
fn line_matches(expected: &str, printed: &str) -> bool {
    let parts = fixed_parts(expected);
    let [first, rest @ ..] = parts.as_slice() else {
        return false;
    };
    let Some(mut remaining) = printed.strip_prefix(first) else {
        return false;
    };
    let Some((last, middle)) = rest.split_last() else {
        return remaining.is_empty();
    };
    for part in middle {
        let Some(at) = remaining.find(part) else {
            return false;
        };
        remaining = &remaining[at + part.len()..];
    }
    remaining.ends_with(last)
}

/// The text between the placeholders.
fn fixed_parts(expected: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let (mut start, mut from) = (0, 0);
    while let Some(open) = expected[from..].find('<').map(|at| from + at) {
        let Some(close) = expected[open..].find('>').map(|at| open + at) else {
            break;
        };
        let word = &expected[open + 1..close];
        if !word.is_empty()
            && word
                .chars()
                .all(|c| c.is_alphanumeric() || matches!(c, '_' | '-'))
        {
            parts.push(&expected[start..open]);
            start = close + 1;
            from = start;
        } else {
            from = open + 1;
        }
    }
    parts.push(&expected[start..]);
    parts
}

impl Page {
    /// Reads a page.
    ///
    /// # Errors
    /// If it cannot be read or its blocks are malformed.
    pub fn load(path: &Path) -> Result<Self, Failure> {
        let fail = |message: String| Failure {
            place: path.display().to_string(),
            message,
        };
        let text = std::fs::read_to_string(path).map_err(|error| fail(error.to_string()))?;
        Ok(Self {
            path: path.to_owned(),
            blocks: parse(&text).map_err(fail)?,
        })
    }

    /// Runs the page in an empty directory, with these extra variables. Stops at the first failure,
    /// because later blocks depend on earlier ones.
    ///
    /// # Errors
    /// The failure, with page, line and what differs.
    pub fn run(&self, directory: &Path, environment: &[(String, String)]) -> Result<(), Failure> {
        let mut printed = String::new();
        for block in &self.blocks {
            let fail = |message: String| Failure {
                place: format!("{}:{}", self.path.display(), block.line),
                message,
            };
            match &block.action {
                Action::File(name) => {
                    let file = directory.join(name);
                    let parent = file.parent().map_or(Ok(()), std::fs::create_dir_all);
                    parent
                        .and_then(|()| std::fs::write(&file, &block.text))
                        .map_err(|error| fail(format!("{name}: {error}")))?;
                }
                Action::Run(code) => {
                    let (status, output) = bash(block, directory, environment)
                        .map_err(|error| fail(error.to_string()))?;
                    printed = output;
                    if status != *code {
                        return Err(fail(format!(
                            "exit code {status}, expected {code}; it printed:\n{printed}"
                        )));
                    }
                }
                Action::Output if matches(&block.text, &printed) => {}
                Action::Output => {
                    return Err(fail(format!(
                        "the output differs (- expected, + printed):\n{}",
                        difference(&block.text, &printed)
                    )));
                }
            }
        }
        Ok(())
    }
}

/// Runs a script with stdout and stderr in one pipe or terminal. If a signal kills it, the exit
/// code is 128 plus the signal.
fn bash(
    block: &Block,
    directory: &Path,
    environment: &[(String, String)],
) -> std::io::Result<(i32, String)> {
    let mut command = Command::new("bash");
    command
        .args([
            "--noprofile",
            "--norc",
            "-c",
            &[PRELUDE, &block.text].concat(),
        ])
        .current_dir(directory)
        .env_remove("BASH_ENV")
        .envs(environment.iter().map(|(name, value)| (name, value)))
        .stdin(Stdio::null());

    let (mut reader, writer): (File, OwnedFd) = if block.is_on_terminal {
        command.env("TERM", "dumb");
        let (controller, device) = super::terminal::open_pair()?;
        (controller, device.into())
    } else {
        let (reader, writer) = std::io::pipe()?;
        (OwnedFd::from(reader).into(), writer.into())
    };
    command.stdout(writer.try_clone()?).stderr(writer);
    let mut child = command.spawn()?;
    // The command still holds the write ends. Close them, so that reading stops when the script
    // exits.
    drop(command);

    let mut output = Vec::new();
    match reader.read_to_end(&mut output) {
        Ok(_) => {}
        // Linux reports the end of a terminal as an error.
        Err(error) if error.raw_os_error() == Some(libc::EIO) => {}
        Err(error) => return Err(error),
    }
    let status = child.wait()?;
    let signal = std::os::unix::process::ExitStatusExt::signal(&status);
    let code = status.code().unwrap_or_else(|| 128 + signal.unwrap_or(0));
    Ok((code, String::from_utf8_lossy(&output).into_owned()))
}

/// The lines that differ, or all that was printed if the page leaves some out.
fn difference(expected: &str, printed: &str) -> String {
    if expected.lines().any(|line| line.trim() == ELISION) {
        return printed
            .lines()
            .flat_map(|line| ["+ ", line, "\n"])
            .collect();
    }
    let (expected, printed) = (trimmed(expected), trimmed(printed));
    let mut out = String::new();
    for index in 0..expected.len().max(printed.len()) {
        match (expected.get(index), printed.get(index)) {
            (Some(expected), Some(printed)) if line_matches(expected, printed) => {
                let _ = writeln!(out, "  {printed}");
            }
            (expected, printed) => {
                for (sign, line) in [("-", expected), ("+", printed)] {
                    if let Some(line) = line {
                        let _ = writeln!(out, "{sign} {line}");
                    }
                }
            }
        }
    }
    out
}

/// Every page below a directory, sorted.
///
/// # Errors
/// If the directory cannot be read.
pub fn pages_below(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    let mut open = vec![directory.to_owned()];
    while let Some(next) = open.pop() {
        for entry in std::fs::read_dir(next)? {
            let path = entry?.path();
            if path.is_dir() {
                open.push(path);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                found.push(path);
            }
        }
    }
    found.sort();
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_match_anything_on_their_line() {
        for (expected, printed, same) in [
            ("a <id> b", "a x y b", true),
            ("[txn <id>]", "[txn 12]", true),
            ("<a><b>", "x", true),
            ("<h1>blue</h1>", "<h1>blue</h1>", true),
            ("a <id> b", "a x c", false),
            ("x [id=<pet>]", "x [id=]", true),
            ("a <id> a", "a a", false),
            ("a", "ab", false),
            ("a < b > c", "a < b > c", true),
            ("\n\na\n", "a", true),
            ("a\n\nb", "a\nb", false),
            ("", "\n", true),
            ("a\n…\nd", "a\nb\nc\nd", true),
            ("a\n  …\nb", "a\nb", true),
            ("…\nb\nc\n…", "a\nb\nb\nc\nd", true),
            ("…\nb", "a\nb\nc", false),
            ("b\n…", "a\nb\nc", false),
            ("a\n…\na", "a", false),
            ("…\nc\n…\nb\n…", "a\nb\nc\nd", false),
        ] {
            assert_eq!(matches(expected, printed), same, "{expected:?} {printed:?}");
        }
    }

    #[test]
    fn blocks_are_found_by_their_info_strings() {
        let page = "x\n```cue\na: 1\n```\n```cue file=d/main.cue\nb: 1\n\n```\n```sh run \
                    exit=2\nfalse\n```\n```text out\n```\n```sh\nshown\n```\n";
        let blocks = parse(page).unwrap();
        let actions: Vec<_> = blocks
            .iter()
            .map(|block| (block.action.clone(), block.text.as_str(), block.line))
            .collect();
        assert_eq!(
            actions,
            [
                (Action::File("d/main.cue".into()), "b: 1\n\n", 5),
                (Action::Run(2), "false\n", 9),
                (Action::Output, "", 12)
            ]
        );
    }

    #[test]
    fn listed_values_vary_in_the_next_block_only() {
        let (run, out) = ("```sh run\n```\n", "```text out\nowl after 0s\n```\n");
        let blocks = parse(&[run, "<!-- varies: owl, 0s -->\n", out, run, out].concat()).unwrap();
        assert!(matches(&blocks[1].text, "cat after 1s"));
        assert!(!matches(&blocks[1].text, "cat before 1s"));
        assert!(!matches(&blocks[3].text, "cat after 1s"));
        assert!(parse(&[run, "<!-- varies: cat -->\n", out].concat()).is_err());
    }

    #[test]
    fn malformed_pages_are_refused() {
        for page in [
            "```text out\n```",
            "```sh run\n",
            "```sh run exit=x\n```",
            "```cue file=../x\n```",
            "```cue file=/x\n```",
            "```sh rum\n```",
        ] {
            assert!(parse(page).is_err(), "{page:?}");
        }
    }

    #[test]
    fn streams_come_in_the_order_of_writing() {
        let directory = tempfile::tempdir().unwrap();
        let blocks = parse(
            "```sh run exit=3\necho a; echo b >&2; echo c; echo \"$X\"\n(exit 3)\n```\n```text \
             out\na\nb\nc\ny\n```\n",
        )
        .unwrap();
        let page = Page {
            path: "p.md".into(),
            blocks,
        };
        page.run(directory.path(), &[("X".into(), "y".into())])
            .unwrap();
    }

    #[test]
    fn failures_name_line_and_difference() {
        let directory = tempfile::tempdir().unwrap();
        let run = |text: &str| {
            Page {
                path: "p.md".into(),
                blocks: parse(text).unwrap(),
            }
            .run(directory.path(), &[])
            .unwrap_err()
        };
        let failure = run("```sh run\necho a; echo b\n```\n```text out\na\nc\n```\n");
        assert_eq!(failure.place, "p.md:4");
        assert!(
            failure.message.contains("  a\n- c\n+ b\n"),
            "{}",
            failure.message
        );
        assert!(
            run("```sh run\nfalse\n```\n")
                .message
                .starts_with("exit code 1, expected 0")
        );
    }
}
