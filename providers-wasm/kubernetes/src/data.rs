//! The data sources.

use pravo_sdk::schema::ResourceSchema;
use pravo_sdk::{Attr, Context, DataSource, Problem, Result, Value, http};

use crate::api::{self, Api};
use crate::id::is_name;
use crate::kind::Kind;
use crate::manifest::stored_form;
use crate::secrets::{self, check_sensitive};

fn check_name(name: &str) -> std::result::Result<(), Problem> {
    if is_name(name) {
        Ok(())
    } else {
        Err(Problem::new(
            "Malformed name",
            "A name cannot be empty or contain / or %.",
        ))
    }
}

/// Reads one object from the cluster.
#[derive(DataSource)]
#[pravo(name = "kubernetes_object")]
pub struct ObjectDataSource {
    /// The API version, such as `v1` or `apps/v1`.
    #[pravo(required)]
    api_version: String,
    /// The kind, such as `ConfigMap`.
    #[pravo(required)]
    kind: String,
    /// The object's name.
    #[pravo(required, validate = |name: &String| check_name(name))]
    name: String,
    /// The namespace. Defaults to the provider's.
    #[pravo(optional, validate = |name: &String| check_name(name))]
    namespace: Option<String>,
    /// Paths in the object to treat as sensitive, like the values of a Secret.
    #[pravo(optional, validate = |paths: &Vec<String>| check_sensitive(paths))]
    sensitive: Option<Vec<String>>,
    /// The object as the server returns it.
    #[pravo(computed)]
    object: Value,
}

impl DataSource for ObjectDataSource {
    type Configuration = Api;

    fn schema(schema: &mut ResourceSchema) {
        schema.sensitive_rules = secrets::rules(&["object"]);
    }

    fn read(config: Self, context: &Context<'_, Api>) -> Result<Self> {
        let api = context.configuration;
        api.discovered.mark_outdated();
        let kind = api
            .kind(&config.api_version, &config.kind)
            .map_err(|error| {
                error.describe(
                    "read",
                    &format!("{}/{}", config.kind, config.name),
                    &api.server,
                )
            })?;
        let target = api.target(kind, config.namespace.as_deref(), &config.name);
        let object = api::object(http::Request::get(api.url(&target)).send()).and_then(stored_form);
        Ok(Self {
            object: object
                .map_err(|error| error.describe("read", &target.id.to_string(), &api.server))?,
            ..config
        })
    }
}

/// Lists the objects of a kind.
#[derive(DataSource)]
#[pravo(name = "kubernetes_objects")]
pub struct ObjectListDataSource {
    /// The API version, such as `v1` or `apps/v1`.
    #[pravo(required)]
    api_version: String,
    /// The kind, such as `ConfigMap`.
    #[pravo(required)]
    kind: String,
    /// The namespace, or `*` for all namespaces. Defaults to the provider's.
    #[pravo(optional, validate = |name: &String| check_name(name))]
    namespace: Option<String>,
    /// A label selector, such as `app=web,tier!=cache`.
    #[pravo(optional)]
    label_selector: Option<String>,
    /// A field selector, such as `status.phase=Running`.
    #[pravo(optional)]
    field_selector: Option<String>,
    /// Paths in each object to treat as sensitive, like the values of a Secret.
    #[pravo(optional, validate = |paths: &Vec<String>| check_sensitive(paths))]
    sensitive: Option<Vec<String>>,
    /// The objects as the server returns them.
    #[pravo(computed)]
    objects: Value,
}

impl DataSource for ObjectListDataSource {
    type Configuration = Api;

    fn schema(schema: &mut ResourceSchema) {
        schema.sensitive_rules = secrets::rules(&["objects.*"]);
    }

    fn read(config: Self, context: &Context<'_, Api>) -> Result<Self> {
        let api = context.configuration;
        api.discovered.mark_outdated();
        let namespace = Some(config.namespace.as_deref().unwrap_or(&api.namespace))
            .filter(|namespace| *namespace != "*");
        let labels = config.label_selector.as_deref().unwrap_or_default();
        let fields = config.field_selector.as_deref().unwrap_or_default();
        let objects = api
            .kind(&config.api_version, &config.kind)
            .and_then(|kind| {
                api.list(&kind, namespace, labels, fields)?
                    .into_iter()
                    .map(stored_form)
                    .collect()
            });
        Ok(Self {
            objects: Value::List(
                objects.map_err(|error| error.describe("list", &config.kind, &api.server))?,
            ),
            ..config
        })
    }
}

/// Identifies the cluster. pravo stores the result with every record.
#[derive(DataSource)]
#[pravo(name = "kubernetes_cluster")]
pub struct Cluster {
    /// The UID of the namespace `kube-system`, or null if the user may not read it.
    #[pravo(computed)]
    id: Attr<String>,
}

impl DataSource for Cluster {
    type Configuration = Api;

    fn read(_: Self, context: &Context<'_, Api>) -> Result<Self> {
        let api = context.configuration;
        let namespaces = Kind {
            api_version: "v1".to_owned(),
            kind: "Namespace".to_owned(),
            plural: "namespaces".to_owned(),
            namespaced: false,
            has_status: true,
            has_scale: false,
        };
        let live = match api.get(&api.target(namespaces, None, "kube-system")) {
            Err(error) if error.code() == Some(403) => None,
            outcome => {
                outcome.map_err(|error| error.describe("identify", "the cluster", &api.server))?
            }
        };
        let uid = live
            .as_ref()
            .and_then(|live| live["metadata"]["uid"].as_str());
        Ok(Self {
            id: uid.map(str::to_owned).map_or(Attr::Null, Attr::from),
        })
    }
}
