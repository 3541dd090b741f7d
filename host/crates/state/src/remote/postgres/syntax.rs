//! libpq's two forms of connection strings: URLs, and `keyword=value` pairs.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;

pub(super) type Pairs = BTreeMap<String, String>;

/// Parses a connection string. Parameters with empty values are omitted.
pub(super) fn parse(text: &str) -> Option<Pairs> {
    let text = text.trim();
    let mut pairs = match text
        .strip_prefix("postgres://")
        .or_else(|| text.strip_prefix("postgresql://"))
    {
        Some(rest) => parse_url(rest)?,
        None => parse_keywords(text)?,
    };
    pairs.retain(|_, value| !value.is_empty());
    Some(pairs)
}

fn split(text: &str, separator: char) -> (&str, &str) {
    text.split_once(separator).unwrap_or((text, ""))
}

fn is_keyword(text: &str) -> bool {
    !text.is_empty()
        && text
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte == b'_')
}

/// Parses a URL after its scheme. These are not standard URLs: they may name several hosts, or a
/// user and no host, and a password may contain a `?`.
fn parse_url(text: &str) -> Option<Pairs> {
    let (rest, query) = match query_start(text) {
        Some(start) => (text.get(..start)?, text.get(start + 1..)?),
        None => (text, ""),
    };
    let (authority, database) = split(rest, '/');
    let (login, servers) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (user, password) = split(login, ':');

    let servers = servers.split(',').map(|server| {
        // The colons in `[::1]` do not start a port.
        if server.ends_with(']') {
            return (server, "");
        }
        server.rsplit_once(':').unwrap_or((server, ""))
    });
    let (hosts, ports): (Vec<&str>, Vec<&str>) = servers
        .map(|(host, port)| (host.trim_matches(['[', ']']), port))
        .unzip();
    let hosts = hosts.join(",");
    let ports = ports.join(",");

    let parts = [
        ("user", user),
        ("password", password),
        ("host", &hosts),
        ("port", &ports),
        ("dbname", database),
    ];
    let options = query.split('&').map(|pair| {
        if pair == "ssl=true" {
            ("sslmode", "require")
        } else {
            split(pair, '=')
        }
    });
    let given = parts
        .into_iter()
        .chain(options)
        .filter(|(_, value)| !value.is_empty());
    given
        .map(|(key, value)| {
            Some((
                is_keyword(key).then(|| key.to_owned())?,
                percent_decode_str(value).decode_utf8().ok()?.into_owned(),
            ))
        })
        .collect()
}

/// The first `?` that is not part of the login.
fn query_start(text: &str) -> Option<usize> {
    // In `db?user=me@example.com`, the `@` does not mark the end of a login.
    let is_login = |(before, _): &(&str, &str)| {
        !["user=", "password="]
            .iter()
            .any(|key| split(before, '?').1.contains(key))
    };
    let login = split(text, '/')
        .0
        .split_once('@')
        .filter(is_login)
        .map_or(0, |(login, _)| login.len());
    Some(login + text.get(login..)?.find('?')?)
}

fn parse_keywords(mut text: &str) -> Option<Pairs> {
    let mut pairs = Pairs::new();
    while !text.is_empty() {
        let (key, rest) = text
            .split_once('=')
            .map(|(key, rest)| (key.trim_end(), rest.trim_start()))
            .filter(|(key, _)| is_keyword(key))?;
        let (is_quoted, rest) = match rest.strip_prefix('\'') {
            Some(rest) => (true, rest),
            None => (false, rest),
        };

        let mut value = String::new();
        let mut characters = rest.chars();
        loop {
            match characters.next() {
                Some('\\') => value.extend(characters.next()),
                Some('\'') if is_quoted => break,
                None if is_quoted => return None,
                Some(character) if is_quoted || !character.is_whitespace() => value.push(character),
                _ => break,
            }
        }
        pairs.insert(key.to_owned(), value);
        text = characters.as_str().trim_start();
    }
    Some(pairs)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn strings_give_only_what_they_name() {
        for (text, expected) in [
            ("", ""),
            ("postgres://", ""),
            (
                "postgresql://me:p%40ss@db/infra?sslmode=require",
                "dbname=infra host=db password=p@ss sslmode=require user=me ",
            ),
            ("postgres://a:1,[::1]:2", "host=a,::1 port=1,2 "),
            (
                "postgres://me@/infra?host=/run/db",
                "dbname=infra host=/run/db user=me ",
            ),
            (
                "postgres://me:a?b=c@db?ssl=true\n",
                "host=db password=a?b=c sslmode=require user=me ",
            ),
            ("postgres://me:a@b@db", "host=db password=a@b user=me "),
            (
                "postgres://db:1?user=me@example.com",
                "host=db port=1 user=me@example.com ",
            ),
            (
                r"host = db password='a \'b\\' user=m\ e options=''",
                r"host=db password=a 'b\ user=m e ",
            ),
        ] {
            assert_eq!(
                parse(text)
                    .unwrap()
                    .iter()
                    .map(|(key, value)| format!("{key}={value} "))
                    .collect::<String>(),
                expected
            );
        }
        for text in [
            "mysql://db",
            "mysql://db?a=b",
            "host='db",
            "host=db infra",
            "postgres://db?%FF=1",
        ] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
