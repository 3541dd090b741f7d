//! Decides which provisioners an apply runs, and finds their mistakes before anything changes.
//!
//! A destroy-time provisioner is never left out without a warning.

use std::collections::{BTreeMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::front_end::provisioner::{Owner, Pin, Provisioner, Stage};
use pravo_model::plan::{Action, Reason};
use pravo_model::state::Status;
use pravo_model::{Address, Value};

use super::actions::PlannedAction;
use crate::plan::data::plan::StepTarget;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::Node;
use crate::plan::resource::dispatch::Dispatcher;
use crate::run::shell::{PROVISIONER_SKIPPED, about};

/// Checks the provisioners of all `actions`, and notes in each deletion which provisioners run
/// before it.
pub(crate) fn plan(
    draft: &mut DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
    actions: &mut [PlannedAction],
) {
    let mut check = ProvisionerCheck {
        dispatcher,
        errors: BTreeMap::new(),
        warnings: Vec::new(),
    };
    let mut guarded = HashSet::new();
    for action in actions.iter_mut() {
        let node = draft.graph.node(action.node);
        if action.deposed.is_none() {
            check.check_creation(node);
        }
        if action.target.deletes() {
            action.target.before_destroy = check.check_deletion(node, &action.target);
        }
        if !action.target.before_destroy.is_empty() {
            guarded.insert(&node.address);
        }
    }

    // If a trigger tainted an object whose provisioner then failed, the next apply would destroy
    // it without another try.
    for action in actions {
        action
            .target
            .replaces
            .retain(|address| !guarded.contains(address));
    }

    // A later round could refuse these only after this one has made its changes.
    let nodes = draft.graph.ids().map(|id| draft.graph.node(id));
    for node in nodes.filter(|node| node.hold().is_some()) {
        check.admit_all(&node.address);
    }
    draft.report.errors.extend(check.errors.into_values());
    draft.report.warnings.extend(check.warnings);
}

struct ProvisionerCheck<'a> {
    dispatcher: &'a Dispatcher<'a>,
    /// The first of each provisioner, however many instances its block has.
    errors: BTreeMap<&'a Pin, Diagnostic>,
    warnings: Vec<Diagnostic>,
}

impl<'a> ProvisionerCheck<'a> {
    /// If `node` creates an object, checks that all its provisioners are allowed, and rehearses
    /// those that run after the create.
    fn check_creation(&mut self, node: &Node) {
        let Some(visited) = node.visited().filter(|visited| visited.creates()) else {
            return;
        };
        // Nothing is created that could not be destroyed again.
        self.admit_all(&node.address);
        let owner = Owner {
            address: &node.address,
            schema: visited.subject.schema(),
            value: &Value::Unknown,
            sensitive: &visited.sensitive_after,
        };
        for provisioner in self.dispatcher.block_rules.after_create(&node.address) {
            self.rehearse(provisioner, &owner);
        }
    }

    /// Rehearses the destroy-time provisioners of a deletion, and returns those that will run.
    /// Warns if the object is deleted without them.
    fn check_deletion(&mut self, node: &Node, target: &StepTarget) -> Vec<Pin> {
        let rules = &self.dispatcher.block_rules;
        let provisioners = rules.before_destroy(&node.address, Some(&target.type_name));
        let Some(first) = provisioners.first() else {
            return Vec::new();
        };
        if let Some(object) = exemption(node, target.action) {
            let summary =
                format!("as in Terraform, destroy-time provisioners do not run for {object}");
            self.report(
                &node.address,
                first,
                Diagnostic::warning(PROVISIONER_SKIPPED, summary),
            );
            return Vec::new();
        }
        if let Some(visited) = node.visited() {
            let owner = Owner {
                address: &node.address,
                schema: visited.subject.schema(),
                value: &visited.before,
                sensitive: &visited.sensitive_before,
            };
            for provisioner in provisioners {
                self.rehearse(provisioner, &owner);
            }
        }
        provisioners.iter().map(|one| one.pin.clone()).collect()
    }

    /// Reports each provisioner at `address` that is not allowed to run.
    fn admit_all(&mut self, address: &Address) {
        let rules = &self.dispatcher.block_rules;
        for provisioner in rules
            .after_create(address)
            .iter()
            .chain(rules.before_destroy(address, None))
        {
            if let Err(refusal) = self.dispatcher.provisioning.shell_for(provisioner) {
                self.report(address, provisioner, refusal);
            }
        }
    }

    /// Evaluates and checks the command of a provisioner without running it, and reports what is
    /// wrong.
    fn rehearse(&mut self, provisioner: &'a Provisioner, owner: &Owner<'_>) {
        let finding = self
            .dispatcher
            .provisioning
            .shell_for(provisioner)
            .and_then(|shell| {
                let command = provisioner.template.evaluate(owner, Stage::Plan)?;
                Ok(match shell {
                    Some(shell) => command.and_then(|command| shell.check(&command).err()),
                    None => Some(Diagnostic::warning(
                        PROVISIONER_SKIPPED,
                        "its provisioner does not run, because not all providers are real",
                    )),
                })
            });
        if let Ok(Some(found)) | Err(found) = finding {
            self.report(owner.address, provisioner, found);
        }
    }

    /// Adds a finding about a provisioner. Only the first error of each provisioner is kept.
    fn report(&mut self, address: &Address, provisioner: &'a Provisioner, found: Diagnostic) {
        let found = about(address, provisioner, found);
        if found.is_error() {
            self.errors.entry(&provisioner.pin).or_insert(found);
        } else {
            self.warnings.push(found);
        }
    }
}

/// Describes the object that an action deletes, if it goes without its provisioners.
fn exemption(node: &Node, action: Action) -> Option<&'static str> {
    let is_tainted = node
        .head
        .as_ref()
        .is_some_and(|head| head.status == Status::Tainted)
        || node
            .visited()
            .is_some_and(|visited| visited.reason == Some(Reason::Tainted));
    match action {
        Action::DeleteDeposed => Some("a deposed object"),
        Action::CreateThenDelete => Some("an object that is replaced with `create_before_destroy`"),
        _ => is_tainted.then_some("a tainted object"),
    }
}
