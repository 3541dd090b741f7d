//! Puts a provider's types behind object-safe traits, whose methods take and return [`Value`]s in
//! place of the provider's structs.

mod docs;
mod import;
mod list;
mod lookup;
mod planning;
mod resource;
mod results;
mod upgrade;

use std::any::Any;
use std::marker::PhantomData;

use pravo_model::provider::{OpenedEphemeral, Reply};
use pravo_model::schema::ResourceSchema;
use pravo_model::{Path, Type, Value};

use crate::attribute::Mismatch;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};
use crate::nested::{any_field, keep_equivalent_spelling, rewrite_fields, with_defaults};
use crate::object::{Field, Object, block, check_fields, with_implied_defaults};
use crate::resource::{Context, DataSource, Ephemeral};
use crate::timeouts;
pub(crate) use list::RegisteredList;
pub(crate) use lookup::{ListLookup, ObjectLookup};
pub(crate) use resource::{AnyResource, ObjectLocation};

/// A data source.
pub(crate) trait AnyDataSource {
    fn kind(&self) -> &Type;
    fn validate(&self, config: &Value) -> Diagnostics;
    fn read(&self, config: &Value, configuration: &dyn Any) -> Reply<Value>;
}

/// An ephemeral.
pub(crate) trait AnyEphemeral {
    fn kind(&self) -> &Type;
    fn validate(&self, config: &Value) -> Diagnostics;
    fn open(&self, config: &Value, configuration: &dyn Any) -> Reply<OpenedEphemeral>;
    fn renew(&self, private: &[u8], configuration: &dyn Any) -> Reply<OpenedEphemeral>;
    fn close(&self, private: &[u8], configuration: &dyn Any) -> Reply<()>;
}

/// A registered type. It caches the struct's metadata, so that it is not rebuilt on every call.
pub(crate) struct Registered<T> {
    fields: Vec<Field>,
    kind: Type,
    has_write_only: bool,
    /// Whether a field can be null or unknown although its Rust type cannot represent that.
    needs_substitutes: bool,
    /// Whether `plan_reads` keeps a field from the planning hooks.
    has_blanks: bool,
    /// Whether a field is a timestamp, a URL or a UUID, whose spelling the struct does not keep.
    has_spellings: bool,
    has_issued_once: bool,
    object: PhantomData<T>,
}

impl<T: Object> Registered<T> {
    /// The type of a struct, and its schema.
    pub(crate) fn new() -> (Self, ResourceSchema) {
        let fields = with_implied_defaults(T::fields());
        let names = |is_marked: fn(&&Field) -> bool| {
            fields
                .iter()
                .filter(is_marked)
                .map(|field| field.name.to_owned())
                .collect()
        };
        let schema = ResourceSchema {
            version: T::VERSION,
            block: block::<T>(),
            bulk: T::BULK,
            identity: names(|field| field.identifies),
            paths: Some(names(|field| field.is_path)),
            plans_destroy: T::PLANS_DELETE,
            repeatable: T::REPEATABLE,
            expires: T::EXPIRES,
            apply_seconds: T::TIMEOUT_SECONDS,
            ..ResourceSchema::default()
        };

        let has_write_only = any_field(&fields, |field| field.attribute.write_only);
        let needs_substitutes =
            any_field(&fields, |field| lacks_null(field) || lacks_unknown(field));
        let has_blanks = any_field(&fields, |field| field.blank.is_some());
        let has_spellings = any_field(&fields, Field::has_spellings);
        let has_issued_once = any_field(&fields, |field| field.is_issued_once);
        (
            Self {
                fields,
                kind: schema.block.value_type(),
                has_write_only,
                needs_substitutes,
                has_blanks,
                has_spellings,
                has_issued_once,
                object: PhantomData,
            },
            schema,
        )
    }

    /// Like [`Registered::new`], for a type that is registered under its name.
    pub(crate) fn named() -> (Self, ResourceSchema) {
        const { assert!(!T::NAME.is_empty(), "a type needs #[pravo(name = \"…\")]") };
        Self::new()
    }

    /// A configuration or a record as the struct.
    fn decode(&self, value: &Value) -> std::result::Result<T, Mismatch> {
        self.decode_plan(value, value)
    }

    /// Decodes a plan as the struct. A field that is unset or still to be computed is empty if its
    /// type cannot represent that.
    fn decode_plan(&self, planned: &Value, config: &Value) -> std::result::Result<T, Mismatch> {
        if !self.needs_substitutes {
            return T::from_value(planned);
        }
        T::from_value(&rewrite_fields(
            &self.fields,
            planned,
            config,
            &|field, planned, config| match field.value_in(planned) {
                Value::Null if lacks_null(field) => {
                    field.default.clone().or_else(|| field.empty.clone())
                }
                Value::Unknown if lacks_unknown(field) && field.value_in(config).is_null() => {
                    Some(field.empty.clone().unwrap_or_default())
                }
                _ => None,
            },
        ))
    }

    /// A configuration that is not planned, with its defaults.
    pub(crate) fn decode_config(&self, config: &Value) -> Result<T> {
        Ok(self.decode(&with_defaults(&self.fields, config))?)
    }

    /// Gives the timestamps, URLs and UUIDs in `encoded` back the spelling that they had in
    /// `original`, before they were decoded as the struct.
    fn restore_spellings(&self, encoded: Value, original: &Value) -> Value {
        if !self.has_spellings {
            return encoded;
        }
        keep_equivalent_spelling(&self.fields, encoded, original)
    }

    /// Encodes the result of a data source or an ephemeral, which has to repeat the configuration.
    fn encode_result(&self, result: &T, config: &Value) -> Value {
        self.restore_spellings(result.to_value(), config)
    }

    pub(crate) fn check_fields(&self, config: &Value) -> Diagnostics {
        let mut diagnostics = Diagnostics::default();
        check_fields(&self.fields, config, &Path::root(), &mut diagnostics);
        if T::USER_TIMEOUTS {
            check_fields(
                &[timeouts::field()],
                config,
                &Path::root(),
                &mut diagnostics,
            );
        }
        diagnostics
    }

    /// Runs the checks of the fields, and then `validate_struct`. The latter is skipped if the
    /// configuration has an unknown value that the struct cannot represent.
    fn check(&self, config: &Value, validate_struct: fn(&T, &mut Diagnostics)) -> Diagnostics {
        let mut diagnostics = self.check_fields(config);
        match self.decode(config) {
            Ok(typed) => validate_struct(&typed, &mut diagnostics),
            // If a field's value is unsuitable, the field's check has already said so.
            Err(mismatch) if mismatch.unknown || diagnostics.has_errors() => {}
            Err(mismatch) => diagnostics.0.extend(Diagnostics::from(mismatch).0),
        }
        diagnostics
    }
}

/// Whether a field can be null although its Rust type cannot represent that.
fn lacks_null(field: &Field) -> bool {
    field.empty.is_some() && (!field.attribute.required || field.attribute.write_only)
}

/// Whether a field can be unknown in a plan although its Rust type cannot represent that.
fn lacks_unknown(field: &Field) -> bool {
    field.is_computed_by_provider() && !field.holds_unknown
}

fn failed_reply<V>(problems: Diagnostics) -> Reply<V> {
    Reply {
        value: None,
        diagnostics: problems.0,
    }
}

/// The provider's configured state.
fn configured_state<C: 'static>(configuration: &dyn Any) -> Result<&C> {
    let detail = "The provider's configured state does not match this type's Configuration. This \
                  is a bug in the provider.";
    configuration
        .downcast_ref()
        .ok_or_else(|| Diagnostic::error("Wrong configuration type", detail).into())
}

/// Runs an operation with its context, and gathers its warnings. `value` converts the result of the
/// operation, and `partial` converts what it has saved if it fails.
fn run_with_context<C: 'static, T, V>(
    configuration: &dyn Any,
    operation: impl FnOnce(&Context<'_, C>) -> Result<T>,
    value: impl FnOnce(T) -> V,
    partial: impl FnOnce(Value) -> V,
) -> Reply<V> {
    configured_state(configuration).map_or_else(failed_reply, |configuration| {
        let context = Context::new(configuration);
        let result = operation(&context).map(value);
        context.finish(result, partial)
    })
}

impl<D: DataSource> AnyDataSource for Registered<D> {
    fn kind(&self) -> &Type {
        &self.kind
    }

    fn validate(&self, config: &Value) -> Diagnostics {
        self.check(config, D::validate)
    }

    fn read(&self, config: &Value, configuration: &dyn Any) -> Reply<Value> {
        run_with_context(
            configuration,
            |context| D::read(self.decode_config(config)?, context),
            |object: D| self.encode_result(&object, config),
            |value| value,
        )
    }
}

impl<E: Ephemeral> AnyEphemeral for Registered<E> {
    fn kind(&self) -> &Type {
        &self.kind
    }

    fn validate(&self, config: &Value) -> Diagnostics {
        self.check(config, E::validate)
    }

    fn open(&self, config: &Value, configuration: &dyn Any) -> Reply<OpenedEphemeral> {
        run_with_context(
            configuration,
            |context| E::open(self.decode_config(config)?, context),
            |opened| OpenedEphemeral {
                value: self.encode_result(&opened.value, config),
                private: opened.private,
                renew_after: opened.renew_after,
            },
            |value| OpenedEphemeral {
                value,
                private: Vec::new(),
                renew_after: None,
            },
        )
    }

    fn renew(&self, private: &[u8], configuration: &dyn Any) -> Reply<OpenedEphemeral> {
        run_with_context(
            configuration,
            |context| E::renew(private, context),
            |opened| OpenedEphemeral {
                value: Value::Null,
                private: opened.private,
                renew_after: opened.renew_after,
            },
            |value| OpenedEphemeral {
                value,
                private: Vec::new(),
                renew_after: None,
            },
        )
    }

    fn close(&self, private: &[u8], configuration: &dyn Any) -> Reply<()> {
        run_with_context(
            configuration,
            |context| E::close(private, context),
            |()| (),
            |_| (),
        )
    }
}
