//! Logins in `~/.netrc`, or in the file that `NETRC` names.

use std::io::ErrorKind;

use pravo_files::Environment;
use url::Url;

use super::Error;

const MAX_BYTES: u64 = 1 << 20;

#[derive(Clone, Default)]
pub(super) struct NetrcEntry {
    /// `None` for the entry `default`.
    machine: Option<String>,
    pub(super) login: String,
    pub(super) password: String,
}

/// The login for a URL. As in Terraform, a file that is missing or belongs to another user is
/// ignored.
pub(super) fn find(url: &Url, environment: &Environment) -> Result<Option<NetrcEntry>, Error> {
    use ErrorKind::{IsADirectory, NotADirectory, NotFound, PermissionDenied};
    let in_home = || {
        environment
            .path("HOME")
            .filter(|home| home.is_absolute())
            .map(|home| home.join(".netrc"))
    };
    let Some(path) = environment
        .path("NETRC")
        .map(ToOwned::to_owned)
        .or_else(in_home)
    else {
        return Ok(None);
    };
    match pravo_files::read_text(&path, MAX_BYTES) {
        Ok(text) => Ok(select(&parse(&text), url).cloned()),
        Err(error)
            if matches!(
                error.kind(),
                NotFound | PermissionDenied | IsADirectory | NotADirectory
            ) =>
        {
            Ok(None)
        }
        Err(error) => Err(Error::File {
            doing: "read",
            path,
            error,
        }),
    }
}

/// The entry for the host with its port, or else for the host, or else the default one.
fn select<'e>(entries: &'e [NetrcEntry], url: &Url) -> Option<&'e NetrcEntry> {
    let host = url.host_str()?;
    let with_port = format!("{host}:{}", url.port_or_known_default()?);
    [Some(with_port.as_str()), Some(host), None]
        .into_iter()
        .find_map(|name| {
            entries
                .iter()
                .find(|entry| entry.machine.as_deref() == name)
        })
}

/// Other programs share the file, so unknown keywords are skipped.
fn parse(text: &str) -> Vec<NetrcEntry> {
    let mut entries: Vec<NetrcEntry> = Vec::new();
    // The keyword whose value comes next, which may be on another line.
    let mut keyword = None;
    let text = text.replace("\r\n", "\n");
    let mut lines = text.split(['\n', '\r']);
    while let Some(line) = lines.next() {
        for word in line.split_whitespace() {
            match (keyword.take(), entries.last_mut()) {
                (Some("machine"), _) => entries.push(NetrcEntry {
                    machine: Some(word.to_ascii_lowercase()),
                    ..NetrcEntry::default()
                }),
                (Some("login"), Some(entry)) => word.clone_into(&mut entry.login),
                (Some("password"), Some(entry)) => word.clone_into(&mut entry.password),
                (Some(_), _) => {}
                (None, _) => match word {
                    "machine" | "login" | "password" | "account" => keyword = Some(word),
                    "default" => entries.push(NetrcEntry::default()),
                    "macdef" => {
                        // A macro ends with an empty line.
                        lines.find(|line| line.trim().is_empty());
                        break;
                    }
                    _ if word.starts_with('#') => break,
                    _ => {}
                },
            }
        }
    }
    entries
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "# machine a.example login commented password out
machine a.example:8443 login port password #1
macdef init
machine a.example login in password macro

machine A.example
  login plain account default # password wrong
  password
    machine
default login anybody password x
";

    #[test]
    fn the_most_specific_entry_is_taken() {
        for text in [
            FILE.to_owned(),
            FILE.replace('\n', "\r\n"),
            FILE.replace('\n', "\r"),
            FILE.replace(' ', "\t"),
        ] {
            let entries = parse(&text);
            let login = |url: &str| {
                select(&entries, &url.parse().unwrap())
                    .map(|entry| format!("{}:{}", entry.login, entry.password))
                    .unwrap()
            };
            assert_eq!(login("https://a.example:8443/"), "port:#1");
            assert_eq!(login("https://a.example/"), "plain:machine");
            assert_eq!(login("https://a.example:444/"), "plain:machine");
            assert_eq!(login("https://b.a.example/"), "anybody:x");
        }
    }

    #[test]
    fn another_host_gets_no_login() {
        assert!(
            select(
                &parse("machine a.example login a password b machine"),
                &"https://b.example/".parse().unwrap()
            )
            .is_none()
        );
    }
}
