//! Renders a provider's schema as a manual page.

mod description;
mod example;

use std::collections::BTreeSet;

use pravo_model::Name;
use pravo_model::schema::{
    Attribute, AttributeDocs, AttributeKind, Block, BlockDocs, Documented, FunctionSchema,
    NestedBlock, Nesting, ProviderSchema, ResourceSchema,
};
use pravo_model::specification::Kind;
use pravo_specification::Conventions;

use super::text::plain_line;

/// How many levels of blocks a page shows. Some types have tens of thousands of blocks.
const MAX_DEPTH: usize = 3;
/// The column at which descriptions are wrapped.
const WIDTH: usize = 100;
/// The topic for the provider's own configuration.
const CONFIGURATION: &str = "provider";

/// The kinds of things that a provider offers, with their names.
pub(crate) fn offers(schema: &ProviderSchema) -> [(&'static str, Vec<&str>); 6] {
    [
        ("resources", schema.type_names(Kind::Resource)),
        ("data sources", schema.type_names(Kind::Data)),
        ("ephemerals", schema.type_names(Kind::Ephemeral)),
        (
            "functions",
            schema.functions.keys().map(String::as_str).collect(),
        ),
        (
            "actions",
            schema.actions.keys().map(String::as_str).collect(),
        ),
        ("lists", schema.lists.keys().map(String::as_str).collect()),
    ]
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Markup {
    Plain,
    Markdown,
}

/// A page that is being written. Text from the provider is escaped, so it cannot control the
/// terminal.
pub(crate) struct SchemaPage<'s> {
    schema: &'s ProviderSchema,
    /// The arguments of the resource that force a replacement, if that is known.
    pub(crate) replacing: Option<BTreeSet<Name>>,
    /// What the schema documents about the attributes of the current section.
    docs: Option<&'s BlockDocs>,
    markup: Markup,
    text: String,
}

impl<'s> SchemaPage<'s> {
    pub(crate) fn new(schema: &'s ProviderSchema, markup: Markup) -> Self {
        Self {
            markup,
            schema,
            replacing: None,
            docs: None,
            text: String::new(),
        }
    }

    pub(crate) fn finish(self) -> String {
        self.text
    }

    /// Lists everything that the provider offers.
    pub(crate) fn overview(&mut self, name: &str) {
        self.line(0, &format!("{name} {}", self.schema.version));
        self.paragraph(1, &self.schema.provider.description);
        for (kind, names) in offers(self.schema)
            .into_iter()
            .filter(|(_, names)| !names.is_empty())
        {
            self.heading(&format!("{kind}:"));
            names.iter().for_each(|name| self.line(1, name));
        }
        self.heading(&format!(
            "pravo provider docs {name} TYPE shows one of them; the type {CONFIGURATION} is the \
             configuration."
        ));
    }

    /// Describes the configuration and all types.
    pub(crate) fn reference(&mut self, name: &str) {
        self.title(&format!("{name} {}", self.schema.version));
        self.topic(CONFIGURATION, &[]);
        let names: BTreeSet<_> = offers(self.schema)
            .into_iter()
            .flat_map(|(_, names)| names)
            .collect();
        names.iter().for_each(|name| self.topic(name, &[]));
    }

    /// Describes everything that has this name, or the nested block at `path`. Writes nothing if
    /// there is no match.
    pub(crate) fn topic(&mut self, name: &str, path: &[&str]) {
        let schema = self.schema;
        let block = |found: Option<&'s ResourceSchema>| found.map(|found| &found.block);
        let resource = schema.get(Kind::Resource, name);
        let docs = |kind| schema.docs(Documented::Type(kind, name));

        self.section(
            "resource",
            name,
            block(resource),
            docs(Kind::Resource),
            path,
        );
        if let Some(resource) = resource
            && path.is_empty()
        {
            self.example(name, resource);
            self.lifecycle(name, resource);
        }

        self.replacing = None;
        self.section(
            "data source",
            name,
            block(schema.get(Kind::Data, name)),
            docs(Kind::Data),
            path,
        );
        self.section(
            "ephemeral",
            name,
            block(schema.get(Kind::Ephemeral, name)),
            docs(Kind::Ephemeral),
            path,
        );
        self.section("action", name, block(schema.actions.get(name)), None, path);
        self.section(
            "filters of pravo query",
            name,
            block(schema.lists.get(name)),
            None,
            path,
        );
        self.section(
            "configuration",
            name,
            (name == CONFIGURATION).then_some(&schema.provider),
            schema.docs(Documented::Configuration),
            path,
        );

        if let Some(function) = schema.functions.get(name)
            && path.is_empty()
        {
            self.function(name, function);
        }
    }

    /// Describes `block`, or its nested block at `path`, under a title with the name and the kind.
    /// Writes nothing if there is no such block.
    fn section(
        &mut self,
        kind: &str,
        name: &str,
        block: Option<&Block>,
        docs: Option<&'s BlockDocs>,
        path: &[&str],
    ) {
        let Some(block) = block.and_then(|block| {
            path.iter()
                .try_fold(block, |block, step| Some(&block.blocks.get(*step)?.block))
        }) else {
            return;
        };
        let topic = [&[name], path].concat().join(".");
        self.title(&format!("{topic} ({kind})"));
        self.description(0, &block.description, block.deprecated.as_deref());
        self.text.push('\n');
        self.docs = docs;
        self.block(0, &topic, block);
    }

    /// Shows a resource in CUE. Terraform's providers do not say which values are valid, so their
    /// pages have no example.
    fn example(&mut self, name: &str, resource: &ResourceSchema) {
        if self.schema.is_terraform() {
            return;
        }
        self.heading("Example:");
        self.text.push('\n');

        // Four spaces make a code block in Markdown, which no text inside it can end.
        for line in example::resource(name, &resource.block, self.docs) {
            self.text
                .extend(["    ", &plain_line(&line).to_string(), "\n"]);
        }
    }

    /// Explains what is known about the replacement of a resource, and how to import it.
    fn lifecycle(&mut self, name: &str, resource: &ResourceSchema) {
        let is_documented = self
            .docs
            .take()
            .is_some_and(|docs| docs.values().any(|docs| docs.forces_replacement));
        self.heading(match is_documented || self.replacing.is_some() {
            true => "Other changes may force a replacement too; a plan will show them.",
            false => "Only a plan can tell which changes force a replacement.",
        });
        let import = match self.schema.import_id(name) {
            Some(form) => format!("To import an object, add: $import: \"{form}\""),
            None => "To import an object, if the type supports it, add: $import: \"ID\"".to_owned(),
        };
        self.line(0, &import);
        if let Some(identity) = &resource.identity_schema {
            self.line(0, "or its identity, $import: {…} with:");
            self.attributes(1, "", &identity.block.attributes);
        }
    }

    fn function(&mut self, name: &str, function: &FunctionSchema) {
        self.title(&format!("{name} (function)"));
        self.paragraph(0, &function.description);
        self.text.push('\n');
        for parameter in &function.parameters {
            self.item(
                0,
                &format!(
                    "{}: {} (required{})",
                    parameter.name,
                    parameter.kind,
                    if parameter.allow_null {
                        ", may be null"
                    } else {
                        ""
                    }
                ),
            );
            self.paragraph(2, &parameter.description);
        }
        self.item(0, &format!("result: {} (read-only)", function.result));
    }

    /// Lists the attributes and the nested blocks of a block. `topic` is its path, starting with
    /// the name of the type.
    fn block(&mut self, depth: usize, topic: &str, block: &Block) {
        self.attributes(depth, topic, &block.attributes);
        for (name, nested) in &block.blocks {
            let nesting = Conventions::of(self.schema).nesting(nested);
            let replaces = self
                .docs_at(topic, name)
                .is_some_and(|docs| docs.forces_replacement);
            let replaces = if replaces { ", forces replacement" } else { "" };
            self.item(
                depth,
                &format!(
                    "{name}: {} ({}{replaces})",
                    structs(nesting),
                    count(nested, nesting)
                ),
            );
            self.description(
                depth + 2,
                &nested.block.description,
                nested.block.deprecated.as_deref(),
            );
            if depth < MAX_DEPTH {
                self.block(depth + 1, &format!("{topic}.{name}"), &nested.block);
            } else {
                self.line(depth + 1, &format!("see {topic}.{name}"));
            }
        }
    }

    /// `topic` is the path of the attribute's parent, starting with the name of the type.
    fn docs_at(&self, topic: &str, name: &str) -> Option<&'s AttributeDocs> {
        self.docs?.get(format!("{topic}.{name}").split_once('.')?.1)
    }

    /// Required attributes come first, read-only ones last.
    fn attributes<'a>(
        &mut self,
        depth: usize,
        topic: &str,
        attributes: impl IntoIterator<Item = (&'a Name, &'a Attribute)>,
    ) {
        let mut attributes: Vec<_> = attributes.into_iter().collect();
        attributes.sort_by_key(|(_, attribute)| (!attribute.required, !attribute.optional));
        for (name, attribute) in attributes {
            let mut docs = self.docs_at(topic, name).cloned().unwrap_or_default();
            docs.forces_replacement |= depth == 0
                && self
                    .replacing
                    .as_ref()
                    .is_some_and(|names| names.contains(name));

            let kind = match &attribute.kind {
                AttributeKind::Type(kind) => kind.to_string(),
                AttributeKind::Nested(nesting, _) => structs(*nesting).to_owned(),
            };
            self.item(
                depth,
                &format!("{name}: {kind} ({})", traits(attribute, &docs)),
            );
            self.description(
                depth + 2,
                &attribute.description,
                attribute.deprecated.as_deref(),
            );
            if let AttributeKind::Nested(_, inner) = &attribute.kind {
                self.attributes(depth + 1, &format!("{topic}.{name}"), inner);
            }
        }
    }

    fn description(&mut self, depth: usize, description: &str, deprecated: Option<&str>) {
        self.paragraph(depth, description);
        if let Some(reason) = deprecated {
            self.paragraph(depth, &format!("Deprecated. {reason}"));
        }
    }

    /// Writes a description from the provider, which is Markdown. In plain text, it is wrapped.
    fn paragraph(&mut self, depth: usize, text: &str) {
        if self.markup == Markup::Markdown {
            for line in description::lines(text) {
                let indent = if line.is_empty() { 0 } else { depth };
                self.text.extend([&"  ".repeat(indent), &line, "\n"]);
            }
            return;
        }
        for mut words in text.lines().map(str::split_whitespace) {
            let Some(mut line) = words.next().map(str::to_owned) else {
                continue;
            };
            for word in words {
                if 2 * depth + line.len() + word.len() >= WIDTH {
                    self.line(depth, &std::mem::replace(&mut line, word.to_owned()));
                } else {
                    line.extend([" ", word]);
                }
            }
            self.line(depth, &line);
        }
    }

    fn heading(&mut self, text: &str) {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.line(0, text);
    }

    fn title(&mut self, text: &str) {
        let start = if self.text.is_empty() { "# " } else { "\n# " };
        self.text.push_str(start);
        self.line(0, text);
    }

    /// The line that introduces an attribute. In Markdown, two spaces at its end break the line.
    fn item(&mut self, depth: usize, text: &str) {
        match self.markup {
            Markup::Plain => self.line(depth, text),
            Markup::Markdown => {
                self.text
                    .extend([&"  ".repeat(depth), "- ", &escape_markdown(text), "  \n"])
            }
        }
    }

    fn line(&mut self, depth: usize, text: &str) {
        let text = match self.markup {
            Markup::Plain => plain_line(text).to_string(),
            Markup::Markdown => escape_markdown(text),
        };
        self.text.extend([&"  ".repeat(depth), &text, "\n"]);
    }
}

/// Escapes a line so that Markdown shows it as it is. An underscore within a word needs no escape.
fn escape_markdown(text: &str) -> String {
    let letters: Vec<char> = plain_line(text).chars().collect();
    let is_word = |index: usize| {
        letters
            .get(index)
            .is_some_and(|letter| letter.is_alphanumeric())
    };
    let digits = letters
        .iter()
        .take_while(|letter| letter.is_ascii_digit())
        .count();
    let mut escaped = String::new();
    for (index, letter) in letters.iter().enumerate() {
        let is_special = match letter {
            '_' => !(index > 0 && is_word(index - 1) && is_word(index + 1)),
            // These are special only at the start of a line or after its leading digits, as in a
            // list.
            '-' | '+' | '=' | '.' | ')' => index == digits,
            _ => r"\`*[]<>#&|~$".contains(*letter),
        };
        escaped.extend(is_special.then_some('\\'));
        escaped.push(*letter);
    }
    escaped
}

/// The properties of an attribute, such as `optional, sensitive`.
fn traits(attribute: &Attribute, docs: &AttributeDocs) -> String {
    let default = docs
        .default
        .as_ref()
        .map(|value| format!("default {value}"));
    let is_argument = attribute.required || attribute.optional;
    let allowed = docs.allowed(&attribute.value_type()).describe();
    let all = [
        (attribute.required, "required"),
        (attribute.optional, "optional"),
        (
            attribute.computed,
            if is_argument {
                default.as_deref().unwrap_or("computed")
            } else {
                "read-only"
            },
        ),
        (
            is_argument && allowed.is_some(),
            allowed.as_deref().unwrap_or_default(),
        ),
        (attribute.sensitive, "sensitive"),
        (attribute.write_only, "write-only"),
        (docs.forces_replacement && is_argument, "forces replacement"),
    ];
    all.into_iter()
        .filter_map(|(applies, word)| applies.then_some(word))
        .collect::<Vec<_>>()
        .join(", ")
}

fn structs(nesting: Nesting) -> &'static str {
    match nesting {
        Nesting::Single | Nesting::Group => "struct",
        Nesting::List => "list of structs",
        Nesting::Set => "set of structs",
        Nesting::Map => "map of structs",
    }
}

/// Says how many of a nested block are needed and allowed, such as `required, at most 3`.
fn count(nested: &NestedBlock, nesting: Nesting) -> String {
    let least = match nested.min_items {
        0 => "optional".to_owned(),
        1 => "required".to_owned(),
        least => format!("at least {least}"),
    };
    if nested.max_items == 0 || nesting == Nesting::Single {
        least
    } else {
        format!("{least}, at most {}", nested.max_items)
    }
}
