//! One attribute of an object: its schema, options and checks.

use pravo_model::schema::{Attribute, AttributeKind, Nesting};
use pravo_model::{Entries, Number, Path, PathStep, Type, Value};

use crate::attribute::{AttributeValue, Mismatch, Spelling};
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics};
use crate::validators::Problem;
use crate::validators::allowed::Allowed;

/// A change to one attribute, for deciding whether it forces a replacement.
#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    /// The attribute in the record.
    pub prior: &'a Value,
    /// The attribute as configured.
    pub config: &'a Value,
    /// The attribute as planned. It differs from `prior`.
    pub planned: &'a Value,
}

impl Change<'_> {
    /// For a map of triggers: whether an entry was changed, removed, or added with a value other
    /// than null.
    pub fn alters_entries(self) -> bool {
        let nothing = Entries::new();
        let prior = self.prior.as_map().unwrap_or(&nothing);
        let config = self.config.as_map().unwrap_or(&nothing);
        prior
            .iter()
            .any(|(key, before)| config.get(key) != Some(before))
            || config
                .iter()
                .any(|(key, now)| !prior.contains_key(key) && !now.is_null())
    }
}

type Comparison = Box<dyn Fn(&Value, &Value) -> bool>;
type Check = Box<dyn Fn(&Value) -> Result<(), Problem>>;

/// One attribute: its schema and how it is planned and checked.
pub struct Field {
    /// The attribute's name.
    pub name: &'static str,
    pub(crate) attribute: Attribute,
    pub(crate) default: Option<Value>,
    pub(crate) keeps_prior: bool,
    pub(crate) is_issued_once: bool,
    pub(crate) example: Option<Value>,
    /// The values that the type and the checks are known to allow.
    pub(crate) allowed: Allowed,
    /// Whether the attribute is marked `identity`.
    pub(crate) identifies: bool,
    pub(crate) is_path: bool,
    /// Decides whether a change forces a replacement. `None` if no change does.
    pub(crate) replaces: Option<fn(Change<'_>) -> bool>,
    pub(crate) always_replaces: bool,
    /// The fields of the nested struct that this attribute is or contains, if any.
    pub(crate) nested: Vec<Field>,
    /// The substitute for null, if the Rust type cannot represent null.
    pub(crate) empty: Option<Value>,
    /// Whether the Rust type can represent an unknown value.
    pub(crate) holds_unknown: bool,
    /// Whether the Rust type can represent null.
    pub(super) holds_null: bool,
    pub(super) choices: &'static [&'static str],
    /// The value that `Default::default` gives, if the Rust type is an enum.
    pub(super) default_choice: Option<&'static str>,
    /// The placeholder that the planning hooks get if they do not read this field.
    pub(crate) blank: Option<Value>,
    pub(crate) is_block: bool,
    checks: Vec<Check>,
    /// Checks that the Rust type can represent a value.
    check_type: fn(&Value) -> Result<(), Mismatch>,
    equivalence: Option<Comparison>,
    /// Set if the attribute is or contains timestamps, URLs or UUIDs.
    spelling: Option<FieldSpelling>,
}

/// What a field of a parsed type needs to compare its values.
#[derive(Clone, Copy)]
struct FieldSpelling {
    of_type: Spelling,
    /// [`Spelling::normalized`]. As a pointer, it is linked only if a provider has such a field.
    normalize: fn(Spelling, &Value, &Type) -> Value,
}

impl Field {
    /// Creates an attribute whose type corresponds to the Rust type `T`.
    pub fn new<T: AttributeValue>(name: &'static str) -> Self {
        let attribute = Attribute::new(T::kind());
        let nested = with_implied_defaults(T::nested_fields());

        // Trial conversions show which values the Rust type can represent.
        let check_type: fn(&Value) -> Result<(), Mismatch> = |value| T::from_value(value).map(drop);
        let holds = |value: &Value| check_type(value).is_ok();
        let holds_null = holds(&Value::Null);
        let empty = if holds_null {
            None
        } else {
            Some(empty_value(&attribute.value_type(), &nested)).filter(holds)
        };
        let holds_unknown = holds(&Value::Unknown);

        let spelling = const {
            match T::SPELLING {
                Some(of_type) => Some(FieldSpelling {
                    of_type,
                    normalize: Spelling::normalized,
                }),
                None => None,
            }
        };

        let allowed = Allowed {
            minimum: T::RANGE.minimum.map(Number::from),
            maximum: T::RANGE.maximum.map(Number::from),
            ..Allowed::strings(T::CHOICES)
        };

        Self {
            name,
            attribute,
            default: None,
            keeps_prior: false,
            is_issued_once: false,
            example: None,
            allowed,
            identifies: false,
            is_path: false,
            replaces: None,
            always_replaces: false,
            nested,
            empty,
            holds_unknown,
            holds_null,
            choices: T::CHOICES,
            default_choice: T::DEFAULT_CHOICE,
            blank: None,
            is_block: false,
            checks: Vec::new(),
            check_type,
            equivalence: None,
            spelling,
        }
    }

    /// Makes this a nested block, as in Terraform providers. A collection of blocks that is not
    /// configured is empty, not null.
    #[must_use]
    pub fn block(mut self) -> Self {
        self.is_block = true;
        self
    }

    /// Marks a field that is not listed in `plan_reads`. If an unknown value in it would defer the
    /// planning hooks, they never get its value.
    #[must_use]
    pub fn unread_by_plan(mut self) -> Self {
        let is_configurable = self.attribute.required || self.attribute.optional || self.is_block;
        if is_configurable && !self.holds_unknown {
            self.blank = if self.holds_null {
                Some(Value::Null)
            } else {
                self.empty.clone().or_else(|| self.placeholder())
            };
        }
        self
    }

    /// Sets the description that users see. The values of an enum are added to it.
    #[must_use]
    pub fn description(mut self, text: &str) -> Self {
        let choices: Vec<_> = self
            .choices
            .iter()
            .map(|choice| format!("`{choice}`"))
            .collect();
        self.attribute.description = match (text, choices.join(", ")) {
            (_, choices) if choices.is_empty() => text.to_owned(),
            ("", choices) => format!("Allowed values: {choices}."),
            (_, choices) => format!("{text}\n\nAllowed values: {choices}."),
        };
        self
    }

    /// The attribute must be configured.
    #[must_use]
    pub fn required(mut self) -> Self {
        self.attribute.required = true;
        self
    }

    /// The attribute may be configured.
    #[must_use]
    pub fn optional(mut self) -> Self {
        self.attribute.optional = true;
        self
    }

    /// The provider sets the attribute if it is not configured.
    #[must_use]
    pub fn computed(mut self) -> Self {
        self.attribute.computed = true;
        self
    }

    /// The value is hidden in output.
    #[must_use]
    pub fn sensitive(mut self) -> Self {
        self.attribute.sensitive = true;
        self
    }

    /// The value is passed to the provider, but never stored.
    #[must_use]
    pub fn write_only(mut self) -> Self {
        self.attribute.write_only = true;
        self
    }

    /// Marks the attribute as deprecated, with the reason.
    #[must_use]
    pub fn deprecated(mut self, reason: &str) -> Self {
        self.attribute.deprecated = Some(reason.to_owned());
        self
    }

    /// The value is computed once. An update keeps the recorded value instead of making it unknown.
    #[must_use]
    pub fn keep_prior(mut self) -> Self {
        self.keeps_prior = true;
        self
    }

    /// The service shows this secret only when it issues it. The attribute is computed, sensitive
    /// and kept through updates, and a result without it keeps the recorded value.
    #[must_use]
    pub fn issued_once(mut self) -> Self {
        self.is_issued_once = true;
        self.computed().sensitive().keep_prior()
    }

    /// Sets the value that the generated documentation shows in its example.
    #[must_use]
    pub fn example(mut self, value: &impl AttributeValue) -> Self {
        self.example = Some(value.to_value());
        self
    }

    /// The attribute identifies the real object, or an element of a collection.
    #[must_use]
    pub fn identity(mut self) -> Self {
        self.identifies = true;
        self
    }

    /// The identity is a file path, so `./a` and `a` name the same object.
    #[must_use]
    pub fn path(mut self) -> Self {
        self.is_path = true;
        self
    }

    /// Any change forces a replacement.
    #[must_use]
    pub fn replace(self) -> Self {
        Self {
            always_replaces: true,
            ..self.replace_if(|_| true)
        }
    }

    /// A change forces a replacement if the function returns `true`.
    #[must_use]
    pub fn replace_if(mut self, decide: fn(Change<'_>) -> bool) -> Self {
        self.replaces = Some(decide);
        self.always_replaces = false;
        self
    }

    /// Sets the value to use if none is configured. This also makes the attribute computed.
    #[must_use]
    pub fn default_value(mut self, value: &impl AttributeValue) -> Self {
        self.default = Some(value.to_value());
        // An enum has no empty value of its own.
        if !self.holds_null {
            self.empty.get_or_insert_with(|| value.to_value());
        }
        self.computed()
    }

    /// Adds a check of the configured value, which runs if the value is known.
    #[must_use]
    pub fn validate<T: AttributeValue + 'static, C>(mut self, check: C) -> Self
    where
        C: crate::validators::Check<T> + 'static,
    {
        self.allowed.restrict(Allowed::by(&check));
        self.checks
            .push(Box::new(move |value| match T::from_value(value) {
                Ok(typed) => check.check(&typed),
                Err(mismatch) if mismatch.unknown => Ok(()),
                Err(mismatch) => Err(Problem::from(mismatch.problem)),
            }));
        self
    }

    /// Sets the function that tells whether two values mean the same to the service. If so, the
    /// planned or recorded one is kept. The function gets only values that are set and known.
    #[must_use]
    pub fn equivalent<T: AttributeValue + 'static>(
        mut self,
        compare: impl Fn(&T, &T) -> bool + 'static,
    ) -> Self {
        let typed = |value: &Value| {
            let typed = T::from_value(value).ok()?;
            (!value.is_null() && value.is_wholly_known()).then_some(typed)
        };
        self.equivalence = Some(Box::new(move |one, other| {
            typed(one)
                .zip(typed(other))
                .is_some_and(|(one, other)| compare(&one, &other))
        }));
        self
    }

    /// Whether different values of the attribute can mean the same.
    pub(crate) fn has_equivalent_values(&self) -> bool {
        self.equivalence.is_some() || self.has_spellings()
    }

    /// Whether the attribute is or contains timestamps, URLs or UUIDs.
    pub(crate) fn has_spellings(&self) -> bool {
        self.spelling.is_some()
    }

    /// Whether the attribute is a [`crate::JsonText`], or a collection of them.
    pub(crate) fn is_json_text(&self) -> bool {
        self.spelling
            .is_some_and(|spelling| spelling.of_type.is_json)
    }

    /// Whether two values of the attribute mean the same, by its type or its `equivalent` function.
    pub(crate) fn are_equivalent(&self, one: &Value, other: &Value) -> bool {
        if let Some(normalized) = self.normalized(one)
            && one.is_wholly_known()
            && Some(normalized) == self.normalized(other)
        {
            return true;
        }
        self.equivalence
            .as_ref()
            .is_some_and(|compare| compare(one, other))
    }

    /// A value of the attribute in its normal spelling. `None` if its type has only one spelling.
    pub(crate) fn normalized(&self, value: &Value) -> Option<Value> {
        let FieldSpelling { of_type, normalize } = self.spelling?;
        Some(normalize(of_type, value, &self.attribute.value_type()))
    }

    /// A substitute for the value of a bare timestamp, URL or UUID, which has no empty value.
    pub(crate) fn placeholder(&self) -> Option<Value> {
        let placeholder = Value::from(self.spelling?.of_type.placeholder);
        if self.holds_null || (self.check_type)(&placeholder).is_err() {
            return None;
        }
        Some(placeholder)
    }

    /// This field's value in an object.
    pub(crate) fn value_in<'v>(&self, object: &'v Value) -> &'v Value {
        object.attribute(self.name)
    }

    /// How the attribute contains nested structs, if it does.
    pub(crate) fn nesting(&self) -> Option<Nesting> {
        match self.attribute.kind {
            AttributeKind::Nested(nesting, _) => Some(nesting),
            AttributeKind::Type(_) => None,
        }
    }

    /// Whether the provider's code supplies the value if none is configured.
    pub(crate) fn is_computed_by_provider(&self) -> bool {
        self.attribute.computed && self.default.is_none()
    }

    /// Why a configured value does not suit the field's type, if that is already certain.
    fn mismatch(&self, value: &Value) -> Option<Mismatch> {
        // The fields of a nested struct are checked one by one, and `Value` accepts anything.
        if matches!(
            self.attribute.kind,
            AttributeKind::Nested(..) | AttributeKind::Type(Type::Dynamic)
        ) {
            return None;
        }
        if let Err(mismatch) = (self.check_type)(value)
            && !mismatch.unknown
        {
            return Some(mismatch);
        }

        // pravo compares identities as they are written. It would take two spellings for two
        // objects, and could delete one of them while it keeps the other.
        if self.identifies
            && let Some(Value::String(normal)) = self.normalized(value)
            && value.as_str() != Some(&normal)
        {
            return Some(Mismatch::wrong(format!(
                "this attribute identifies the object, so it must be written as {normal:?}"
            )));
        }
        None
    }

    /// Checks the configured value against the field's type and its `validate` options.
    fn check(&self, value: &Value, parent: &Path, diagnostics: &mut Diagnostics) {
        if value.is_null() || value.is_unknown() {
            return;
        }
        let path = parent.then(PathStep::Attribute(self.name.into()));
        if let Some(mut mismatch) = self.mismatch(value) {
            mismatch.path.0.splice(..0, path.0);
            diagnostics.0.extend(Diagnostics::from(mismatch).0);
            return;
        }

        let mut of_nested_fields = Diagnostics::default();
        self.check_nested(value, &path, &mut of_nested_fields);

        // If a nested field has an unsuitable value, this field's checks could only repeat that.
        if !of_nested_fields.has_errors() || (self.check_type)(value).is_ok() {
            for problem in self.checks.iter().filter_map(|check| check(value).err()) {
                let error = Diagnostic::error(problem.summary, problem.detail);
                diagnostics.push(error.at(path.clone()));
            }
        }
        diagnostics.0.extend(of_nested_fields.0);
    }

    /// Checks the fields of the nested objects in `value`, which is this field's value at `path`.
    fn check_nested(&self, value: &Value, path: &Path, diagnostics: &mut Diagnostics) {
        let mut check =
            |object, step| check_fields(&self.nested, object, &path.then(step), diagnostics);
        match (self.nesting(), value) {
            (Some(Nesting::List), Value::List(objects)) => {
                for (object, index) in objects.iter().zip(0..) {
                    check(object, PathStep::Index(index));
                }
            }
            (Some(Nesting::Map), Value::Map(objects)) => {
                for (key, object) in objects.iter() {
                    check(object, PathStep::Key(key.clone()));
                }
            }
            // A set element is identified by its value, which may contain secrets.
            (Some(Nesting::Set), Value::List(objects)) => {
                for object in objects {
                    check(object, PathStep::Element("_".to_owned()));
                }
            }
            _ => check_fields(&self.nested, value, path, diagnostics),
        }
    }
}

/// The zero value of a type. An object has the defaults or empty values of its `nested` fields.
fn empty_value(kind: &Type, nested: &[Field]) -> Value {
    match kind {
        Type::Bool => false.into(),
        Type::Number => 0.into(),
        Type::String => "".into(),
        Type::List(_) | Type::Set(_) | Type::Tuple(_) => Value::List(Vec::new()),
        Type::Map(_) | Type::Dynamic => Value::Map(Entries::new()),
        Type::Object(_) => Value::object(nested.iter().filter_map(|field| {
            Some((
                field.name,
                field.default.clone().or_else(|| field.empty.clone())?,
            ))
        })),
    }
}

/// Applies what the options imply: an optional attribute whose Rust type cannot represent null
/// defaults to the empty value, and a computed one starts with a placeholder if it has no empty
/// value.
pub(crate) fn with_implied_defaults(mut fields: Vec<Field>) -> Vec<Field> {
    for field in &mut fields {
        let Attribute {
            optional,
            computed,
            write_only,
            ..
        } = field.attribute;
        if optional && !computed && !write_only && !field.is_block && field.empty.is_some() {
            field.default = field.empty.clone();
            field.attribute.computed = true;
        }
        if computed && !optional && field.empty.is_none() {
            field.empty = field.placeholder();
        }
    }
    fields
}

/// Runs the checks of all attributes of the object at a path. Deprecations are in the schema, and
/// the host warns about them.
pub(crate) fn check_fields(
    fields: &[Field],
    config: &Value,
    path: &Path,
    diagnostics: &mut Diagnostics,
) {
    for field in fields {
        field.check(field.value_in(config), path, diagnostics);
    }
}
