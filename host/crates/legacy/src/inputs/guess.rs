//! Which attributes of an unfamiliar provider hold local paths, by their names and descriptions.

use pravo_model::schema::{Attribute, AttributeKind, Block, Nesting};
use pravo_model::{Name, Type};
use pravo_secrets::classifier::names_credential_file;

use super::named::{ANY_KEY, PathEvidence, PathRole, PathRule};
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

/// Decides whether an attribute may hold a path, what the path is for, and how to confirm the
/// guess.
type Judge = fn(&StringAttribute<'_>) -> Option<(PathRole, PathEvidence)>;

/// What a schema says about a string attribute.
struct StringAttribute<'a> {
    name: &'a str,
    /// In lower case.
    text: String,
    is_nested: bool,
}

impl StringAttribute<'_> {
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

/// Guesses which attributes of a resource, data source, ephemeral or action hold local paths.
pub(super) fn of_body(block: &Block) -> Vec<PathRule> {
    SchemaWalk::run(block, judge_in_body)
}

/// Guesses which of a provider's own settings hold local paths.
pub(super) fn of_provider(block: &Block) -> Vec<PathRule> {
    SchemaWalk::run(block, judge_in_provider)
}

/// The [`Judge`] for an attribute of a resource or another body. Such a path may be on another
/// machine, so most guesses need further evidence.
///
/// `None` means that the attribute is never taken for a local path. The evidence is the condition
/// that a value must meet to count as one. With `Weak` and `Spelling`, a value is only ever a hint,
/// and cannot cause an error.
fn judge_in_body(attribute: &StringAttribute<'_>) -> Option<(PathRole, PathEvidence)> {
    let is_path = attribute.ends_in(DIRECTORY) || attribute.ends_in("path paths");
    let is_named_so =
        attribute.ends_in(FILE) || (is_path && attribute.has_word("file source src local"));
    let says_local = attribute.says(&SAYS_LOCAL);

    if attribute.has_word(REMOTE) {
        return None;
    }
    if !(is_named_so || is_path || attribute.ends_in(PATH_LIKE) || attribute.says(&SAYS_PATH)) {
        return (!attribute.has_word(WRITTEN)).then_some((PathRole::Input, PathEvidence::Spelling));
    }
    if attribute.has_word(WRITTEN)
        || (attribute.says(&SAYS_WRITTEN) && !attribute.has_word("source src"))
    {
        return Some((PathRole::Output, PathEvidence::Weak));
    }

    let says_remote = attribute
        .text
        .split(|c: char| !c.is_alphanumeric())
        .any(|word| is_among(word, SAYS_REMOTE));
    let evidence = match attribute.name {
        _ if says_local => PathEvidence::Exists,
        _ if says_remote => PathEvidence::Weak,
        _ if is_named_so && attribute.is_nested => PathEvidence::Nested,
        _ if is_named_so => PathEvidence::Exists,
        "source" if !attribute.is_nested => PathEvidence::IsFile,
        _ => PathEvidence::Weak,
    };
    let role = if names_credential_file(attribute.name) {
        PathRole::Credential
    } else {
        PathRole::Input
    };
    Some((role, evidence))
}

/// The [`Judge`] for a provider's own settings. They are about this machine, so an existing file is
/// evidence enough.
fn judge_in_provider(attribute: &StringAttribute<'_>) -> Option<(PathRole, PathEvidence)> {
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
        Some((PathRole::Credential, PathEvidence::Exists))
    } else {
        may_be_file.then_some((PathRole::Credential, PathEvidence::IsFile))
    }
}

/// A walk over the string attributes that can be configured.
struct SchemaWalk {
    judge: Judge,
    steps: Vec<Name>,
    rules: Vec<PathRule>,
}

impl SchemaWalk {
    fn run(block: &Block, judge: Judge) -> Vec<PathRule> {
        let mut walk = Self {
            judge,
            steps: Vec::new(),
            rules: Vec::new(),
        };
        walk.visit_block(block);
        walk.rules
    }

    /// Calls `visit` with `name` appended to the current path. A map also gets a step for its keys.
    fn descend(&mut self, name: &Name, nesting: Nesting, visit: impl FnOnce(&mut Self)) {
        let depth = self.steps.len();
        self.steps.push(name.clone());
        if nesting == Nesting::Map {
            self.steps.push(ANY_KEY.into());
        }
        visit(self);
        self.steps.truncate(depth);
    }

    fn visit_block(&mut self, block: &Block) {
        block
            .attributes
            .iter()
            .for_each(|(name, attribute)| self.visit_attribute(name, attribute));
        block.blocks.iter().for_each(|(name, nested)| {
            self.descend(name, nested.nesting, |walk| walk.visit_block(&nested.block))
        });
    }

    fn visit_attribute(&mut self, name: &Name, attribute: &Attribute) {
        match &attribute.kind {
            _ if !attribute.required && !attribute.optional => {}
            AttributeKind::Type(kind) => self.descend(name, Nesting::Single, |walk| {
                walk.visit_type(name, &attribute.description, kind)
            }),
            AttributeKind::Nested(nesting, attributes) => {
                self.descend(name, *nesting, |walk| {
                    attributes
                        .iter()
                        .for_each(|(name, attribute)| walk.visit_attribute(name, attribute))
                });
            }
        }
    }

    /// Judges the strings in a value of the type `kind`, which belongs to the attribute `name`.
    fn visit_type(&mut self, name: &str, description: &str, kind: &Type) {
        match kind {
            Type::String => {
                let is_nested = self.steps.iter().filter(|step| *step != ANY_KEY).count() > 1;
                let judged = (self.judge)(&StringAttribute {
                    name,
                    text: description.to_lowercase(),
                    is_nested,
                });
                self.rules.extend(judged.map(|(role, evidence)| PathRule {
                    steps: self.steps.clone(),
                    role,
                    evidence,
                }));
            }
            Type::List(element) | Type::Set(element) => self.visit_type(name, description, element),
            Type::Map(element) => self.descend(&ANY_KEY.into(), Nesting::Single, |walk| {
                walk.visit_type(name, description, element)
            }),
            Type::Object(fields) => fields.iter().for_each(|(name, kind)| {
                self.descend(name, Nesting::Single, |walk| {
                    walk.visit_type(name, "", kind)
                })
            }),
            Type::Bool | Type::Number | Type::Dynamic | Type::Tuple(_) => {}
        }
    }
}
