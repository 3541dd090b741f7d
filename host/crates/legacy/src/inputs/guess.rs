//! Which attributes of an unfamiliar provider hold local paths, by their names and descriptions.

use pravo_model::schema::{Attribute, AttributeKind, Block, Nesting};
use pravo_model::{Name, Type};
use pravo_secrets::classifier::names_credential_file;

use super::named::{ANY_KEY, Evidence, Role, Rule};
use crate::words::is_among;

/// The last word in the name of a file, and in that of a directory.
const FILE: &str = "file files filename filenames filepath keyfile";
const DIRECTORY: &str = "dir dirs directory directories folder";
/// The last word in the name of something that may be a path.
const PATH_LIKE: &str =
    "path paths source sources src chart context archive zip package script template";
/// Words anywhere in a name.
const WRITTEN: &str = "output out dest destination target log cache";
const REMOTE: &str = "remote s3 gcs bucket container mount guest url uri";
/// Parts of the names of a provider's settings that take either a path or the content.
const PATH_OR_CONTENT: &str = "cert key credentials config bundle";

/// Phrases in descriptions.
const SAYS_LOCAL: [&str; 6] = [
    "local file",
    "local path",
    "local director",
    "local disk",
    "local filesystem",
    "path on disk",
];
const SAYS_PATH: [&str; 4] = ["path to", "path of", "file path", "paths to"];
const SAYS_WRITTEN: [&str; 6] = [
    "be written",
    "to write",
    "be created",
    "to create",
    "be saved",
    "to save",
];
const SAYS_REMOTE: &str = "container remote repository bucket volume guest server instance node vm";

type Judge = fn(&Description<'_>) -> Option<(Role, Evidence)>;

/// What a schema says about a string attribute.
struct Description<'a> {
    name: &'a str,
    /// In lower case.
    text: String,
    is_nested: bool,
}

impl Description<'_> {
    fn ends_in(&self, words: &str) -> bool {
        self.name
            .rsplit('_')
            .next()
            .is_some_and(|last| is_among(last, words))
    }

    fn has_word(&self, words: &str) -> bool {
        self.name.split('_').any(|word| is_among(word, words))
    }

    fn says(&self, phrases: &[&str]) -> bool {
        phrases.iter().any(|phrase| self.text.contains(phrase))
    }
}

pub(super) fn of_body(block: &Block) -> Vec<Rule> {
    Search::run(block, judge_in_body)
}

pub(super) fn of_provider(block: &Block) -> Vec<Rule> {
    Search::run(block, judge_in_provider)
}

fn judge_in_body(attribute: &Description<'_>) -> Option<(Role, Evidence)> {
    let is_path = attribute.ends_in(DIRECTORY) || attribute.ends_in("path paths");
    let is_named_so =
        attribute.ends_in(FILE) || (is_path && attribute.has_word("file source src local"));
    let says_local = attribute.says(&SAYS_LOCAL);
    if attribute.has_word(REMOTE) {
        return None;
    }
    if !(is_named_so || is_path || attribute.ends_in(PATH_LIKE) || attribute.says(&SAYS_PATH)) {
        return (!attribute.has_word(WRITTEN)).then_some((Role::Input, Evidence::Spelling));
    }
    if attribute.has_word(WRITTEN)
        || (attribute.says(&SAYS_WRITTEN) && !attribute.has_word("source src"))
    {
        return Some((Role::Output, Evidence::Weak));
    }
    let says_remote = attribute
        .text
        .split(|c: char| !c.is_alphanumeric())
        .any(|word| is_among(word, SAYS_REMOTE));
    let evidence = match attribute.name {
        _ if says_local => Evidence::Exists,
        _ if says_remote => Evidence::Weak,
        _ if is_named_so && attribute.is_nested => Evidence::Nested,
        _ if is_named_so => Evidence::Exists,
        "source" if !attribute.is_nested => Evidence::IsFile,
        _ => Evidence::Weak,
    };
    let role = if names_credential_file(attribute.name) {
        Role::Credential
    } else {
        Role::Input
    };
    Some((role, evidence))
}

/// A provider's own settings are about this machine, so an existing file is enough.
fn judge_in_provider(attribute: &Description<'_>) -> Option<(Role, Evidence)> {
    let may_be_file = attribute.ends_in(FILE)
        || attribute.ends_in("path paths")
        || attribute.says(&SAYS_PATH)
        || PATH_OR_CONTENT.split(' ').any(|part| {
            attribute
                .name
                .rsplit('_')
                .next()
                .is_some_and(|last| last.contains(part))
        });
    if attribute.has_word(WRITTEN) {
        None
    } else if attribute.ends_in("dir dirs directory") && !attribute.has_word(REMOTE) {
        Some((Role::Credential, Evidence::Exists))
    } else {
        may_be_file.then_some((Role::Credential, Evidence::IsFile))
    }
}

/// A walk over the string attributes that can be configured.
struct Search {
    judge: Judge,
    steps: Vec<Name>,
    rules: Vec<Rule>,
}

impl Search {
    fn run(block: &Block, judge: Judge) -> Vec<Rule> {
        let mut search = Self {
            judge,
            steps: Vec::new(),
            rules: Vec::new(),
        };
        search.block(block);
        search.rules
    }

    fn below(&mut self, name: &Name, nesting: Nesting, visit: impl FnOnce(&mut Self)) {
        let depth = self.steps.len();
        self.steps.push(name.clone());
        if nesting == Nesting::Map {
            self.steps.push(ANY_KEY.into());
        }
        visit(self);
        self.steps.truncate(depth);
    }

    fn block(&mut self, block: &Block) {
        block
            .attributes
            .iter()
            .for_each(|(name, attribute)| self.attribute(name, attribute));
        block.blocks.iter().for_each(|(name, nested)| {
            self.below(name, nested.nesting, |search| search.block(&nested.block))
        });
    }

    fn attribute(&mut self, name: &Name, attribute: &Attribute) {
        match &attribute.kind {
            _ if !attribute.required && !attribute.optional => {}
            AttributeKind::Type(kind) => self.below(name, Nesting::Single, |search| {
                search.typed(name, &attribute.description, kind)
            }),
            AttributeKind::Nested(nesting, attributes) => {
                self.below(name, *nesting, |search| {
                    attributes
                        .iter()
                        .for_each(|(name, attribute)| search.attribute(name, attribute))
                });
            }
        }
    }

    fn typed(&mut self, name: &str, description: &str, kind: &Type) {
        match kind {
            Type::String => {
                let is_nested = self.steps.iter().filter(|step| *step != ANY_KEY).count() > 1;
                let judged = (self.judge)(&Description {
                    name,
                    text: description.to_lowercase(),
                    is_nested,
                });
                self.rules.extend(judged.map(|(role, evidence)| Rule {
                    steps: self.steps.clone(),
                    role,
                    evidence,
                }));
            }
            Type::List(element) | Type::Set(element) => self.typed(name, description, element),
            Type::Map(element) => self.below(&ANY_KEY.into(), Nesting::Single, |search| {
                search.typed(name, description, element)
            }),
            Type::Object(fields) => fields.iter().for_each(|(name, kind)| {
                self.below(name, Nesting::Single, |search| search.typed(name, "", kind))
            }),
            Type::Bool | Type::Number | Type::Dynamic | Type::Tuple(_) => {}
        }
    }
}
