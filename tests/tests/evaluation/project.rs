//! A generated project, and its files with the inputs coming from different sources.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use serde_json::Value;

/// The attributes of each `local_file` that are compared, by address. `None` is unknown.
pub type Objects = BTreeMap<String, BTreeMap<String, Option<String>>>;

pub const ATTRIBUTES: [&str; 3] = ["filename", "content", "file_permission"];

const PROVIDERS: &str = r#"package p
import "pravo.dev/providers/hashicorp/local"
import "pravo.dev/providers/builtin/terraform"
$local: local.#Provider
$core:  terraform.#Provider
"#;

const PLAIN_PROVIDERS: &str = "package p
$local: #Resource: local_file: {filename!: string, content?: string, file_permission?: string}
";

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Source {
    Literal,
    /// A data source, which the plan reads.
    Data,
    /// An attribute of a new resource, which is known only in the apply.
    Computed,
}

/// A value that the declarations refer to as `<N>`, by its position.
#[derive(Clone)]
pub struct Input {
    pub value: Value,
    pub source: Source,
    /// The address of its data source or resource.
    pub address: String,
    /// An earlier input, whose data source or resource comes first.
    pub after: Option<usize>,
}

/// How a project is written.
#[derive(Clone, Copy, PartialEq)]
pub enum Form {
    /// Each input comes from its source.
    Sourced,
    /// All inputs are literals.
    Literal,
    /// The same without providers, so that `cue` can export it.
    Plain,
}

#[derive(Clone, Default)]
pub struct Project {
    pub inputs: Vec<Input>,
    /// Top-level declarations, each with the number of its file.
    pub declarations: Vec<(usize, String)>,
    /// For each declaration, its position before they were shuffled.
    pub positions: Vec<usize>,
    /// Whether an input that is [`Source::Computed`] decides which resources exist.
    pub has_unknown_addresses: bool,
}

impl Input {
    /// The contents of the file that its data source reads.
    pub fn text(&self) -> String {
        self.value
            .as_str()
            .map_or_else(|| self.value.to_string(), str::to_owned)
    }
}

impl Project {
    /// The same in one file, where no condition comes before one that it depends on. Otherwise `cue`
    /// 0.17 may give a struct a default that the struct it is made from has overridden.
    pub fn in_order(&self) -> Self {
        let sorted = BTreeMap::from_iter(self.positions.iter().zip(&self.declarations));
        Self {
            declarations: sorted
                .into_values()
                .map(|(_, text)| (0, text.clone()))
                .collect(),
            positions: (0..self.positions.len()).collect(),
            ..self.clone()
        }
    }

    pub fn files(&self, form: Form) -> BTreeMap<String, String> {
        let (mut files, mut sources) = (BTreeMap::new(), String::new());
        let mut expressions = Vec::new();
        for (number, input) in self.inputs.iter().enumerate() {
            let Input { value, address, .. } = input;
            let label = address.replace('.', ": ");
            let after = input.after.map(|other| &self.inputs[other].address);
            let after = after.map_or_else(String::new, |other| format!(", $depends_on: [{other}]"));
            let source = if form == Form::Sourced {
                input.source
            } else {
                Source::Literal
            };
            let (declaration, expression) = match source {
                Source::Literal => (format!("_in{number}: {value}"), format!("_in{number}")),
                Source::Computed => (
                    format!("{label}: $core.#Resource.terraform_data & {{input: {value}{after}}}"),
                    format!("{address}.output"),
                ),
                Source::Data => {
                    files.insert(format!("in{number}"), input.text());
                    let content = format!("{address}.content");
                    (
                        format!(
                            r#"{label}: $local.#Data.local_file & {{filename: "in{number}"{after}}}"#
                        ),
                        if value.is_string() {
                            content
                        } else {
                            format!("json.Unmarshal({content})")
                        },
                    )
                }
            };
            writeln!(sources, "{declaration}").unwrap();
            expressions.push(expression);
        }

        let mut code = BTreeMap::from([(0, sources)]);
        for (file, declaration) in &self.declarations {
            let text = expressions
                .iter()
                .enumerate()
                .fold(declaration.clone(), |text, (number, expression)| {
                    text.replace(&format!("<{number}>"), expression)
                });
            writeln!(code.entry(*file).or_default(), "{text}").unwrap();
        }
        for (file, text) in code {
            let mut import = String::new();
            for (prefix, name) in [("encoding/", "json"), ("encoding/", "yaml"), ("", "list")] {
                if text.contains(&format!("{name}.")) {
                    writeln!(import, r#"import "{prefix}{name}""#).unwrap();
                }
            }
            files.insert(format!("f{file}.cue"), format!("package p\n{import}{text}"));
        }
        let providers = if form == Form::Plain {
            PLAIN_PROVIDERS
        } else {
            PROVIDERS
        };
        files.insert("providers.cue".to_owned(), providers.to_owned());
        files
    }

    pub fn write(&self, form: Form, directory: &Path) {
        for (name, text) in self.files(form) {
            std::fs::write(directory.join(name), text).unwrap();
        }
    }

    /// The files, for the message of a failed test.
    pub fn listing(&self) -> String {
        let mut listing = String::new();
        for (name, text) in self.files(Form::Sourced) {
            if name != "providers.cue" {
                writeln!(listing, "-- {name}: {}", text.trim_end()).unwrap();
            }
        }
        listing
    }
}

/// The objects in the export of [`Form::Plain`].
pub fn objects_in(export: &Value) -> Objects {
    let (mut objects, mut open) = (Objects::new(), vec![(String::new(), export)]);
    while let Some((path, value)) = open.pop() {
        match value {
            Value::Object(fields) if fields.contains_key("filename") => {
                let attributes = fields
                    .iter()
                    .map(|(name, value)| (name.clone(), value.as_str().map(str::to_owned)));
                objects.insert(path[1..].to_owned(), attributes.collect());
            }
            Value::Object(fields) => open.extend(
                fields
                    .iter()
                    .map(|(name, field)| (format!("{path}.{name}"), field)),
            ),
            Value::Array(all) => open.extend(
                all.iter()
                    .enumerate()
                    .map(|(at, one)| (format!("{path}[{at}]"), one)),
            ),
            _ => {}
        }
    }
    objects
}
