//! Collects what a step has found, in the form that expectations describe.

use std::collections::BTreeMap;

use pravo_engine::{KnownObject, KnownObjects, PUBLISH};
use pravo_model::plan::{PlanDocument, ResourceChange};
use pravo_model::specification::{Kind, Output};
use pravo_model::{Address, Name, Path, PathStep, Segment, Value};
use pravo_specification::test::{StepResult, TestFile};
use pravo_workspace::values::marks_below;
use pravo_workspace::{CheckedPlan, Error, Workspace};

/// The changes of which a mock cannot know whether they are replacements, and their dependents.
#[derive(Default)]
pub(crate) struct ReplacementDoubts {
    /// The addresses of the uncertain changes, each with an explanation.
    pub(crate) changes: BTreeMap<Address, String>,
    /// The resources that depend on those changes, each with the change's explanation.
    pub(crate) dependents: BTreeMap<Address, String>,
    /// Such changes that earlier steps have applied. Their objects may have been replaced since
    /// those steps' results.
    pub(crate) earlier: BTreeMap<Address, String>,
}

/// The result of a step that has no plan.
pub(crate) fn nothing() -> StepResult {
    StepResult {
        found: Output {
            value: Value::Map(Default::default()),
            sensitive: Vec::new(),
        },
        undecided: Vec::new(),
        attributes: Vec::new(),
    }
}

/// Builds the value that a step's `expect` is compared with. Evaluates only the parts that the test
/// file mentions. If `is_applied`, the objects come from the state, and otherwise from the plan.
///
/// `doubts` are the changes that a mock planned in place although they might be replacements.
/// Whatever depends on that is made unknown and listed in `undecided` with the reason, so that no
/// expectation passes on a guess.
pub(crate) async fn collect(
    file: &TestFile,
    workspace: &Workspace,
    plan: &CheckedPlan,
    is_applied: bool,
    doubts: &ReplacementDoubts,
) -> Result<StepResult, Error> {
    let planned = if is_applied { None } else { Some(plan.inner()) };
    let mut objects = workspace.objects(&*workspace.view()?, planned)?;
    let mut undecided = doubts.of_plan(plan);

    // An object that may have been replaced has unknown computed attributes. They are marked before
    // the evaluation, so that whatever refers to them is unknown too.
    for (address, reason) in doubts.earlier.iter().chain(&doubts.changes) {
        let Some(object) = objects.get_mut(address) else {
            continue;
        };
        for name in regenerated_attributes(workspace, object) {
            let step = PathStep::Attribute(name);
            make_unknown(&mut object.value, std::slice::from_ref(&step));
            undecided.extend(
                result_paths_of(address).map(|place| (place.then(step.clone()), reason.clone())),
            );
        }
    }

    let document = plan.document();
    let mut sensitive = Vec::new();
    let resources = resources(document, &objects);
    let mut fields = vec![
        (
            "actions",
            Value::object(resources.iter().map(|(address, resource)| {
                (address.as_str(), resource.value.attribute("action").clone())
            })),
        ),
        ("summary", summary(document)),
        ("no_changes", is_settled(plan).into()),
        (
            "invocations",
            Value::List(
                document
                    .invocations
                    .iter()
                    .map(|invocation| invocation.address.as_str().into())
                    .collect(),
            ),
        ),
    ];

    if file.mentions("resources") {
        sensitive.extend(resources.iter().flat_map(|(address, resource)| {
            marks_below(&["resources", address], &resource.sensitive)
        }));
        fields.push((
            "resources",
            Value::object(
                resources
                    .into_iter()
                    .map(|(address, resource)| (address, resource.value)),
            ),
        ));
    }
    let publishes = workspace.loaded().settings().publishes && !plan.inner().is_destroy();
    for (name, path) in [("values", None), ("published", Some(PUBLISH))] {
        if file.mentions(name) && (path.is_none() || publishes) {
            let output = workspace.output_with(&objects, path).await?;
            sensitive.extend(marks_below(&[name], &output.sensitive));
            fields.push((name, output.value));
        }
    }

    let mut result = StepResult {
        found: Output {
            value: Value::object(fields),
            sensitive,
        },
        undecided,
        attributes: attributes(&objects),
    };
    for (path, _) in &result.undecided {
        make_unknown(&mut result.found.value, path.steps());
    }
    Ok(result)
}

/// Lists the names of each object's attributes, for each path at which the result shows the object.
fn attributes(objects: &KnownObjects) -> Vec<(Path, Vec<Name>)> {
    let named = objects.iter().filter_map(|(address, object)| {
        Some((
            address,
            object.value.as_map()?.keys().cloned().collect::<Vec<_>>(),
        ))
    });
    named
        .flat_map(|(address, names)| result_paths_of(address).map(|place| (place, names.clone())))
        .collect()
}

/// The attributes that the provider chooses anew if an object is replaced.
fn regenerated_attributes(workspace: &Workspace, object: &KnownObject) -> Vec<Name> {
    let schema = workspace.providers().schema(&object.provider).ok();
    let attributes = schema
        .iter()
        .filter_map(|schema| schema.get(Kind::Resource, &object.type_name))
        .flat_map(|schema| &schema.block.attributes);
    attributes
        .filter(|(name, attribute)| attribute.computed && (!attribute.optional || *name == "id"))
        .map(|(name, _)| name.clone())
        .collect()
}

/// Whether a plan has no changes, and has not left anything out either. Outputs do not count,
/// because one with `timestamp()` changes in every plan.
pub(crate) fn is_settled(plan: &CheckedPlan) -> bool {
    !plan.document().has_changes()
        && plan.inner().published().is_empty()
        && plan.held_back().is_empty()
}

/// Builds the field `resources` of a result: an entry for each object, whether or not it changes.
fn resources(plan: &PlanDocument, objects: &KnownObjects) -> BTreeMap<String, Output> {
    let mut resources: BTreeMap<String, Output> = objects
        .iter()
        .map(|(address, object)| (address.to_string(), unchanged(object)))
        .collect();
    for change in &plan.changes {
        match &change.deposed {
            Some(key) => resources.insert(
                format!("{} (deposed {key})", change.address),
                changed(change, None),
            ),
            None => resources.insert(
                change.address.to_string(),
                changed(change, objects.get(&change.address)),
            ),
        };
    }
    // Their actions are decided in a later round.
    for resource in plan.held_back.iter().map(Address::to_string) {
        resources.insert(
            resource,
            Output {
                value: Value::object([("action", Value::Unknown)]),
                sensitive: Vec::new(),
            },
        );
    }
    resources
}

fn unchanged(
    KnownObject {
        type_name,
        provider,
        value,
        sensitive,
        ..
    }: &KnownObject,
) -> Output {
    ResourceEntry {
        action: "no-op",
        type_name,
        provider,
        before: value,
        after: value,
        replaces: &[],
        sensitive,
    }
    .into_output()
}

fn changed(change: &ResourceChange, object: Option<&KnownObject>) -> Output {
    let after = object.map_or(&Value::Null, |object| &object.value);
    let sensitive = [
        &change.sensitive[..],
        object.map_or(&[], |object| &object.sensitive),
    ]
    .concat();
    ResourceEntry {
        action: change.action_name(),
        type_name: &change.type_name,
        provider: &change.provider,
        before: &change.before,
        after,
        replaces: &change.replace_paths,
        sensitive: &sensitive,
    }
    .into_output()
}

/// What the field `resources` of a result says about one resource.
struct ResourceEntry<'a> {
    action: &'a str,
    type_name: &'a str,
    provider: &'a str,
    before: &'a Value,
    after: &'a Value,
    /// The attributes that force a replacement.
    replaces: &'a [Path],
    /// The sensitive paths, which apply to both `before` and `after`.
    sensitive: &'a [Path],
}

impl ResourceEntry<'_> {
    fn into_output(self) -> Output {
        let Self {
            action,
            type_name,
            provider,
            before,
            after,
            replaces,
            sensitive,
        } = self;
        let value = Value::object([
            ("action", action.into()),
            ("type", type_name.into()),
            ("provider", provider.into()),
            ("before", before.clone()),
            ("after", after.clone()),
            (
                "replaces",
                Value::List(
                    replaces
                        .iter()
                        .map(|path| path.to_string().into())
                        .collect(),
                ),
            ),
        ]);
        Output {
            value,
            sensitive: ["before", "after"]
                .map(|side| marks_below(&[side], sensitive))
                .concat(),
        }
    }
}

fn summary(plan: &PlanDocument) -> Value {
    let count = |counts: fn(&ResourceChange) -> bool| {
        plan.changes.iter().filter(|change| counts(change)).count() as u64
    };
    let numbers = [
        ("add", plan.summary.add),
        ("change", plan.summary.change),
        ("destroy", plan.summary.destroy),
        ("import", plan.summary.import),
        ("replace", count(|change| change.action.is_replace())),
        ("move", count(|change| change.previous.is_some())),
        ("forget", count(|change| change.action_name() == "forget")),
    ];
    Value::object(numbers.map(|(name, number)| {
        (
            name,
            Value::integer(i64::try_from(number).unwrap_or(i64::MAX)),
        )
    }))
}

impl ReplacementDoubts {
    /// The paths in the result whose values depend on whether the uncertain changes are
    /// replacements, each with an explanation.
    fn of_plan(&self, plan: &CheckedPlan) -> Vec<(Path, String)> {
        let mut paths = Vec::new();
        for (address, reason) in self.changes.iter().chain(&self.dependents) {
            let address = address.as_str();
            let places = [
                path(&["actions", address]),
                path(&["resources", address, "action"]),
                path(&["resources", address, "replaces"]),
            ];
            paths.extend(places.map(|place| (place, reason.clone())));
        }
        if let Some(reason) = self.changes.values().next() {
            paths.extend(
                ["add", "change", "destroy", "replace"]
                    .map(|name| (path(&["summary", name]), reason.clone())),
            );
            paths.extend(is_settled(plan).then(|| (path(&["no_changes"]), reason.clone())));
        }
        paths
    }
}

fn path(names: &[&str]) -> Path {
    Path(
        names
            .iter()
            .map(|name| PathStep::Attribute((*name).into()))
            .collect(),
    )
}

/// The two paths at which a result shows a resource's attributes: below `values`, and below
/// `resources`.
fn result_paths_of(address: &Address) -> [Path; 2] {
    let step = |segment| match segment {
        Segment::Field(name) | Segment::Hidden(name, _) => PathStep::Attribute(name.into()),
        Segment::Index(index) => PathStep::Index(index),
    };
    [
        Path(
            [
                path(&["values"]).0,
                address.segments().into_iter().map(step).collect(),
            ]
            .concat(),
        ),
        path(&["resources", address.as_str(), "after"]),
    ]
}

/// Replaces the part of `value` at `path` with an unknown value, if that part exists.
fn make_unknown(value: &mut Value, path: &[PathStep]) {
    let Some((first, rest)) = path.split_first() else {
        *value = Value::Unknown;
        return;
    };
    let member = match (value, first) {
        (Value::Map(entries), PathStep::Attribute(name)) => entries.get_mut(name),
        (Value::List(elements), PathStep::Index(index)) => usize::try_from(*index)
            .ok()
            .and_then(|index| elements.get_mut(index)),
        _ => None,
    };
    if let Some(member) = member {
        make_unknown(member, rest);
    }
}
