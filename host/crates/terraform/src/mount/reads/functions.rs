//! The functions that select parts of their arguments, or pass them on. The result of any other
//! function has read all of its arguments.

use std::collections::BTreeMap;

use pravo_hcl::syntax::{Call, Expression, StepKind};
use pravo_hcl::types::Type;
use pravo_hcl::value::Value;
use pravo_model::Dependencies;

use super::tracer::Tracer;
use super::tree::{MemberReads, Members, Reads};

/// The members of several collections.
#[derive(Default)]
struct Joined {
    /// What has decided the keys of each collection.
    keys: Vec<Dependencies>,
    members: Vec<(Value, MemberReads)>,
}

impl Joined {
    fn into_list(self) -> Reads {
        let elements = self.members.into_iter().map(|(_, member)| member);
        Self::reads(self.keys, Members::Elements(elements.collect()))
    }

    /// The last member with a key wins.
    fn into_map(self) -> Option<Reads> {
        let entries = self
            .members
            .into_iter()
            .map(|(key, member)| Some((key.as_str()?.into(), member)));
        let entries = entries.collect::<Option<_>>()?;
        Some(Self::reads(self.keys, Members::Entries(entries)))
    }

    /// Which member ends up where depends on the keys of all collections.
    fn reads(keys: Vec<Dependencies>, members: Members) -> Reads {
        Reads::of_members(Dependencies::default(), members).with(&Dependencies::union_of(keys))
    }
}

impl Tracer<'_> {
    /// What the result of a function call has read, part by part. `whole` is the call as an
    /// expression. Returns `None` if nothing is known about the parts.
    pub(super) fn function(&self, whole: &Expression, call: &Call) -> Option<Reads> {
        let name = call.name.strip_prefix("core::").unwrap_or(&call.name);
        match (name, call.arguments.as_slice()) {
            ("merge", _) => self.joined(call)?.into_map(),
            ("concat", _) => self.concat(whole, call),
            _ if call.expands => None,
            ("length" | "keys", [collection]) => Some(self.reads(collection).keys().into()),
            ("values", [_]) => Some(self.joined(call)?.into_list()),
            ("lookup", [map, key, default @ ..]) => {
                Some(self.index(&self.reads(map), key).with(&self.all(default)))
            }
            ("element", [list, index]) => self.element(list, index),
            ("flatten", [list]) => {
                let mut joined = Joined::default();
                self.flatten(&self.value(list)?, &self.reads(list), &mut joined)?;
                Some(joined.into_list())
            }
            ("zipmap", [keys, values]) => self.zipmap(keys, values),
            ("toset", [list]) => self.set(list),
            ("tolist" | "tomap", [inner]) => {
                self.converted(&self.reads(inner), &self.value(inner)?, &self.value(whole)?)
            }
            ("sensitive" | "nonsensitive", [inner]) => Some(self.reads(inner)),
            // Whether anything else fails may depend on other parts than the one that is used.
            ("try", [first, others @ ..]) if selects_one_part(first) => {
                Some(self.reads(first).with(&self.all(others)))
            }
            _ => None,
        }
    }

    /// The members of all arguments.
    fn joined(&self, call: &Call) -> Option<Joined> {
        let mut joined = Joined::default();
        let mut arguments = Vec::new();
        for argument in &call.arguments {
            arguments.push((self.value(argument)?, self.reads(argument)));
        }
        if call.expands
            && let Some((list, reads)) = arguments.pop()
        {
            joined.keys.push(reads.keys());
            let entries = self.entries(&list, &reads)?.into_iter();
            arguments.extend(entries.map(|entry| (entry.value, entry.member.value)));
        }
        for (collection, reads) in arguments {
            joined.keys.push(reads.keys());
            let entries = self.entries(&collection, &reads)?.into_iter();
            joined
                .members
                .extend(entries.map(|entry| (entry.key, entry.member)));
        }
        Some(joined)
    }

    /// Traces `concat`. Lists are converted to a common type, unless there is a tuple among them.
    fn concat(&self, whole: &Expression, call: &Call) -> Option<Reads> {
        let reads = self.joined(call)?.into_list();
        let result = self.value(whole)?;
        match result.ty() {
            Type::Tuple(_) => Some(reads),
            _ => self.converted(&reads, &Value::untyped(), &result),
        }
    }

    fn element(&self, list: &Expression, index: &Expression) -> Option<Reads> {
        let reads = self.reads(list);
        let length = i64::try_from(self.value(list)?.as_sequence()?.len()).ok()?;
        let position = self.value_as(index, &Type::Number)?.as_number()?.to_i64()?;
        let position = usize::try_from(position.checked_rem_euclid(length)?).ok()?;
        let element = reads.element(position).value;
        Some(element.with(&reads.keys()).with(self.reads(index).all()))
    }

    /// Adds the elements of `list` and of its nested lists to `joined`. Returns `None` if their
    /// positions cannot be told, and `joined` must then be discarded.
    fn flatten(&self, list: &Value, reads: &Reads, joined: &mut Joined) -> Option<()> {
        joined.keys.push(reads.keys());
        for entry in self.entries(list, reads)? {
            if entry.value.as_sequence().is_some() {
                self.flatten(&entry.value, &entry.member.value, joined)?;
            } else if entry.value.is_known() && !entry.value.is_null() {
                joined.members.push((entry.key, entry.member));
            } else {
                // It could be a list, and move the other elements.
                return None;
            }
        }
        Some(())
    }

    fn zipmap(&self, keys: &Expression, values: &Expression) -> Option<Reads> {
        let names = self.value_as(keys, &Type::list(Type::String))?;
        let reads = self.reads(values);
        let members = names
            .as_sequence()?
            .iter()
            .enumerate()
            .map(|(index, name)| (name.clone(), reads.element(index)));
        let joined = Joined {
            keys: vec![self.all([keys]), reads.keys()],
            members: members.collect(),
        };
        joined.into_map()
    }

    /// Traces `toset`. The elements of a set of strings are its keys.
    fn set(&self, list: &Expression) -> Option<Reads> {
        let reads = self.reads(list);
        reads.length()?;
        let mut entries = BTreeMap::new();
        for entry in self.entries(&self.value(list)?, &reads)? {
            let MemberReads { presence, value } = entry.member;
            let member: &mut MemberReads = entries.entry(entry.value.as_str()?.into()).or_default();
            *member = MemberReads::whole(member.presence.union(&presence).union(value.all()));
        }
        Some(Reads::of_members(
            reads.all().clone(),
            Members::Entries(entries),
        ))
    }
}

/// Whether it is a reference with only attributes and indexes.
fn selects_one_part(expression: &Expression) -> bool {
    expression.as_traversal().is_some_and(|(_, steps)| {
        steps
            .iter()
            .all(|step| !matches!(step.kind, StepKind::Splat(_)))
    })
}
