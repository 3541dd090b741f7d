//! Terraform's addresses, and the addresses in a specification that correspond to them.

use std::fmt::{self, Write as _};

use pravo_model::specification::Kind;
use pravo_model::{Address, Segment};

/// The address of a resource instance, such as `module.web["eu"].random_pet.name[0]`.
pub(super) struct InstanceAddress<'a> {
    /// The module instance as it is written in the state. It is empty for the root module.
    pub module: &'a str,
    pub kind: Kind,
    pub type_name: &'a str,
    pub name: &'a str,
    pub key: Option<Segment>,
}

impl InstanceAddress<'_> {
    /// The candidate addresses, with and without the type: `web.eu.random_pet.name[0]` and `web.eu.name[0]`.
    pub fn places(&self) -> Result<Vec<Address>, String> {
        let field = |name: &str| Segment::Field(name.to_owned());
        let calls = module_calls(self.module).ok_or("its module address is malformed")?;
        let groups: Vec<Segment> = calls.into_iter().flat_map(|(name, key)| [Some(field(name)), key]).flatten().collect();
        let place = |names: Vec<&str>| {
            let segments: Vec<Segment> = groups.iter().cloned().chain(names.into_iter().map(field)).chain(self.key.clone()).collect();
            Address::from_segments(&segments).map_err(|error| error.to_string())
        };
        [self.names(), vec![self.name]].into_iter().map(place).collect()
    }

    /// The address without any keys, which is the form used in `dependencies`.
    pub fn block(&self) -> String {
        let modules = module_calls(self.module).into_iter().flatten().flat_map(|(name, _)| ["module", name]);
        modules.chain(self.names()).collect::<Vec<_>>().join(".")
    }

    fn names(&self) -> Vec<&str> {
        (self.kind == Kind::Data).then_some("data").into_iter().chain([self.type_name, self.name]).collect()
    }
}

impl fmt::Display for InstanceAddress<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = match &self.key {
            Some(Segment::Index(index)) => format!("[{index}]"),
            Some(Segment::Field(key)) => format!("[{}]", serde_json::Value::from(key.replace("${", "$${").replace("%{", "%%{"))),
            _ => String::new(),
        };
        let text = format!("{}{}{}{key}", self.module, if self.module.is_empty() { "" } else { "." }, self.names().join("."));
        text.chars().try_for_each(|c| if c.is_control() { write!(f, "\\u{:04x}", u32::from(c)) } else { f.write_char(c) })
    }
}

/// Parses a module path such as `module.web["eu"].module.db` into names and keys.
fn module_calls(mut rest: &str) -> Option<Vec<(&str, Option<Segment>)>> {
    let mut calls = Vec::new();
    while !rest.is_empty() {
        rest = rest.strip_prefix(if calls.is_empty() { "module." } else { ".module." })?;
        let (name, after) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
        let (key, after) = if let Some(quoted) = after.strip_prefix("[\"") {
            let (key, after) = unquote(quoted)?;
            (Some(Segment::Field(key)), after.strip_prefix(']')?)
        } else if let Some(number) = after.strip_prefix('[') {
            let (digits, after) = number.split_once(']')?;
            (Some(Segment::Index(digits.parse().ok()?)), after)
        } else {
            (None, after)
        };
        calls.push((name, key));
        rest = after;
    }
    Some(calls)
}

/// Decodes a key up to its closing quote, and returns it with the remaining input. Terraform uses HCL's quoting rules; old versions used Go's.
fn unquote(text: &str) -> Option<(String, &str)> {
    let (mut key, mut chars) = (String::new(), text.chars());
    let code_point = |chars: &mut std::str::Chars<'_>, digits| char::from_u32(u32::from_str_radix(&chars.take(digits).collect::<String>(), 16).ok()?);
    loop {
        key.push(match chars.next()? {
            '"' => return Some((key, chars.as_str())),
            sign @ ('$' | '%') if chars.as_str().strip_prefix(sign).is_some_and(|rest| rest.starts_with('{')) => continue,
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
    fn module_keys_are_unquoted() {
        for (quoted, key) in [
            (r"e.u].module.x", "e.u].module.x"),
            (r#"a\"b\\"#, "a\"b\\"),
            (r"$${x} %%{y} $$ $$${", "${x} %{y} $$ $${"),
            (r"\n\u00a0\U000e0001\x01\a", "\n\u{a0}\u{e0001}\x01\x07"),
            ("0", "0"),
            ("", ""),
        ] {
            assert_eq!(module_calls(&format!("module.m[\"{quoted}\"]")), Some(vec![("m", Some(Segment::Field(key.to_owned())))]), "{quoted}");
        }
        for malformed in ["web", "module.a[", "module.a[-1]", "module.a[\"x]", "module.a[\"\\ud800\"]", "module.a[0]module.b", "module.a."] {
            assert_eq!(module_calls(malformed), None, "{malformed}");
        }
    }

    #[test]
    fn an_address_has_two_places_and_a_block() {
        let module = r#"module.web["eu"].module.db[0]"#;
        let address = InstanceAddress { module, kind: Kind::Data, type_name: "t", name: "n", key: Some(Segment::Index(2)) };
        assert_eq!(address.to_string(), format!("{module}.data.t.n[2]"));
        assert_eq!(address.places().unwrap().iter().map(Address::as_str).collect::<Vec<_>>(), ["web.eu.db[0].data.t.n[2]", "web.eu.db[0].n[2]"]);
        assert_eq!(address.block(), "module.web.module.db.data.t.n");
    }
}
