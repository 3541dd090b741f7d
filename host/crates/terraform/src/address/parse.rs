//! Parses addresses as Terraform writes them in states and accepts them on the command line.

use std::str::{Chars, FromStr};

use pravo_hcl::syntax::is_identifier;
use pravo_hcl::value::{Name, normalized};
use pravo_model::specification::Kind;

use super::{InstancePath, Key, ModulePath, ResourceName, Target};

/// Why a string is not an address.
type Reason = &'static str;

const KEY: Reason =
    "a key is a number or a string in double quotes, which the shell may have removed";

impl FromStr for Target {
    type Err = Reason;

    fn from_str(text: &str) -> Result<Self, Reason> {
        let steps = steps(text)?;
        let mut rest = steps.as_slice();
        let mut module = ModulePath::default();
        while let [("module", None), (name, key), tail @ ..] = rest {
            module.0.push((Name::from(*name), key.clone()));
            rest = tail;
        }

        let (kind, rest) = match rest {
            [] => return Ok(Self::Module(module)),
            [("data", None), tail @ ..] => (Kind::Data, tail),
            [("ephemeral", None), tail @ ..] => (Kind::Ephemeral, tail),
            _ => (Kind::Resource, rest),
        };
        let [(type_name, None), (name, key)] = rest else {
            return Err("a resource is TYPE.NAME or data.TYPE.NAME, and a module is module.NAME");
        };
        let resource = ResourceName {
            kind,
            type_name: Name::from(*type_name),
            name: Name::from(*name),
        };
        Ok(Self::Resource(InstancePath {
            module,
            resource,
            key: key.clone(),
        }))
    }
}

/// The empty string is the root module.
impl FromStr for ModulePath {
    type Err = Reason;

    fn from_str(text: &str) -> Result<Self, Reason> {
        if text.is_empty() {
            return Ok(Self::default());
        }
        match text.parse()? {
            Target::Module(module) => Ok(module),
            Target::Resource(_) => Err("it names a resource, not a module"),
        }
    }
}

impl FromStr for InstancePath {
    type Err = Reason;

    fn from_str(text: &str) -> Result<Self, Reason> {
        match text.parse()? {
            Target::Resource(instance) => Ok(instance),
            Target::Module(_) => Err("it names a module, not a resource"),
        }
    }
}

/// Splits an address into its names, each with the key that follows it.
fn steps(mut rest: &str) -> Result<Vec<(&str, Option<Key>)>, Reason> {
    let mut steps = Vec::new();
    loop {
        let (name, after) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
        if !is_identifier(name) {
            return Err(
                "a name starts with a letter or `_`, and has only letters, digits, `_` and `-`",
            );
        }
        let (key, after) = match after.strip_prefix('[') {
            Some(inside) => key(inside)
                .map(|(key, after)| (Some(key), after))
                .ok_or(KEY)?,
            None => (None, after),
        };
        steps.push((name, key));
        if after.is_empty() {
            return Ok(steps);
        }
        rest = after
            .strip_prefix('.')
            .ok_or("names are separated by dots")?;
    }
}

/// Decodes a key up to its closing bracket, and returns it with the remaining input.
fn key(text: &str) -> Option<(Key, &str)> {
    if let Some(quoted) = text.strip_prefix('"') {
        let (name, after) = unquote(quoted)?;
        return Some((Key::Name(normalized(&name)), after.strip_prefix(']')?));
    }
    let (digits, after) = text
        .split_once(']')
        .filter(|(digits, _)| digits.bytes().all(|byte| byte.is_ascii_digit()))?;
    Some((Key::Index(digits.parse().ok()?), after))
}

/// Decodes a string up to its closing quote. Terraform uses HCL's quoting rules, but the states of
/// old versions have Go's.
fn unquote(text: &str) -> Option<(String, &str)> {
    let mut key = String::new();
    let mut chars = text.chars();
    let code_point = |chars: &mut Chars<'_>, digits| {
        char::from_u32(u32::from_str_radix(&chars.take(digits).collect::<String>(), 16).ok()?)
    };
    loop {
        key.push(match chars.next()? {
            '"' => return Some((key, chars.as_str())),
            // `$${` and `%%{` are escapes, so the first sign is dropped.
            sign @ ('$' | '%')
                if chars
                    .as_str()
                    .strip_prefix(sign)
                    .is_some_and(|rest| rest.starts_with('{')) =>
            {
                continue;
            }
            '\\' => match chars.next()? {
                'a' => '\x07',
                'b' => '\x08',
                'f' => '\x0c',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'v' => '\x0b',
                'x' => code_point(&mut chars, 2)?,
                'u' => code_point(&mut chars, 4)?,
                'U' => code_point(&mut chars, 8)?,
                plain @ ('"' | '\\') => plain,
                _ => return None,
            },
            plain => plain,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_translated() {
        for (written, address) in [
            (
                r#"module.web["eu"].module.db[0].data.t.n[2]"#,
                "web.eu.db[0].data.t.n[2]",
            ),
            (
                r#"aws_subnet.my-net["10.0.0.0/8"]"#,
                r#"aws_subnet."my-net"."10.0.0.0/8""#,
            ),
            ("module.module.module.data", "module.data"),
            ("ephemeral.t._n", r#"ephemeral.t."_n""#),
        ] {
            assert_eq!(
                written
                    .parse::<Target>()
                    .unwrap()
                    .address(None)
                    .unwrap()
                    .as_str(),
                address
            );
        }
        for malformed in [
            "",
            "web",
            "module",
            "data.t",
            "t[0].n",
            "t.n.id",
            "t.n[eu]",
            "t.n[+1]",
            "t.n[0][1]",
            "module.a.",
            r#"t.n["\ud800"]"#,
        ] {
            assert!(malformed.parse::<Target>().is_err(), "{malformed}");
        }
    }

    #[test]
    fn keys_are_unquoted_and_quoted_again() {
        for (quoted, key) in [
            (r"e.u].module.x", "e.u].module.x"),
            (r#"a\"b\\"#, "a\"b\\"),
            (r"$${x} %%{y} $$ $$${", "${x} %{y} $$ $${"),
            (r"\n\u00a0\U000e0001\x01\a", "\n\u{a0}\u{e0001}\x01\x07"),
            ("0", "0"),
            ("", ""),
        ] {
            let path = ModulePath(vec![("m".into(), Some(Key::Name(key.into())))]);
            assert_eq!(
                format!("module.m[\"{quoted}\"]").parse(),
                Ok(path.clone()),
                "{quoted}"
            );
            assert_eq!(path.to_string().parse(), Ok(path));
        }
    }
}
