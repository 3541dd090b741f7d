//! The changes in the JSON of a plan. Unlike pravo's, they include what stays the same.

use std::collections::{BTreeSet, HashMap, HashSet};

use pravo_engine::Plan;
use pravo_model::plan::{Action, Reason, ResourceChange};
use pravo_model::specification::Kind;
use pravo_model::{Address, Path, PathStep, Value};
use pravo_terraform::address::InstancePath;
use pravo_workspace::migration::{Listing, PlanListing};
use pravo_workspace::values::to_json;
use serde_json::{Value as Json, json};

use super::addresses;
use super::objects::{ResourceTypes, TypedObject};
use super::values::{normalized, unknown_mask, with_optional};
use crate::exit::Failure;
use crate::render::json::path_to_json;

/// The change of one object.
pub(super) struct ObjectChange {
    action: Action,
    before: TypedObject,
    after: TypedObject,
    previous_address: Option<String>,
    reason: Option<String>,
    replace_paths: Vec<Json>,
    import: Option<String>,
}

/// The new addresses of the objects that Terraform would move before it deletes or forgets them.
/// Policies know an object by its address in the code.
pub(super) type MovedAddresses<'a> = HashMap<&'a Address, InstancePath>;

/// Finds the objects that a plan deletes or forgets, but that the code's `moved` blocks give a new
/// address.
pub(super) fn moved_before_removal<'a>(plan: &Plan, prior: &'a Listing) -> MovedAddresses<'a> {
    let changes = plan.document.changes.iter();
    let removed: HashSet<&Address> = changes
        .filter(|change| matches!(change.action, Action::Delete | Action::Forget))
        .map(|change| &change.address)
        .collect();
    let moves = prior.tree.moves();
    prior
        .records
        .iter()
        .filter(|listed| removed.contains(&listed.record.address))
        .filter_map(|listed| {
            let path = moves.destination(&listed.path, |path| prior.tree.repetition(path));
            (path != listed.path).then_some((&listed.record.address, path))
        })
        .collect()
}

/// The changes of a plan, sorted, with a `no-op` for each unchanged resource that the plan covers.
pub(super) fn of_resources(
    plan: &Plan,
    listing: &PlanListing,
    moved: &MovedAddresses<'_>,
    types: &ResourceTypes<'_>,
) -> Result<Vec<ObjectChange>, Failure> {
    let mut changes = Vec::new();
    let mut changed = HashSet::new();

    for change in &plan.document.changes {
        if change.kind == Kind::Resource || change.action == Action::Read {
            let mut entry = ObjectChange::of(change, listing, types)?;
            if let Some(path) = moved.get(&change.address) {
                entry.move_to(path);
            }
            if change.action == Action::Delete {
                let reason = plan.deletion_reasons().terraform.get(&change.address);
                entry.reason = reason.map(|reason| reason.action_reason.clone());
            }
            changes.push(entry);
            if change.deposed.is_none() {
                changed.insert(&change.address);
            }
        }
    }

    for listed in &listing.prior.records {
        let address = &listed.record.address;
        let kind = listed.record.head.kind;
        if kind == Kind::Resource && plan.covers(address) && !changed.contains(address) {
            let current = types
                .objects(listed)?
                .into_iter()
                .find(|object| object.deposed.is_none());
            changes.extend(
                current.map(|object| ObjectChange::new(Action::NoOp, object.clone(), object)),
            );
        }
    }
    Ok(sorted(changes))
}

/// What the refresh has found to be changed or gone.
pub(super) fn of_drift(
    plan: &Plan,
    listing: &PlanListing,
    types: &ResourceTypes<'_>,
) -> Result<Vec<ObjectChange>, Failure> {
    let moves: HashMap<&Address, &Address> = plan
        .document
        .changes
        .iter()
        .filter_map(|change| Some((&change.address, change.previous.as_ref()?)))
        .collect();

    let mut changes = Vec::new();
    for drift in plan
        .document
        .drift
        .iter()
        .filter(|drift| drift.kind == Kind::Resource)
    {
        let previous = moves.get(&drift.address).copied();
        let Some(stored) = listing.stored_types.get(previous.unwrap_or(&drift.address)) else {
            continue;
        };
        let path = listing
            .prior
            .spelling
            .of(&drift.address, drift.kind, &drift.type_name)?;
        let ty = types.get(&stored.package, &path.resource)?;
        let object = |value: &Value| TypedObject::new(&path, &ty, value.clone(), &drift.sensitive);
        let action = if drift.after.is_null() {
            Action::Delete
        } else {
            Action::Update
        };
        changes.push(ObjectChange::new(
            action,
            object(&drift.before),
            object(&drift.after),
        ));
    }
    Ok(sorted(changes))
}

fn sorted(mut changes: Vec<ObjectChange>) -> Vec<ObjectChange> {
    changes.sort_by_cached_key(|ObjectChange { before, .. }| {
        (addresses::order(&before.path), before.deposed.clone())
    });
    changes
}

impl ObjectChange {
    fn new(action: Action, before: TypedObject, after: TypedObject) -> Self {
        Self {
            action,
            before,
            after,
            previous_address: None,
            reason: None,
            replace_paths: Vec::new(),
            import: None,
        }
    }

    /// Converts one of pravo's changes, with its addresses in Terraform's spelling.
    fn of(
        change: &ResourceChange,
        listing: &PlanListing,
        types: &ResourceTypes<'_>,
    ) -> Result<Self, Failure> {
        let spelling = &listing.prior.spelling;
        let path = spelling.of(&change.address, change.kind, &change.type_name)?;
        let ty = types.get(&change.provider, &path.resource)?;
        let object = |value: &Value| TypedObject {
            deposed: change.deposed.clone(),
            ..TypedObject::new(&path, &ty, value.clone(), &change.sensitive)
        };
        // A move can change the type.
        let previous = change.previous.as_ref().map(|address| {
            let stored = listing.stored_types.get(address);
            spelling.of(
                address,
                change.kind,
                stored.map_or(&change.type_name, |ty| &ty.name),
            )
        });
        Ok(Self {
            previous_address: previous.transpose()?.as_ref().map(ToString::to_string),
            reason: replacement_reason(change).map(str::to_owned),
            replace_paths: change
                .replace_paths
                .iter()
                .map(|path| path_to_json(&up_to_set(path)))
                .collect(),
            import: change.import.clone(),
            ..Self::new(change.action, object(&change.before), object(&change.after))
        })
    }

    fn move_to(&mut self, path: &InstancePath) {
        self.previous_address = Some(self.before.path.to_string());
        self.before.path = path.clone();
        self.after.path = path.clone();
    }

    /// The object after the change, unless it is deleted. A forgotten object is included, without
    /// attributes.
    pub(super) fn planned(&self) -> Option<&TypedObject> {
        Some(&self.after).filter(|after| !after.value.is_null() || self.action == Action::Forget)
    }

    /// The change as an element of `resource_changes` or `resource_drift`.
    pub(super) fn entry(&self) -> Json {
        let Self { before, after, .. } = self;
        let change = json!({
            "actions": actions(self.action),
            "before": to_json(&before.value),
            "after": to_json(&after.value),
            "after_unknown": unknown_parts(&after.value).unwrap_or_else(|| json!({})),
            "before_sensitive": before.sensitive_mask(),
            "after_sensitive": after.sensitive_mask(),
        });
        let details = json!({
            "replace_paths": self.replace_paths,
            "importing": self.import.as_ref().map(|id| json!({"id": id})),
        });
        let fields = json!({
            "previous_address": self.previous_address,
            "module_address": before.path.module.to_string(),
            "deposed": before.deposed,
            "action_reason": self.reason,
        });
        let mut entry = with_optional(before.header(), fields);
        entry["change"] = with_optional(change, details);
        entry
    }
}

fn unknown_parts(value: &Value) -> Option<Json> {
    (!value.is_wholly_known()).then(|| unknown_mask(value))
}

fn actions(action: Action) -> &'static [&'static str] {
    match action {
        Action::NoOp => &["no-op"],
        Action::Create => &["create"],
        Action::Read => &["read"],
        Action::Update => &["update"],
        Action::DeleteThenCreate => &["delete", "create"],
        Action::CreateThenDelete => &["create", "delete"],
        Action::Delete | Action::DeleteDeposed => &["delete"],
        Action::Forget => &["forget"],
    }
}

fn replacement_reason(change: &ResourceChange) -> Option<&'static str> {
    match change.reason {
        _ if !change.action.is_replace() => None,
        Reason::Tainted => Some("replace_because_tainted"),
        Reason::Requested => Some("replace_by_request"),
        _ => (!change.replace_paths.is_empty()).then_some("replace_because_cannot_update"),
    }
}

/// A path, cut off before any element of a set. Terraform's paths do not lead into sets.
pub(super) fn up_to_set(path: &Path) -> Path {
    let steps = path
        .steps()
        .iter()
        .take_while(|step| !matches!(step, PathStep::Element(_)));
    Path(steps.cloned().collect())
}

/// The `output_changes` of a plan, which include unchanged outputs as `no-op`.
pub(super) fn of_outputs(plan: &Plan, listing: &PlanListing) -> Json {
    let actions: HashMap<&str, &str> = plan
        .outputs()
        .iter()
        .map(|change| (change.name.as_str(), change.action.name()))
        .collect();
    let prior = &listing.prior_outputs.0;
    let planned = &listing.planned_outputs.0;
    let names = planned
        .keys()
        .map(|name| name.as_str())
        .chain(actions.keys().copied());

    let entry = |name| {
        let sides = [prior, planned].map(|outputs| outputs.get::<str>(name));
        let is_sensitive = sides.iter().flatten().any(|output| output.sensitive);
        let [before, after] =
            &sides.map(|side| side.map_or(Value::Null, |one| normalized(&one.value, &one.ty)));
        let action = match actions.get(name) {
            None => "no-op",
            // An output that becomes null is still declared.
            Some(_) if sides.iter().all(Option::is_some) => "update",
            Some(action) => action,
        };
        let mut change = json!({
            "actions": [action],
            "before": to_json(before),
            "after_unknown": unknown_parts(after).unwrap_or(false.into()),
            "before_sensitive": is_sensitive,
            "after_sensitive": is_sensitive,
        });
        if !after.is_unknown() {
            change["after"] = to_json(after);
        }
        (name, change)
    };
    let names: BTreeSet<&str> = names.collect();
    names.into_iter().map(entry).collect()
}
