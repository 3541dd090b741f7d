//! A provider: its types, its functions, and the function that builds its configured state.

use std::any::Any;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::rc::Rc;
use std::slice;

use pravo_model::provider::{
    ApplyRequest, CurrentObject, OpenedEphemeral, PlanRequest, PlannedObject, Reply, StoredObject,
};
use pravo_model::schema::{
    self, Block, BlockDocs, Documented, ProviderSchema, ResourceFeatures, ResourceSchema,
    SCHEMA_FORMAT, listing,
};
use pravo_model::{Type, Value};

use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};
use crate::function::FunctionDefinition;
use crate::list::List;
use crate::object::Object;
use crate::registered::{
    AnyDataSource, AnyEphemeral, AnyResource, ListLookup, ObjectLocation, ObjectLookup, Registered,
    RegisteredList,
};
use crate::resource::{DataSource, Ephemeral, Resource};

type Configure = Box<dyn Fn(&Value) -> Result<Box<dyn Any>>>;
type Validate = Box<dyn Fn(&Value) -> Diagnostics>;

/// The category of a type name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A resource.
    Managed,
    /// A data source.
    Data,
    /// An ephemeral resource.
    Ephemeral,
}

/// A provider whose configured state is `C`. Register its types, then pass it to
/// `export_provider!`.
pub struct Provider<C = ()> {
    server: Server,
    configuration: PhantomData<C>,
}

impl Provider<()> {
    /// Creates a provider that has no configuration.
    pub fn new(version: &str) -> Self {
        Self::with(
            version,
            Block::default(),
            Box::new(|_| Diagnostics::default()),
            Box::new(|_| Ok(Box::new(()))),
        )
    }
}

impl<C: 'static> Provider<C> {
    /// Creates a provider that builds its state `C` from a configuration `O`.
    pub fn configured<O: Object + 'static>(version: &str, configure: fn(O) -> Result<C>) -> Self {
        let (registered, schema) = Registered::<O>::new();
        let docs = registered.docs();
        let registered = Rc::new(registered);
        let checked = Rc::clone(&registered);
        let configure = move |config: &Value| -> Result<Box<dyn Any>> {
            Ok(Box::new(configure(registered.decode_config(config)?)?))
        };
        let mut provider = Self::with(
            version,
            schema.block,
            Box::new(move |config| checked.check_fields(config)),
            Box::new(configure),
        );
        provider
            .server
            .schema
            .set_docs(Documented::Configuration, docs);
        provider
    }

    fn with(version: &str, provider: Block, validate: Validate, configure: Configure) -> Self {
        let schema = ProviderSchema {
            format: SCHEMA_FORMAT,
            version: version.to_owned(),
            provider,
            ..ProviderSchema::default()
        };
        let server = Server {
            schema,
            resources: BTreeMap::new(),
            data_sources: BTreeMap::new(),
            ephemerals: BTreeMap::new(),
            functions: BTreeMap::new(),
            needs_network: false,
            validate,
            configure,
        };
        Self {
            server,
            configuration: PhantomData,
        }
    }

    /// Registers a resource.
    #[must_use]
    pub fn resource<R: Resource<Configuration = C>>(mut self) -> Self {
        let (registered, mut schema) = Registered::<R>::named();
        R::schema(&mut schema);
        self.server
            .schema
            .resources
            .insert(R::NAME.to_owned(), schema);
        let mut features = ResourceFeatures::default();
        features.former_names = R::FORMER_NAMES.iter().map(ToString::to_string).collect();
        features.confirms_create = R::CONFIRMS_CREATE;
        features.user_timeouts = R::USER_TIMEOUTS;
        R::features(&mut features);
        self.server.schema.set_features(R::NAME, features);
        self.server.schema.set_docs(
            Documented::Type(schema::Kind::Resource, R::NAME),
            registered.docs(),
        );
        if let Some(form) = R::IMPORT_ID {
            self.server.schema.set_import_id(R::NAME, form);
        }
        self.server.resources.insert(R::NAME, Box::new(registered));
        self
    }

    /// Registers a resource, and lets `pravo query` list its objects.
    #[must_use]
    pub fn list<R: List<Configuration = C>>(mut self) -> Self {
        let (list, filter) = RegisteredList::<R>::new();
        self.server.schema.lists.insert(R::NAME.to_owned(), filter);
        self.server
            .data_sources
            .insert(listing::name(R::NAME), Box::new(list));
        self.resource::<R>()
    }

    /// Registers a data source.
    #[must_use]
    pub fn data_source<D: DataSource<Configuration = C>>(mut self) -> Self {
        let (registered, mut schema) = Registered::<D>::named();
        D::schema(&mut schema);
        if D::PURE {
            self.server.schema.set_pure(D::NAME);
        }
        let docs = registered.docs();
        self.with_data_source(D::NAME, Box::new(registered), schema, docs)
    }

    /// Registers a data source with the name and the attributes of a resource type. Its arguments
    /// are the attributes marked `identity`, and [`Resource::read`] supplies the others.
    #[must_use]
    pub fn data_source_of<R: Resource<Configuration = C>>(self) -> Self {
        let (lookup, schema) = ObjectLookup::<R>::new();
        let docs = lookup.docs();
        self.with_data_source(R::NAME, Box::new(lookup), schema, docs)
    }

    /// Registers a data source called `name` for the list of a resource type. Its arguments are
    /// those of the list's filter, and its attribute `items` has the objects.
    #[must_use]
    pub fn list_data_source_of<R: List<Configuration = C>>(self, name: &str) -> Self {
        let (lookup, schema) = ListLookup::<R>::new();
        let docs = lookup.docs();
        self.with_data_source(name, Box::new(lookup), schema, docs)
    }

    fn with_data_source(
        mut self,
        name: &str,
        data_source: Box<dyn AnyDataSource>,
        schema: ResourceSchema,
        docs: BlockDocs,
    ) -> Self {
        let server = &mut self.server;
        server.schema.data_sources.insert(name.to_owned(), schema);
        server
            .schema
            .set_docs(Documented::Type(schema::Kind::Data, name), docs);
        server.data_sources.insert(name.to_owned(), data_source);
        self
    }

    /// Registers an ephemeral resource.
    #[must_use]
    pub fn ephemeral<E: Ephemeral<Configuration = C>>(mut self) -> Self {
        let (registered, schema) = Registered::<E>::named();
        self.server
            .schema
            .ephemerals
            .insert(E::NAME.to_owned(), schema);
        self.server.schema.set_docs(
            Documented::Type(schema::Kind::Ephemeral, E::NAME),
            registered.docs(),
        );
        self.server.ephemerals.insert(E::NAME, Box::new(registered));
        self
    }

    /// Registers a function.
    #[must_use]
    pub fn function(mut self, definition: FunctionDefinition) -> Self {
        self.server
            .schema
            .functions
            .insert(definition.name.to_owned(), definition.schema.clone());
        self.server.functions.insert(definition.name, definition);
        self
    }

    /// Keeps the choices and ranges of the types registered so far out of the schema. The bundled
    /// providers use this, because they have to reject a value with the same error as Terraform's
    /// provider of the same name, and CUE would reject it first.
    #[doc(hidden)]
    #[must_use]
    pub fn without_allowed_values(mut self) -> Self {
        self.server.schema.remove_allowed_values();
        self
    }

    /// Takes note of the `needs` in `export_provider!`. pravo itself rejects invalid ones.
    #[doc(hidden)]
    #[must_use]
    pub fn needing(mut self, needs: &str) -> Self {
        let needs: serde_json::Value = serde_json::from_str(needs).unwrap_or_default();
        self.server.needs_network = needs.pointer("/net/0").is_some();
        self
    }

    /// Converts the provider to the form that the host calls.
    pub fn serve(self) -> Server {
        #[cfg(feature = "log")]
        crate::host::log_records::forward();
        #[cfg(feature = "tracing")]
        crate::host::tracing_events::forward();

        self.server
    }
}

/// A provider as the host calls it: type names and values in, values and diagnostics out.
pub struct Server {
    schema: ProviderSchema,
    resources: BTreeMap<&'static str, Box<dyn AnyResource>>,
    data_sources: BTreeMap<String, Box<dyn AnyDataSource>>,
    ephemerals: BTreeMap<&'static str, Box<dyn AnyEphemeral>>,
    functions: BTreeMap<&'static str, FunctionDefinition>,
    needs_network: bool,
    validate: Validate,
    configure: Configure,
}

/// The provider's configured state.
pub struct Configured(Box<dyn Any>);

fn missing<T>(what: &str, name: &str) -> Reply<T> {
    let problem = Diagnostic::error(
        format!("No such {what}"),
        format!("The provider has no {what} {name:?}."),
    );
    Reply {
        value: None,
        diagnostics: vec![problem],
    }
}

/// The reply to a call with one object.
pub(crate) fn only_reply<T>(mut replies: Vec<Reply<T>>) -> Reply<T> {
    replies.pop().unwrap_or(Reply {
        value: None,
        diagnostics: Vec::new(),
    })
}

impl Server {
    /// The provider's schema.
    pub fn schema(&self) -> &ProviderSchema {
        &self.schema
    }

    /// The object type for a type name, or [`None`] if there is no such type.
    pub fn object_type(&self, kind: Kind, type_name: &str) -> Option<&Type> {
        match kind {
            Kind::Managed => self
                .resources
                .get(type_name)
                .map(|resource| resource.kind()),
            Kind::Data => self.data_sources.get(type_name).map(|data| data.kind()),
            Kind::Ephemeral => self
                .ephemerals
                .get(type_name)
                .map(|ephemeral| ephemeral.kind()),
        }
    }

    /// Validates the provider's own configuration.
    pub fn validate_provider(&self, config: &Value) -> Vec<Diagnostic> {
        (self.validate)(config).0
    }

    /// Validates the configuration of a resource, data source or ephemeral resource.
    pub fn validate(&self, kind: Kind, type_name: &str, config: &Value) -> Vec<Diagnostic> {
        let diagnostics = match kind {
            Kind::Managed => self
                .resources
                .get(type_name)
                .map(|resource| resource.validate(config)),
            Kind::Data => self
                .data_sources
                .get(type_name)
                .map(|data| data.validate(config)),
            Kind::Ephemeral => self
                .ephemerals
                .get(type_name)
                .map(|ephemeral| ephemeral.validate(config)),
        };
        diagnostics.map_or_else(
            || missing::<()>("type", type_name).diagnostics,
            |diagnostics| diagnostics.0,
        )
    }

    /// Upgrades a stored object to the current schema version.
    pub fn upgrade(&self, stored: &StoredObject) -> Reply<Value> {
        match self.resources.get(stored.type_name.as_str()) {
            Some(resource) => resource.upgrade(stored.version, &stored.json),
            None => missing("resource", &stored.type_name),
        }
    }

    /// Calls a function.
    pub fn call_function(&self, name: &str, arguments: &[Value]) -> Reply<Value> {
        let Some(function) = self.functions.get(name) else {
            return missing("function", name);
        };
        match (function.call)(arguments) {
            Ok(value) => Reply::of(value),
            Err(error) => Reply {
                value: None,
                diagnostics: Diagnostics::from(error).0,
            },
        }
    }

    /// Builds the configured state.
    pub fn configure(&self, config: &Value) -> Reply<Configured> {
        match (self.configure)(config) {
            Ok(state) => Reply::of(Configured(state)),
            Err(problems) => Reply {
                value: None,
                diagnostics: problems.0,
            },
        }
    }

    /// Reads an object.
    pub fn read(
        &self,
        configured: &Configured,
        type_name: &str,
        object: &CurrentObject,
    ) -> Reply<CurrentObject> {
        only_reply(self.read_all(configured, type_name, slice::from_ref(object)))
    }

    /// Reads objects of one type.
    pub fn read_all(
        &self,
        configured: &Configured,
        type_name: &str,
        objects: &[CurrentObject],
    ) -> Vec<Reply<CurrentObject>> {
        match self.resources.get(type_name) {
            Some(resource) => resource.read(objects, &*configured.0),
            None => vec![missing("resource", type_name); objects.len()],
        }
    }

    /// Plans a resource without the hooks that take a context.
    pub fn plan(&self, type_name: &str, request: &PlanRequest) -> Reply<PlannedObject> {
        self.resources.get(type_name).map_or_else(
            || missing("resource", type_name),
            |resource| only_reply(resource.plan(slice::from_ref(request), None)),
        )
    }

    /// Plans resources of one type.
    pub fn plan_all(
        &self,
        configured: &Configured,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Vec<Reply<PlannedObject>> {
        match self.resources.get(type_name) {
            Some(resource) => resource.plan(requests, Some(&*configured.0)),
            None => vec![missing("resource", type_name); requests.len()],
        }
    }

    /// Creates, updates or deletes.
    pub fn apply(
        &self,
        configured: &Configured,
        type_name: &str,
        request: &ApplyRequest,
    ) -> Reply<CurrentObject> {
        let is_local = self
            .schema
            .features(type_name)
            .is_some_and(|features| features.self_contained || features.local_file);
        let location = if self.needs_network && !is_local {
            ObjectLocation::Service
        } else {
            ObjectLocation::Local
        };
        self.resources.get(type_name).map_or_else(
            || missing("resource", type_name),
            |resource| resource.apply(request, &*configured.0, location),
        )
    }

    /// Imports an existing object.
    pub fn import(
        &self,
        configured: &Configured,
        type_name: &str,
        id: &str,
    ) -> Reply<CurrentObject> {
        self.resources.get(type_name).map_or_else(
            || missing("resource", type_name),
            |resource| resource.import(id, &*configured.0),
        )
    }

    /// Reads a data source.
    pub fn read_data(
        &self,
        configured: &Configured,
        type_name: &str,
        config: &Value,
    ) -> Reply<Value> {
        self.data_sources.get(type_name).map_or_else(
            || missing("data source", type_name),
            |data| data.read(config, &*configured.0),
        )
    }

    /// Opens an ephemeral resource.
    pub fn open(
        &self,
        configured: &Configured,
        type_name: &str,
        config: &Value,
    ) -> Reply<OpenedEphemeral> {
        self.ephemerals.get(type_name).map_or_else(
            || missing("ephemeral", type_name),
            |ephemeral| ephemeral.open(config, &*configured.0),
        )
    }

    /// Renews an ephemeral resource.
    pub fn renew(
        &self,
        configured: &Configured,
        type_name: &str,
        private: &[u8],
    ) -> Reply<OpenedEphemeral> {
        self.ephemerals.get(type_name).map_or_else(
            || missing("ephemeral", type_name),
            |ephemeral| ephemeral.renew(private, &*configured.0),
        )
    }

    /// Closes an ephemeral resource.
    pub fn close(&self, configured: &Configured, type_name: &str, private: &[u8]) -> Reply<()> {
        self.ephemerals.get(type_name).map_or_else(
            || missing("ephemeral", type_name),
            |ephemeral| ephemeral.close(private, &*configured.0),
        )
    }
}
