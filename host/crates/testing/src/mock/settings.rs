//! The field `mock` of a test or a step.

use std::collections::BTreeMap;

use pravo_diag::{Diagnostic, codes, nearest};
use pravo_model::schema::{Kind, ProviderSchema, ResourceSchema};
use pravo_model::{Address, Name, Path, PathStep, Value};

use super::pattern::AddressPattern;

/// What a step says about the mocks.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    pub(super) types: BTreeMap<(TypeSection, String), MockOverride>,
    /// In ascending order of precedence.
    pub(super) addresses: Vec<(AddressPattern, MockOverride)>,
    pub(super) functions: BTreeMap<String, Vec<FunctionResult>>,
}

/// The sorts of types that a provider has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TypeSection {
    Resources,
    Data,
    Ephemerals,
    Actions,
}

/// What a test says about the mock of one type, or of the addresses that match a pattern.
#[derive(Clone, Debug, Default)]
pub(super) struct MockOverride {
    /// Its position in the test.
    pub(super) place: Path,
    pub(super) values: Value,
    pub(super) known: Option<bool>,
    pub(super) imported: Value,
    pub(super) replaces: Vec<String>,
    pub(super) updates: Vec<String>,
    /// Error messages by call.
    pub(super) fail: BTreeMap<Name, String>,
}

#[derive(Clone, Debug)]
pub(super) struct FunctionResult {
    pub(super) arguments: Option<Vec<Value>>,
    pub(super) result: Value,
}

impl TypeSection {
    const ALL: [Self; 4] = [Self::Resources, Self::Data, Self::Ephemerals, Self::Actions];

    /// Its field in `mock`.
    pub(super) fn field(self) -> &'static str {
        match self {
            Self::Resources => "resources",
            Self::Data => "data",
            Self::Ephemerals => "ephemerals",
            Self::Actions => "actions",
        }
    }

    pub(super) fn noun(self) -> &'static str {
        match self {
            Self::Resources => "resource type",
            Self::Data => "data source",
            Self::Ephemerals => "ephemeral resource",
            Self::Actions => "action",
        }
    }

    /// The calls that a test can make fail.
    pub(super) fn calls(self) -> &'static [&'static str] {
        match self {
            Self::Resources => &["plan", "create", "update", "delete", "read", "import"],
            Self::Data => &["read"],
            Self::Ephemerals => &["open"],
            Self::Actions => &["plan", "invoke"],
        }
    }

    pub(super) fn kind(self) -> Option<Kind> {
        match self {
            Self::Resources => Some(Kind::Resource),
            Self::Data => Some(Kind::Data),
            Self::Ephemerals => Some(Kind::Ephemeral),
            Self::Actions => None,
        }
    }

    pub(super) fn get<'s>(
        self,
        schema: &'s ProviderSchema,
        type_name: &str,
    ) -> Option<&'s ResourceSchema> {
        self.kind().map_or_else(
            || schema.actions.get(type_name),
            |kind| schema.get(kind, type_name),
        )
    }

    pub(super) fn names(self, schema: &ProviderSchema) -> Vec<&str> {
        self.kind().map_or_else(
            || schema.actions.keys().map(String::as_str).collect(),
            |kind| schema.type_names(kind),
        )
    }
}

impl Settings {
    /// Decodes the field `mock`, which is null if it is not set.
    ///
    /// # Errors
    /// If it does not have the form of `#Mock`, or an address is malformed. The path of the error
    /// starts with `mock`.
    pub fn decode(mock: &Value) -> Result<Self, Diagnostic> {
        let mut settings = Self::default();
        for (field, value, place) in fields(mock, &Path::attribute("mock"))? {
            let section = TypeSection::ALL
                .into_iter()
                .find(|section| section.field() == field);
            for (name, value, entry) in fields(value, &place)? {
                match (section, field) {
                    (Some(section), _) => {
                        let given = MockOverride::decode(value, entry)?;
                        settings.types.insert((section, name.to_owned()), given);
                    }
                    (None, "addresses") => settings
                        .addresses
                        .push((pattern(name, &entry)?, MockOverride::decode(value, entry)?)),
                    (None, "functions") => {
                        settings
                            .functions
                            .insert(name.to_owned(), results(value, &entry)?);
                    }
                    (None, _) => return Err(invalid(&place, "there is no such setting")),
                }
            }
        }
        settings
            .addresses
            .sort_by(|(one, _), (other, _)| one.cmp(other));
        Ok(settings)
    }

    /// The overrides that apply to an address, in ascending order of precedence.
    pub(super) fn overrides(
        &self,
        section: TypeSection,
        type_name: &str,
        address: &Address,
    ) -> Vec<&MockOverride> {
        let by_address = self
            .addresses
            .iter()
            .filter(|(pattern, _)| pattern.matches(address))
            .map(|(_, found)| found);
        self.types
            .get(&(section, type_name.to_owned()))
            .into_iter()
            .chain(by_address)
            .collect()
    }
}

impl MockOverride {
    fn decode(value: &Value, place: Path) -> Result<Self, Diagnostic> {
        let mut decoded = Self::default();
        for (field, value, place) in fields(value, &place)? {
            match (field, value) {
                ("values", Value::Map(_)) => decoded.values = value.clone(),
                ("imported", Value::Map(_)) => decoded.imported = value.clone(),
                ("known", Value::Bool(known)) => decoded.known = Some(*known),
                ("replaces", Value::List(names)) => {
                    decoded.replaces = names
                        .iter()
                        .map(|name| text(name, &place))
                        .collect::<Result<_, _>>()?
                }
                ("updates", Value::List(names)) => {
                    decoded.updates = names
                        .iter()
                        .map(|name| text(name, &place))
                        .collect::<Result<_, _>>()?
                }
                ("fail", _) => {
                    for (call, message, place) in fields(value, &place)? {
                        decoded.fail.insert(call.into(), text(message, &place)?);
                    }
                }
                _ => {
                    return Err(invalid(
                        &place,
                        "there is no such setting, or it has another type",
                    ));
                }
            }
        }
        Ok(Self { place, ..decoded })
    }

    /// Adds an override that takes precedence.
    pub(super) fn merge(&mut self, other: &Self) {
        merge(&mut self.values, &other.values);
        merge(&mut self.imported, &other.imported);
        self.known = other.known.or(self.known);
        self.replaces.retain(|name| !other.updates.contains(name));
        self.updates.retain(|name| !other.replaces.contains(name));
        self.replaces.extend_from_slice(&other.replaces);
        self.updates.extend_from_slice(&other.updates);
        self.fail.extend(other.fail.clone());
    }
}

/// Merges the fields of `other` into a struct, at every depth.
///
/// A value that is not a struct, including a list or a null field, replaces the one in `value`. If
/// `other` itself is null or has no fields, nothing changes.
pub(super) fn merge(value: &mut Value, other: &Value) {
    for (name, other) in other.as_map().into_iter().flatten() {
        if value.as_map().is_none() {
            *value = Value::Map(pravo_model::Entries::new());
        }
        if let Value::Map(entries) = value {
            match (entries.get_mut(name), other) {
                (Some(own @ Value::Map(_)), Value::Map(_)) => merge(own, other),
                _ => drop(entries.insert(name.clone(), other.clone())),
            }
        }
    }
}

fn pattern(text: &str, place: &Path) -> Result<AddressPattern, Diagnostic> {
    let help = r#"write it as a plan shows it, such as web.server, web."a-b" or servers[0], with * for any one label or index"#;
    AddressPattern::parse(text).map_err(|reason| {
        invalid(place, format!("this is not an address: {reason}")).with_help(help)
    })
}

fn results(value: &Value, place: &Path) -> Result<Vec<FunctionResult>, Diagnostic> {
    let result = |entry: &Value| {
        let arguments = entry
            .attribute("arguments")
            .as_list()
            .map(<[Value]>::to_vec);
        Some(FunctionResult {
            arguments,
            result: entry.as_map()?.get("result")?.clone(),
        })
    };
    value
        .as_list()
        .and_then(|entries| entries.iter().map(result).collect())
        .ok_or_else(|| invalid(place, "it must be a list such as [{result: …}]"))
}

fn text(value: &Value, place: &Path) -> Result<String, Diagnostic> {
    value
        .as_str()
        .map(str::to_owned)
        .ok_or_else(|| invalid(place, "a string is needed here"))
}

/// The fields of a struct, with their positions. Null has none.
pub(super) fn fields<'v>(
    value: &'v Value,
    place: &Path,
) -> Result<Vec<(&'v str, &'v Value, Path)>, Diagnostic> {
    match value {
        Value::Null => Ok(Vec::new()),
        Value::Map(entries) => Ok(entries
            .iter()
            .map(|(name, value)| (name.as_str(), value, below(place, name)))
            .collect()),
        _ => Err(invalid(place, "it must be a struct")),
    }
}

pub(super) fn below(place: &Path, name: &str) -> Path {
    place.then(PathStep::Key(name.into()))
}

pub(super) fn invalid(place: &Path, problem: impl std::fmt::Display) -> Diagnostic {
    Diagnostic::error(codes::MOCK_INVALID, format!("{place}: {problem}"))
        .with_path(place.to_string())
}

/// The error for a name that is not among `names`.
pub(super) fn unknown<'a>(
    place: &Path,
    what: &str,
    name: &str,
    names: impl IntoIterator<Item = &'a str>,
) -> Diagnostic {
    let error = invalid(place, format!("there is no {what} {name}"));
    match nearest(name, names) {
        Some(similar) => error.with_help(format!("did you mean {similar}?")),
        None => error,
    }
}
