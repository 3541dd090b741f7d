//! Rewrites the commands and options in pravo's messages as Terraform's. A command that has no
//! counterpart keeps its name, since it works in the same directory.

/// The commands with a counterpart. The first that fits is used. `state rm` is left out, because
/// the advice for a conflict has to tell pravo's from Terraform's.
const COMMANDS: &[(&str, &str)] = &[
    ("init --approve", "init with PRAVO_INIT_APPROVE=true"),
    ("init --platform", "providers lock -platform"),
    ("init", "init"),
    ("validate", "validate"),
    ("plan", "plan"),
    ("apply", "apply"),
    ("destroy", "destroy"),
    ("import", "import"),
    ("output", "output"),
    ("show", "show"),
    ("drift --accept", "apply -refresh-only"),
    ("drift", "plan -refresh-only"),
    ("state list", "state list"),
    ("state mv", "state mv"),
    ("state untaint", "untaint"),
];

/// The options with a counterpart.
const OPTIONS: &[(&str, &str)] = &[
    ("--adopt", "-adopt"),
    ("--also-at", "-also-at"),
    ("--auto-approve", "-auto-approve"),
    ("--destroy", "-destroy"),
    ("--exclude", "-exclude"),
    ("--force-conflicts", "-force-conflicts"),
    ("--out", "-out"),
    ("--provider-dir", "-plugin-dir"),
    ("--relocate", "-relocate"),
    ("--replace", "-replace"),
    ("--retry", "-retry"),
    ("--retry-all", "-retry-all"),
    ("--target", "-target"),
    ("--upgrade", "-upgrade"),
    ("--wait", "-lock-timeout"),
];

const PHRASES: &[(&str, &str)] = &[(
    "-t workspace=NAME or TF_WORKSPACE",
    "workspace select NAME or TF_WORKSPACE",
)];

/// A command's options follow it within so many words.
const MAX_WORDS: usize = 5;

/// Rewrites pravo's commands and options in a message as those of `program`. Text in double quotes
/// comes from the user, and stays as it is.
pub(super) fn rewrite(text: &str, program: &str) -> String {
    let mut result = String::new();
    let mut is_quoted = false;
    for part in text.split_inclusive('"') {
        if is_quoted {
            result.push_str(part);
        } else {
            result.push_str(&rewrite_unquoted(part, program));
        }
        let backslashes = part
            .chars()
            .rev()
            .skip(1)
            .take_while(|c| *c == '\\')
            .count();
        // After an odd number of backslashes, the quote is escaped and does not end the string.
        is_quoted = !is_quoted || backslashes % 2 == 1;
    }
    result
}

/// Rewrites a part of a message without quotes. A command reaches from `pravo ` to the next comma,
/// semicolon or line break.
fn rewrite_unquoted(text: &str, program: &str) -> String {
    let text = PHRASES.iter().fold(text.to_owned(), |text, (own, theirs)| {
        text.replace(own, theirs)
    });
    let mut parts = text.split("pravo ");
    let mut result = rewrite_options(parts.next().unwrap_or_default());
    for part in parts {
        let (clause, rest) = part.split_at(part.find([',', ';', '\n']).unwrap_or(part.len()));
        let starts_word = !result.ends_with(|c: char| c.is_alphanumeric() || "./-".contains(c));
        match counterpart(clause) {
            Some(command) if starts_word => result.extend([program, " ", &command]),
            _ if has_command(clause) => result.extend(["pravo ", clause]),
            _ => result.extend(["pravo ", &rewrite_options(clause)]),
        }
        result.push_str(&rewrite_options(rest));
    }
    result
}

/// Whether the words after "pravo" are a command line, and not part of a sentence.
fn has_command(clause: &str) -> bool {
    let first = clause.split(' ').next();
    first == Some("state")
        || COMMANDS
            .iter()
            .any(|(own, _)| own.split(' ').next() == first)
}

/// Rewrites a clause that starts with one of pravo's commands. `None` if Terraform lacks the
/// command or one of its options.
fn counterpart(clause: &str) -> Option<String> {
    let (theirs, rest) = COMMANDS.iter().find_map(|(own, theirs)| {
        let rest = clause.strip_prefix(own)?;
        (!rest.starts_with(is_part_of_option)).then_some((theirs, rest))
    })?;
    let rest = rewrite_options(rest);
    let lacks_option = rest
        .split(' ')
        .take(MAX_WORDS)
        .any(|word| word.starts_with("--"));
    (!lacks_option).then(|| format!("{theirs}{rest}"))
}

/// Replaces each of pravo's options in a text with its counterpart, if it has one.
fn rewrite_options(text: &str) -> String {
    let word = |word: &str| {
        let (name, rest) =
            word.split_at(word.find(|c| !is_part_of_option(c)).unwrap_or(word.len()));
        let known = OPTIONS.iter().find(|(own, _)| *own == name);
        format!("{}{rest}", known.map_or(name, |(_, theirs)| theirs))
    };
    text.split_inclusive([' ', '(', '\n']).map(word).collect()
}

fn is_part_of_option(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '-'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_names_what_works_through_the_link() {
        for (own, theirs) in [
            ("run pravo init", "run tofu init"),
            (
                "Run pravo init --upgrade, and commit pravo.lock.",
                "Run tofu init -upgrade, and commit pravo.lock.",
            ),
            (
                "run pravo apply --relocate x; or --exclude it",
                "run tofu apply -relocate x; or -exclude it",
            ),
            ("run pravo drift --accept.", "run tofu apply -refresh-only."),
            (
                "pass --wait 5m (--target works too)",
                "pass -lock-timeout 5m (-target works too)",
            ),
            (
                "pravo cannot do that without --adopt",
                "pravo cannot do that without -adopt",
            ),
        ] {
            assert_eq!(rewrite(own, "tofu"), theirs);
        }
    }

    #[test]
    fn a_command_without_a_counterpart_is_kept_whole() {
        for own in [
            "run pravo plan --policy FILE --out plan",
            "run pravo state mv --to-root DIR",
            "run pravo state export-tfstate --out FILE",
            "pravo imported it",
            r#"the key "a \" --wait or pravo plan" is taken"#,
            "remove .pravo init files",
        ] {
            assert_eq!(rewrite(own, "tofu"), own);
        }
    }
}
