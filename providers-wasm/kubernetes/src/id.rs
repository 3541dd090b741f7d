//! The identity of an object, independent of its API version.

use std::fmt;

/// `Kind[.group]/[namespace/]name`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectId {
    pub kind: String,
    /// Empty for the core group.
    pub group: String,
    pub namespace: Option<String>,
    pub name: String,
}

impl ObjectId {
    pub fn parse(text: &str) -> Option<Self> {
        let parts: Vec<_> = text.split('/').collect();
        if !parts.iter().all(|part| is_name(part)) {
            return None;
        }
        let (kind, namespace, name) = match parts[..] {
            [kind, name] => (kind, None, name),
            [kind, namespace, name] => (kind, Some(namespace.to_owned()), name),
            _ => return None,
        };
        let (kind, group) = kind.split_once('.').unwrap_or((kind, ""));
        Some(Self {
            kind: kind.to_owned(),
            group: group.to_owned(),
            namespace,
            name: name.to_owned(),
        })
    }
}

impl fmt::Display for ObjectId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}{}{}",
            self.kind,
            if self.group.is_empty() { "" } else { "." },
            self.group
        )?;
        self.namespace
            .iter()
            .chain([&self.name])
            .try_for_each(|part| write!(f, "/{part}"))
    }
}

/// The rule that all names must follow, since they are path segments. The server checks each kind's
/// stricter rules.
pub fn is_name(text: &str) -> bool {
    !matches!(text, "" | "." | "..") && !text.contains(['/', '%'])
}

pub fn is_api_version(text: &str) -> bool {
    text.splitn(2, '/').all(is_name)
}

pub fn group_of(api_version: &str) -> &str {
    api_version.split_once('/').map_or("", |(group, _)| group)
}
