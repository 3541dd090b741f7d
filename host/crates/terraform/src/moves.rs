//! The addresses that a record may have had before, according to `moved` blocks and to changes of
//! `count`.
//!
//! Terraform applies the blocks to every record in its state. Here they are followed backwards from
//! an address in the configuration, so the state need not be read. The blocks are in a trie of
//! their targets, so a lookup costs the same however many there are.

use std::collections::{BTreeMap, HashSet, VecDeque};

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::value::Name;
use pravo_model::specification::Move;
use pravo_model::{Address, Segment};

use crate::address::{InstancePath, Key, ModulePath};
use crate::config::{AddressPart, MoveEndpoint, Moved, Repetition};
use crate::peer::Program;

/// How many earlier addresses one address may have. Blocks that apply independently of each other
/// multiply them.
const MAXIMUM_EARLIER: usize = 1_000;

/// Which instances of a module call or a resource are meant.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Instances {
    All,
    /// `None` is the instance of a block that has neither `count` nor `for_each`.
    One(Option<Key>),
}

/// A set of instances, with all that they contain, relative to the mounted module.
pub(crate) type InstanceSelection = Vec<(AddressPart, Instances)>;

/// Selects a path in all instances of the module that the calls lead to.
pub(crate) fn select_all(
    calls: &[Name],
    path: impl IntoIterator<Item = AddressPart>,
) -> InstanceSelection {
    calls
        .iter()
        .cloned()
        .map(AddressPart::Call)
        .chain(path)
        .map(|part| (part, Instances::All))
        .collect()
}

/// A `moved` block at one place in the tree.
struct MoveStatement {
    span: Span,
    /// How many calls lead to its module.
    depth: usize,
    /// Both are relative to its module.
    from: InstanceSelection,
    to: InstanceSelection,
}

impl MoveStatement {
    /// Where an instance within the source is afterwards.
    fn apply(&self, instance: &InstanceSelection) -> InstanceSelection {
        self.replace(instance, &self.from, &self.to)
    }

    /// Where a selection that overlaps the target was before.
    fn undo(&self, selection: &InstanceSelection) -> InstanceSelection {
        self.replace(selection, &self.to, &self.from)
    }

    /// Replaces `old` with `new` in a selection, after the calls that lead to the statement's
    /// module. If `new` means all instances, the selection keeps its own key there.
    fn replace(
        &self,
        selection: &InstanceSelection,
        old: &InstanceSelection,
        new: &InstanceSelection,
    ) -> InstanceSelection {
        let end = self.depth + old.len();
        let mut result: InstanceSelection = selection
            .iter()
            .take(self.depth)
            .chain(new)
            .cloned()
            .collect();
        if let (Some((_, instances @ Instances::All)), Some((_, kept))) =
            (result.last_mut(), selection.get(end - 1))
        {
            instances.clone_from(kept);
        }
        result.extend(selection.iter().skip(end).cloned());
        result
    }
}

/// The instances that one address of a `moved` block selects. If neither address ends with a key,
/// the block moves all instances, and each keeps its key.
pub(crate) fn selection(moved: &Moved, endpoint: &MoveEndpoint) -> InstanceSelection {
    let mut steps: InstanceSelection = endpoint
        .iter()
        .map(|(part, key)| (part.clone(), Instances::One(key.clone())))
        .collect();
    if moved.moves_all_instances()
        && let Some((_, last)) = steps.last_mut()
    {
        *last = Instances::All;
    }
    steps
}

/// Statements by one of their addresses.
#[derive(Default)]
struct MoveTrie {
    statements: Vec<usize>,
    children: BTreeMap<AddressPart, BTreeMap<Instances, Self>>,
}

impl MoveTrie {
    fn at(&mut self, address: InstanceSelection) -> &mut Vec<usize> {
        let end = address.into_iter().fold(self, |node, (part, instances)| {
            node.children
                .entry(part)
                .or_default()
                .entry(instances)
                .or_default()
        });
        &mut end.statements
    }

    fn overlaps(&self, selection: &InstanceSelection) -> bool {
        let mut found = Vec::new();
        self.overlapping(selection, &mut found);
        !found.is_empty()
    }

    /// Collects the statements whose address contains the selection, or is contained in it.
    fn overlapping(&self, selection: &[(AddressPart, Instances)], found: &mut Vec<usize>) {
        found.extend(&self.statements);
        let Some(((part, instances), rest)) = selection.split_first() else {
            for child in self.children.values().flat_map(BTreeMap::values) {
                child.overlapping(&[], found);
            }
            return;
        };
        let Some(children) = self.children.get(part) else {
            return;
        };
        match instances {
            Instances::All => children
                .values()
                .for_each(|child| child.overlapping(rest, found)),
            one => [&Instances::All, one]
                .into_iter()
                .filter_map(|key| children.get(key))
                .for_each(|child| child.overlapping(rest, found)),
        }
    }
}

/// The `moved` blocks of a whole tree, which the reader has checked.
#[derive(Default)]
pub struct Moves {
    statements: Vec<MoveStatement>,
    by_source: MoveTrie,
    by_target: MoveTrie,
    /// One statement for each resource that is mentioned in `from` or `to`.
    by_resource: MoveTrie,
}

impl Moves {
    /// Adds a block of the module that the calls lead to.
    pub(crate) fn add(&mut self, calls: &[Name], moved: &Moved) {
        let index = self.statements.len();
        let from = selection(moved, &moved.from);
        let to = selection(moved, &moved.to);
        let in_module =
            |relative: &InstanceSelection| [select_all(calls, []), relative.clone()].concat();
        for mut address in [in_module(&from), in_module(&to)] {
            if let Some((AddressPart::Resource(_), instances)) = address.last_mut() {
                *instances = Instances::All;
                *self.by_resource.at(address) = vec![index];
            }
        }
        self.by_source.at(in_module(&from)).push(index);
        self.by_target.at(in_module(&to)).push(index);
        self.statements.push(MoveStatement {
            span: moved.span,
            depth: calls.len(),
            from,
            to,
        });
    }

    /// Where the objects of a selection may have been before, the most recent first, each with the
    /// block that has moved it from there.
    pub(crate) fn earlier(
        &self,
        selection: &InstanceSelection,
    ) -> Result<Vec<(InstanceSelection, Span)>, Diagnostic> {
        let mut earlier = Vec::new();
        let mut seen = HashSet::from([selection.clone()]);
        // A record passes each statement at most once, so each selection carries those that have
        // led to it.
        let mut pending = VecDeque::from([(selection.clone(), Vec::new())]);
        while let Some((later, used)) = pending.pop_front() {
            let mut found = Vec::new();
            self.by_target.overlapping(&later, &mut found);
            for (index, statement) in found
                .into_iter()
                .filter_map(|index| Some((index, self.statements.get(index)?)))
            {
                // A move within a selected module stays within the selection.
                if statement.depth >= later.len() || used.contains(&index) {
                    continue;
                }
                let before = statement.undo(&later);
                if !seen.insert(before.clone()) {
                    continue;
                }

                if used.len() >= MAXIMUM_EARLIER
                    || earlier.len() >= MAXIMUM_EARLIER + self.statements.len()
                {
                    let error = Diagnostic::error(
                        "terraform.limit",
                        format!(
                            "the `moved` blocks give an object more than {MAXIMUM_EARLIER} \
                             earlier addresses"
                        ),
                    );
                    return Err(error
                        .at(statement.span, "")
                        .with_help("remove those that have been applied everywhere"));
                }
                earlier.push((before.clone(), statement.span));
                pending.push_back((before, [&used[..], &[index]].concat()));
            }
        }
        Ok(earlier)
    }

    /// Whether a block or a call, or anything in it, may be the target of a move.
    pub(crate) fn lead_to(&self, module: &ModulePath, part: AddressPart) -> bool {
        let calls: Vec<_> = module.0.iter().map(|(name, _)| name.clone()).collect();
        self.by_target.overlaps(&select_all(&calls, [part]))
    }

    /// The earlier addresses of an instance, the most recent first. `at` is its block.
    ///
    /// They come from `moved` blocks, followed by those that adding or removing `count` implies.
    /// `mount` is the address of the mounted module, or `None` for a project. `dialect` is called
    /// only if needed, because it reads files that then become inputs of the plan.
    pub(crate) fn previous(
        &self,
        instance: &InstancePath,
        mount: Option<&Address>,
        at: Span,
        dialect: impl FnOnce() -> Program,
    ) -> Result<Vec<Move>, Diagnostic> {
        let current = select(instance);
        let mut earlier = self.earlier(&current)?;
        let implied = self.implied(&current, &earlier, dialect);
        earlier.extend(implied.into_iter().map(|selection| (selection, at)));
        let moved = |(selection, span): (InstanceSelection, Span)| {
            Some(Move {
                from: address(&selection, mount)?,
                group: false,
                instance: None,
                span,
            })
        };
        Ok(earlier.into_iter().filter_map(moved).collect())
    }

    /// Where Terraform would move the record at `instance` before it plans. pravo instead deletes a
    /// record at the address that it has. `repetition` looks up the block of an instance.
    pub fn destination<'a>(
        &self,
        instance: &InstancePath,
        repetition: impl FnOnce(&InstancePath) -> Option<&'a Repetition>,
    ) -> InstancePath {
        let mut current = select(instance);
        let mut used = HashSet::new();
        loop {
            let mut found = Vec::new();
            self.by_source.overlapping(&current, &mut found);
            // An object leaves its module before that moves, so the longest source comes first.
            let next = found.into_iter().rfind(|index| used.insert(*index));
            match next.and_then(|index| self.statements.get(index)) {
                Some(statement) => current = statement.apply(&current),
                None => break,
            }
        }

        let mut path = instance.clone();
        path.module.0.clear();
        for (part, instances) in &current {
            let key = match instances {
                Instances::One(key) => key.clone(),
                Instances::All => None,
            };
            match part {
                AddressPart::Call(name) => path.module.0.push((name.clone(), key)),
                AddressPart::Resource(resource) => {
                    path.resource = resource.clone();
                    path.key = key;
                }
            }
        }

        // Adding or removing `count` keeps the first instance, unless a `moved` block mentions the
        // resource.
        match (repetition(&path), &path.key) {
            _ if self.by_resource.overlaps(&current) => {}
            (Some(Repetition::Count(_)), None) => path.key = Some(Key::Index(0)),
            (Some(Repetition::Single | Repetition::Enabled(_)), Some(Key::Index(0))) => {
                path.key = None
            }
            _ => {}
        }
        path
    }

    /// The earlier addresses of `current` that need no `moved` block. Adding or removing `count`
    /// keeps the first instance, unless a `moved` block says what happens to it. Terraform does
    /// that for a resource, and OpenTofu also for one of the calls around it.
    ///
    /// `explicit` are the earlier addresses that `moved` blocks give. The last step of `current` is
    /// the resource, and all steps before it are module calls.
    fn implied(
        &self,
        current: &InstanceSelection,
        explicit: &[(InstanceSelection, Span)],
        dialect: impl FnOnce() -> Program,
    ) -> Vec<InstanceSelection> {
        let calls = current.len().saturating_sub(1);
        let of_resource = match toggle_count(current, calls) {
            Some(before) if !self.by_resource.overlaps(current) => Some(before),
            _ => None,
        };
        let mut implied: Vec<_> = of_resource.iter().cloned().collect();
        if calls == 0 || dialect() == Program::Terraform {
            return implied;
        }

        for (step, (call, key)) in current.iter().enumerate().take(calls) {
            let mut sources = explicit.iter().filter_map(|(before, _)| before.get(step));
            if !sources.any(|(part, other)| part == call && other != key) {
                let later = [current].into_iter().chain(&of_resource);
                let before = later.filter_map(|later| toggle_count(later, step));
                implied.extend(before.filter(|before| !self.by_source.overlaps(before)));
            }
        }
        implied
    }
}

fn select(instance: &InstancePath) -> InstanceSelection {
    let calls = instance.module.0.iter();
    calls
        .map(|(name, key)| (AddressPart::Call(name.clone()), key))
        .chain([(
            AddressPart::Resource(instance.resource.clone()),
            &instance.key,
        )])
        .map(|(part, key)| (part, Instances::One(key.clone())))
        .collect()
}

/// The same instance before `count` was added to the block at a step, or removed from it.
fn toggle_count(instance: &InstanceSelection, step: usize) -> Option<InstanceSelection> {
    let mut other = instance.clone();
    let (_, instances) = other.get_mut(step)?;
    *instances = match instances {
        Instances::One(None) => Instances::One(Some(Key::Index(0))),
        Instances::One(Some(Key::Index(0))) => Instances::One(None),
        _ => return None,
    };
    Some(other)
}

/// The address of a single instance. No record can be at one that is not valid.
fn address(instance: &InstanceSelection, mount: Option<&Address>) -> Option<Address> {
    let mut segments: Vec<Segment> = mount.into_iter().flat_map(Address::segments).collect();
    for (part, instances) in instance {
        segments.extend(part.segments());
        if let Instances::One(Some(key)) = instances {
            segments.push(key.segment());
        }
    }
    Address::from_segments(&segments).ok()
}
