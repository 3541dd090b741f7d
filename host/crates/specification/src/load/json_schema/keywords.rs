//! Translates the keywords of JSON Schema. Strings from the schema are always quoted in the
//! generated CUE, and numbers are validated as numbers.

use std::collections::BTreeSet;

use pravo_cue::session::quote;
use serde_json::{Map, Number, Value as Json};

use super::{Translated, Translator};

const TYPES: [&str; 6] = ["null", "boolean", "number", "string", "array", "object"];

/// The translation of a schema that has neither `type` nor any type-specific keyword.
const ANY_TYPE: &str = "null | bool | number | string | [..._] | {\n...\n}";

const UNSUPPORTED: [&str; 4] = [
    "unevaluatedProperties",
    "unevaluatedItems",
    "$dynamicRef",
    "$recursiveRef",
];

/// Matches no value, but is not an error until it is unified with one.
const NOTHING: &str = "matchN(0, [_])";

const NO_FIELD: &str = "error(\"field not allowed\")";

/// The keywords of one schema, read by their types.
#[derive(Clone, Copy)]
struct Keywords<'j>(&'j Map<String, Json>);

impl<'j> Keywords<'j> {
    /// Reads the keyword `name` with `read`, if it is present. `kind` names the expected type in
    /// the error.
    fn typed<T>(
        self,
        name: &str,
        kind: &str,
        read: fn(&'j Json) -> Option<T>,
    ) -> Result<Option<T>, String> {
        self.0
            .get(name)
            .map(|value| read(value).ok_or_else(|| format!("{name} must be {kind}")))
            .transpose()
    }

    fn number(self, name: &str) -> Result<Option<&'j Number>, String> {
        self.typed(name, "a number", Json::as_number)
    }

    fn text(self, name: &str) -> Result<Option<&'j str>, String> {
        self.typed(name, "a string", Json::as_str)
    }

    fn list(self, name: &str) -> Result<Option<&'j Vec<Json>>, String> {
        self.typed(name, "an array", Json::as_array)
    }

    fn entries(
        self,
        name: &str,
    ) -> Result<impl Iterator<Item = (&'j String, &'j Json)> + use<'j>, String> {
        Ok(self
            .typed(name, "an object", Json::as_object)?
            .into_iter()
            .flatten())
    }

    fn is_true(self, name: &str) -> bool {
        self.0.get(name) == Some(&Json::Bool(true))
    }
}

impl Translator<'_> {
    /// Translates a schema to an expression that can be used as an operand of `&`.
    pub(super) fn schema(&mut self, schema: &Json) -> Translated {
        let keywords = match schema {
            Json::Bool(accepts) => return Ok(if *accepts { "_" } else { NOTHING }.to_owned()),
            Json::Object(keywords) => Keywords(keywords),
            _ => return Err("a schema must be an object or a boolean".to_owned()),
        };
        let mut parts: Vec<String> = keywords
            .text("$ref")?
            .map(|uri| self.reference(uri))
            .transpose()?
            .into_iter()
            .collect();
        if self.references_stand_alone && !parts.is_empty() {
            return Ok(parts.concat());
        }
        if let Some(keyword) = UNSUPPORTED
            .iter()
            .find(|keyword| keywords.0.contains_key(**keyword) && !keywords.is_true(keyword))
        {
            return Err(format!("the keyword {keyword} is not supported"));
        }
        parts.extend(self.types(keywords)?);
        parts.extend(keywords.0.get("const").map(constant));
        parts.extend(
            keywords
                .list("enum")?
                .map(|values| any_of(&values.iter().map(constant).collect::<Vec<_>>())),
        );
        parts.extend(self.combinations(keywords)?);
        Ok(if parts.is_empty() {
            "_".to_owned()
        } else {
            parts.join(" & ")
        })
    }

    /// Translates the schema in the keyword `name`, which accepts anything if it is absent.
    fn optional(&mut self, keywords: Keywords<'_>, name: &str) -> Translated {
        self.schema(keywords.0.get(name).unwrap_or(&Json::Bool(true)))
    }

    fn each(&mut self, schemas: &[Json]) -> Result<Vec<String>, String> {
        schemas.iter().map(|schema| self.schema(schema)).collect()
    }

    /// Translates `allOf`, `anyOf`, `oneOf`, `not` and `if`, and returns the operands to unify.
    fn combinations(&mut self, keywords: Keywords<'_>) -> Result<Vec<String>, String> {
        let mut parts = self.each(keywords.list("allOf")?.map_or(&[], Vec::as_slice))?;
        for (name, count) in [("anyOf", ">=1"), ("oneOf", "1")] {
            if let Some(schemas) = keywords.list(name)? {
                parts.push(format!(
                    "matchN({count}, [{}])",
                    self.each(schemas)?.join(", ")
                ));
            }
        }
        if let Some(schema) = keywords.0.get("not") {
            parts.push(format!("matchN(0, [{}])", self.schema(schema)?));
        }
        if let Some(condition) = keywords.0.get("if") {
            parts.push(format!(
                "matchIf({}, {}, {})",
                self.schema(condition)?,
                self.optional(keywords, "then")?,
                self.optional(keywords, "else")?
            ));
        }
        Ok(parts)
    }

    /// The allowed types, each with the keywords that apply to it.
    fn types(&mut self, keywords: Keywords<'_>) -> Result<Option<String>, String> {
        let names = match keywords.0.get("type") {
            Some(Json::String(name)) => vec![name.as_str()],
            _ => keywords
                .typed("type", "a string or an array of strings", texts)?
                .unwrap_or_else(|| TYPES.to_vec()),
        };
        // Skip duplicate names so that they cannot multiply the work.
        let mut seen = BTreeSet::new();
        let branches = names
            .into_iter()
            .filter(|name| seen.insert(*name))
            .map(|name| match name {
                "null" => Ok("null".to_owned()),
                "boolean" => Ok("bool".to_owned()),
                "integer" => self.number("int", keywords),
                "number" => self.number("number", keywords),
                "string" => self.string(keywords),
                "array" => self.array(keywords),
                "object" => self.object(keywords),
                _ => Err(format!("unknown type {name:?}")),
            });
        let branches = branches.collect::<Result<Vec<_>, _>>()?;
        Ok((branches.join(" | ") != ANY_TYPE).then(|| any_of(&branches)))
    }

    /// Joins parts with the validators of keywords that hold a number.
    fn limited(
        &mut self,
        mut parts: Vec<String>,
        keywords: Keywords<'_>,
        limits: &[(&str, &'static str)],
    ) -> Translated {
        for (name, function) in limits {
            parts.extend(
                keywords
                    .number(name)?
                    .map(|limit| self.call(function, limit)),
            );
        }
        Ok(parts.join(" & "))
    }

    /// Translates the keywords for numbers. `kind` is `int` or `number`.
    fn number(&mut self, kind: &str, keywords: Keywords<'_>) -> Translated {
        let mut parts = vec![kind.to_owned()];
        for (inclusive, exclusive, operator) in [
            ("minimum", "exclusiveMinimum", '>'),
            ("maximum", "exclusiveMaximum", '<'),
        ] {
            // Draft 4 has a flag where later ones have a bound.
            let equal = if keywords.is_true(exclusive) {
                " "
            } else {
                "="
            };
            parts.extend(
                keywords
                    .number(inclusive)?
                    .map(|bound| format!("{operator}{equal}{bound}")),
            );
            if !keywords.0.get(exclusive).is_some_and(Json::is_boolean) {
                parts.extend(
                    keywords
                        .number(exclusive)?
                        .map(|bound| format!("{operator} {bound}")),
                );
            }
        }
        self.limited(parts, keywords, &[("multipleOf", "math.MultipleOf")])
    }

    fn string(&mut self, keywords: Keywords<'_>) -> Translated {
        let base = keywords.text("pattern")?.map_or_else(
            || "string".to_owned(),
            |pattern| format!("=~{}", quote(pattern)),
        );
        self.limited(
            vec![base],
            keywords,
            &[
                ("minLength", "strings.MinRunes"),
                ("maxLength", "strings.MaxRunes"),
            ],
        )
    }

    /// Translates the keywords for arrays.
    fn array(&mut self, keywords: Keywords<'_>) -> Translated {
        let (first, rest) = if keywords.0.get("items").is_some_and(Json::is_array) {
            ("items", "additionalItems")
        } else {
            ("prefixItems", "items")
        };
        let mut elements = self.each(keywords.list(first)?.map_or(&[], Vec::as_slice))?;
        elements.push(format!("...{}", self.optional(keywords, rest)?));
        let mut parts = vec![format!("[{}]", elements.join(", "))];
        parts.extend(
            keywords
                .is_true("uniqueItems")
                .then(|| self.call("list.UniqueItems", "")),
        );
        if let Some(schema) = keywords.0.get("contains") {
            let least = keywords
                .number("minContains")?
                .cloned()
                .unwrap_or_else(|| 1.into());
            let most = keywords
                .number("maxContains")?
                .map(|most| format!(" & <={most}"))
                .unwrap_or_default();
            let arguments = format!(">={least}{most}, {}", self.schema(schema)?);
            parts.push(self.call("list.MatchN", arguments));
        }
        self.limited(
            parts,
            keywords,
            &[("minItems", "list.MinItems"), ("maxItems", "list.MaxItems")],
        )
    }

    /// Translates the keywords for objects.
    fn object(&mut self, keywords: Keywords<'_>) -> Translated {
        let mut parts = vec![format!("{{\n{}...\n}}", self.fields(keywords)?)];
        if let Some(schema) = keywords.0.get("propertyNames") {
            parts.push(format!(
                "matchN(1, [close({{[string & {}]: _}})])",
                self.schema(schema)?
            ));
        }
        for holder in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for (name, needed) in keywords.entries(holder)? {
                let needed = texts(needed).map_or_else(
                    || self.schema(needed),
                    |names| Ok(format!("{{{}...}}", required(names))),
                )?;
                parts.push(format!(
                    "matchIf({{{}...}}, {needed}, _)",
                    required([name.as_str()])
                ));
            }
        }
        self.limited(
            parts,
            keywords,
            &[
                ("minProperties", "struct.MinFields"),
                ("maxProperties", "struct.MaxFields"),
            ],
        )
    }

    /// The declarations of an object, one per line.
    fn fields(&mut self, keywords: Keywords<'_>) -> Translated {
        let mut lines = required(
            keywords
                .typed("required", "an array of strings", texts)?
                .unwrap_or_default(),
        );
        let mut others = "string".to_owned();
        for (name, schema) in keywords.entries("properties")? {
            lines += &format!("{}?: {}\n", quote(name), self.field(schema)?);
            others += &format!(" & !={}", quote(name));
        }
        for (pattern, schema) in keywords.entries("patternProperties")? {
            lines += &format!("[=~{}]: {}\n", quote(pattern), self.field(schema)?);
            others += &format!(" & !~{}", quote(pattern));
        }
        if let Some(schema) = keywords.0.get("additionalProperties") {
            lines += &format!("[{others}]: {}\n", self.field(schema)?);
        }
        Ok(lines)
    }

    fn field(&mut self, schema: &Json) -> Translated {
        if *schema == false {
            Ok(NO_FIELD.to_owned())
        } else {
            self.schema(schema)
        }
    }
}

fn texts(list: &Json) -> Option<Vec<&str>> {
    list.as_array()?.iter().map(Json::as_str).collect()
}

/// Declarations that require each of these fields, one per line.
fn required<'n>(names: impl IntoIterator<Item = &'n str>) -> String {
    names
        .into_iter()
        .map(|name| format!("{}!: _\n", quote(name)))
        .collect()
}

fn any_of(branches: &[String]) -> String {
    match branches {
        [] => NOTHING.to_owned(),
        [only] => only.clone(),
        _ => format!("({})", branches.join(" | ")),
    }
}

/// An expression that accepts one value and adds nothing to it.
fn constant(value: &Json) -> String {
    match value {
        Json::String(text) => quote(text),
        Json::Array(elements) => format!(
            "[{}]",
            elements.iter().map(constant).collect::<Vec<_>>().join(", ")
        ),
        Json::Object(fields) => {
            let fields: String = fields
                .iter()
                .map(|(name, value)| format!("{}!: {}, ", quote(name), constant(value)))
                .collect();
            format!("matchN(1, [close({{{fields}}})])")
        }
        _ => value.to_string(),
    }
}
