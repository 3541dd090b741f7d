//! Lists the existing objects of a type, whether or not they are in the state. Writes nothing.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_diag::{Diagnostic, Message, Subcommand, message};
use pravo_model::provider::{ListRequest, ListedObject};
use pravo_model::schema::ProviderSchema;
use pravo_model::specification::{Instance, Kind};
use pravo_model::state::{StateError, StateView};
use pravo_model::{Address, Type, Value, json};

use crate::bodies::schema_check::check_config;
use crate::diagnostics::{CallPhase, Failed};
use crate::engine::Engine;
use crate::front_end::provider_configs::{ProviderSurvey, ProviderSurveyResult};
use crate::front_end::survey::SurveyItem;
use crate::providers::pool::ProviderPool;
use crate::providers::services::RunServices;
use crate::providers::subject::Subject;
use crate::records::{LoadRecords, Record};
use crate::run::failure::Failure;
use crate::run::observer::Silent;

/// The arguments of [`Engine::query`].
struct QueryRun<'a> {
    engine: &'a Engine<'a>,
    state: &'a dyn StateView,
    type_name: &'a str,
    instance: Option<&'a Address>,
    list: ListRequest,
}

/// What a provider listed.
#[derive(Debug)]
pub struct Listing {
    /// The instance that was asked.
    pub instance: Address,
    /// A schema that has the type.
    pub schema: Arc<ProviderSchema>,
    /// The objects, each with the address of its record if it has one.
    pub objects: Vec<(ListedObject, Option<Address>)>,
    /// Warnings from the provider.
    pub warnings: Vec<Diagnostic>,
}

impl Engine<'_> {
    /// Lists the objects of a resource type. `instance` is needed if several provider instances
    /// have that type. If `list` asks for the objects, they are returned as configurations whenever
    /// the provider can derive one.
    ///
    /// # Errors
    /// If the specification is invalid, there is not exactly one instance that can list the type,
    /// or the provider fails.
    pub async fn query(
        &self,
        state: &dyn StateView,
        type_name: &str,
        instance: Option<&Address>,
        list: ListRequest,
    ) -> Result<Listing, Failure> {
        let request = QueryRun {
            engine: self,
            state,
            type_name,
            instance,
            list,
        };
        let services = RunServices::new(&request.engine.providers, &(Arc::new(Silent) as _));
        let listing = run(&request, &services).await;
        let warnings = services.ephemerals.close().await;
        listing.map(|listing| Listing {
            warnings: [listing.warnings, warnings].concat(),
            ..listing
        })
    }
}

/// Configures the providers, lists the objects, and pairs each object with its record.
async fn run(request: &QueryRun<'_>, services: &RunServices) -> Result<Listing, Failure> {
    let configuring = ProviderSurvey::new(request.engine.front_end, request.state, services);
    let mut specification = configuring.start()?;
    let collect = |instances: &mut Vec<_>, found| {
        if let SurveyItem::Instance(instance) = found {
            instances.push(instance);
        }
    };
    let ProviderSurveyResult {
        found: instances,
        warnings: mut diagnostics,
        ..
    } = configuring.run(&mut specification, collect).await?;

    let failure = |diagnostics| Failure::new(diagnostics, specification.sources().clone());
    let (instance, schema) = choose_instance(request, &instances)
        .map_err(|error| failure([&[error], diagnostics.as_slice()].concat()))?;
    let subject = Subject::new(
        &services.pool,
        &Arc::new(instance.binding.clone()),
        Kind::Resource,
        &request.type_name.into(),
        &instance.address,
    );
    let recognition = Recognition::of(subject.map_err(|error| failure(vec![error]))?);

    let Ok(objects) = list(
        request,
        &services.pool,
        &instance,
        &schema,
        &recognition,
        &mut diagnostics,
    )
    .await
    else {
        return Err(failure(diagnostics));
    };

    let managed = managed_objects(request, &instance, &instances, &recognition)?;
    let objects = objects.into_iter().map(|object| {
        let address = managed.get(&recognition.of_listed(&object)?).cloned();
        Ok((object, address))
    });
    let objects: Result<_, Diagnostic> = objects.collect();
    Ok(Listing {
        instance: instance.address,
        schema,
        objects: objects.map_err(|error| failure(vec![error]))?,
        warnings: diagnostics,
    })
}

/// Whether two instances reach the same objects, as an instance and its copy in a module do.
fn are_alike(one: &Instance, other: &Instance) -> bool {
    (&one.binding, &one.config) == (&other.binding, &other.config)
}

/// Chooses the instance to ask, and returns it with its schema. Fails unless exactly one instance
/// can list the type. Of several instances that are alike, the outermost stands for all.
fn choose_instance(
    request: &QueryRun<'_>,
    instances: &[Instance],
) -> Result<(Instance, Arc<ProviderSchema>), Diagnostic> {
    let type_name = request.type_name;
    let refuse = |summary: String, help: Message| {
        Err(Diagnostic::error("query.instance", summary).with_help(help))
    };

    let mut found: Vec<(Instance, _)> = Vec::new();
    let mut instances: Vec<_> = instances.iter().collect();
    instances.sort_by_cached_key(|one| (one.address.segments().len(), one.address.clone()));
    for instance in instances.into_iter().filter(|instance| {
        request
            .instance
            .is_none_or(|address| *address == instance.address)
    }) {
        let schema = request
            .engine
            .providers
            .schema(&instance.binding.package)
            .map_err(crate::providers::instances::unavailable)?;
        if schema.get(Kind::Resource, type_name).is_some()
            && found.iter().all(|(other, _)| !are_alike(instance, other))
        {
            found.push((instance.clone(), schema));
        }
    }

    if found.len() > 1 {
        let names: Vec<&str> = found
            .iter()
            .map(|(instance, _)| instance.address.as_str())
            .collect();
        return refuse(
            format!(
                "several provider instances have {type_name}: {}",
                names.join(", ")
            ),
            "choose one with --provider".into(),
        );
    }
    let Some((instance, schema)) = found.pop() else {
        let at = request
            .instance
            .map(|address| format!(" at {address}"))
            .unwrap_or_default();
        return refuse(
            format!("no provider instance{at} has the resource type {type_name}"),
            message!(
                "{} lists the types",
                Subcommand::ProviderDocs.with_word("PACKAGE")
            ),
        );
    };

    if !schema.lists.contains_key(type_name) {
        let help =
            "try a newer version of the provider, or use $import if you know the object's id"
                .into();
        return refuse(
            format!(
                "{} {} cannot list {type_name}",
                instance.binding.package, schema.version
            ),
            help,
        );
    }
    if !instance.config.is_wholly_known() {
        return refuse(
            format!("the configuration of {} is not known yet", instance.address),
            "apply the resources that it depends on first".into(),
        );
    }
    Ok((instance, schema))
}

/// Checks the filter and has the provider list the objects. Each object's value is replaced with
/// its configuration if the provider can derive one.
async fn list(
    request: &QueryRun<'_>,
    pool: &ProviderPool,
    instance: &Instance,
    schema: &ProviderSchema,
    recognition: &Recognition,
    diagnostics: &mut Vec<Diagnostic>,
) -> Result<Vec<ListedObject>, Failed> {
    let type_name = request.type_name;
    let package = &instance.binding.package;
    let problems = schema
        .lists
        .get(type_name)
        .map(|filter| check_config((&filter.block).into(), &request.list.config))
        .unwrap_or_default();
    if !problems.is_empty() {
        diagnostics.extend(problems.iter().map(|problem| {
            Diagnostic::error(
                "query.filter",
                format!("the filter of {type_name}: {}", problem.message),
            )
        }));
        return Err(Failed);
    }

    let slot = crate::providers::instances::slot_of(pool, instance);
    let provider = pool.get(&slot, diagnostics).await?;
    let mut list = request.list.clone();
    list.include_objects |= matches!(recognition, Recognition::Attributes(_));
    let mut objects = slot.reporter.required(
        package,
        CallPhase::Read,
        "listed",
        provider.list(type_name, &list).await,
        diagnostics,
    )?;

    for object in objects.iter_mut().filter(|object| !object.value.is_null()) {
        if let Some(config) = slot
            .reporter
            .optional(
                CallPhase::Read,
                provider.generate_config(type_name, &object.value).await,
                diagnostics,
            )?
            .flatten()
        {
            object.value = config;
        }
    }
    Ok(objects)
}

/// The addresses of the type's records, by their identities.
fn managed_objects(
    request: &QueryRun<'_>,
    instance: &Instance,
    instances: &[Instance],
    recognition: &Recognition,
) -> Result<HashMap<Value, Address>, StateError> {
    let alike = instances.iter().filter(|other| are_alike(instance, other));
    let alike: HashSet<_> = alike.map(|other| &other.address).collect();
    let entry = |record: Record| Some((recognition.of_record(&record, &alike)?, record.address));
    let records = request.state.load_all()?.into_iter();
    Ok(records
        .filter(|record| {
            // A data source may have the name of the type, but does not manage its object.
            record.head.kind == Kind::Resource
                && record.type_name == request.type_name
                && record.binding.package == instance.binding.package
        })
        .filter_map(entry)
        .collect())
}

/// What a listed object has in common with its record.
enum Recognition {
    /// An identity of this type, which Terraform's providers keep apart from the attributes.
    Identity(Type),
    /// The attributes that the type declares as its identity.
    Attributes(Box<Subject>),
}

impl Recognition {
    fn of(subject: Subject) -> Self {
        match &subject.schema().identity_schema {
            Some(identity) => Self::Identity(identity.block.value_type()),
            None => Self::Attributes(Box::new(subject)),
        }
    }

    /// The identity of a listed object, to be compared with [`Self::of_record`].
    fn of_listed(&self, object: &ListedObject) -> Result<Value, Diagnostic> {
        let Self::Attributes(subject) = self else {
            return Ok(object.identity.clone());
        };
        subject
            .identity(&object.value)
            .map(Value::List)
            .ok_or_else(|| {
                Diagnostic::error(
                    "query.identity",
                    format!(
                        "{} has listed a {} without an identity",
                        subject.binding.package, subject.type_name
                    ),
                )
                .with_detail("pravo cannot tell whether it already manages that object")
                .with_help(
                    "the provider has to mark attributes as `identity`, and set them in its list",
                )
            })
    }

    /// The identity of a record's object, or `None` if it cannot be one of the objects that the
    /// `instances` list.
    fn of_record(&self, record: &Record, instances: &HashSet<&Address>) -> Option<Value> {
        let object = record.object.as_ref()?;
        match self {
            Self::Identity(kind) => json::decode_bytes(&object.handle.identity()?.json, kind).ok(),
            // Attributes do not name the server, and another one may have the same IDs.
            Self::Attributes(_) if !instances.contains(&record.instance) => None,
            Self::Attributes(subject) => {
                subject.identity(&subject.restore(object)).map(Value::List)
            }
        }
    }
}
