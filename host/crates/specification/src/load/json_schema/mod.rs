//! JSON Schema, drafts 4 to 2020-12, translated to CUE.
//!
//! Every constraining keyword is either translated or rejected, never skipped. `format` and
//! `default` are treated as annotations. References must point into the same document; nothing is
//! fetched.

mod keywords;

use std::collections::{BTreeSet, HashMap};

use pravo_cue::syntax::ast::{Declaration, Expression, File};
use pravo_cue::syntax::{Format, Options, format_expression, parse_file};
use pravo_diag::Diagnostic;
use serde_json::Value as Json;

use super::{Read, Reader};
use crate::literals::{self, fields, lookup};

/// CUE source code, or the reason why the translation failed.
type Translated = Result<String, String>;

/// Whether a data file declares itself to be a JSON Schema.
pub fn is_json_schema(data: &File) -> bool {
    dialect(data).is_some_and(|uri| uri.split('/').nth(2) == Some("json-schema.org"))
}

fn dialect(data: &File) -> Option<String> {
    literals::text(lookup(&data.declarations, &["$schema"]).first()?).ok()
}

impl Reader {
    /// Translates a JSON Schema to a CUE file that accepts the same values. The schema's `$defs`
    /// and `definitions` become definitions.
    ///
    /// # Errors
    /// Fails if the data is not a schema, or uses a feature that cannot be translated.
    pub fn json_schema(&mut self, data: &File) -> Read<File> {
        let name = self
            .sources
            .get(data.span.file)
            .map(|source| source.path().display().to_string())
            .unwrap_or_default();
        let document = match data.declarations.as_slice() {
            [Declaration::Embedding(value)] => json(&value.value),
            declarations => object(declarations),
        };
        let references_stand_alone = dialect(data).is_some_and(|uri| uri.contains("draft-0"));
        let translator = Translator {
            document: &document,
            references_stand_alone,
            imports: BTreeSet::new(),
            names: HashMap::new(),
            pending: Vec::new(),
        };
        let text = translator.file().map_err(|why| {
            vec![Diagnostic::error(
                "specification.data",
                format!("the JSON Schema {name} cannot be used: {why}"),
            )]
        })?;
        let id = self.sources.add(format!("{name} as CUE"), text);
        let parsed = parse_file(&self.sources, id, &Options::default());
        if parsed.diagnostics.is_empty() {
            Ok(parsed.file)
        } else {
            Err(parsed.diagnostics)
        }
    }
}

/// Decoded data as JSON. The decoders bound its depth.
fn json(value: &Expression) -> Json {
    match value {
        Expression::Struct(inner) => object(&inner.declarations),
        Expression::List(list) => list.elements.iter().map(json).collect(),
        _ => literals::text(value).map_or_else(
            |_| {
                format_expression(value, "", Format::default())
                    .parse()
                    .unwrap_or_default()
            },
            Json::String,
        ),
    }
}

fn object(declarations: &[Declaration]) -> Json {
    fields(declarations)
        .into_iter()
        .map(|(name, value)| (name, json(value)))
        .collect()
}

struct Translator<'j> {
    document: &'j Json,
    /// Up to draft 7, keywords next to `$ref` are ignored.
    references_stand_alone: bool,
    imports: BTreeSet<&'static str>,
    /// The definition of each JSON pointer.
    names: HashMap<String, String>,
    /// Definitions that have been named but not yet written.
    pending: Vec<(String, &'j Json)>,
}

impl Translator<'_> {
    /// Translates the whole document to the source of a CUE file, with its imports and definitions.
    fn file(mut self) -> Translated {
        let mut taken = BTreeSet::new();
        for holder in ["$defs", "definitions"] {
            for (name, schema) in self
                .document
                .get(holder)
                .and_then(Json::as_object)
                .into_iter()
                .flatten()
            {
                let is_identifier = name.starts_with(|c: char| c.is_ascii_alphabetic())
                    && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
                if is_identifier && taken.insert(name) {
                    self.names
                        .insert(format!("/{holder}/{name}"), format!("#{name}"));
                    self.pending.push((format!("#{name}"), schema));
                }
            }
        }

        let mut body = self.schema(self.document)?;
        while let Some((name, schema)) = self.pending.pop() {
            body += &format!("\n{name}: {}", self.schema(schema)?);
        }
        Ok(self
            .imports
            .iter()
            .map(|path| format!("import \"{path}\"\n"))
            .chain([body])
            .collect())
    }

    /// The name of the definition that a `$ref` points to.
    fn reference(&mut self, uri: &str) -> Translated {
        let (base, fragment) = uri.split_once('#').unwrap_or((uri, ""));
        let own = self
            .document
            .get("$id")
            .or(self.document.get("id"))
            .and_then(Json::as_str)
            .map(|id| id.trim_end_matches('#'));
        if !base.is_empty() && Some(base) != own {
            return Err(format!(
                "$ref {uri:?} points to another document; copy that schema into $defs"
            ));
        }

        let pointer = percent_encoding::percent_decode_str(fragment)
            .decode_utf8_lossy()
            .into_owned();
        if let Some(name) = self.names.get(&pointer) {
            return Ok(name.clone());
        }
        let target = self
            .document
            .pointer(&pointer)
            .ok_or_else(|| format!("$ref {uri:?} is not a JSON pointer into this document"))?;
        let name = format!("_#ref{}", self.names.len());
        self.names.insert(pointer, name.clone());
        self.pending.push((name.clone(), target));
        Ok(name)
    }

    /// Formats a call of a standard function, and imports its package.
    fn call(&mut self, function: &'static str, arguments: impl std::fmt::Display) -> String {
        self.imports.extend(function.split('.').next());
        format!("{function}({arguments})")
    }
}
