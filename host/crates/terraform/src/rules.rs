//! What holds for all objects of a block, even those that have no instance any more: `removed`,
//! `prevent_destroy` and the provisioners that cannot run.

use pravo_diag::{Diagnostic, Flag, Message, Span, message};
use pravo_model::Address;
use pravo_model::front_end::{BlockRule, Effect};
use pravo_model::pattern::{AddressPattern, PatternStep};

use crate::config::{AddressPart, Moved, Provisioner, Removed, Resource};
use crate::mount::Setup;
use crate::moves::{InstanceSelection, Instances, Moves, select_all, selection};
use crate::peer::Program;
use crate::tree::{EarlyProtection, Tree};

/// The rules of a whole tree. They also cover the addresses that `moved` blocks and the mount's own
/// move lead away from.
pub(crate) fn rules(setup: &Setup, moves: &Moves) -> Result<Vec<BlockRule>, Diagnostic> {
    let top = &setup.tree;
    let mut rules = Vec::new();
    let mounts = mounts(setup);
    let mut add = |selection: InstanceSelection, effects: Vec<Effect>| {
        let earlier = moves.earlier(&selection)?;
        for effect in effects {
            let selections = [&selection]
                .into_iter()
                .chain(earlier.iter().map(|(selection, _)| selection));
            let patterns = selections.flat_map(|selection| {
                mounts
                    .iter()
                    .map(move |mount| pattern(top, selection, *mount))
            });
            // Nothing is created at an earlier address, and another block may have it by now.
            let wanted = if matches!(effect, Effect::RefuseCreate(_)) {
                1
            } else {
                usize::MAX
            };
            rules.extend(patterns.take(wanted).map(|block| BlockRule {
                block,
                effect: effect.clone(),
            }));
        }
        Ok::<_, Diagnostic>(())
    };

    for (calls, tree) in top.all() {
        let resources = tree.module.resources.iter().map(|(name, resource)| {
            (
                vec![AddressPart::Resource(name.clone())],
                of_resource(tree, resource),
            )
        });
        let removals = tree.module.removals.iter().map(|removed| {
            (
                removed.from.iter().map(|(part, _)| part.clone()).collect(),
                of_removed(removed, setup),
            )
        });
        for (path, effects) in resources
            .chain(removals)
            .filter(|(_, effects)| !effects.is_empty())
        {
            add(select_all(&calls, path), effects)?;
        }
    }

    for (_, moved) in leaving(top).filter(|(target, _)| setup.moved_to_cue.contains(target)) {
        let error = Diagnostic::error(
            "terraform.move",
            "would be destroyed, because a `moved` block cannot lead to CUE",
        )
        .at(moved.span, "");
        add(
            selection(moved, &moved.from),
            vec![Effect::RefuseDestroy(
                error.with_help("replace the block with $from in CUE"),
            )],
        )?;
    }
    Ok(rules)
}

/// The address of a mount, and those that it had before.
pub(crate) fn mounts(setup: &Setup) -> Vec<Option<&Address>> {
    let earlier = setup.from.iter().map(|moved| Some(&moved.from));
    [setup.address.as_ref()]
        .into_iter()
        .chain(earlier)
        .collect()
}

/// The addresses that a project's own `moved` blocks lead to, and that it does not declare.
pub fn foreign_targets(project: &Tree) -> impl Iterator<Item = Address> {
    leaving(project).map(|(target, _)| target)
}

/// The project's own `moved` blocks whose target it does not declare, each with the address of that
/// target's first step.
fn leaving(project: &Tree) -> impl Iterator<Item = (Address, &Moved)> {
    let undeclared = project
        .module
        .moves
        .iter()
        .filter(|moved| !project.declares(moved.to.iter().take(1).map(|(part, _)| part)));
    undeclared.filter_map(|moved| {
        Some((
            Address::from_segments(&moved.to.first()?.0.segments()).ok()?,
            moved,
        ))
    })
}

fn of_resource(tree: &Tree, resource: &Resource) -> Vec<Effect> {
    let is_unknown = tree.protections.get(&resource.name) == Some(&EarlyProtection::Unknown);
    let protection = tree
        .protects(resource)
        .then(|| protection(resource.span, is_unknown));
    protection
        .into_iter()
        .chain(resource.provisioners.iter().filter_map(refusal))
        .collect()
}

fn of_removed(removed: &Removed, setup: &Setup) -> Vec<Effect> {
    if !removed.is_explicit && setup.dialect() == Program::OpenTofu {
        let error = Diagnostic::error(
            "terraform.removed",
            "OpenTofu would keep the object, but Terraform would destroy it",
        )
        .at(removed.span, "");
        vec![Effect::RefuseDestroy(error.with_help(
            "add `lifecycle { destroy = false }` to keep it, or `destroy = true` to destroy it",
        ))]
    } else if removed.destroys {
        removed.provisioners.iter().filter_map(refusal).collect()
    } else {
        vec![Effect::Forget(removed.span)]
    }
}

/// `is_unknown` says that the value of `prevent_destroy` could not be computed.
fn protection(span: Span, is_unknown: bool) -> Effect {
    let mut error = Diagnostic::error(
        "plan.prevent_destroy",
        "would be destroyed, but its block has `prevent_destroy`",
    )
    .at(span, "");
    if is_unknown {
        error = error.with_detail(
            "Its value is not known to be true or false before the plan, so it counts as true.",
        );
    }
    Effect::RefuseDestroy(error.with_help(message!(
        "remove `prevent_destroy` to allow that, or leave the object out of the plan with {}",
        Flag::Exclude
    )))
}

/// The rule that refuses what a provisioner cannot do, if there is such a thing: pravo runs only
/// `local-exec`, and an undo runs no creation-time provisioner.
fn refusal(provisioner: &Provisioner) -> Option<Effect> {
    let Provisioner { name, span, .. } = provisioner;
    let error = |verb: &str, runner: &str, help: Message| {
        let summary =
            format!("cannot be {verb}, because {runner} does not run its provisioner `{name}`");
        Diagnostic::error("terraform.provisioner", summary)
            .at(*span, "")
            .with_help(help)
    };
    match (provisioner.is_local(), provisioner.is_for_destroy) {
        (true, true) => None,
        (true, false) => Some(Effect::RefuseRestore(error(
            "created",
            "undo",
            message!(
                "apply the earlier code instead, or leave the object out with {}",
                Flag::Exclude
            ),
        ))),
        (false, true) => Some(Effect::RefuseDestroy(error(
            "destroyed",
            "pravo",
            "do what the provisioner does yourself, and remove its block".into(),
        ))),
        (false, false) => Some(Effect::RefuseCreate(error(
            "created",
            "pravo",
            "remove the provisioner, and do its work with `local-exec`, user data or a provider"
                .into(),
        ))),
    }
}

/// The pattern for pravo's addresses of the objects in `selection`, if the tree `top` is mounted at
/// `mount`.
///
/// An address does not say which of its segments are keys. A step that selects all instances
/// therefore gets an optional key, unless it is the last step or the key could be confused with the
/// name of a nested module.
pub(crate) fn pattern(
    top: &Tree,
    selection: &InstanceSelection,
    mount: Option<&Address>,
) -> AddressPattern {
    let mut steps: Vec<PatternStep> = mount
        .into_iter()
        .flat_map(Address::segments)
        .map(PatternStep::Exact)
        .collect();

    let mut caller = Some(top);
    let mut rest = &selection[..];
    while let [(part, instances), below @ ..] = rest {
        if matches!(part, AddressPart::Resource(_)) {
            steps.push(PatternStep::BeforeType);
        }
        steps.extend(part.segments().into_iter().map(PatternStep::Exact));
        let called = caller.and_then(|caller| {
            if let AddressPart::Call(name) = part {
                caller.module.calls.get(name).zip(caller.children.get(name))
            } else {
                None
            }
        });
        // In an address, the name of a nested module looks like a key. A call without keys gets
        // none if that could be confused.
        let is_ambiguous = called.is_some_and(|(call, tree)| {
            !call.repetition.has_keys()
                && tree
                    .children
                    .values()
                    .any(|nested| nested.declares(below.iter().map(|(part, _)| part)))
        });
        match instances {
            Instances::All if below.is_empty() || is_ambiguous => {}
            Instances::All => steps.push(PatternStep::OptionalKey),
            Instances::One(key) => {
                steps.extend(key.iter().map(|key| PatternStep::Exact(key.segment())))
            }
        }
        caller = called.map(|(_, tree)| &**tree);
        rest = below;
    }

    if matches!(selection.last(), Some((AddressPart::Call(_), _))) {
        steps.push(PatternStep::InModule);
    }
    AddressPattern(steps)
}
