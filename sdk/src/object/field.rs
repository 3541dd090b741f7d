//! One attribute of an object: its schema, its marks and its checks.

use pravo_model::schema::{Attribute, AttributeKind, Nesting};
use pravo_model::{Entries, Path, PathStep, Type, Value};

use crate::attribute::AttributeValue;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics};
use crate::validators::Problem;

/// What a change of one attribute looks like, for deciding whether it needs a replacement.
#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    /// The attribute in the record.
    pub prior: &'a Value,
    /// The attribute as configured.
    pub config: &'a Value,
    /// The attribute as planned; differs from `prior`.
    pub planned: &'a Value,
}

impl Change<'_> {
    /// For a map of triggers: whether an entry was changed, removed, or added with a value other than null.
    pub fn alters_entries(self) -> bool {
        let nothing = Entries::new();
        let [prior, config] = [self.prior, self.config].map(|map| map.as_map().unwrap_or(&nothing));
        prior.iter().any(|(key, before)| config.get(key) != Some(before))
            || config.iter().any(|(key, now)| !prior.contains_key(key) && !now.is_null())
    }
}

type Check = Box<dyn Fn(&Value) -> Result<(), Problem>>;

/// One attribute: its schema and how it is planned and checked.
pub struct Field {
    /// The attribute's name.
    pub name: &'static str,
    pub(crate) attribute: Attribute,
    pub(crate) default: Option<Value>,
    pub(crate) keeps_prior: bool,
    pub(crate) identifies: bool,
    pub(crate) is_path: bool,
    pub(crate) replaces: Option<fn(Change<'_>) -> bool>,
    /// The fields of the nested struct, if it is or holds one.
    pub(crate) nested: Vec<Field>,
    /// What stands in for null, if the Rust type cannot hold that.
    pub(crate) empty: Option<Value>,
    pub(crate) holds_unknown: bool,
    holds_null: bool,
    /// What the planning hooks get in its place, if they do not read it.
    pub(crate) blank: Option<Value>,
    pub(super) is_block: bool,
    checks: Vec<Check>,
}

impl Field {
    /// An attribute with the type of a Rust type.
    pub fn new<T: AttributeValue>(name: &'static str) -> Self {
        let (attribute, nested) = (Attribute::new(T::kind()), prepared(T::nested_fields()));
        let holds = |value: &Value| T::from_value(value).is_ok();
        let holds_null = holds(&Value::Null);
        let empty = (!holds_null).then(|| empty(&attribute.value_type(), &nested)).filter(holds);
        let holds_unknown = holds(&Value::Unknown);
        Self {
            name,
            attribute,
            default: None,
            keeps_prior: false,
            identifies: false,
            is_path: false,
            replaces: None,
            nested,
            empty,
            holds_unknown,
            holds_null,
            blank: None,
            is_block: false,
            checks: Vec::new(),
        }
    }

    /// A nested block as Terraform's providers have them: a collection of blocks that is not configured is empty, not null.
    #[must_use]
    pub fn block(mut self) -> Self {
        self.is_block = true;
        self
    }

    /// Not among the `plan_reads`: if an unknown value would keep the planning hooks from running, they never get its value.
    #[must_use]
    pub fn unread_by_plan(mut self) -> Self {
        let is_configurable = self.attribute.required || self.attribute.optional || self.is_block;
        if is_configurable && !self.holds_unknown {
            self.blank = if self.holds_null { Some(Value::Null) } else { self.empty.clone() };
        }
        self
    }

    /// Documentation.
    #[must_use]
    pub fn description(mut self, text: &str) -> Self {
        text.clone_into(&mut self.attribute.description);
        self
    }

    /// Must be configured.
    #[must_use]
    pub fn required(mut self) -> Self {
        self.attribute.required = true;
        self
    }

    /// May be configured.
    #[must_use]
    pub fn optional(mut self) -> Self {
        self.attribute.optional = true;
        self
    }

    /// Set by the provider where it is not configured.
    #[must_use]
    pub fn computed(mut self) -> Self {
        self.attribute.computed = true;
        self
    }

    /// Hidden when shown.
    #[must_use]
    pub fn sensitive(mut self) -> Self {
        self.attribute.sensitive = true;
        self
    }

    /// Given to the provider, never stored.
    #[must_use]
    pub fn write_only(mut self) -> Self {
        self.attribute.write_only = true;
        self
    }

    /// Why it should no longer be used.
    #[must_use]
    pub fn deprecated(mut self, reason: &str) -> Self {
        self.attribute.deprecated = Some(reason.to_owned());
        self
    }

    /// Computed once: where an update would make it unknown, the record's value stays.
    #[must_use]
    pub fn keep_prior(mut self) -> Self {
        self.keeps_prior = true;
        self
    }

    /// Identifies the real object.
    #[must_use]
    pub fn identity(mut self) -> Self {
        self.identifies = true;
        self
    }

    /// An identity that is a file's path: `./a` and `a` name the same object.
    #[must_use]
    pub fn path(mut self) -> Self {
        self.is_path = true;
        self
    }

    /// A change needs a replacement.
    #[must_use]
    pub fn replace(self) -> Self {
        self.replace_if(|_| true)
    }

    /// A change needs a replacement if the function says so.
    #[must_use]
    pub fn replace_if(mut self, decide: fn(Change<'_>) -> bool) -> Self {
        self.replaces = Some(decide);
        self
    }

    /// The value where none is configured; the attribute is computed too.
    #[must_use]
    pub fn default_value(mut self, value: &impl AttributeValue) -> Self {
        self.default = Some(value.to_value());
        self.computed()
    }

    /// A check of the configured value, where it is known.
    #[must_use]
    pub fn validate<T: AttributeValue + 'static, C>(mut self, check: C) -> Self
    where
        C: crate::validators::Check<T> + 'static,
    {
        self.checks.push(Box::new(move |value| match T::from_value(value) {
            Ok(typed) => check.check(&typed),
            Err(mismatch) if mismatch.unknown => Ok(()),
            Err(mismatch) => Err(Problem::from(mismatch.problem)),
        }));
        self
    }

    /// This field's value in an object.
    pub(crate) fn of<'v>(&self, object: &'v Value) -> &'v Value {
        object.attribute(self.name)
    }

    /// How it holds nested structs, if it does.
    pub(crate) fn nesting(&self) -> Option<Nesting> {
        match self.attribute.kind {
            AttributeKind::Nested(nesting, _) => Some(nesting),
            AttributeKind::Type(_) => None,
        }
    }

    /// Whether the provider's code gives the value where none is configured.
    pub(crate) fn is_provided(&self) -> bool {
        self.attribute.computed && self.default.is_none()
    }

    fn check(&self, value: &Value, parent: &Path, diagnostics: &mut Diagnostics) {
        if value.is_null() || value.is_unknown() {
            return;
        }
        let path = parent.then(PathStep::Attribute(self.name.into()));
        for problem in self.checks.iter().filter_map(|check| check(value).err()) {
            diagnostics.push(Diagnostic::error(problem.summary, problem.detail).at(path.clone()));
        }
        let mut check = |object, step| check_fields(&self.nested, object, &path.then(step), diagnostics);
        match (self.nesting(), value) {
            (Some(Nesting::List), Value::List(objects)) => objects.iter().zip(0..).for_each(|(object, index)| check(object, PathStep::Index(index))),
            (Some(Nesting::Map), Value::Map(objects)) => objects.iter().for_each(|(key, object)| check(object, PathStep::Key(key.clone()))),
            // An element of a set is named by its value, which may hold secrets.
            (Some(Nesting::Set), Value::List(objects)) => objects.iter().for_each(|object| check(object, PathStep::Element("_".to_owned()))),
            _ => check_fields(&self.nested, value, &path, diagnostics),
        }
    }
}

fn empty(kind: &Type, nested: &[Field]) -> Value {
    match kind {
        Type::Bool => false.into(),
        Type::Number => 0.into(),
        Type::String => "".into(),
        Type::List(_) | Type::Set(_) | Type::Tuple(_) => Value::List(Vec::new()),
        Type::Map(_) | Type::Dynamic => Value::Map(Entries::new()),
        Type::Object(_) => {
            Value::object(nested.iter().filter_map(|field| Some((field.name, field.default.clone().or_else(|| field.empty.clone())?))))
        }
    }
}

/// Fields with what their marks imply: an optional attribute whose Rust type holds no null defaults to the empty value.
pub(crate) fn prepared(mut fields: Vec<Field>) -> Vec<Field> {
    for field in &mut fields {
        let Attribute { optional, computed, write_only, .. } = field.attribute;
        if optional && !computed && !write_only && !field.is_block && field.empty.is_some() {
            (field.default, field.attribute.computed) = (field.empty.clone(), true);
        }
    }
    fields
}

/// Runs the checks of all attributes of the object at a path. What is deprecated is in the schema: the host warns of it.
pub(crate) fn check_fields(fields: &[Field], config: &Value, path: &Path, diagnostics: &mut Diagnostics) {
    for field in fields.iter().filter(|field| !field.checks.is_empty() || !field.nested.is_empty()) {
        field.check(field.of(config), path, diagnostics);
    }
}
