//! libpq's files: connection services and passwords.

use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use pravo_files::Environment;

use super::syntax::Pairs;
use crate::system::MAX_SECRET;

/// The directory on Debian. Other builds of libpq use different ones, which `PGSYSCONFDIR` can
/// select.
const SYSTEM_DIRECTORY: &str = "/etc/postgresql-common";

/// The parameters of a service, from the user's file or else the system's.
pub(super) fn service(name: &str, environment: &Environment) -> Result<Pairs, String> {
    let system = Path::new(environment.text("PGSYSCONFDIR").unwrap_or(SYSTEM_DIRECTORY))
        .join("pg_service.conf");
    let paths: Vec<PathBuf> = user_file("PGSERVICEFILE", ".pg_service.conf", environment)
        .into_iter()
        .chain([system])
        .collect();
    for path in &paths {
        let text =
            match pravo_files::read_text(&environment.working_directory().join(path), MAX_SECRET) {
                Err(error)
                    if error.kind() == io::ErrorKind::NotFound
                        && environment.path("PGSERVICEFILE") != Some(path) =>
                {
                    continue;
                }
                text => text.map_err(|error| format!("{}: {error}", path.display()))?,
            };
        if let Some(pairs) = section(&text, name)
            .map_err(|line| format!("{}:{line}: expected keyword=value", path.display()))?
        {
            return Ok(pairs);
        }
    }
    let paths: Vec<String> = paths
        .iter()
        .map(|path| path.display().to_string())
        .collect();
    Err(format!(
        "the service {name:?} is not defined in {}",
        paths.join(" or ")
    ))
}

/// Returns the parameters in the section `name` of a service file. The error is the number of a
/// malformed line. As in libpq, the first value of a keyword wins.
fn section(text: &str, name: &str) -> Result<Option<Pairs>, usize> {
    let mut lines = (1_usize..)
        .zip(text.lines().map(str::trim))
        .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
    let header = format!("[{name}]");
    if !lines.any(|(_, line)| line.starts_with(&header)) {
        return Ok(None);
    }
    let mut pairs = Pairs::new();
    for (number, line) in lines.take_while(|(_, line)| !line.starts_with('[')) {
        let (key, value) = line.split_once('=').ok_or(number)?;
        pairs
            .entry(key.trim_end().to_owned())
            .or_insert_with(|| value.to_owned());
    }
    Ok(Some(pairs))
}

/// The password for a host, port, database and user. As in libpq, a file that others may read is
/// ignored.
pub(super) fn password(
    file: Option<&str>,
    wanted: [&str; 4],
    environment: &Environment,
) -> Option<String> {
    let path = file
        .map(PathBuf::from)
        .or_else(|| user_file("PGPASSFILE", ".pgpass", environment))?;
    let path = environment.working_directory().join(path);
    if path.metadata().ok()?.permissions().mode() & 0o077 != 0 {
        return None;
    }
    pravo_files::read_text(&path, MAX_SECRET)
        .ok()?
        .lines()
        .find_map(|line| password_of(line, wanted))
}

/// The file that a variable names, or else the default one in the home directory.
fn user_file(variable: &str, in_home: &str, environment: &Environment) -> Option<PathBuf> {
    environment
        .text(variable)
        .map(PathBuf::from)
        .or_else(|| Some(environment.home()?.join(in_home)))
}

/// The password in a line `host:port:database:user:password`, if the other fields match `wanted`.
fn password_of(line: &str, wanted: [&str; 4]) -> Option<String> {
    let mut fields = vec![String::new()];
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            ':' => fields.push(String::new()),
            '\\' => fields.last_mut()?.push(characters.next().unwrap_or('\\')),
            other => fields.last_mut()?.push(other),
        }
    }

    let is_match = fields
        .iter()
        .zip(wanted)
        .all(|(field, wanted)| field == "*" || field == wanted);
    if is_match {
        fields.get(4).cloned()
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_lines_have_wildcards_and_escapes() {
        let wanted = ["db", "5432", "infra", "me"];
        assert_eq!(password_of(r"db:*:*:me:a\:b\\", wanted).unwrap(), r"a:b\");
        assert_eq!(password_of("db:*:*:you:secret", wanted), None);
        assert_eq!(password_of("db:5432", wanted), None);
    }

    #[test]
    fn a_service_is_one_section() {
        let text = "[dev]\r\nnonsense\r\n\r\n[prod] # live\r\n  # \
                    comment\r\nhost=a\r\nhost=b\r\npassword=x=y\r\n[prod2]\r\nport=1\r\n";
        assert_eq!(
            section(text, "prod"),
            Ok(Some(
                [("host", "a"), ("password", "x=y")]
                    .map(|(key, value)| (key.into(), value.into()))
                    .into()
            ))
        );
        assert_eq!(section(text, "dev"), Err(2));
        assert_eq!(section(text, "pro"), Ok(None));
    }
}
