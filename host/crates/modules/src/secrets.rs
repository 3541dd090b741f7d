//! Recognises the files that must not be published. Most are recognised by their contents, since
//! they can have any name.

use std::collections::BTreeMap;

use pravo_diag::Diagnostic;
use serde::de::IgnoredAny;

use crate::Source;

/// The largest number of files that the error names.
const MAX_NAMED: usize = 20;
/// Extensions that mark a `.env` file as an example.
const EXAMPLES: [&str; 5] = ["dist", "example", "sample", "template", "tpl"];
const STATE: &str = "a state or a saved plan";

/// Refuses a module with states, saved plans, private keys or `.env` files.
pub(crate) fn check(files: &BTreeMap<String, Vec<u8>>, source: Source) -> Result<(), Diagnostic> {
    let found = files
        .iter()
        .filter_map(|(name, bytes)| Some(format!("{name} is {}", secret_kind(name, bytes)?)));
    let lines: Vec<String> = found.take(MAX_NAMED).collect();
    if lines.is_empty() {
        return Ok(());
    }
    let help = match source {
        Source::Directory => {
            "move them out of the module, or set source: kind: \"git\" to publish only the files \
             that are committed"
        }
        Source::Git => "remove them with git rm --cached, list them in .gitignore, and commit that",
    };
    let error = Diagnostic::error(
        "module.publish",
        "cannot publish the module: some of its files may contain secrets",
    );
    Err(error.with_detail(lines.join("\n")).with_help(help))
}

/// Describes the kind of secret that a file may hold, or returns `None` if it looks harmless.
fn secret_kind(path: &str, bytes: &[u8]) -> Option<&'static str> {
    let name = path.rsplit('/').next().unwrap_or(path).to_ascii_lowercase();
    let extensions: Vec<&str> = name.split('.').skip(1).collect();
    let text = ascii_text(bytes);
    if extensions.last() == Some(&"tfstate")
        || is_own_format(bytes)
        || is_terraform_plan(bytes)
        || is_state_in_json(&text)
    {
        Some(STATE)
    } else if has_private_key(&text) {
        Some("a private key, or contains one")
    } else {
        let is_environment = name.starts_with(".env.") || extensions.last() == Some(&"env");
        (is_environment && !name.split('.').any(|part| EXAMPLES.contains(&part)))
            .then_some("a .env file")
    }
}

/// The ASCII characters of a file, whether it is in UTF-8 or, as when PowerShell redirects output,
/// in UTF-16.
fn ascii_text(bytes: &[u8]) -> String {
    bytes
        .iter()
        .filter(|byte| matches!(byte, b' '..=b'~' | b'\n'))
        .copied()
        .map(char::from)
        .collect()
}

/// Whether a file is one of pravo's state databases, plans, backups or similar files.
fn is_own_format(bytes: &[u8]) -> bool {
    let has_format = |kind: &&str| {
        matches!(
            bytes.strip_prefix(format!("pravo {kind} ").as_bytes()),
            Some([b'0'..=b'9', b'\n', ..])
        )
    };
    bytes.starts_with(b"redb\x1a\n")
        || ["plan", "backup", "encrypted", "unrecorded"]
            .iter()
            .any(has_format)
}

/// Terraform saves a plan as a ZIP archive that includes the state.
fn is_terraform_plan(bytes: &[u8]) -> bool {
    bytes.starts_with(b"PK")
        && zip::ZipArchive::new(std::io::Cursor::new(bytes))
            .is_ok_and(|archive| archive.index_for_name("tfstate").is_some())
}

/// Recognises the output of `pravo state pull`, Terraform's and OpenTofu's states, and what their
/// `show -json` prints.
fn is_state_in_json(text: &str) -> bool {
    const FIELDS: [&[&str]; 4] = [
        &["pravo_version", "transaction", "resources"],
        &["lineage", "serial"],
        &["format_version", "terraform_version", "values"],
        &["format_version", "terraform_version", "planned_values"],
    ];
    let fields: BTreeMap<String, IgnoredAny> = serde_json::from_str(text).unwrap_or_default();
    FIELDS
        .iter()
        .any(|names| names.iter().all(|name| fields.contains_key(*name)))
}

/// Whether a text has the header of a private key followed by key data. A header alone does not
/// count, because a schema or a manual may mention it.
///
/// Key data is a run of at least 40 Base64 characters within the 300 characters after the header,
/// and before the next `-----`.
fn has_private_key(text: &str) -> bool {
    let is_data = |word: &str| word.len() >= 40;
    let is_followed_by_data = |(at, header): (usize, &str)| {
        let following: String = text
            .get(at + header.len()..)
            .unwrap_or_default()
            .chars()
            .take(300)
            .collect();
        following
            .split("-----")
            .next()
            .unwrap_or_default()
            .split(|c: char| !c.is_ascii_alphanumeric() && !"+/".contains(c))
            .any(is_data)
    };
    let headers = [
        "PRIVATE KEY-----",
        "PRIVATE KEY BLOCK-----",
        "AGE-SECRET-KEY-1",
        "Private-Lines:",
    ];
    headers.into_iter().any(|header| {
        text.match_indices(header)
            .filter(|(at, _)| !is_footer(text, *at))
            .any(is_followed_by_data)
    })
}

/// Whether the text at this position is part of a line such as `-----END PRIVATE KEY-----`.
fn is_footer(text: &str, at: usize) -> bool {
    text.get(at.saturating_sub(40)..at)
        .and_then(|before| before.rsplit_once("-----"))
        .is_some_and(|(_, label)| label.starts_with("END "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pem(label: &str) -> String {
        format!(
            "-----BEGIN {label}-----\r\n{}\r\n-----END {label}-----\r\n",
            "Ab1+".repeat(16)
        )
    }

    #[test]
    fn states_are_recognised_under_any_name_and_in_any_encoding() {
        for state in [
            r#"{"version": 4, "serial": 1, "lineage": "é"}"#,
            r#"{"format_version": "1.0", "terraform_version": "1.5.0", "values": {}}"#,
        ] {
            let wide: Vec<u8> = format!("\u{feff}{state}")
                .encode_utf16()
                .flat_map(u16::to_le_bytes)
                .collect();
            assert_eq!(
                [secret_kind("a", state.as_bytes()), secret_kind("a", &wide)],
                [Some(STATE); 2]
            );
        }
        let mut plan = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
        plan.start_file("tfstate", zip::write::SimpleFileOptions::default())
            .unwrap();
        assert_eq!(
            secret_kind("a", &plan.finish().unwrap().into_inner()),
            Some(STATE)
        );
        assert_eq!(
            secret_kind("a.json", br#"{"serial": 1, "resources": []}"#),
            None
        );
    }

    #[test]
    fn private_keys_are_told_from_mentions_of_them() {
        let in_json = serde_json::json!({"private_key": pem("PRIVATE KEY")}).to_string();
        let age = format!("AGE-SECRET-KEY-1{}", "Q".repeat(58));
        for key in [
            pem("ENCRYPTED SIGSTORE PRIVATE KEY"),
            pem("OPENSSH PRIVATE KEY"),
            pem("PGP PRIVATE KEY BLOCK"),
            in_json,
            age,
        ] {
            assert!(has_private_key(&ascii_text(key.as_bytes())), "{key}");
        }
        let example = format!(
            "-----BEGIN PRIVATE KEY-----\n...\n-----END PRIVATE KEY-----\n{}",
            "0".repeat(64)
        );
        for other in [
            pem("PUBLIC KEY"),
            pem("CERTIFICATE"),
            r#"key: =~"^-----BEGIN PRIVATE KEY-----""#.to_owned(),
            example,
        ] {
            assert!(!has_private_key(&other), "{other}");
        }
    }

    #[test]
    fn env_files_are_refused_unless_they_are_examples() {
        let names = [
            ".env",
            "a/.env.local",
            "Prod.ENV",
            ".env.example",
            "example.env",
            "env",
            "prod.env.cue",
            ".env/a.cue",
        ];
        assert_eq!(
            names
                .into_iter()
                .filter(|name| secret_kind(name, b"A=1").is_some())
                .collect::<Vec<_>>(),
            [".env", "a/.env.local", "Prod.ENV"]
        );
    }
}
