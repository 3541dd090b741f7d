//! Parses the templates of [`Relations`], and fills them with the attributes of an object.

use std::borrow::Cow;

use crate::Value;
use crate::schema::{Block, Relation, Relations};

const MOST_TEMPLATES: usize = 32;
const LONGEST_TEMPLATE: usize = 512;
const MOST_PLACEHOLDERS: usize = 16;

/// Longer strings are contents, not names.
const LONGEST_VALUE: usize = 2048;

/// The most bytes that the keys from one template have together. That is enough for 20,000 paths.
const MOST_BYTES: usize = 4 << 20;

/// A template for the keys of one relation.
#[derive(Clone, Debug, PartialEq)]
pub struct KeyTemplate {
    pub relation: Relation,
    /// The text before the first placeholder, which says what kind of object a key is for.
    pub prefix: String,
    /// The path of the collection that has a key for each element.
    collection: Option<Vec<String>>,
    /// Each with the text that follows it.
    placeholders: Vec<(Placeholder, String)>,
}

#[derive(Clone, Debug, PartialEq)]
struct Placeholder {
    /// Whether the path starts at the element of the collection.
    is_in_element: bool,
    path: Vec<String>,
    form: PlaceholderForm,
}

#[derive(Clone, Debug, PartialEq)]
enum PlaceholderForm {
    Required,
    Optional,
    Trimmed,
    Parent,
    Equal(String),
    Different(String),
}

/// The keys that a template yields for one object.
#[derive(Debug, Default, PartialEq)]
pub struct Expansion {
    pub keys: Vec<String>,
    /// Whether there may be more once all values are known.
    pub is_incomplete: bool,
}

/// Why a template yields no key.
enum NoKey {
    NotApplicable,
    Unknown,
}

impl KeyTemplate {
    /// Parses all templates of a type. The error completes a sentence about that type.
    pub fn parse_all(relations: &Relations) -> Result<Vec<Self>, String> {
        if relations.iter().count() > MOST_TEMPLATES {
            return Err(format!("declares more than {MOST_TEMPLATES} relations"));
        }
        let parse = |(relation, text): (Relation, &str)| {
            Self::parse(relation, text)
                .map_err(|problem| format!("has the relation {text:.80?}, which {problem}"))
        };
        relations.iter().map(parse).collect()
    }

    /// Parses one template. The error completes a sentence about the template.
    ///
    /// A template is text with placeholders, as in `acme database:{name}`. In a path such as
    /// `{rules[].port}`, `[]` goes through the elements of a collection, and all placeholders of a
    /// template must use the same collection.
    fn parse(relation: Relation, text: &str) -> Result<Self, String> {
        let mut pieces = text.split('{');
        let mut template = Self {
            relation,
            prefix: pieces.next().unwrap_or_default().to_owned(),
            collection: None,
            placeholders: Vec::new(),
        };
        if text.len() > LONGEST_TEMPLATE || pieces.clone().count() > MOST_PLACEHOLDERS {
            return Err(format!(
                "has more than {LONGEST_TEMPLATE} bytes or {MOST_PLACEHOLDERS} placeholders"
            ));
        }

        // Each piece is a placeholder without its opening brace, and the text that follows it.
        for piece in pieces {
            let (inner, rest) = piece.split_once('}').ok_or("lacks a closing brace")?;
            let (path, form) = split_form(inner)?;
            let (path, is_in_element) = match path.split_once("[]") {
                Some((outer, inner)) => {
                    let outer = steps(outer)?;
                    if *template.collection.get_or_insert_with(|| outer.clone()) != outer
                        || inner.contains("[]")
                    {
                        return Err("goes through more than one collection".to_owned());
                    }
                    match inner.strip_prefix('.') {
                        Some(inner) => (steps(inner)?, true),
                        None if inner.is_empty() => (Vec::new(), true),
                        None => return Err("lacks a dot after []".to_owned()),
                    }
                }
                None => (steps(path)?, false),
            };
            let placeholder = Placeholder {
                is_in_element,
                path,
                form,
            };
            template.placeholders.push((placeholder, rest.to_owned()));
        }
        Ok(template)
    }

    /// An attribute that the template names, but that a type does not have.
    pub fn missing_attribute(&self, block: &Block) -> Option<&str> {
        let paths = self.placeholders.iter().map(|(placeholder, _)| placeholder);
        paths
            .filter(|placeholder| !placeholder.is_in_element)
            .map(|placeholder| &placeholder.path)
            .chain(&self.collection)
            .filter_map(|path| Some(path.first()?.as_str()))
            .find(|name| !block.attributes.contains_key(*name) && !block.blocks.contains_key(*name))
    }

    /// The top-level attributes whose whole values go into a key.
    pub fn attributes(&self) -> impl Iterator<Item = &str> {
        let placeholders = self.placeholders.iter().map(|(placeholder, _)| placeholder);
        placeholders
            .filter(|placeholder| !placeholder.is_in_element)
            .filter_map(|placeholder| match placeholder.path.as_slice() {
                [name] => Some(name.as_str()),
                _ => None,
            })
    }

    /// The top-level attribute with the collection that has a key for each element, if any.
    pub fn collection(&self) -> Option<&str> {
        Some(self.collection.as_ref()?.first()?)
    }

    /// The keys that this template yields for an object: at most one, or one for each element if it
    /// goes through a collection.
    ///
    /// A template without a collection is filled in once, with null as a dummy element. The
    /// elements of a map are its keys. The result is marked as incomplete if a value is unknown, or
    /// if the keys exceed `MOST_BYTES`.
    pub fn expand(&self, object: &Value) -> Expansion {
        let collection = self.collection.as_ref().map(|path| follow(object, path));
        let elements: Cow<'_, [Value]> = match collection {
            None => vec![Value::Null].into(),
            Some(Value::Unknown) => vec![Value::Unknown].into(),
            Some(Value::List(elements)) => elements.into(),
            Some(Value::Map(entries)) => entries.keys().map(|key| key.as_str().into()).collect(),
            Some(_) => Cow::default(),
        };
        let mut expansion = Expansion::default();
        let mut bytes = 0;
        for element in elements.iter() {
            match self.key(object, element) {
                Ok(key) => {
                    bytes += key.len() + 1;
                    expansion.keys.push(key);
                }
                Err(NoKey::Unknown) => expansion.is_incomplete = true,
                Err(NoKey::NotApplicable) => {}
            }
            if bytes > MOST_BYTES {
                expansion.is_incomplete = true;
                break;
            }
        }
        expansion
    }

    /// Fills in the placeholders from an object and one element of its collection. If a placeholder
    /// shows that the template does not apply, that takes precedence over an unknown value.
    fn key(&self, object: &Value, element: &Value) -> Result<String, NoKey> {
        let mut key = self.prefix.clone();
        let mut is_known = true;
        for (placeholder, rest) in &self.placeholders {
            let start = if placeholder.is_in_element {
                element
            } else {
                object
            };
            let text: Cow<'_, str> = match follow(start, &placeholder.path) {
                Value::Unknown => {
                    is_known = false;
                    continue;
                }
                Value::String(text) if text.len() <= LONGEST_VALUE => text.into(),
                Value::Number(number) => number.to_string().into(),
                Value::Bool(flag) => flag.to_string().into(),
                Value::Null => "".into(),
                _ => return Err(NoKey::NotApplicable),
            };
            key += placeholder.form.apply(&text).ok_or(NoKey::NotApplicable)?;
            key += rest;
        }
        is_known.then_some(key).ok_or(NoKey::Unknown)
    }
}

impl PlaceholderForm {
    /// What a value adds to the key. `None` if the template does not apply.
    fn apply<'t>(&self, text: &'t str) -> Option<&'t str> {
        match self {
            Self::Optional => Some(text),
            Self::Equal(wanted) => (text == wanted).then_some(""),
            Self::Different(unwanted) => (text != unwanted).then_some(""),
            _ if text.is_empty() => None,
            Self::Required => Some(text),
            Self::Trimmed => Some(text.trim_matches('/')).filter(|text| !text.is_empty()),
            Self::Parent => Some(text.rsplit_once('/').map_or("", |(parent, _)| parent)),
        }
    }
}

/// Splits the text between a placeholder's braces into its path and its filter or condition.
fn split_form(placeholder: &str) -> Result<(&str, PlaceholderForm), String> {
    if let Some((path, value)) = placeholder.split_once('=') {
        return Ok(match path.strip_suffix('!') {
            Some(path) => (path, PlaceholderForm::Different(value.to_owned())),
            None => (path, PlaceholderForm::Equal(value.to_owned())),
        });
    }
    match (placeholder.split_once(':'), placeholder.strip_suffix('?')) {
        (Some((path, "trim")), _) => Ok((path, PlaceholderForm::Trimmed)),
        (Some((path, "parent")), _) => Ok((path, PlaceholderForm::Parent)),
        (Some(_), _) => Err("has a filter other than trim or parent".to_owned()),
        (None, Some(path)) => Ok((path, PlaceholderForm::Optional)),
        (None, None) => Ok((placeholder, PlaceholderForm::Required)),
    }
}

/// Splits a path at its dots. A backslash before a dot makes the dot part of a name.
fn steps(path: &str) -> Result<Vec<String>, String> {
    let mut steps: Vec<String> = Vec::new();
    for piece in path.split('.') {
        match steps.last_mut().filter(|last| last.ends_with('\\')) {
            Some(last) => {
                last.pop();
                last.extend([".", piece]);
            }
            None if piece.is_empty() => return Err("has an empty name".to_owned()),
            None => steps.push(piece.to_owned()),
        }
    }
    Ok(steps)
}

/// The value at a path, which is unknown if anything on the way is. A list with one element counts
/// as that element.
fn follow<'v>(start: &'v Value, path: &[String]) -> &'v Value {
    path.iter().fold(start, |value, name| {
        let value = match value.as_list() {
            Some([only]) => only,
            _ => value,
        };
        if value.is_unknown() {
            value
        } else {
            value.attribute(name)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expand(template: &str) -> (String, bool) {
        let entry =
            |path: Value, flag| Value::object([("path", path), ("drop", Value::Bool(flag))]);
        let object = Value::object([
            ("name", "/a/b/".into()),
            ("version", "apps/v1".into()),
            ("port", Value::integer(80)),
            ("later", Value::Unknown),
            ("labels", Value::object([("x.y", "z".into())])),
            ("block", Value::List(vec![entry("only".into(), true)])),
            (
                "entries",
                Value::List(vec![
                    entry("one".into(), true),
                    entry("two".into(), false),
                    entry(Value::Unknown, false),
                ]),
            ),
        ]);
        let template = KeyTemplate::parse(Relation::Identity, template).unwrap();
        let expansion = template.expand(&object);
        (expansion.keys.join(" "), expansion.is_incomplete)
    }

    #[test]
    fn placeholders_are_filled_in() {
        for (template, keys, is_incomplete) in [
            ("k:{name}:{port}", "k:/a/b/:80", false),
            ("k:{name:trim}/", "k:a/b/", false),
            ("k:{version:parent}/{port:parent}", "k:apps/", false),
            ("k:{unset}", "", false),
            ("k:{unset?}.", "k:.", false),
            ("k:{block.path}", "k:only", false),
            (r"k:{labels.x\.y}", "k:z", false),
            ("k:{labels[]}", "k:x.y", false),
            ("k:{entries[].path}", "k:one k:two", true),
            ("k:{entries[].path}{entries[].drop=true}", "k:one", false),
            ("k{port!=80}", "", false),
            ("k{unset!=true}", "k", false),
            ("k:{later.inner}", "", true),
            ("k:{later[]}", "", true),
            ("k:{later}{unset}", "", false),
        ] {
            assert_eq!(expand(template), (keys.into(), is_incomplete), "{template}");
        }
    }

    #[test]
    fn a_malformed_template_is_rejected() {
        let long = "{a}".repeat(MOST_PLACEHOLDERS + 1);
        for template in [
            "{a",
            "{}",
            "{a..b}",
            "{a:up}",
            "{a[]}{b[]}",
            "{a[]b}",
            &long,
        ] {
            let parsed = KeyTemplate::parse(Relation::Inside, template);
            assert!(parsed.is_err(), "{template}");
        }
    }
}
