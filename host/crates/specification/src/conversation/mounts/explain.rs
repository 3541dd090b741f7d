//! Finds addresses in the mounts, says what they wait for, and adds advice to errors about them.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::{Diagnostic, Span, codes};
use pravo_model::{Address, Segment};
use pravo_terraform::mount::Mount;

use super::Mounts;
use super::start::called;
use crate::conversation::context::Context;
use crate::conversation::deadlock::{awaited_owners, awaited_questions};
use crate::conversation::lookup;
use crate::nodes::HostKind;

impl Mounts {
    /// The position of a path in one of the mounts' bodies.
    pub(in crate::conversation) fn locate(&self, cx: &Context, path: &Address) -> Option<Span> {
        self.started.iter().find_map(|(id, mount)| {
            let registered = cx.registry.mount(*id);
            let is_project = registered.called.is_none();
            if is_project || registered.address.contains(path) {
                mount.as_ref()?.locate(path)
            } else {
                None
            }
        })
    }

    /// Whether the address is that of a mount, or of a block in one.
    pub(in crate::conversation) fn declares(&self, cx: &Context, address: &Address) -> bool {
        self.started.iter().any(|(id, mount)| {
            let registered = cx.registry.mount(*id);
            registered.called.is_some() && registered.address == *address
                || mount.as_ref().is_some_and(|mount| mount.declares(address))
        })
    }

    /// The error for blocks within one mount that wait for each other.
    pub(in crate::conversation) fn cycle(&self) -> Option<Diagnostic> {
        self.started.values().flatten().find_map(Mount::cycle)
    }

    /// Adds edges to `graph` from each mount to what the mount waits for, and to each mount from
    /// whatever waits for all of its resources.
    pub(in crate::conversation) fn add_waits(
        &self,
        cx: &Context,
        graph: &mut BTreeMap<Address, BTreeSet<Address>>,
    ) {
        let registry = &cx.registry;
        let session = &cx.evaluator.session;
        let mut add = |from: &Address, to: BTreeSet<Address>| {
            graph.entry(from.clone()).or_default().extend(to)
        };
        for (id, node) in self
            .unstarted
            .items()
            .map(|id| (id, registry.mount(id).node))
            .chain(self.inputs.items())
        {
            add(
                &registry.mount(id).address,
                awaited_owners(session, registry, node),
            );
        }

        for (id, _, instance) in &self.providers {
            add(
                &registry.mount(*id).address,
                awaited_owners(session, registry, registry.instance(*instance).node),
            );
        }

        for (id, owner) in self.open.values() {
            add(
                &registry.mount(*id).address,
                owner.iter().cloned().collect(),
            );
        }

        // A `$depends_on` that names a mount waits until all resources in the mount are known.
        for mount in registry
            .mounts()
            .iter()
            .filter(|mount| mount.resources.is_none())
        {
            for dependent in &mount.dependents {
                add(dependent, [mount.address.clone()].into());
            }
        }
    }

    /// One line for each input that is not there, since a cycle through a module does not say which
    /// of them is at fault.
    pub(in crate::conversation) fn awaited_inputs(&self, cx: &Context) -> BTreeSet<String> {
        let session = &cx.evaluator.session;
        let line = |(_, input)| {
            let questions = awaited_questions(session, input);
            let awaited: Vec<_> = questions
                .into_iter()
                .map(|question| cx.evaluator.describe_question(question))
                .collect();
            format!("{} waits for {}", session.path(input), awaited.join(", "))
        };
        self.inputs.items().map(line).collect()
    }
}

/// Adds the advice that neither HCL's evaluator nor CUE's can give.
pub(in crate::conversation) fn advise(error: &mut Diagnostic, cx: &Context) {
    if error.code == codes::HCL_LIMIT && error.help.is_empty() {
        error.help = "no option raises this limit, so simplify the code or split it".into();
    }
    if let Some(name) = misplaced_input(error, cx) {
        error.help =
            pravo_diag::message!("{name} is a variable of the module, so set it in $inputs");
    }
}

/// The name of the variable that an error is about, if that is written or read like an output.
fn misplaced_input(error: &Diagnostic, cx: &Context) -> Option<String> {
    if !error.code.starts_with(codes::CUE_PREFIX) {
        return None;
    }
    let terraform = cx.terraform.as_ref()?;
    let segments = error.path.parse::<Address>().ok()?.segments();
    let (Segment::Field(name), above) = segments.split_last()? else {
        return None;
    };
    let (node, []) = lookup::find(&cx.evaluator, above) else {
        return None;
    };
    let module = &terraform
        .tree(called(&cx.evaluator, node).first().copied())?
        .module;
    let is_mount = HostKind::of(&cx.evaluator.session, node) == Some(HostKind::Module);
    (is_mount && module.variables.contains_key(name.as_str())).then(|| name.clone())
}
