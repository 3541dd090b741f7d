//! The resource `kubernetes_object`.

mod apply;
mod claim;
mod delete;
mod dropped_versions;
mod immutable;
mod import;
mod jobs;
mod leftovers;
mod local_checks;
mod order;
mod plan;
mod plan_update;
mod pods;
mod ports;
mod prerequisites;
mod read;
mod replace;
mod replicas;
mod scaling;
mod settle;
mod stale;
mod takeover;
mod update;
mod volumes;

use std::collections::BTreeSet;
use std::time::Duration;

use pravo_sdk::schema::{Relation, ResourceFeatures, ResourceSchema};
use pravo_sdk::{
    Attr, Diagnostic, DiagnosticExt, Diagnostics, Path, Plan, Problem, Resource, Result, Value,
    validators,
};

use crate::api::{Api, ObjectTarget};
use crate::error::{self, Error};
use crate::field_path;
use crate::fields::added::AddedFieldDetection;
use crate::fields::conflict::FieldConflict;
use crate::id::ObjectId;
use crate::kind::Kind;
use crate::manifest::{contents, is_core, text_at};
use crate::ready::{KINDS_WITH_ROLLOUT, WaitConditions};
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
    /// Whether fields that others add to the object count as drift. Defaults to the provider's
    /// setting.
    #[pravo(optional)]
    detect_added_fields: Attr<bool>,
    /// The field managers that may add fields without causing drift, in addition to those that the
    /// provider lists.
    #[pravo(optional)]
    ignore_managers: Attr<Vec<String>>,
    /// What the apply waits for. A Job with `ttlSecondsAfterFinished` waits for the condition
    /// `Complete` by default, and `{}` turns that off.
    #[pravo(optional)]
    wait: Attr<WaitConditions>,
    /// How long to wait for `wait` to be satisfied, and for a deletion to finish. Defaults to
    /// `10m`.
    #[pravo(optional, validate = |text: &String| timeout(text).map(drop))]
    timeout: Attr<String>,
    /// How a deletion treats the object's dependents: `Background` (the default), `Foreground` or
    /// `Orphan`.
    #[pravo(optional, validate = validators::one_of(&["Background", "Foreground", "Orphan"]))]
    deletion: Attr<String>,
    /// Whether the object stays in the cluster when the resource is removed or destroyed. Defaults
    /// to `true` if the manifest has the annotation `helm.sh/resource-policy: keep`.
    #[pravo(optional)]
    keep: Attr<bool>,
    /// Paths to treat as sensitive, like the values of a Secret. For example,
    /// `spec.users[*].password`.
    #[pravo(optional, validate = |paths: &Vec<String>| check_sensitive(paths))]
    sensitive: Attr<Vec<String>>,
    /// `Kind[.group]/[namespace/]name`, the form that `$import` expects.
    #[pravo(computed)]
    id: Attr<String>,
    /// The object as the server returns it, with defaults and `status`. In a plan, this is the
    /// result of the dry run.
    #[pravo(computed)]
    object: Value,
    /// If the plan could not do a dry run, the reason why.
    #[pravo(computed)]
    unchecked: Attr<String>,
    /// `true` if the object was there before the resource created it, because this project had
    /// managed it earlier.
    #[pravo(computed)]
    preexisting: Attr<bool>,
    /// In a plan, the fields that `--force-conflicts` takes over from other managers.
    #[pravo(computed)]
    conflicts: Attr<Vec<String>>,
    /// In a plan, the ID of the namespace or CustomResourceDefinition that must be applied first,
    /// or of the Service that must give up a port or an address.
    #[pravo(computed)]
    prerequisite: Attr<String>,
    /// For a namespace or CustomResourceDefinition, a pattern for the IDs of the objects that are
    /// deleted with it.
    #[pravo(computed)]
    contains: Attr<String>,
}

fn timeout(text: &str) -> std::result::Result<Duration, Problem> {
    let timeout = humantime::parse_duration(text)
        .ok()
        .filter(|timeout| *timeout <= MAX_TIMEOUT);
    timeout.ok_or_else(|| {
        Problem::new(
            "Malformed timeout",
            "Use a duration of up to 6h, such as 90s or 15m.",
        )
    })
}

impl Object {
    /// The string at a path in the manifest, or `""` if there is none.
    fn field(&self, fields: &[&str]) -> &str {
        text_at(&self.manifest, fields).unwrap_or_default()
    }

    fn parsed_id(&self) -> Option<ObjectId> {
        ObjectId::parse(self.id.known()?)
    }

    fn uid(&self) -> Option<&str> {
        text_at(&self.object, &["metadata", "uid"])
    }

    fn has_secret_values(&self) -> bool {
        is_core(&self.object, "Secret") && !self.object.attribute("data").is_null()
    }

    fn is_forced(&self) -> bool {
        self.force == Attr::from(true)
    }

    /// Whether the settings that affect a dry run are known.
    fn has_known_settings(&self) -> bool {
        !self.force.is_unknown()
            && !self.detect_added_fields.is_unknown()
            && !self.ignore_managers.is_unknown()
    }

    /// Conflicts in the form of the attribute `conflicts`.
    fn list_conflicts(&self, prior: &Self, conflicts: &[FieldConflict]) -> Vec<String> {
        let lines: Vec<_> = conflicts.iter().map(FieldConflict::to_string).collect();
        let unique: BTreeSet<_> = prior
            .redact(&self.redact(&lines.join("\n")))
            .lines()
            .map(str::to_owned)
            .collect();
        unique.into_iter().collect()
    }

    /// Whether an apply may take over the conflicting fields. Without `force`, it only takes over
    /// those that its plan has listed.
    fn may_force(&self, prior: &Self, conflicts: &[FieldConflict]) -> bool {
        let planned: BTreeSet<_> = self.conflicts.known().into_iter().flatten().collect();
        conflicts.is_empty()
            || self.is_forced()
            || self
                .list_conflicts(prior, conflicts)
                .iter()
                .all(|conflict| planned.contains(conflict))
    }

    /// The provider's settings for added fields, combined with the resource's.
    fn detection(&self, api: &Api) -> AddedFieldDetection {
        AddedFieldDetection {
            is_enabled: self
                .detect_added_fields
                .known()
                .copied()
                .unwrap_or(api.detection.is_enabled),
            ignored_managers: api
                .detection
                .ignored_managers
                .iter()
                .chain(self.ignore_managers.known().into_iter().flatten())
                .cloned()
                .collect(),
        }
    }

    fn timeout(&self) -> Duration {
        self.timeout
            .known()
            .and_then(|text| timeout(text).ok())
            .unwrap_or(DEFAULT_TIMEOUT)
    }

    /// Where to apply the manifest. If it has no namespace, it stays in that of `before`, even if
    /// the context's namespace has changed.
    fn destination(&self, api: &Api, before: Option<ObjectId>) -> error::Result<ObjectTarget> {
        Ok(self.target(
            api.kind_to_apply(self.field(&["apiVersion"]), self.field(&["kind"]))?,
            api,
            before,
        ))
    }

    /// Like [`Self::destination`], but uses another API version if the manifest's lacks the kind.
    fn destination_in_any_version(
        &self,
        api: &Api,
        before: Option<ObjectId>,
    ) -> error::Result<ObjectTarget> {
        Ok(self.target(
            api.kind_in_any_version(self.field(&["apiVersion"]), self.field(&["kind"]))?,
            api,
            before,
        ))
    }

    fn target(&self, kind: Kind, api: &Api, before: Option<ObjectId>) -> ObjectTarget {
        let before = before.and_then(|id| id.namespace);
        api.target(
            kind,
            text_at(&self.manifest, &["metadata", "namespace"]).or(before.as_deref()),
            self.field(&["metadata", "name"]),
        )
    }

    /// Where the recorded object is. An interrupted create has no id if it was planned before its
    /// kind existed.
    fn location(&self, api: &Api) -> error::Result<ObjectTarget> {
        let Some(id) = self.parsed_id() else {
            return self.destination_in_any_version(api, None);
        };
        Ok(api.target(
            api.kind_in_any_version(self.field(&["apiVersion"]), &id.kind)?,
            id.namespace.as_deref(),
            &id.name,
        ))
    }

    /// Derives `contains` from the object or, in a plan, from the manifest.
    fn note_contents(&mut self) {
        self.contains = contents(&self.object)
            .or_else(|| contents(&self.manifest))
            .map_or(Attr::Null, Attr::from);
    }

    /// Clears the attributes that only have a meaning in a plan.
    fn clear_plan_notes(&mut self) {
        self.unchecked = Attr::Null;
        self.prerequisite = Attr::Null;
        self.conflicts = Attr::Null;
    }

    /// The object's name in messages: its ID, or the parts of the ID that the manifest has.
    fn title(&self) -> String {
        let parts = [
            &["kind"][..],
            &["metadata", "namespace"],
            &["metadata", "name"],
        ]
        .map(|fields| text_at(&self.manifest, fields));
        self.id
            .known()
            .cloned()
            .unwrap_or_else(|| parts.into_iter().flatten().collect::<Vec<_>>().join("/"))
    }

    fn redact(&self, message: &str) -> String {
        secrets::redact(message, &pravo_sdk::Object::to_value(self))
    }

    /// The server's warnings, without secrets.
    fn warnings(&self, warnings: impl IntoIterator<Item = String>) -> Vec<Diagnostic> {
        warnings
            .into_iter()
            .map(|warning| Diagnostic::warning(self.redact(&warning), ""))
            .collect()
    }

    /// The diagnostic "Cannot `verb` …" for `error`, without secrets, at the field that it names.
    fn failure(&self, verb: &str, error: &Error, api: &Api) -> Diagnostic {
        let described = error.describe(verb, &self.title(), &api.server);
        let field = error
            .status()
            .and_then(|status| self.field_to_show(status.field()?));
        Diagnostic {
            detail: self.redact(&described.detail),
            path: field.unwrap_or_default(),
            ..described
        }
    }

    /// The path of a field that the server has named. The host quotes the line that sets it, so
    /// this is `None` if that may show a secret.
    fn field_to_show(&self, field: &str) -> Option<Path> {
        let in_manifest = field_path::resolve(&self.manifest, field);
        if in_manifest.steps().is_empty() {
            return None;
        }
        let path = field_path::below("manifest", in_manifest);
        let overlaps = |secret: &Path| secret.contains(&path) || path.contains(secret);
        let secret_paths = secrets::paths(&pravo_sdk::Object::to_value(self));
        if secret_paths.iter().any(overlaps) {
            return None;
        }
        Some(path)
    }
}

impl Resource for Object {
    type Configuration = Api;

    fn schema(schema: &mut ResourceSchema) {
        schema.identity = vec!["id".to_owned()];
        schema.repeatable = true;
        schema.volatile = [
            "object",
            "unchecked",
            "preexisting",
            "conflicts",
            "prerequisite",
            "contains",
        ]
        .map(Into::into)
        .into();
        schema.contains = Some("contains".into());
        schema.prerequisite = Some("prerequisite".into());
        schema.exclusive = true;
        schema.findable = true;
        schema.sensitive_rules = secrets::rules(&["manifest", "object"]);
    }

    fn features(features: &mut ResourceFeatures) {
        features.identifies_objects = true;
        features.named_by = vec![
            "manifest.kind".to_owned(),
            "manifest.metadata.name".to_owned(),
        ];
        features.conflicts = Some("conflicts".into());
        features.preexisting = Some("preexisting".into());
        features.mirrored = Some(("manifest".into(), "object".into()));
        features.deletion_settings = vec!["deletion".into(), "keep".into(), "timeout".into()];
        features.marks_imports = true;
        features.may_keep = true;
        features.skips_upgrade = true;
        features.taints_failed_create = Some(false);
        features.plans_by_dry_run = Some(true);
        order::declare(features);
        // Terraform's providers for Kubernetes have the same keys.
        for (relation, template) in [
            (
                Relation::Identity,
                "kubernetes:{object.apiVersion:parent}/{object.kind}/{object.metadata.namespace?}/{object.metadata.name}",
            ),
            (Relation::GlobalId, "kubernetes:{object.metadata.uid}"),
            (
                Relation::Inside,
                "kubernetes:/Namespace//{object.metadata.namespace}",
            ),
            (
                Relation::Contains,
                "kubernetes:{object.spec.group}/{object.spec.names.kind}/{object.kind=CustomResourceDefinition}",
            ),
        ] {
            features.relations.add(relation, template);
        }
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
        let awaits_rollout = config
            .wait
            .known()
            .is_some_and(|wait| wait.rollout == Attr::from(true));
        if let Some(kind) = text_at(&config.manifest, &["kind"])
            && awaits_rollout
            && !KINDS_WITH_ROLLOUT.contains(&kind)
        {
            diagnostics.push(
                Diagnostic::error(
                    format!("A {kind} has no rollout"),
                    "Wait for a condition or a field.",
                )
                .at_attribute("wait"),
            );
        }
    }

    fn plan_all(mut plans: Vec<(&mut Plan<Self>, &Context)>) {
        delete::plan_replacements(&mut plans);
        plan::all(plans);
    }

    fn read_all(recorded: Vec<(Self, &Context)>) -> Vec<Result<Option<Self>>> {
        read::all(recorded)
    }

    fn import(id: &str, context: &Context) -> Result<Self> {
        Ok(import::run(id, context)
            .map_err(|error| error.describe("import", id, &context.configuration.server))?)
    }

    fn create(planned: Self, context: &Context) -> Result<Self> {
        apply::run(planned, apply::ApplyMode::Create, context)
    }

    fn update(prior: Self, planned: Self, context: &Context) -> Result<Self> {
        if import::is_unchanged(&prior, &planned, context) {
            import::set_mark(&prior, context)
                .map_err(|error| prior.failure("annotate", &error, context.configuration))?;
            return Ok(planned);
        }
        let finished_job = jobs::update_record(&prior, &planned, context)
            .map_err(|error| planned.failure("apply", &error, context.configuration))?;
        if let Some(updated) = finished_job {
            return Ok(updated);
        }
        apply::run(planned, apply::ApplyMode::Update { prior: &prior }, context)
    }

    fn delete(recorded: Self, context: &Context) -> Result<()> {
        delete::run(&recorded, context)
    }
}
