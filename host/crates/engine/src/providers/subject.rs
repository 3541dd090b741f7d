//! A resource, data source or ephemeral together with its schema, which every provider call about
//! it needs.

mod limits;
mod overrides;
mod secrets;
mod stored;

use std::path::{Component, PathBuf};
use std::sync::Arc;

use pravo_diag::{Diagnostic, Subcommand, message};
use pravo_model::front_end::Language;
use pravo_model::key_template::KeyTemplate;
use pravo_model::provider::{ProviderBinding, Providers, Storage};
use pravo_model::schema::{
    AttributeKind, Documented, ProviderSchema, Relation, Relations, ResourceFeatures,
    ResourceSchema,
};
use pravo_model::specification::Kind;
use pravo_model::{Address, Path, PathStep, Type, Value};
use pravo_secrets::Secrets;
use pravo_secrets::schema_paths::{holds_secrets, sensitive_paths};

use crate::behaviour::Behaviour;
use crate::bodies::Body;
use crate::diagnostics::DiagnosticReporter;
use crate::providers::pool::{BodyType, ProviderPool};
use crate::records::Record;
use crate::records::attributes::KnownAttributes;
use crate::secrets::marks;
use crate::shape::Shape;

/// A body or a record, with its type.
#[derive(Clone)]
pub(crate) struct Subject {
    pub(crate) reporter: DiagnosticReporter,
    pub(crate) kind: Kind,
    pub(crate) type_name: Arc<str>,
    pub(crate) binding: Arc<ProviderBinding>,
    schema: Arc<ProviderSchema>,
    body_type: Arc<BodyType>,
    is_action: bool,
    /// The language of its body, for advice.
    pub(crate) language: Language,
    pub(super) known_attributes: Arc<KnownAttributes>,
    /// Whether its record has an older schema version.
    pub(super) is_upgraded: bool,
}

/// The type that declares this former name.
fn current_name(schema: &ProviderSchema, kind: Kind, former: &str) -> Option<Arc<str>> {
    let name = schema.type_names(kind).into_iter().find(|name| {
        let features = schema.features(name);
        features.is_some_and(|one| one.former_names.iter().any(|old| old == former))
    });
    name.map(Arc::from)
}

/// The schema of a subject's type.
fn type_schema<'s>(
    schema: &'s ProviderSchema,
    kind: Kind,
    type_name: &str,
    is_action: bool,
) -> &'s ResourceSchema {
    static NONE: std::sync::LazyLock<ResourceSchema> =
        std::sync::LazyLock::new(ResourceSchema::default);
    // A subject's constructor has checked that the type exists, so the default is never used.
    let found = if is_action {
        schema.actions.get(type_name)
    } else {
        schema.get(kind, type_name)
    };
    found.unwrap_or(&NONE)
}

impl Subject {
    /// Looks up the type.
    ///
    /// # Errors
    /// If the provider or the type is unknown.
    pub(crate) fn new(
        pool: &ProviderPool,
        binding: &Arc<ProviderBinding>,
        kind: Kind,
        type_name: &Arc<str>,
        address: &Address,
    ) -> Result<Self, Diagnostic> {
        let reporter = DiagnosticReporter::new(address);
        let schema = pool
            .providers()
            .schema(&binding.package)
            .map_err(|failure| reporter.failed(&failure))?;
        let Some(body_type) = pool.body_type(&binding.package, &schema, kind, type_name) else {
            let text = format!(
                "{address}: the provider {} has no type {type_name}",
                binding.package
            );
            let help = match current_name(&schema, kind, type_name) {
                Some(name) => message!(
                    "it is now called {name}: declare a resource of that type, move the record \
                     there with $from or a moved block, and apply that first"
                ),
                None => {
                    message!(
                        "use a version of the provider that has the type or declares it as a \
                         former name, or abandon the object with {}",
                        Subcommand::StateRm
                    )
                }
            };
            return Err(Diagnostic::error("provider.type", text)
                .with_path(address.to_string())
                .with_help(help));
        };

        Ok(Self {
            reporter,
            kind,
            type_name: Arc::clone(type_name),
            binding: Arc::clone(binding),
            schema,
            body_type,
            is_action: false,
            language: Language::default(),
            known_attributes: pool.known_attributes(),
            is_upgraded: false,
        })
    }

    /// The subject for a record, with its own type or the one to which that was renamed.
    pub(crate) fn of_record(pool: &ProviderPool, record: &Record) -> Result<Self, Diagnostic> {
        Self::of_stored_type(pool, record).or_else(|error| {
            let binding = Arc::new(record.binding.clone());
            let kind = record.head.kind;
            let schema = pool.providers().schema(&binding.package).ok();
            let name = schema.and_then(|schema| current_name(&schema, kind, &record.type_name));
            Self::new(pool, &binding, kind, &name.ok_or(error)?, &record.address)
        })
    }

    /// The subject for a record, with the type that it was stored as.
    pub(crate) fn of_stored_type(pool: &ProviderPool, record: &Record) -> Result<Self, Diagnostic> {
        Self::new(
            pool,
            &Arc::new(record.binding.clone()),
            record.head.kind,
            &record.type_name.as_str().into(),
            &record.address,
        )
    }

    /// An action, with the secrets of its body hidden.
    pub(crate) fn of_action(
        pool: &ProviderPool,
        binding: &Arc<ProviderBinding>,
        body: &Body,
    ) -> Result<Self, Diagnostic> {
        let reporter = DiagnosticReporter::new(&body.address);
        let schema = pool
            .providers()
            .schema(&binding.package)
            .map_err(|failure| reporter.failed(&failure))?;
        let Some(action) = schema.actions.get(&*body.type_name) else {
            return Err(Diagnostic::error(
                "provider.type",
                format!(
                    "{}: the provider has no action {}",
                    body.address, body.type_name
                ),
            ));
        };

        let type_name = Arc::clone(&body.type_name);
        let body_type = Arc::new(BodyType::new(
            &action.block,
            Behaviour::new(&schema, action, None),
            Storage::State,
        ));
        Ok(Self {
            reporter,
            kind: body.kind,
            type_name,
            binding: Arc::clone(binding),
            schema,
            body_type,
            is_action: true,
            language: Language::default(),
            known_attributes: pool.known_attributes(),
            is_upgraded: false,
        }
        .hiding(body))
    }

    /// Keeps the secrets of a body out of all messages.
    pub(crate) fn hiding(mut self, body: &Body) -> Self {
        self.language = body.relations.language;
        self.hiding_value(
            &body.config,
            &marks::union([&body.sensitive, &body.ephemeral]),
        )
    }

    /// Keeps the secrets of a record's objects out of all messages, and notes whether the record
    /// has to be upgraded.
    pub(crate) fn hiding_record(mut self, record: Option<&Record>) -> Self {
        self.is_upgraded = record
            .and_then(|record| record.object.as_ref())
            .is_some_and(|object| object.schema_version < self.schema().version);
        let objects = record.into_iter().flat_map(Record::objects);
        for object in objects {
            if self.has_secrets() || !object.sensitive.is_empty() {
                let value = self.restore(object);
                self = self.hiding_value(&value, &object.sensitive);
            }
        }
        self
    }

    /// Keeps the marked parts of a value, and those that the schema marks, out of all messages.
    pub(crate) fn hiding_value(mut self, value: &Value, marks: &[Path]) -> Self {
        self.hide(value, &marks::union([marks, &self.sensitive(value)]));
        self
    }

    /// Keeps the parts of a value at these paths out of all messages.
    pub(crate) fn hide(&mut self, value: &Value, sensitive: &[Path]) {
        let own = type_schema(&self.schema, self.kind, &self.type_name, self.is_action);
        self.reporter
            .hide(value, sensitive, &[&own.block, &self.schema.provider]);
    }

    /// Makes the secrets of an upgraded object known to logs and recordings. Its record may have
    /// them under names that the schema no longer has.
    pub(crate) fn announce_secrets(&self, value: &Value) {
        if self.has_secrets() {
            let schemas = [&self.schema().block, &self.schema.provider];
            Secrets::default().add_parts(value, &self.sensitive(value), &schemas);
        }
    }

    /// Whether the schema marks anything in the type as sensitive or write-only.
    pub(crate) fn has_secrets(&self) -> bool {
        self.body_type.has_secrets || !self.schema().sensitive_rules.is_empty()
    }

    /// Whether the provider converts records of other types.
    pub(crate) fn converts_records(&self) -> bool {
        self.schema
            .terraform
            .as_ref()
            .is_some_and(|features| features.moves)
    }

    /// Whether an earlier release of the provider had this name for the type.
    pub(crate) fn was_named(&self, name: &str) -> bool {
        self.features()
            .former_names
            .iter()
            .any(|former| former == name)
    }

    /// The paths of the attributes whose defaults the schema states, as names joined by dots.
    pub(super) fn defaults(&self) -> impl Iterator<Item = &String> {
        let docs = self
            .schema
            .docs(Documented::Type(self.kind, &self.type_name));
        docs.into_iter()
            .flatten()
            .filter_map(|(path, docs)| docs.default.is_some().then_some(path))
    }

    /// The attributes that identify the real object, if the type declares any and they are known.
    /// Paths are normalised.
    pub(crate) fn identity(&self, object: &Value) -> Option<Vec<Value>> {
        let part = |name: &String| match object.attribute(name) {
            Value::String(path) if self.schema().is_path(name) => {
                let components = std::path::Path::new(path)
                    .components()
                    .filter(|component| *component != Component::CurDir);
                Value::string(components.collect::<PathBuf>().to_string_lossy())
            }
            other => other.clone(),
        };
        let identity: Vec<Value> = self.schema().identity.iter().map(part).collect();
        (identity.iter().all(|part| part.is_wholly_known())
            && identity.iter().any(|part| !part.is_null()))
        .then_some(identity)
    }

    /// The first part of the identity, if it is a string. Imports and containers refer to an object
    /// by it.
    pub(crate) fn primary_identity(&self, object: &Value) -> Option<String> {
        self.identity(object)?.first()?.as_str().map(str::to_owned)
    }

    pub(crate) fn address(&self) -> &Address {
        &self.reporter.address
    }

    /// The provider package, for messages.
    pub(crate) fn package(&self) -> &str {
        &self.binding.package
    }

    /// The schema of the type.
    pub(crate) fn schema(&self) -> &ResourceSchema {
        type_schema(&self.schema, self.kind, &self.type_name, self.is_action)
    }

    /// The optional behaviour that the type asks for.
    pub(crate) fn features(&self) -> &ResourceFeatures {
        static NONE: std::sync::LazyLock<ResourceFeatures> =
            std::sync::LazyLock::new(ResourceFeatures::default);
        if self.kind != Kind::Resource {
            return &NONE;
        }
        self.schema.features(&self.type_name).unwrap_or(&NONE)
    }

    /// Whether a planned object is the result of a dry run against the service.
    pub(crate) fn has_forecast(&self, planned: &Value) -> bool {
        let volatile = &self.schema().volatile;
        self.behaviour().plans_by_dry_run
            && !volatile.is_empty()
            && volatile
                .iter()
                .all(|name| !planned.attribute(name).is_unknown())
    }

    /// The attributes and blocks of the type.
    pub(crate) fn shape(&self) -> Shape<'_> {
        Shape::from(&self.schema().block)
    }

    /// The type of its objects.
    pub(crate) fn value_type(&self) -> &Type {
        &self.body_type.value
    }

    /// Whether the type or anything in it is deprecated, and pravo has to warn about that.
    pub(crate) fn deprecates(&self) -> bool {
        self.body_type.deprecates && !self.behaviour().reports_deprecations
    }

    /// How many reads and plans of this type may be in progress. Those of a bulk type share their
    /// calls.
    pub(crate) fn concurrency(&self, parallelism: usize) -> usize {
        if self.schema().bulk {
            parallelism.saturating_mul(crate::providers::batching::PER_CALL)
        } else {
            parallelism
        }
    }

    /// Whether its creates and updates may exceed the usual parallelism.
    pub(crate) fn has_independent_writes(&self) -> bool {
        self.body_type.has_independent_writes
    }

    pub(crate) fn storage(&self) -> Storage {
        self.body_type.storage
    }

    /// The templates for the keys that relate its objects to others.
    pub(crate) fn relations(&self) -> &[KeyTemplate] {
        &self.body_type.relations
    }

    pub(crate) fn declares(&self, relation: Relation) -> bool {
        self.relations().iter().any(|one| one.relation == relation)
    }

    /// Whether its objects are in a service, and the type says anything about how they relate to
    /// others.
    pub(crate) fn has_declarations(&self) -> bool {
        self.is_in_service() && (!self.relations().is_empty() || !self.schema().identity.is_empty())
    }

    /// Whether it is a resource whose object can affect others, and be affected by them.
    pub(crate) fn is_in_service(&self) -> bool {
        self.kind == Kind::Resource && self.storage() == Storage::Service
    }

    pub(crate) fn is_local_file(&self) -> bool {
        self.kind == Kind::Resource && self.storage() == Storage::LocalFile
    }

    /// Whether the code can restore all of an object, which is not the case for a random value or a
    /// key.
    pub(crate) fn is_disposable(&self) -> bool {
        self.is_local_file()
            || (self.storage() == Storage::State
                && ["terraform_data", "null_resource"].contains(&&*self.type_name))
    }

    /// Whether nothing is known about what its provider does besides the planned change. This looks
    /// at all types of the provider.
    pub(crate) fn has_unknown_effects(&self, providers: &dyn Providers) -> bool {
        let mut types = self.schema.type_names(Kind::Resource).into_iter();
        self.behaviour().relies_on_full_refresh
            && types.all(|name| {
                providers.type_facts(self.package(), name).relations == Relations::default()
            })
    }

    pub(super) fn bookkeeping(&self) -> &[&str] {
        self.body_type.bookkeeping
    }

    pub(crate) fn behaviour(&self) -> &Behaviour {
        &self.body_type.behaviour
    }

    /// Whether an object with this configuration becomes due as time passes, according to the
    /// schema.
    pub(crate) fn expires(&self, config: &Value) -> bool {
        self.schema().expires
            || (!self.behaviour().declares_expiry && self.body_type.renewal.applies(config))
    }

    /// The id of an object, if it has one that may be shown.
    pub(crate) fn id(&self, value: &Value) -> Option<String> {
        if self
            .shape()
            .attribute("id")
            .is_none_or(|attribute| attribute.sensitive)
        {
            return None;
        }
        let id = match value.attribute("id") {
            Value::String(text) => Some(text.clone()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        };
        id.filter(|id| !self.reporter.is_secret_id(id))
    }

    /// Paths of an object that the schema marks as sensitive.
    pub(crate) fn sensitive(&self, value: &Value) -> Vec<Path> {
        if self.has_secrets() {
            [
                sensitive_paths(self.shape(), value),
                self.schema().sensitive_by_rule(value),
            ]
            .concat()
        } else {
            Vec::new()
        }
    }

    /// Whether the schema marks the attribute at a path as sensitive, or any attribute that
    /// encloses it or is nested in it.
    pub(crate) fn is_sensitive(&self, path: &Path) -> bool {
        let mut shape = Some(self.shape());
        for step in path.steps() {
            let (PathStep::Attribute(name) | PathStep::Key(name), Some(current)) = (step, shape)
            else {
                continue;
            };
            if let Some(attribute) = current.attribute(name) {
                if attribute.sensitive {
                    return true;
                }
                shape = match &attribute.kind {
                    AttributeKind::Nested(_, attributes) => Some(attributes.into()),
                    AttributeKind::Type(_) => None,
                };
            } else if let Some(nested) = current.block(name) {
                shape = Some((&nested.block).into());
            }
        }
        shape.is_some_and(|shape| !path.steps().is_empty() && holds_secrets(shape, false))
    }
}
