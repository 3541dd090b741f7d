//! Finds the names and IDs of objects in the paths of requests.
//!
//! This is a guess, which only shapes a proposal. A wildcard in the wrong place allows too much, so
//! a segment stays as it is unless it is an ID, or the value of an attribute that names an object.

use std::collections::{HashMap, HashSet};

use pravo_model::Value;
use pravo_model::capability::is_one_segment;

use super::rule_text::{RuleText, decoded};

const MAX_NAMES: usize = 100_000;
const MAX_LENGTH: usize = 256;
const MAX_DEPTH: usize = 4;
/// The most segments that one name can have.
pub(super) const MAX_SEGMENTS: usize = 16;

/// The last words of the attributes that name an object.
const NAMING: [&str; 16] = [
    "accessor",
    "alias",
    "email",
    "id",
    "key",
    "login",
    "name",
    "path",
    "prefix",
    "repository",
    "role",
    "slug",
    "title",
    "uid",
    "user",
    "username",
];
/// The words for the part of a service that a project works in.
const SCOPES: [&str; 13] = [
    "account",
    "backend",
    "bucket",
    "mount",
    "namespace",
    "org",
    "organization",
    "owner",
    "project",
    "realm",
    "tenant",
    "vhost",
    "zone",
];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum NameShape {
    /// It has a fixed number of segments, like `owner/repository`.
    Fixed,
    /// A key in a tree of any depth.
    Key,
    /// The start of such keys.
    Folder,
}

/// The strings by which a provider may address objects.
#[derive(Default)]
pub(super) struct ObjectNames {
    objects: HashMap<String, NameShape>,
    scopes: HashSet<String>,
}

/// The paths of objects that are followed by the name of a collection, as `/realms/shop` is by
/// `users`.
pub(super) type Parents = HashSet<String>;

/// A rule with wildcards for names.
pub(super) struct Generalised {
    pub(super) rule: String,
    /// The name or the folders for which the rule's first wildcard stands. Empty for an ID.
    pub(super) start: String,
}

fn last_word(attribute: &str) -> &str {
    attribute.rsplit('_').next().unwrap_or_default()
}

fn is_scope(attribute: &str) -> bool {
    let subject = attribute.trim_end_matches("_id").trim_end_matches("_name");
    SCOPES.contains(&subject)
}

pub(super) fn is_naming(attribute: &str) -> bool {
    NAMING.contains(&last_word(attribute)) || is_scope(attribute)
}

impl ObjectNames {
    /// Notes the values of the attributes that name an object or a scope.
    pub(super) fn learn(&mut self, object: &Value) {
        self.learn_at(object, "", 0);
    }

    /// Like [`ObjectNames::learn`], but the path of a resource such as a mount is a scope.
    pub(super) fn learn_resource(&mut self, type_name: &str, object: &Value) {
        self.learn(object);
        let noun = last_word(type_name);
        if is_scope(noun)
            && let Some(path) = object.attribute("path").as_str()
        {
            self.learn_text(path, noun);
        }
    }

    fn learn_at(&mut self, value: &Value, attribute: &str, depth: usize) {
        match value {
            Value::String(text) if is_naming(attribute) => self.learn_text(text, attribute),
            Value::List(elements) if depth < MAX_DEPTH => {
                for element in elements {
                    self.learn_at(element, attribute, depth + 1);
                }
            }
            Value::Map(entries) if depth < MAX_DEPTH => {
                for (name, value) in entries.as_slice() {
                    if depth == 0 || is_naming(name.as_str()) {
                        self.learn_at(value, name.as_str(), depth + 1);
                    }
                }
            }
            _ => {}
        }
    }

    /// Files one value by what its attribute suggests: a scope, the last part of an ID, a folder, a
    /// key in a tree, or a name of fixed length. Values beyond the limits are dropped, which only
    /// makes proposals more literal.
    fn learn_text(&mut self, text: &str, attribute: &str) {
        let name = text.trim_matches('/');
        if name.len() > MAX_LENGTH || self.objects.len() + self.scopes.len() >= MAX_NAMES {
            return;
        }
        match last_word(attribute) {
            _ if is_scope(attribute) => self.scopes.extend(name.split('/').map(str::to_owned)),
            "id" => {
                // An ID often starts with that of its parent.
                self.insert(
                    name.rsplit(['/', ':']).next().unwrap_or(name),
                    NameShape::Fixed,
                );
            }
            // This is a part of the API, such as a collection.
            "path" if text.starts_with('/') => {}
            _ if text.ends_with('/') => self.insert(name, NameShape::Folder),
            word if attribute == "name" || matches!(word, "key" | "path" | "prefix") => {
                self.insert(name, NameShape::Key);
                // An API may put a segment of its own after the mount.
                if let Some((_, below)) = name.split_once('/') {
                    self.insert(below, NameShape::Key);
                }
            }
            _ => self.insert(name, NameShape::Fixed),
        }
    }

    fn insert(&mut self, name: &str, shape: NameShape) {
        if !name.is_empty() {
            let known = self.objects.entry(name.to_owned()).or_insert(shape);
            *known = shape.max(*known);
        }
    }

    pub(super) fn contains(&self, encoded: &str) -> bool {
        self.objects.contains_key(&decoded(encoded))
    }

    /// If the rest of a path is a known key or is below a known folder, returns the segments of
    /// those folders. There is at least one.
    fn folders<'a>(&self, rest: &'a [&'a str]) -> Option<&'a [&'a str]> {
        let folders = (1..=rest.len().min(MAX_SEGMENTS)).find_map(|length| {
            let (name, after) = rest.split_at(length);
            match (self.objects.get(&decoded(&name.join("/")))?, name, after) {
                (NameShape::Folder, _, [_, ..]) => Some(name),
                (NameShape::Key, [folders @ .., _], [] | [""]) if length > 1 => Some(folders),
                _ => None,
            }
        })?;
        rest.iter().copied().all(is_one_segment).then_some(folders)
    }

    /// Replaces the names and IDs in the path of a rule with wildcards, and adds the parents that
    /// the path reveals to `parents`. An action of AWS is unchanged.
    ///
    /// A name is a value by which an object is known, and a scope is one such as an account or a
    /// namespace, which stays as it is. A segment that looks like a name also stays if its position
    /// suggests a collection. In doubt a segment must stay, because a wildcard allows more.
    /// `parents` is read too, so the result can depend on earlier calls.
    pub(super) fn generalise(&self, rule: &str, parents: &mut Parents) -> Generalised {
        let Some(text) = RuleText::parse(rule) else {
            return Generalised {
                rule: rule.to_owned(),
                start: String::new(),
            };
        };

        let mut patterns = Vec::new();
        let mut start = None;
        let mut is_in_collection = false;
        let mut follows_name = false;
        let mut follows_id = false;
        let mut rest = text.segments.as_slice();
        while let Some((&segment, after)) = rest.split_first() {
            // A key in a tree keeps its first folder, and a wildcard stands for everything below
            // that.
            if let Some([_, folders @ ..]) = self.folders(rest) {
                patterns.push(segment);
                patterns.push(if matches!(after, [""]) { "" } else { "*/**" });
                start.get_or_insert_with(|| folders.join("/"));
                break;
            }

            let is_id = is_generated(segment) || (is_in_collection && is_number(segment));
            // The project's own objects get other IDs when they are replaced.
            let is_scope = self.scopes.contains(&decoded(segment))
                && !patterns.contains(&segment)
                && !(is_id && self.contains(segment));
            let has_members = after.first().map_or(text.method == "POST ", |next| {
                is_generated(next) || is_number(next) || self.contains(next)
            });
            // An object can have the name of a collection, as in `/teams/teams`.
            let is_collection = !is_in_collection
                || follows_id
                || after.first() == Some(&segment)
                || (follows_name && (has_members || parents.contains(&patterns.join("/"))));
            let is_name = self.contains(segment) && !is_collection;

            if (is_id || is_name) && !is_scope && is_one_segment(segment) {
                start.get_or_insert_with(|| if is_id { "" } else { segment }.to_owned());
                patterns.push("*");
            } else {
                if follows_name && !is_scope && !is_name && !segment.is_empty() {
                    parents.insert(patterns.join("/"));
                }
                patterns.push(segment);
            }

            follows_name = is_name || is_scope;
            follows_id = is_id;
            is_in_collection |= !is_prefix(segment);
            rest = after;
        }

        Generalised {
            rule: text.with_path(&patterns.join("/")),
            start: start.unwrap_or_default(),
        }
    }
}

fn is_number(segment: &str) -> bool {
    !segment.is_empty() && segment.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether a segment looks like a UUID or a hash, or stands for a secret.
pub(super) fn is_generated(segment: &str) -> bool {
    let is_hex = |byte: u8| byte.is_ascii_hexdigit() || byte == b'-';
    segment == "*" || (segment.len() >= 16 && segment.bytes().all(is_hex))
}

/// Whether a segment names an API or its version.
pub(super) fn is_prefix(segment: &str) -> bool {
    matches!(segment, "admin" | "api" | "apis" | "rest")
        || segment
            .trim_start_matches('v')
            .starts_with(|first: char| first.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_and_ids_become_wildcards() {
        let attributes = [
            ("id", "1:main"),
            ("name", "teams"),
            ("path", "a/b"),
            ("path_prefix", "flags/"),
            ("realm_id", "shop"),
            ("title", "a b"),
            ("type", "users"),
        ];
        let mut names = ObjectNames::default();
        names.learn(&Value::object(
            attributes.map(|(name, text)| (name, Value::string(text))),
        ));
        for (rule, expected) in [
            ("POST /api/2/teams", "POST /api/2/teams"),
            ("GET /api/teams/teams", "GET /api/teams/*"),
            ("GET /teams/7/users?page=*", "GET /teams/*/users?page=*"),
            ("GET /users/7/teams", "GET /users/*/teams"),
            ("POST /realms/shop/teams", "POST /realms/shop/teams"),
            ("GET /realms/shop/teams/7", "GET /realms/shop/teams/*"),
            ("PUT /teams/main/a%20b/", "PUT /teams/*/*/"),
            ("PUT /v1/kv/a/b", "PUT /v1/kv/a/*/**"),
            ("GET /v1/kv/flags/", "GET /v1/kv/flags/"),
            ("PUT /v1/kv/flags/dark", "PUT /v1/kv/flags/*/**"),
            ("PUT /v1/kv/a%2Fb", "PUT /v1/kv/a%2Fb"),
            ("sqs:CreateQueue", "sqs:CreateQueue"),
        ] {
            assert_eq!(names.generalise(rule, &mut Parents::new()).rule, expected);
        }
    }
}
