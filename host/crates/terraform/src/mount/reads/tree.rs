//! The instances that a value is computed from, part by part.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_hcl::types::Type;
use pravo_hcl::value::{Name, Value};
use pravo_model::Dependencies;

/// What a value has read. It is cheap to clone.
#[derive(Clone, Default)]
pub(in crate::mount) struct Reads {
    all: Dependencies,
    /// What every part has read, in addition to its own.
    common: Dependencies,
    /// `None` if the parts cannot be told apart.
    parts: Option<Arc<Parts>>,
}

struct Parts {
    /// What has decided which keys there are, and which there are not.
    keys: Dependencies,
    members: Members,
}

pub(super) enum Members {
    /// Of a list or a tuple.
    Elements(Vec<MemberReads>),
    /// Of a map, an object or a set of strings.
    Entries(BTreeMap<Name, MemberReads>),
}

/// An element or an entry.
#[derive(Clone, Default)]
pub(in crate::mount) struct MemberReads {
    /// What has decided that it exists under its key.
    pub(in crate::mount) presence: Dependencies,
    pub(super) value: Reads,
}

impl From<Dependencies> for Reads {
    fn from(all: Dependencies) -> Self {
        Self {
            common: all.clone(),
            all,
            parts: None,
        }
    }
}

/// A member that is always there.
impl From<Reads> for MemberReads {
    fn from(value: Reads) -> Self {
        Self {
            presence: Dependencies::default(),
            value,
        }
    }
}

impl MemberReads {
    /// A member whose presence and whose whole value have read `all`.
    pub(super) fn whole(all: Dependencies) -> Self {
        Self {
            presence: all.clone(),
            value: all.into(),
        }
    }

    fn fitted(&self, value: Option<&Value>) -> Self {
        Self {
            presence: self.presence.clone(),
            value: value.map_or_else(|| self.value.whole(), |value| self.value.fitted(value)),
        }
    }
}

impl Reads {
    pub(super) fn of_members(keys: Dependencies, members: Members) -> Self {
        let listed: Vec<&MemberReads> = match &members {
            Members::Elements(elements) => elements.iter().collect(),
            Members::Entries(entries) => entries.values().collect(),
        };
        let sets = listed
            .into_iter()
            .flat_map(|member| [&member.presence, &member.value.all]);
        let all = Dependencies::union_of(sets.chain([&keys]).cloned());
        Self {
            parts: (!all.is_empty()).then(|| Arc::new(Parts { keys, members })),
            common: Dependencies::default(),
            all,
        }
    }

    /// An object whose keys are fixed.
    pub(super) fn object(attributes: impl IntoIterator<Item = (Name, Self)>) -> Self {
        let entries = attributes
            .into_iter()
            .map(|(name, value)| (name, value.into()));
        Self::of_members(Dependencies::default(), Members::Entries(entries.collect()))
    }

    /// What any part has read.
    pub(super) fn all(&self) -> &Dependencies {
        &self.all
    }

    /// The same for a value whose parts cannot be told apart.
    pub(super) fn whole(&self) -> Self {
        self.all.clone().into()
    }

    pub(super) fn has_parts(&self) -> bool {
        self.parts.is_some()
    }

    /// What has decided its keys and its length.
    pub(super) fn keys(&self) -> Dependencies {
        match &self.parts {
            Some(parts) => self.common.union(&parts.keys),
            None => self.all.clone(),
        }
    }

    /// Adds to what every part has read.
    pub(super) fn with(self, more: &Dependencies) -> Self {
        let all = self.all.union(more);
        match self.parts {
            Some(_) => Self {
                all,
                common: self.common.union(more),
                parts: self.parts,
            },
            None => all.into(),
        }
    }

    /// The type of its keys, if its parts can be told apart.
    pub(super) fn key_type(&self) -> Option<Type> {
        Some(match self.parts.as_ref()?.members {
            Members::Elements(_) => Type::Number,
            Members::Entries(_) => Type::String,
        })
    }

    /// The number of its elements, if it is a list whose parts can be told apart.
    pub(super) fn length(&self) -> Option<usize> {
        match &self.parts.as_ref()?.members {
            Members::Elements(elements) => Some(elements.len()),
            Members::Entries(_) => None,
        }
    }

    /// The member at a key. One that is unknown or of another type may be any.
    pub(super) fn member(&self, key: &Value) -> MemberReads {
        let index = || usize::try_from(key.as_number()?.to_i64()?).ok();
        match (key.as_str(), index()) {
            (Some(name), _) => self.entry(name),
            (_, Some(index)) => self.element(index),
            _ => MemberReads::whole(self.all.clone()),
        }
    }

    pub(super) fn entry(&self, name: &str) -> MemberReads {
        match self.parts.as_ref().map(|parts| &parts.members) {
            Some(Members::Entries(entries)) => self.found(entries.get(name)),
            _ => MemberReads::whole(self.all.clone()),
        }
    }

    pub(super) fn element(&self, index: usize) -> MemberReads {
        match self.parts.as_ref().map(|parts| &parts.members) {
            Some(Members::Elements(elements)) => self.found(elements.get(index)),
            _ => MemberReads::whole(self.all.clone()),
        }
    }

    fn found(&self, member: Option<&MemberReads>) -> MemberReads {
        match member {
            Some(member) => MemberReads {
                presence: member.presence.union(&self.common),
                value: member.value.clone().with(&self.common),
            },
            None => MemberReads::whole(self.keys()),
        }
    }

    /// Adapts these reads to the converted `value`. Forgets the parts that the conversion has
    /// moved, as a conversion to a set or from a set does.
    pub(super) fn fitted(&self, value: &Value) -> Self {
        let Some(parts) = &self.parts else {
            return self.clone();
        };
        let members = match (&parts.members, value.as_sequence(), value.as_mapping()) {
            (Members::Elements(elements), Some(values), _)
                if !matches!(value.ty(), Type::Set(_)) =>
            {
                let converted = elements
                    .iter()
                    .enumerate()
                    .map(|(index, element)| element.fitted(values.get(index)));
                Members::Elements(converted.collect())
            }
            (Members::Entries(entries), _, Some(values)) => {
                let converted = entries
                    .iter()
                    .map(|(name, entry)| (name.clone(), entry.fitted(values.get(name))));
                Members::Entries(converted.collect())
            }
            _ => return self.whole(),
        };
        let keys = parts.keys.clone();
        Self {
            parts: Some(Arc::new(Parts { keys, members })),
            ..self.clone()
        }
    }
}
