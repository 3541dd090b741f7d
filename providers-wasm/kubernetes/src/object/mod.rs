//! The resource `kubernetes_object`.

mod apply;
mod claim;
mod delete;
mod jobs;
mod leftovers;
mod order;
mod plan;
mod prerequisites;
mod read;
mod replace;
mod settle;

use std::time::Duration;

use pravo_sdk::schema::{ResourceFeatures, ResourceSchema};
use pravo_sdk::{Attr, Diagnostic, DiagnosticExt, Diagnostics, Plan, Problem, Resource, Result, Value, http, validators};

use crate::api::{self, Api, Target};
use crate::error::{self, Error};
use crate::id::Id;
use crate::kind::Kind;
use crate::manifest::{contents, text};
use crate::ready::{Awaited, ROLLED_OUT};
use crate::secrets::{self, check_sensitive};
use crate::validate::validate;

type Context<'a> = pravo_sdk::Context<'a, Api>;

const DEFAULT_TIMEOUT: Duration = Duration::from_mins(10);
const MAX_TIMEOUT: Duration = Duration::from_hours(6);

/// Any Kubernetes object, managed with server-side apply.
#[derive(Clone, Default, Resource)]
#[pravo(name = "kubernetes_object", bulk, plans_delete, timeout = "7h")]
pub struct Object {
    /// The fields to set, including `apiVersion`, `kind` and `metadata.name`.
    #[pravo(required)]
    manifest: Value,
    /// Whether to take over fields that another manager has set to different values.
    #[pravo(optional)]
    force: Attr<bool>,
    /// What the apply waits for.
    #[pravo(optional)]
    wait: Attr<Awaited>,
    /// How long to wait for `wait` to be satisfied, and for a deletion to finish. Defaults to `10m`.
    #[pravo(optional, validate = |text: &String| timeout(text).map(drop))]
    timeout: Attr<String>,
    /// How a deletion treats the object's dependents: `Background` (the default), `Foreground` or `Orphan`.
    #[pravo(optional, validate = validators::one_of(&["Background", "Foreground", "Orphan"]))]
    deletion: Attr<String>,
    /// Whether the object stays in the cluster when the resource is removed or destroyed. Defaults to `true` if the manifest has the annotation
    /// `helm.sh/resource-policy: keep`.
    #[pravo(optional)]
    keep: Attr<bool>,
    /// Paths to treat as sensitive, like the values of a Secret. For example, `spec.users[*].password`.
    #[pravo(optional, validate = |paths: &Vec<String>| check_sensitive(paths))]
    sensitive: Attr<Vec<String>>,
    /// `Kind[.group]/[namespace/]name`, the form that `$import` expects.
    #[pravo(computed)]
    id: Attr<String>,
    /// The object as the server returns it, with defaults and `status`. In a plan, this is the result of the dry run.
    #[pravo(computed)]
    object: Value,
    /// If the plan could not do a dry run, the reason why.
    #[pravo(computed)]
    unchecked: Attr<String>,
    /// In a plan, the fields that `--force-conflicts` takes over from other managers.
    #[pravo(computed)]
    conflicts: Attr<Vec<String>>,
    /// In a plan, the ID of the namespace or CustomResourceDefinition that must be applied first.
    #[pravo(computed)]
    prerequisite: Attr<String>,
    /// For a namespace or CustomResourceDefinition, a pattern for the IDs of the objects that are deleted with it.
    #[pravo(computed)]
    contains: Attr<String>,
}

fn timeout(text: &str) -> std::result::Result<Duration, Problem> {
    let timeout = humantime::parse_duration(text).ok().filter(|timeout| *timeout <= MAX_TIMEOUT);
    timeout.ok_or_else(|| Problem::new("Malformed timeout", "Use a duration of up to 6h, such as 90s or 15m."))
}

impl Object {
    fn field(&self, fields: &[&str]) -> &str {
        text(&self.manifest, fields).unwrap_or_default()
    }

    fn parsed_id(&self) -> Option<Id> {
        Id::parse(self.id.known()?)
    }

    fn uid(&self) -> Option<&str> {
        text(&self.object, &["metadata", "uid"])
    }

    fn is_forced(&self) -> bool {
        self.force == Attr::from(true)
    }

    fn timeout(&self) -> Duration {
        self.timeout.known().and_then(|text| timeout(text).ok()).unwrap_or(DEFAULT_TIMEOUT)
    }

    /// Where to apply the manifest. If it has no namespace, it stays in that of `before`, even if the context's namespace has
    /// changed.
    fn destination(&self, api: &Api, before: Option<Id>) -> error::Result<Target> {
        Ok(self.target(api.kind_to_apply(self.field(&["apiVersion"]), self.field(&["kind"]))?, api, before))
    }

    fn destination_in_any_version(&self, api: &Api, before: Option<Id>) -> error::Result<Target> {
        Ok(self.target(api.kind_in_any_version(self.field(&["apiVersion"]), self.field(&["kind"]))?, api, before))
    }

    fn target(&self, kind: Kind, api: &Api, before: Option<Id>) -> Target {
        let before = before.and_then(|id| id.namespace);
        api.target(kind, text(&self.manifest, &["metadata", "namespace"]).or(before.as_deref()), self.field(&["metadata", "name"]))
    }

    /// Where the recorded object is. An interrupted create has no id if it was planned before its kind existed.
    fn location(&self, api: &Api) -> error::Result<Target> {
        let Some(id) = self.parsed_id() else { return self.destination_in_any_version(api, None) };
        Ok(api.target(api.kind_in_any_version(self.field(&["apiVersion"]), &id.kind)?, id.namespace.as_deref(), &id.name))
    }

    /// Derives `contains` from the object or, in a plan, from the manifest.
    fn note_contents(&mut self) {
        self.contains = contents(&self.object).or_else(|| contents(&self.manifest)).map_or(Attr::Null, Attr::from);
    }

    fn title(&self) -> String {
        let parts = [&["kind"][..], &["metadata", "namespace"], &["metadata", "name"]].map(|fields| text(&self.manifest, fields));
        self.id.known().cloned().unwrap_or_else(|| parts.into_iter().flatten().collect::<Vec<_>>().join("/"))
    }

    fn redact(&self, message: &str) -> String {
        secrets::redact(message, &pravo_sdk::Object::to_value(self))
    }

    /// The warnings in a server response.
    fn warnings(&self, outcome: &http::Result<http::Response>) -> Vec<Diagnostic> {
        outcome.iter().flat_map(api::warnings).map(|warning| Diagnostic::warning(self.redact(&warning), "")).collect()
    }

    fn failure(&self, verb: &str, error: &Error, api: &Api) -> Diagnostic {
        let described = error.describe(verb, &self.title(), &api.server);
        Diagnostic { detail: self.redact(&described.detail), ..described }
    }
}

impl Resource for Object {
    type Configuration = Api;

    fn schema(schema: &mut ResourceSchema) {
        schema.identity = vec!["id".to_owned()];
        schema.repeatable = true;
        schema.volatile = vec!["object".into(), "unchecked".into(), "conflicts".into(), "prerequisite".into(), "contains".into()];
        schema.contains = Some("contains".into());
        schema.prerequisite = Some("prerequisite".into());
        schema.exclusive = true;
        schema.findable = true;
        schema.sensitive_rules = secrets::rules(&["manifest", "object"]);
    }

    fn features(features: &mut ResourceFeatures) {
        features.identifies_objects = true;
        features.conflicts = Some("conflicts".into());
        features.deletion_settings = vec!["deletion".into(), "keep".into(), "timeout".into()];
        features.may_keep = true;
        order::declare(features);
    }

    fn is_kept(recorded: &Self) -> bool {
        delete::is_kept(recorded)
    }

    fn plan(plan: &mut Plan<Self>) {
        jobs::check_hook(plan);
    }

    fn plan_delete(recorded: &Self, context: &Context) -> Result<()> {
        delete::plan(recorded, context)
    }

    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        diagnostics.0.extend(validate(&config.manifest).err());
        let awaits_rollout = config.wait.known().is_some_and(|wait| wait.rollout == Attr::from(true));
        if let Some(kind) = text(&config.manifest, &["kind"]).filter(|kind| awaits_rollout && !ROLLED_OUT.contains(kind)) {
            diagnostics.push(Diagnostic::error(format!("A {kind} has no rollout"), "Wait for a condition or a field.").at_attribute("wait"));
        }
    }

    fn plan_all(plans: Vec<(&mut Plan<Self>, &Context)>) {
        plan::all(plans);
    }

    fn read_all(recorded: Vec<(Self, &Context)>) -> Vec<Result<Option<Self>>> {
        read::all(recorded)
    }

    fn import(id: &str, context: &Context) -> Result<Self> {
        Ok(read::import(id, context).map_err(|error| error.describe("import", id, &context.configuration.server))?)
    }

    fn create(planned: Self, context: &Context) -> Result<Self> {
        apply::run(planned, apply::Mode::Create, context)
    }

    fn update(prior: Self, planned: Self, context: &Context) -> Result<Self> {
        apply::run(planned, apply::Mode::Update { uid: prior.uid() }, context)
    }

    fn delete(recorded: Self, context: &Context) -> Result<()> {
        delete::run(&recorded, context)
    }
}
