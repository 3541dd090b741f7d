//! Finds the names and IDs of objects in the paths of requests.
//!
//! This is a guess, which only shapes a proposal. A wildcard in the wrong place allows too much, so
//! the start of a path, up to its first collection, is never taken for a name.

use std::collections::HashSet;

use percent_encoding::percent_decode_str;
use pravo_model::Value;
use pravo_model::capability::is_one_segment;

const MAX_NAMES: usize = 100_000;
const MAX_LENGTH: usize = 256;
const MAX_DEPTH: usize = 4;

/// The last words of attributes that select a part of an API, and not an object.
const SELECTING: [&str; 7] = [
    "action", "kind", "method", "mode", "state", "status", "type",
];
/// The last words of the nested attributes that count.
const NAMING: [&str; 5] = ["id", "key", "name", "path", "uid"];

/// The strings by which a provider may address objects.
#[derive(Default)]
pub(super) struct Names(HashSet<String>);

impl Names {
    pub(super) fn learn(&mut self, object: &Value) {
        self.learn_at(object, "", 0);
    }

    fn learn_at(&mut self, value: &Value, word: &str, depth: usize) {
        match value {
            Value::String(text) if !SELECTING.contains(&word) => {
                self.insert(text.trim_matches('/'));
                // An ID often starts with that of its parent.
                if let Some((_, own)) = text.rsplit_once(['/', ':']).filter(|_| word == "id") {
                    self.insert(own);
                }
            }
            Value::List(elements) if depth < MAX_DEPTH => {
                for element in elements {
                    self.learn_at(element, word, depth + 1);
                }
            }
            Value::Map(entries) if depth < MAX_DEPTH => {
                for (name, value) in entries.as_slice() {
                    let word = name.as_str().rsplit('_').next().unwrap_or_default();
                    if depth == 0 || NAMING.contains(&word) {
                        self.learn_at(value, word, depth + 1);
                    }
                }
            }
            _ => {}
        }
    }

    fn insert(&mut self, name: &str) {
        if (1..=MAX_LENGTH).contains(&name.len()) && self.0.len() < MAX_NAMES {
            self.0.insert(name.to_owned());
        }
    }

    pub(super) fn contains(&self, encoded: &str) -> bool {
        self.0
            .contains(&*percent_decode_str(encoded).decode_utf8_lossy())
    }

    /// A rule with wildcards for the names and IDs in its path. An action of AWS is unchanged.
    pub(super) fn generalise(&self, rule: &str) -> String {
        let (target, query) = rule.split_at(rule.find('?').unwrap_or(rule.len()));
        let Some((method, mut rest)) = target.split_once('/') else {
            return rule.to_owned();
        };
        let (mut patterns, mut is_in_collection) = (vec![method], false);
        for segment in rest.split('/') {
            if is_in_collection
                && rest.contains('/')
                && self.contains(rest)
                && rest.split('/').all(is_one_segment)
            {
                patterns.push("**");
                break;
            }
            rest = rest.get(segment.len() + 1..).unwrap_or_default();
            // In `/teams/teams`, only the second one is a name.
            let is_name = self.contains(segment) && rest.split('/').next() != Some(segment);
            let varies =
                is_generated(segment) || (is_in_collection && (is_name || is_number(segment)));
            patterns.push(if varies && is_one_segment(segment) {
                "*"
            } else {
                segment
            });
            is_in_collection |= !is_prefix(segment);
        }
        patterns.join("/") + query
    }
}

fn is_number(segment: &str) -> bool {
    !segment.is_empty() && segment.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether it looks like a UUID or a hash.
fn is_generated(segment: &str) -> bool {
    segment.len() >= 16
        && segment
            .bytes()
            .all(|byte| byte.is_ascii_hexdigit() || byte == b'-')
}

/// Whether it names an API or its version.
fn is_prefix(segment: &str) -> bool {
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
            ("title", "a b"),
            ("type", "users"),
        ];
        let mut names = Names::default();
        names.learn(&Value::object(
            attributes.map(|(name, text)| (name, Value::string(text))),
        ));
        for (rule, expected) in [
            ("POST /api/2/teams", "POST /api/2/teams"),
            ("GET /api/teams/teams", "GET /api/teams/*"),
            ("GET /teams/7/users?page=*", "GET /teams/*/users?page=*"),
            ("PUT /teams/main/a%20b/", "PUT /teams/*/*/"),
            ("PUT /v1/kv/a/b", "PUT /v1/kv/**"),
            ("PUT /v1/kv/a%2Fb", "PUT /v1/kv/a%2Fb"),
            ("sqs:CreateQueue", "sqs:CreateQueue"),
        ] {
            assert_eq!(names.generalise(rule), expected);
        }
    }
}
