//! The sources of tags. From highest to lowest precedence: `-t`, later tag files, earlier tag
//! files, `PRAVO_TAG_NAME` variables, `-T`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use pravo_cue::Value;
use pravo_cue::data::{self, Format};
use pravo_cue::syntax::literal::plain_string;
use pravo_diag::{Diagnostic, FileId, codes};
use pravo_files::Environment;
use pravo_specification::load::{Encoding, MAXIMUM_BYTES, TagDefaults, Tags};
use pravo_terraform::hcl::syntax::{self, Attribute, Expression, ExpressionKind};
use pravo_terraform::variables::literal;

use crate::Error;

/// The prefix of environment variables that set tags.
pub(crate) const PREFIX: &str = "PRAVO_TAG_";

/// A file of tags. It is read only once, because it may be a pipe.
#[derive(Clone, Debug)]
pub struct TagFile {
    path: PathBuf,
    tags: Arc<OnceLock<Result<Tags, Error>>>,
}

impl TagFile {
    pub fn new(path: PathBuf) -> Self {
        Self {
            path,
            tags: Arc::default(),
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn tags(&self, environment: &Environment) -> Result<Tags, Error> {
        self.tags.get_or_init(|| self.read(environment)).clone()
    }

    /// The file of a `-var-file`, whose `text` has been read. Names that are not `wanted` are left
    /// out, because they are for other roots and may have any type.
    pub(crate) fn of_text(path: &Path, text: Result<Arc<str>, Error>, wanted: Wanted<'_>) -> Self {
        let tags = text.and_then(|text| parse(path, &text, wanted));
        Self {
            path: path.to_owned(),
            tags: Arc::new(OnceLock::from(tags)),
        }
    }

    fn read(&self, environment: &Environment) -> Result<Tags, Error> {
        let text = pravo_files::read_text(
            &environment.working_directory().join(&self.path),
            MAXIMUM_BYTES,
        )
        .map_err(|error| Error::file("read the variables in", &self.path, &error))?;
        parse(&self.path, &text, &|_| true)
    }
}

/// Tells whether the variable with a name is to be read.
pub(crate) type Wanted<'a> = &'a dyn Fn(&str) -> bool;

/// Parses a file of tags. Errors never quote it, because it may hold secrets.
fn parse(path: &Path, text: &str, wanted: Wanted<'_>) -> Result<Tags, Error> {
    let tags = match Encoding::of(path) {
        Some(Encoding::Data(format @ (Format::Json | Format::Yaml | Format::Toml))) => {
            from_data(format, text, wanted)
        }
        _ if pravo_files::extension(path).as_deref() == Some("tfvars") => from_tfvars(text, wanted),
        _ => match data_format(text) {
            Some(format) => from_data(format, text, wanted),
            None => from_lines(text).map(|mut tags| {
                tags.values.retain(|(name, _)| wanted(name));
                tags
            }),
        },
    };
    let help = "a file of variables has NAME=VALUE on each line, or is JSON, YAML, TOML or \
                .tfvars with strings, numbers and booleans";
    tags.map_err(|why| {
        let summary = format!("{}: {why}", path.display());
        Error::of(Diagnostic::error(codes::CUE_TAG, summary).with_help(help))
    })
}

/// Tells JSON and YAML from `NAME=VALUE` by the first line, because a pipe has no extension.
///
/// `None` means lines of `NAME=VALUE`. A first line that starts with `{` but is not valid JSON
/// counts as YAML, and so does one with a colon before any equals sign.
fn data_format(text: &str) -> Option<Format> {
    let first = text
        .split(['\n', '\r'])
        .map(str::trim)
        .find(|line| !line.is_empty() && !line.starts_with('#'))?;
    if first.starts_with('{') && data::decode(Format::Json, text.as_bytes()).is_ok() {
        return Some(Format::Json);
    }
    let is_yaml = first.starts_with(['{', '%'])
        || first.starts_with("---")
        || first
            .split('=')
            .next()
            .is_some_and(|name| name.contains(':'));
    is_yaml.then_some(Format::Yaml)
}

/// Parses a JSON, YAML or TOML mapping of names to strings, numbers and booleans.
fn from_data(format: Format, text: &str, wanted: Wanted<'_>) -> Result<Tags, String> {
    let documents = data::decode(format, text.as_bytes()).map_err(|error| {
        format!(
            "syntax error at line {}, column {}",
            error.line, error.column
        )
    })?;
    let [Value::Struct(fields)] = documents.as_slice() else {
        return Err("it is not a single mapping of names to values".to_owned());
    };
    let tag = |(name, value): &(Arc<str>, Value)| match value {
        Value::String(text) => Ok((name.to_string(), Some(text.to_string()))),
        Value::Number(_)
            if format == Format::Yaml
                && !is_written_so(text, name, &pravo_cue::export::cue::literal(value)) =>
        {
            Err(format!(
                "YAML reads the value of {name} as a different number, just as it reads 0644 as \
                 420: put it in quotes"
            ))
        }
        Value::Number(_) | Value::Bool(_) => Ok((
            name.to_string(),
            Some(pravo_cue::export::cue::literal(value)),
        )),
        _ => Err(format!(
            "the value of {name} is not a string, number or boolean"
        )),
    };
    let fields = fields.iter().filter(|(name, _)| wanted(name));
    Ok(Tags {
        values: fields.map(tag).collect::<Result<_, _>>()?,
    })
}

/// Parses one of Terraform's files of variables that has only strings, numbers and booleans.
fn from_tfvars(text: &str, wanted: Wanted<'_>) -> Result<Tags, String> {
    // Any line end is accepted, as in the other formats.
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let attributes = syntax::parse(FileId(0), &text)
        .and_then(|body| body.attributes())
        .map_err(|error| {
            let start = error.labels.first().map_or(0, |label| label.span.start);
            let before = text.get(..start as usize).unwrap_or_default();
            format!("syntax error at line {}", before.matches('\n').count() + 1)
        })?;

    let mut tags = Tags::default();
    for Attribute { name, value } in &attributes {
        let name = name.text.to_string();
        if !wanted(&name) {
            continue;
        }
        let text = scalar_text(value)
            .ok_or_else(|| format!("the value of {name} is not a string, number or boolean"))?;
        tags.values.insert((name, Some(text)));
    }
    Ok(tags)
}

/// The value of a literal in HCL, as `-t` takes it.
fn scalar_text(expression: &Expression) -> Option<String> {
    match &expression.kind {
        ExpressionKind::Literal(value) if !value.is_null() => {
            Some(value.as_str().map_or_else(|| literal(value), str::to_owned))
        }
        ExpressionKind::Negate(number) => Some(format!("-{}", scalar_text(number)?)),
        _ => None,
    }
}

/// Whether the YAML source contains `name` followed by exactly this value.
fn is_written_so(yaml: &str, name: &str, value: &str) -> bool {
    let words = || {
        yaml.split(|c: char| c.is_whitespace() || "{},:\"'".contains(c))
            .filter(|word| !word.is_empty())
    };
    words()
        .zip(words().skip(1))
        .any(|pair| pair == (name, value))
}

/// Parses a file with `NAME=VALUE` or `NAME` on each line, like a `.env` file.
fn from_lines(text: &str) -> Result<Tags, String> {
    let mut tags = BTreeMap::new();
    let text = text.replace("\r\n", "\n");
    let numbered_lines = text
        .split(['\n', '\r'])
        .map(str::trim)
        .zip(1..)
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    for (line, number) in numbered_lines {
        let line = line.strip_prefix("export ").unwrap_or(line);
        let (name, value) = line
            .split_once('=')
            .map_or((line, None), |(name, value)| (name.trim(), Some(value)));
        if name.is_empty()
            || !name
                .chars()
                .all(|c| c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | '$'))
        {
            return Err(format!(
                "line {number} does not start with the name of a variable"
            ));
        }
        let value = value
            .map(|value| {
                unquote(value)
                    .ok_or_else(|| format!("line {number} has an open quote or an unknown escape"))
            })
            .transpose()?;
        tags.insert(name.to_owned(), value);
    }
    Ok(Tags {
        values: tags.into_iter().collect(),
    })
}

/// Strips the quotes and any trailing comment from a value. `None` if a quote is not closed, an
/// escape is unknown, or other text follows the closing quote.
fn unquote(value: &str) -> Option<String> {
    let Some(quote) = value
        .trim_start()
        .chars()
        .next()
        .filter(|first| matches!(first, '"' | '\''))
    else {
        return Some(
            value
                .split(" #")
                .next()?
                .split("\t#")
                .next()?
                .trim()
                .to_owned(),
        );
    };
    let mut escaped = false;
    let (inner, rest) = value.trim_start().strip_prefix(quote)?.split_once(|c| {
        let closes = c == quote && !escaped;
        escaped = quote == '"' && c == '\\' && !escaped;
        closes
    })?;

    let is_only_comment_left = rest.is_empty() || rest.trim_start().starts_with('#');
    if !is_only_comment_left {
        return None;
    }
    if quote == '"' {
        plain_string(&format!("\"{inner}\""))
    } else {
        Some(inner.to_owned())
    }
}

/// Merges two sets of tags. If both have a name, `over` wins.
pub(crate) fn overlay(under: Tags, mut over: Tags) -> Tags {
    let names: BTreeSet<String> = over.values.iter().map(|(name, _)| name.clone()).collect();
    over.values.extend(
        under
            .values
            .into_iter()
            .filter(|(name, _)| !names.contains(name)),
    );
    over
}

/// The tags that environment variables set.
pub(crate) fn from_environment(environment: &Environment) -> Result<TagDefaults, Error> {
    let mut defaults = TagDefaults::default();
    for (variable, value) in environment.variables() {
        let Some(name) = variable
            .to_str()
            .and_then(|variable| variable.strip_prefix(PREFIX))
        else {
            continue;
        };
        let value = value.to_str().ok_or_else(|| {
            Error::message(
                codes::CUE_TAG,
                format!("the value of {PREFIX}{name} is not UTF-8"),
            )
        })?;
        defaults.by_name.insert(name.to_owned(), value.to_owned());
    }
    Ok(defaults)
}

/// The system variables for `-T`, with the same names and values as in `cue`.
pub(crate) fn system_variables(
    directory: &Path,
    environment: &Environment,
) -> BTreeMap<String, String> {
    let as_in_go = |name: &'static str| match name {
        "macos" => "darwin",
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "x86" => "386",
        name => name,
    };
    let now = std::time::UNIX_EPOCH
        .elapsed()
        .ok()
        .map(|since| humantime::format_rfc3339_seconds(std::time::UNIX_EPOCH + since).to_string());
    let hostname = rustix::system::uname()
        .nodename()
        .to_string_lossy()
        .into_owned();
    let username = user_name(environment);
    let mut bytes = [0; 16];
    let random = getrandom::fill(&mut bytes)
        .ok()
        .map(|()| u128::from_le_bytes(bytes).to_string());

    let variables = [
        ("os", Some(as_in_go(std::env::consts::OS).to_owned())),
        ("arch", Some(as_in_go(std::env::consts::ARCH).to_owned())),
        ("cwd", Some(directory.display().to_string())),
        ("now", now),
        ("hostname", Some(hostname)),
        ("username", username),
        ("rand", random),
    ];
    variables
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)))
        .collect()
}

fn user_name(environment: &Environment) -> Option<String> {
    let uid = rustix::process::getuid().as_raw().to_string();
    let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let listed = users
        .lines()
        .find(|line| line.split(':').nth(2) == Some(&uid))
        .and_then(|line| line.split(':').next());
    listed
        .or_else(|| environment.get("USER")?.to_str())
        .map(str::to_owned)
}
